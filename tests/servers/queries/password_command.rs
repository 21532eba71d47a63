//! Passwords that a program prints: it runs when a connection needs one, and again when a server refuses the password.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use common::exporter::Exporter;
use common::fake_node::FakeNode;
use common::node_client::{TestClient, cluster, kind};
use common::real_servers::await_that;
use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_config::{self as config, Cluster, Credentials, PasswordProgram, Sources};
use rce_daemon::run::capture::capture;
use rce_daemon::run::check::check_captures;
use rce_polling::query::NodeClient;
use tempfile::TempDir;

/// Long enough for a program on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A shell script that is the password command, in a directory where it counts its runs.
struct Program {
    dir: TempDir,
}

impl Program {
    fn new(script: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("script"), format!("echo >>runs\n{script}\n")).unwrap();
        Self { dir }
    }

    fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    fn runs(&self) -> usize {
        std::fs::read_to_string(self.path("runs")).unwrap_or_default().lines().count()
    }

    fn client(&self, node: &FakeNode, timeout: Duration) -> TestClient {
        let directory = self.dir.path().display().to_string();
        let script = "cd \"$1\" && . ./script";
        let program = command("/bin/sh", &["-c", script, "password", &directory]);
        TestClient::with_timeout(program, node.target(), timeout)
    }
}

fn command(program: &str, arguments: &[&str]) -> Cluster {
    let arguments = arguments.iter().map(|&argument| argument.to_owned()).collect();
    let password_command = Some(PasswordProgram { program: program.to_owned(), arguments });
    Cluster { credentials: Credentials { password_command, ..Credentials::default() }, ..cluster() }
}

fn auth_error(error: Option<QueryError>) -> String {
    let Some(QueryError::Auth(text)) = error else { panic!("no error of the login: {error:?}") };
    text
}

#[tokio::test]
async fn runs_again_only_when_a_server_refuses_the_password() {
    let program = Program::new("cat token");
    std::fs::write(program.path("token"), "old\n").unwrap();
    let node = FakeNode::healthy().password("old").spawn().await;
    let mut client = program.client(&node, TIMEOUT);

    assert_eq!(kind(&client.query().await), "none");

    node.close_connections();
    assert_eq!(kind(&client.query().await), "none");

    // Other nodes of the cluster share the password.
    let mut other = TestClient {
        node: NodeClient::new(node.target(), Arc::clone(&client.connector)),
        connector: Arc::clone(&client.connector),
    };
    assert_eq!((kind(&other.query().await), program.runs()), ("none", 1));

    std::fs::write(program.path("token"), "new").unwrap();
    node.set_password("new");
    assert_eq!(kind(&client.query().await), "none", "a live connection stays admitted");

    // The program does not run more often than every five seconds.
    tokio::time::sleep(Duration::from_millis(5100)).await;
    node.close_connections();
    assert_eq!((kind(&client.query().await), program.runs()), ("none", 2), "within the same query");

    node.close_connections();
    assert_eq!((kind(&other.query().await), program.runs()), ("none", 2));

    node.set_password("another");
    node.close_connections();
    assert!(auth_error(client.query().await.error).starts_with("WRONGPASS"));
}

