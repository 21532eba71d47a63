//! Renews the rows of the tables in docs/development/results.md. Their heads and the text around them are written by hand.

use std::fs;
use std::sync::Mutex;

/// Path of the page. Tests that run at the same time write it one after the other.
static PAGE: Mutex<&str> = Mutex::new(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/development/results.md"));

/// The tables, each named like its heading.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Table {
    Detection,
    Notifications,
    Chaos,
}

impl Table {
    /// Writes the rows of a run that has passed, if `UPDATE=1` is set.
    pub(crate) fn update(self, rows: &str) {
        if std::env::var("UPDATE").is_ok_and(|update| update == "1") {
            let path = PAGE.lock().unwrap();
            let page = fs::read_to_string(*path).unwrap();
            fs::write(*path, self.replace_rows(&page, rows)).unwrap();
        }
    }

    /// Returns the page with these rows. Tables with a row for each server keep those of other servers.
    fn replace_rows(self, page: &str, rows: &str) -> String {
        let mut lines: Vec<&str> = page.lines().collect();
        let heading = lines.iter().position(|line| *line == format!("## {self:?}")).expect("the heading");

        let start =
            heading + 1 + lines[heading..].iter().position(|line| line.starts_with("|-")).expect("a table");
        let end = start + lines[start..].iter().take_while(|line| line.starts_with('|')).count();

        let mut new: Vec<&str> = rows.lines().collect();
        if matches!(self, Self::Detection) {
            let server = rows.split('|').nth(1);
            new.extend(lines[start..end].iter().filter(|row| row.split('|').nth(1) != server));
            new.sort_unstable();
        }

        lines.splice(start..end, new);
        lines.join("\n") + "\n"
    }
}

#[test]
fn run_replaces_only_its_own_rows() {
    let page = "## Detection\n|-|\n| a | 1 |\n| b | 2 |\n\n## Chaos\n|-|\n| c | 3 |\n";
    assert_eq!(Table::Detection.replace_rows(page, "| b | 9 |"), page.replace('2', "9"));
    assert_eq!(Table::Chaos.replace_rows(page, "| d | 3 |\n"), page.replace("| c", "| d"));
}

#[test]
fn page_has_every_table() {
    let mut page = fs::read_to_string(*PAGE.lock().unwrap()).unwrap();
    for table in [Table::Detection, Table::Notifications, Table::Chaos] {
        page = table.replace_rows(&page, "| new |");
    }

    assert_eq!(page.matches("| new |").count(), 3);
}
