//! Plays one fault or planned operation on one cluster, and checks the notifications.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::thread::sleep;
use std::time::{Duration, Instant};

use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::{CHECKS, Check};
use rce_output::generators::alert_name;

use super::chain::{AlertingChain, get};
use super::receiver::Notice;

/// Time limit of every step; reached only when something hangs.
const TIMEOUT: Duration = Duration::from_secs(900);

/// Longer than most alerts need: a hold of one minute, one evaluation, and the group wait of Alertmanager.
const SETTLE_TIME: Duration = Duration::from_secs(110);

/// A cluster that the chain watches.
#[derive(Clone, Copy)]
pub(crate) struct WatchedCluster<'a> {
    /// The chain.
    pub(crate) chain: &'a AlertingChain,
    /// Its name in the configuration.
    pub(crate) name: &'a str,
    /// Rows of the results table.
    pub(crate) rows: &'a Mutex<Vec<String>>,
    /// Whether faults are repaired and their alerts must end, which takes minutes for those that explain others.
    pub(crate) awaits_end: bool,
}

/// A fault to play on the cluster.
pub(crate) struct Fault<'f> {
    /// Name in the results table.
    pub(crate) what: &'static str,
    /// Codes of the checks that must page; no others may.
    pub(crate) pages: &'static [&'static str],
    /// Causes the fault.
    pub(crate) begin: &'f dyn Fn(),
    /// Whether the cluster itself shows the fault.
    pub(crate) is_visible: &'f dyn Fn() -> bool,
    /// Ends the fault.
    pub(crate) end: &'f dyn Fn(),
}

