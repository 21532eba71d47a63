//! Settings that are risky, differ or change.

mod denied_settings;
mod drift;
mod kubernetes_defaults;
mod left_behind;
mod nodes_differ;
mod risky_rules;
mod risky_values;
mod setting_events;
mod upgrades;
