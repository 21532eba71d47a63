//! The pages work through nginx, which serves them below a path and asks for a password.

use std::net::TcpStream;
use std::process::{Child, Command};

use serde_json::json;
use tempfile::TempDir;

use super::site::{Site, assert_contains, fail_nodes};
use common::real_servers::{available, await_that, free_port};
use common::simulated_cluster::Cluster;
use common::tools::program_name;

/// An nginx that serves a site below `/redis/`, and nothing else. The process ends when this is dropped.
struct Proxy {
    process: Child,
    port: u16,
    _directory: TempDir,
}

impl Proxy {
    /// Returns `None` where nginx is not installed.
    fn start(site: &Site) -> Option<Self> {
        let program = program_name("RCE_NGINX", "/usr/sbin/nginx");
        if !available(&program) {
            return None;
        }

        let directory = tempfile::tempdir().unwrap();
        let port = free_port();
        let exporter = site.server.address;
        let config = format!(
            "daemon off; master_process off; pid pid; error_log stderr; events {{}}
             http {{
               access_log off; absolute_redirect off;
               client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
               server {{
                 listen 127.0.0.1:{port};
                 location / {{ return 404; }}
                 location /redis/ {{ auth_basic pages; auth_basic_user_file users; proxy_pass http://{exporter}/; }}
               }}
             }}"
        );
        std::fs::write(directory.path().join("nginx.conf"), config).unwrap();
        std::fs::write(directory.path().join("users"), "ada:{PLAIN}secret\n").unwrap();

        let mut command = Command::new(program);
        let process = command.arg("-p").arg(directory.path()).args(["-c", "nginx.conf"]).spawn().unwrap();
        let proxy = Self { process, port, _directory: directory };
        await_that("nginx listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());
        Some(proxy)
    }

    /// Opens a path with the password in the address.
    fn open(&self, site: &Site, path: &str) {
        site.browser.open("about:blank");
        site.browser.navigate(&format!("http://ada:secret@127.0.0.1:{}{path}", self.port));
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

/// Waits for the page at a path, and asserts that it has its style and its script, and that no address leaves the prefix.
#[track_caller]
fn assert_page_works(site: &Site, path: &str) {
    let browser = &site.browser;
    browser.until(
        path,
        &format!("location.pathname + location.search === {path:?} && document.readyState === 'complete'"),
    );

    assert_eq!(browser.eval("getComputedStyle(document.body).maxWidth"), "1280px", "{path}");
    assert_eq!(browser.eval("document.documentElement.className"), "js", "{path}");
    let outside = "[...document.links].map((it) => it.pathname).filter((it) => !it.startsWith('/redis/'))";
    assert_eq!(browser.eval(outside), json!([]), "{path}");
}

#[test]
fn links_and_refresh_work_below_a_prefix_with_a_password_in_the_address() {
    let Some(mut site) = Site::start() else { return };
    let Some(proxy) = Proxy::start(&site) else { return };
    site.poll(&Cluster::healthy(3, 1), 2);
    proxy.open(&site, "/redis/");
    assert_page_works(&site, "/redis/");
    site.browser.click(".clusters th a");
    assert_page_works(&site, "/redis/clusters/orders");

    site.poll(&fail_nodes(Cluster::healthy(3, 1), &["m1", "r1"]), 12);

    site.browser.until("the refreshed verdict", "document.title === 'P1 · orders'");
    assert_eq!(site.browser.text("#freshness"), "");
    for link in ["a.runbook", ".incident a", "#events a"] {
        proxy.open(&site, "/redis/clusters/orders");
        assert_page_works(&site, "/redis/clusters/orders");
        let path = site.browser.eval(&format!("document.querySelector({link:?}).pathname"));

        site.browser.eval(&format!("document.querySelector({link:?}).click()"));

        assert_page_works(&site, path.as_str().unwrap());
        assert_ne!(site.browser.text("h1"), "Page not found", "{path}");
    }
}

#[test]
fn slash_at_the_end_and_wrong_addresses_stay_below_the_prefix() {
    let Some(mut site) = Site::start() else { return };
    let Some(proxy) = Proxy::start(&site) else { return };
    site.poll(&Cluster::healthy(3, 1), 2);

    for (typed, path, heading) in [
        ("/redis", "/redis/", "Cluster healthy"),
        ("/redis/clusters/orders/?a=b", "/redis/clusters/orders?a=b", "orders"),
        ("/redis/clusters/orders/events/", "/redis/clusters/orders/events", "Events of orders"),
        ("/redis/runbooks/", "/redis/runbooks", "Runbooks"),
        ("/redis/runbooks/split_brain/", "/redis/runbooks/split_brain", "split_brain"),
        ("/redis/a/b/c/", "/redis/a/b/c/", "Page not found"),
    ] {
        proxy.open(&site, typed);

        assert_page_works(&site, path);
        assert_contains(&site.browser.text("h1"), heading);
    }
}
