# SPDX-License-Identifier: Apache-2.0
"""The accepted differences from kube-controller-manager 1.34, each with its reason."""
import collections
import json
import math
import re

from pods import is_active, is_deleted, is_ended, is_ready, is_running, is_stopping
from view import differences, dig, node_of, text_of

BUDGET = "PodDisruptionBudget web"
WORKLOADS = ("Deployment web", "StatefulSet web", "ReplicaSet web")  # One of them has the budget's pods.

# ---- Fields that are left out of a view. The story goes on. ----


def remove_condition(item, name):
    conditions = [condition for condition in item["status"].pop("conditions", []) if condition["type"] != name]
    if conditions:
        item["status"]["conditions"] = conditions


def zone_label(pod):
    """Later versions copy it from the node when they bind a pod."""
    pod["metadata"]["labels"].pop("topology.kubernetes.io/zone", None)


def unused_condition(claim):
    """Later versions have it."""
    remove_condition(claim, "Unused")


def start_of_suspended_job(job):
    """Since 1.36, a suspension removes it. Tripod sets it again when the Job finishes."""
    conditions = {c["type"] for c in job["status"].get("conditions", []) if c["status"] == "True"}
    if job["spec"]["suspend"] and "Suspended" in conditions and not conditions & {"Complete", "Failed"}:
        job["status"].pop("startTime", None)


def progress_without_pods(deployment):
    """In both, it depends on whether the controller has seen the old pods go one by one or all at once."""
    spec = deployment["spec"]
    if spec["strategy"]["type"] == "Recreate" and not spec.get("paused") and "replicas" not in deployment["status"]:
        remove_condition(deployment, "Progressing")


def name_of_unowned_pod(budget):
    """Of several pods whose controller is gone, Kubernetes names a random one."""
    for condition in budget["status"].get("conditions", []):
        if condition["reason"] == "SyncFailed":
            condition["message"] = re.sub(r'pod "[^"]*"', "pod", condition["message"])


SHARED_OMISSIONS = {"Deployment": progress_without_pods, "PodDisruptionBudget": name_of_unowned_pod}
TRIPOD_OMISSIONS = SHARED_OMISSIONS | {"Pod": zone_label, "PersistentVolumeClaim": unused_condition}
KUBERNETES_OMISSIONS = SHARED_OMISSIONS | {"Job": start_of_suspended_job}


# ---- Different decisions. The story ends there, since the clusters have no common state any more. ----


def differ_only_in(ours, theirs, *prefixes):
    return all(path.startswith(prefixes) for path, _, _ in differences(ours, theirs))


def ordinal_of(key):
    return int(re.search(r"web-(\d+)", key)[1])


def count_of(limit, total):
    """A number, or a percentage that is rounded up."""
    return limit if isinstance(limit, int) else math.ceil(int(limit.removesuffix("%")) * total / 100)


def revision_of(pod):
    return pod["metadata"]["labels"]["controller-revision-hash"]


def on_delete_update_completes(ours, theirs):
    """Since 1.37, a StatefulSet with OnDelete completes its update too."""
    own = ours.get("StatefulSet web")
    if dig(own, "spec.updateStrategy.type") != "OnDelete":
        return False
    status = own["status"]
    is_complete = all(status.get(count, 0) == own["spec"]["replicas"] for count in ("replicas", "updatedReplicas", "readyReplicas"))
    return (is_complete and ours.keys() <= theirs.keys() and status["currentRevision"] == status["updateRevision"]
            and status["currentRevision"] != dig(theirs.get("StatefulSet web"), "status.currentRevision")
            and differ_only_in(ours, theirs, "StatefulSet web.status.current", "ControllerRevision "))


def unready_old_pods_are_replaced(ours, theirs):
    """Since 1.37, a Parallel StatefulSet replaces them whatever maxUnavailable says."""
    original = theirs.get("StatefulSet web")
    if dig(original, "spec.podManagementPolicy") != "Parallel" or dig(original, "spec.updateStrategy.type") != "RollingUpdate":
        return False
    first = dig(original, "spec.ordinals.start", 0) + dig(original, "spec.updateStrategy.rollingUpdate.partition", 0)
    waiting = [key for key, pod in theirs.items() if pod["kind"] == "Pod" and not (is_ready(pod) or is_deleted(pod) or is_ended(pod))
               and ordinal_of(key) >= first
               and revision_of(pod) != original["status"]["updateRevision"]]
    are_replaced = all(key in ours and (is_deleted(ours[key]) or revision_of(ours[key]) == original["status"]["updateRevision"]) for key in waiting)
    return waiting and are_replaced and differ_only_in(ours, theirs, "StatefulSet web.status", "ControllerRevision ", *waiting)


