//! The operation `set`.

use std::collections::BTreeMap;

use super::plans::{agree, send_to_each, wait_for_nodes, watch_receivers};
use crate::error::{RepairError, Result};
use crate::session::Session;
use rce_cluster::model::address::Target;
use rce_cluster::model::plural::format_count;
use rce_operations::arguments::Set;
use rce_operations::server_state::Reliance;
use rce_operations::topology::plan::{NodeCommand, Stop, list_nodes};
use rce_operations::topology::set::{decide, is_secret};

pub(crate) async fn run(session: &mut Session, arguments: &Set) -> Result<()> {
    let name = &arguments.name.to_ascii_lowercase();
    let value = &arguments.value;
    if is_secret(name) {
        return Err(RepairError::Invalid(format!(
            "{name} is a password, and no password is an argument. Use redis-cli -x."
        )));
    }

    let named = wait_for_nodes(session, &arguments.nodes).await?;
    let decide = async |session: &Session| {
        let mut plan = match decide(&session.view, name, value, &named) {
            Ok(plan) => plan,
            stop => return Ok(stop),
        };

        let old = read_values(session, name, &plan.commands).await?;
        if old.keys().all(|old| old == value) {
            let mut sentences = vec![describe_values(name, &old)];
            if named.is_empty() {
                sentences.extend(plan.cautions);
            }
            return Ok(Err(Stop::Done(sentences.join(" "))));
        }
        plan.summary += &format!(" Now {}", describe_values("it", &old));
        Ok(Ok(plan))
    };
    let Some(plan) = agree(session, &decide).await? else { return Ok(()) };

    watch_receivers(session, &plan.commands, Reliance::Process).await?;
    session.set_failure_note("set", Some("Some nodes may have the new value already.".to_owned()));
    send_to_each(session, &plan.commands).await?;

    let new = read_values(session, name, &plan.commands).await?;
    // Only switches and plain numbers are compared with the new value. A server rewrites other values, such as `1mb` to `1048576`.
    let is_plain = |text: &str| {
        ["yes", "no"].contains(&text) || text.parse::<i64>().is_ok_and(|it| it.to_string() == text)
    };
    if is_plain(value) && new.keys().any(|new| is_plain(new) && new != value) {
        return Err(RepairError::Failed(describe_values(name, &new)));
    }
    session.conclude(describe_values(name, &new)).await
}

/// The values of a setting on the servers of these commands, each with the servers that have it.
async fn read_values(
    session: &Session,
    name: &str,
    commands: &[NodeCommand],
) -> Result<BTreeMap<String, Vec<Target>>> {
    let mut values = BTreeMap::<_, Vec<_>>::new();
    for NodeCommand { target, .. } in commands {
        let value = session.connect(target).await?.read_setting(name).await?;
        let value = value.ok_or_else(|| RepairError::refuse(format!("{target} has no setting {name}.")))?;
        values.entry(value).or_default().push(target.clone());
    }
    Ok(values)
}

fn describe_values(name: &str, values: &BTreeMap<String, Vec<Target>>) -> String {
    let parts = values.iter().map(|(value, nodes)| match values.len() {
        1 => format!("\"{value}\" on {}", format_count(nodes.len(), "node")),
        _ => format!("\"{value}\" on {}", list_nodes(nodes)),
    });
    format!("{name} is {}.", Vec::from_iter(parts).join("; "))
}
