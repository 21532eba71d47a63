//! The commands `checks`, `metrics` and `access`, which print a page of the reference.

use std::io::{self, IsTerminal};

use super::acl_script::write_acl_script;
use super::output::print_error;
use crate::cli::Export;
use rce_config::{self as config, Config, ConfigErrors, Sources};
use rce_output::generators::insert_configured_values;
use rce_output::status::render_plain_text;
use rce_polling::poll::analysis_settings;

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

/// The commands that give each configured cluster its permissions; `None` without a valid configuration.
pub fn write_access_commands(sources: &Sources) -> Option<String> {
    let config = load_if_given(sources).unwrap_or_else(|errors| {
        print_error(&format!(
            "warning: this is the general page, because the configuration is invalid: {errors}"
        ));
        None
    });
    Some(write_acl_script(&config?.clusters))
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
