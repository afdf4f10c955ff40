# SPDX-License-Identifier: Apache-2.0
"""Installs what the tests need, builds, and runs them. Run it as root: the end-to-end tests make
network namespaces. Without arguments it runs the basic tests: all unit tests, the simulations, and
scripts for each module, for failover and for gRPC.

Each test prints "PASS name", "FAIL name: why" or "SKIP name: why". The last line counts them, and
the exit status is 1 if one has failed. Logs are in build/test-logs. See docs/internals/tests/testing.md.
"""
import argparse
import contextlib
import fcntl
import math
import os
import shutil
import sys

from tests.runner import builds, catalog, estimates, qualify_io, results, selection
from tests.runner.builds import BUILD, CORES, TREE
from tests.runner.job import Pool
from tests.runner.report import Report
from tests.runner.scheduler import Interrupted, Scheduler
from tests.runner.selection import Extent

TOTAL_S = 4800  # Without long tests: a result is printed even if many tests hang.
EXAMPLES = """examples:
  ./runtests store agent/network     the tests of these directories
  ./runtests e2e/api/watches         one script
  ./runtests --long --list           the names of all jobs
  ./runtests long/sim/store/3        one part of --long
  ./runtests --qualify --minutes 30  the tests whose results are the oldest

CONFIGURE_OPTIONS has further options of configure for build/release.
"""


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "./runtests", description=__doc__, epilog=EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("names", nargs="*", metavar="NAME", help="a directory of sources or tests, or of job names")
    extents = parser.add_mutually_exclusive_group()
    for extent, text in [
        (Extent.QUICK, "rules of the tree, unit tests with sanitizers and a few scripts"),
        (Extent.ALL, "also linters, sanitizers and the other scripts, as in continuous integration"),
        (Extent.REST, "--all without the basic tests, whose logs stay"),
        (Extent.LONG, "--all and the long tests, which take hours"),
    ]:
        extents.add_argument(f"--{extent.name.lower()}", dest="extent", action="store_const", const=extent, help=text)
    extents.add_argument("--qualify", action="store_true",
                         help=f"the tests of --long that lack a result for this commit in {results.PATH}")
    add("--minutes", type=positive, default=math.inf, metavar="N",
        help="with --qualify: start only tests that are expected to end in this time")
    add("--filter", default="", metavar="TEXT", help="only jobs and unit tests with such a name")
    add("--coverage", action="store_true", help="count the lines and branches that the tests execute")
    add("--list", action="store_true", help="print the names of the selected jobs and run none")
    add("--scripts", type=positive, default=min(2 * CORES + 1, 12), metavar="N",
        help="end-to-end scripts at the same time (here: %(default)s)")
    options = parser.parse_intermixed_args()
    if options.qualify and (options.filter or options.coverage):
        parser.error("--qualify takes neither --filter nor --coverage")
    if options.minutes < math.inf and not options.qualify:
        parser.error("--minutes needs --qualify")
    if options.qualify:
        options.extent = Extent.LONG
    if not options.extent:
        options.extent = Extent.ALL if options.names or options.filter or options.coverage else Extent.BASIC
    return options


def package_options(options: argparse.Namespace, long: bool) -> list[str]:
    if options.list or options.extent is Extent.BASIC:
        return ["--basic-test"]
    return ["--test", "--long"] if long else ["--test"]


