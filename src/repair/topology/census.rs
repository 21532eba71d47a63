//! Finds out in which slots the primaries have keys.

use crate::error::Result;
use crate::keys::foreign_keys::{count_foreign_keys, count_slots};
use crate::session::Session;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::slots::SlotSet;
use rce_operations::key_access::list_databases;
use rce_operations::topology::assign::{Census, KeyPlaces};

/// Counts the keys on those primaries that reply and that `is_wanted` selects.
pub(super) async fn take_census(session: &Session, is_wanted: impl Fn(&Member) -> bool) -> Result<Census> {
    let mut census = Census::new();
    for primary in session.view.primaries().filter(|it| it.is_up() && !it.is_loading() && is_wanted(it)) {
        census.insert(primary.id, find_key_places(session, primary).await?);
    }
    Ok(census)
}

async fn find_key_places(session: &Session, node: &Member) -> Result<KeyPlaces> {
    let mut server = session.connect_to(node.id).await?;
    let mut places = KeyPlaces::default();
    let info = server.read_info().await?;
    let table = server.read_table().await?;

    let foreign = count_foreign_keys(&mut server, &info, &table).await?;
    if foreign.slots.is_empty() {
        places.hidden = foreign.keys;
    }
    places.slots = foreign.slots;

    // `count_foreign_keys` skips the slots that a primary imports, and those that only its own node table gives it. They are counted
    // here.
    let accepted = session.view.reference_row(node.id).map(|row| row.slots.clone()).unwrap_or_default();
    let imported = table.owned_or_importing_slots().difference(&accepted.intersection(&node.slots));
    for database in list_databases(&info) {
        server.select(database).await?;
        places.slots = places.slots.union(&SlotSet::with_keys(&count_slots(&mut server, &imported).await?.0));
    }
    Ok(places)
}
