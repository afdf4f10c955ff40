# SPDX-License-Identifier: Apache-2.0
"""./runtests --qualify: runs the tests that lack a result for this commit, and records each."""
import math
import os
import shutil
import subprocess
import time
from pathlib import Path

from tests.runner import catalog, qualify_step, results
from tests.runner.job import Ending, Job
from tests.runner.results import Outcome, Row
from tests.runner.scheduler import Scheduler

COMMIT_DIGITS = 10
FAILED_LOGS = "build/failed-logs"  # Any other run empties build/test-logs.
# With these variables, scripts test less, or other programs than those of the commit.
NARROWING = """BACK_END CASES CHANGES CLIENTS DURATION EXPECTS_CRASHES FAULTS FENCING_SEEDS ITEMS LIFETIMES MODE
OCI_RUNTIME ODDITIES ONLY RELEASE REPLICATED_SEEDS SANITIZED SEED STORIES STRIDE WHAT WRITES""".split()


class Unfit(Exception):
    """Results would not be those of the commit that the table names."""


def git_lines(tree: Path, *arguments: str) -> list[str]:
    """About all files but the released table, so that its commit makes no new candidate."""
    command = ["git", "--no-optional-locks", "-C", str(tree), *arguments, "--", ".", f":!{results.RELEASED_PATH}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Unfit(f"--qualify needs a clone: {done.stderr.strip()}")
    return done.stdout.splitlines()


def history_of(tree: Path) -> list[str]:
    return [name[:COMMIT_DIGITS] for name in git_lines(tree, "rev-list", "HEAD")]


def candidate_of(tree: Path) -> str:
    if changes := git_lines(tree, "status", "--porcelain", "--untracked-files=normal"):
        raise Unfit(f"--qualify tests a commit, but {changes[0][3:]} is not committed")
    return git_lines(tree, "rev-list", "--max-count=1", "HEAD")[0][:COMMIT_DIGITS]


def check_conditions(tree: Path) -> None:
    candidate_of(tree)
    if git_lines(tree, "rev-parse", "--is-shallow-repository")[0] == "true":
        raise Unfit("--qualify needs the earlier commits: run git fetch --unshallow")
    if names := [name for name in NARROWING if name in os.environ]:
        raise Unfit(f"--qualify runs the tests unchanged: unset {' '.join(names)}")


class Qualification:
    def __init__(self, tree: Path, all_tests: list[catalog.Test], scheduler: Scheduler) -> None:
        self.tree = tree
        self.scheduler = scheduler
        self.history = history_of(tree)
        self.candidate = self.history[0]
        stored = results.latest(tree)
        self.table = {test.job.name: stored.get(test.job.name, Row()) for test in all_tests}

    def age_of(self, test: catalog.Test) -> int:
        return qualify_step.age(self.table[test.job.name], self.history)

    def due(self, tests: list[catalog.Test]) -> list[catalog.Test]:
        """The most out of date first."""
        found = [test for test in tests if qualify_step.is_due(self.table[test.job.name], self.candidate)]
        return sorted(found, key=self.age_of, reverse=True)

    def within(self, tests: list[catalog.Test], seconds: float) -> list[catalog.Test]:
        jobs = qualify_step.within([test.job for test in tests], seconds, catalog.CORES)
        names = {job.name for job in jobs}
        return [test for test in tests if test.job.name in names]

    def record(self, job: Job, verdicts: set[str], ending: Ending) -> None:
        if job.name not in self.table:
            return
        # A failure counts in any case, since the failing test itself may have left a file.
        if "FAIL" not in verdicts and candidate_of(self.tree) != self.candidate:
            raise Unfit(f"the tree has left commit {self.candidate} during the run")
        row = results.after_run(self.table[job.name], self.candidate, verdicts, ending)
        self.table[job.name] = row
        results.write(self.tree / results.PATH, self.table)
        if "FAIL" in verdicts:
            log = self.scheduler.report.log_of(job)
            (self.tree / FAILED_LOGS).mkdir(parents=True, exist_ok=True)
            shutil.copy(log, self.tree / FAILED_LOGS / f"{log.stem}-{row.commit}-{row.attempts}.log")

    def run_round(self, tests: list[catalog.Test], seconds: float) -> float:
        """Returns the seconds that are left. Builds do not count, or long tests would never get a turn."""
        if seconds < math.inf:
            for test in tests:
                test.job.priority = self.age_of(test)
        *preparations, jobs = catalog.phases_of(tests)
        for steps in preparations:
            self.scheduler.run(steps)
        self.scheduler.planned_end = time.monotonic() + seconds
        self.scheduler.run(jobs)
        return self.scheduler.planned_end - time.monotonic()

    def run(self, tests: list[catalog.Test], seconds: float) -> int:
        """Gives each due test one attempt, as far as the time allows. Returns the exit status."""
        report = self.scheduler.report
        report.on_result = self.record
        waiting = self.due(tests)
        if too_long := sum(test.job.expected_s >= seconds for test in waiting):
            report.say(f"{too_long} due tests need more minutes")
        # In rounds, so that nothing is built for tests that get no turn.
        while chosen := self.within(waiting, seconds):
            waiting = [test for test in waiting if test not in chosen]
            seconds = self.run_round(chosen, seconds)
        if report.tests or report.counts["FAIL"]:
            report.finish()
        results.write(self.tree / results.PATH, self.table)
        print(*qualify_step.summary(self.table, self.candidate), sep="\n")
        rows = [self.table[test.job.name] for test in tests]
        has_faults = any(row.commit == self.candidate and row.outcome is not Outcome.PASS for row in rows)
        return 1 if has_faults or report.counts["FAIL"] else 0
