//! Servers that hide values in their replies.

use crate::checks::polls::{healthy, info_on_all};
use common::scenario::analyze;

#[test]
fn hidden_values_are_no_failures() {
    let hidden = info_on_all(healthy(), &[("rdb_last_bgsave_status", "-"), ("master_link_status", "-")]);
    assert_eq!(analyze(&hidden).firing(), [""; 0]);
}
