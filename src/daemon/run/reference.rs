//! The commands `checks`, `metrics` and `access`, which print a page of the reference.

use std::io::{self, IsTerminal};
use std::sync::Arc;

use itertools::Itertools;

use super::output::print_error;
use crate::cli::Export;
use rce_output::generators::{
    insert_acl_user, insert_configured_values, list_key_acl_lines, list_sample_acl_lines,
};
use rce_output::status::render_plain_text;
use rce_polling::config::{self, Cluster, Config, ConfigErrors, Sources};
use rce_polling::poll::analysis_settings;

/// The warning before the commands that create the exporter's ACL user, shown if they name the user of the configuration.
const CAUTION_FOR_OWN_USER: &str = "Caution: The commands with a password name the user of your configuration, and take all other permissions \
                                    from it. Do not run them if an application or a person has the same user.";

/// Converts Markdown to plain text if standard output is a terminal. Otherwise it returns the Markdown unchanged.
pub fn format_for_output(markdown: &str) -> String {
    if !io::stdout().is_terminal() {
        return markdown.to_owned();
    }
    let columns = rustix::termios::tcgetwinsize(io::stdout()).map_or(0, |size| usize::from(size.ws_col));
    render_plain_text(markdown, if columns == 0 { 80 } else { columns.min(120) })
}

/// The reference of the alerts, with the values that the configuration sets.
///
/// # Errors
/// The file of `--config.file` is invalid.
pub fn describe_checks(reference: &str, sources: &Sources) -> Result<String, ConfigErrors> {
    let Some(config) = load_if_given(sources)? else { return Ok(reference.to_owned()) };
    let clusters = config.clusters.iter().map(|cluster| analysis_settings(cluster, config.poll.interval));
    Ok(insert_configured_values(reference, &Vec::from_iter(clusters)))
}

/// The reference of the permissions, followed by those for the keys that the configuration watches or samples.
pub fn describe_access(reference: &str, sources: &Sources) -> String {
    let config = load_if_given(sources).unwrap_or_else(|errors| {
        print_error(&format!(
            "warning: watched keys and key prefixes are left out, because the configuration is invalid: {errors}"
        ));
        None
    });

    let Some(config) = config else { return reference.to_owned() };

    let reference = insert_configured_user(reference, &config.clusters, ">");
    let lines = render_key_permissions(&config.clusters);
    if lines.is_empty() {
        return reference;
    }
    format!("{reference}\n## Permissions for your keys\n\n```{lines}```\n")
}

/// Inserts the configured user name into the ACL commands in `text`, if all clusters have the same user. The text then begins with
/// `caution_mark` and a warning. The user `default` is never inserted, because the commands remove all other permissions, and applications
/// may use that user.
pub(super) fn insert_configured_user(text: &str, clusters: &[Arc<Cluster>], caution_mark: &str) -> String {
    let users = clusters.iter().map(|cluster| find_printable_user(cluster));
    let Ok(Some(user)) = users.dedup().exactly_one() else { return text.to_owned() };

    let named = insert_acl_user(text, &user);
    if user == "default" || named == text {
        return text.to_owned();
    }
    format!("{caution_mark} {CAUTION_FOR_OWN_USER}\n\n{named}")
}

/// The exporter's user; `None` if it is unknown, or if it may be a password in the wrong place.
fn find_printable_user(cluster: &Cluster) -> Option<String> {
    if cluster.operator.is_user_doubtful {
        return None;
    }
    cluster.credentials.read_user_name()
}

/// The commands that allow the watched keys and the key samples of each cluster, with comments; empty if no cluster has either.
pub(super) fn render_key_permissions(clusters: &[Arc<Cluster>]) -> String {
    let mut text = String::new();
    for cluster in clusters {
        let has_watched_keys = !cluster.watched_keys.is_empty();
        if !has_watched_keys && !cluster.opt_ins.key_prefixes {
            continue;
        }

        let name = &cluster.name;
        let Some(user) = find_printable_user(cluster) else {
            text += &format!(
                "\n# The keys of cluster {name} are left out, because its user name cannot be read, or may be a password.\n"
            );
            continue;
        };

        // The watched keys come first, because Redis 6.2 refuses the rule for a key after that for all keys.
        if has_watched_keys {
            text += &render_watched_keys(cluster, &user);
        }
        if cluster.opt_ins.key_prefixes {
            text += &format!(
                "\n# The key prefixes of cluster {name}. Run one of these lines on every node. The user can then read the names and sizes of\n\
                 # all keys, and no value. If it may read all keys already (~*), leave out the last rule.\n"
            );
            text += &render_lines(list_sample_acl_lines(&user));
        }
    }
    text
}

fn render_watched_keys(cluster: &Cluster, user: &str) -> String {
    let has_schedules = !cluster.watched_schedules.is_empty();
    format!(
        "\n# The watched keys of cluster {}, for the user with which its configuration logs in. Run one of these lines on every node.\n\
         # If the user may read all keys already (~*), it needs only the commands:\n{}\
         # Any other user also needs the keys:\n{}",
        cluster.name,
        render_lines(list_key_acl_lines(user, &[], has_schedules)),
        render_lines(list_key_acl_lines(user, &cluster.watched_keys, has_schedules)),
    )
}

/// Writes each command below a comment with the servers that it is for.
fn render_lines(lines: impl IntoIterator<Item = (&'static str, String)>) -> String {
    lines.into_iter().map(|(servers, line)| format!("# {servers}\n{line}\n")).join("")
}

/// Loads the configuration if there is one. An invalid one from the environment only causes a warning, because the caller may not
/// know of it.
fn load_if_given(sources: &Sources) -> Result<Option<Config>, ConfigErrors> {
    let has_defaults = sources.environment.keys().any(|name| name.contains("_DEFAULTS__"));
    if !sources.names_clusters() && !has_defaults {
        return Ok(None);
    }

    let mut sources = sources.clone().without_sharding();
    // The configuration may lack clusters, because the exporter can get its seeds as arguments.
    if !sources.has_clusters() {
        sources.seeds = vec![Export::EXAMPLE_SEED.to_owned()];
    }

    match config::load_selected(&sources) {
        Ok(config) => Ok(Some(config)),
        Err(errors) if sources.file.is_some() => Err(errors),
        Err(errors) => {
            print_error(&format!(
                "warning: these are the defaults, because the configuration is invalid: {errors}"
            ));
            Ok(None)
        }
    }
}