def taken_name_stops_no_other_ordinal(ours, theirs, before):
    """While an orphan holds the name of a pod, a Parallel StatefulSet of Kubernetes neglects the ordinals of later batches."""
    spec = dig(ours.get("StatefulSet web"), "spec", {})
    if spec.get("podManagementPolicy") != "Parallel":
        return False
    pods = [f"Pod web-{dig(spec, 'ordinals.start', 0) + index}" for index in range(spec["replicas"])]
    if not all(key in ours for key in pods):
        return False
    orphans = [ordinal_of(key) for key in pods if not ours[key]["metadata"].get("ownerReferences")]
    neglected = [key for key in ours if key.startswith(("Pod ", "PersistentVolumeClaim ")) and theirs.get(key) == before.get(key)]
    later = [key for key in neglected if orphans and orphans[0] < ordinal_of(key) <= ordinal_of(pods[-1])]
    return later and differ_only_in(ours, theirs, "StatefulSet web.status", "ControllerRevision ", *later)


def deleted_set_gets_no_revision(ours, theirs):
    """Kubernetes creates a revision again that the deletion of its StatefulSet has just removed, and counts by that."""
    own = ours.get("StatefulSet web")
    has_no_more = ours.keys() <= theirs.keys()
    return own and is_deleted(own) and has_no_more and differ_only_in(ours, theirs, "ControllerRevision ", "StatefulSet web.status.currentRevision")


def adopted_daemon_is_outdated(ours, theirs):
    """Kubernetes takes the pod of an earlier DaemonSet for updated if their templates happen to have the same number."""
    original = theirs.get("DaemonSet web")
    effects = ["Pod "] if dig(original, "spec.updateStrategy.type") == "RollingUpdate" else []
    if not original or not differ_only_in(ours, theirs, "DaemonSet web.status", *effects):
        return False
    number = original["metadata"]["annotations"]["deprecated.daemonset.template.generation"]
    containers = dig(original, "spec.template.spec.containers")
    return any(pod["metadata"]["labels"].get("pod-template-generation") == number and pod["spec"]["containers"][0]["image"] != containers[0]["image"]
               for pod in theirs.values() if pod["kind"] == "Pod")


def remaining_pods(items):
    return [pod for pod in items.values() if pod["kind"] == "Pod" and is_active(pod)]


def lone_replica_set_spreads(ours, theirs):
    """Scaling down prefers pods that share a node. Kubernetes applies that rule only to ReplicaSets that have an owner."""
    if "ReplicaSet web" not in ours or not differ_only_in(ours, theirs, "Pod ", "Endpoint"):
        return False
    if sorted(map(is_ready, remaining_pods(ours))) != sorted(map(is_ready, remaining_pods(theirs))):
        return False
    our_addresses = [dig(pod, "status.podIP", "") for pod in remaining_pods(ours)]
    only_they_keep = [pod for pod in remaining_pods(theirs) if dig(pod, "status.podIP", "") not in our_addresses]
    nodes = [dig(pod, "spec.nodeName") for pod in ours.values() if pod["kind"] == "Pod"]
    return only_they_keep and all(nodes.count(dig(pod, "spec.nodeName")) > 1 for pod in only_they_keep)


def summarize_pods(items):
    return sorted((pod["spec"]["containers"][0]["image"], pod["status"]["phase"], is_ready(pod), is_deleted(pod))
                  for pod in items.values() if pod["kind"] == "Pod")


def summarize_endpoints(items):
    """Each with the state of the pod that has its address, in place of that pod's identity."""
    pods = {dig(pod, "status.podIP"): summarize_pods({key: pod}) for key, pod in items.items() if pod["kind"] == "Pod"}
    slices = [item for item in items.values() if item["kind"] == "EndpointSlice"]
    subsets = [subset for item in items.values() if item["kind"] == "Endpoints" for subset in item.get("subsets", [])]
    sliced = [(item.get("ports"), end["conditions"], pods.get(end["addresses"][0])) for item in slices for end in item.get("endpoints", [])]
    listed = [(subset.get("ports"), state, pods.get(end["ip"])) for subset in subsets
              for state in ("addresses", "notReadyAddresses") for end in subset.get(state, [])]
    return sorted(map(text_of, sliced + listed))


