# SPDX-License-Identifier: Apache-2.0
"""The accepted differences from kube-apiserver 1.34. Each function matches one, and its text is the reason."""
import re

import trees
from edits import LIST_KEYS
from trees import ABSENT

UNCOMPARED_FIELDS = {
    # Newer than Kubernetes 1.34.
    "CSIDriver": [("spec", "preventPodSchedulingIfMissing")],
    "CSINode": [("status",)],
    "HorizontalPodAutoscaler": [("metadata", "generation")],
    # Written by controllers within a server.
    "APIService": [("status", "conditions")],
    "CustomResourceDefinition": [("status", "conditions"), ("status", "observedGeneration")],
    "FlowSchema": [("status", "conditions")],
    "ServiceCIDR": [("status", "conditions")],
    "ValidatingAdmissionPolicy": [("status", "typeChecking"), ("status", "observedGeneration")],
}
ACCEPTED = []


def accept(matches):
    ACCEPTED.append(matches)
    return matches


def reason_for(difference):
    return next((matches.__name__.replace("_", " ") for matches in ACCEPTED if matches(difference)), None)


def is_apply(d):
    return "apply" in d.request.media


def statuses(d):
    return d.ours.status, d.theirs.status


def only_at(d, pattern):
    return d.level == "object" and all(re.search(pattern, path) for path, _, _ in d.places)


def only_refused_for(answer, pattern):
    return answer.status == 422 and answer.causes and all(re.search(pattern, field) for field, _ in answer.causes)


def values_at(content, field):
    """The values of a field as errors name it, in all items of the lists on its way."""
    wanted = re.sub(r"\[.*?\]", "", field).lstrip(".")
    return [value for path, value in trees.walk(content) if ".".join(step for step in path if isinstance(step, str)) == wanted]


# ---- Tripod is deliberately different ----

@accept
def apply_compares_by_meaning(d):
    """An apply that leaves a field as it is has no conflict there. Kubernetes compares spellings, such as "1000m" and "1"."""
    if not is_apply(d) or statuses(d) != (200, 409) or not d.theirs.causes:
        return False
    return all(value in values_at(d.ours.content, field) for field, _ in d.theirs.causes for value in values_at(d.before, field))


@accept
def generation_needs_a_change(d):
    """Kubernetes also counts changes that it then does not store, which makes controllers work for nothing."""
    if not only_at(d, r"^\.metadata\.generation$") or not d.before:
        return False
    if d.request.method not in ("PUT", "PATCH") or {**d.ours.content, "metadata": None} != {**d.before, "metadata": None}:
        return False
    counted = {"Deployment": ["annotations"], "EndpointSlice": ["labels"]}.get(d.kind.name, [])
    return all(d.ours.content["metadata"].get(name) == d.before["metadata"].get(name) for name in ("generation", *counted))


@accept
def orphan_dependents_false_is_background(d):
    """For this deprecated option, Kubernetes answers 202 instead of 200, and deletes a namespace in the foreground."""
    return trees.get(d.request.body, "orphanDependents") is False and statuses(d) == (200, 202)


@accept
def strategic_patch_without_internal_error(d):
    """Kubernetes fails to merge into a map of lists or objects, or into a list with an item that is null or has no key."""
    return "strategic" in d.request.media and statuses(d) == (200, 500) and re.search(
        "data type is not struct|types are not identical|does not contain declared merge key|unable to find api field", d.theirs.message)


@accept
def apply_to_the_scale_of_a_custom_kind(d):
    """It fails in Kubernetes with an internal error."""
    return is_apply(d) and d.request.path.endswith("/scale") and statuses(d) == (200, 500) and "invalid group/version" in d.theirs.message


@accept
def apply_does_not_cut_numbers(d):
    """Kubernetes stores 2147483648 in a field of 32 bits as a negative number. Its other writes refuse it, as Tripod's do."""
    return is_apply(d) and d.ours.status == 500 and d.theirs.is_success and any(value == 2**31 for _, value in trees.walk(d.request.body))


@accept
def new_object_has_no_grace_period(d):
    """Kubernetes drops deletionGracePeriodSeconds from a new object too, unless an apply creates it."""
    return is_apply(d) and not d.before and only_at(d, r"^\.metadata\.deletionGracePeriodSeconds$")


@accept
def eviction_marks_only_pods_that_it_ends(d):
    """Kubernetes also adds DisruptionTarget if it then refuses the options, or if the pod is terminating for another reason."""
    return (d.request.path.endswith("/eviction") and only_at(d, r"^\.status\.(conditions|phase)") and d.ours.content["status"] == d.before["status"]
            and ("deletionTimestamp" in d.before["metadata"] or "deletionTimestamp" not in d.theirs.content["metadata"]))


