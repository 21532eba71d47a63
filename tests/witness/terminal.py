"""The operator's terminal: its programs, its environment, its directory and its log."""

import contextlib
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import lab
from calls import PROGRAM, Call
from shape import name_tls_files
from testbed import Testbed, within

BACKUP_IP = "127.0.0.50"


def end_session(leader: int) -> None:
    """Ends a command with all its children. `timeout` has a process group of its own, but stays in the session."""
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(ProcessLookupError):
            if os.getsid(pid) == leader:
                os.kill(pid, signal.SIGKILL)


class Terminal:
    """Has the password in REDISCLI_AUTH, and adds no login to a command. Only `redis-cli --tls` gets the certificate files."""

    def __init__(self, testbed: Testbed, binary: str) -> None:
        self.testbed, self.directory, programs = testbed, testbed.folder / "home", testbed.folder / "bin"
        self.log: list[str] = []
        self.transcript = ""  # all commands and their whole output
        self.began = time.monotonic()
        self.directory.mkdir()
        programs.mkdir()
        (programs / PROGRAM).symlink_to(Path(shutil.which(binary) or binary).resolve())
        files = "--cacert {} --cert {} --key {}".format(*name_tls_files(testbed.folder).values())
        cli = f'case " $* " in *" --tls "*) set -- {files} "$@";; esac\nexec {lab.find_program(testbed.server, "cli")} "$@"'
        find = f'shift; {shutil.which("find")} {testbed.folder} "$@"'  # the run's folder is the whole host
        for name, script in {"redis-cli": cli, "valkey-cli": cli, "dmesg": "true", "find": find}.items():
            (programs / name).write_text(f"#!/bin/sh\n{script}\n")
            (programs / name).chmod(0o755)
        self.environment = dict(PATH=f"{programs}:/usr/bin:/bin")
        if testbed.shape.login != "open":
            self.environment["REDISCLI_AUTH"] = lab.PASSWORD

    def note(self, text: str) -> None:
        self.log.append(f"{time.monotonic() - self.began:3.0f}s {text[:700]}")

    def list_named_files(self) -> list[Path]:
        """The files that a command or its output has named. A person knows of no others."""
        return [file for file in self.directory.rglob("*") if file.is_file() and file.name in self.transcript]

    def read(self, line: str) -> Call:
        return Call(line, self.testbed, self.directory)

    def start(self, call: Call) -> subprocess.Popen[str]:
        self.note(f"    $ {call.line}")
        return subprocess.Popen(
            ["bash", "-c", call.line],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            env=self.environment,
            cwd=self.directory,
            start_new_session=True,
        )

    def finish(self, process: subprocess.Popen[str], seconds: float) -> tuple[int | None, str]:
        """The exit status, which is None after a hang, and the output."""
        status: int | None = None
        try:
            output = process.communicate(timeout=seconds)[0]
            status = process.returncode
        except subprocess.TimeoutExpired:
            end_session(process.pid)
            output = process.communicate()[0]
        self.transcript += f"{process.args!r}\n{output}\n"
        lines = list(dict.fromkeys(filter(None, output.splitlines())))
        for line in lines if len(lines) <= 16 else [*lines[:6], "...", *lines[-9:]]:
            self.note(f"      | {line[:300]}")
        self.note(f"      exit {status}")
        return status, output

    def run(self, call: Call) -> tuple[int | None, str]:
        return self.finish(self.start(call), call.find_limit())

    @contextlib.contextmanager
    def serve_copy(self, copy: Path, aof: str) -> Iterator[None]:
        """Runs a standalone server without a password at BACKUP_IP. It has TLS if the cluster has."""
        log = self.testbed.folder / "temporary.log"
        log.write_text("")
        settings = dict(bind=BACKUP_IP, dir=copy, save="", appendonly=aof, logfile=log)
        settings |= self.testbed.shape.list_tls_settings(self.testbed.folder)
        options = [word for name, value in settings.items() for word in (f"--{name}", str(value))]
        server = subprocess.Popen([lab.find_program(self.testbed.server), *options], stdout=subprocess.DEVNULL)
        within(30, lambda: "Ready to accept" in log.read_text() or server.poll() is not None)
        try:
            yield
        finally:
            server.kill()
            server.wait()