def rollout_shrinks_in_one_step(ours, theirs, before):
    """Kubernetes gives up unready and ready pods in two writes. Between them, its ReplicaSet may count the pods of each node again."""
    if "Deployment web" not in ours or not differ_only_in(ours, theirs, "Pod ", "Endpoint") or summarize_pods(ours) != summarize_pods(theirs):
        return False
    if differ_only_in(ours, theirs, "Endpoint") or summarize_endpoints(ours) != summarize_endpoints(theirs):
        return False
    earlier, left = (collections.Counter(is_ready(pod) for pod in remaining_pods(items) if is_running(pod)) for items in (before, ours))
    return left[True] < earlier[True] and left[False] < earlier[False]


def progress_of(items):
    status = dig(items.get("Deployment web"), "status", {})
    updated = status.get("updatedReplicas", 0)
    return updated, updated - status.get("replicas", 0), status.get("readyReplicas", 0), status.get("availableReplicas", 0)


def replacement_is_no_progress(ours, theirs, before):
    """A ReplicaSet of Kubernetes reports a missing pod before its successor, which a stalled rollout takes for progress."""
    our, their, earlier = ({c["type"]: c for c in dig(items.get("Deployment web"), "status.conditions", [])}.get("Progressing")
                           for items in (ours, theirs, before))
    has_stalled = our == earlier and all(now <= then for now, then in zip(progress_of(ours), progress_of(before)))
    return has_stalled and dig(their, "reason") == "ReplicaSetUpdated" and differ_only_in(ours, theirs, "Deployment web.status.conditions[1]")


def quick_rollback_is_progress(ours, theirs):
    """If Kubernetes first looks when all pods are replaced, it keeps the success of the previous rollout."""
    changes = [(our, their) for path, our, their in differences(ours, theirs) if not path.endswith(".message")]
    status = dig(theirs.get("Deployment web"), "status", {})
    is_replaced = status.get("replicas") == status.get("updatedReplicas") and not status.get("availableReplicas")
    named = {text.split('"')[1] for path, *texts in differences(ours, theirs) if path.endswith(".message") for text in texts if '"' in str(text)}
    return is_replaced and len(named) == 2 and changes == [("ReplicaSetUpdated", "NewReplicaSetAvailable")]


def pod_follows_its_deleted_claim(ours, theirs):
    """A StatefulSet waits until the claim of an earlier pod is gone. Kubernetes does not watch claims, and waits on."""
    if dig(ours.get("StatefulSet web"), "spec.persistentVolumeClaimRetentionPolicy.whenScaled") != "Delete":
        return False
    added = sorted(ours.keys() - theirs.keys())
    if [ours[key]["kind"] for key in added] != ["PersistentVolumeClaim", "Pod"]:
        return False
    spec, ordinal = ours["StatefulSet web"]["spec"], ordinal_of(added[1])
    start = dig(spec, "ordinals.start", 0)
    has_its_turn = spec["podManagementPolicy"] == "Parallel" or all(is_ready(ours.get(f"Pod web-{earlier}", {})) for earlier in range(start, ordinal))
    return has_its_turn and start <= ordinal < start + spec["replicas"] and differ_only_in(ours, theirs, "StatefulSet web.status", *added)


def pause_keeps_the_last_replica_set(ours, theirs):
    """Paused during Recreate, both scale the old ReplicaSet up. Kubernetes then deletes it as history, by its former size."""
    spec = dig(ours.get("Deployment web"), "spec", {})
    our_sizes, their_sizes = ([item["spec"]["replicas"] for item in items.values() if item["kind"] == "ReplicaSet"] for items in (ours, theirs))
    return spec.get("paused") and spec["revisionHistoryLimit"] == 0 and spec["replicas"] > 0 and (our_sizes, their_sizes) == ([spec["replicas"]], [])


def active_sizes(items):
    return {key: item["spec"]["replicas"] for key, item in items.items() if item["kind"] == "ReplicaSet" and item["spec"]["replicas"] > 0}


def owned_pods(items):
    """Those that have not ended."""
    return [pod for pod in items.values() if pod["kind"] == "Pod" and not is_ended(pod) and pod["metadata"].get("ownerReferences")]


