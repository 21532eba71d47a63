//! Finds out in which slots the primaries have keys.

use crate::model::cluster_view::Member;
use crate::model::reply::Reply;
use crate::model::slots::SLOT_COUNT;
use crate::repair::error::Result;
use crate::repair::session::Session;
use crate::repair_plan::topology::assign::{Census, KeyPlaces};

/// Counts the keys on those primaries that reply and that `is_wanted` selects.
pub(super) async fn take_census(session: &Session, is_wanted: impl Fn(&Member) -> bool) -> Result<Census> {
    let mut census = Census::new();
    for primary in session.view.primaries().filter(|it| it.is_up() && !it.is_loading() && is_wanted(it)) {
        census.insert(primary.id, find_key_places(session, primary).await?);
    }
    Ok(census)
}

/// The numbers of the databases in which a node had keys in the newest poll, and 0.
pub(super) fn list_databases(node: &Member) -> Vec<u32> {
    let numbers =
        node.snapshot.iter().flat_map(|snapshot| &snapshot.databases).map(|database| database.number);
    [0].into_iter().chain(numbers.filter(|number| *number != 0)).collect()
}

async fn find_key_places(session: &Session, node: &Member) -> Result<KeyPlaces> {
    // In a transaction, no write can come between the counts, so each key that is missing in their sum is hidden.
    let mut commands = vec![vec!["MULTI".to_owned()], vec!["DBSIZE".to_owned()]];
    commands.extend(
        (0..SLOT_COUNT)
            .map(|slot| vec!["CLUSTER".to_owned(), "COUNTKEYSINSLOT".to_owned(), slot.to_string()]),
    );
    commands.push(vec!["EXEC".to_owned()]);
    let (mut server, mut places) = (session.connect_to(node.id).await?, KeyPlaces::default());
    for database in list_databases(node) {
        if database != 0 {
            server.call(&["SELECT", &database.to_string()]).await?;
        }
        let result = server.call_all(&commands).await?.pop();
        let counts = result.iter().filter_map(Reply::array).flatten().map(Reply::unsigned);
        let counts: Option<Vec<u64>> = counts.collect();
        let Some([total, by_slot @ ..]) = counts.as_deref() else { return Err(server.reject_reply("EXEC")) };
        places.hidden += total.saturating_sub(by_slot.iter().sum());
        (0..).zip(by_slot).filter(|(_, keys)| **keys > 0).for_each(|(slot, _)| places.slots.insert(slot));
    }
    Ok(places)
}
