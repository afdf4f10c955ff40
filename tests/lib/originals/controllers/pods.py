# SPDX-License-Identifier: Apache-2.0
"""What happens to pods. The story is their scheduler and their node, so nothing happens by itself.

Each action returns whether it has found a pod to act on.
"""
import itertools
import time

from view import dig

# Reported times lie in the past, so that no story waits for a back-off or for minReadySeconds.
MIN_READY_S = 20_000
RECENTLY_S = 5_000
LONG_AGO_S = 100_000


def is_ended(pod):
    return pod["status"]["phase"] in ("Succeeded", "Failed")


def is_deleted(pod):
    return "deletionTimestamp" in pod["metadata"]


def is_active(pod):
    return not is_ended(pod) and not is_deleted(pod)


def is_pending(pod):
    return is_active(pod) and pod["status"]["phase"] == "Pending"


def is_running(pod):
    return pod["status"]["phase"] == "Running"


def is_ready(pod):
    return any(c["type"] == "Ready" and c["status"] == "True" for c in dig(pod, "status.conditions", []))


def is_stopping(pod):
    return dig(pod, "metadata.deletionGracePeriodSeconds", 0) > 0


def awaits_collection(pod):
    """No node ends such a pod. A collector does, whose rounds are 20 s apart."""
    return is_deleted(pod) and not is_ended(pod) and "nodeName" not in pod["spec"]


class Pods:
    def __init__(self, pair, random):
        self.pair, self.random = pair, random
        self.began = time.time()
        self.serials = itertools.count(1)
        self.ready_times_vary = False  # ReplicaSets choose at random among similar times.
        self.refusals_left = 2  # Tripod keeps only a few refused pods.

    def ago(self, seconds):
        return time.strftime("%FT%TZ", time.gmtime(self.began - seconds))

    def pod(self, key):
        return self.pair.items("Pod")[key]

    def matching(self, condition):
        return [key for key, pod in self.pair.items("Pod").items() if condition(pod)]

    def with_one(self, condition, action):
        keys = self.matching(condition)
        if keys:
            action(self.random.choice(keys))
        return bool(keys)

    def readiness(self, ready, since_s=LONG_AGO_S):
        return [{"type": name, "status": str(ready), "lastTransitionTime": self.ago(since_s)} for name in ("Ready", "ContainersReady")]

    def container(self, state, restarts):
        return [{"name": "main", "image": "image", "imageID": "", "containerID": "test://1", "ready": False, "restartCount": restarts, "state": state}]

    def bind(self, key):
        nodes = [node["metadata"]["name"] for node in self.pair.items("Node").values()]
        self.pair.bind(key, self.random.choice(sorted(nodes)))

    def run(self, key, ready, since_s):
        # Different numbers of restarts leave controllers no free choice of the pod to delete.
        serial = 1 if self.pair.nodes_are_alike else next(self.serials)
        address = f"10.1.0.{serial}"
        if self.ready_times_vary:
            since_s += self.random.randrange(100)
        self.bind(key)
        self.pair.report(key, f"runs at {address}, ready: {ready} for {since_s} s", {
            "phase": "Running", "podIP": address, "podIPs": [{"ip": address}], "conditions": self.readiness(ready, since_s),
            "containerStatuses": self.container({"running": {}}, serial)})

    def end(self, key, code):
        state = {"terminated": {"exitCode": code, "finishedAt": self.ago(RECENTLY_S - len(self.pair.log))}}
        self.pair.report(key, f"exits with {code}", {
            "phase": "Failed" if code else "Succeeded", "conditions": self.readiness(False), "containerStatuses": self.container(state, 0)})

    def start(self):
        ready, since_s = self.random.choice([(True, LONG_AGO_S), (True, LONG_AGO_S), (True, RECENTLY_S), (False, LONG_AGO_S)])
        return self.with_one(is_pending, lambda key: self.run(key, ready, since_s))

    def has_surplus_ordinal(self):
        for spec in (item["spec"] for item in self.pair.items("StatefulSet").values()):
            first = dig(spec, "ordinals.start", 0)
            if set(self.matching(is_pending)) - {f"Pod web-{first + index}" for index in range(spec["replicas"])}:
                return True
        return False

    def start_all(self):
        """Starts only one pod if a rollout or a scale-down would react between the requests."""
        images = {pod["spec"]["containers"][0]["image"] for pod in self.pair.items("Pod").values() if is_active(pod)}
        if len(images) > 1 or self.has_surplus_ordinal():
            return self.with_one(is_pending, lambda key: self.run(key, True, LONG_AGO_S))
        keys = self.matching(is_pending)
        for key in keys:
            self.run(key, True, LONG_AGO_S)
        return bool(keys)

    def change_readiness(self):
        def change(key):
            ready = not is_ready(self.pod(key))
            self.pair.report(key, f"is ready: {ready}", {"conditions": self.readiness(ready)})
        return self.with_one(is_running, change)

    def succeed(self):
        return self.with_one(is_running, lambda key: self.end(key, 0))

    def fail(self):
        return self.with_one(is_running, lambda key: self.end(key, self.random.choice([1, 2, 3])))

    def refuse(self):
        def refuse(key):
            self.refusals_left -= 1
            self.bind(key)
            self.pair.report(key, "is refused", {"phase": "Failed", "reason": "OutOfcpu"})
        return self.refusals_left > 0 and self.with_one(is_pending, refuse)

    def finish_termination(self):
        def finish(key):
            if not is_ended(self.pod(key)) and self.random.random() < 0.5:
                self.end(key, self.random.choice([0, 143]))
                self.pair.settle()
            self.with_one(is_stopping, lambda key: self.pair.delete(key, gracePeriodSeconds=0))
        return self.with_one(is_stopping, finish)

    def delete(self):
        return self.with_one(lambda pod: not is_deleted(pod), self.pair.delete)

    def evict(self):
        return self.with_one(lambda pod: not is_deleted(pod), self.pair.evict)

    def evict_active(self):
        """An ended pod has its DisruptionTarget only for a moment, in which a Job may or may not look at it."""
        return self.with_one(is_active, self.pair.evict)

    def change_label(self):
        """Takes a pod from its owner, or gives it back."""
        def change(key):
            label = "other" if self.pod(key)["metadata"]["labels"]["app"] == "web" else "web"
            self.pair.patch(key, {"metadata": {"labels": {"app": label}}})
        return self.with_one(is_running, change)

    def set_deletion_cost(self):
        annotations = {"controller.kubernetes.io/pod-deletion-cost": self.random.choice(["-5", "5"])}
        return self.with_one(is_running, lambda key: self.pair.patch(key, {"metadata": {"annotations": annotations}}))