def desired_replicas(items):
    active = [items[key] for key in active_sizes(items)]
    return {item["metadata"]["annotations"].get("deployment.kubernetes.io/desired-replicas") for item in active} - {None}


def image_of(item):
    return dig(item, "spec.template.spec", item["spec"])["containers"][0]["image"]


def only_kubernetes_keeps_an_old_replica_set(ours, theirs):
    """During Recreate, Tripod has scaled everything down, and waits for an old pod."""
    own = ours.get("Deployment web")
    if dig(own, "spec.strategy.type") != "Recreate" or own["spec"].get("paused"):
        return False
    their_sizes = active_sizes(theirs)
    if active_sizes(ours) or list(their_sizes.values()) != [own["spec"]["replicas"]]:
        return False
    [kept] = their_sizes
    owned = owned_pods(ours)
    is_waiting = all(map(is_deleted, owned)) and any(image_of(pod) != image_of(own) for pod in owned)
    return is_waiting and image_of(theirs[kept]) != image_of(own)


def sizes_suit_the_strategy(ours, theirs):
    """Whether a rollout can lead from the ReplicaSets of Kubernetes to those of Tripod."""
    spec = ours["Deployment web"]["spec"]
    our_sizes, their_sizes = active_sizes(ours), active_sizes(theirs)
    if our_sizes == their_sizes:
        return True
    if spec.get("paused"):
        return False
    if spec["strategy"]["type"] == "Recreate":
        return list(our_sizes.values()) == [spec["replicas"]]
    allowed = spec["replicas"] + count_of(spec["strategy"]["rollingUpdate"]["maxSurge"], spec["replicas"])
    return sum(our_sizes.values()) <= max(allowed, sum(their_sizes.values()))


def scaling_ends_without_new_sizes(ours, theirs):
    """If no size changes, Kubernetes leaves the old desired-replicas, and then scales forever in place of a rollout."""
    wanted = {str(dig(ours.get("Deployment web"), "spec.replicas"))}
    if not desired_replicas(theirs) - wanted:
        return False
    return (desired_replicas(ours) == wanted and sizes_suit_the_strategy(ours, theirs)) or only_kubernetes_keeps_an_old_replica_set(ours, theirs)


def recreate_awaits_a_relabeled_pod(ours, theirs):
    """Kubernetes 1.36 also finds the old pods by their owner, and so waits for a terminating one that has lost its label."""
    own = ours.get("Deployment web")
    if dig(own, "spec.strategy.type") != "Recreate":
        return False
    old = [pod for pod in owned_pods(ours) if image_of(pod) != image_of(own) or not dig(own, "status.replicas")]
    are_relabeled = all(is_deleted(pod) and pod["metadata"]["labels"]["app"] != "web" for pod in old)
    return old and are_relabeled and dig(theirs.get("Deployment web"), "status.updatedReplicas", 0) > dig(own, "status.updatedReplicas", 0)


def desired_healthy(spec, expected):
    count = count_of(spec.get("minAvailable", spec.get("maxUnavailable")), expected)
    return count if "minAvailable" in spec else max(expected - count, 0)


def is_only_budget_outdated(ours, theirs, expected):
    """Whether Tripod's budget has the right status for that number of pods, and that of Kubernetes has another number."""
    status, original = (dig(items.get(BUDGET), "status", {}) for items in (ours, theirs))
    if not differ_only_in(ours, theirs, f"{BUDGET}.status") or status["expectedPods"] != expected or original["expectedPods"] == expected:
        return False
    desired, healthy = desired_healthy(ours[BUDGET]["spec"], expected), original["currentHealthy"]
    allowed = max(healthy - desired, 0) if expected else 0
    return (status["desiredHealthy"], status["currentHealthy"], status["disruptionsAllowed"]) == (desired, healthy, allowed)


def budget_follows_the_scale(ours, theirs):
    """Kubernetes watches only pods and budgets, and so misses a new scale until a pod changes."""
    scales = [ours[key]["spec"]["replicas"] for key in WORKLOADS if key in ours]
    return scales and not isinstance(dig(ours.get(BUDGET), "spec.minAvailable"), int) and is_only_budget_outdated(ours, theirs, scales[0])


def count_selected(items):
    return sum(item["kind"] == "Pod" and item["metadata"]["labels"]["app"] == "web" for item in items.values())


