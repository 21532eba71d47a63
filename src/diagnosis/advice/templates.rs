//! Parses the templates of the steps, which are in the file `CODE.steps.md` next to each check.
//!
//! docs/development/steps.md describes their language: situations, placeholders, marks and the last resort.

use super::command_effects;

/// Begins the paragraph before the steps of a last resort.
const LAST_RESORT: &str = "**Last resort:** ";

/// Begins the paragraph before the steps that end every list.
pub const AT_THE_END: &str = "**At the end**";

pub(super) struct Section<'a> {
    pub(super) steps: Vec<StepTemplate<'a>>,
    /// When to choose the last resort, and its steps.
    pub(super) last_resort: Option<(String, Vec<StepTemplate<'a>>)>,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct StepTemplate<'a> {
    /// The text of the step without its number. If the step calls a procedure, only the sentences after the first one.
    pub(super) text: &'a str,
    pub(super) call: Option<CallTemplate<'a>>,
    /// Whether the text of the step ended with the word `REASON`.
    pub(super) takes_reason: bool,
    /// Where the step is done, if it needs access to a host.
    pub(super) host: Option<&'a str>,
    /// The lines of the step's console block, without `$`.
    pub(super) commands: Vec<&'a str>,
    pub(super) endangers: Endangered<'a>,
    pub(super) reconnects_nodes: bool,
    /// The role of the nodes that write to their disks in this step, or that the person may start.
    pub(super) writing: Option<&'a str>,
    pub(super) changes_topology: bool,
    /// The role of the primaries that must give a full sync.
    pub(super) copied: Option<&'a str>,
    /// The role of the replicas that change places with their primaries.
    pub(super) swapped: Option<&'a str>,
    pub(super) action: Option<&'a str>,
    pub(super) must_succeed: bool,
    pub(super) sends: Option<&'a str>,
    pub(super) is_choice: bool,
    pub(super) outlasts_finding: bool,
    pub(super) needs_quorum: bool,
    pub(super) saves_replica: bool,
    pub(super) keeps_stopped: Option<&'a str>,
    pub(super) moves_slots: bool,
    pub(super) ends_list: bool,
    pub(super) is_for_pods: bool,
}

/// The first sentence of a step that begins with a link to a procedure.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct CallTemplate<'a> {
    pub(super) name: &'a str,
    /// The placeholders in the sentence, and the pieces of code with their backquotes.
    pub(super) arguments: Vec<&'a str>,
}

impl<'a> CallTemplate<'a> {
    /// Returns the call and the remaining sentences; `None` if the text is no call.
    fn parse(text: &'a str) -> Option<(Self, &'a str)> {
        let (_, link) = text.strip_prefix('[')?.split_once("](")?;
        let (name, rest) = link.trim_start_matches("procedures.md").strip_prefix('#')?.split_once(')')?;
        let (sentence, reason) = rest.split_once(". ").unwrap_or((rest, ""));
        let is_placeholder = |word: &str| word.len() > 1 && !word.contains(char::is_lowercase);
        let words = sentence.split(' ').map(|word| word.trim_end_matches(['.', ',']));
        let arguments = words.filter(|word| word.starts_with('`') || is_placeholder(word)).collect();
        Some((Self { name, arguments }, reason))
    }
}

