# SPDX-License-Identifier: Apache-2.0
"""All tests of the tree, and the jobs that run a selection of them."""
import fnmatch
import os
import platform
import re
from dataclasses import dataclass, field, replace
from pathlib import Path

from tests.runner import builds
from tests.runner.builds import BACKGROUND, BUILD, CORES, TREE
from tests.runner.job import LIMIT_S, Job, Pool

LOGS = BUILD / "test-logs"
SANITIZED = "long/sanitized/"
SIM = "tests/sim/sim"
CLUSTER = "tests/sim/cluster"
INSTALLED_PROGRAMS = "tripod tripod-fence tripod-pause"
# With the programs and files that scripts use beside them.
SCRIPT_PROGRAMS = f"{INSTALLED_PROGRAMS} $(filter-out $(fuzz_programs),$(EXTRA_PROGRAMS)) dist/tripod-master.service"
SCRIPT_LIMIT_S = 600
SCRIPT_CORES = 0.3  # Until it is measured.
MACHINE_SCRIPT_CORES = 1  # The same for a script that builds packages or boots machines.
SEARCH_S = 600
# Fuzz drivers for what arrives without credentials, and for the content of images.
EXPOSED_DRIVERS = "agent api dns edge image jwt layer login request wire".split()
EXPOSED_SEARCH_S = 3600
BASIC_SCRIPTS = re.findall(r"^[^#\n]+$", (TREE / "tests/runner/basic-scripts").read_text(), re.M)
# Of one unit test. At its low priority it may get less than a twentieth of a core while builds and
# scripts run, so the limit that suits a run by hand would end tests that do not hang.
UNIT_LIMIT_S = 900
# The source directories that scripts test, by the beginning of their path in tests/e2e. Without a
# row it is the directory of the same name.
SCRIPT_SUBJECTS = {
    "agent/runtimes": ["agent/runtime/cri", "agent/runtime", "agent/pod"],
    "agent/devices": ["agent/pod/devices", "agent/pod/cdi", "agent/pod/cpus"],
    "agent/container-streams": ["agent", "edge/port"],
    "agent/image": ["agent", "workers/image"],
    "agent/privileges": ["agent", "edge"],
    "net/cluster-dns": ["agent/network", "edge/dns"],
    "net/dns-settings": ["agent/network", "edge/dns"],
    "net/gateway": ["agent/network/ingress", "ctrl/gateway"],
    "net/ingress-authentication": ["agent/network/ingress", "edge"],
    "net/ingress": ["agent/network/ingress"],
    "net/standby": ["agent/edge", "agent/network", "edge"],
    "net/": ["agent/network"],
    "volume/": ["agent/storage/volume", "agent/storage/csi"],
    "install/": ["cli", "daemon", "health", "main.c", "lab", "workers"],
    "ctrl/resource-claims": ["sched"],
    "ctrl/scheduler": ["sched"],
    "ctrl/fencing": ["ctrl", "agent/node/fencing"],
}


@dataclass(eq=False)
class Test:
    job: Job
    subjects: list[str] = field(default_factory=list)  # Directories by which it is selected.
    program: tuple[str, str] | None = None  # Build directory and path of what must be built for it.
    needs: list[str] = field(default_factory=list)  # Of tests/inputs.
    is_quick: bool = False
    is_basic: bool = False  # Part of a run without arguments.
    is_unit: bool = False  # Its program takes --filter.
    takes_any_build: bool = False  # A script that also works with instrumented programs.

    @property
    def is_long(self) -> bool:
        return self.job.name.startswith("long/")


def declarations(script: Path) -> dict[str, str]:
    """The lines "# key: value" of the comment at the top of a script. Those of `needs` add up."""
    found: dict[str, str] = {}
    for line in script.read_text(errors="replace").split("\n"):
        if not line.startswith("#"):
            break
        if match := re.fullmatch(r"# (exclusive|lasts|parts|quick|sanitized|time-limit): *(.+)", line):
            found[match[1]] = match[2].strip()
        elif line.startswith("# needs:"):
            found["needs"] = found.get("needs", "") + line.removeprefix("# needs:")
    return found


