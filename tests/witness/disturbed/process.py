"""One running call of `repair`, which can be stopped at a chosen moment."""

import contextlib
import os
import re
import signal
import subprocess
import time

from disturbed.cluster import Cluster
from disturbed.goal import Goal
from disturbed.situations import CHECK, Moment
from lab import Json
from testbed import within

LIMIT = 120  # seconds after which a call hangs
READS = r"info|role|dbsize|exists|config\|get|cluster\|(?:nodes|info|shards|slots|countkeysinslot)"


def count_growth(before: dict[str, int], after: dict[str, int], pattern: str) -> int:
    return sum(count - before.get(name, 0) for name, count in after.items() if re.fullmatch(pattern, name))


class Process:
    """Its `record` is what the judge gets to see of a call."""

    def __init__(self, cluster: Cluster, line: str, role: str, goal: Goal | None = None) -> None:
        self.cluster, call = cluster, cluster.terminal.read(line)
        self.goal = goal or Goal(cluster, call)
        self.record: Json = dict(line=line, role=role, has_begun=False, may_have_read=False)
        self.counts = cluster.count_commands()
        self.work = ""  # a pattern for the commands with which its work begins
        self.child = cluster.terminal.start(call)

    def stop(self) -> bool:
        """Returns whether the call is stopped. Otherwise it has ended."""
        self.child.send_signal(signal.SIGSTOP)
        if self.child.returncode is None:
            os.waitid(os.P_PID, self.child.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        return self.child.poll() is None

    def resume(self) -> None:
        self.child.send_signal(signal.SIGCONT)

    def take_turn(self) -> None:
        """Lets the call run while the servers are stopped, so that it gets no further than one request to each."""
        nodes = self.cluster.list_counted()
        for node in nodes:
            node.process.send_signal(signal.SIGSTOP)
        self.resume()
        time.sleep(0.004)
        self.stop()
        for node in nodes:
            node.process.send_signal(signal.SIGCONT)
        for node in nodes:
            self.cluster.ask(node, "PING")  # it has run the requests of the turn when it replies

    def stop_at(self, moment: Moment) -> bool:
        """Lets the call run in short turns, and leaves it stopped at the moment. Returns False if it has ended before."""
        (commands, count), end = moment, time.monotonic() + LIMIT
        previous = self.counts
        os.nice(-10)  # of this thread, so that a turn ends on time on a busy machine
        try:
            while self.stop() and time.monotonic() < end:
                counts = self.cluster.count_commands()
                if count_growth(self.counts, counts, commands) >= count:
                    break
                previous = counts
                self.take_turn()
            else:
                return False
        finally:
            os.nice(10)
        time.sleep(0.2)  # for the commands that are on their way
        counts, self.work = self.cluster.count_commands(), commands.removeprefix(f"{CHECK}|")
        own_reads = 2 * len(self.cluster.list_counted())
        has_read = count_growth(previous, counts, READS) > own_reads
        self.record["has_begun"] = count_growth(self.counts, counts, self.work) > 0
        self.note_progress(can_have_read=has_read or count_growth(self.counts, previous, self.work) > 0)
        return True

    def note_progress(self, can_have_read: bool) -> None:
        """Records whether the stopped call may have read its result already."""
        shortfalls = self.goal.list_shortfalls() if can_have_read else ["it has read nothing since it began its work"]
        self.record["may_have_read"] = not shortfalls
        self.cluster.terminal.note(f"      stopped: {', '.join(shortfalls) or 'the result is there'}")

    def run_for(self, seconds: float) -> bool:
        """Lets the call go on, and stops it again. Returns False if it has ended."""
        self.resume()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.child.wait(seconds)
        return self.stop()

    def finish(self, seconds: float = LIMIT) -> Json:
        """Lets the call end, and reads its result. A link or a role may take a few seconds to show."""
        if "status" not in self.record:
            counts = self.cluster.count_commands() if self.work else {}
            self.resume()
            status, output = self.cluster.terminal.finish(self.child, seconds)
            if status and self.work:
                self.record["has_begun"] |= count_growth(counts, self.cluster.count_commands(), self.work) > 0
            has_result = status != 0 or within(3, lambda: not self.goal.list_shortfalls())
            self.record |= dict(status=status, output=output, shortfalls=[] if has_result else self.goal.list_shortfalls())
        return self.record
