//! Explains words that were probably meant as commands. They are parsed as seeds, so the exporter would otherwise only report an unknown
//! host.

use clap::{Command, CommandFactory};

use super::{Cli, parse_addresses};

/// Finds the first command whose name `is_near` accepts.
fn find_command(is_near: impl Fn(&str) -> bool) -> Option<String> {
    let cli = Cli::command();
    let mut names = cli.get_subcommands().map(Command::get_name).chain(["help"]);
    names.find(|name| is_near(name)).map(str::to_owned)
}

/// Words that are commands of other programs. Each row has the advice for this program, and then the words. Likely names of Redis
/// hosts are left out.
const ELSEWHERE: [(&str, &str); 16] = [
    ("did you mean the command `serve`?", "daemon listen poll run scrape start watch"),
    ("did you mean the command `check`?", "diagnose doctor info report state stats status test"),
    (
        "did you mean the command `config check`?",
        "check-config checkconfig config-check config-test configcheck lint validate verify",
    ),
    ("did you mean the command `config from-redis-exporter`?", "convert from-redis-exporter migrate"),
    ("did you mean the command `checks`?", "alarms alert alerts findings"),
    ("did you mean the command `access`?", "acl permissions"),
    ("did you mean the command `capture`?", "debug dump record snapshot"),
    ("did you mean the command `healthcheck`?", "health healthy healthz liveness ping ready readiness"),
    ("did you mean the command `ok-to-stop`?", "can-stop ok-to-restart safe-to-stop"),
    ("did you mean the command `plan`?", "drain rebalance reshard restart"),
    ("did you mean the flag `--version`?", "version"),
    ("did you mean the flag `--help`?", "commands man usage"),
    ("alert rules are the files alerts/*.rules.yml, which `export DIR` writes", "alert-rules rule rules"),
    ("dashboards are the files dashboards/*.json, which `export DIR` writes", "dashboard dashboards grafana"),
    ("SIGHUP reloads the configuration, SIGTERM stops the exporter", "reload stop"),
    ("--help lists all commands", "init install login setup uninstall update upgrade"),
];

/// Accepts a seed, unless it is a command with one wrong letter.
pub(super) fn parse_seed(text: &str) -> Result<String, String> {
    // These three commands are excepted, because released versions accept similar host names, such as `exports`. Such a word is explained
    // as a mistake only if it cannot be resolved.
    match find_command(|command| {
        !["export", "completions", "repair"].contains(&command) && strsim::levenshtein(text, command) <= 1
    }) {
        Some(command) => Err(format!(
            "did you mean the command `{command}`? If it is a host name, add the port, as in HOST:6379"
        )),
        None => parse_addresses(text),
    }
}

/// Returns advice for a seed that cannot be resolved and was probably meant as a command; `None` for all other seeds.
pub fn explain_mistaken_command(seed: &str) -> Option<String> {
    let word = seed.to_lowercase().replace('_', "-");
    // A word is near to a known one with at most one mistake for each `letters` letters. Two swapped letters are one mistake.
    let is_near = |known: &str, letters| strsim::osa_distance(&word, known) <= known.len() / letters;
    let elsewhere = ELSEWHERE.iter().find(|(_, words)| words.split(' ').any(|known| is_near(known, 8)));
    let answer = match elsewhere {
        Some((answer, _)) => (*answer).to_owned(),
        None => {
            let command = find_command(|command| is_near(command, 5))?;
            format!("did you mean the command `{command}`?")
        }
    };

    Some(format!(
        "there is no such command, and no host of this name can be resolved: {answer}\n\
         If it is a host that can be resolved later, add the port, as in HOST:6379"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_the_command_that_was_meant() {
        for (word, answer) in [
            ("rules", "alerts/*.rules.yml"),
            ("Status", "`check`"),
            ("config_check", "`config check`"),
            ("dashbords", "dashboards/*.json"),
            ("metrcis", "`metrics`"),
            ("oktostop", "`ok-to-stop`"),
        ] {
            let explained = explain_mistaken_command(word).unwrap_or_else(|| panic!("{word}"));
            assert!(explained.contains(answer), "{explained}");
        }
    }

    #[test]
    fn takes_other_words_and_addresses_for_hosts() {
        let seeds =
            ["cache", "redis", "localhost", "orders", "status:6379", "status.redis.svc", "redis://status"];

        for seed in seeds {
            assert_eq!(explain_mistaken_command(seed), None, "{seed}");
        }
    }
}
