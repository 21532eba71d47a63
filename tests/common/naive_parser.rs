//! A second, simple parser of recorded files that shares no code with the product's parsers. Tests compare the two.

use std::fs;
use std::path::PathBuf;

/// The recorded files of one node.
pub struct Files(PathBuf);

/// Lines of `key:value`.
pub struct Fields(String);

/// One line of CLUSTER NODES.
#[derive(Debug)]
pub struct NaiveRow {
    pub id: String,
    pub address: Option<(String, u16)>,
    pub bus_port: u16,
    pub hostname: Option<String>,
    pub flags: Vec<String>,
    pub primary: Option<String>,
    pub epoch: u64,
    pub connected: bool,
    /// The owned slots, in ascending order.
    pub slots: Vec<u16>,
    pub open: Vec<String>,
    words: Vec<String>,
}

impl Files {
    pub fn new(dir: PathBuf) -> Self {
        Self(dir)
    }

    pub fn names(&self) -> Vec<String> {
        let entries = fs::read_dir(&self.0).unwrap();
        let mut names: Vec<_> = entries.map(|e| e.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    /// The text of a bulk reply.
    pub fn text(&self, stem: &str) -> Option<String> {
        fs::read_to_string(self.0.join(format!("{stem}.txt"))).ok()
    }

    pub fn fields(&self, stem: &str) -> Fields {
        Fields(self.text(stem).unwrap())
    }

    pub fn integer(&self, stem: &str) -> Option<u64> {
        self.text(stem)?.trim().strip_prefix("(integer) ")?.parse().ok()
    }

    /// All strings and numbers of a RESP file in order, without its structure.
    pub fn words(&self, stem: &str) -> Vec<String> {
        self.arrays_from(stem, 0).concat()
    }

    /// The words of each array inside the outer one.
    pub fn arrays(&self, stem: &str) -> Vec<Vec<String>> {
        self.arrays_from(stem, 1)
    }

    fn arrays_from(&self, stem: &str, skip: usize) -> Vec<Vec<String>> {
        let text = fs::read_to_string(self.0.join(format!("{stem}.resp"))).unwrap();
        let mut lines = text.split("\r\n");
        let mut arrays: Vec<Vec<String>> = Vec::new();

        while let Some(line) = lines.next() {
            let word = match line.chars().next() {
                Some('*') => {
                    arrays.push(Vec::new());
                    continue;
                }
                Some('$') => lines.next().unwrap(),
                Some(':') => &line[1..],
                _ => continue,
            };
            arrays.last_mut().unwrap().push(word.to_owned());
        }

        arrays.split_off(skip)
    }

    /// The rows of CLUSTER NODES.
    pub fn rows(&self) -> Vec<NaiveRow> {
        self.text("CLUSTER_NODES").unwrap().lines().map(NaiveRow::read).collect()
    }
}

impl Fields {
    pub fn pairs(&self) -> Vec<(&str, &str)> {
        let lines = self.0.split("\r\n").filter(|line| !line.starts_with('#'));
        lines.filter_map(|line| line.split_once(':')).collect()
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.pairs().into_iter().find(|(name, _)| *name == key).map(|(_, value)| value)
    }
}

impl NaiveRow {
    pub fn read(line: &str) -> Self {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();

        let endpoint = words[1].split(',').next().unwrap();
        let (address, bus_port) = endpoint.split_once('@').unwrap();
        let colon = address.rfind(':').unwrap();
        let address = (address[..colon].to_owned(), address[colon + 1..].parse().unwrap());

        let mut slots = Vec::new();
        let (open, owned): (Vec<String>, Vec<String>) =
            words[8..].iter().cloned().partition(|w| w.starts_with('['));
        for word in owned {
            let (first, last) = word.split_once('-').unwrap_or((&word, &word));
            slots.extend(first.parse::<u16>().unwrap()..=last.parse().unwrap());
        }

        Self {
            id: words[0].clone(),
            address: (address != (String::new(), 0)).then_some(address),
            bus_port: bus_port.parse().unwrap(),
            hostname: words[1].split_once(',').map(|(_, host)| host.to_owned()),
            flags: words[2].split(',').map(str::to_owned).collect(),
            primary: (words[3] != "-").then(|| words[3].clone()),
            epoch: words[6].parse().unwrap(),
            connected: words[7] == "connected",
            slots,
            open,
            words,
        }
    }

    /// The part of the row that is equal on all nodes, and changes only with the topology.
    pub fn topology(&self) -> String {
        let flags: Vec<_> = self.flags.iter().filter(|flag| *flag != "myself").cloned().collect();
        let slots: Vec<_> = self.words[8..].iter().filter(|word| !word.starts_with('[')).cloned().collect();
        let [id, address, primary, epoch] = [0, 1, 3, 6].map(|column| &self.words[column]);
        format!("{id} {address} {} {primary} {epoch} {}\n", flags.join(","), slots.join(" "))
    }
}
