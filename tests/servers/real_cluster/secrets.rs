//! Searches every output of the exporter for secrets that it really uses: logs, all routes, reports, captures, errors,
//! and its process data in `/proc`. Each secret is configured in every possible way.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use rce_config::{self as config, Sources, web_config};

use common::authority::Authority;
use common::exporter::{CLUSTER, Exporter, Response};
use common::real_servers::{Cluster, available, await_that, server};
use common::samples::Samples;

/// The name in the certificate of every node.
const NAME: &str = "redis.test";

/// Secrets. They consist of letters and digits, so that no output escapes them.
const DEFAULT: &str = "k1passwordOfTheDefaultUser";
const REPLICATION: &str = "k2passwordOfTheReplicas";
const KEY_FILE: &str = "k3passphraseOfTheKey";
const IN_FILE: &str = "k4passwordInAFile";
const IN_CONFIG: &str = "k5passwordInTheConfiguration";
const IN_SEED: &str = "k6passwordInASeed";
const CLIENT: &str = "k7passwordOfAClient";
const WRONG: &str = "k8passwordThatIsWrong";

/// Searches outputs for secrets.
struct SecretSearch {
    secrets: BTreeMap<String, String>,
}

impl SecretSearch {
    /// Fails if `text` contains a secret. `witness` must occur in it, to show that it is the intended output.
    fn assert_no_secret(&self, what: &str, text: &str, witness: &str) {
        assert!(!witness.is_empty() && text.contains(witness), "{what} does not hold {witness:?}:\n{text}");
        for (name, secret) in &self.secrets {
            assert!(!text.contains(secret), "{what} discloses {name}:\n{text}");
        }
    }
}

/// The cluster, its files, and the secrets.
struct SecretsTest {
    cluster: Cluster,
    files: Authority,
    outputs: SecretSearch,
}

impl SecretsTest {
    fn start() -> Self {
        let home = Authority::new();
        home.issue("node", NAME);
        home.issue("client", "monitor");

        let path = |file: &str| home.path(file).display().to_string();
        let ca = path("ca.pem");
        let certificate = path("client.pem");
        let key = path("client.key");
        let cluster = Cluster::of(3, 1)
            .password(DEFAULT)
            .conf("masteruser replication")
            .conf(&format!("masterauth {REPLICATION}"))
            .conf(&format!("user replication on >{REPLICATION} ~* &* +@all"))
            .conf(&format!("user monitor on >{IN_FILE} >{IN_CONFIG} >{IN_SEED} ~* &* +@all"))
            .conf("port 0")
            .conf("tls-port {port}")
            .conf("tls-cluster yes")
            .conf("tls-replication yes")
            .conf(&format!("tls-ca-cert-file {ca}"))
            .conf(&format!("tls-cert-file {}", path("node.pem")))
            .conf(&format!("tls-key-file {}", path("node.key")))
            .conf(&format!("tls-key-file-pass {KEY_FILE}"))
            .cli_options(&format!("--tls --cacert {ca} --cert {certificate} --key {key} --sni {NAME}"))
            .boot();

        fs::write(home.path("password"), format!("{IN_FILE}\n")).expect("written");
        let hash = bcrypt::hash(CLIENT, 4).expect("a hash");
        fs::write(home.path("web.yml"), format!("basic_auth_users: {{ alice: {hash} }}\n")).expect("written");

        let key_body = fs::read_to_string(&key).expect("a key").lines().nth(1).expect("its text").to_owned();
        let plain = [DEFAULT, REPLICATION, KEY_FILE, IN_FILE, IN_CONFIG, IN_SEED, CLIENT, WRONG];
        let mut secrets: BTreeMap<String, String> =
            plain.iter().map(|secret| ((*secret).to_owned(), (*secret).to_owned())).collect();
        secrets.insert("the hash of a client's password".to_owned(), hash);
        secrets.insert("what a client sends".to_owned(), BASE64_STANDARD.encode(format!("alice:{CLIENT}")));
        secrets.insert("the key of the exporter's certificate".to_owned(), key_body);
        Self { cluster, files: home, outputs: SecretSearch { secrets } }
    }

    fn path(&self, file: &str) -> String {
        self.files.path(file).display().to_string()
    }

