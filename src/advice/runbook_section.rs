//! Finds the steps for a situation in a runbook.
//!
//! The section *Fix* is a numbered list. If the steps depend on what happened, it has a section for each situation instead,
//! whose heading is the name of the situation. The commands of a step are in the console block below it. A step that is done
//! on a host names it at its end: `*(on the host of NODE)*`. Marks follow after that:
//!
//! | mark | the step |
//! |---|---|
//! | `*[can delete a copy on ROLE]*` | can delete the keys or files of the nodes with this role |
//! | `*[can delete a copy in the shard of ROLE]*` | can delete those of any node in their shards |
//! | `*[can delete a copy]*` | can delete those of any node in the shard of the finding |
//! | `*[reconnects nodes]*` | can end a partition, and thereby a split brain |

/// A step as in the runbook, with placeholders.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct StepTemplate<'a> {
    /// Its text without the number.
    pub(super) text: &'a str,
    /// Where it is done, if that needs access to a host.
    pub(super) host: Option<&'a str>,
    /// The lines of its console block, without `$`.
    pub(super) commands: Vec<&'a str>,
    pub(super) endangers: Endangered<'a>,
    pub(super) reconnects_nodes: bool,
}

/// Whose copy of the keys a step can delete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Endangered<'a> {
    Nothing,
    Nodes(&'a str),
    ShardsOf(&'a str),
    OwnShard,
}

impl<'a> StepTemplate<'a> {
    /// Parses the line of a step without its number. An unknown mark stays a part of the text.
    fn parse(line: &'a str) -> Self {
        let mut step = Self {
            text: line,
            host: None,
            commands: Vec::new(),
            endangers: Endangered::Nothing,
            reconnects_nodes: false,
        };
        while let Some((before, mark)) = step.text.strip_suffix("]*").and_then(|text| text.rsplit_once(" *["))
        {
            if let Some(role) = mark.strip_prefix("can delete a copy on ") {
                step.endangers = Endangered::Nodes(role);
            } else if let Some(role) = mark.strip_prefix("can delete a copy in the shard of ") {
                step.endangers = Endangered::ShardsOf(role);
            } else if mark == "can delete a copy" {
                step.endangers = Endangered::OwnShard;
            } else if mark == "reconnects nodes" {
                step.reconnects_nodes = true;
            } else {
                break;
            }
            step.text = before;
        }
        if let Some((before, host)) = step.text.strip_suffix(")*").and_then(|text| text.rsplit_once(" *(")) {
            (step.text, step.host) = (before, Some(host));
        }
        step
    }
}

/// Returns the steps for a situation; those of the whole section *Fix* if the name is empty.
pub(super) fn find_steps<'a>(runbook: &'a str, situation: &str) -> Vec<StepTemplate<'a>> {
    let mut steps: Vec<StepTemplate<'a>> = Vec::new();
    for line in section_lines(runbook, situation) {
        let numbered = line.split_once(". ").filter(|(number, _)| number.parse::<u8>().is_ok());
        if let Some((_, text)) = numbered {
            steps.push(StepTemplate::parse(text));
        } else if let (Some(step), Some(command)) = (steps.last_mut(), line.strip_prefix("   $ ")) {
            step.commands.push(command);
        }
    }
    steps
}

/// The lines between the heading of a situation and the next heading.
fn section_lines<'a>(runbook: &'a str, situation: &str) -> impl Iterator<Item = &'a str> {
    let fix = runbook.lines().skip_while(|line| *line != "## Fix").skip(1);
    let mut fix = fix.take_while(|line| !line.starts_with("## "));
    if !situation.is_empty() {
        fix.by_ref().find(|line| line.strip_prefix("### ") == Some(situation));
    }
    fix.take_while(|line| !line.starts_with("### "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const RUNBOOK: &str = "# x\n\n## Diagnose\n1. Look.\n\n## Fix\n\n### a\nWhen a happens.\n\n1. Start it. *(on its host)*\n   ```console\n   \
        $ x  # Caution: y\n   ```\n2. Wait.\n\n### b\n1. Stop it.\n\n## Common mistakes\n1. None.\n";

    fn texts(runbook: &str, situation: &str) -> Vec<String> {
        find_steps(runbook, situation).iter().map(|step| step.text.to_owned()).collect()
    }

    #[test]
    fn marks_are_no_part_of_text_or_host() {
        let step = StepTemplate::parse(
            "Open it. *(on its host)* *[reconnects nodes]* *[can delete a copy on LOSER]*",
        );
        assert_eq!((step.text, step.host), ("Open it.", Some("on its host")));
        assert_eq!((step.endangers, step.reconnects_nodes), (Endangered::Nodes("LOSER"), true));
        assert_eq!(
            StepTemplate::parse("Go. *[can delete a copy in the shard of A]*").endangers,
            Endangered::ShardsOf("A")
        );
        assert_eq!(StepTemplate::parse("Go. *[can delete a copy]*").endangers, Endangered::OwnShard);
    }

    #[test]
    fn all_marks_in_the_runbooks_are_known() {
        let lines = crate::checks::CHECKS.iter().flat_map(|check| check.runbook.lines());
        for line in lines.filter(|line| !line.starts_with("   $ ")) {
            assert!(!StepTemplate::parse(line).text.contains("*["), "{line}");
        }
    }

    #[test]
    fn finds_the_steps_of_one_situation_with_their_commands() {
        assert_eq!(texts(RUNBOOK, "a"), ["Start it.", "Wait."]);
        assert_eq!(find_steps(RUNBOOK, "a")[0].commands, ["x  # Caution: y"]);
        assert_eq!(find_steps(RUNBOOK, "a")[0].host, Some("on its host"));
        assert_eq!(texts(RUNBOOK, "b"), ["Stop it."]);
        assert!(texts(RUNBOOK, "c").is_empty() && texts(RUNBOOK, "").is_empty());
        assert_eq!(
            texts("## Fix\n1. Read.\n\n**Else.** Write.\n\n## Common mistakes\n1. None.\n", ""),
            ["Read."]
        );
    }
}
