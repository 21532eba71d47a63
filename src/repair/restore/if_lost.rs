//! Decides whether `restore --if-lost` restores.

use crate::error::Result;
use crate::key_file::file_reader::Contents;
use crate::keys::foreign_keys::count_slots;
use crate::model::slots::SlotSet;
use crate::operations::key_access::list_databases;
use crate::session::Session;
use crate::system_clock::wall_time;

/// Whether the cluster needs the keys of a file.
pub(super) enum Need {
    /// It has lost none. The text is the result of the run.
    Nothing(String),
    /// It may have lost some. The text is the reason, as part of a sentence.
    Restore(String),
}

/// Judges the keys that were read so far.
pub(super) async fn find_need(session: &Session, contents: &Contents) -> Result<Need> {
    let Some(origin) = &contents.origin else {
        return Ok(Need::Restore("the file does not state its origin".to_owned()));
    };
    if contents.is_complete && contents.keys == 0 {
        return Ok(Need::Restore("the file has no keys that could show a loss".to_owned()));
    }
    let slots = if contents.is_complete { contents.slots.clone() } else { contents.list_own_slots() };
    let owner = match origin.find_successor(&session.view, &slots, contents.keys) {
        Ok(owner) => owner,
        Err(reason) => return Ok(Need::Restore(reason)),
    };
    if origin.may_have_got_slots(&session.view, owner, wall_time()) {
        let (mut server, mut empty) = (session.connect_to(owner.id).await?, contents.slots.clone());
        for database in list_databases(&server.read_info().await?) {
            server.select(database).await?;
            empty = empty.difference(&SlotSet::with_keys(&count_slots(&mut server, &empty).await?.0));
        }
        if let Some(slot) = empty.iter().next() {
            return Ok(Need::Restore(format!(
                "slot {slot} is empty, and may have left {owner} and returned"
            )));
        }
    }
    Ok(Need::Nothing(format!(
        "No key is restored: {owner} has got all writes before this save, and shows no loss since. To bring back keys that clients \
         have deleted, leave out --if-lost."
    )))
}
