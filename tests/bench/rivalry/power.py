# SPDX-License-Identifier: Apache-2.0
"""The seconds until a cluster is ready: after its installation, and after power cuts."""
import functools
import random
import statistics
import time
from datetime import datetime
from multiprocessing.pool import ThreadPool

from rival import wait_for

from . import application

CALM_SECONDS = 15  # A cut hits a cluster that has finished its last recovery.
CUTS = 3
PAUSE_SECONDS = (2, 6)  # Between cuts. The range spans a heartbeat, whose phase would otherwise follow from the machine's return.


def seconds_until(begun, what, condition):
    wait_for(what, condition)
    return time.monotonic() - begun


def cut_and_restore_power(cluster):
    running = [machine for machine in cluster.machines if machine.init]
    for machine in running:
        machine.unplug()
    for machine in running:
        machine.power_off()
    for machine in cluster.machines:
        machine.power_on()


def start_daemons(cluster):
    for machine in cluster.machines:
        cluster.start(machine)


def measure_start(cluster):
    cut_and_restore_power(cluster)  # The installation has filled the page cache.
    begun = time.monotonic()
    cluster.create()
    return {"start": time.monotonic() - begun}


def runs_since(pod, date):
    running = pod["status"]["containerStatuses"][0]["state"].get("running")
    return bool(running) and datetime.fromisoformat(running["startedAt"]).timestamp() >= int(date)


def measure_outage(cluster):
    """All machines lose power. The time begins when their operating systems are back."""
    time.sleep(CALM_SECONDS)
    cut_and_restore_power(cluster)
    begun, date = time.monotonic(), time.time()
    start_daemons(cluster)

    def is_whole():
        return sum(runs_since(pod, date) for pod in application.ready_pods(cluster)) >= application.REPLICAS

    conditions = {
        "outage-api": [functools.partial(cluster.get, f"{application.DEPLOYMENTS}/web", machine) for machine in cluster.machines],
        "outage-request": [functools.partial(application.answers, machine) for machine in cluster.machines],
    }
    with ThreadPool(sum(map(len, conditions.values()))) as pool:  # Unlike an executor, it does not delay Ctrl-C.
        times = {key: pool.imap(functools.partial(seconds_until, begun, key), each) for key, each in conditions.items()}
        figures = {key: min(seconds) for key, seconds in times.items()}
    wait_for("all replicas", is_whole)  # Not earlier: lists of pods would slow the recovery.
    return figures


def lose_machine(cluster):
    """The seconds until the others have all replicas. The machine is no leader, and stays off."""
    leaders = cluster.leaders()
    lost = next(machine for machine in reversed(cluster.machines) if machine.name not in leaders)
    asked = next(machine for machine in cluster.machines if machine is not lost)

    def count_missing():
        return application.REPLICAS - sum(pod["spec"]["nodeName"] != lost.name for pod in application.ready_pods(cluster, asked))

    missing = count_missing()
    if missing <= 0:
        raise RuntimeError(f"{lost.name} runs no replica")
    begun = time.monotonic()
    lost.power_off()
    seconds = seconds_until(begun, "all replicas", lambda: count_missing() <= 0)
    print(time.strftime("%T"), f"the {missing} replicas of {lost.name} are replaced after {seconds:.2f} s")
    return seconds


def return_machine(cluster):
    lost = next(machine for machine in cluster.machines if not machine.init)
    lost.power_on()
    cluster.start(lost)
    wait_for(f"the API of {lost.name}", lambda: cluster.get(application.NAMESPACE, lost))
    application.spread_again(cluster, lost)


def median_of_cuts(cluster, cuts):
    time.sleep(CALM_SECONDS)
    seconds = [lose_machine(cluster)]
    while len(seconds) < cuts:
        return_machine(cluster)
        time.sleep(random.uniform(*PAUSE_SECONDS))
        seconds.append(lose_machine(cluster))
    return statistics.median(seconds)


def measure_failover(cluster, cuts=CUTS):
    return {"failover": median_of_cuts(cluster, cuts)}


def measure_tuned_failover(k0s):
    """A heartbeat every 4 s. After five missed ones, as by default, the node is lost, and its pods are replaced at once."""
    k0s.kubelet_settings["nodeLeaseDurationSeconds"] = 16
    k0s.controller_flags.update({"node-monitor-period": "2s", "node-monitor-grace-period": "20s"})
    k0s.api_flags["default-unreachable-toleration-seconds"] = "0"
    application.remove_pods(k0s, next(machine for machine in k0s.machines if machine.init))
    cut_and_restore_power(k0s)
    start_daemons(k0s)
    wait_for("the removal of the old pods", lambda: not application.list_pods(k0s))
    application.start_pods(k0s)
    return {"tuned": median_of_cuts(k0s, CUTS)}
