//! Prints the report of `check` on live nodes, on recorded or pasted replies, or from a running exporter.

use std::process::ExitCode;

use super::endings::fail;
use crate::cli::{CheckArguments, ReportFormat};
use crate::run::check_exporter::{ExporterReport, ReportError};
use crate::run::exit_code::{self, INVALID, UNKNOWN};
use crate::run::{self, output, pasted_files};
use rce_analysis::paste::PasteResult;
use rce_analysis::poll_result::{AnalysisSettings, PollResult};
use rce_config::{self as config, Config, ConfigErrors, Sources};
use rce_output::status::check_report::{self, TextOptions, Verdict};
use rce_polling::poll;

/// Runs the checks on recorded or pasted replies. That needs no configuration; if there is one, the settings of its first cluster are
/// used.
pub(super) fn check_recorded(
    check: &CheckArguments,
    sources: &Sources,
    config: Result<Config, ConfigErrors>,
) -> ExitCode {
    let web = config.as_ref().map(|config| config.web.clone()).unwrap_or_default();
    let setup = match config {
        Ok(config) => {
            config.clusters.first().map(|cluster| poll::analysis_settings(cluster, config.poll.interval))
        }
        Err(errors) if sources.file.is_some() || !sources.seeds.is_empty() => return fail(errors, INVALID),
        Err(_) => None,
    };
    let setup = setup
        .unwrap_or_else(|| AnalysisSettings { cluster: "default".into(), ..AnalysisSettings::default() });

    let reported = pasted_files::are_captures(&check.from).and_then(|are_captures| {
        if are_captures {
            let result = run::check::check_captures(&setup, &check.from)?;
            Ok(report(result.as_slice(), check, &web))
        } else {
            let result = pasted_files::check_pastes(&setup, &check.from)?;
            Ok(report_paste(&result, check, &web))
        }
    });
    reported.unwrap_or_else(|error| fail(format!("{error:#}"), INVALID))
}

fn report_paste(paste: &PasteResult, check: &CheckArguments, web: &config::Web) -> ExitCode {
    let options = run::check::choose_text_options(web, false);
    let text = match check.format {
        ReportFormat::Brief => run::check::choose_brief_options(options.clone()).render_paste(paste),
        ReportFormat::Text => check_report::render_paste_text(paste, &options),
        ReportFormat::Json => output::format_json(&check_report::render_paste_json(paste)),
    };
    print_report(&text, &options, check_report::compute_paste_verdict(paste))
}

pub(super) fn report(results: &[PollResult], check: &CheckArguments, web: &config::Web) -> ExitCode {
    let options = run::check::choose_text_options(web, check.from.is_empty());
    let text = match check.format {
        ReportFormat::Brief => run::check::choose_brief_options(options.clone()).render(results.iter()),
        ReportFormat::Text => options.render(results.iter()),
        ReportFormat::Json => output::format_json(&check_report::render_json(results.iter())),
    };
    print_report(
        &text,
        &options,
        check_report::worst_verdict(results.iter().map(check_report::compute_verdict)),
    )
}

pub(super) fn print_exporter_report(report: Result<ExporterReport, ReportError>) -> ExitCode {
    match report {
        Ok(ExporterReport { text, verdict }) => {
            output::print_with_colours(&text, exit_code::of_check(verdict), UNKNOWN).into()
        }
        Err(error @ ReportError::UnknownCluster(_)) => fail(error, INVALID),
        Err(error @ ReportError::Exporter(_)) => fail(error, UNKNOWN),
    }
}

fn print_report(text: &str, options: &TextOptions, verdict: Verdict) -> ExitCode {
    let print = if options.has_colours { output::print_with_colours } else { output::print };
    // If the report cannot be written, the exit code must not claim a result.
    ExitCode::from(print(text, exit_code::of_check(verdict), UNKNOWN))
}
