//! The error codes of the servers. A code is the first word of an error reply.

/// Codes that Redis and Valkey use themselves, sorted. Scripts and modules can return any other.
const SERVER_ERROR_CODES: [&str; 29] = [
    "ASK",
    "BUSY",
    "BUSYGROUP",
    "BUSYKEY",
    "CLUSTERDOWN",
    "CROSSSLOT",
    "DENIED",
    "ERR",
    "EXECABORT",
    "INPROG",
    "IOERR",
    "LOADING",
    "MASTERDOWN",
    "MISCONF",
    "MOVED",
    "NOAUTH",
    "NOGROUP",
    "NOPERM",
    "NOPROTO",
    "NOREPLICAS",
    "NOSCRIPT",
    "NOTBUSY",
    "OOM",
    "READONLY",
    "TRYAGAIN",
    "UNBLOCKED",
    "UNKILLABLE",
    "WRONGPASS",
    "WRONGTYPE",
];

/// The codes with which a request can fail or be redirected. The other codes are replies to administrative commands, or are expected.
#[rustfmt::skip]
pub const CODES_OF_REQUESTS: [&str; 20] = [
    "ASK", "BUSY", "CLUSTERDOWN", "CROSSSLOT", "ERR", "LOADING", "MASTERDOWN", "MISCONF", MOVED, NOAUTH, "NOGROUP", NOPERM,
    "NOREPLICAS", NOSCRIPT, "OOM", "READONLY", TRYAGAIN, WRONGPASS, "WRONGTYPE", OTHER,
];

/// The codes that send a client to another node, or make it try again during a migration or a failover.
pub const REDIRECTS: [&str; 4] = [MOVED, "ASK", TRYAGAIN, "UNBLOCKED"];

/// The code of a request for a slot that another node owns.
pub const MOVED: &str = "MOVED";

/// The code of a request whose keys are on both nodes of a migration.
pub const TRYAGAIN: &str = "TRYAGAIN";

/// The codes that a state of the server causes, such as loading or full memory. The check for that state reports them.
pub const REPORTED_ELSEWHERE: [&str; 7] =
    ["BUSY", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "MISCONF", "NOREPLICAS", "OOM"];

/// The codes that no application expects: the server refuses a request that it will never run.
pub const PERMANENT_REFUSALS: [&str; 2] = ["CROSSSLOT", NOPERM];

/// The code for a call of a script that the node does not have in its cache.
pub const NOSCRIPT: &str = "NOSCRIPT";

/// The code of a command that the user may not run.
pub const NOPERM: &str = "NOPERM";

/// The code of requests without a login.
pub const NOAUTH: &str = "NOAUTH";

/// The code of a login with a wrong user or password.
pub const WRONGPASS: &str = "WRONGPASS";

/// Stands for all codes that are not the servers' own. These may contain data of users.
pub const OTHER: &str = "other";

/// Returns the code if the servers use it themselves, and else `other`, because codes of scripts may contain data of users.
pub fn to_public_code(code: &str) -> &'static str {
    SERVER_ERROR_CODES.binary_search(&code).map_or(OTHER, |index| SERVER_ERROR_CODES[index])
}

/// Whether this is one of the servers' own codes.
pub fn is_server_error_code(code: &str) -> bool {
    SERVER_ERROR_CODES.binary_search(&code).is_ok()
}

#[cfg(test)]
mod tests {
    #[test]
    fn codes_are_sorted_for_binary_search() {
        assert!(super::SERVER_ERROR_CODES.is_sorted());
    }
}