impl WatchedCluster<'_> {
    /// Plays a fault. Exactly the expected alerts must arrive, once each, and be resolved after the fault.
    pub(crate) fn play(self, fault: &Fault<'_>) {
        let began = Instant::now();
        (fault.begin)();
        self.wait_until(fault.what, "the cluster shows the fault", || (fault.is_visible)());
        let shown = Instant::now();

        self.wait_until(fault.what, "all pages", || {
            let pages = self.firing_notices(began);
            self.assert_expected(fault, &pages);
            // A consequence that one evaluation finds together with its cause is inhibited.
            let inhibited = self.chain.inhibited(self.name);
            fault.pages.iter().all(|code| {
                let is_consequence = fault.pages.iter().any(|cause| check(cause).explains.contains(code));
                pages.iter().any(|page| page.label("check") == *code)
                    || (is_consequence && inhibited.contains(&alert_name(check(code))))
            })
        });

        // A wrong page would have arrived by then.
        sleep(SETTLE_TIME.saturating_sub(shown.elapsed()));
        self.assert_expected(fault, &self.firing_notices(began));
        let kept_back = self.chain.inhibited(self.name);
        self.assert_readable(&self.firing_notices(began));

        if !self.awaits_end {
            return self.add_result_rows(fault, shown, Instant::now(), began, &kept_back);
        }

        (fault.end)();
        let healed = Instant::now();
        self.wait_until(fault.what, "nothing fires", || self.chain.firing(self.name).is_empty());
        self.wait_until(fault.what, "every alert is resolved", || {
            let notices = self.chain.receiver.notices_about(self.name, began);
            let fired = notices.iter().filter(|notice| notice.firing).count();
            let resolved = notices.iter().filter(|notice| !notice.firing).count();
            fired == resolved
        });

        self.assert_expected(fault, &self.firing_notices(began));
        self.add_result_rows(fault, shown, healed, began, &kept_back);
    }

    /// Plays a planned operation, during which no alert above P3 may arrive.
    pub(crate) fn play_without_pages(self, what: &'static str, operate: &dyn Fn()) {
        let began = Instant::now();
        operate();
        sleep(SETTLE_TIME);

        let mut pages = self.firing_notices(began);
        pages.retain(|page| page.route != "/p3");
        assert!(pages.is_empty(), "{what}: {pages:#?}");
        self.wait_until(what, "nothing fires", || self.chain.firing(self.name).is_empty());
        self.add_row(&format!("| {what} | no page | | | | |"));
    }

    fn wait_until(self, what: &str, wanted: &str, mut holds: impl FnMut() -> bool) {
        let until = Instant::now() + TIMEOUT;
        while !holds() {
            let firing = self.chain.firing(self.name);
            assert!(Instant::now() < until, "{what}: not reached: {wanted}; firing: {firing:?}");
            sleep(Duration::from_millis(200));
        }
    }

    fn firing_notices(self, since: Instant) -> Vec<Notice> {
        let mut notices = self.chain.receiver.notices_about(self.name, since);
        notices.retain(|notice| notice.firing);
        notices
    }

    /// Checks that only expected alerts arrived, on the right route, in one notification each.
    fn assert_expected(self, fault: &Fault<'_>, pages: &[Notice]) {
        let mut notifications = BTreeMap::new();
        for page in pages {
            let code = page.label("check");
            // A poll can show the failover before the split brain that would cover it.
            let is_early = code == "failover_happened" && fault.pages.contains(&"split_brain");
            assert!(is_early || fault.pages.contains(&code), "{}: unexpected alert {page:#?}", fault.what);

            let check = check(code);
            assert_eq!(page.label("alertname"), alert_name(check), "{page:#?}");
            assert_eq!(page.label("priority"), check.severity.as_str(), "{page:#?}");
            assert_eq!(page.route, format!("/{}", check.severity.as_str().to_lowercase()), "{page:#?}");

            let first = notifications.entry(code.to_owned()).or_insert(page.notification);
            assert_eq!(*first, page.notification, "{}: notified twice: {page:#?}", fault.what);
        }
    }

    /// Checks that each notification has the exporter's own text with steps. A shard whose problem comes and goes may lack it.
    fn assert_readable(self, pages: &[Notice]) {
        let has_steps = |page: &Notice| {
            let text = page.annotation("description");
            text.starts_with(&format!("{}: ", self.name)) && text.contains(" First: ")
        };
        let is_split = pages.iter().any(|page| page.label("check") == "split_brain");

        for page in pages {
            // A split brain that shows a poll after its failover withdraws the steps of that for up to a minute.
            let may_be_withdrawn = is_split && page.label("check") == "failover_happened";
            let is_readable =
                pages.iter().any(|other| other.notification == page.notification && has_steps(other));
            assert!(may_be_withdrawn || is_readable, "{page:#?}");
            self.assert_complete(page);
        }
    }

    /// Checks that the templates are filled in and the links work.
    fn assert_complete(self, page: &Notice) {
        let check = check(page.label("check"));
        assert_eq!(page.annotation("summary"), check.summary);

        let text = page.annotation("description");
        assert!(text.starts_with(self.name), "{text}");
        for unwanted in ["<error", "<no value>", "%!", "{{", "NaN", "Inf"] {
            assert!(!text.contains(unwanted), "{unwanted}: {text}");
        }

        for (annotation, wanted) in [("runbook_url", check.code), ("status_url", self.name)] {
            let link = page.annotation(annotation);
            let (address, path) = link.trim_start_matches("http://").split_once('/').expect("a link");
            let answer = get(address, &format!("/{path}"));
            assert!(
                answer.is_some_and(|(code, text)| code == 200 && text.contains(wanted)),
                "no page at {link}"
            );
        }
    }

    fn add_result_rows(
        self,
        fault: &Fault<'_>,
        shown: Instant,
        healed: Instant,
        began: Instant,
        kept_back: &[String],
    ) {
        let notices = self.chain.receiver.notices_about(self.name, began);
        let mut what = fault.what;
        let short = |name: &String| name.trim_start_matches("RedisCluster").to_owned();
        let mut inhibited = kept_back.iter().map(short).collect::<Vec<_>>().join(", ");

        for code in fault.pages {
            let check = check(code);
            let of = |firing: bool| {
                let mine =
                    notices.iter().filter(|notice| notice.label("check") == *code && notice.firing == firing);
                mine.map(|notice| notice.at).collect::<Vec<_>>()
            };
            let after = |at: Option<Instant>, since: Instant| {
                at.map_or(String::new(), |at| {
                    format!("{:.0}", at.saturating_duration_since(since).as_secs_f64())
                })
            };

            self.add_row(&format!(
                "| {what} | {} {} | {} | {} | {} | {inhibited} |",
                check.severity.as_str(),
                alert_name(check),
                check.hold.as_secs(),
                after(of(true).into_iter().min(), shown),
                after(of(false).into_iter().max(), healed),
            ));
            what = "";
            inhibited.clear();
        }

        if let Some(page) =
            notices.iter().find(|notice| notice.firing && notice.label("priority") == Severity::P1.as_str())
        {
            eprintln!("{}: {}", page.label("alertname"), page.annotation("description"));
        }
    }

    fn add_row(self, row: &str) {
        eprintln!("{row}");
        self.rows.lock().expect("no panic while it is held").push(format!("{row}\n"));
    }
}

fn check(code: &str) -> &'static Check {
    CHECKS.into_iter().find(|check| check.code == code).unwrap_or_else(|| panic!("no check {code:?}"))
}