@accept
def pod_ends_with_one_event(d):
    """Kubernetes first writes the deletion time of a pod that it removes at once, and an eviction's condition before that."""
    def outline(answer):
        events = []
        for kind, pod in zip(answer.content["types"], answer.content["objects"]):
            is_ending = "deletionTimestamp" in pod["metadata"] or "DisruptionTarget" in str(pod["status"])
            if kind != "MODIFIED" or not is_ending:
                events.append((kind, pod["spec"] if kind == "DELETED" else pod))
        return events

    return d.kind.name == "Pod" and "watch" in d.request.query and outline(d.ours) == outline(d.theirs)


@accept
def resize_keeps_claims(d):
    """Kubernetes overlooks claims when it compares: it refuses every resize of a container that has some, and lets one add them."""
    if not d.request.path.endswith("/resize") or d.level != "acceptance":
        return False
    pod = d.before if d.ours.is_success else d.theirs.content
    has_claims = values_at(pod, "spec.containers.resources.claims") or values_at(pod, "spec.initContainers.resources.claims")
    return has_claims and any(only_refused_for(answer, r"^spec(\.initContainers\[\d+\])?$") for answer in (d.ours, d.theirs))


@accept
def health_of_devices_is_not_checked(d):
    """A node passes on what device plugins say. A refusal would block the whole status of the pod."""
    return d.ours.is_success and only_refused_for(d.theirs, r"\.allocatedResourcesStatus")


@accept
def protocols_share_a_node_port(d):
    """Ports of one number get one node port. Kubernetes does that only in a new Service."""
    if not d.before or not only_at(d, r"[nN]odePort$"):
        return False
    ours, theirs = ({(port["port"], port.get("nodePort")) for port in answer.content["spec"]["ports"]} for answer in (d.ours, d.theirs))
    return len(ours) < len(theirs)


@accept
def null_as_a_key_is_no_key(d):
    """In a patch of a list, Kubernetes takes it for a key of its own, and so adds or orders the item differently."""
    lists = [path[-3] for path, value in trees.walk(d.request.body)
             if value is None and len(path) > 2 and isinstance(path[-2], int) and path[-1] in (*LIST_KEYS, "protocol", "kind")]
    if not lists or not (is_apply(d) or "strategic" in d.request.media):
        return False
    return any(name in f"{d.places} {d.ours.message} {d.theirs.message}" for name in lists)


@accept
def empty_is_the_same_as_absent(d):
    """Kubernetes stores no empty map or list, yet for a few immutable fields it takes one for a change."""
    if not d.before or not d.ours.is_success or not only_refused_for(d.theirs, "^(parameters|data|binaryData)$"):
        return False
    return not any(content.get(field) for field, _ in d.theirs.causes for content in (d.before, d.ours.content))


@accept
def free_form_json_compares_by_meaning(d):
    """Kubernetes compares its bytes, so that another order of keys changes an immutable field."""
    if not d.before or not d.ours.is_success or not only_refused_for(d.theirs, r"^(spec|data|status\.allocation)$"):
        return False
    has_json = d.kind.name == "ControllerRevision" or "'opaque'" in str(d.before)
    return has_json and all(values_at(d.before, field) == values_at(d.ours.content, field) for field, _ in d.theirs.causes)


@accept
def whole_number_is_an_integer(d):
    """Both store 0.0 as 0, which both refuse for a fractional multipleOf. Kubernetes checks it before it is stored."""
    return d.theirs.is_success and only_refused_for(d.ours, r"^spec\.ratio$") and d.theirs.content["spec"]["ratio"] == 0


@accept
def apply_leaves_no_husk(d):
    """An object whose last field an apply gives up is removed. Kubernetes may keep its zeros, or make it a null and refuse that."""
    if not is_apply(d) or not d.before or not d.ours.is_success:
        return False
    if d.level == "object":
        return all(ours == ABSENT and isinstance(theirs, dict) and theirs and not any(theirs.values()) for _, ours, theirs in d.places)
    fields = [field for field, _ in d.theirs.causes if field != "<nil>"]
    return '"null"' in d.theirs.message and all(values_at(d.before, field) and not values_at(d.request.body, field) for field in fields)


