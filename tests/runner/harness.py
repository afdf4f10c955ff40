# SPDX-License-Identifier: Apache-2.0
"""What the tests of the runner share."""
import contextlib
import tempfile
import traceback
from typing import Any

from tests.runner.job import Job, Pool

PLACES = {Pool.WAITING: 2, Pool.COMPUTING: 2}


def equal(got: object, want: object) -> None:
    assert got == want, f"got {got!r}, want {want!r}"


def shell(name: str, script: str, **more: Any) -> Job:
    return Job(name, ["sh", "-c", script], **more)


def run_tests(names: dict[str, Any]) -> int:
    """Each function test_* in an empty directory. Returns the exit status."""
    status = 0
    for name, test in names.items():
        if not name.startswith("test_"):
            continue
        with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
            try:
                test()
                print("PASS", name.removeprefix("test_"), flush=True)
            except Exception as error:
                traceback.print_exc()
                print(f"FAIL {name.removeprefix('test_')}: {error!r}", flush=True)
                status = 1
    return status
