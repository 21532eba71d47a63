//! The same slots have been without service five times in an hour: as `slots_flapping`, but more rarely. Late
//! replies count without evidence from the server, too, unless its clock shows that it ran the commands at once.

use super::slots_flapping::find_repeated_gaps;
use crate::checks::prelude::*;
use crate::trackers::slots::MAX_GAP_AGE;

pub(in crate::checks) static CHECK: Check = check! {
    code: "slots_interrupted",
    severity: Severity::P2,
    hold: seconds(0),
    summary: "Interrupted slots: commands on the same slots have failed for some seconds, five times in an hour.",
    evaluate: |context| find_repeated_gaps(context, 5, MAX_GAP_AGE, |_| true),
    hurts_clients: true,
    shares_steps_of: Some("slots_flapping"),
};