@accept
def unused_generate_name(d):
    """Beside a name it has no effect. The servers differ in the kinds and writes for which they check it all the same."""
    if not d.before and not trees.get(d.request.body, "metadata", "name"):
        return False
    return d.level == "acceptance" and any(only_refused_for(answer, r"^metadata\.generateName$") for answer in (d.ours, d.theirs))


@accept
def disabled_field_of_a_status(d):
    """Tripod drops the fields of a feature that is off everywhere. Kubernetes forgets this one."""
    return only_at(d, r"Statuses\[\d+\]\.stopSignal$")


@accept
def partial_metadata_is_complete(d):
    """There, Kubernetes omits the annotations that stand for internal fields."""
    return "PartialObjectMetadata" in d.request.accept and d.level == "object" and all(
        theirs == ABSENT and re.search(r"daemonset\.template\.generation|autoscaling\.alpha", f"{path}{ours}") for path, ours, theirs in d.places)


@accept
def finalize_keeps_metadata(d):
    """The right to finalize a namespace is none to change its labels, which PodSecurity obeys."""
    kept = r"^\.?metadata\.(labels|annotations|finalizers|ownerReferences)"
    return d.request.path.endswith("/finalize") and (only_at(d, kept) or only_refused_for(d.theirs, kept))


@accept
def second_cpu_target_is_kept(d):
    """In autoscaling/v1, Kubernetes loses all targets for the utilization of CPU but the first."""
    second = '"resource":{"name":"cpu","targetAverageUtilization"'
    return only_at(d, r"\.annotations") and all(second in str(ours) and second not in str(theirs) for _, ours, theirs in d.places)


@accept
def order_of_metrics(d):
    """It has no meaning. A write in autoscaling/v1 puts the CPU last; in Tripod, so does a write of the status."""
    if d.request.method != "GET" or not only_at(d, r"^\.spec\.metrics\["):
        return False
    ours, theirs = (answer.content["spec"]["metrics"] for answer in (d.ours, d.theirs))
    return len(ours) == len(theirs) and all(ours.count(metric) == theirs.count(metric) for metric in ours)


@accept
def dry_delete_answers_like_a_real_one(d):
    """If it would drop the last finalizer, Kubernetes answers with an empty object."""
    return (d.request.method == "DELETE" and trees.get(d.request.body, "dryRun") and d.level == "object"
            and d.theirs.content["kind"] != "Status" and not trees.get(d.theirs.content, "metadata", "name"))


@accept
def external_name_has_no_traffic_policy(d):
    """Kubernetes stores one, and hides it in all answers but those of the status."""
    return only_at(d, r"^\.spec\.internalTrafficPolicy$") and d.request.path.endswith("/status") and d.before["spec"]["type"] == "ExternalName"


# ---- Kubernetes has changed since 1.34 ----

@accept
def applied_empty_value_stays(d):
    """If an apply empties a map or list, 1.34 turns it into null or removes it."""
    empty = [path for path, value in trees.walk(d.request.body) if value in ({}, [])]
    if not is_apply(d) or not d.before or not empty:
        return False
    names = "|".join(re.escape(str(step)) for path in empty for step in path)
    if d.level == "object":
        changed = [place for place in d.places if "generation" not in place[0]]
        return all(re.search(rf"\.({names})$", path) and theirs in (ABSENT, None) for path, _, theirs in changed) and bool(changed)
    if d.ours.is_success:
        return only_refused_for(d.theirs, rf"({names}|<nil>)$")
    dropped = [re.escape(str(path[-1])) for path in empty if trees.get(d.before, *path) and trees.get(d.theirs.content, *path) != {}]
    return dropped and only_refused_for(d.ours, "|".join([*dropped, "<nil>"]))


@accept
def resources_of_a_suspended_job(d):
    """They can be changed now."""
    if d.kind.name != "Job" or not d.ours.is_success or not only_refused_for(d.theirs, r"^spec\.template$") or not d.before["spec"]["suspend"]:
        return False
    changes = [path for path, _, _ in trees.differences(d.before["spec"], d.ours.content["spec"]) if "ontainers" in path]
    return changes and all(".resources" in path for path in changes)


@accept
def counters_have_slices_of_their_own(d):
    """A ResourceSlice now has either devices or shared counters, so devices name counters of other slices."""
    if d.kind.name != "ResourceSlice" or d.level != "acceptance":
        return False
    if d.ours.is_success:
        return only_refused_for(d.theirs, r"\.consumesCounters")
    return only_refused_for(d.ours, "^spec$") and all(d.theirs.content["spec"].get(name) for name in ("devices", "sharedCounters"))