    /// A configuration with these login keys of the cluster, and `user` in the URL of the seed.
    fn yaml(&self, login: &str, user: &str) -> String {
        let ca = self.path("ca.pem");
        let certificate = self.path("client.pem");
        let key = self.path("client.key");
        format!(
            "clusters:\n- name: {CLUSTER}\n  seeds: [\"rediss://{user}{}\"]\n  {login}\n  \
             tls: {{ca_file: {ca}, cert_file: {certificate}, key_file: {key}, server_name: {NAME}}}\n",
            self.cluster.primary(0)
        )
    }

    /// The three ways to configure the password.
    fn configurations(&self) -> [String; 3] {
        [
            self.yaml(&format!("username: monitor\n  password_file: {}", self.path("password")), ""),
            self.yaml(&format!("username: monitor\n  password: {IN_CONFIG}"), ""),
            self.yaml("", &format!("monitor:{IN_SEED}@")),
        ]
    }

    /// Runs a command of the program; returns both output streams and the exit code.
    fn run(&self, yaml: &str, arguments: &[&str]) -> (String, i32) {
        let file = self.path("config.yaml");
        fs::write(&file, yaml).expect("written");
        let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        command.args(["--config.file", &file, "--log.level", "trace"]).args(arguments).env_clear();
        let output = command.output().expect("it runs");
        let text = [output.stdout, output.stderr].concat();
        (String::from_utf8(text).expect("UTF-8"), output.status.code().expect("an exit code"))
    }

    fn all_nodes_reply(&self, samples: &Samples) -> bool {
        let nodes = self.cluster.nodes().len() as f64;
        samples.find("rediscluster_nodes_reachable", &[]) == Some(nodes)
    }
}

/// Sends requests to an exporter that requires a login.
struct AuthenticatedClient<'a>(&'a Exporter);

impl AuthenticatedClient<'_> {
    fn request(&self, method: &str, path: &str, accept: &str, password: &str) -> Response {
        let login = BASE64_STANDARD.encode(format!("alice:{password}"));
        let lines = format!("Authorization: Basic {login}\r\nAccept: {accept}\r\n");
        let response = self.0.ask(method, path, &lines);
        response.unwrap_or_else(|| panic!("{method} {path}: no response:\n{}", self.0.log()))
    }

    fn scrape(&self) -> Samples {
        let response = self.request("GET", "/metrics", "*/*", CLIENT);
        assert_eq!(response.code, 200, "{}", response.body);
        Samples::parse(&response.body).expect("a valid exposition")
    }

    /// Requests every route with the headers of programs and of browsers, with the right and with a wrong password.
    fn assert_no_secret_in_routes(&self, outputs: &SecretSearch) {
        let mut asked = BTreeSet::new();
        for (route, path, witness) in [
            ("/", "/", CLUSTER),
            ("/clusters/{name}", "/clusters/e2e", CLUSTER),
            ("/clusters/{name}/events", "/clusters/e2e/events", CLUSTER),
            ("/clusters/{name}/incidents/{id}", "/clusters/e2e/incidents/1", "404"),
            ("/runbooks", "/runbooks", "quorum_lost"),
            ("/runbooks/{check}", "/runbooks/quorum_lost", "quorum_lost"),
            ("/assets/page.css", "/assets/page.css", "{"),
            ("/assets/page.js", "/assets/page.js", "("),
            ("/favicon.ico", "/favicon.ico", "<svg"),
            ("/metrics", "/metrics", "rediscluster_node_up"),
            ("HEALTHY", "/-/healthy", "200"),
            ("READY", "/-/ready", "200"),
            ("/-/reload", "/-/reload", "405"),
            ("/api/v1/clusters", "/api/v1/clusters", CLUSTER),
            ("/api/v1/clusters/{name}", "/api/v1/clusters/e2e", CLUSTER),
            ("/api/v1/clusters/{name}/events", "/api/v1/clusters/e2e/events", "events"),
            ("/api/v1/clusters/{name}/incidents", "/api/v1/clusters/e2e/incidents", "incidents"),
            ("/api/v1/clusters/{name}/load", "/api/v1/clusters/e2e/load", "shards"),
            (
                "/api/v1/clusters/{name}/ok-to-stop",
                "/api/v1/clusters/e2e/ok-to-stop?node=127.0.0.1",
                "127.0.0.1",
            ),
            ("/api/v1/check", "/api/v1/check", CLUSTER),
            ("/api/v1/sd", "/api/v1/sd", CLUSTER),
            ("", "/nothing", "404"),
        ] {
            asked.insert(route);
            for accept in ["*/*", "text/html", "application/openmetrics-text; version=1.0.0"] {
                for (password, witness) in [(CLIENT, witness), (WRONG, "")] {
                    let response = self.request("GET", path, accept, password);
                    let refused =
                        if path.starts_with("/-/h") || path.starts_with("/-/rea") { "200" } else { "401" };
                    let witness = if witness.is_empty() { refused } else { witness };
                    let text = response.head + "\r\n\r\n" + &response.body;
                    outputs.assert_no_secret(&format!("GET {path} for {accept}"), &text, witness);
                }
            }
        }

        let table = include_str!("../../../src/daemon/http/routes.rs");
        let routes = table.lines().filter_map(|line| line.trim().strip_prefix(".route(")?.split_once(", "));
        let routes: BTreeSet<_> = routes.map(|(route, _)| route.trim_matches('"')).chain([""]).collect();
        assert_eq!(asked, routes, "the test must request every route");
    }
}

