//! Clients are redirected to a host name that the exporter cannot resolve. That is a finding if redirects to the same node have worked
//! before (see `model::cluster_view::endpoints`), or if another name in the same domain resolves. Otherwise it is only a note, because
//! the names of pods do not resolve outside of Kubernetes.

use crate::checks::Note;
use crate::checks::framework::remembered::followed_directions;
use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "hostname_unresolved",
    severity: Severity::P2,
    hold: minutes(2),
    summary: "Host name does not resolve: clients may be unable to follow redirects.",
    question: Question::ApplicationsServed,
    evaluate: |context| CheckState::from_findings(find_unresolved(context, true)),
    inputs.without_settings: Some(SettingsUse {
        still_finds: "It finds nothing.",
        unknown_when: "Whenever a primary announces a host name.",
        is_clear_a_guess: |view| view.owners().any(|owner| view.hostname_of(owner).is_some()),
    }),
    hurts_clients: true,
    uncounted_harm: UncountedHarm::AtRisk,
};

/// The note about names that the exporter has never resolved.
pub(in crate::checks) fn note_unresolved(context: &Context<'_>) -> Option<Note> {
    Some(Note {
        code: "hostnames_unresolved",
        content: find_unresolved(context, false)?,
        shell_commands: Vec::new(),
    })
}

fn find_unresolved(context: &Context<'_>, should_resolve: bool) -> Option<Finding> {
    let resolved_names = &context.history.resolved_names;
    if resolved_names.values().all(|resolves| *resolves) {
        return None;
    }

    let resolving = resolved_names.iter().filter(|(_, resolves)| **resolves);
    let known_domains: BTreeSet<&str> = resolving.filter_map(|(name, _)| find_domain(name)).collect();

    let mut endpoints = context.view.named_endpoints();
    endpoints.retain(|(owner, name)| {
        let has_worked = matches!(followed_directions(context, owner.id), Seen { .. });
        let is_domain_known = find_domain(name).is_some_and(|domain| known_domains.contains(domain));
        resolved_names.get(*name) == Some(&false) && (has_worked || is_domain_known) == should_resolve
    });
    let (_, name) = endpoints.first()?;

    let slots = SlotSet::union_of(endpoints.iter().map(|(owner, _)| &owner.slots));
    let count = format_count(slots.len(), "slot");
    let headline = format!("Clients of {count} are sent to host names that the exporter cannot resolve.");
    let details = format!("One of these names is {name}.");

    let finding = Finding::new(Subject::cluster(), headline)
        .with_details(details)
        .with_word("HOSTNAME", quote_for_shell(name))
        .with_evidence("slots", slots)
        .with_map("names", endpoints);
    Some(finding)
}

/// A name without its first part: `redis.shop.svc` for `redis-0.redis.shop.svc`.
fn find_domain(name: &str) -> Option<&str> {
    name.split_once('.').map(|(_, domain)| domain)
}
