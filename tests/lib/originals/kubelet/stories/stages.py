# SPDX-License-Identifier: Apache-2.0
"""Conditions by which a pod has reached a stage of its story."""

WAIT = "wait=pod/main"  # The step of the container `main` that waits for a signal.


def runs(twin):
    return "running" in twin.container()["state"] and "pod/main waits" in twin.journal()


def is_ready(twin):
    return runs(twin) and any(c["type"] == "Ready" and c["status"] == "True" for c in twin.pod["status"]["conditions"])


def is_probed(twin):
    return is_ready(twin) or runs(twin) and twin.has_event("Unhealthy")


def runs_again(twin):
    return is_ready(twin) and twin.container()["restartCount"] > 0 and twin.journal()[-1] == "pod/main waits"


def has_ended(twin):
    return twin.pod["status"].get("phase") in ("Succeeded", "Failed")


def has_warning(twin):
    return "startTime" in twin.pod["status"] and any(event["type"] == "Warning" for event in twin.events)
