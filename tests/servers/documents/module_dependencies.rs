//! Dependencies between modules have one direction, and the pure modules use no clock, socket, file, environment or task.

mod source_file;
mod subjects;

use std::collections::BTreeSet;

use source_file::{SourceFile, read_sources};

/// Layers of modules. A module may use only those of the lines above its own.
const LAYERS: [&[&str]; 23] = [
    &["model"],
    &["commands"],
    &["parse"],
    &["shard"],
    &["trackers"],
    &["checks"],
    &["operations"],
    &["advice"],
    &["alerts"],
    &["incidents"],
    &["history"],
    &["poll_result"],
    &["maintenance", "paste", "unreachable_together"],
    &["metrics", "status"],
    &["generated"],
    &["fault_injection", "bounded_read"],
    &["system_clock", "config", "dns", "exporter_metrics", "capture"],
    &["schedule"],
    &["query"],
    &["poll", "storage"],
    &["http"],
    &["systemd", "log"],
    &["cli", "run", "lib", "main", "released", "repair"],
];

/// The last layer: its modules may use each other.
const LAST_LAYER: usize = LAYERS.len() - 1;

/// Index of the last layer without I/O.
const LAST_PURE_LAYER: usize = 14;

/// Names that pure modules must not use. Types that only hold a value, such as `Duration` and `IpAddr`, are allowed.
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

fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|names| names.contains(&module))
}

/// All violations in one file.
fn find_violations(file: &SourceFile) -> Vec<String> {
    let (name, module) = (&file.name, &file.module[0]);
    let Some(own) = layer_of(module) else {
        return vec![format!("{name}: module {module} is not in the list of layers")];
    };
    let mut violations = Vec::new();
    for (line, path) in file.list_own_paths().into_iter().filter(|(_, path)| path[0] != *module) {
        let (at, used) = (format!("{name}:{line}"), &path[0]);
        match layer_of(used) {
            _ if used == "released" && !only_passes_on_released(file) => {
                violations.push(format!("{at}: released is only for `pub use`"));
            }
            Some(other) if other < own || own == LAST_LAYER || used == "released" => {}
            Some(_) => {
                violations.push(format!("{at}: {module} uses {used}, which is in the same or a later layer"));
            }
            None if own == LAST_LAYER || used.starts_with(char::is_uppercase) => {}
            None => violations.push(format!("{at}: {used} is not in the list of layers")),
        }
    }
    for (line, path) in file.paths.iter().filter(|_| own <= LAST_PURE_LAYER) {
        let impure = IMPURE.iter().find(|impure| path.join("::").contains(*impure));
        violations.extend(
            impure.map(|impure| format!("{name}:{line}: {module} is pure and must not use {impure}")),
        );
    }
    violations
}

/// Whether a file names the module `released` only to give its items their released paths.
fn only_passes_on_released(file: &SourceFile) -> bool {
    file.code.matches("crate::released").count() == file.code.matches("pubusecrate::released").count()
}

#[test]
fn modules_depend_only_on_earlier_layers_and_the_core_is_pure() {
    let violations = Vec::from_iter(read_sources().iter().flat_map(find_violations));
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));
}

/// The daemon never changes a server: the code that can is reached only through the command `repair` in `main.rs`.
#[test]
fn only_main_uses_the_module_that_changes_servers() {
    let uses_repair = |file: &&SourceFile| file.list_own_paths().iter().any(|(_, path)| path[0] == "repair");
    let files = read_sources();
    let users = files.iter().filter(|file| file.module[0] != "repair").filter(uses_repair);
    assert_eq!(Vec::from_iter(users.map(|file| &file.name)), ["src/main.rs"]);
}

fn check(name: &str, source: &str) -> Vec<String> {
    find_violations(&SourceFile::parse(name, source))
}

#[test]
fn violations_are_reported_with_file_and_line() {
    assert_eq!(
        check("src/parse/info.rs", "use crate::model::cluster_nodes::NodeId;\nuse super::x;\n"),
        [""; 0]
    );
    assert_eq!(
        check("src/model/cluster_view.rs", "\nuse crate::parse::Tables;\n"),
        ["src/model/cluster_view.rs:2: model uses parse, which is in the same or a later layer"]
    );
    assert_eq!(
        check("src/poll_result.rs", "use crate::{\n    model::{a, b},\n    poll,\n};\n"),
        ["src/poll_result.rs:3: poll_result uses poll, which is in the same or a later layer"]
    );
    assert_eq!(
        check("src/metrics.rs", "fn f() -> super::status::Page {}\n"),
        ["src/metrics.rs:1: metrics uses status, which is in the same or a later layer"]
    );
    assert_eq!(check("src/query.rs", "use std::net::TcpStream;\nuse crate::config::Tls;\n"), [""; 0]);
    assert_eq!(check("src/utils.rs", ""), ["src/utils.rs: module utils is not in the list of layers"]);
    assert_eq!(check("src/main.rs", "use redis_cluster_exporter::{cli, poll};\n"), [""; 0]);
    assert_eq!(check("src/model.rs", "pub use crate::released::model::note;"), [""; 0]);
    assert_eq!(check("src/model.rs", "use crate::released::model::note;").len(), 1);
}

#[test]
fn impure_names_are_found_in_braces_and_macros_but_not_in_comments() {
    assert_eq!(
        check("src/history.rs", "// std::fs\n/// std::env\nconst URL: &str = \"http://tokio\";"),
        [""; 0]
    );
    assert_eq!(
        check("src/history.rs", "use std::{fmt, fs};"),
        ["src/history.rs:1: history is pure and must not use std::fs"]
    );
    assert_eq!(check("src/history.rs", "fn f() { format!(\"http://{:?}\", Instant::now()); }").len(), 1);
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
            check("src/history.rs", &source),
            ["src/history.rs:3: history is pure and must not use std::fs"]
        );
    }
}

/// The imports between the files of a module that are part of a circle. A file counts together with its directory.
fn find_circular_imports(module: &[String], files: &[SourceFile]) -> BTreeSet<(String, String)> {
    let mut imports = BTreeSet::new();
    for file in files {
        let Some([own, ..]) = file.module.strip_prefix(module) else { continue };
        for (_, path) in file.list_own_paths() {
            imports.extend(
                path.strip_prefix(module).and_then(<[_]>::first).map(|used| (own.clone(), used.clone())),
            );
        }
    }
    // A prelude only passes names on.
    imports.retain(|(file, used)| file != used && used != "prelude");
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
    let mut circles =
        Vec::from_iter(files.iter().map(|file| (&file.name, find_circular_imports(&file.module, &files))));
    circles.retain(|(_, imports)| !imports.is_empty());
    assert_eq!(circles, []);
}

#[test]
fn circle_through_three_files_is_found() {
    let files =
        [("a", "use super::{b, d};"), ("b/inner", "use crate::model::c::C;"), ("c", "use super::a::A;")];
    let files = files.map(|(name, source)| SourceFile::parse(&format!("src/model/{name}.rs"), source));
    let model = ["model".to_owned()];
    assert_eq!(find_circular_imports(&model, &files).len(), 3);
    assert_eq!(find_circular_imports(&model, &files[..2]), BTreeSet::new());
}
