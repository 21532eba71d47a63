//! Keeps the keys of another cluster out of slots that have keys.

use crate::key_file::file_reader::Contents;
use crate::keys::foreign_keys::count_keys_in;
use crate::session::Session;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::slots::SlotSet;
use rce_operations::origin::Origin;

/// The origin of a file, if that is another cluster.
pub(super) fn find_foreign_origin<'a>(session: &Session, contents: &'a Contents) -> Option<&'a Origin> {
    let name = session.access.find_configured_name();
    contents.origin.as_ref().filter(|origin| origin.is_foreign_to(&session.view, name))
}

/// Describes the risk of restoring another cluster's keys into these slots: they would mix with the keys that are there. Returns `None`
/// if the slots are empty.
pub(super) async fn describe_merge(session: &Session, origin: &Origin, slots: &SlotSet) -> Option<String> {
    let mut total = Some(0);
    for owner in session.view.owners().filter(|owner| !owner.slots.is_disjoint(slots)) {
        total = total.zip(count_keys(session, owner, slots).await).map(|(total, keys)| total + keys);
    }

    let own = match total {
        Some(0) => return None,
        Some(keys) => format!("the {}", format_keys(keys)),
        None => "the keys".to_owned(),
    };
    Some(format!(
        "The keys of {} are from another cluster. In their slots, nothing could separate them from {own} of this one.",
        origin.server
    ))
}

/// The keys of a primary in these slots; `None` if it does not report them.
async fn count_keys(session: &Session, owner: &Member, slots: &SlotSet) -> Option<u64> {
    let keys = owner.keys()?;
    if keys == 0 || owner.slots.is_subset(slots) {
        return Some(keys);
    }
    let mut server = session.connect_to(owner.id).await.ok()?;
    count_keys_in(&mut server, owner.info()?, &owner.slots.intersection(slots)).await.ok()
}
