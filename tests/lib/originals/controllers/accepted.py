# SPDX-License-Identifier: Apache-2.0
"""The accepted differences from kube-controller-manager 1.34, each with its reason."""
from pods import is_active, is_deleted, is_ended, is_ready
from view import differences, dig

# ---- Fields that are left out of both views. The story goes on. ----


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
    """Since 1.36, a suspension removes it."""
    if job["spec"]["suspend"]:
        job["status"].pop("startTime", None)


def progress_without_pods(deployment):
    """In both, it depends on whether the controller has seen the old pods go one by one or all at once."""
    if deployment["spec"]["strategy"]["type"] == "Recreate" and "replicas" not in deployment["status"]:
        remove_condition(deployment, "Progressing")


OMISSIONS = {"Pod": [zone_label], "PersistentVolumeClaim": [unused_condition], "Job": [start_of_suspended_job],
             "Deployment": [progress_without_pods]}


def adjust(item):
    for omit in OMISSIONS.get(item["kind"], []):
        omit(item)


# ---- Different decisions. The story ends there, since the clusters have no common state any more. ----


def differ_only_in(ours, theirs, *prefixes):
    return all(path.startswith(prefixes) for path, _, _ in differences(ours, theirs))


def on_delete_update_completes(ours, theirs):
    """Since 1.37, a StatefulSet with OnDelete completes its update too."""
    own = ours.get("StatefulSet web")
    if dig(own, "spec.updateStrategy.type") != "OnDelete":
        return False
    status = own["status"]
    return (status.get("updatedReplicas", 0) == own["spec"]["replicas"] and status["currentRevision"] == status["updateRevision"]
            and status["currentRevision"] != dig(theirs.get("StatefulSet web"), "status.currentRevision")
            and differ_only_in(ours, theirs, "StatefulSet web.status.current", "ControllerRevision "))


def unready_old_pods_are_replaced(ours, theirs):
    """Since 1.37, a Parallel StatefulSet replaces them whatever maxUnavailable says."""
    original = theirs.get("StatefulSet web")
    if dig(original, "spec.podManagementPolicy") != "Parallel" or dig(original, "spec.updateStrategy.type") != "RollingUpdate":
        return False
    waiting = [key for key, pod in theirs.items() if pod["kind"] == "Pod" and not (is_ready(pod) or is_deleted(pod) or is_ended(pod))
               and pod["metadata"]["labels"]["controller-revision-hash"] != original["status"]["updateRevision"]]
    return any(ours.get(key) != theirs[key] for key in waiting) and differ_only_in(ours, theirs, "StatefulSet web.status", "ControllerRevision ", *waiting)


def deleted_set_gets_no_revision(ours, theirs):
    """Kubernetes creates a revision again that the deletion of its StatefulSet has just removed, and counts by that."""
    own = ours.get("StatefulSet web")
    return own and is_deleted(own) and differ_only_in(ours, theirs, "ControllerRevision ", "StatefulSet web.status.currentRevision")


def adopted_daemon_is_outdated(ours, theirs):
    """Kubernetes takes the pod of an earlier DaemonSet for updated if their templates happen to have the same number."""
    original = theirs.get("DaemonSet web")
    if not original or not differ_only_in(ours, theirs, "DaemonSet web.status", "Pod ", "Endpoint", "PodDisruptionBudget "):
        return False
    number = original["metadata"]["annotations"]["deprecated.daemonset.template.generation"]
    containers = dig(original, "spec.template.spec.containers")
    return any(pod["metadata"]["labels"]["pod-template-generation"] == number and pod["spec"]["containers"][0]["image"] != containers[0]["image"]
               for pod in theirs.values() if pod["kind"] == "Pod")


def remaining_pods(items):
    return [pod for pod in items.values() if pod["kind"] == "Pod" and is_active(pod)]


def lone_replica_set_spreads(ours, theirs):
    """Scaling down prefers pods that share a node. Kubernetes applies that rule only to ReplicaSets that have an owner."""
    if "ReplicaSet web" not in ours or not differ_only_in(ours, theirs, "Pod ", "Endpoint"):
        return False
    our_addresses, their_addresses = (sorted(dig(pod, "status.podIP", "") for pod in remaining_pods(items)) for items in (ours, theirs))
    only_they_keep = [pod for pod in remaining_pods(theirs) if dig(pod, "status.podIP", "") not in our_addresses]
    nodes = [dig(pod, "spec.nodeName") for pod in ours.values() if pod["kind"] == "Pod"]
    return len(our_addresses) == len(their_addresses) and only_they_keep and all(nodes.count(dig(pod, "spec.nodeName")) > 1 for pod in only_they_keep)


def replacement_is_no_progress(ours, theirs):
    """A ReplicaSet of Kubernetes reports a missing pod before its successor, which a stalled rollout takes for progress."""
    changes = [(our, their) for path, our, their in differences(ours, theirs) if not path.endswith(".message")]
    return changes in ([("FoundNewReplicaSet", "ReplicaSetUpdated")], [("DeploymentResumed", "ReplicaSetUpdated"), ("Unknown", "True")])


def pod_follows_its_deleted_claim(ours, theirs):
    """A StatefulSet waits until the claim of an earlier pod is gone. Kubernetes does not watch claims, and waits on."""
    if dig(ours.get("StatefulSet web"), "spec.persistentVolumeClaimRetentionPolicy.whenScaled") != "Delete":
        return False
    added = sorted(ours.keys() - theirs.keys())
    return [ours[key]["kind"] for key in added] == ["PersistentVolumeClaim", "Pod"] and differ_only_in(ours, theirs, "StatefulSet web.status", *added)


DIVERGENCES = [on_delete_update_completes, unready_old_pods_are_replaced, deleted_set_gets_no_revision, adopted_daemon_is_outdated,
               lone_replica_set_spreads, replacement_is_no_progress, pod_follows_its_deleted_claim]
