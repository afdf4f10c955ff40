# SPDX-License-Identifier: Apache-2.0
"""One queue of jobs: whenever a place is free, the most urgent job that may run starts."""
import functools
import math
import os
import signal
import time
from dataclasses import dataclass

from tests.runner import process
from tests.runner.job import Ending, Job, Kind, Pool
from tests.runner.report import Report


def by_urgency(jobs: list[Job]) -> list[Job]:
    """By priority, then longest first. To a job's time counts that of the jobs which must follow it:
    those that need it, and those that use the same resource."""

    @functools.cache
    def span(index: int) -> float:
        job = jobs[index]
        rivals = sum(j.expected_s for j in jobs if j is not job and j.exclusive & job.exclusive)
        later = [span(i) for i, j in enumerate(jobs) if job.name in j.after]
        return job.expected_s + rivals + max(later, default=0)

    return [jobs[i] for i in sorted(range(len(jobs)), key=lambda i: (-jobs[i].priority, -span(i)))]


def fits(job: Job, running: list[Job], places: dict[Pool, int]) -> bool:
    if job.pool is Pool.ALONE or any(j.pool is Pool.ALONE for j in running):
        return not running
    if any(j.exclusive & job.exclusive for j in running):
        return False
    return sum(j.pool is job.pool for j in running) < places[job.pool]


def lacks_cores(job: Job, running: list[Job], cores: float) -> bool:
    return bool(running) and job.cores + sum(j.cores for j in running) > cores


@dataclass
class Run:
    job: Job
    begin: float
    deadline: float
    timed_out: bool = False


class Interrupted(Exception):
    """By a signal; all jobs have ended."""


class Scheduler:
    def __init__(
        self, report: Report, places: dict[Pool, int], total_s: float = math.inf,
        grace_s: float = 60, cores: float = math.inf,
    ) -> None:
        self.report = report
        self.places = places
        self.deadline = time.monotonic() + total_s
        self.grace_s = grace_s
        self.cores = cores
        self.planned_end = math.inf  # A test that would end later is left out, which is no failure.
        self.reserved = math.inf  # From this time on, the cores are kept for a more urgent job.
        self.runs: dict[int, Run] = {}  # By process id.
        self.usable: dict[str, bool] = {}  # Of ended jobs: whether those that need them can run.

    def run(self, jobs: list[Job]) -> None:
        waiting = by_urgency(jobs)
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, process.SIGNALS)
        try:
            while waiting or self.runs:
                count = len(waiting)
                self.reserved = math.inf
                waiting = [job for job in waiting if not self.take(job)]
                if self.runs:
                    self.wait()
                    self.report.progress([run.job for run in self.runs.values()], len(waiting))
                elif len(waiting) == count:
                    raise ValueError(f"{waiting[0].name} needs a job that never runs")
        finally:
            self.stop_all()
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    def take(self, job: Job) -> bool:
        """Starts the job or gives it up; False if it has to wait."""
        if any(name not in self.usable for name in job.after):
            return False
        now = time.monotonic()
        broken = [name for name in job.after if not self.usable[name]]
        if broken or now >= self.deadline:
            why = f"{broken[0]} has failed" if broken else "the time for all tests is over"
            self.report.fail(f"{job.name}: not run, {why}")
            self.usable[job.name] = False
            return True
        if job.kind is Kind.TEST and now + job.expected_s > self.planned_end:
            return True
        if not self.admits(job, now):
            return False
        self.report.started(job)
        pid = process.start(job, self.report.log_of(job), self.grace_s)
        self.runs[pid] = Run(job, now, min(now + job.limit_s, self.deadline))
        return True

    def admits(self, job: Job, now: float) -> bool:
        """With a planned end, smaller jobs must not delay one that waits for cores, or it gets no turn."""
        running = [run.job for run in self.runs.values()]
        if any(j.exclusive & job.exclusive for j in running):
            return False
        if lacks_cores(job, running, self.cores):
            if self.planned_end < math.inf:
                self.reserved = max(run.begin + run.job.expected_s for run in self.runs.values())
            return False
        return now + job.expected_s <= self.reserved and fits(job, running, self.places)

    def wait(self) -> None:
        received = signal.sigtimedwait(process.SIGNALS, 0.5)
        now = time.monotonic()
        if received and received.si_signo in process.STOP_SIGNALS:
            for run in self.runs.values():
                self.report.interrupted(run.job, now - run.begin)
            raise Interrupted()
        for pid, run in list(self.runs.items()):
            ended, status, usage = os.wait4(pid, os.WNOHANG)
            if ended:
                del self.runs[pid]
                code = os.waitstatus_to_exitcode(status)
                cpu_seconds = usage.ru_utime + usage.ru_stime
                ending = Ending(code, run.timed_out, now - run.begin, cpu_seconds)
                self.usable[run.job.name] = self.report.ended(run.job, ending) or run.job.is_partial
            elif now >= run.deadline and not run.timed_out:
                run.timed_out = True
                os.kill(pid, signal.SIGTERM)

    def stop_all(self) -> None:
        for pid in self.runs:
            os.kill(pid, signal.SIGTERM)
        for pid in self.runs:
            os.waitpid(pid, 0)
        self.runs.clear()
