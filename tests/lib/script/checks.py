# SPDX-License-Identifier: Apache-2.0
"""Results and waiting, like check.sh and wait.sh. Each check prints one line."""
import time

BUSY = 3  # Limits are for an idle machine; tests run beside compilers and other clusters.
WHY_MAX = 1500

failures = []  # The names of the checks that have failed.


def check(name, holds, why=""):
    if holds:
        print(f"PASS {name}", flush=True)
    else:
        failures.append(name)
        print(f"FAIL {name}: {str(why)[:WHY_MAX]}", flush=True)


def check_equal(name, got, want):
    check(name, got == want, f"{got!r}, not {want!r}")


def check_problem(name, problem=""):
    """Passes if the description of a problem is empty."""
    check(name, not problem, problem)


def checker(prefix):
    """A function like check, whose names begin with the prefix and a dot."""
    return lambda name, holds, why="": check(f"{prefix}.{name}", holds, why)


def exit_status():
    return 1 if failures else 0


def until_ok(seconds, condition):
    """Returns the first true result of the condition, or its last one. Says nothing about time."""
    end = time.monotonic() + BUSY * seconds
    pause = 0.05
    while not (result := condition()) and time.monotonic() < end:
        time.sleep(pause)
        pause = min(pause * 1.05, 0.25)
    return result
