# SPDX-License-Identifier: Apache-2.0
"""Plants a seeded sample of one-line changes in step files, one at a time, and runs the unit tests that
reach each. Prints those that no test notices. The work tree is not changed. See docs/internals/tests/mutation.md."""
import argparse
import collections
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from tests.mutation import changes
from tests.mutation.changes import Change
from tests.runner import builds

BUILD = builds.BUILD / "mutation"
LOGS = BUILD / "logs"  # For each change, the output of the last test that ran with it.
# Where a wrong decision loses data or lets someone in.
DEFAULT_PATHS = ["store", "agent/node/fencing", "ctrl/node/fencing*", "master/failover", "master/backup",
                 "api/server/login", "api/server/auth", "api/server/fairness", "agent/storage/replicated",
                 "ctrl/volume/replicated*", "ctrl/helm", "ctrl/gateway", "master/upgrade", "master/rollout"]
CPU_LIMIT_S = 20  # Of one test. A limit of wall time would take a busy machine for a noticed change.


class Test(NamedTuple):
    program: str
    name: str
    reached: int  # How many changes of the sample it reaches.


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/mutate", description=__doc__)
    add = parser.add_argument
    add("paths", nargs="*", metavar="PATH", default=DEFAULT_PATHS,
        help=f"files or directories (default: {' '.join(DEFAULT_PATHS)})")
    add("--seed", type=int, default=1, help="of the sample (default 1)")
    add("--count", type=int, default=300, help="its size (default 300)")
    add("--only", nargs="+", metavar="NAME", help="try only these changes of the sample")
    add("--programs", nargs="+", metavar="TEXT", default=[""], help="only test programs with such a path")
    add("--tests", type=int, default=30, help="run at most so many for each change (default 30)")
    add("--percent", type=int, default=95, help="fail if fewer are noticed (default 95)")
    add("--list", action="store_true", help="print the sample and run nothing")
    return parser.parse_args()


def step_files(patterns: list[str]) -> dict[str, str]:
    found = {}
    for pattern in patterns:
        files = [f for p in Path().glob(os.path.relpath(pattern) + "/**" * os.path.isdir(pattern))
                 for f in (p.glob("*.c") if p.is_dir() else [p])]
        texts = {str(f): f.read_text() for f in files if f.suffix == ".c" and f.parts[0] not in ("build", "tests")}
        steps = {path: text for path, text in texts.items() if changes.is_step_file(text)}
        if not steps:
            sys.exit(f"tests/mutate: '{pattern}' has no step file")
        found.update(steps)
    return found


def write_copies(texts: dict[str, str], sample: list[Change]) -> None:
    """make prefers a source in the build directory to the one in the tree."""
    wanted = {path: changes.plant(texts[path], [c for c in sample if c.path == path])
              for path in {c.path for c in sample}}
    index = BUILD / "planted-files"
    every = sorted({*wanted, *(index.read_text().split() if index.exists() else [])})
    BUILD.mkdir(parents=True, exist_ok=True)
    index.write_text("\n".join(every))
    for path in every:
        copy = BUILD / path
        if (copy.read_text() if copy.exists() else None) == wanted.get(path):
            continue
        for stale in [*copy.parent.glob(f"*-{copy.stem}.o"), copy.with_suffix(".o"), copy]:
            stale.unlink(missing_ok=True)
        if path in wanted:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(wanted[path])


def build(programs: list[str]) -> None:
    with open(BUILD / "build.log", "w") as log:
        for job in builds.test_programs(BUILD.name, programs):
            if subprocess.run(job.command, cwd=BUILD, stdout=log, stderr=log).returncode != 0:
                sys.exit(f"tests/mutate: the build has failed, see {log.name}")


