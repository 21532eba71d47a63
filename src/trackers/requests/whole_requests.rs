//! Estimates how many requests applications have sent. Servers count each command inside a script or a transaction, while an application
//! sees one request. So only a lower limit of the requests is known.

use super::calls::Calls;
use super::reading::Growth;

/// Number of commands that a script or a transaction is taken to have at most.
const MAX_PARTS: f64 = 100.0;

/// Returns a lower limit of the requests that the `successful` commands belong to. For example, of 1000 commands with 5 scripts, up to 500
/// may have run inside the scripts, so at least 500 were requests.
pub(super) fn count_whole_requests(growth: &Growth<'_>, successful: f64) -> f64 {
    let sum = |is_counted: fn(&Calls<'_>) -> bool| -> f64 {
        growth.commands.iter().flatten().filter(|calls| is_counted(calls)).map(|calls| calls.executed).sum()
    };
    let transactions = sum(|calls| &**calls.name == "exec");
    let compounds = sum(|calls| calls.name.is_script()) + transactions;
    // A second lower limit comes from the network reads, because each read brings at least one command from a client. The reads that may
    // have brought other commands, failed commands, MULTI or EXEC are subtracted.
    let other_commands = (sum(|calls| !calls.name.is_request()) - growth.own_commands).max(0.0);
    let errors: f64 = growth.errors.iter().flatten().map(|(_, count)| count).sum();
    let by_reads = growth.min_direct_commands - other_commands - errors - 2.0 * transactions;
    compounds.max(successful - MAX_PARTS * compounds).max(by_reads).min(successful)
}
