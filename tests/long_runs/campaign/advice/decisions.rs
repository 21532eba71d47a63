//! Reads the commands of a decision to restore keys where people see them. JSON leaves these commands out.

use serde_json::Value as Json;

use crate::common::html_page::Page;

/// The key under which [`add_shown_commands`] stores the commands in a step.
pub(super) const SHOWN_COMMANDS: &str = "shown_commands";

/// A step as people see it.
pub(super) struct ShownStep {
    text: String,
    commands: Vec<String>,
}

/// Whether a step asks the person whether to restore keys.
pub(super) fn is_decision(step: &Json) -> bool {
    step["text"].as_str().expect("a text").starts_with("Decide whether to restore")
}

/// Adds the commands that people see to the decisions of a finding. Returns `None` if people see other steps, as after a later poll.
pub(super) fn add_shown_commands(mut finding: Json, read_shown: impl Fn() -> Vec<ShownStep>) -> Option<Json> {
    for step in finding["steps"].as_array_mut().expect("steps") {
        if !is_decision(step) {
            continue;
        }
        assert_eq!(step["commands"], Json::Array(Vec::new()), "a program would restore keys: {step}");

        let question = take_first_sentence(step["text"].as_str().expect("a text"));
        let shown = read_shown().into_iter().find(|shown| take_first_sentence(&shown.text) == question)?;
        step[SHOWN_COMMANDS] = shown.commands.into();
    }
    Some(finding)
}

fn take_first_sentence(text: &str) -> String {
    text.trim().split(". ").next().expect("a sentence").replace('`', "")
}

/// Returns the steps that a status page shows for the check with this code.
pub(super) fn parse_page(html: &str, code: &str) -> Vec<ShownStep> {
    let page = Page::read_with_any_words(html);
    let id = format!("check-{code}");
    let following = page.elements.iter().skip_while(|element| element.attribute("id") != id).skip(1);

    let mut steps = Vec::new();
    for element in following {
        match element.name.as_str() {
            "article" | "section" => break,
            "li" => steps.push(ShownStep { text: element.text.clone(), commands: Vec::new() }),
            "button" => add_command(&mut steps, element.attribute("data-copy")),
            _ => {}
        }
    }
    steps
}

/// Returns the steps that the text of `check` shows for the check with this code.
pub(super) fn parse_report(report: &str, code: &str) -> Vec<ShownStep> {
    let mut steps = Vec::new();
    let mut is_in_check = false;
    for line in report.lines() {
        // A title, such as "P1 data_lost, seen for 3 s".
        if line.starts_with('P') {
            is_in_check = line.split([' ', ',']).nth(1) == Some(code);
        }
        if !is_in_check {
            continue;
        }

        if let Some(command) = line.trim_start().strip_prefix("$ ") {
            add_command(&mut steps, command.split("  # ").next().expect("a command"));
        } else if let Some((_number, text)) = line.split_once(". ") {
            steps.push(ShownStep { text: text.to_owned(), commands: Vec::new() });
        }
    }
    steps
}

fn add_command(steps: &mut [ShownStep], line: &str) {
    if let Some(step) = steps.last_mut() {
        step.commands.push(line.to_owned());
    }
}