def passes(program: str, text: str, log: Path, **environment: str) -> bool:
    environment["ASAN_OPTIONS"] = "hard_rss_limit_mb=2048"
    command = ["prlimit", f"--cpu={CPU_LIMIT_S}", "--core=0", program, "--seed", "1", "--filter", text]
    log.write_text("")
    with open(log, "a") as out:
        status = subprocess.run(command, cwd=BUILD, stdout=out, stderr=out, env=os.environ | environment).returncode
    if (b"FAIL " if status else b"PASS ") not in log.read_bytes():
        sys.exit(f"tests/mutate: {program} has printed no result, see {log}")
    return status == 0


def record_reach(program: str) -> list[str]:
    """The output of all tests without a change. A test's result line follows what the test has reached."""
    log, draft = BUILD / f"{program}.reached", BUILD / f"{program}.log"
    if b"PLANTED_LOG" not in (BUILD / program).read_bytes():
        return []
    if not log.exists() or log.stat().st_mtime < (BUILD / program).stat().st_mtime:
        if not passes(program, "", draft, PLANTED_LOG=str(draft)):
            sys.exit(f"tests/mutate: a test fails without any change, see {draft}")
        draft.rename(log)
    return log.read_text(errors="replace").splitlines()


def find_reaching_tests(pool: ThreadPoolExecutor, programs: list[str]) -> dict[str, list[Test]]:
    """By the name of a change."""
    tests = collections.defaultdict(list)
    for program, lines in zip(programs, pool.map(record_reach, programs)):
        reached = set()
        for word, _, rest in (line.partition(" ") for line in lines):
            if word == "REACHED":
                reached.add(rest)
            elif word == "PASS":
                for name in reached:
                    tests[name].append(Test(program, rest, len(reached)))
                reached = set()
    return tests


def try_change(change: Change, tests: list[Test], limit: int) -> str:
    words = set(Path(change.path).stem.split("_"))

    def order(test: Test) -> tuple[int, int]:  # First those named like the file, then narrow and so quick ones.
        return -sum(word in test.name.partition(".")[0] for word in words), test.reached

    for test in sorted(tests, key=order)[:limit]:
        if not passes(test.program, test.name, LOGS / change.name, PLANTED=change.name):
            return "noticed"
    return "missed" if tests else "unreached"


def main() -> int:
    options = parse_options()
    texts = step_files(options.paths)
    sample = changes.sample([c for path in texts for c in changes.possible(path, texts[path])],
                            options.seed, options.count)
    if unknown := set(options.only or []) - {c.name for c in sample}:
        sys.exit(f"tests/mutate: not in this sample: {' '.join(sorted(unknown))}")
    if options.list:
        print("\n".join(f"{c.name} {c}" for c in sample))
        return 0
    if not (builds.BUILD / "release/Makefile").exists():
        sys.exit("tests/mutate: run ./runtests --quick first, which installs and configures")
    programs = [p for p in builds.programs("print-check-programs")
                if p.startswith("tests/unit/") and any(text in p for text in options.programs)]
    if not programs:
        sys.exit(f"tests/mutate: no test program has such a path: {' '.join(options.programs)}")
    write_copies(texts, sample)
    build(programs)
    equivalent = {line.partition(" ")[0] for line in Path("tests/mutation/equivalent").read_text().splitlines()}
    chosen = [c for c in sample if (c.name in options.only if options.only else c.name not in equivalent)]
    counts = collections.Counter(equivalent=0 if options.only else len(sample) - len(chosen))
    LOGS.mkdir(exist_ok=True)
    with ThreadPoolExecutor(builds.CORES) as pool:
        tests = find_reaching_tests(pool, programs)
        results = pool.map(lambda c: try_change(c, tests[c.name], options.tests), chosen)
        for change, result in zip(chosen, results):
            counts[result] += 1
            if result != "noticed":
                print(result, change.name, change, flush=True)
    total = counts.total() - counts["equivalent"]
    print(f"{counts['noticed']} of {total} noticed ({counts['missed']} missed, {counts['unreached']} unreached);",
          f"{counts['equivalent']} more alter no behaviour")
    return 100 * counts["noticed"] < options.percent * total


sys.exit(main())
