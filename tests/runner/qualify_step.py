# SPDX-License-Identifier: Apache-2.0
"""Which tests a qualification still has to run, and in which order.

`history` has the candidate and its ancestors, newest first.
"""
import collections

from tests.runner.job import Job
from tests.runner.results import Outcome, Row, Table


def is_due(row: Row, candidate: str) -> bool:
    return row.commit != candidate or not row.is_complete


def age(row: Row, history: list[str]) -> int:
    """In commits. A test without a pass is older than all, unless the candidate has had an attempt."""
    if row.commit == history[0]:
        return 0
    if row.outcome is Outcome.PASS and row.commit in history:
        return history.index(row.commit)
    return len(history)


def within(jobs: list[Job], seconds: float, cores: int) -> list[Job]:
    """The first of these jobs that are expected to fit into the time together."""
    chosen = []
    core_seconds = 0.0
    booked: dict[str, float] = collections.defaultdict(float)  # Seconds of each exclusive resource.
    for job in jobs:
        start = max((booked[resource] for resource in job.exclusive), default=0)
        cost = job.expected_s * job.cores
        if start + job.expected_s > seconds or core_seconds + cost > seconds * cores:
            continue
        chosen.append(job)
        core_seconds += cost
        for resource in job.exclusive:
            booked[resource] += job.expected_s
    return chosen


def qualifies(table: Table, candidate: str) -> bool:
    return all(row.outcome is Outcome.PASS and row.commit == candidate for row in table.values())


def summary(table: Table, candidate: str) -> list[str]:
    faults = (Outcome.FLAKY, Outcome.FAIL, Outcome.SKIP)
    lines = [f"{row.outcome}: {name} ({row.commit})" for name, row in table.items() if row.outcome in faults]
    counts = collections.Counter(row.outcome for row in table.values())
    older = sum(row.outcome is Outcome.PASS and row.commit != candidate for row in table.values())
    verdict = "qualified" if qualifies(table, candidate) else "not qualified"
    return [
        *sorted(lines),
        f"{candidate} is {verdict}. Of {len(table)} tests, {counts[Outcome.PASS] - older} passed with it and"
        f" {older} with another commit; {counts[Outcome.FLAKY]} flaky, {counts[Outcome.FAIL]} failed,"
        f" {counts[Outcome.SKIP]} skipped, {counts[Outcome.NONE]} never run",
    ]
