//! Judges how much applications suffer from the errors of one node.
//!
//! Refused logins alone are a P3. They are a P2 if their rate has more than doubled, and the node also lacks half of its usual
//! logins, or half of its usual requests together with some connections. They are a P1 if they explain a large fall of the
//! requests of a primary: they began when the requests collapsed, its logins or connections are gone, or `NOAUTH` errors have
//! replaced the requests.
//!
//! A forgotten client can have so many refusals that those of the applications hardly show. So any rise is a P2 if the requests collapse with it.
//!
//! An exporter that starts during a lockout without a state file has seen no fall of the requests. So it reports only a P3.

use super::facts::{COLLAPSED, CommandRates, ErrorLevel, Failure, divide};
use super::fall::has_fallen;
use super::node_rates::NodeRates;
use rce_cluster::model::error_codes::NOAUTH;

/// The fewest errors in one measurement that count as frequent. Fewer may be chance, however high their rate is.
const MIN_ERRORS: f64 = 5.0;
/// The fewest refused logins in one measurement that count as a rise. The number is low, because libraries wait for seconds between their
/// attempts.
pub(super) const MIN_LOGINS: f64 = 2.0;
/// If a node has at most this share of its usual connections, applications are assumed to have lost connections.
const FEWER_CLIENTS: f64 = 0.75;

impl NodeRates<'_> {
    /// Rates the errors and the refused logins, and returns the worse of the two; `None` if neither is worth a finding. `is_lockout`
    /// is whether the refused logins began when the requests collapsed.
    pub(super) fn find_level(&self, is_lockout: bool) -> Option<(ErrorLevel, Failure)> {
        let logins = self.rate_logins(is_lockout).map(|level| (level, Failure::Logins));
        logins.into_iter().chain(self.rate_errors()).max_by_key(|(level, _)| *level)
    }

    fn have_refused_logins_doubled(&self) -> bool {
        let refused = self.rates.refused_logins();
        self.usual.is_some_and(|usual| {
            refused > 2.0 * usual.refused_logins && refused * self.rates.seconds >= MIN_LOGINS
        })
    }

    pub(super) fn is_frequent(&self, per_second: f64) -> bool {
        per_second >= self.limits.errors_per_second && per_second * self.rates.seconds >= MIN_ERRORS
    }

    /// Whether at most this share of the usual requests succeeds.
    pub(super) fn has_fallen_to(&self, share: f64) -> bool {
        self.usual.is_some_and(|usual| has_fallen(usual.successful, self.rates.to_successes(), share))
    }

    fn rate_errors(&self) -> Option<(ErrorLevel, Failure)> {
        let rates = self.rates;
        let limits = self.limits;
        let new = &self.new_errors;
        let all = rates.sum_own_errors();

        // A command also counts as having worked if it has succeeded at any time since the server started. SUBSCRIBE, for example, may
        // have run only before the first poll.
        let has_worked =
            |it: &&CommandRates| self.baseline.commands.contains_key(&*it.name) || it.has_ever_succeeded;
        let broken = self.find_failing_command(new.commands.iter().filter(has_worked));

        // If most errors are old, the broken command is named, because a share of all requests would be mostly old errors.
        let named = if new.sum < all / 2.0 { broken.clone() } else { None };
        let Some(failure) = named.or_else(|| self.find_notable_share(new.sum, &new.commands)).or(broken)
        else {
            let failure = self
                .find_notable_share(all, &rates.commands)
                .or_else(|| self.find_failing_command(rates.commands.iter()))?;
            return Some((ErrorLevel::Tolerated, failure));
        };

        let is_severe = rates.share(all) >= limits.failed_requests_critical_ratio
            && self.has_fallen_to(limits.fallen_requests_ratio)
            && (self.outside.has_paused_writes || self.do_errors_explain_fall());
        Some((if is_severe { ErrorLevel::Severe } else { ErrorLevel::Notable }, failure))
    }

    /// Finds whether `errors` per second are a notable share of all requests, or else of the scripts. Scripts are judged separately,
    /// because the commands inside them count as requests, and would hide that most scripts fail.
    fn find_notable_share(&self, errors: f64, commands: &[CommandRates]) -> Option<Failure> {
        if self.is_frequent(errors) && self.rates.share(errors) >= self.limits.failed_requests_ratio {
            return Some(Failure::Requests);
        }
        let scripts = CommandRates::sum_scripts(commands);
        let failed = scripts.failed.min(errors);
        let is_notable =
            divide(failed, scripts.failed + scripts.successful) >= self.limits.failed_requests_ratio;
        (self.is_frequent(failed) && is_notable).then_some(Failure::Scripts)
    }

    fn find_failing_command<'c>(&self, commands: impl Iterator<Item = &'c CommandRates>) -> Option<Failure> {
        let failing = commands.filter(|it| {
            self.is_frequent(it.failed) && it.failed_share() >= self.limits.failed_command_ratio
        });
        Some(Failure::Command(failing.max_by(|a, b| a.failed.total_cmp(&b.failed))?.name.clone()))
    }

    /// Rates how much applications suffer from refused logins. The refusals alone may come from a forgotten client. So applications count
    /// as locked out only with a further sign: fewer successful requests, logins or connections than usual, or `NOAUTH` errors in place
    /// of the missing requests.
    fn rate_logins(&self, is_lockout: bool) -> Option<ErrorLevel> {
        let rates = self.rates;
        let refused = self.rates.refused_logins();
        let tolerated = self.is_frequent(refused).then_some(ErrorLevel::Tolerated);
        let Some(usual) = self.usual else { return tolerated };
        if !self.have_refused_logins_doubled() {
            return if is_lockout && refused > 0.0 { Some(ErrorLevel::Notable) } else { tolerated };
        }

        let lacks_logins = self.is_frequent(usual.logins) && rates.logins <= usual.logins / 2.0;
        let lacks_clients = self.level.clients <= FEWER_CLIENTS * usual.clients;
        let replaces_requests = rates.failed_with(NOAUTH) >= (usual.successful - rates.successful) / 2.0;
        let has_fallen = self.has_fallen_to(self.limits.fallen_requests_ratio);
        let is_most =
            divide(refused, refused + rates.successful) >= self.limits.failed_requests_critical_ratio;
        let lacks_something = lacks_logins || lacks_clients || replaces_requests;
        if is_lockout || (has_fallen && lacks_something && (is_most || self.has_fallen_to(COLLAPSED))) {
            return Some(ErrorLevel::Severe);
        }

        let is_notable = lacks_logins || (lacks_clients && self.has_fallen_to(0.5));
        tolerated.map(|level| if is_notable { ErrorLevel::Notable } else { level })
    }
}