fn texts_below(dir: &Path) -> String {
    let mut text = String::new();
    for entry in fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("an entry").path();
        text += &format!("{}\n", path.display());
        if path.is_dir() {
            text += &texts_below(&path);
        } else {
            text += &String::from_utf8_lossy(&fs::read(&path).expect("a file"));
        }
    }
    text
}

#[test]
fn no_output_contains_a_secret() {
    if !available(&server()) {
        return;
    }

    let scenario = SecretsTest::start();
    let outputs = &scenario.outputs;

    // The servers really return their secrets.
    for (setting, secret) in
        [("requirepass", DEFAULT), ("masterauth", REPLICATION), ("tls-key-file-pass", KEY_FILE)]
    {
        let reply = scenario.cluster.cli(scenario.cluster.primary(0), &["CONFIG", "GET", setting]);
        assert_eq!(reply.lines().nth(1), Some(secret), "{setting}");
    }

    check_commands(&scenario);
    check_debug_output(&scenario);

    let [in_file, _, in_seed] = scenario.configurations();
    let web = format!("web: {{config_file: {}, enable_lifecycle: true}}\n", scenario.path("web.yml"));
    let exporter = Exporter::with_file_and(&format!("{web}{in_file}"), &["--log.level", "trace"]);
    let guarded = AuthenticatedClient(&exporter);
    await_that("all nodes reply", || scenario.all_nodes_reply(&guarded.scrape()));
    guarded.assert_no_secret_in_routes(outputs);
    outputs.assert_no_secret("cmdline", &exporter.shown("cmdline"), "--config.file");
    outputs.assert_no_secret("environ", &exporter.shown("environ"), "PATH=");

    // Invalid files: the error is in the response to the reload and in the log.
    exporter.reload(&format!(
        "{web}clusters: [{{name: {CLUSTER}, seeds: [\"http://u:{IN_SEED}@h\"], password: [{IN_CONFIG}]}}]"
    ));
    await_that("the refusal", || exporter.log().contains("configuration not reloaded"));
    let response = guarded.request("POST", "/-/reload", "*/*", CLIENT);
    outputs.assert_no_secret("the response to an invalid reload", &response.body, "not reloaded");

    let hash = &outputs.secrets["the hash of a client's password"];
    fs::write(scenario.path("web.yml"), format!("basic_auth_users: {{ alice: {hash}x, bob: {WRONG} }}"))
        .expect("written");
    await_that("the second refusal", || {
        guarded.scrape().find("rediscluster_exporter_web_config_last_reload_successful", &[]) == Some(0.0)
    });

    // Logins that the servers reject.
    scenario.cluster.all(&["ACL", "SETUSER", "monitor", "resetpass", &format!(">{WRONG}")]);
    for node in scenario.cluster.nodes() {
        scenario.cluster.cli(node, &["CLIENT", "KILL", "TYPE", "normal"]);
    }

    await_that("refused logins", || {
        guarded.scrape().sum("rediscluster_exporter_ask_errors_total", &[("error", "auth")]) > 0.0
    });
    guarded.assert_no_secret_in_routes(outputs);

    outputs.assert_no_secret("the log", &exporter.log(), "level=error");
    for line in ["configuration not reloaded", "web configuration not reloaded", "authentication failed"] {
        assert!(exporter.log().contains(line), "not logged: {line}\n{}", exporter.log());
    }

    scenario.cluster.all(&["ACL", "SETUSER", "monitor", &format!(">{IN_SEED}")]);
    let flags = ["--log.level", "trace", "--log.format", "json"];
    let exporter = Exporter::with_file_and(&in_seed, &flags);
    exporter.until("all nodes reply", |samples| scenario.all_nodes_reply(samples));
    outputs.assert_no_secret("the log as JSON", &exporter.log(), "\"msg\":\"cluster replies\"");
}

