//! Implements `--each`, with which one call of `repair` stands for several. An argument is then a comma-separated list with one value per
//! call, or a single value for all calls.

use std::path::PathBuf;

use itertools::Itertools;

use super::values::parse_source;
use super::{Hold, Operation, Release, Repair};
use rce_cluster::model::sorting::Ordered;

const SEPARATOR: &str = ",";

/// The most calls that one call with `--each` stands for. This is also the largest size of a cluster.
const MAX_CALLS: usize = 1000;

impl Repair {
    /// Splits a call with `--each` into its single calls. A call without that flag is returned alone.
    pub fn split(&self) -> Result<Vec<Self>, String> {
        if !self.each {
            return Ok(vec![self.clone()]);
        }

        let arguments = self.operation.list_varying();
        let lists = arguments.iter().map(|argument| argument.split(SEPARATOR).collect_vec()).collect_vec();
        let Some(count) = lists.iter().map(Vec::len).max() else {
            return Err("--each works with save, restore, hold, release, rejoin and promote.".to_owned());
        };
        if count > MAX_CALLS {
            return Err(format!("--each has {count} nodes, and takes at most {MAX_CALLS}."));
        }

        for list in &lists {
            for value in list {
                parse_source(value)?;
            }
            if list.iter().any(|value| ["", "-"].contains(value)) {
                return Err("With --each, no value may be empty or -.".to_owned());
            }
            if ![1, count].contains(&list.len()) {
                return Err(format!(
                    "One list of --each has {count} values, and another has {}.",
                    list.len()
                ));
            }
        }

        let mut calls = Vec::new();
        for index in 0..count {
            let call = self.with_varying(lists.iter().map(|list| list[index % list.len()].to_owned()));
            if !calls.contains(&call) {
                calls.push(call);
            }
        }

        // Calls for the same node may share a file: a node of an unknown shard rejoins at each possible primary, and is saved only once.
        let files =
            calls.iter().filter_map(|call| Some((call.operation.find_written_file()?, call.name_subject())));
        if has_duplicates(files.ordered().dedup().map(|(file, _)| file)) {
            return Err(
                "With --each, each node needs a file of its own. Separate the files by commas.".to_owned()
            );
        }
        Ok(calls)
    }

    /// Merges `calls` into one call with `--each`. Returns `None` unless they differ only in their nodes and files.
    pub fn join(calls: &[Self]) -> Option<Self> {
        let [first, _, ..] = calls else { return calls.first().cloned() };
        if !calls.iter().all(|call| call.can_join(first)) {
            return None;
        }
        let rows = calls.iter().map(|call| call.operation.list_varying()).collect_vec();
        let columns = (0..rows[0].len()).map(|position| {
            let mut values = rows.iter().map(|row| &row[position]);
            if values.clone().all_equal() { rows[0][position].clone() } else { values.join(SEPARATOR) }
        });
        Some(Self { each: true, ..first.with_varying(columns) })
    }

    /// Whether one call with `--each` can stand for this call and `other`.
    pub fn can_join(&self, other: &Self) -> bool {
        let values = [self, other].map(|call| call.operation.list_varying()).concat();
        !values.is_empty()
            && values.iter().all(|value| !value.contains(SEPARATOR))
            && self.with_varying([]).operation == other.with_varying([]).operation
    }

    /// Whether these calls may run at the same time. Promotions may not, because parallel elections would split the votes. Calls that share
    /// a node may not either, except for restores: one rejoin would end the hold that another rejoin needs.
    pub fn can_run_together(calls: &[Self]) -> bool {
        match calls.first().map(|call| &call.operation) {
            Some(Operation::Promote(_)) => false,
            Some(Operation::Restore(_)) => true,
            _ => !has_duplicates(calls.iter().flat_map(|call| call.operation.list_nodes())),
        }
    }

    /// The node or the file that a single call is about.
    pub fn name_subject(&self) -> String {
        self.operation.list_varying().into_iter().next().unwrap_or_default()
    }

