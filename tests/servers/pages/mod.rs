//! The status pages in a real browser, for simulated clusters. A test publishes each poll itself, so no test depends on timing.

mod endings;
mod layout;
mod load;
mod proxy;
mod refresh;
mod site;
mod watched_keys;
