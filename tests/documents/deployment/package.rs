//! The Debian package, and what `cargo install` finds in the repository.

use std::path::Path;

use pulldown_cmark::{Event, Parser, Tag};

use super::{absolute, files, run, text};
use common::real_servers::available;

#[test]
fn package_has_its_libraries_completions_and_manual_pages_and_no_dead_link() {
    if !available("dpkg-shlibdeps") {
        return;
    }

    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().to_str().unwrap();
    // A small program is packed faster. Like a program for another processor, it needs a native one next to it.
    let architecture = run("dpkg", &["--print-architecture"]);
    let native_program = env!("CARGO_BIN_EXE_redis-cluster-exporter");
    run("bash", &["scripts/deb", "/bin/true", root, architecture.trim(), native_program]);

    let package = files(root).remove(0);
    assert!(package.contains(concat!("exporter_", env!("CARGO_PKG_VERSION"), "-1_")), "{package}");
    assert!(run("dpkg-deb", &["--field", &package, "Depends"]).starts_with("libc6 (>= "));

    run("dpkg-deb", &["--extract", &package, root]);
    for script in [
        "bash-completion/completions/redis-cluster-exporter",
        "zsh/vendor-completions/_redis-cluster-exporter",
        "fish/vendor_completions.d/redis-cluster-exporter.fish",
    ] {
        assert!(text(&format!("{root}/usr/share/{script}")).contains("ok-to-stop"), "{script}");
    }

    for (page, flag) in [("", r"\-\-config.file"), ("-plan-rebalance", r"\-\-by")] {
        let path = format!("{root}/usr/share/man/man1/redis-cluster-exporter{page}.1.gz");
        assert!(run("zcat", &[&path]).contains(flag), "{path}");
    }

    let mut links = 0;
    for document in files(root).iter().filter(|path| path.ends_with(".md")) {
        for event in Parser::new(&text(document)) {
            let Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) = event else {
                continue;
            };

            let target = Path::new(document).with_file_name(dest_url.split('#').next().unwrap());
            assert!(dest_url.contains(':') || target.exists(), "{document}: dead link {dest_url}");
            links += 1;
        }
    }
    assert!(links > 200, "{links} links");
}

/// `cargo install --git` fails if two packages of a repository have programs.
#[test]
fn fuzz_package_has_no_programs() {
    let manifest: toml::Table = toml::from_str(&text("fuzz/Cargo.toml")).unwrap();
    assert!(!manifest.contains_key("bin"), "fuzz targets must be examples");
    assert!(!absolute("fuzz/src/main.rs").exists());
    assert!(!absolute("fuzz/src/bin").exists());
}
