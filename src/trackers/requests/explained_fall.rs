//! Decides whether errors are the reason why fewer requests succeed than usual. They need not be. At night, for example, most replies may
//! be errors for a worker that finds nothing to do, while the requests have fallen only because the visitors have left.
//!
//! Refusals and paused writes always explain a fall. Other errors must be new, and have one of these signs:
//!
//! - There is an error for every two missing requests. A failing script also explains the commands inside it.
//! - The other shards still have more than half of their requests.
//! - Clients back off: they call the failing commands less than half as often as usual.
//! - The node lacks the script, the function library or the command.
//!
//! A worker that sleeps after an expected error, such as "no such key", looks like a client that backs off. The user must list the
//! command of such a worker in `ignored_error_commands`.

use super::baseline::{Level, MIN_USUAL_REQUESTS};
use super::facts::CommandRates;
use super::node_rates::NodeRates;
use super::rate_before_fault::has_changed;

/// One error is assumed to account for up to this many missing successful requests.
const REQUESTS_PER_ERROR: f64 = 2.0;
/// One failed script is assumed to account for up to this many missing network reads: those of the requests that would have followed it.
const READS_PER_FAILED_SCRIPT: f64 = 3.0;
/// Replaces `READS_PER_FAILED_SCRIPT` if scripts fail on the other shards, too. It is higher, because then no healthy shard shows whether
/// the load would have fallen without the errors.
const READS_PER_SCRIPT_FAILING_EVERYWHERE: f64 = 10.0;
/// The calls of a command must fall by more than this many standard deviations, so that chance is ruled out.
const CHANCE_DEVIATIONS: f64 = 3.0;

impl NodeRates<'_> {
    pub(super) fn do_errors_explain_fall(&self) -> bool {
        let Some(usual) = self.usual else { return false };
        if self.is_most(self.rates.refused_permanently()) {
            return true;
        }
        // Errors that were just as frequent during the usual load cannot have lowered the load.
        self.is_most(self.level.errors - usual.errors)
            && (self.is_most(self.rates.failed_with_known_cause())
                || self.are_errors_as_many_as_missing(usual)
                || self.do_failed_scripts_explain_fall(usual)
                || self.is_alone(usual)
                || self.do_clients_back_off())
    }

    /// Whether the requests that no longer succeed are the same ones that now fail. That is not so if a job merely ended as the errors
    /// began.
    pub(super) fn are_failing_requests_missing(&self) -> bool {
        let Some(usual) = self.usual else { return false };
        self.are_errors_as_many_as_missing(usual)
            || self.do_clients_back_off()
            || (self.do_failed_scripts_explain_fall(usual) && self.do_fewer_scripts_succeed())
    }

    /// Whether fewer scripts succeed than usual, by more than chance. The reads from the network alone do not show what is missing, because
    /// a job that sends long pipelines needs few reads.
    fn do_fewer_scripts_succeed(&self) -> bool {
        let usual_scripts = self.baseline.commands.iter().filter(|(name, _)| name.is_script());
        let before: f64 = usual_scripts.map(|(_, rate)| f64::from(*rate)).sum();
        let now = CommandRates::sum_scripts(&self.rates.commands).successful;
        now < before && has_changed(before, now, self.rates.seconds)
    }

    /// Whether `errors` per second are at least half of the new errors.
    fn is_most(&self, errors: f64) -> bool {
        errors >= self.new_errors.sum / 2.0
    }

    fn are_errors_as_many_as_missing(&self, usual: Level) -> bool {
        usual.successful - self.level.successful <= REQUESTS_PER_ERROR * self.new_errors.sum
    }

    /// Whether failed scripts are most of the new errors, and explain the missing reads from the network. Reads are compared, because the
    /// commands inside a script count as requests and may be any number. For example, 100 failed scripts per second explain up to 300
    /// missing reads per second, or 1000 if scripts fail on the other shards, too.
    fn do_failed_scripts_explain_fall(&self, usual: Level) -> bool {
        let failed_scripts = CommandRates::sum_scripts(&self.new_errors.commands).failed;
        let reads = if self.is_most(self.outside.failed_scripts_elsewhere) {
            READS_PER_SCRIPT_FAILING_EVERYWHERE
        } else {
            READS_PER_FAILED_SCRIPT
        };
        self.is_most(failed_scripts) && usual.reads - self.level.reads <= reads * failed_scripts
    }

    /// Whether only this shard has lost its requests: the other shards still have more than half of their usual requests.
    fn is_alone(&self, usual: Level) -> bool {
        usual.elsewhere >= MIN_USUAL_REQUESTS && self.level.elsewhere > usual.elsewhere / 2.0
    }

    /// Whether most errors are those of commands that are called less than half as often as usual.
    fn do_clients_back_off(&self) -> bool {
        let mut usual = 0.0;
        let mut calls = 0.0;
        let mut failed = 0.0;
        for command in self.new_errors.commands.iter().filter(|command| command.failed > 0.0) {
            let before = self.baseline.commands.get(&*command.name).map_or(0.0, |rate| f64::from(*rate));
            if command.failed + command.successful <= before / 2.0 {
                usual += before * self.rates.seconds;
                calls += (command.failed + command.successful) * self.rates.seconds;
                failed += command.failed;
            }
        }
        self.is_most(failed) && usual - calls > CHANCE_DEVIATIONS * (usual + calls).sqrt()
    }
}
