//! The example in the help of each command.

use clap::Command;

/// A command, and the arguments of its example.
const EXAMPLES: [(&str, &str); 36] = [
    ("", "10.0.0.1:6379"),
    ("serve", "--config.file config.yaml"),
    ("config", "check --config.file config.yaml"),
    ("config check", "--config.file config.yaml"),
    ("config from-redis-exporter", "--redis.addr=redis://10.0.0.1:6379"),
    ("check", "10.0.0.1:6379"),
    ("ok-to-stop", "10.0.0.4:6379"),
    ("plan", "restart 10.0.0.1:6379"),
    ("plan restart", "10.0.0.1:6379"),
    ("plan rebalance", "--by keys 10.0.0.1:6379"),
    ("plan drain", "10.0.0.3:6379"),
    ("repair", "promote 10.0.0.4:6379 --dry-run"),
    ("repair save", "10.0.0.1:6379 keys.resp"),
    ("repair restore", "keys.resp 10.0.0.4:6379"),
    ("repair saved", ""),
    ("repair hold", "10.0.0.4:6379"),
    ("repair release", "10.0.0.4:6379"),
    ("repair rejoin", "10.0.0.1:6379 --seed 10.0.0.4:6379"),
    ("repair move-orphans", "10.0.0.2:6379"),
    ("repair cut-aof", "--flushes 1 copy/appendonly.aof.1.incr.aof"),
    ("repair promote", "10.0.0.4:6379"),
    ("repair assign", "0-5460 --to 10.0.0.2:6379"),
    ("repair close-slots", "10.0.0.1:6379 10.0.0.2:6379"),
    ("repair set", "repl-backlog-size 64mb 10.0.0.1:6379 10.0.0.4:6379"),
    ("repair forget", "10.0.0.6:6379 --seed 10.0.0.1:6379"),
    ("repair meet", "10.0.0.1:6379 10.0.0.7:6379 --as-replica"),
    ("repair resync", "10.0.0.4:6379"),
    ("repair copy-functions", "10.0.0.1:6379 10.0.0.3:6379"),
    ("repair wait", "10.0.0.4:6379 --seed 10.0.0.1:6379"),
    ("export", "monitoring 10.0.0.1:6379 --receiver slack"),
    ("capture", "--out replies 10.0.0.1:6379"),
    ("healthcheck", "--web.listen-address :19121"),
    ("metrics", ""),
    ("checks", "--config.file config.yaml"),
    ("access", "--config.file config.yaml"),
    ("completions", "bash"),
];

/// Adds an example to the help of the command with this path, and to the help of all its subcommands.
pub(super) fn add_examples(command: Command, program: &str, path: &str) -> Command {
    let command = command.mut_subcommands(|below| {
        let path = format!("{path} {}", below.get_name());
        add_examples(below, program, path.trim_start())
    });
    let Some((_, arguments)) = EXAMPLES.iter().find(|(name, _)| *name == path) else { return command };
    let footer = command.get_after_help().map(|footer| format!("\n\n{footer}")).unwrap_or_default();
    command.after_help(format!("Example:\n  {program} {}{footer}", format!("{path} {arguments}").trim()))
}
