//! The runbooks as the exporter serves them.

use std::collections::BTreeSet;

use rce_diagnosis::checks::CHECKS;

use common::exporter::Exporter;
use common::fake_cluster::Served;
use common::html_page::Page;
use common::real_servers::await_that;
use common::simulated_cluster::Cluster;
use common::tools::files;
use common::web::{ask, get, limits, start};

/// The names that the code gives to nodes and values in templates. The constant of a role has the name of that role.
fn list_placeholders() -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for file in files("src").iter().filter(|file| file.ends_with(".rs")) {
        let code = std::fs::read_to_string(file).unwrap();
        for call in ["with_nodes(\"", "with_servers(\"", "with_word(\"", "with_words(\""] {
            names.extend(code.split(call).skip(1).map(|rest| rest.split('"').next().unwrap().to_owned()));
        }

        for line in code.lines().filter(|line| line.contains("const ")) {
            let Some(name) = line.split('"').nth(1) else { continue };
            if line.contains(&format!("const {name}: &str")) {
                names.insert(name.to_owned());
            }
        }
    }
    names
}

#[test]
fn runbooks_have_no_templates_and_describe_each_situation() {
    let served = Served::start(Cluster::healthy(1, 1));
    let exporter = Exporter::start(&[&served.seed("m1")]);
    let read = |name: &str| exporter.get(&format!("/runbooks/{name}"), "").unwrap().body;

    let placeholders = list_placeholders();
    assert!(placeholders.contains("SILENT"));
    assert!(!read("fragmentation_high").contains("OFF"));

    for name in CHECKS.iter().map(|check| check.code).chain(["procedures"]) {
        let page = read(name).replace("```", "").replace("-h HOST -p PORT", "");
        let (_, steps) =
            page.split_once("\n## Steps\n").or(page.split_once("\n## How to read the steps\n")).unwrap();

        let mut words =
            steps.split('`').step_by(2).flat_map(|text| text.split(|c: char| !c.is_alphanumeric()));
        assert_eq!(words.find(|word| placeholders.contains(*word)), None, "{name}");
        assert!(!steps.contains("*["), "{name}");
        let empty_section = steps.split("\n##").skip(1).find(|section| !section.trim().contains('\n'));
        assert_eq!(empty_section, None, "{name}");
    }

    assert!(read("lua_memory_high").contains("1. Empty the script cache"));
    assert!(!read("split_brain").contains("Repair the network between"), "the saves before it are missing");
}

#[test]
fn runbook_names_open_findings_and_configured_holds() {
    let served = Served::start(Cluster::healthy(1, 1));
    let checks = "{ too_few_primaries: { hold: 90s }, big_keys: { enabled: false } }";
    let config =
        format!("clusters: [{{ name: '<b>[a]', seeds: ['{}'], checks: {checks} }}]", served.seed("m1"));
    let exporter = Exporter::with_file_and(&config, &[]);
    let read = |name: &str| exporter.get(&format!("/runbooks/{name}"), "text/html").unwrap().body;
    let link = "<a href=\"../clusters/%3Cb%3E%5Ba%5D\">&lt;b&gt;[a]</a>.";

    await_that("the finding is open", || {
        read("too_few_primaries").contains(&format!("See the steps for {link}"))
    });

    assert!(read("too_few_primaries").contains(&format!("as P3 with a hold of 1m30s for {link}")));
    assert!(read("big_keys").contains(&format!("Disabled for {link}")));
    assert!(!read("split_brain").contains(link));
}

#[tokio::test]
async fn runbooks_are_pages_for_browsers_and_markdown_for_others() {
    let server = start(&["a"], limits(), false).await;
    for check in CHECKS {
        let path = format!("/runbooks/{}", check.code);

        let answer = get(&server, &path).await;
        assert_eq!(answer.code, 200);
        assert_eq!(answer.header("content-type"), Some("text/markdown; charset=utf-8"));
        assert!(answer.text().starts_with(check.runbook.split("\n## Steps\n").next().unwrap()));

        let html = ask(&server, "GET", &path, "Accept: text/html\r\n").await.text().to_owned();
        let page = Page::read(&html);
        assert_eq!(page.one("h1").text, check.code);
        let headings: Vec<&str> = page.all("h2").map(|heading| &*heading.text).collect();
        assert_eq!(
            headings,
            ["Symptoms", "Impact", "Diagnose", "Fix", "Common mistakes", "Steps"],
            "{}",
            check.code
        );

        let folded = &page.one("details").text;
        assert!(folded.starts_with("Symptoms") && folded.contains("rediscluster_"), "{folded}");
        assert_eq!(html.matches("above has the usual way").count(), 1, "{}", check.code);

        // JSON names a situation by its anchor.
        for situation in check.step_templates().lines().filter_map(|line| line.strip_prefix("### ")) {
            assert!(html.contains(&format!("<h3 id=\"{situation}\">")), "{} {situation}", check.code);
        }
    }

    for path in ["/runbooks/nothing", "/runbooks/../../etc/passwd", "/runbooks/split_brain.md"] {
        assert_eq!(get(&server, path).await.code, 404, "{path}");
    }
}