    /// Returns a single call in which `values` replace the nodes and files. An argument for which no value is left becomes empty.
    fn with_varying(&self, values: impl IntoIterator<Item = String>) -> Self {
        let mut call = Self { each: false, ..self.clone() };
        let mut values = values.into_iter();
        let (names, file) = call.operation.borrow_varying();
        for name in names {
            *name = values.next().unwrap_or_default();
        }
        if let Some(file) = file {
            *file = values.next().unwrap_or_default().into();
        }
        call
    }
}

impl Operation {
    /// The arguments that can be lists under `--each`: the nodes or the source, and the file that is written. Both are empty for
    /// an operation that does not take `--each`.
    fn borrow_varying(&mut self) -> (Vec<&mut String>, Option<&mut PathBuf>) {
        match self {
            Self::Save(it) => (vec![&mut it.node], it.file.as_mut()),
            Self::Restore(it) => (vec![&mut it.source, &mut it.seed], None),
            Self::Hold(Hold { node }) | Self::Release(Release { node, .. }) => (vec![node], None),
            Self::Rejoin(it) => {
                ([&mut it.node].into_iter().chain(&mut it.primary).collect(), it.file.as_mut())
            }
            Self::Promote(it) => ([&mut it.node].into_iter().chain(&mut it.replaces).collect(), None),
            _ => (Vec::new(), None),
        }
    }

    fn list_varying(&self) -> Vec<String> {
        let mut copy = self.clone();
        let (names, file) = copy.borrow_varying();
        names
            .into_iter()
            .map(std::mem::take)
            .chain(file.map(|it| it.to_string_lossy().into_owned()))
            .collect()
    }

    fn find_written_file(&self) -> Option<PathBuf> {
        self.clone().borrow_varying().1.cloned()
    }
}

fn has_duplicates(values: impl Iterator<Item: Ord + Clone>) -> bool {
    values.ordered().tuple_windows().any(|(one, next)| one == next)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Repair {
        Repair::from_command_line(&format!("repair {line}")).unwrap()
    }

    #[test]
    fn joined_calls_are_split_into_the_same_calls() {
        for (line, parts) in [
            ("save --each a:1,b:1 a,b", ["save a:1 a", "save b:1 b"]),
            ("restore --each a,b c:1 --if-lost", ["restore a c:1 --if-lost", "restore b c:1 --if-lost"]),
            (
                "rejoin --each a:1,b:1 --primary c:1,d:1",
                ["rejoin a:1 --primary c:1", "rejoin b:1 --primary d:1"],
            ),
        ] {
            assert_eq!(read(line).split().unwrap(), parts.map(read));
            assert_eq!(Repair::join(&parts.map(read)).unwrap().to_command_line(), format!("repair {line}"));
        }
    }

    #[test]
    fn comma_is_part_of_a_name_without_the_flag() {
        assert_eq!(read("save a:1 a,b").split().unwrap(), [read("save a:1 a,b")]);
        assert_eq!(Repair::join(&["save a:1 a,b", "save b:1 c"].map(read)), None);
    }

    #[test]
    fn calls_with_other_flags_stay_apart() {
        assert_eq!(Repair::join(&["promote a:1", "promote b:1 --without-election"].map(read)), None);
        assert_eq!(Repair::join(&["resync a:1", "resync b:1"].map(read)), None);
    }

    #[test]
    fn lists_that_do_not_fit_are_refused() {
        for (line, reason) in [
            ("save a:1,b:1 keys", "a file of its own"),
            ("save a:1,b:1,c:1 a,b", "has 3 values, and another has 2"),
            ("save a:1,b:1 a,-", "empty or -"),
            ("hold a:1,", "empty or -"),
            ("restore ./a,user:secret@b:1 c:1", "without a login"),
            ("resync a:1,b:1", "works with save"),
        ] {
            let error = read(&format!("{line} --each")).split().unwrap_err();

            assert!(error.contains(reason), "{line}: {error}");
            assert!(!error.contains("secret"), "{line}: {error}");
        }
    }
}