def budget_loses_a_relabeled_pod(ours, theirs, before):
    """Kubernetes looks for budgets only by the new labels of a pod, and a terminating pod has no successor that would wake it."""
    is_relabeled = count_selected(ours) < count_selected(before) and ours.keys() == before.keys()
    return is_relabeled and is_only_budget_outdated(ours, theirs, count_selected(ours))


def budget_misses_its_controller(ours, theirs):
    """Kubernetes misses the deletion of a controller whose pods are all terminating. Neither allows an eviction."""
    conditions = dig(ours.get(BUDGET), "status.conditions", [])
    are_ending = count_selected(ours) and all(is_deleted(item) for key, item in ours.items() if item["kind"] == "Pod" or key in WORKLOADS)
    return (are_ending and [c["reason"] for c in conditions] == ["SyncFailed"]
            and differ_only_in(ours, theirs, f"{BUDGET}.status.conditions[0].reason", f"{BUDGET}.status.conditions[0].message"))


def stopped_pod_fails_no_job(ours, theirs, before):
    """Kubernetes applies FailJob also to the exit code of a pod that the Job has stopped itself, for example at a suspension."""
    our_reasons, their_reasons = ([c.get("reason") for c in dig(items.get("Job web"), "status.conditions", [])] for items in (ours, theirs))
    if "PodFailurePolicy" in our_reasons or "PodFailurePolicy" not in their_reasons:
        return False
    message = theirs["Job web"]["status"]["conditions"][their_reasons.index("PodFailurePolicy")]["message"]
    stopped = [pod for pod in before.values() if pod["kind"] == "Pod" and is_deleted(pod) and not is_ended(pod) and not pod["metadata"].get("finalizers")]
    return any(f"/{pod['metadata']['name']} " in message for pod in stopped)


def job_reports_during_a_back_off(ours, theirs, before):
    """While it waits to replace a pod, Kubernetes counts no pod as active. Its own validation refuses that if a pod is ready."""
    status, original, earlier = (dig(items.get("Job web"), "status", {}) for items in (ours, theirs, before))
    if [path for path, _, _ in differences(ours, theirs)] == ["Job web.status.active"]:
        return "active" not in original and status.get("failed") and status["active"] == len(remaining_pods(ours)) < ours["Job web"]["spec"]["parallelism"]
    has_failure = status.get("failed", 0) > earlier.get("failed", 0)
    released = [f"{key}.metadata.finalizers" for key, pod in ours.items() if pod["kind"] == "Pod" and not is_active(pod)]
    is_right = status.get("conditions") == earlier.get("conditions") and status.get("active") == len(remaining_pods(ours))
    return original == earlier and has_failure and is_right and status["ready"] > 0 and differ_only_in(ours, theirs, "Job web.status", *released)


def matches_failure(rule, pod):
    if "onPodConditions" in rule:
        conditions = {(c["type"], c["status"]) for c in dig(pod, "status.conditions", [])}
        return any((c["type"], c["status"]) in conditions for c in rule["onPodConditions"])
    codes = {dig(container, "state.terminated.exitCode", 0) for container in dig(pod, "status.containerStatuses", [])} - {0}
    values = set(rule["onExitCodes"]["values"])
    return bool(codes & values if rule["onExitCodes"]["operator"] == "In" else codes - values)


def is_ignored(pod, job):
    actions = [rule["action"] for rule in dig(job, "spec.podFailurePolicy.rules", []) if matches_failure(rule, pod)]
    return actions[:1] == ["Ignore"]


def job_counts_a_deleted_pod_during_a_back_off(ours, theirs):
    """As in job_reports_during_a_back_off, Kubernetes refuses its own status. Here a failed pod stays terminating, with its finalizer."""
    status, original = (dig(items.get("Job web"), "status", {}) for items in (ours, theirs))
    failed = {key: pod for key, pod in theirs.items() if pod["kind"] == "Pod" and pod["status"]["phase"] == "Failed"}
    held = [key for key, pod in failed.items() if is_deleted(pod) and not is_stopping(pod) and pod["metadata"].get("finalizers")]
    if not held or not status.get("ready") or status["active"] >= ours["Job web"]["spec"]["parallelism"]:
        return False
    counted = original | {"terminating": original.get("terminating", 0) - len(held)}
    if "backoffLimitPerIndex" in ours["Job web"]["spec"]:  # Both keep the pod, uncounted, until its index has a new one.
        return status == counted and differ_only_in(ours, theirs, "Job web.status.terminating")
    if failures := sum(not is_ignored(failed[key], ours["Job web"]) for key in held):
        counted["failed"] = original.get("failed", 0) + failures
    our_others = [item for key, item in ours.items() if key != "Job web"]
    their_others = [item for key, item in theirs.items() if key != "Job web" and key not in held]
    return status == counted and sorted(map(text_of, our_others)) == sorted(map(text_of, their_others))


