//! How `repair` finds its cluster and logs in.

use std::fs::{self, File};
use std::io::Write;
use std::process::{Command, Stdio};

use super::harness::{Client, Operator, Running, boot, count_keys, setting, write_keys};
use common::authority::Authority;
use common::real_servers::{Cluster, Standalone, cli, id};

const PASSWORD: &str = "test-only";

fn add_user(cluster: &Cluster, rules: &str) {
    cluster.all(&Vec::from_iter(["ACL", "SETUSER"].into_iter().chain(rules.split(' '))));
}

#[test]
fn password_goes_to_a_cluster_with_tls_and_ipv6_and_the_source_needs_none() {
    skip_without_server!();
    let authority = Authority::new();
    let (certificate, key) = authority.issue("node", "redis.test");
    let [certificate, key, ca] =
        [certificate, key, authority.path("ca.pem")].map(|path| path.display().to_string());
    let shape = Cluster::of(3, 0)
        .host("::1")
        .password(PASSWORD)
        .conf("port 0\ntls-port {port}\ntls-cluster yes")
        .conf(&format!("tls-ca-cert-file {ca}\ntls-cert-file {certificate}\ntls-key-file {key}"))
        .cli_options(&format!("--tls --cacert {ca} --cert {certificate} --key {key}"));
    let cluster = boot(shape);
    let node = cluster.primary(0);
    let source = Standalone::start();

    Client::new(&source.address).send("MSET {b}1 one {b}2 two");
    let flags = format!(
        "--yes --cluster.tls.ca-file {ca} --cluster.tls.cert-file {certificate} --cluster.tls.key-file {key} --cluster.tls.server-name redis.test"
    );
    let restore = format!("restore {} rediss://{node} {flags}", source.address);

    Operator::new().run(&restore).expect(3, "REDISCLI_AUTH");
    let mistyping = Operator::new().with("REDISCLI_AUTH", "mistyped");
    let printed = mistyping.run(&restore).expect(3, "Login failed");
    assert!(!printed.contains("mistyped"));

    let operator = Operator::new().with("VALKEYCLI_AUTH", PASSWORD);
    let printed = operator.run(&restore).expect(0, "2 keys restored");
    assert!(!printed.contains(PASSWORD));
    assert_eq!(count_keys(&cluster, node), 2);

    operator.run(&format!("save {node} keys {flags}")).expect(0, "Saved 2 keys");

    let printed = operator.run(&format!("hold rediss://:{PASSWORD}@{node}")).expect(4, "REDISCLI_AUTH");
    assert!(!printed.contains(PASSWORD));
}

#[test]
fn login_is_that_of_the_flags_then_of_the_environment_then_of_the_configuration() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0).password(PASSWORD));
    let node = cluster.primary(0);
    let files = Operator::new();
    add_user(&cluster, "admin on >of-admin ~* &* +@all");
    add_user(&cluster, "monitor on >of-monitor +ping +info +cluster|nodes +cluster|info +config|get");
    write_keys(&cluster, node, "b", "", 10);

    let config = files.path("config.yaml");
    let password_file = files.path("password");
    let shop = format!(
        "{{name: shop, seeds: [{}], username: monitor, password: of-monitor, operator: {{username: admin}}}}",
        cluster.primary(1)
    );
    let text = format!("shard: {{count: 50}}\nclusters: [{{name: other, seeds: [/no/socket]}}, {shop}]");
    fs::write(&config, text).unwrap();
    fs::write(&password_file, "of-admin\n").unwrap();
    let file = format!("--config.file {}", config.display());
    let save = format!("save {} keys --yes {file} --cluster.name shop", id(&cluster, node));

    Operator::new().run(&save).expect(1, "this login may not run");
    Operator::new().with("REDISCLI_AUTH", "of-monitor").run(&save).expect(3, "Login failed");
    Operator::new().with("REDISCLI_AUTH", "of-admin").run(&save).expect(0, "Saved 10 keys");

    Operator::new()
        .with("REDISCLI_AUTH", PASSWORD)
        .run(&format!("{save} --user default"))
        .expect(0, "Saved 10 keys");

    let flags = format!("--cluster.username admin --cluster.password-file {}", password_file.display());
    Operator::new()
        .with("REDISCLI_AUTH", "mistyped")
        .run(&format!("{save} {flags}"))
        .expect(0, "Saved 10 keys");

    let admin = Operator::new().with("REDISCLI_AUTH", "of-admin");
    admin
        .run(&format!("save {node} keys --yes --user admin --config.file absent.yaml --cluster.name shop"))
        .expect(0, "does not exist here");

    admin.run(&format!("hold {node} {file}")).expect(4, "--cluster.name: other, shop");
    admin.run(&format!("hold {node} {file} --cluster.name shoe")).expect(4, "only other, shop");

    let other = Standalone::start();
    Operator::new()
        .run(&format!("hold {} --yes {file} --cluster.name shop", other.address))
        .expect(0, "holds back");
    let commands = cli(&other.address, None, &["INFO", "commandstats"]);
    assert!(!commands.contains("cmdstat_auth"), "the configured login stays in its cluster");

    let mut question = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    question.args(format!("plan restart {file} --cluster.name shop").split(' '));
    let printed = Running::start(question).wait().printed;
    assert!(printed.contains("shop"), "{printed}");
    assert!(!printed.contains("/no/socket"), "{printed}");
    assert!(!printed.contains("--cluster.name:"), "{printed}");
}

#[test]
fn person_on_a_terminal_is_asked_for_consent_and_for_a_missing_login() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0).password(PASSWORD));
    let node = cluster.primary(0);
    let operator = Operator::new();
    let run = |arguments: &str, dialogue: &[(&str, &str)]| {
        let (reader, mut writer) = std::io::pipe().unwrap();
        let mut command = Command::new("script");
        let line = format!("{} repair {arguments}", env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        command.args(["-qec", &line, "/dev/null"]).env_remove("REDISCLI_AUTH").stdin(Stdio::from(reader));

        let mut running = Running::start(command);
        for (question, answer) in dialogue {
            running.await_text(question);
            writeln!(writer, "{answer}").unwrap();
        }
        running.wait()
    };
    let name = ("Name [default]:", "");
    let password = ("Password", PASSWORD);

    run(&format!("hold {node}"), &[name, password, ("Go on?", "")]).expect(1, "Cancelled");
    assert_eq!(setting(&cluster, node, "repl-diskless-sync-delay"), "0");

    let printed = run(&format!("hold {node}"), &[name, password, ("Go on?", "y")]).expect(0, "holds back");
    assert!(!printed.contains(PASSWORD));

    let password_file = operator.path("password");
    File::create(&password_file).unwrap().write_all(PASSWORD.as_bytes()).unwrap();
    let save = format!("save {node} - --cluster.password-file {}", password_file.display());
    run(&save, &[]).expect(4, "A terminal would damage");
}