/// Whose copy of the keys a step can delete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Endangered<'a> {
    #[default]
    Nothing,
    Nodes(&'a str),
    ShardsOf(&'a str),
    OwnShard,
}

impl<'a> StepTemplate<'a> {
    pub(super) fn calls(&self, name: &str) -> bool {
        self.call.as_ref().is_some_and(|call| call.name == name)
    }

    /// Adds a line of the console block, with what the command does to the cluster.
    fn add_command(&mut self, line: &'a str) {
        self.commands.push(line);
        self.changes_topology |= command_effects::changes_topology(line);
        self.copied = self.copied.or(command_effects::find_copied_role(line));
        self.swapped = self.swapped.or(command_effects::find_swapped_role(line));
        if let Some(role) = command_effects::find_emptied_role(line) {
            self.endangers = Endangered::Nodes(role);
        }
    }

    /// Parses the line of a step without its number. An unknown mark stays a part of the text.
    fn parse(line: &'a str) -> Self {
        let mut step = Self { text: line, ..Self::default() };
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
            } else if let Some(role) = mark.strip_prefix("needs the disk of ") {
                step.writing = Some(role);
            } else if let Some(name) = mark.strip_prefix("action: ") {
                step.action = Some(name);
            } else if mark == "must succeed" {
                step.must_succeed = true;
            } else if let Some(command) = mark.strip_prefix("sends ") {
                step.sends = Some(command);
            } else if mark == "commands are a choice" {
                step.is_choice = true;
            } else if mark == "outlasts the finding" {
                step.outlasts_finding = true;
            } else if mark == "needs a quorum" {
                step.needs_quorum = true;
            } else if mark == "saves a replica" {
                step.saves_replica = true;
            } else if let Some(server) =
                mark.strip_prefix("keeps ").and_then(|rest| rest.strip_suffix(" stopped"))
            {
                step.keeps_stopped = Some(server);
            } else if mark == "only for pods" {
                step.is_for_pods = true;
            } else if mark == "moves slots" {
                step.moves_slots = true;
                step.changes_topology = true;
            } else if mark == "ends the list" {
                step.ends_list = true;
            } else {
                break;
            }
            step.text = before;
        }

        if let Some((before, host)) = step.text.strip_suffix(")*").and_then(|text| text.rsplit_once(" *(")) {
            step.text = before;
            step.host = Some(host);
        }
        if let Some((call, reason)) = CallTemplate::parse(step.text) {
            step.call = Some(call);
            step.text = reason;
        }
        if let Some(before) = step.text.strip_suffix("REASON") {
            step.text = before.trim_end();
            step.takes_reason = true;
        }
        step
    }
}

/// Returns the steps for a situation; those before the first heading if the name is empty.
pub(super) fn find_section<'a>(templates: &'a str, situation: &str) -> Section<'a> {
    let lines = Vec::from_iter(section_lines(templates, situation));
    if lines.is_empty() {
        return Section { steps: Vec::new(), last_resort: None };
    }

    let end = lines.iter().position(|line| line.starts_with(LAST_RESORT)).unwrap_or(lines.len());
    let (steps, last_resort) = lines.split_at(end);
    let paragraph = Vec::from_iter(last_resort.iter().copied().take_while(|line| !line.is_empty())).join(" ");
    let condition = paragraph.strip_prefix(LAST_RESORT).map(str::to_owned);

    let closing = section_lines(templates, "").skip_while(|line| !line.starts_with(AT_THE_END));
    let closing = Vec::from_iter(closing);

    let parse_list = |lines: &[&'a str]| parse_steps(lines.iter().chain(&closing).copied());
    Section {
        steps: parse_list(steps),
        last_resort: condition.map(|condition| (condition, parse_list(last_resort))),
    }
}

pub(super) fn parse_steps<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<StepTemplate<'a>> {
    let mut steps: Vec<StepTemplate<'a>> = Vec::new();
    for line in lines {
        let numbered = line.split_once(". ").filter(|(number, _)| number.parse::<u8>().is_ok());
        if let Some((_, text)) = numbered {
            steps.push(StepTemplate::parse(text));
        } else if let (Some(step), Some(command)) = (steps.last_mut(), line.strip_prefix("   $ ")) {
            step.add_command(command);
        }
    }
    steps
}

