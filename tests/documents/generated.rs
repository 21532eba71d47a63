//! The generated files are those that `make docs` would write, and what is generated from the configuration and the command line works.

use common::tools::run;
use rce_config::{self as config, PREFIX, Sources};
use rce_generate::config_example::config_keys;

#[test]
fn generated_files_match_their_sources() {
    let outdated = rce_generate::list_outdated_files().unwrap();

    let paths = Vec::from_iter(outdated.iter().map(|file| &file.path));
    assert!(paths.is_empty(), "run `make docs`, and read the diff of {paths:?}");
}

/// Loads a configuration for each variable of the tables. Some settings need others next to them; only the name counts here.
#[test]
fn every_environment_variable_is_known() {
    for key in config_keys() {
        let Some(variable) = key.variable() else { continue };
        let seeds = format!("{PREFIX}CLUSTER__SEEDS");
        let environment = [(seeds, "127.0.0.1:1".to_owned()), (variable.clone(), key.plain_value())].into();

        let errors = config::load(&Sources { environment, ..Sources::default() }).err();
        let errors = errors.map(|errors| errors.to_string()).unwrap_or_default();

        assert!(!errors.contains("unknown"), "{variable}: {errors}");
    }
}

#[test]
fn bash_completes_commands_flags_and_values() {
    for (line, wanted) in [
        ("ok-", "ok-to-stop"),
        ("plan restart --config.f", "--config.file"),
        ("ok-to-stop --format j", "json"),
    ] {
        let script = format!(
            "source <($0 completions bash); COMP_WORDS=(redis-cluster-exporter {line}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
             read -ra spec < <(complete -p redis-cluster-exporter)
             ${{spec[-2]}} $COMP_WORDS ${{COMP_WORDS[-1]}} ${{COMP_WORDS[-2]}}; echo ${{COMPREPLY[*]}}"
        );

        let completed = run("bash", &["-c", &script, env!("CARGO_BIN_EXE_redis-cluster-exporter")]);

        assert_eq!(completed.trim(), wanted);
    }
}