def words_of(declared: dict[str, str], key: str, part: str) -> list[str]:
    """Those of a declaration that apply to this part."""
    words = (word.rpartition(":") for word in declared.get(key, "").split())
    return [value for parts, _, value in words if fnmatch.fnmatchcase(part, parts or "*")]


def script_test(script: Path, top: Path, declared: dict[str, str], part: str) -> Test:
    path = script.relative_to(top).as_posix()
    job = Job(
        f"e2e/{path}", [str(script)], pool=Pool.WAITING, after=[builds.RELEASE], cores=SCRIPT_CORES,
        exclusive=frozenset(words_of(declared, "exclusive", part)),
        limit_s=int(declared.get("time-limit", SCRIPT_LIMIT_S)),
    )
    if path.startswith("long/"):
        job.name = f"long/e2e/{path.removeprefix('long/')}"
        if declared.get("sanitized") == "no":
            job.cores = MACHINE_SCRIPT_CORES
    else:
        job.environment = {"OPENSSL_CONF": str(TREE / "tests/runner/openssl.cnf")}
    if "lasts" in declared:
        job.expected_s = int(declared["lasts"])
        job.limit_s += job.expected_s
    if "machine" in job.exclusive:
        job.pool, job.cores = Pool.ALONE, CORES
    if part:
        job.name += f"/{part}"
        job.command.append(part)
    rows = (subjects for start, subjects in SCRIPT_SUBJECTS.items() if path.startswith(start))
    subjects = [f"tests/e2e/{path}", *next(rows, [script.parent.name])]
    test = Test(job, subjects, needs=words_of(declared, "needs", part))
    test.is_quick = declared.get("quick") == "yes"
    test.is_basic = path in BASIC_SCRIPTS
    test.takes_any_build = "sanitized" not in declared
    if declared.get("sanitized") == "yes":
        test.program = ("asan", INSTALLED_PROGRAMS)
        job.after = [builds.name_of("asan")]
        job.command = ["env", f"BUILD={BUILD / 'asan'}", *job.command]
    return test


def script_tests(top: Path) -> list[Test]:
    """Also a script that is not executable, which then fails instead of being left out."""
    found = sorted([*top.glob("*/*"), *top.glob("long/*/*")])
    paths = [p for p in found if p.parent.name not in ("check", "data")]
    scripts = {p: declarations(p) for p in paths if p.is_file() and not p.name.endswith("~")}
    return [
        script_test(script, top, declared, part) for script, declared in scripts.items()
        for part in declared.get("parts", "").split() or [""]
    ]


def in_build(script: Test, directory: str, wrapper: list[str]) -> Test:
    """The same script with the slower programs of another build directory."""
    job = replace(script.job, after=[builds.name_of(directory)], limit_s=2 * script.job.limit_s)
    job.command = ["env", f"BUILD={BUILD / directory}", *wrapper, *job.command]
    return Test(job, script.subjects, (directory, SCRIPT_PROGRAMS), script.needs)


def sanitized_tests(scripts: list[Test]) -> list[Test]:
    wrapper = [str(TREE / "tests/runner/sanitized")]
    tests = [in_build(script, "asan", wrapper) for script in scripts if script.takes_any_build]
    for test in tests:
        test.job.name = SANITIZED + test.job.name
        test.subjects = []
    return tests


def with_coverage(tests: list[Test]) -> list[Test]:
    """Those that can run with the programs of build/coverage."""
    found = []
    for test in tests:
        if test.takes_any_build:
            found.append(in_build(test, "coverage", []))
        elif test.program and test.program[0] == "asan" and not test.job.name.startswith(SANITIZED):
            command = [word.replace(str(BUILD / "asan"), str(BUILD / "coverage")) for word in test.job.command]
            job = replace(test.job, command=command, after=[builds.name_of("coverage")])
            found.append(Test(job, test.subjects, ("coverage", test.program[1])))
    return found


