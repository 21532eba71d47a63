//! Incidents on the pages and in Markdown.

use pulldown_cmark::{Event, Options, Parser, Tag};
use rce_cluster::model::address::Address;
use rce_output::status::{self, ClusterStatus};

use super::{Shop, find_only_incident, to_status};
use common::html_page::Page;

#[test]
fn pages_of_a_healthy_cluster_show_its_last_incident() {
    let mut shop = Shop::open();
    let read_pages = |status: ClusterStatus<'_>| {
        [
            status::render_cluster_page(&status),
            status::render_start_page(&[status], &Default::default(), false),
        ]
        .map(|html| Page::read(&html))
    };

    let during = shop.lose_cluster(12);
    for page in read_pages(to_status(&during)) {
        assert_eq!(page.class("last-incident").count(), 0);
    }

    let checked = shop.serve(30);
    let path = find_only_incident(&checked)["page"].clone();
    let pages = read_pages(to_status(&checked));

    for page in &pages {
        let line = &page.class("last-incident").next().unwrap().text;
        assert_eq!(line, "Last incident: 2 min ago");
        assert!(page.paths().contains(path.as_str().unwrap()));
    }
    let incidents = &pages[0].id("incidents").unwrap().text;
    assert!(incidents.contains("about 18,000 requests"), "{incidents}");
    assert!(incidents.contains("For 1 min, at worst 100 % of the slots (measured)."));
}

#[test]
fn text_from_servers_stays_text() {
    for name in [
        "<script>alert(1)</script><img/src=x>",
        "[a](javascript:x)![b](c)",
        "*a*_b_`c`~~d~~|e\\",
        "https://example.org/`a`",
        "&lt;$x$\u{202e}@all",
    ] {
        let mut shop = Shop::open();
        let renamed = shop.healthy.clone().at("m1", &Address::new(name, 6379));
        shop.healthy = renamed.setting("m2", "save", &format!("{name}\n# b"));

        shop.serve(2);
        let checked = shop.lose_cluster(26);

        let status = ClusterStatus { name, ..to_status(&checked) };
        let incident = &checked.0.incidents[0];
        let page = Page::read(&status::render_incident_page(&status, incident));
        assert_eq!(page.all("img").count(), 0, "{name}");
        assert_eq!(page.all("script").count(), 1, "{name}");

        let markdown = status::render_incident_markdown(&status, incident);
        let mut headings = 0;
        let mut text = String::new();
        for event in Parser::new_ext(&markdown, Options::all() - Options::ENABLE_SMART_PUNCTUATION) {
            match event {
                Event::Start(Tag::Heading { .. }) => headings += 1,
                Event::Start(Tag::Paragraph | Tag::List(None) | Tag::Item | Tag::Strong) | Event::End(_) => {}
                Event::Text(part) => text += &part,
                Event::Code(code) => assert!(code.contains(['@', '#']) || code.contains("://"), "{markdown}"),
                other => panic!("{other:?} in {markdown}"),
            }
        }

        assert_eq!(headings, 3, "{markdown}");
        assert!(!text.contains("://"), "{markdown}");
        assert!(!text.contains('@'), "{markdown}");
        assert!(name.contains(['@', ':']) || text.matches(name).count() > 3, "{markdown}");
    }
}
