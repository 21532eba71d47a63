//! Scripts and functions use more memory than the limit. The usual cause is an application that writes values into the text
//! of its scripts: the server caches every variant.
//!
//! The memory includes the virtual machines (`used_memory_vm_total`; `used_memory_lua` before 7.0) and the text of the
//! cached scripts (`used_memory_scripts`). Eviction frees neither.

use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "lua_memory_high",
    severity: Severity::P3,
    hold: minutes(15),
    summary: "High script memory: Lua scripts use memory that eviction cannot free.",
    question: Question::FarFromLimits,
    evaluate: |context| context.evaluate_nodes(evaluate_node),
    sources: &[Source::Info("used_memory_lua")],
    inputs.in_paste: Some((Reads::Info, Clearing::Always)),
    limits: &["lua_memory_bytes"],
    metrics: &["node_memory_script_engines_bytes", "node_memory_scripts_bytes"],
};

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Some(machines) = node.unsigned("used_memory_vm_total").or_else(|| node.unsigned("used_memory_lua"))
    else {
        return Unknown(format!("{node} does not report the memory of its scripts"));
    };

    let scripts = node.amount("used_memory_scripts");
    let total = machines.saturating_add(scripts);
    let limit = context.choose_whole_limit(Level::Steady, context.limits.lua_memory_bytes);
    if total <= limit {
        return Clear;
    }

    let cached = node.unsigned("number_of_cached_scripts");
    let functions = node.unsigned("used_memory_functions").zip(node.unsigned("used_memory_vm_functions"));
    let functions = functions.map(|(text, engine)| text.saturating_add(engine));
    let (situation, details) = match functions.filter(|functions| *functions > total / 2) {
        Some(functions) => ("functions", format!("Functions use {}.", format_bytes(functions))),
        None => {
            let cached = cached.map(|cached| format_count_with(cached, "script is", "scripts are"));
            ("scripts", cached.map_or(String::new(), |cached| format!("{cached} cached.")))
        }
    };

    let headline =
        format!("{} of script memory on {node}, more than {}.", format_bytes(total), format_bytes(limit));

    Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(total as f64)
        .with_fluctuation(Gauge)
        .in_situation(situation)
        .with_evidence("memory", Bytes(total))
        .with_evidence("limit", Bytes(limit))
        .with_evidence("virtual_machines", Bytes(machines))
        .with_evidence("scripts", Bytes(scripts))
        .with_optional_evidence("functions", functions.map(Bytes))
        .with_optional_evidence("cached_scripts", cached.map(Count))
        .into()
}
