# SPDX-License-Identifier: Apache-2.0
"""Turns the log and the ending of each job into result lines, and counts them."""
import collections
import itertools
import re
import time
from collections.abc import Callable
from pathlib import Path

from tests.runner.job import Ending, Job, Kind

SKIPPED = 77  # Exit status of a script that lacks something.
SILENCE_S = 20  # After that time without output, the progress is shown.
RESULT = re.compile(r"(PASS|FAIL|SKIP) (.*)")
Result = tuple[str, str]  # PASS, FAIL or SKIP, and the rest of the line.


def printed_results(job: Job, lines: list[str]) -> list[Result]:
    if job.kind is not Kind.TEST:
        return []
    matches = (RESULT.fullmatch(line) for line in lines)
    return [(m[1], f"{job.name} {m[2].removeprefix(job.name + '.')}") for m in matches if m]


def fault(job: Job, ending: Ending, verdicts: set[str]) -> str | None:
    """What is wrong beyond the results that the job has printed."""
    if ending.timed_out:
        return f"not done after {ending.seconds:.0f} s"
    if ending.status > 128:
        return f"killed by signal {ending.status - 128}"
    if "FAIL" in verdicts or (ending.status == SKIPPED and "SKIP" in verdicts):
        return None
    if ending.status != 0:
        return f"exit status {ending.status}"
    if job.kind is Kind.TEST and not verdicts and not job.may_be_empty:
        return "printed no test"
    return None


def judge(job: Job, ending: Ending, lines: list[str]) -> list[Result]:
    results = printed_results(job, lines)
    if why := fault(job, ending, {verdict for verdict, _ in results}):
        results.append(("FAIL", f"{job.name}: {why}"))
    elif job.kind is Kind.BUILD:
        # Of the files that were compiled in this run.
        warning = next((line for line in lines if "warning:" in line), None)
        name = f"{job.name} has_no_warnings"
        results.append(("FAIL", f"{name}: {warning}") if warning else ("PASS", name))
    return results


def own_output(lines: list[str]) -> list[str]:
    """The end of it, without results. Afterwards scripts print daemons' logs below "--- X.log"."""
    own = itertools.takewhile(lambda line: not re.fullmatch(r"--- \S*log", line), lines)
    return [line[:200] for line in own if not RESULT.fullmatch(line)][-12:]


def state_of(job: Job, lines: list[str]) -> str:
    if job.kind is Kind.BUILD:
        return f"{job.name} ({sum(line.startswith('  CC  ') for line in lines)} files compiled)"
    if job.kind is Kind.STEP:
        return f"{job.name} ({lines[-1].strip()[:80]})"
    return job.name


class Report:
    def __init__(self, logs: Path) -> None:
        self.logs = logs
        self.begin = time.monotonic()
        self.last_output = self.begin
        self.counts: collections.Counter[str] = collections.Counter()
        self.tests = 0  # Results of tests, as opposed to those of builds.
        self.repeated: list[str] = []  # At the end.
        self.causes: dict[str, list[str]] = {}  # By failed job, since CI may keep only the end.
        self.endings: dict[str, Ending] = {}
        self.on_result: Callable[[Job, set[str], Ending], None] | None = None  # With the verdicts.

    def log_of(self, job: Job) -> Path:
        return self.logs / (job.name.replace("/", "-") + ".log")

    def lines_of(self, job: Job) -> list[str]:
        log = self.log_of(job)
        text = log.read_bytes().decode(errors="replace") if log.exists() else ""
        return text.removesuffix("\n").split("\n")

    def say(self, text: str) -> None:
        self.last_output = time.monotonic()
        print(f"== {text} (at {self.last_output - self.begin:.0f} s)", flush=True)

    def progress(self, running: list[Job], waiting: int) -> None:
        if running and time.monotonic() - self.last_output >= SILENCE_S:
            states = ", ".join(state_of(job, self.lines_of(job)) for job in running)
            self.say(f"{len(self.endings)} jobs are done, {waiting} wait; running: {states}")

    def add(self, verdict: str, text: str) -> None:
        print(verdict, text, flush=True)
        self.counts[verdict] += 1
        if verdict != "PASS":
            self.repeated.append(f"{'failed' if verdict == 'FAIL' else 'skipped'}: {text}")

    def fail(self, text: str) -> None:
        self.add("FAIL", text)

    def started(self, job: Job) -> None:
        if job.kind is not Kind.TEST or job.expected_s > 120:
            self.say(f"{job.name} begins")

    def ended(self, job: Job, ending: Ending) -> bool:
        """Returns whether the job has done its work; a build with a warning has."""
        log = self.log_of(job)
        lines = self.lines_of(job)
        results = judge(job, ending, lines)
        for verdict, text in results:
            self.add(verdict, text)
        if job.kind is Kind.TEST or job.name.startswith("long/"):  # A build there is a test too.
            self.tests += len(results)
        if any(verdict == "FAIL" for verdict, _ in results):
            print(f"  the end of {log}:", *(f"  | {line}" for line in lines[-25:]), sep="\n")
            self.causes[job.name] = own_output(lines)
        times = f"{ending.seconds:.0f} s, {ending.cpu_seconds:.0f} s of CPU"
        with log.open("a") as file:
            print(f"# {times}", file=file)
        self.say(f"{job.name}: {times}")
        self.endings[job.name] = ending
        if self.on_result:
            self.on_result(job, {verdict for verdict, _ in results}, ending)
        return ending.status == 0 and not ending.timed_out

    def finish(self) -> int:
        """Prints the summary and returns the exit status."""
        if not self.tests and not self.counts["FAIL"]:
            self.fail("runtests: no test has run")
        by_cpu = sorted(self.endings.items(), key=lambda item: -item[1].cpu_seconds)
        table = [f"{e.seconds:5.0f} {e.cpu_seconds:5.0f} {name}\n" for name, e in by_cpu]
        with (self.logs / "times").open("a") as file:
            file.writelines(["# seconds, seconds of CPU, job\n", *table])
        total = sum(ending.cpu_seconds for ending in self.endings.values())
        self.say(f"done, {total:.0f} s of CPU, logs in {self.logs}")
        print("most CPU:", ", ".join(f"{name} {e.cpu_seconds:.0f} s" for name, e in by_cpu[:12]))
        for name, lines in self.causes.items():
            for line in lines:
                print(f"  {name} | {line}")
        for line in sorted(self.repeated, reverse=True):
            print(line)
        passed, failed, skipped = (self.counts[verdict] for verdict in ("PASS", "FAIL", "SKIP"))
        print(f"{passed} passed, {failed} failed, {skipped} skipped", flush=True)
        return 1 if failed else 0