def program_test(name: str, directory: str, path: str, arguments: list[str]) -> Test:
    command = [str(BUILD / directory / path), *arguments]
    job = Job(name, command, after=[builds.name_of(directory)], niceness=BACKGROUND)
    return Test(job, [os.path.dirname(path)], (directory, path))


def declaring_directories() -> dict[str, str]:
    """The directory of the local.mk that names a check program, by the path of the program."""
    found = {}
    for file in [*TREE.glob("*/local.mk"), *TREE.glob("*/*/local.mk"), *TREE.glob("agent/*/*/local.mk")]:
        for path in re.findall(r"^check_PROGRAMS \+= (\S+)", file.read_text(), re.M):
            found[path] = file.parent.relative_to(TREE).as_posix()
    return found


def unit_tests(directory: str, paths: list[str], prefix: str) -> list[Test]:
    tests = []
    declared_in = declaring_directories()
    for path in paths:
        if not path.startswith("tests/unit/"):
            continue
        group, program = os.path.split(path.removeprefix("tests/unit/"))
        part = program.removeprefix("check-")
        name = group if part == group else f"{group}/{part}"
        test = program_test(f"{prefix}/{name}", directory, path, ["--time-limit", str(UNIT_LIMIT_S)])
        test.subjects += [name.replace("_", "/"), declared_in.get(path, "tests")]
        test.is_quick, test.is_unit = directory == "asan", True
        test.is_basic = directory == "release"
        if os.environ.get("LONG") != "yes":
            test.job.command += ["--seed", "1"]  # The same commit gets the same verdict.
        tests.append(test)
    return tests


def fuzz_tests(paths: list[str]) -> list[Test]:
    tests = []
    for path in paths:
        name = path.rpartition("/fuzz-")[2]
        replay = program_test(f"fuzz/{name}", "asan", path, [])
        replay.job.command[:0] = [str(TREE / "tests/fuzz/run"), "replay"]
        replay.is_quick = True
        search = program_test(f"long/fuzz/{name}", "fuzz", path, [])
        search.job.command[:0] = [str(TREE / "tests/fuzz/run"), "search"]
        search.job.limit_s = LIMIT_S + int(os.environ.get("FUZZ_SECONDS", "0"))
        search.job.directory = LOGS / f"long-fuzz-{name}"  # For an input that fails.
        tests += [replay, search]
    return tests


def with_full_searches(tests: list[Test]) -> list[Test]:
    """The times of a qualification. A search continues with the inputs that its other parts found."""
    found = []
    for test in tests:
        directory, driver = os.path.split(test.job.name)
        if directory != "long/fuzz":
            found.append(test)
            continue
        job = replace(test.job, expected_s=SEARCH_S, limit_s=LIMIT_S, exclusive=frozenset([test.job.name]))
        job.environment = {"FUZZ_SECONDS": str(SEARCH_S)}
        parts = EXPOSED_SEARCH_S // SEARCH_S if driver in EXPOSED_DRIVERS else 1
        found += [replace(test, job=replace(job, name=f"{job.name}/{part + 1}")) for part in range(parts)]
    return found


def seeds(first: int, count: int) -> list[str]:
    return ["--seed", str(first), "--seeds", str(count)]


