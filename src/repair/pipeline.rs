//! Packs commands, and records whether one of them can change a server.

/// The commands that change nothing. Any other one needs the consent of the person.
const READS: &[&[&str]] = &[
    &["EXISTS"],
    &["DUMP"],
    &["PEXPIRETIME"],
    &["MEMORY", "USAGE"],
    &["ASKING"],
    &["PTTL"],
    &["CLUSTER", "COUNTKEYSINSLOT"],
    &["CLUSTER", "GETKEYSINSLOT"],
    &["CLUSTER", "GETSLOTMIGRATIONS"],
    &["CLUSTER", "INFO"],
    &["CLUSTER", "MYID"],
    &["CLUSTER", "NODES"],
    &["CLIENT", "INFO"],
    &["CLIENT", "LIST"],
    &["CLIENT", "NO-TOUCH"],
    &["CONFIG", "GET"],
    &["FUNCTION", "DUMP"],
    &["FUNCTION", "LIST"],
    &["AUTH"],
    &["DBSIZE"],
    &["RANDOMKEY"],
    &["INFO"],
    &["PING"],
    &["READONLY"],
    &["SCAN"],
    &["SELECT"],
    &["TIME"],
    &["TYPE"],
    &["WAIT"],
];

/// Commands whose second word belongs to their name.
const CONTAINERS: [&str; 6] = ["ACL", "CLIENT", "CLUSTER", "CONFIG", "FUNCTION", "MEMORY"];

#[derive(Default)]
pub(super) struct Pipeline {
    pub(super) bytes: Vec<u8>,
    /// The name of the first command that can change a server.
    pub(super) first_change: Option<String>,
    /// The buffer in which each command is packed.
    command: redis::Cmd,
}

impl Pipeline {
    pub(super) fn from_command(words: &[impl AsRef<[u8]>]) -> Self {
        let mut this = Self::default();
        this.push(words);
        this
    }

    pub(super) fn push(&mut self, words: &[impl AsRef<[u8]>]) {
        let is_called = |name: &&[&str]| {
            name.len() <= words.len()
                && name.iter().zip(words).all(|(one, other)| one.as_bytes() == other.as_ref())
        };
        if self.first_change.is_none() && !READS.iter().any(is_called) {
            self.first_change = Some(name_command(words));
        }

        self.command.clear();
        for word in words {
            self.command.arg(word.as_ref());
        }
        self.command.write_packed_command(&mut self.bytes);
    }
}

/// Appends a command in the Redis protocol.
pub(super) fn pack_command(bytes: &mut Vec<u8>, words: &[impl AsRef<[u8]>]) {
    bytes.extend(Pipeline::from_command(words).bytes);
}

/// The name of a command, without its arguments.
pub(super) fn name_command(words: &[impl AsRef<[u8]>]) -> String {
    let mut words = words.iter().map(|word| String::from_utf8_lossy(word.as_ref()));
    let first = words.next().unwrap_or_default();
    match words.next() {
        Some(second) if CONTAINERS.contains(&&*first) => format!("{first} {second}"),
        _ => first.into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_command_that_is_not_known_to_read_counts_as_a_change() {
        let mut pipeline = Pipeline::default();

        pipeline.push(&["CONFIG", "GET", "save"]);
        assert_eq!(pipeline.first_change, None);

        pipeline.push(&["CONFIG", "SET", "save", ""]);
        pipeline.push(&["PING"]);
        assert_eq!(pipeline.first_change.as_deref(), Some("CONFIG SET"));
    }
}