def endpoint_texts(items, ignored_addresses=()):
    endpoints = [(item.get("ports"), endpoint) for item in items.values() if item["kind"] == "EndpointSlice" for endpoint in item.get("endpoints", [])]
    return sorted(text_of([ports, endpoint]) for ports, endpoint in endpoints if endpoint["addresses"][0] not in ignored_addresses)


def ended_pod_leaves_its_slice(ours, theirs):
    """Kubernetes overlooks the end of a pod that was not ready, until something else changes."""
    ended = [dig(pod, "status.podIP") for pod in theirs.values() if pod["kind"] == "Pod" and is_ended(pod)]
    return differ_only_in(ours, theirs, "Endpoint") and endpoint_texts(ours) == endpoint_texts(theirs, ended) != endpoint_texts(theirs)


def without_node(pod):
    return text_of(pod).replace(node_of(pod), "")


def daemons_with_neighbours(items):
    """Each pod with those on its node. A terminating pod has none and is none."""
    pods = [pod for pod in items.values() if pod["kind"] == "Pod"]
    on_node = collections.defaultdict(set)
    for pod in pods:
        if not is_deleted(pod):
            on_node[node_of(pod)].add(without_node(pod))
    return sorted((without_node(pod), [] if is_deleted(pod) else sorted(on_node[node_of(pod)])) for pod in pods)


def next_node_has_a_terminating_daemon(ours, theirs):
    """Kubernetes chooses the next node of an update at random, whether or not a pod is still terminating there."""
    own = ours.get("DaemonSet web")
    if dig(own, "spec.updateStrategy.type") != "RollingUpdate" or not differ_only_in(ours, theirs, "Pod "):
        return False
    is_updating = own["status"].get("updatedNumberScheduled", 0) < own["status"]["desiredNumberScheduled"]
    return is_updating and any(map(is_deleted, ours.values())) and daemons_with_neighbours(ours) == daemons_with_neighbours(theirs)


def without_condition_of_taint(text):
    item = json.loads(text)
    conditions = [c for c in dig(item, "status.conditions", []) if c.get("reason") != "DeletionByTaintManager"]
    return text_of(item | {"status": item.get("status", {}) | {"conditions": conditions}})


def taint_disrupts_no_terminating_pod(ours, theirs, before):
    """Kubernetes names a new taint as the cause of an earlier deletion. Tripod leaves such a pod as it is."""
    our, their = (collections.Counter(map(text_of, items.values())) for items in (ours, theirs))
    terminating = collections.Counter(text_of(item) for item in before.values() if item["kind"] == "Pod" and is_deleted(item))
    spared, marked = (sorted(map(without_condition_of_taint, only.elements())) for only in (our - their, their - our))
    return spared and spared == marked and our - their <= terminating and "DeletionByTaintManager" not in "".join(our - their)


DIVERGENCES = [on_delete_update_completes, unready_old_pods_are_replaced, deleted_set_gets_no_revision,
               adopted_daemon_is_outdated, lone_replica_set_spreads, pod_follows_its_deleted_claim, next_node_has_a_terminating_daemon,
               pause_keeps_the_last_replica_set, scaling_ends_without_new_sizes, recreate_awaits_a_relabeled_pod, ended_pod_leaves_its_slice,
               quick_rollback_is_progress, budget_follows_the_scale, budget_misses_its_controller, job_counts_a_deleted_pod_during_a_back_off]
DIVERGENCES_WITH_HISTORY = [replacement_is_no_progress, budget_loses_a_relabeled_pod, stopped_pod_fails_no_job, job_reports_during_a_back_off,
                            taint_disrupts_no_terminating_pod, rollout_shrinks_in_one_step, taken_name_stops_no_other_ordinal]


def explain(ours, theirs, before):
    """The name of the rule that accepts these views, or None. `before` is the last view on which both clusters agreed."""
    names = [rule.__name__ for rule in DIVERGENCES if rule(ours, theirs)]
    names += [rule.__name__ for rule in DIVERGENCES_WITH_HISTORY if rule(ours, theirs, before)]
    return names[0] if names else None