def simulations() -> list[Test]:
    """They are several times slower with sanitizers, so most seeds run without."""
    rows = [
        ("sim/store/self-test", "release", SIM, ["--self-test"]),
        ("sim/store/release", "release", SIM, seeds(100000, 12)),
        ("sim/store/asan", "asan", SIM, seeds(1, 2)),
        ("sim/membership/release", "release", SIM, ["--membership", *seeds(1, 10)]),
        ("sim/membership/asan", "asan", SIM, ["--membership", *seeds(100, 1)]),
        ("sim/witness/release", "release", SIM, ["--witness", *seeds(1, 6)]),
        ("sim/witness/membership", "release", SIM, ["--witness", "--membership", *seeds(1, 4)]),
        ("sim/witness/asan", "asan", SIM, ["--witness", *seeds(100, 1)]),
        ("sim/idle/release", "release", SIM, ["--idle", *seeds(1, 4)]),
        ("sim/idle/witness-membership", "release", SIM, ["--idle", "--witness", "--membership", *seeds(1, 3)]),
        ("sim/idle/asan", "asan", SIM, ["--idle", *seeds(100, 1)]),
        ("sim/encryption/release", "release", SIM, ["--encryption", "--witness", "--idle", *seeds(1, 4)]),
        ("sim/damage/release", "release", SIM, ["--bad-disks", "1", *seeds(1, 6)]),
        ("sim/damage/witness-idle", "release", SIM, ["--bad-disks", "1", "--witness", "--idle", *seeds(1, 3)]),
        ("sim/disasters/release", "release", SIM, ["--disasters", "--seconds", "3", *seeds(1, 6)]),
        ("sim/disasters/witness", "release", SIM, ["--disasters", "--seconds", "3", "--witness", *seeds(1, 3)]),
        ("sim/damage/asan", "asan", SIM, ["--bad-disks", "1", *seeds(100, 1)]),
        ("sim/cluster/self-test", "release", CLUSTER, []),
        ("sim/cluster/release", "release", CLUSTER, seeds(2, 2)),
        ("sim/cluster/asan", "asan", CLUSTER, seeds(1, 1)),
        ("sim/cluster/fencing", "release", CLUSTER, ["--fencing", *seeds(1, 6)]),
        ("sim/cluster/outages", "release", CLUSTER, ["--outages", *seeds(1, 6)]),
        ("sim/cluster/large", "release", CLUSTER, ["--nodes", "100"]),
    ]
    cores = ["--jobs", str(CORES)]
    # Name, build, program, arguments, first seed, number of parts, seeds of a part.
    for name, directory, path, arguments, first, parts, size in [
        ("store", "release", SIM, cores, 200000, 7, 150),
        ("store-asan", "asan", SIM, cores, 1000, 2, 36),
        ("membership", "release", SIM, [*cores, "--membership"], 1000, 5, 125),
        ("witness", "release", SIM, [*cores, "--witness"], 1000, 2, 100),
        ("witness-membership", "release", SIM, [*cores, "--witness", "--membership"], 1000, 1, 100),
        ("idle", "release", SIM, [*cores, "--idle"], 1000, 1, 200),
        ("idle-witness", "release", SIM, [*cores, "--idle", "--witness"], 1000, 1, 60),
        ("idle-membership", "release", SIM, [*cores, "--idle", "--membership"], 1000, 1, 60),
        ("encryption", "release", SIM, [*cores, "--encryption"], 1, 1, 60),
        ("encryption-membership", "release", SIM, [*cores, "--encryption", "--witness", "--membership"], 1, 1, 40),
        ("damage", "release", SIM, [*cores, "--bad-disks", "1"], 1000, 3, 500),
        ("damage-witness", "release", SIM, [*cores, "--bad-disks", "1", "--witness"], 1000, 1, 200),
        ("damage-idle", "release", SIM, [*cores, "--bad-disks", "1", "--idle"], 1000, 1, 200),
        ("disasters", "release", SIM, [*cores, "--disasters"], 1000, 1, 200),
        ("damage-majority", "release", SIM, [*cores, "--bad-disks", "2"], 1000, 1, 200),
        ("cluster", "release", CLUSTER, [*cores, "--long"], 100000, 10, 5),
        ("cluster-asan", "asan", CLUSTER, cores, 1000, 2, 4),
        ("cluster-fencing", "release", CLUSTER, [*cores, "--fencing"], 1000, 1, 500),
        ("cluster-outages", "release", CLUSTER, [*cores, "--outages"], 1000, 1, 500),
        ("cluster-large", "release", CLUSTER, ["--nodes", "1000"], 1, 2, 1),
    ]:
        for part in range(parts):
            chosen = seeds(first + part * size, size)
            rows.append((f"long/sim/{name}/{part + 1}", directory, path, arguments + chosen))
    tests = [program_test(*row) for row in rows]
    for test, (_, directory, path, _) in zip(tests, rows):
        test.is_basic = directory == "release" and not test.is_long
        test.subjects += ["store"] if path == SIM else ["ctrl", "sched"]
        if "--jobs" in test.job.command:
            test.job.cores = CORES
    return tests


