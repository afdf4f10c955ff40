# SPDX-License-Identifier: Apache-2.0
"""The jobs that install packages, configure build directories and build in them."""
import os
import shlex
import subprocess
from pathlib import Path

from tests.runner.job import Job, Kind

TREE = Path(__file__).resolve().parents[2]
BUILD = TREE / "build"
CORES = len(os.sched_getaffinity(0))
BACKGROUND = 10  # Niceness of what computes, so that it does not slow the clusters of scripts down.

# -g1 has the functions and lines that reports name, and saves a fifth of the compile time. With
# sanitizers, -Og compiles in 60% of the time of -O1. Flow-sensitive warnings are unreliable there.
HARDLY_OPTIMIZED = (
    "-Og -g1 -Wno-format-truncation -Wno-format-overflow -Wno-maybe-uninitialized"
    " -Wno-stringop-overflow -Wno-stringop-overread -Wno-stringop-truncation -Wno-array-bounds"
)
INSTRUMENTED = f"CFLAGS={HARDLY_OPTIMIZED}"
# UBSan finds the same without code for its messages, which takes a third of the compile time.
TRAPPING = f"{INSTRUMENTED} -fsanitize-undefined-trap-on-error"
ADDRESS_SANITIZED = ["CC=ccache gcc", TRAPPING, "--enable-sanitize"]
FUZZED = "CFLAGS=-O1 -g1 -DTRIPOD_FUZZER -fsanitize=fuzzer-no-link"
FURTHER = shlex.split(os.environ.get("CONFIGURE_OPTIONS", ""))
OPTIONS = {
    "release": ["CC=ccache gcc", "CFLAGS=-O2 -g1", *FURTHER],
    # A mere warning would fail only the one run that compiles its file.
    "asan": [*ADDRESS_SANITIZED, "--enable-werror"],
    "mutation": ADDRESS_SANITIZED,  # For tests/mutate.
    "tsan": ["CC=ccache gcc", INSTRUMENTED, "--enable-sanitize=thread"],
    # The warnings of clang do not depend on optimization.
    "clang": ["CC=ccache clang", "CFLAGS=-O0", "--enable-werror"],
    "fuzz": ["CC=ccache clang", FUZZED, "--enable-sanitize"],
    "coverage": ["CC=ccache gcc", f"{INSTRUMENTED} -O0 -Wno-sign-compare", "--enable-coverage"],
}
RELEASE = "build/release"  # The job that builds tripod and the programs that scripts use.
BUILD_S = {RELEASE: 250, "build/asan": 1200, "build/tsan": 200}  # From nothing, beside other jobs.


def configuration(directory: str) -> list[Job]:
    """Only the first time; afterwards make keeps the directory up to date."""
    if (BUILD / directory / "Makefile").exists():
        return []
    command = [str(TREE / "configure"), *OPTIONS[directory]]
    job = Job(f"configure/{directory}", command, Kind.STEP, directory=BUILD / directory)
    job.environment = {"CONFIG_SHELL": "/bin/sh"}  # make starts it for each file; bash is slower.
    return [job]


def preparation(package_options: list[str]) -> list[Job]:
    """What must be done, in this order, before make can list the test programs."""
    jobs = [Job("packages", ["dist/packages", *package_options], Kind.STEP, limit_s=3600)]
    if not (TREE / "configure").exists():
        jobs.append(Job("autoreconf", ["autoreconf", "--install"], Kind.STEP))
    jobs += configuration("release")
    # Here, since makes in several directories would all run automake at once.
    jobs.append(Job("makefile", ["make", "-C", str(BUILD / "release"), "Makefile"], Kind.STEP))
    for earlier, job in zip(jobs, jobs[1:]):
        job.after = [earlier.name]
    return jobs


def programs(target: str) -> list[str]:
    """The list that a print-... target of tests/local.mk prints."""
    command = ["make", "-s", "--no-print-directory", "-C", str(BUILD / "release"), target]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.split()


def make(name: str, directory: str, arguments: list[str]) -> Job:
    command = ["make", "-C", str(BUILD / directory), f"-j{CORES}", "--keep-going", *arguments]
    job = Job(name, command, Kind.BUILD, cores=CORES, expected_s=BUILD_S.get(name, 50))
    if not name.startswith("long/"):  # Such a build is a test, with the limit of a test.
        job.exclusive, job.limit_s, job.niceness = frozenset([f"build/{directory}"]), 3600, BACKGROUND
    return job


def release() -> Job:
    job = make(RELEASE, "release", ["all", "extra-programs"])
    job.niceness = 0  # All scripts wait for it.
    return job


def shared_input(action: str, need: str) -> Job:
    """The action is download or build. A need is KIND or KIND=ARGUMENT: see tests/inputs."""
    kind, *argument = need.split("=", 1)
    command = [str(TREE / "tests/inputs" / kind), action, *argument]
    job = Job(f"inputs/{action}/{need}", command, Kind.STEP, exclusive=frozenset(["inputs"]), limit_s=3600)
    if action == "build":
        job.after = [RELEASE, shared_input("download", need).name]
    return job


def coverage_report() -> Job:
    command = ["make", "-C", str(BUILD / "coverage"), "coverage-report"]
    return Job("coverage-report", command, Kind.STEP)


def name_of(directory: str) -> str:
    """Of the job that builds test programs in this directory."""
    return "build/release-tests" if directory == "release" else f"build/{directory}"


def test_programs(directory: str, paths: list[str]) -> list[Job]:
    """Builds just these programs. One that does not build leaves the others to run."""
    arguments = ["check-programs", "check_LIBRARIES=", f"check_PROGRAMS={' '.join(paths)}"]
    if directory == "fuzz":
        arguments.append("FUZZ_LDFLAGS=-fsanitize=fuzzer")
    if directory == "release":
        arguments.append(f"UNIT_CFLAGS={HARDLY_OPTIMIZED}")
    first = configuration(directory)
    job = make(name_of(directory), directory, arguments)
    job.after = [j.name for j in first]
    job.is_partial = True
    return [*first, job]