#[tokio::test]
async fn later_query_uses_password_of_a_slow_program() {
    let program = Program::new("while [ ! -e go ]; do sleep 0.05; done; echo secret");
    let node = FakeNode::healthy().password("secret").spawn().await;
    let mut client = program.client(&node, Duration::from_millis(500));

    let failed = client.query().await;
    let error = failed.error.unwrap();
    assert!(error.to_string().contains("waiting for password_command"), "{error}");
    assert_eq!(failed.error_cause, Some(ErrorCause::Other), "the node is not the one that hangs");
    assert_eq!(node.connections(), 0);

    std::fs::write(program.path("go"), "").unwrap();
    while kind(&client.query().await) != "none" {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(program.runs(), 1);
}

#[tokio::test]
async fn errors_hold_neither_standard_error_nor_the_password() {
    let node = FakeNode::healthy().password("hunter2").spawn().await;

    for (script, wanted) in [
        (
            "echo 'token expired' >&2; exit 3",
            "exit status: 3; for its errors, run it yourself or see the log",
        ),
        ("echo hunter2; exit 1", "exit status: 1"),
        ("echo 'token expired' >&2", "printed no password; for its errors, run it yourself or see the log"),
        ("printf '\\377'", "the output is not UTF-8"),
        ("while echo hunter2; do :; done", "printed more than 64 KiB"),
    ] {
        let program = Program::new(script);
        let mut client = program.client(&node, TIMEOUT);
        let text = auth_error(client.query().await.error);
        assert!(text.starts_with("password_command /bin/sh: ") && text.ends_with(wanted), "{text}");

        let shown = format!("{text} {:?}", client.connector);
        assert!(!shown.contains("hunter2") && !shown.contains("token expired"), "{shown}");
    }

    let missing = command("/no/such/program", &["--token=hunter2"]);
    let mut client = TestClient::with_timeout(missing, node.target(), TIMEOUT);
    let text = auth_error(client.query().await.error);
    assert!(text.starts_with("password_command /no/such/program: cannot be run: "), "{text}");
    assert!(!format!("{:?}", client.connector).contains("hunter2"));
}

#[test]
fn standard_error_is_logged_once_and_shown_nowhere_else() {
    let program = Program::new("echo hunter2; echo 'vault-token got hunter2' >&2; exit 1");
    let directory = program.dir.path().display();
    let exporter = Exporter::with_file(&format!(
        "clusters: [{{name: a, seeds: ['127.0.0.1:1'], password_command: [/bin/sh, -c, 'cd {directory} && . ./script']}}]"
    ));

    await_that("the program has failed twice", || program.runs() > 2);

    let log = exporter.log();
    let [line] = Vec::from_iter(log.lines().filter(|line| line.contains("vault-token")))[..] else {
        panic!("{log}")
    };
    assert!(line.contains("event=password_command_failed cluster=a"), "{line}");
    assert!(line.ends_with(r#"stderr="vault-token got [REDACTED]""#), "{line}");
    for path in ["/", "/metrics", "/clusters/a", "/api/v1/clusters", "/api/v1/clusters/a", "/api/v1/check"] {
        let response = exporter.get(path, "").unwrap();
        assert_ne!(response.code, 404, "{path}");
        assert!(!response.body.contains("vault-token"), "{path}: {}", response.body);
    }
}

#[tokio::test]
async fn arguments_are_passed_without_a_shell() {
    let node = FakeNode::healthy().password("a b; $HOME").spawn().await;
    let program = command("printf", &["%s", "a b; $HOME"]);
    assert!(!Path::new("printf").exists());
    assert_eq!(kind(&TestClient::with_timeout(program, node.target(), TIMEOUT).query().await), "none");
}

/// By its text, this timeout is that of a node that hangs. So the result is wrong if the poll, `capture` or `check` drops the cause.
#[tokio::test]
async fn capture_of_a_poll_keeps_the_cause_of_a_slow_program() {
    let node = FakeNode::healthy().password("secret").spawn().await;
    let sources = Sources { seeds: vec![node.address().to_string()], ..Sources::default() };
    let mut config = config::load(&sources).unwrap();
    config.poll.timeout = Duration::from_millis(300);
    config.clusters = vec![Cluster { seeds: vec![node.target()], ..command("sleep", &["20"]) }.into()];

    for anonymise in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        capture(&config, dir.path(), anonymise).await.unwrap();
        let result = check_captures(&AnalysisSettings::default(), &[dir.path().into()]).unwrap().unwrap();

        let [seed] = &result.view.failed_seeds[..] else { panic!("{:?}", result.view.failed_seeds) };
        assert!(seed.error.to_string().contains("no complete reply"), "{}", seed.error);
        assert_eq!(seed.cause, ErrorCause::Other);
    }
}
