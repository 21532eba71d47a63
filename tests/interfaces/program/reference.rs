//! The commands `checks`, `metrics` and `access`, and the keys below `checks` in the configuration.

use std::fs;
use std::process::Command;

use common::tools::run;

const PROGRAM: &str = env!("CARGO_BIN_EXE_redis-cluster-exporter");

/// The width of the terminal.
const COLUMNS: usize = 100;

/// The exit code and all output of `checks` with this configuration.
fn run_checks(config: &str, flags: &[&str]) -> (i32, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, config).unwrap();

    let mut command = Command::new(PROGRAM);
    let output =
        command.env_clear().args(["checks", "--config.file"]).arg(file.path()).args(flags).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn checks_prints_the_values_in_force() {
    let defaults = "defaults: { checks: { node_failed: { hold: 90s, severity: info } } }\n";
    let both = format!(
        "{defaults}shard: {{ index: 0, count: 9 }}\nclusters:
  - {{ name: a|b, seeds: [a], limits: {{ fragmentation_ratio: 3, host_memory_bytes: 4GiB }}, expect: {{ nodes: 6 }} }}
  - {{ name: c, seeds: [c], checks: {{ big_keys: {{ enabled: false }}, node_failed: {{ hold: 0 }} }} }}"
    );

    for (config, flags, wanted) in [
        (defaults, &[][..], "`node_failed` | P3 | 1m30s |"),
        (&both, &[], r"`node_failed` | P3 | 0s (c) or 1m30s (a\|b) |"),
        (&both, &[], r"`fragmentation_ratio` 1.5 (c) or 3 (a\|b),"),
        (&both, &[], r"`host_memory_bytes` not set (c) or 4GiB (a\|b) |"),
        (&both, &[], "- `big_keys`: `priority` is disabled for c.\n"),
        (&both, &["--cluster.name=a|b"], "| `fragmentation_ratio` 3,"),
        (&both, &["--cluster.name=a|b"], "| `expect` {nodes: 6} |"),
    ] {
        let (code, text) = run_checks(config, flags);
        assert_eq!(code, 0, "{wanted}: {text:.500}");
        assert!(text.contains(wanted), "{wanted}: {text:.500}");
    }
}

#[test]
fn errors_below_checks_say_what_to_write() {
    for (checks, wanted) in [
        ("big_keys: { priority: P2 }", "did you mean `severity`?"),
        ("big_keys: { for: 5m }", "did you mean `hold`?"),
        ("big_keys: { hold: 5 }", "such as 90s or 15m"),
        ("big_keys: { hold: 1y }", "from 0s to 30d"),
        ("RedisClusterBigKeys: { enabled: false }", "write `big_keys`"),
        ("RedisClusterPollsOverrun: { enabled: false }", "exporter.rules.yml"),
    ] {
        let (code, text) = run_checks(&format!("defaults: {{ checks: {{ {checks} }} }}"), &[]);
        assert_eq!(code, 4, "{checks}: {text:.500}");
        assert!(text.contains(wanted), "{checks}: {text:.500}");
    }
}

#[test]
fn terminal_gets_plain_text_of_its_width_and_a_pipe_gets_markdown() {
    for (command, page, wanted) in [
        ("checks", "alerts", "RedisClusterSplitBrain, split_brain\n    Priority: P1, Hold: 10s\n"),
        ("metrics", "metrics", "\nrediscluster_up\n    Type: gauge"),
    ] {
        let markdown = fs::read_to_string(format!("docs/reference/{page}.md")).unwrap();

        let in_pipe = run(PROGRAM, &[command]);
        let in_terminal = run_in_terminal(command);

        assert!(in_pipe == markdown, "{command}");
        assert!(in_terminal.contains(wanted), "{in_terminal:.3000}");
        for markup in ["<br>", "<!--", "](", "|---", "`"] {
            assert!(!in_terminal.contains(markup), "{command}: {markup}");
        }

        // Only a line of code may be too wide, because it is printed as the Markdown has it.
        for line in in_terminal.lines().filter(|line| line.chars().count() > COLUMNS) {
            assert!(markdown.contains(&format!("\n{}\n", line.trim())), "{command}: {line}");
        }
    }
}

/// Runs a command of the program in a pseudo-terminal, which `script` provides, and returns the output.
fn run_in_terminal(command: &str) -> String {
    let line = format!("stty cols {COLUMNS}; '{PROGRAM}' {command}");
    run("script", &["-qec", &line, "/dev/null"]).replace('\r', "")
}