def set_environment(long: bool) -> None:
    tools = BUILD / "tools/bin"
    # Scripts get the Python that has Debian's packages. They start it thousands of times, and the
    # wrapper of a version manager takes eight times as long as Python itself.
    python = BUILD / "tools/python"
    python.mkdir(parents=True, exist_ok=True)
    with contextlib.suppress(FileExistsError):
        (python / "python3").symlink_to("/usr/bin/python3")
    os.environ.update(
        BUILD=str(BUILD / "release"), TOOLS=str(tools), LONG="yes" if long else "no",
        PATH=f"{tools}:{python}:{os.environ['PATH']}",
        # kubectl exits before garbage collection matters; this saves a quarter of its time.
        GOGC="off", GOMEMLIMIT="512MiB",
        # ccache then does not preprocess a file before the compiler does.
        CCACHE_DEPEND="1",
        # With --coverage, a process that cannot write its counts must not say so in its output.
        GCOV_ERROR_FILE=os.devnull,
        # LeakSanitizer of GCC 12 guesses the bounds of a loaded library's thread-local data from its
        # address, and crashes when the guess is wrong.
        LSAN_OPTIONS=f"intercept_tls_get_addr=0:{os.environ.get('LSAN_OPTIONS', '')}",
        # A stack trace for undefined behaviour, which is a trap in build/asan.
        ASAN_OPTIONS=f"handle_sigill=1:handle_sigtrap=1:{os.environ.get('ASAN_OPTIONS', '')}",
    )
    if not long:  # Idle threads of Go spin. Long tests have servers in Go, which need all cores.
        os.environ["GOMAXPROCS"] = "1"


def estimated(tests: list[catalog.Test]) -> list[catalog.Test]:
    table = results.latest(TREE)
    for test in tests:
        estimates.estimate(test.job, table, CORES)
    return tests


def print_names(tests: list[catalog.Test]) -> int:
    for test in tests:
        print(test.job.name)
    return 0


def qualify(options: argparse.Namespace, scheduler: Scheduler) -> int:
    all_tests = estimated(catalog.with_full_searches(catalog.all_tests()))
    tests = selection.select(all_tests, TREE, options.names, extent=Extent.LONG)
    qualification = qualify_io.Qualification(TREE, all_tests, scheduler)
    seconds = options.minutes * 60
    if options.list:
        return print_names(qualification.within(qualification.due(tests), seconds))
    return qualification.run(tests, seconds)


def run(options: argparse.Namespace, report: Report) -> int:
    long = options.extent is Extent.LONG or any(map(selection.names_long_tests, options.names))
    places = {Pool.WAITING: options.scripts, Pool.COMPUTING: CORES}
    scheduler = Scheduler(report, places, cores=CORES) if long else Scheduler(report, places, TOTAL_S)
    if options.qualify and not options.list:
        qualify_io.check_conditions(TREE)
    with contextlib.redirect_stdout(sys.stderr if options.list else sys.stdout):
        scheduler.run(builds.preparation(package_options(options, long)))
    if report.counts["FAIL"]:
        return report.finish()
    if options.qualify:
        return qualify(options, scheduler)
    tests = selection.select(estimated(catalog.all_tests()), TREE, options.names, options.filter, options.extent)
    if options.coverage:
        tests = catalog.with_coverage(tests)
    if options.list:
        return print_names(tests)
    for jobs in catalog.phases_of(tests) if long else [catalog.jobs_of(tests)]:
        scheduler.run(jobs)
    if options.coverage:
        scheduler.run([builds.coverage_report()])
    return report.finish()


def main() -> int:
    options = parse_arguments()
    set_environment(options.extent is Extent.LONG)
    with (BUILD / "runtests.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print("runtests: it runs already in this tree", file=sys.stderr)
            return 2
        if not (options.list or options.qualify or options.extent is Extent.REST):
            shutil.rmtree(catalog.LOGS, ignore_errors=True)
        catalog.LOGS.mkdir(exist_ok=True)
        try:
            return run(options, Report(catalog.LOGS))
        except selection.NoMatch as error:
            print(f"runtests: no test matches '{error}'; --list shows the names", file=sys.stderr)
            return 2
        except (qualify_io.Unfit, results.Damaged, OSError) as error:
            print(f"runtests: {error}", file=sys.stderr)
            return 2
        except (Interrupted, KeyboardInterrupt):
            print("runtests: interrupted", file=sys.stderr)
            return 130


if __name__ == "__main__":
    sys.exit(main())