/// Checks the output of the other commands, with each way to configure the password.
fn check_commands(scenario: &SecretsTest) {
    let outputs = &scenario.outputs;
    for (number, yaml) in scenario.configurations().iter().enumerate() {
        let (text, code) = scenario.run(yaml, &["config", "check"]);
        assert_eq!(code, 0, "{text}");
        outputs.assert_no_secret("config check", &text, "OK");

        let (format, log) = [("text", "logfmt"), ("json", "json"), ("text", "json")][number];
        let (text, code) = scenario.run(yaml, &["check", "--format", format, "--log.format", log]);
        assert_ne!(code, 3, "nothing could be judged:\n{text}");
        outputs.assert_no_secret(&format!("check as {format}"), &text, CLUSTER);

        let dir = scenario.path(&format!("capture-{number}"));
        let anonymise = [&[][..], &["--anonymise"], &[]][number];
        let (text, code) = scenario.run(yaml, &[&["capture", "--out", &dir], anonymise].concat());
        assert_eq!(code, 0, "{text}");
        outputs.assert_no_secret("capture", &text, "6 nodes written");
        outputs.assert_no_secret("a capture", &texts_below(Path::new(&dir)), "maxmemory-policy");
    }

    let bad =
        format!("clusters: [{{name: x, seeds: [\"redis://u:{IN_SEED}@h:port\"], password: [{IN_CONFIG}]}}]");
    let (text, code) = scenario.run(&bad, &["config", "check"]);
    assert_eq!(code, 4, "{text}");
    outputs.assert_no_secret("the errors of config check", &text, "clusters[0].seeds[0]");
}

/// Checks the `Debug` output of configurations, which a panic or a log line could contain.
fn check_debug_output(scenario: &SecretsTest) {
    let text =
        |file: &str| fs::read_to_string(scenario.files.path(file)).expect("a file").replace('\n', "\n    ");
    let certificate = text("client.pem");
    let key = text("client.key");
    let hash = &scenario.outputs.secrets["the hash of a client's password"];
    let web = scenario.files.path("inline.yml");
    let yaml = format!(
        "tls_server_config:\n  cert: |\n    {certificate}\n  key: |\n    {key}\nbasic_auth_users: {{ alice: {hash} }}\n"
    );
    fs::write(&web, yaml).expect("written");

    let reading = web_config::read(&web);
    assert!(reading.outcome.is_ok(), "{:?}", reading.outcome);
    scenario.outputs.assert_no_secret("a web configuration", &format!("{reading:?} {reading:#?}"), "1 users");

    for yaml in scenario.configurations() {
        let file = scenario.files.path("config.yaml");
        fs::write(&file, yaml).expect("written");
        let environment =
            [("REDIS_CLUSTER_EXPORTER_CLUSTER__PASSWORD".to_owned(), IN_CONFIG.to_owned())].into();
        let sources = Sources { file: Some(file), ..Sources::default() };
        let config = config::load(&sources).expect("good");
        scenario.outputs.assert_no_secret("a configuration", &format!("{config:?} {config:#?}"), CLUSTER);

        let sources = Sources { environment, seeds: vec![format!("redis://u:{IN_SEED}@h")], ..sources };
        scenario.outputs.assert_no_secret(
            "its sources",
            &format!("{sources:?} {sources:#?}"),
            "environment: 1",
        );
    }
}
