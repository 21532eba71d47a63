//! Scripts and big keys in the memory of a node.

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{healthy, on_all, poll_once};
use common::scenario::evidence;

#[test]
fn memory_of_scripts_is_added_up() {
    let cluster = healthy().info("m3", "used_memory_vm_total", "4000000");
    let high = poll_once(&cluster.info("m3", "used_memory_scripts", "2000000"));
    assert_eq!(high.firing_of(&SETUP_CHECKS), ["lua_memory_high"]);
    assert_eq!(evidence(high.finding("lua_memory_high"), "memory"), "6.0 MB");

    assert!(poll_once(&healthy().info("m3", "used_memory_vm_total", "4900000")).is_clear("lua_memory_high"));

    let mute = on_all(healthy(), |c, name| {
        c.info(name, "used_memory_vm_total", "?").info(name, "used_memory_lua", "?")
    });
    assert!(poll_once(&mute).unknown("lua_memory_high").contains("does not report"));
}

#[test]
fn big_keys_are_counted_by_their_size_in_bytes() {
    let sizes = |bins: &str| {
        let empty = on_all(healthy(), |c, name| c.info(name, "# Keysizes", "1"));
        empty.info("m1", "db0_distrib_strings_sizes", bins).info("r1", "db0_distrib_strings_sizes", bins)
    };

    let big = poll_once(&sizes("1=3,2K=5,8M=2,16M=1"));
    assert_eq!(big.firing_of(&SETUP_CHECKS), ["big_keys"]);
    let finding = big.finding("big_keys");
    assert_eq!(evidence(finding, "keys"), "3");
    assert_eq!(evidence(finding, "largest_at_least"), "16.8 MB");

    assert!(poll_once(&sizes("1=3,2K=5,4M=200")).is_clear("big_keys"));
    assert!(poll_once(&sizes("8=1").info("m1", "db0_distrib_lists_items", "16M=1")).is_clear("big_keys"));
    assert!(poll_once(&healthy()).not_applicable("big_keys").contains("Keysizes"));
}

#[test]
fn functions_are_not_flushed_like_scripts() {
    let cluster = healthy()
        .info("m3", "used_memory_vm_total", "6000000")
        .info("m3", "used_memory_vm_functions", "5000000")
        .info("m3", "used_memory_functions", "1000");

    poll_once(&cluster)
        .assert_steps("lua_memory_high", &["List the function libraries", "Raise `lua_memory_bytes`"]);
}
