//! A password file that is a pipe has its content only once, and serves all connections.

use std::io::Write;
use std::process::{Command, Stdio};

use rce_config::Secret;
use secrecy::ExposeSecret;

use common::fake_cluster::Served;
use common::simulated_cluster::Cluster;

#[test]
fn password_from_a_pipe_reaches_all_nodes() {
    let served = Served::start(Cluster::healthy(3, 1));
    let replica = served.label("r1");

    for command in ["ok-to-stop", "plan restart", "repair wait"] {
        let mut program = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        program.env_clear().args(command.split(' ')).args([
            &replica,
            "--cluster.password-file",
            "/dev/stdin",
        ]);
        let mut child =
            program.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();

        writeln!(child.stdin.take().unwrap(), "{}", Served::password()).unwrap();
        let output = child.wait_with_output().unwrap();

        assert_eq!(output.status.code(), Some(0), "{command}: {output:?}");
    }
}

#[test]
fn named_pipe_is_read_once_until_a_file_takes_its_place() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("password");
    assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
    let read = || Secret::File(path.clone()).read().unwrap().expose_secret().to_owned();

    std::thread::scope(|scope| {
        scope.spawn(|| std::fs::write(&path, "first\n").unwrap());
        assert_eq!(read(), "first");
    });

    std::fs::remove_file(&path).unwrap();
    assert_eq!(read(), "first");

    for password in ["second", "third"] {
        std::fs::write(&path, password).unwrap();
        assert_eq!(read(), password);
    }
}
