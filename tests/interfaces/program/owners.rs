//! The keys `owner` and `environment` in a running exporter: JSON, service discovery, the start page and a reload.

use serde_json::{Value, json};

use common::exporter::Exporter;
use common::html_page::{Page, to_path};

/// An owner that is markup, and has the separators of a URL.
const ODD: &str = "<b>R&D</b> \"x\"+#1";

fn config(first_owner: &str) -> String {
    let clusters = json!([
        { "name": "a", "seeds": ["127.0.0.1:1"], "owner": first_owner },
        { "name": "b", "seeds": ["127.0.0.2:1"], "owner": ODD, "environment": "staging" },
        { "name": "c", "seeds": ["127.0.0.3:1"], "environment": null },
    ]);
    json!({ "defaults": { "environment": "production" }, "clusters": clusters }).to_string()
}

fn get_json(exporter: &Exporter, path: &str) -> Value {
    serde_json::from_str(&exporter.get(path, "").unwrap().body).unwrap()
}

fn get_page(exporter: &Exporter, path: &str) -> Page {
    Page::read_with_any_words(&exporter.get(path, "").unwrap().body)
}

/// The names of the clusters that a page lists, without separators.
fn list_clusters(page: &Page) -> String {
    page.all("a").filter_map(|link| link.attribute("href").strip_prefix("./clusters/")).collect()
}

#[test]
fn json_and_service_discovery_have_the_keys_that_are_set() {
    let exporter = Exporter::with_file(&config("payments"));

    let report = get_json(&exporter, "/api/v1/clusters");
    let targets = get_json(&exporter, "/api/v1/sd");

    // Owner and environment of the clusters a, b and c.
    let wanted = [[Some("payments"), Some("production")], [Some(ODD), Some("staging")], [None, None]];
    for (index, wanted) in wanted.into_iter().enumerate() {
        let wanted = wanted.map(|value| value.map(Value::from));
        assert_eq!(["owner", "environment"].map(|key| report["clusters"][index].get(key).cloned()), wanted);
        let labels = ["__meta_redis_owner", "__meta_redis_environment"];
        assert_eq!(labels.map(|key| targets[index]["labels"].get(key).cloned()), wanted);
    }

    assert_eq!(get_json(&exporter, "/api/v1/clusters/b")["clusters"][0]["owner"], ODD);
}

#[test]
fn start_page_filters_by_owner_and_environment() {
    let exporter = Exporter::with_file(&config("payments"));
    for (path, wanted) in [
        ("/?other=1", "abc"),
        ("/?owner=payments", "a"),
        ("/?owner=payments&owner=", "ac"),
        ("/?environment=staging", "b"),
        ("/?owner=payments&environment=staging", ""),
    ] {
        assert_eq!(list_clusters(&get_page(&exporter, path)), wanted, "{path}");
    }

    let page = get_page(&exporter, "/");
    let link = page.all("a").find(|link| link.text == ODD).unwrap();
    assert_eq!(list_clusters(&get_page(&exporter, &to_path(link.attribute("href")))), "b");

    let empty = exporter.get("/?owner=%3Cscript%3E", "").unwrap().body;
    assert!(empty.contains("No cluster matches the filter"), "{empty}");
    assert!(!empty.contains("<script>"), "{empty}");
}

#[test]
fn reload_changes_the_owner_and_counts_the_clusters_again() {
    let exporter = Exporter::with_file(&config("payments"));
    let together = |cluster| [("redis_cluster", cluster)];
    exporter.until("all are together", |it| {
        it.find("rediscluster_unreachable_together", &together("a")) == Some(1.0)
    });

    exporter.reload(&config("search").replace("\"c\"", "\"d\""));

    let samples = exporter.until("d is together", |it| {
        it.find("rediscluster_unreachable_together", &together("d")) == Some(1.0)
    });
    assert_eq!(samples.find("rediscluster_unreachable_together", &together("a")), Some(1.0));
    exporter.until("a has its new owner", |it| {
        it.label("rediscluster_up", &together("a"), "redis_owner") == "search"
    });
}
