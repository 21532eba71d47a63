//! Whether nodes may be stopped, as JSON: what `ok-to-stop` prints and `/api/v1/clusters/NAME/ok-to-stop` returns.

use serde_json::{Value as Json, json};

use super::check_report::{evidence_to_json, subject_to_json};
use rce_analysis::maintenance::ok_to_stop::{Reason, StopAnswer};

/// Returns the answer as JSON, version 1 of the schema. `polled_at` is the Unix time of the poll that it is made from.
pub fn render_json(cluster: &str, answer: &StopAnswer, polled_at: Option<f64>) -> Json {
    let handovers = answer
        .handovers
        .iter()
        .map(|handover| json!({ "from": &*handover.from, "to": &*handover.to, "command": handover.command, "wait_for": handover.wait_command }));
    json!({
        "version": 1,
        "cluster": cluster,
        "ok_to_stop": answer.verdict().as_str(),
        "nodes": answer.nodes.iter().map(|node| &**node).collect::<Vec<_>>(),
        "polled_at": polled_at,
        "reasons": answer.reasons.iter().map(reason_to_json).collect::<Vec<_>>(),
        "unknown": answer.unknown,
        "handovers": handovers.collect::<Vec<_>>(),
        "risks": answer.risks.iter().map(reason_to_json).collect::<Vec<_>>(),
    })
}

fn reason_to_json(reason: &Reason) -> Json {
    let Reason { code, content } = reason;
    json!({
        "reason": code,
        "subject": subject_to_json(&content.subject),
        "summary": content.summary(),
        "evidence": evidence_to_json(content),
    })
}
