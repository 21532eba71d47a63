//! An incident as Markdown, for a postmortem.

use std::fmt::{self, Write};

use super::figures::{describe_omitted, list_figures, list_timelines};
use super::follow_ups::{
    HEADING, NO_LOSS_SEEN, NOTHING_LEFT, RESTORE_WARNING, describe_list, describe_origin,
};
use crate::status::ClusterStatus;
use crate::status::facts::text::write_to_string;
use rce_analysis::incidents::Incident;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::finding::{CHANGED_AT_SAME_TIME, Change};
use rce_cluster::model::markdown_escape::escape_markdown;
use rce_cluster::model::time::WallClock;

pub fn render_incident_markdown(status: &ClusterStatus<'_>, incident: &Incident) -> String {
    let clock = status.now.wall_clock;
    write_to_string(|out| {
        writeln!(out, "## Incident in {}\n", escape(status.name))?;
        let cause = escape(&incident.describe_cause(clock));
        let cost = incident.describe_cost();
        writeln!(
            out,
            "**{}, {}.** {cause} {cost}\n",
            incident.severity.as_str(),
            incident.describe_time(clock)
        )?;

        if !incident.changes.is_empty() {
            let changes = Vec::from_iter(incident.changes.iter().map(Change::describe));
            writeln!(out, "- **{CHANGED_AT_SAME_TIME}:** {}", escape(&changes.join(" ")))?;
        }
        for (name, value) in list_figures(incident, clock) {
            writeln!(out, "- **{name}:** {}", escape(&value))?;
        }
        write_follow_ups(out, incident, clock)?;

        for (heading, timeline) in list_timelines(incident) {
            writeln!(out, "\n### {heading}\n")?;
            for entry in timeline.entries.iter() {
                let check =
                    entry.check.as_ref().map(|(code, severity)| format!("{} {code}: ", severity.as_str()));
                let text = escape(&(check.unwrap_or_default() + &entry.text));
                writeln!(out, "- {} {text}", incident.describe_moment(entry.at, clock))?;
            }

            if timeline.entries.is_empty() {
                writeln!(out, "The exporter has seen none.")?;
            }
            if let Some(omitted) = describe_omitted(timeline) {
                writeln!(out, "\n{omitted}")?;
            }
        }
        Ok(())
    })
}

/// Writes the steps that are still due after an incident. Commands become indented code, which no character in a command can end.
fn write_follow_ups(out: &mut String, incident: &Incident, clock: WallClock) -> fmt::Result {
    let steps = incident.follow_ups.list_due();
    if !steps.is_empty() {
        writeln!(out, "\n### {HEADING}\n\n{}", describe_list(incident))?;
    }

    for step in steps {
        writeln!(out, "\n- **{}:** {}", escape(&describe_origin(incident, step, clock)), escape(&step.text))?;
        if step.is_done {
            writeln!(out, "  {NOTHING_LEFT}")?;
            continue;
        }

        if step.is_only_possible {
            writeln!(out, "  {NO_LOSS_SEEN}")?;
        }
        if step.is_restore() {
            writeln!(out, "  {RESTORE_WARNING}")?;
        }
        for command in &step.commands {
            writeln!(out, "\n      {command}")?;
        }
    }
    Ok(())
}

/// Escapes a text for Markdown. The result is safe only in the middle of a line. Many sites turn URLs, mail addresses, `@name` and `#1`
/// into links even if they are escaped, so a word with one of them is written as code.
fn escape(text: &str) -> String {
    let text = replace_control_characters(text);
    let words = text.split(' ').map(|word| {
        let is_link =
            word.contains(['@', '#']) || word.contains("://") || word.to_ascii_lowercase().contains("www.");
        if is_link { format!("`{}`", word.replace('`', "'")) } else { escape_markdown(word) }
    });
    Vec::from_iter(words).join(" ")
}
