# SPDX-License-Identifier: Apache-2.0
"""Waiting whose duration is measured."""
import contextlib
import http.client
import time


def wait_for(what, condition, seconds=600):
    """Returns the first true result of the condition. A server that does not answer counts as false.

    Asking costs the cluster CPU time, so the pause grows with the time that has passed, to 1 % of it.
    """
    begun = time.monotonic()
    while (passed := time.monotonic() - begun) < seconds:
        with contextlib.suppress(OSError, http.client.HTTPException):
            if result := condition():
                return result
        time.sleep(max(0.1, passed / 100))
    raise TimeoutError(f"waited {seconds} s for {what}")