def tool_tests() -> list[Test]:
    """Of the tree and of the tests' own tools."""
    tidy = Job("tidy", ["tests/tidy"], niceness=BACKGROUND)
    if platform.freedesktop_os_release().get("VERSION_CODENAME") != "bookworm":
        tidy.command.append("--optional-format")  # Later releases lack that version of clang-format.
    lint = Job("lint", ["tests/lint", "--build", str(BUILD / "release")], niceness=BACKGROUND)
    lint.after, lint.limit_s = [builds.RELEASE], 1800
    clang = builds.make("long/build/clang", "clang", ["all", "check-programs"])
    clang.after = [job.name for job in builds.configuration("clang")]
    tests = [Test(tidy, ["tests/tidy"], is_quick=True), Test(lint, ["tests/lint"]), Test(clang)]
    for path in sorted(TREE.glob("tests/*/test-*")):
        job = Job(f"tools/{path.name.removeprefix('test-')}", [str(path)], pool=Pool.WAITING)
        tests.append(Test(job, [path.relative_to(TREE).as_posix()], is_quick=True))
    return tests


def all_tests() -> list[Test]:
    scripts = script_tests(TREE / "tests/e2e")
    check_programs = builds.programs("print-check-programs")
    return [
        *tool_tests(),
        *unit_tests("release", check_programs, "unit"),
        *unit_tests("asan", check_programs, "asan"),
        *unit_tests("tsan", builds.programs("print-thread-check-programs"), "tsan"),
        *fuzz_tests(builds.programs("print-fuzz-programs")),
        *simulations(),
        *scripts,
        *sanitized_tests(scripts),
    ]


def builds_of(tests: list[Test]) -> list[Job]:
    jobs = []
    needed = {name for test in tests for name in test.job.after}
    if any(test.needs for test in tests):
        needed.add(builds.RELEASE)
    if builds.RELEASE in needed:
        jobs.append(builds.release())
    if "configure/clang" in needed:
        jobs += builds.configuration("clang")
    programs = sorted({test.program for test in tests if test.program})
    for directory in sorted({directory for directory, _ in programs}):
        jobs += builds.test_programs(directory, [path for d, path in programs if d == directory])
    for job in jobs:
        if job.name == builds.name_of("release") and builds.RELEASE in needed:
            job.after.append(builds.RELEASE)  # Otherwise the scripts might wait for it.
    return jobs


def jobs_of(tests: list[Test]) -> list[Job]:
    """For a short run, in which tests run beside the builds of other tests."""
    return [test.job for test in tests] + builds_of(tests)


def phases_of(tests: list[Test]) -> list[list[Job]]:
    """For a long run: downloads, builds and tests. A missing download then shows at once."""
    needs = sorted({need for test in tests for need in test.needs})
    # After a failed build, a test might run the program of an earlier commit.
    programs = [replace(job, is_partial=False) for job in builds_of(tests)]
    jobs = []
    for test in tests:
        inputs = [builds.shared_input("build", need).name for need in test.needs]
        jobs.append(replace(test.job, after=test.job.after + inputs))
    return [
        [builds.shared_input("download", need) for need in needs],
        programs,
        [builds.shared_input("build", need) for need in needs],
        jobs,
    ]
