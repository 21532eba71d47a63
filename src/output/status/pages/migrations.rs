//! Section "Slot migrations" of a cluster's page.

use maud::{Markup, html};

use crate::status::facts::open_migrations::{format_running_reshard, format_transfers};
use rce_analysis::poll_result::PollResult;

/// Renders the section "Slot migrations", if there is more to show than the line about a reshard.
pub(super) fn render_section(result: &PollResult) -> Markup {
    let transfers: Vec<String> = format_transfers(result).collect();
    html! {
        @if transfers.len() > usize::from(format_running_reshard(result).is_some()) {
            section #migrations aria-labelledby="migrations-title" {
                h2 #migrations-title { "Slot migrations" }
                ul { @for transfer in &transfers { li { bdi { (transfer) } } } }
            }
        }
    }
}