/// The lines between the heading of a situation and the next heading.
fn section_lines<'a>(templates: &'a str, situation: &str) -> impl Iterator<Item = &'a str> {
    let mut lines = templates.lines();
    if !situation.is_empty() {
        lines.by_ref().find(|line| line.strip_prefix("### ") == Some(situation));
    }
    lines.take_while(|line| !line.starts_with("### "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEMPLATES: &str = "### a\nWhen a happens.\n\n1. Start it. *(on its host)*\n   ```console\n   \
        $ x  # Caution: y\n   ```\n2. Wait.\n\n### b\n1. Stop it.\n";

    fn find_steps<'a>(templates: &'a str, situation: &str) -> Vec<StepTemplate<'a>> {
        find_section(templates, situation).steps
    }

    #[test]
    fn steps_before_the_situations_end_every_list() {
        let templates =
            "**At the end**:\n1. Undo.\n\n### a\n1. Wait.\n\n**Last resort:** If not.\n\n1. Give up.\n";

        let section = find_section(templates, "a");

        let steps = section.steps.iter().chain(&section.last_resort.as_ref().unwrap().1);
        assert_eq!(Vec::from_iter(steps.map(|step| step.text)), ["Wait.", "Undo.", "Give up.", "Undo."]);
        assert_eq!(find_steps(templates, "unknown"), []);
    }

    #[test]
    fn last_resort_is_no_part_of_the_steps() {
        let section = find_section("1. Wait.\n\n**Last resort:** If it is\ngone.\n\n1. Give up.\n", "");

        let (condition, steps) = section.last_resort.unwrap();
        assert_eq!(section.steps.len(), 1);
        assert_eq!(&*condition, "If it is gone.");
        assert_eq!(steps[0].text, "Give up.");
    }

    #[test]
    fn call_has_the_placeholders_and_the_code_of_its_first_sentence() {
        let step =
            StepTemplate::parse("[Set](procedures.md#a-b) `save` to OLD_VALUE on NODE. Why, ANY. REASON");

        let call = step.call.unwrap();
        assert_eq!(call.name, "a-b");
        assert_eq!(call.arguments, vec!["`save`", "OLD_VALUE", "NODE"]);
        assert_eq!(step.text, "Why, ANY.");
        assert!(step.takes_reason);

        assert_eq!(StepTemplate::parse("[quorum_lost](quorum_lost.md) has the steps.").call, None);
    }

    fn texts(templates: &str, situation: &str) -> Vec<String> {
        find_steps(templates, situation).iter().map(|step| step.text.to_owned()).collect()
    }

    #[test]
    fn marks_are_no_part_of_text_or_host() {
        let step = StepTemplate::parse(
            "Open it. *(on its host)* *[reconnects nodes]* *[can delete a copy on LOSER]*",
        );

        assert_eq!(step.text, "Open it.");
        assert_eq!(step.host, Some("on its host"));
        assert_eq!(step.endangers, Endangered::Nodes("LOSER"));
        assert!(step.reconnects_nodes);

        assert_eq!(
            StepTemplate::parse("Go. *[can delete a copy in the shard of A]*").endangers,
            Endangered::ShardsOf("A")
        );
        assert_eq!(StepTemplate::parse("Go. *[can delete a copy]*").endangers, Endangered::OwnShard);
    }

    #[test]
    fn all_marks_in_the_runbooks_are_known() {
        let runbooks = crate::checks::CHECKS.iter().map(|check| check.runbook);
        let lines = runbooks.chain([crate::advice::PROCEDURES_PAGE]).flat_map(str::lines);

        for line in lines.filter(|line| !line.starts_with("   $ ")) {
            assert!(!StepTemplate::parse(line).text.contains("*["), "{line}");
        }
    }

    #[test]
    fn finds_the_steps_of_one_situation_with_their_commands() {
        assert_eq!(texts(TEMPLATES, "a"), ["Start it.", "Wait."]);
        assert_eq!(find_steps(TEMPLATES, "a")[0].commands, ["x  # Caution: y"]);
        assert_eq!(find_steps(TEMPLATES, "a")[0].host, Some("on its host"));

        assert_eq!(texts(TEMPLATES, "b"), ["Stop it."]);
        assert!(texts(TEMPLATES, "c").is_empty());
        assert!(texts(TEMPLATES, "").is_empty());
        assert_eq!(texts("1. Read.\n\n**Else.** Write.\n", ""), ["Read."]);
    }
}
