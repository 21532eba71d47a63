//! The error codes of the servers. A code is the first word of an error reply.

/// Codes that Redis and Valkey use themselves, sorted. Scripts and modules can return any other.
const SERVER_ERROR_CODES: [&str; 28] = [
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
    "UNKILLABLE",
    "WRONGPASS",
    "WRONGTYPE",
];

/// The codes that send a client to another node, or make it try again during a migration. Cluster clients do so by themselves.
pub(crate) const REDIRECTS: [&str; 3] = ["MOVED", "ASK", "TRYAGAIN"];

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
