//! Finds the steps for a situation in a runbook.
//!
//! The section *Fix* is a numbered list. If the steps depend on what happened, it has a section for each situation instead,
//! whose heading is the name of the situation. The commands of a step are in the console block below it. A step that is done
//! on a host names it at its end: `*(on the host of NODE)*`.

/// A step as in the runbook, with placeholders.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct StepTemplate<'a> {
    /// Its text without the number.
    pub(super) text: &'a str,
    /// Where it is done, if that needs access to a host.
    pub(super) host: Option<&'a str>,
    /// The lines of its console block, without `$`.
    pub(super) commands: Vec<&'a str>,
}

impl StepTemplate<'_> {
    /// Whether it restores links of the cluster bus: by a command, or with `firewall` as the place where it is done.
    pub(super) fn reconnects_nodes(&self) -> bool {
        let mut commands = self.commands.iter();
        self.host.is_some_and(|host| host.contains(": firewall"))
            || commands.any(|line| line.contains("CLUSTER MEET") || line.contains("SET cluster-announce-"))
    }
}

/// Returns the steps for a situation; those of the whole section *Fix* if the name is empty.
pub(super) fn find_steps<'a>(runbook: &'a str, situation: &str) -> Vec<StepTemplate<'a>> {
    let mut steps: Vec<StepTemplate<'a>> = Vec::new();
    for line in section_lines(runbook, situation) {
        let numbered = line.split_once(". ").filter(|(number, _)| number.parse::<u8>().is_ok());
        if let Some((_, text)) = numbered {
            let (before, host) = text.strip_suffix(")*").and_then(|text| text.rsplit_once(" *(")).unzip();
            steps.push(StepTemplate { text: before.unwrap_or(text), host, commands: Vec::new() });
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
