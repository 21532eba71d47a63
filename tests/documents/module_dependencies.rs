//! Rules for the source code that Cargo cannot enforce: files import each other in one direction, and the pure crates use no clock,
//! socket, file, environment or task.

mod source_file;
mod subjects;

use std::collections::BTreeSet;

use source_file::{SourceFile, read_sources};

/// The crates that may do I/O, and the file that starts them. All other code is pure.
const WITH_IO: [&str; 6] = ["config", "polling", "daemon", "repair", "generate", "main"];

/// Names that pure crates must not use. Types that only hold a value, such as `Duration` and `IpAddr`, are allowed.
const IMPURE: [&str; 14] = [
    "tokio",
    "std::fs",
    "std::net::Tcp",
    "std::net::Udp",
    "std::net::ToSocketAddrs",
    "std::env",
    "std::process",
    "std::thread",
    "std::os::unix::net",
    "std::io::stdin",
    "std::time::Instant",
    "SystemTime",
    "Instant::now",
    "tracing",
];

/// Each use of an impure name in a file of a pure crate.
fn find_violations(file: &SourceFile) -> Vec<String> {
    let Some(own) = file.module.first() else { return Vec::new() };
    if WITH_IO.contains(&own.as_str()) {
        return Vec::new();
    }

    let mut violations = Vec::new();
    for (line, path) in &file.paths {
        if let Some(impure) = IMPURE.iter().find(|impure| path.join("::").contains(*impure)) {
            violations.push(format!("{}:{line}: {own} is pure and must not use {impure}", file.name));
        }
    }
    violations
}

#[test]
fn pure_crates_use_no_io() {
    let violations = Vec::from_iter(read_sources().iter().flat_map(find_violations));
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));
}

fn check(name: &str, source: &str) -> Vec<String> {
    find_violations(&SourceFile::parse(name, source))
}

#[test]
fn impure_names_are_found_in_braces_and_macros_but_not_in_comments() {
    let only_mentions = "// std::fs\n/// std::env\nconst URL: &str = \"http://tokio\";";
    assert_eq!(check("src/analysis/history.rs", only_mentions), [""; 0]);

    assert_eq!(
        check("src/analysis/history.rs", "use std::{fmt, fs};"),
        ["src/analysis/history.rs:1: analysis is pure and must not use std::fs"]
    );

    let in_macro = "fn f() { format!(\"http://{:?}\", Instant::now()); }";
    assert_eq!(check("src/analysis/history.rs", in_macro).len(), 1);
}

#[test]
fn only_the_items_of_tests_are_left_out() {
    for tests in [
        "mod tests;",
        "mod tests { use crate::poll; }",
        "#[derive(Debug)] struct A { at: std::time::Instant }",
    ] {
        let source = format!("#[cfg(test)]\n{tests}\nuse std::fs;\n");
        assert_eq!(
            check("src/analysis/history.rs", &source),
            ["src/analysis/history.rs:3: analysis is pure and must not use std::fs"]
        );
    }
}

/// The imports between the files of a module that are part of a circle. A file counts together with its directory.
fn find_circular_imports(module: &[String], files: &[SourceFile]) -> BTreeSet<(String, String)> {
    let mut imports = BTreeSet::new();
    for file in files {
        let Some([own, ..]) = file.module.strip_prefix(module) else { continue };
        for (_, path) in file.list_own_paths() {
            if let Some([used, ..]) = path.strip_prefix(module) {
                imports.insert((own.clone(), used.clone()));
            }
        }
    }

    // A prelude only passes names on.
    imports.retain(|(file, used)| file != used && used != "prelude");

    // An import is in no circle if nothing imports its file, or if the imported file imports nothing.
    loop {
        let (importing, imported): (Vec<_>, Vec<_>) = imports.iter().cloned().unzip();
        imports.retain(|(file, used)| imported.contains(file) && importing.contains(used));
        if imports.len() == importing.len() {
            return imports;
        }
    }
}

#[test]
fn files_of_a_module_do_not_import_each_other_in_a_circle() {
    let files = read_sources();

    let mut circles = Vec::new();
    for file in files {
        let imports = find_circular_imports(&file.module, files);
        if !imports.is_empty() {
            circles.push((&file.name, imports));
        }
    }

    assert_eq!(circles, []);
}

#[test]
fn circle_through_three_files_is_found() {
    let files =
        [("a", "use super::{b, d};"), ("b/inner", "use crate::model::c::C;"), ("c", "use super::a::A;")];
    let files =
        files.map(|(name, source)| SourceFile::parse(&format!("src/cluster/model/{name}.rs"), source));
    let model = ["cluster", "model"].map(str::to_owned);

    assert_eq!(find_circular_imports(&model, &files).len(), 3);
    assert_eq!(find_circular_imports(&model, &files[..2]), BTreeSet::new());
}
