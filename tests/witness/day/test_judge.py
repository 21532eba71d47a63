"""Tests the judge and the report with a made-up record. They need no servers."""

import unittest

from day import judge, report
from day.record import Record
from lab import Json

WORK_START, WORK_END, END = 100, 150, 300


def build_notification(name: str, is_waiting: bool = False) -> Json:
    return dict(at=200, labels=dict(alertname=name), annotations={}, receiver="ticket", status="firing", is_waiting=is_waiting)


def build_silent_day(written_per_second: int = 100) -> Record:
    times = range(0, END, 5)
    counters = dict(node="a", repl_backlog_size=1000, keyspace_hits=0, keyspace_misses=0)
    return Record(
        events=[
            dict(event="start", at=0),
            dict(event="rolling restart", since=WORK_START, at=WORK_END, is_work=True),
            dict(event="end", at=END),
        ],
        polls=[dict(at=at, verdict="ok", findings=[], notes=[], incidents=[]) for at in times],
        alerts=[dict(at=at, due=[], firing=[]) for at in times],
        notifications=[build_notification(judge.TEST_ALERT)],
        requests=[
            dict(at=at, application=name, results=dict(ok=100, expected=1))
            for at in times
            for name in judge.SERVICES + judge.JOBS
        ],
        primaries=[dict(counters, at=at, evicted_keys=at, master_repl_offset=at * written_per_second) for at in times],
    )


def add_finding(day: Record, at: int, severity: str, check: str = "node_slow", **evidence: object) -> Record:
    finding = dict(check=check, severity=severity, subject={}, summary="Text.", evidence=evidence)
    day.polls[at // 5].update(verdict=severity, findings=[finding])
    return day


class JudgeTest(unittest.TestCase):
    def expect(self, day: Record, result: str) -> None:
        verdict = judge.judge_day(day)
        self.assertEqual(verdict.result, result, "\n".join(report.describe_day(day, verdict)))

    def test_day_with_only_a_p3_finding_is_silent(self) -> None:
        self.expect(add_finding(build_silent_day(), 50, "P3"), "SILENT")

    def test_one_urgent_or_unknown_verdict_is_noise_only_outside_planned_work(self) -> None:
        settled = WORK_END + judge.SETTLE_SECONDS
        for verdict in "P1", "P2", "unknown":
            for at, result in (WORK_START - 5, "NOISY"), (WORK_START, "SILENT"), (settled, "SILENT"), (settled + 5, "NOISY"):
                self.expect(add_finding(build_silent_day(), at, verdict), result)

    def test_incident_is_noise(self) -> None:
        day = build_silent_day()
        day.polls[WORK_END // 5]["incidents"] = ["P2"]
        self.expect(day, "NOISY")

    def test_urgent_alert_is_noise_also_during_planned_work(self) -> None:
        for priority, result in ("P1", "NOISY"), ("P2", "NOISY"), ("P3", "SILENT"):
            labels = dict(priority=priority, check="node_slow", alertname="RedisClusterNodeSlow")
            for key, alert in ("due", labels), ("firing", dict(labels=labels)):
                day = build_silent_day()
                day.alerts[WORK_END // 5][key] = [alert]
                self.expect(day, result)

    def test_notification_is_noise_also_if_it_still_waits(self) -> None:
        for is_waiting in False, True:
            day = add_finding(build_silent_day(), 50, "P3", "config_risky", settings={"repl-backlog-size": {}})
            day.notifications.append(build_notification("RedisClusterFailoverHappened", is_waiting))
            self.expect(day, "NOISY")

    def test_advice_is_true_only_if_it_is_about_a_backlog_that_is_too_small(self) -> None:
        for settings, written_per_second, result in [
            (["repl-backlog-size"], 100, "SILENT"),
            (["repl-backlog-size"], 10, "NOISY"),
            (["repl-backlog-size", "client-output-buffer-limit"], 100, "NOISY"),
        ]:
            day = add_finding(build_silent_day(written_per_second), 50, "P3", "config_risky", settings=dict.fromkeys(settings))
            day.notifications.append(build_notification("RedisClusterConfigRisky"))
            self.expect(day, result)

    def test_exporter_that_stops_polling_is_not_silent(self) -> None:
        day = build_silent_day()
        del day.polls[-10:]
        self.expect(day, "NOISY")

    def test_day_is_void_if_requests_fail(self) -> None:
        for at, failed, result in (50, 10, "VOID"), (WORK_END, 10, "SILENT"), (WORK_END, 100, "VOID"):
            day = build_silent_day()
            day.requests.append(dict(at=at, application="api", results={"Error: timeout": failed}))
            self.expect(day, result)

    def test_day_is_void_if_a_part_of_the_record_is_missing(self) -> None:
        for name in "events", "alerts", "notifications", "requests", "primaries":
            day = build_silent_day()
            getattr(day, name).clear()
            self.expect(day, "VOID")

    def test_report_counts_each_opening_of_a_finding(self) -> None:
        day = build_silent_day()
        for at in 10, 20, 25, WORK_START, END - 5:
            add_finding(day, at, "P3")
        self.assertEqual(
            next(iter(report.describe_periods(day, report.sample_polls(day)))),
            "  P3 node_slow: opened 4 (3 outside planned work), closed 3, open for 0 to 10 s, 20 s in total, "
            "at 0:10 0:20 1:40 4:55",
        )
