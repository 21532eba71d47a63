//! Refuses what only the provider of a managed service can do.

use super::decision::Refusal;
use rce_cluster::model::service::ServiceFacts;

/// Refuses a command that the managed service allows to nobody. The refusal has the provider's instructions for that task.
///
/// # Errors
/// The service refuses the command, given by its first words.
pub fn check_command(facts: &ServiceFacts, command: &str) -> Result<(), Refusal> {
    // A service that refuses `CLUSTER SETSLOT` is taken to refuse the other changes of the cluster, too.
    let is_refused =
        facts.refuses(command) || (command.starts_with("CLUSTER") && facts.refuses("CLUSTER SETSLOT"));
    if !is_refused {
        return Ok(());
    }

    let instruction = match command {
        "CONFIG SET" => facts.service.change_setting,
        "CLUSTER FAILOVER" => facts.service.start_failover,
        "BGSAVE" | "BGREWRITEAOF" => facts.service.save_data,
        _ => facts.service.repair_cluster,
    };
    let line = instruction.shell_command.map(|line| format!("\n  {line}")).unwrap_or_default();
    Err(Refusal::Unsafe(format!(
        "{command} is not available on {}. {}{line}",
        facts.server_name(),
        instruction.text
    )))
}
