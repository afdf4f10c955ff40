# SPDX-License-Identifier: Apache-2.0
"""How the causes in accepted.py show. A symptom matches a Difference `d` as narrowly as it can."""
import itertools
import json
import re

import owners
import trees
from edits import LIST_KEYS, Edit, perform
from trees import ABSENT

OPTIONAL_KEYS = {"secrets": "name", "conditions": "type"}
TYPES = {"object": dict, "array": list, "string": str, "boolean": bool, "integer": (int, float), "number": (int, float)}


def is_apply(d):
    return "apply" in d.request.media


def statuses(d):
    return d.ours.status, d.theirs.status


def only_at(d, pattern):
    return d.level == "object" and all(re.search(pattern, path) for path, _, _ in d.places)


def only_refused_for(answer, pattern):
    return answer.status == 422 and answer.causes and all(re.search(pattern, field) for field, _ in answer.causes)


def plain_field(field):
    """A field as errors name it, without the items of the lists on its way."""
    return re.sub(r"\[.*?\]", "", field).lstrip(".")


def field_name(path):
    return ".".join(step for step in path if isinstance(step, str))


def values_at(content, field):
    """The values of a field as errors name it, in all items of the lists on its way."""
    wanted = plain_field(field)
    return [value for path, value in trees.walk(content) if field_name(path) == wanted]


def sent_content(d):
    """The body of the request, or the object that a JSON patch makes."""
    if not isinstance(d.request.body, list) or subresource_of(d) == "scale":
        return d.request.body
    content = trees.copy(d.before)
    for edit in d.request.body:
        path = []
        for step in edit["path"].split("/")[1:]:
            is_index = isinstance(trees.get(content, *path), list)
            path.append(int(step) if is_index else step.replace("~1", "/").replace("~0", "~"))
        perform(content, Edit(edit["op"], path, edit.get("value")))
    return content


def is_applier(d, manager):
    return is_apply(d) and (manager.name, manager.subresource) == (d.request.query["fieldManager"], subresource_of(d))


def is_given_up(d, field):
    """Whether the applier has owned something at or below the field, and now sends nothing there."""
    owned = [plain_field(owners.spell(claimed)) for manager, claimed in owners.claims(d.owners_before) if is_applier(d, manager)]
    return any(f"{name}.".startswith(f"{plain_field(field)}.") for name in owned) and not values_at(d.request.body, field)


def subresource_of(d):
    return d.request.path.removeprefix(d.kind.collection + "/").partition("/")[2] if d.request.path != d.kind.collection else ""


def is_ignored(d, field):
    """Whether this write cannot change the field, although Kubernetes changes its owners."""
    if subresource_of(d) == "ephemeralcontainers":
        return field[:2] not in (("f:spec", "f:ephemeralContainers"), ("f:metadata", "f:generateName"))
    if subresource_of(d) == "status":
        return field[0] != "f:status" and (d.kind.is_custom or d.kind.name == "ResourceClaim")
    return field[0] == "f:status" and (d.kind.name == "ServiceCIDR" or subresource_of(d) == "resize")


def is_unchanged(d, manager, field):
    if manager.api_version != d.kind.api_version and not d.kind.is_custom:  # There, the field may have another name.
        return all(values_at(d.before, part) == values_at(d.ours.content, part) for part in (field[0][2:], "metadata.annotations"))
    return owners.values_of(d.before, field) == owners.values_of(d.ours.content, field)


def differing_fields(d):
    """Those with other owners, or with a conflict on one server."""
    if d.level == "owners":
        return {owners.spell(field) for _, field in owners.claims(d.ours.owners[0]) ^ owners.claims(d.theirs.owners[0])}
    return {field for field, _ in d.ours.causes | d.theirs.causes} if 409 in statuses(d) else set()


def is_empty_key(list_name, name, value):
    if value == "":
        return name in ("protocol", OPTIONAL_KEYS.get(list_name))
    return value is None and name in (*LIST_KEYS, "protocol", "kind")


def is_husk(value):
    return value is None or (isinstance(value, dict) and value and not any(value.values()))


def is_hollow(value):
    """Whether it is an empty list, or a map with only such values and the zeros that JSON always shows."""
    return value == [] or (isinstance(value, dict) and all(not inner or is_hollow(inner) for inner in value.values()))


def is_plain_name(value):
    """Whether it is surely valid as the name of a node, or as labels."""
    texts = [*value, *value.values()] if isinstance(value, dict) else [value]
    return all(re.fullmatch(r"[a-z]{1,9}(\.test)?", text or "") for text in texts)


def class_of(spec):
    """The QoS class of a stored pod, whose quantities are in canonical form."""
    parts = [spec] if spec.get("resources") else [*spec.get("initContainers", ()), *spec["containers"]]
    pairs = [[trees.get(part, "resources", side, name) or "0" for side in ("requests", "limits")] for part in parts for name in ("cpu", "memory")]
    if all(pair == ["0", "0"] for pair in pairs):
        return "BestEffort"
    return "Guaranteed" if all(request == limit != "0" for request, limit in pairs) else "Burstable"


def has_keyless_item(content):
    """In the lists whose key has no default."""
    for path, item in trees.walk(content):
        if len(path) > 1 and path[-2] in OPTIONAL_KEYS and not trees.get(item, OPTIONAL_KEYS[path[-2]]):
            return True
    return False


def has_wrong_type(schema, value):
    if value is not None and not isinstance(value, TYPES.get(schema.get("type"), object)):
        return True
    members = schema.get("properties", {})
    return any(has_wrong_type(members.get(step) or schema.get("items", {}), inner) for step, inner in trees.children(value))


def has_repeated_item(content):
    """In a list that is a set, or has keys."""
    for path, items in trees.walk(content):
        if isinstance(items, list) and path and path[-1] in ("conditions", "finalizers", "ownerReferences"):
            keys = [str(trees.get(item, "type") or trees.get(item, "uid") or item) for item in items]
            if len(set(keys)) < len(keys):
                return True
    return False


def has_manager_of_other_version(d):
    return any(manager.api_version != d.kind.api_version for manager, _ in owners.claims(d.owners_before))


def is_unfit_for_conversion(d):
    """Whether an item repeats, or the write sets the field that only one version of a Thing has."""
    conditions = trees.get(d.before, "metadata", "annotations", "autoscaling.alpha.kubernetes.io/conditions")
    if has_repeated_item([sent_content(d), d.before, d.ours.content, {"conditions": json.loads(conditions or "[]")}]):
        return True
    return d.kind.api_version == "a.test/v2" and values_at(sent_content(d), "spec.newer")


def has_lost_owners(d):
    if d.theirs.owners != [{}]:
        return False
    if d.kind.is_custom and subresource_of(d) != "scale" and has_wrong_type(d.kind.schema, sent_content(d)):
        return True
    if has_manager_of_other_version(d) and is_unfit_for_conversion(d):
        return True
    return any(has_keyless_item(content) for content in (sent_content(d), d.before, d.ours.content))


def drops_last_finalizer(d):
    if d.request.method not in ("PUT", "PATCH"):
        return False
    return trees.get(d.before, "metadata", "deletionTimestamp") and not trees.get(sent_content(d), "metadata", "finalizers")


# ---- Symptoms ----

def unchanged_field_has_no_conflict(d):
    """Kubernetes compares spellings, such as "1000m" and "1", and some parts that the write then ignores."""
    if not is_apply(d) or statuses(d) != (200, 409):
        return False
    conflicts = {field for field, _ in d.theirs.causes}
    earlier = owners.claims(d.owners_before) or {claim for claim in owners.claims(d.ours.owners[0]) if claim[0].name == "before-first-apply"}
    unchanged = {owners.spell(field) for manager, field in earlier if is_unchanged(d, manager, field)}
    return conflicts and conflicts <= unchanged


def unchanged_field_keeps_its_owners(d):
    """Kubernetes moves it to the writer in those cases too, and keeps owners of a map or list that an apply has emptied."""
    if d.level != "owners" or d.request.method not in ("POST", "PUT", "PATCH"):
        return False
    if has_lost_owners(d):
        return False
    before, ours, theirs = (owners.claims(entries) for entries in (d.owners_before, d.ours.owners[0], d.theirs.owners[0]))

    def is_explained(manager, field):
        is_kept = ((manager, field) in ours) == ((manager, field) in before)
        if is_ignored(d, field):
            return is_kept and is_unchanged(d, manager, field)
        if not d.before or is_applier(d, manager):  # An applier owns what it has sent, changed or not.
            return False
        if is_kept:
            return is_unchanged(d, manager, field)
        is_emptied = not any(owners.values_of(d.ours.content, field)) and not any(other[:len(field)] == field for _, other in ours)
        had_content = any(other[:len(field)] == field != other for _, other in before)
        was_dropped = not owners.values_of(d.before, field[:-1])  # By the write that has made it an owner.
        return is_apply(d) and (manager, field) in theirs and is_emptied and (had_content or was_dropped)

    return ours != theirs and all(is_explained(*claim) for claim in ours ^ theirs)


def unchanged_field_stays_adopted(d):
    """The same for an object without owners, whose fields go to before-first-apply."""
    if d.level != "owners" or not is_apply(d) or not d.before or d.owners_before or d.theirs.owners == [{}]:
        return False
    ours, theirs = owners.claims(d.ours.owners[0]), owners.claims(d.theirs.owners[0])
    applied = {field for manager, field in theirs if is_applier(d, manager)}
    return ours > theirs and all(manager.name == "before-first-apply" and field in applied and is_unchanged(d, manager, field)
                                 for manager, field in ours - theirs)


def generation_needs_a_change(d):
    """Kubernetes also counts changes that it then does not store, which makes controllers work for nothing."""
    if not only_at(d, r"^\.metadata\.generation$") or not d.before:
        return False
    if d.request.method not in ("PUT", "PATCH") or {**d.ours.content, "metadata": None} != {**d.before, "metadata": None}:
        return False
    counted = {"Deployment": ["annotations"], "EndpointSlice": ["labels"]}.get(d.kind.name, [])
    return all(d.ours.content["metadata"].get(name) == d.before["metadata"].get(name) for name in ("generation", *counted))


def orphan_dependents_false_is_background(d):
    """For this deprecated option, Kubernetes answers 202, and deletes a namespace in the foreground."""
    if trees.get(d.request.body, "orphanDependents") is not False or statuses(d) != (200, 202):
        return False
    paths = [path for path, _, _ in trees.differences(d.ours.content, d.theirs.content)]
    if d.kind.name != "Namespace":
        return not paths
    marks = set() if d.before["spec"] else {".metadata.deletionTimestamp", ".status.phase"}  # See finalized_namespace_goes_at_once.
    return set(paths) <= {".metadata.finalizers", *marks}


def eviction_marks_only_pods_that_it_ends(d):
    """Kubernetes also adds DisruptionTarget if it then refuses the options, or if the pod is terminating for another reason."""
    return (d.request.path.endswith("/eviction") and only_at(d, r"^\.status\.(conditions|phase)") and d.ours.content["status"] == d.before["status"]
            and ("deletionTimestamp" in d.before["metadata"] or "deletionTimestamp" not in d.theirs.content["metadata"]))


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


def binding_makes_no_invalid_pod(d):
    """Kubernetes does not check the node's name, labels and annotations, and then refuses every update of the pod."""
    if not d.request.path.endswith("/binding") or not d.theirs.is_success:
        return False
    if not only_refused_for(d.ours, r"^(target\.name|metadata\.(labels|annotations))$"):
        return False
    return not any(is_plain_name(value) for field, _ in d.ours.causes for value in values_at(d.request.body, field))


def health_of_devices_is_not_checked(d):
    """A node passes on what device plugins say. A refusal would block the whole status of the pod."""
    return d.ours.is_success and only_refused_for(d.theirs, r"\.allocatedResourcesStatus")


def finalize_keeps_metadata(d):
    """The right to finalize a namespace is none to change its labels, which PodSecurity obeys."""
    parts = ("labels", "annotations", "ownerReferences")
    kept = rf"^\.?metadata\.({'|'.join(parts)})"
    if not d.request.path.endswith("/finalize") or not (only_at(d, kept) or only_refused_for(d.theirs, kept)):
        return False
    return all(trees.get(d.ours.content, "metadata", part) == trees.get(d.before, "metadata", part) for part in parts)


def stored_error_refuses_no_update(d):
    """Kubernetes checks some writes less, such as a Binding. It then refuses even an empty patch, with each of these errors."""
    if d.kind.is_custom or subresource_of(d) not in ("", "status", "eviction") or not d.unchanged or not d.unchanged.causes or not d.theirs.causes:
        return False
    return all(error in d.unchanged.content["details"]["causes"] for error in d.theirs.content["details"]["causes"])


def stored_family_refuses_no_update(d):
    """A Service can have an IP family that the cluster lacks. Kubernetes then refuses an update that omits the policy."""
    if not d.before or not d.ours.is_success or not only_refused_for(d.theirs, r"^spec\.ipFamilies\[\d\]$"):
        return False
    sent, stored = sent_content(d).get("spec") or {}, d.before["spec"]
    if sent.get("ipFamilyPolicy") or sent.get("ipFamilies") not in (None, stored.get("ipFamilies")):
        return False
    return "not configured" in d.theirs.message and d.ours.content["spec"] == stored


def stored_custom_error_refuses_no_update(d):
    """Kubernetes spares an unchanged spec too, unless it has free-form members."""
    if not d.before or statuses(d) != (200, 422):
        return False
    old, new = d.before.get("spec"), d.ours.content.get("spec")
    if d.kind.name != "Thing" or not (trees.get(old, "free") or trees.get(old, "inner")) or not only_refused_for(d.theirs, "^(spec|<nil>)"):
        return False
    return new.get("replicas", 0) == old.get("size") if subresource_of(d) == "scale" else old == new


def unused_generate_name(d):
    """Beside a name it has no effect. For some kinds, Kubernetes checks it in more writes all the same."""
    if not d.before and not trees.get(d.request.body, "metadata", "name"):
        return False
    return d.ours.is_success and only_refused_for(d.theirs, r"^metadata\.generateName$")


def empty_policy_is_the_default(d):
    """A refusal would leave stored workloads without pods."""
    policies = r"\.(supplementalGroups|seLinuxChange|nodeAffinity|nodeTaints)Policy$"
    return (d.ours.is_success and only_refused_for(d.theirs, policies)
            and set(re.findall(r'Unsupported value: "(.*?)"', d.theirs.message)) == {""})


def zero_in_the_metadata_of_a_template(d):
    """In the metadata of a claim's template, Kubernetes allows only labels and annotations."""
    return (d.ours.is_success and only_refused_for(d.theirs, r"spec\..*metadata\.deletionGracePeriodSeconds$")
            and not any(any(values_at(d.ours.content, field)) for field, _ in d.theirs.causes))


def number_exceeds_its_format(d):
    """Kubernetes checks int32 and float since 1.36. It then refuses every value if a bound in the schema exceeds the format."""
    if not d.ours.is_success or not only_refused_for(d.theirs, ""):
        return False
    return all(re.search(r"value must be of type \w+ with format (int32|float) in ", cause["message"]) for cause in d.theirs.content["details"]["causes"])


def empty_list_is_not_set(d):
    """Kubernetes refuses one in an ephemeral container, in the metadata of a template, or beside devices, although it would not store it."""
    if d.kind.name == "ResourceSlice" and d.ours.is_success and only_refused_for(d.theirs, "^spec$"):
        return "`sharedCounters` or `devices`" in d.theirs.message and len(d.theirs.content["details"]["causes"]) == 1 and any(
            trees.get(sent_content(d), "spec", name) == [] for name in ("devices", "sharedCounters"))
    fields = r"ephemeralContainers\[\d+\]\.(ports|resizePolicy|resources)|metadata\.(finalizers|ownerReferences)"
    return (d.ours.is_success and only_refused_for(d.theirs, rf"^spec\.({fields})$")
            and not any(any(values_at(d.ours.content, field)) for field, _ in d.theirs.causes))


def empty_key_is_no_key(d):
    """In a patch of a list, Kubernetes takes null or an empty protocol for a key of its own, although it stores the default."""
    if not is_apply(d) and "strategic" not in d.request.media:
        return False
    members = [(path, value) for path, value in trees.walk(d.request.body) if len(path) > 2 and isinstance(path[-2], int)]
    lists = [path[-3] for path, value in members if is_empty_key(path[-3], path[-1], value)]
    if d.level == "object":
        subjects = [path for path, _, _ in d.places if "generation" not in path]
        if not all(any(values_at(d.ours.content, field_name(path[:-2]))) for path, value in members if is_empty_key(path[-3], path[-1], value)):
            return False
    elif d.ours.is_success and any(reason == "FieldValueRequired" and any(not value for value in values_at(d.ours.content, field))
                                   for field, reason in d.theirs.causes):
        return False
    else:
        subjects = differing_fields(d) or [d.ours.message + d.theirs.message]
    return subjects and all(any(name in subject for name in lists) for subject in subjects)


def strategic_null_always_removes(d):
    """In a new item of a list, and in the selector of a disruption budget, Kubernetes stores "" or "0" for a null in a map."""
    if "strategic" not in d.request.media or d.level != "object":
        return False
    added = [(".".join((place, *map(str, path))), ours, value) for place, ours, theirs in d.places if "generation" not in place
             for path, value in trees.walk(theirs) if not (value and isinstance(value, dict))]
    return added and all(ours == ABSENT and value in ("", "0") and None in values_at(d.request.body, field) for field, ours, value in added)


def applied_empty_value_stays(d):
    """If an apply empties a map or list, Kubernetes turns it into null or removes it."""
    empty = [path for path, value in trees.walk(d.request.body) if value in ({}, [])]
    if not is_apply(d) or not d.before or not empty:
        return False
    places = {field_name(path[:depth]) for path in empty for depth in range(1, len(path) + 1)}  # A parent can go with its last member.
    if d.level == "object":
        changed = [place for place in d.places if "generation" not in place[0]]
        return changed and all(plain_field(path) in places and is_hollow(ours) and theirs in (ABSENT, None) for path, ours, theirs in changed)
    if d.ours.is_success:
        fields = {plain_field(field) for field, _ in d.theirs.causes if field != "<nil>"}
        is_present = d.kind.is_custom or all(any(values_at(d.ours.content, field)) for field in fields)  # By defaults.
        is_missed = '"null"' in d.theirs.message or (is_present and {reason for _, reason in d.theirs.causes} == {"FieldValueRequired"})
        return d.theirs.status == 422 and is_missed and fields and fields <= places
    dropped = {field_name(path) for path in empty if trees.get(d.before, *path) and trees.get(d.theirs.content, *path) is None}
    fields = {plain_field(field) for field, _ in d.ours.causes if field != "<nil>"}
    if d.kind.name == "ResourceClaim" and "status.allocation" in dropped:
        fields.discard("status.devices")  # Without an allocation, no device has a status.
    return d.ours.status == 422 and fields and all(any(f"{field}.".startswith(f"{gone}.") for gone in dropped) for field in fields)


def emptied_map_stays_for_its_owner(d):
    """If an apply gives up the last field of a map that another manager owns, Kubernetes removes the map too."""
    if not is_apply(d) or not d.before or d.level != "object":
        return False
    owned = {owners.spell(field) for manager, field in owners.claims(d.owners_before) if not is_applier(d, manager)}
    changed = [place for place in d.places if place[0] != ".metadata.generation"]
    return changed and all(path in owned and theirs == ABSENT and (ours == {} or is_husk(ours)) for path, ours, theirs in changed)


def holds_only_nulls(d, path):
    """Whether Kubernetes makes nulls of the maps in this object, or of the metadata of an embedded object, and so keeps it for its owner."""
    is_owned = any(owners.spell(field) == path for manager, field in owners.claims(d.owners_before) if not is_applier(d, manager))
    members = [member for value in values_at(d.before, path) for member in value.values()]
    return is_owned and (path == ".spec.inner.metadata" or all(isinstance(member, dict) for member in members))


def apply_leaves_no_husk(d):
    """An object whose last field an apply gives up is removed. Kubernetes may keep its zeros, or make it a null and refuse that."""
    if not is_apply(d) or not d.before or not d.ours.is_success:
        return False
    if d.kind.is_custom and d.places == [(".spec.inner.metadata", ABSENT, {})]:  # In an embedded object, that null becomes empty.
        return any(values_at(d.before, "spec.inner.metadata")) and not values_at(d.request.body, "spec.inner.metadata")
    if d.level == "object":
        return all(ours == ABSENT and (is_husk(theirs) or (theirs == {} and holds_only_nulls(d, path))) and is_given_up(d, path)
                   for path, ours, theirs in d.places)
    fields = [field for field, _ in d.theirs.causes if field != "<nil>"]
    return '"null"' in d.theirs.message and all(values_at(d.before, field) and is_given_up(d, field) for field in fields)


def applied_null_leaves_no_husk(d):
    """If the null gives up the last field of a map within an object, Kubernetes keeps that object without content."""
    if not is_apply(d) or not d.before or d.level != "object":
        return False
    changed = [place for place in d.places if place[0] != ".metadata.generation"]
    return changed and all((ours, theirs) == (ABSENT, {}) and values_at(d.request.body, path) == [None] and any(values_at(d.before, path))
                           for path, ours, theirs in changed)


def null_without_effect_has_no_owner(d):
    """An applied null leaves a map or list of a custom object that other managers have filled. Kubernetes makes the applier its owner."""
    if not is_apply(d) or not d.kind.is_custom or d.level != "owners":
        return False
    ours, theirs = owners.claims(d.ours.owners[0]), owners.claims(d.theirs.owners[0])

    def is_filled(field):
        has_content = any(value and isinstance(value, (dict, list)) for value in owners.values_of(d.ours.content, field))
        return has_content and any(not is_applier(d, manager) and other[:len(field)] == field for manager, other in ours)

    return ours < theirs and all(is_applier(d, manager) and owners.values_of(d.request.body, field) == [None] and is_filled(field)
                                 for manager, field in theirs - ours)


def pruned_field_is_required(d):
    """For Kubernetes, the null of an emptied free-form map counts as present. It then stores the object without that required field."""
    if not is_apply(d) or not d.kind.is_custom or statuses(d) != (422, 200) or not d.ours.causes:
        return False
    return all(reason == "FieldValueRequired" and is_given_up(d, field) and not values_at(d.theirs.content, field) for field, reason in d.ours.causes)


def husk_refuses_no_apply(d):
    """Kubernetes misses the required fields of an object that the apply has given up as a whole."""
    if not is_apply(d) or not d.before or statuses(d) != (200, 422):
        return False
    owned = {owners.spell(field) for manager, field in owners.claims(d.owners_before) if is_applier(d, manager)}
    missed = [field for field, reason in d.theirs.causes if reason == "FieldValueRequired"]
    parents = {field.rpartition(".")[0] for field in missed}
    return (missed and all(f".{field}" in owned for field in missed) and not any(any(values_at(d.request.body, p)) for p in parents)
            and all(field in missed or any(p.startswith(field) for p in parents) for field, _ in d.theirs.causes))


def strategic_patch_without_internal_error(d):
    """Kubernetes fails to merge into a map of lists or objects, or into a list with an item that is null or has no key."""
    return "strategic" in d.request.media and statuses(d) == (200, 500) and re.search(
        "data type is not struct|types are not identical|does not contain declared merge key|unable to find api field", d.theirs.message)


def apply_to_the_scale_of_a_custom_kind(d):
    """It fails in Kubernetes with an internal error."""
    return is_apply(d) and d.request.path.endswith("/scale") and statuses(d) == (200, 500) and "invalid group/version" in d.theirs.message


def patch_does_not_cut_numbers(d):
    """An apply or strategic patch in Kubernetes stores 2147483648 in 32 bits as a negative number. Its other writes refuse it, as Tripod's do."""
    if not d.theirs.is_success or not any(value == 2**31 for _, value in trees.walk(d.request.body)):
        return False
    sent, stored = ([value for _, value in trees.walk(content)].count(2**31) for content in (d.request.body, d.theirs.content))
    if stored >= sent + [value for _, value in trees.walk(d.before)].count(2**31):
        return False
    if "strategic" in d.request.media:
        return only_refused_for(d.ours, "^patch$")
    return is_apply(d) and d.ours.status == 500


def scale_does_not_cut_numbers(d):
    """Kubernetes also cuts the replicas of a custom object that a version without a scale has written."""
    return subresource_of(d) == "scale" and only_at(d, r"\.replicas$") and all(place[1:] == (2**31, -2**31) for place in d.places)


def applied_generation_is_whole(d):
    """In a custom object, Kubernetes overwrites a fractional generation before it decodes the metadata."""
    return (is_apply(d) and d.kind.is_custom and d.ours.status == 500 and d.theirs.is_success
            and isinstance(trees.get(d.request.body, "metadata", "generation"), float))


def applied_string_with_a_format_is_text(d):
    """Kubernetes lets an apply have any scalar there, and so overlooks a number in a part that the write ignores."""
    if not is_apply(d) or not d.kind.is_custom or d.ours.status != 500 or not d.theirs.is_success:
        return False
    for path, value in trees.walk(d.request.body):
        schema = d.kind.schema
        for step in path:
            schema = schema.get("properties", {}).get(step) or schema.get("items", {})
        if schema.get("type") == "string" and "format" in schema and isinstance(value, (int, float)) and trees.get(d.theirs.content, *path) != value:
            return True
    return False


def new_object_has_no_grace_period(d):
    """Kubernetes drops deletionGracePeriodSeconds from a new object too, unless an apply creates it."""
    return is_apply(d) and not d.before and only_at(d, r"^\.metadata\.deletionGracePeriodSeconds$")


def class_of_a_new_pod_is_computed(d):
    """Kubernetes takes it from the sent status, so a pod without requests can call itself Guaranteed."""
    if not only_at(d, r"^\.status\.qosClass$") or d.before:
        return False
    _, ours, theirs = d.places[0]
    return theirs == trees.get(d.request.body, "status", "qosClass") and ours == class_of(d.ours.content["spec"])


def resize_keeps_claims(d):
    """Kubernetes overlooks claims when it compares: it refuses every resize of a container that has some, and lets one add them."""
    if not d.request.path.endswith("/resize") or d.level != "acceptance":
        return False
    pod = d.before if d.ours.is_success else d.theirs.content
    has_claims = values_at(pod, "spec.containers.resources.claims") or values_at(pod, "spec.initContainers.resources.claims")
    if d.ours.is_success:
        changed = [path for path, _, _ in trees.differences(d.before["spec"], d.ours.content["spec"])]
        if not all(re.search(r"\.(resources(\.(requests|limits).*)?|resizePolicy.*)$", path) for path in changed):
            return False
    return has_claims and any(only_refused_for(answer, r"^spec(\.initContainers\[\d+\])?$") for answer in (d.ours, d.theirs))


def immutable_field_compares_as_stored(d):
    """For a few, Kubernetes sees a change in an empty map, in a fraction of a second, or in the order of keys in free-form JSON."""
    fields = "parameters|data|binaryData"
    if "'opaque'" in str(d.before):
        fields += r"|spec|status\.allocation"
    if d.kind.name == "Job" and ".5Z" in str(d.request.body) and re.search("immutable|cannot be removed", d.theirs.message):
        fields += r"|status\.(start|completion)Time"
    if not d.before or not d.ours.is_success or not only_refused_for(d.theirs, f"^({fields})$"):
        return False
    return all(values_at(d.before, field) == values_at(d.ours.content, field) for field, _ in d.theirs.causes)


def time_of_a_phase_compares_as_stored(d):
    """Kubernetes takes a further fraction of a second for a new time, and so keeps the old time for a volume's new phase."""
    return (only_at(d, r"^\.status\.lastPhaseTransitionTime$") and ".5Z" in str(d.request.body)
            and d.places[0][2] == d.before["status"].get("lastPhaseTransitionTime") and d.ours.content["status"].get("phase") != d.before["status"].get("phase"))


def custom_object_is_checked_as_stored(d):
    """Kubernetes checks it before it drops an applied null, and so stores an object that it would refuse."""
    if not d.kind.is_custom or not d.theirs.is_success or d.ours.status != 422:
        return False
    causes = [(field, reason) for field, reason in d.ours.causes if field != "<nil>"]
    return is_apply(d) and causes and all(reason == "FieldValueRequired" and None in values_at(d.request.body, field) for field, reason in causes)


def applied_empty_list_keeps_its_parent(d):
    """Kubernetes prunes an applied object that has only empty lists, so it misses required fields until the apply is repeated."""
    if not is_apply(d) or not d.before or statuses(d) != (422, 200):
        return False

    def is_pruned(parent):
        members = [member for value in values_at(d.request.body, parent) if isinstance(value, dict) for member in value.values()]
        return members and all(member == [] for member in members) and not values_at(d.theirs.content, parent)

    causes = [(field, reason) for field, reason in d.ours.causes if field != "<nil>"]
    return causes and all(reason == "FieldValueRequired" and is_pruned(field.rpartition(".")[0]) for field, reason in causes)


def template_has_no_foreign_source(d):
    """Its feature is off, but Kubernetes drops it only from the claims that are made of the template."""
    sent = [value for path, value in trees.walk(sent_content(d)) if "dataSourceRef" in path[-1:]]
    if d.level == "acceptance" and d.ours.is_success and any(trees.get(source, "namespace") is not None for source in sent):
        if d.kind.name == "StatefulSet" and d.before and only_refused_for(d.theirs, "^spec$"):
            return d.ours.content["spec"].get("volumeClaimTemplates") == d.before["spec"].get("volumeClaimTemplates")
        return only_refused_for(d.theirs, r"\.volumeClaimTemplate.*\.spec(\.dataSourceRef.*)?$")
    return (only_at(d, r"\.volumeClaimTemplate(s\[\d+\])?\.spec\.dataSourceRef$")
            and all(ours == ABSENT and theirs.get("namespace") for _, ours, theirs in d.places))


def partial_metadata_is_complete(d):
    """There, Kubernetes omits the annotations that stand for internal fields."""
    return "PartialObjectMetadata" in d.request.accept and d.level == "object" and all(
        theirs == ABSENT and re.search(r"daemonset\.template\.generation|autoscaling\.alpha", f"{path}{ours}") for path, ours, theirs in d.places)


def second_cpu_target_is_kept(d):
    """In autoscaling/v1, Kubernetes loses all targets for the utilization of CPU but the first."""
    def without_second(item):
        annotations = dict(item["metadata"].get("annotations", {}))
        metrics = json.loads(annotations.pop("autoscaling.alpha.kubernetes.io/metrics", "[]"))
        others = [m for m in metrics if trees.get(m, "resource", "name") != "cpu" or "targetAverageUtilization" not in m["resource"]]
        return {**item, "metadata": {**item["metadata"], "annotations": annotations}}, others

    def outline(answer):
        return [event for event, _ in itertools.groupby(zip(answer.content["types"], map(without_second, answer.content["objects"])))]

    second = '"resource":{"name":"cpu","targetAverageUtilization"'
    if "watch" in d.request.query:
        return second in str(d.ours.content) and outline(d.ours) == outline(d.theirs)
    return only_at(d, r"\.annotations") and all(second in str(ours) and second not in str(theirs) for _, ours, theirs in d.places)


def second_cpu_target_keeps_the_annotations(d):
    """In autoscaling/v1 a second CPU target is an annotation, so a manager of this version still owns the map of annotations."""
    if d.level != "owners" or d.kind.name != "HorizontalPodAutoscaler":
        return False
    resources = [metric.get("resource") for metric in trees.get(d.ours.content, "spec", "metrics") or ()]
    targets = [item for item in resources if trees.get(item, "name") == "cpu" and trees.get(item, "target", "averageUtilization")]
    ours, theirs = owners.claims(d.ours.owners[0]), owners.claims(d.theirs.owners[0])
    only_ours = {(manager.api_version, field) for manager, field in ours - theirs}
    return len(targets) > 1 and theirs <= ours and only_ours == {("autoscaling/v1", ("f:metadata", "f:annotations"))}


def dry_delete_answers_like_a_real_one(d):
    """If it would drop the last finalizer, Kubernetes answers with an empty object."""
    return (d.request.method == "DELETE" and trees.get(d.request.body, "dryRun") and d.level == "object"
            and d.theirs.content["kind"] != "Status" and not trees.get(d.theirs.content, "metadata", "name"))


def delete_meets_its_precondition(d):
    """If it drops the last finalizer of a terminating object, Kubernetes checks the right resourceVersion again, as an empty one."""
    return (d.request.method == "DELETE" and statuses(d) == (200, 409) and "ResourceVersion in precondition: ," in d.theirs.message
            and trees.get(d.request.body, "preconditions", "resourceVersion") == d.before["metadata"]["resourceVersion"])


def external_name_has_no_traffic_policy(d):
    """Kubernetes stores one, and hides it in all answers but those of the status."""
    if trees.get(d.before, "spec", "type") != "ExternalName":
        return False
    return only_at(d, r"^\.spec\.internalTrafficPolicy$") or differing_fields(d) == {".spec.internalTrafficPolicy"}


def external_name_has_no_cluster_ips(d):
    """Kubernetes stores none either, but its answers derive them from clusterIP. It refuses such a Service."""
    return (only_at(d, r"^\.spec\.clusterIPs$") and d.ours.content["spec"]["type"] == "ExternalName"
            and d.places[0][1:] == (ABSENT, [d.ours.content["spec"].get("clusterIP")]))


def last_answer_has_the_stored_form(d):
    """If a write drops the last finalizer, Kubernetes stores nothing, and so repeats an empty list that it would store as null,
    or a field that the storage version lacks."""
    is_gone = drops_last_finalizer(d) and not trees.get(d.theirs.content, "metadata", "finalizers")
    if d.kind.is_custom:
        return only_at(d, r"^\.spec\.newer$") and is_gone and d.places[0][1] == ABSENT
    return d.level == "object" and drops_last_finalizer(d) and all((ours, theirs) == (None, []) for _, ours, theirs in d.places)


def last_answer_has_the_stored_bytes(d):
    """It then also repeats a null that it would store as no bytes."""
    return not d.kind.is_custom and only_at(d, r"^\.(data|binaryData)\.") and drops_last_finalizer(d) and all(place[1:] == ("", None) for place in d.places)


def status_gets_the_defaults_of_the_stored_type(d):
    """Kubernetes sets the default of ipMode by the type in the body of a Service's status, which it then ignores."""
    if subresource_of(d) != "status" or not d.ours.is_success or not only_refused_for(d.theirs, r"\]\.ipMode$"):
        return False
    is_missed = {reason for _, reason in d.theirs.causes} == {"FieldValueRequired"}
    has_default = set(values_at(d.ours.content, "status.loadBalancer.ingress.ipMode")) >= {"VIP"}
    return is_missed and has_default and trees.get(d.before, "spec", "type") == "LoadBalancer" and trees.get(sent_content(d), "spec", "type") != "LoadBalancer"


def node_port_of_an_external_name_is_allocated(d):
    """When the type changes, Kubernetes takes any such number as allocated, even 22 or that of another Service."""
    if trees.get(d.before, "spec", "type") != "ExternalName" or not d.theirs.is_success or not only_refused_for(d.ours, r"\]\.nodePort$"):
        return False
    refused = [d.theirs.content["spec"]["ports"][int(re.search(r"\d+", field)[0])] for field, _ in d.ours.causes]
    return all(port.get("nodePort") in values_at(d.before, "spec.ports.nodePort") for port in refused)


def owners_outlast_an_unfit_value(d):
    """Kubernetes drops all managedFields if an ignored part has a wrong type, if an item lacks its key, or if a conversion fails."""
    if d.level == "owners":
        return has_lost_owners(d)
    return is_apply(d) and statuses(d) == (200, 500) and "omits" in d.theirs.message and has_keyless_item(d.before)


def apply_outlasts_a_conversion(d):
    """Kubernetes fails if a manager has used another version, and that lacks an applied field or a list repeats an item."""
    return (is_apply(d) and statuses(d) == (200, 500) and has_manager_of_other_version(d)
            and re.search("field not declared in schema|duplicate entries for key", d.theirs.message) and "typed patch" not in d.theirs.message)


def applied_null_conflicts_in_every_version(d):
    """Kubernetes loses the null when it converts the object, and so takes the field from a manager of another version."""
    if not is_apply(d) or statuses(d) != (409, 200) or d.kind.is_custom:
        return False
    conflicts = {field for field, _ in d.ours.causes}
    rivals = [(manager, owners.spell(field)) for manager, field in owners.claims(d.owners_before) if not is_applier(d, manager)]
    versions = [{manager.api_version for manager, owned in rivals if owned == field} for field in conflicts]
    are_unset = all(values_at(d.request.body, field) == [None] and any(values_at(d.before, field)) for field in conflicts)
    return conflicts and are_unset and all(used and d.kind.api_version not in used for used in versions)


def finalized_namespace_goes_at_once(d):
    """Kubernetes only marks it. Its controller skips such a namespace, which so stays until the next write."""
    if d.kind.name != "Namespace" or d.level != "object":
        return False
    if "watch" in d.request.query:
        ours, theirs = d.ours.content["objects"], d.theirs.content["objects"]
        is_finalized = ours and not ours[-1]["spec"] and "deletionTimestamp" not in ours[-1]["metadata"]
        return is_finalized and ours[:-1] == theirs[:-2] and d.ours.content["types"][-1] == "DELETED"
    return (d.request.method == "DELETE" and not d.before["spec"] and "finalizers" not in d.theirs.content["metadata"]
            and "deletionTimestamp" not in d.before["metadata"] and only_at(d, r"\.(deletionTimestamp|finalizers|phase)$"))


def template_generation_is_not_parsed(d):
    """The server sets this annotation of a DaemonSet. Kubernetes fails to convert the object if it is no number."""
    return (d.kind.name == "DaemonSet" and d.ours.is_success and "strconv.ParseInt" in d.theirs.message
            and "deprecated.daemonset.template.generation" in str(d.request.body))


def selectable_fields_find_their_schema(d):
    """Kubernetes misses the schema if all versions have the same schema or the same selectable fields, but not both."""
    if not d.ours.is_success or not only_refused_for(d.theirs, r"\.selectableFields$"):
        return False
    versions = d.ours.content["spec"]["versions"]
    same_schema, same_fields = (all(version.get(part) == versions[0].get(part) for version in versions) for part in ("schema", "selectableFields"))
    return same_schema != same_fields


def rule_finds_its_schema(d):
    """Kubernetes compiles a rule in the additionalProperties of an array with the type of the array's items."""
    if not d.ours.is_success or not only_refused_for(d.theirs, r"\.additionalProperties\..*x-kubernetes-validations\[\d+\]\.rule$"):
        return False
    arrays = [path[-1] for path, schema in trees.walk(d.ours.content) if trees.get(schema, "type") == "array"]
    return all(any(f"[{name}].additionalProperties." in field for name in arrays) for field, _ in d.theirs.causes)


def rule_below_a_scalar_causes_no_panic(d):
    """Kubernetes takes the type of additionalProperties from the values of their parent, and a scalar has none."""
    def has_rule_below(schema):
        return any("x-kubernetes-validations" in path for path, _ in trees.walk(trees.get(schema, "additionalProperties")))

    return d.kind.name == "CustomResourceDefinition" and d.ours.is_success and d.theirs.status == 0 and any(
        trees.get(schema, "type") not in ("object", "array") and has_rule_below(schema) for _, schema in trees.walk(d.ours.content))


# ---- Symptoms of changes since 1.34 ----

def template_of_a_suspended_job(d):
    """Its resources and all its metadata can be changed now, and its scheduling also after the Job has run."""
    if d.kind.name != "Job" or not d.ours.is_success or not only_refused_for(d.theirs, r"^spec\.template$") or not d.before["spec"]["suspend"]:
        return False
    status = d.before["status"]
    has_stopped = any((item.get("type"), item.get("status")) == ("Suspended", "True") for item in status.get("conditions", ()))
    if status.get("active") or ("startTime" in status and not has_stopped):
        return False
    changes = [path for path, _, _ in trees.differences(d.before["spec"]["template"], d.ours.content["spec"]["template"])]
    mutable = r"^\.metadata|ontainers\[\d+\]\.resources|^\.spec\.(nodeSelector|tolerations|schedulingGates|affinity($|\.nodeAffinity))"
    return changes and all(re.search(mutable, path) for path in changes)


def active_job_keeps_its_template(d):
    """In 1.34 a suspended Job can change while it has active pods, if it has no start time."""
    return (d.kind.name == "Job" and d.theirs.is_success and only_refused_for(d.ours, r"^spec\.template$")
            and d.before["spec"]["suspend"] and d.before["status"].get("active") and "startTime" not in d.before["status"])


def resources_of_a_pod_get_later_defaults(d):
    """They now follow admission, so they have no owner. They also include limits, which can change the QoS class, and requests without limits."""
    if d.kind.name != "Pod" or d.before:
        return False
    if d.level == "owners":
        fields = differing_fields(d)
    else:
        has_limits = any(path.startswith(".spec.resources.limits") for path, _, _ in d.places)
        places = [place for place in d.places if not (has_limits and place == (".status.qosClass", "Guaranteed", "Burstable"))]
        fields = d.level == "object" and all(theirs == ABSENT for _, _, theirs in places) and [path for path, _, _ in places]
    return fields and all(field.startswith(".spec.resources.") and not any(values_at(d.request.body, field)) for field in fields)


def empty_resources_of_a_pod_set_no_class(d):
    """Before 1.37 they make it BestEffort, whatever its containers request. PodLevelResourcesFixKubeletQOSClass ends that."""
    return (only_at(d, r"^\.status\.qosClass$") and not d.before and d.ours.content["spec"].get("resources") == {}
            and d.places[0][2] == "BestEffort")


def resources_of_a_pod_outlast_an_update(d):
    """An update without them now keeps them."""
    return (d.kind.name == "Pod" and d.ours.is_success and only_refused_for(d.theirs, "^spec$")
            and '\n+ "Resources": null' in d.theirs.message and d.ours.content["spec"] == d.before["spec"])


def resources_of_a_pod_can_be_resized(d):
    """1.34 refuses every resize of a pod that has some."""
    return (subresource_of(d) == "resize" and statuses(d) == (200, 422) and d.before["spec"].get("resources")
            and "pod-level resources" in d.theirs.message and only_refused_for(d.theirs, r"^\[\]$"))


def absent_devices_have_no_owner(d):
    """1.34 writes a null in their place."""
    return d.kind.name == "ResourceSlice" and differing_fields(d) == {".spec.devices"} and d.ours.is_success and not d.ours.content["spec"]["devices"]


def absent_devices_cannot_be_removed(d):
    """In 1.34, a JSON patch finds that null."""
    return (d.kind.name == "ResourceSlice" and statuses(d) == (422, 200) and not d.ours.causes and not d.before["spec"]["devices"]
            and isinstance(d.request.body, list) and any(edit["op"] != "add" and edit["path"] == "/spec/devices" for edit in d.request.body))


def status_of_a_claim_owns_no_metadata(d):
    """In 1.34 it owns generateName, which it can change."""
    return (d.kind.name == "ResourceClaim" and subresource_of(d) == "status" and d.ours.is_success
            and ".metadata.generateName" in differing_fields(d) and all(field.startswith(".metadata.") for field in differing_fields(d)))


def resource_maps_to_several_requests(d):
    """1.34 allows one mapping for each resource of a container."""
    if not d.ours.is_success or not only_refused_for(d.theirs, r"\.requestMappings\[\d+\]\.(container|resource)Name$"):
        return False
    mappings = d.ours.content["status"]["extendedResourceClaimStatus"]["requestMappings"]
    return all(reason == "FieldValueDuplicate" for _, reason in d.theirs.causes) and all(mappings.count(item) == 1 for item in mappings)


def claims_outlast_a_status_without_them(d):
    """Since 1.37, a client that does not know these fields cannot remove them."""
    return (subresource_of(d) == "status" and only_at(d, r"^\.status\.(resourceClaimStatuses|extendedResourceClaimStatus)$")
            and all(theirs == ABSENT and [ours] == values_at(d.before, path)[:1] and [] not in values_at(sent_content(d), path)
                    for path, ours, theirs in d.places))


def sidecar_has_restart_rules(d):
    """They came with RestartAllContainers."""
    return (d.ours.is_success and only_refused_for(d.theirs, r"\.initContainers\[\d+\]\.restartPolicyRules$")
            and all(reason == "FieldValueForbidden" for _, reason in d.theirs.causes))


def restart_rules_need_a_policy(d):
    """1.34 overlooks the rules of an init container without a restartPolicy."""
    return (d.theirs.is_success and only_refused_for(d.ours, r"\.initContainers\[\d+\]\.restartPolicy$")
            and all(reason == "FieldValueRequired" and values_at(d.theirs.content, f"{field}Rules") for field, reason in d.ours.causes))


def only_declared_init_containers_restart(d):
    """1.34 asks only the policy of the pod."""
    place = r"^status\.initContainerStatuses\[(\d+)\]\.state$"
    if not d.theirs.is_success or not only_refused_for(d.ours, place):
        return False
    names = {d.before["status"]["initContainerStatuses"][int(re.match(place, field)[1])]["name"] for field, _ in d.ours.causes}
    return names.isdisjoint(values_at(d.before, "spec.initContainers.name"))


def resize_adds_only_cpu_and_memory(d):
    """1.34 overlooks other resources if the container had no limits or no requests."""
    if subresource_of(d) != "resize" or not d.theirs.is_success or not only_refused_for(d.ours, r"^spec(\.initContainers\[\d+\])?$"):
        return False
    changes = trees.differences(d.before["spec"], d.theirs.content["spec"])
    return any(path.endswith((".limits", ".requests")) and old == ABSENT and new.keys() - {"cpu", "memory"} for path, old, new in changes)


def counters_have_slices_of_their_own(d):
    """A ResourceSlice now has either devices or shared counters, so devices name counters of other slices."""
    if d.kind.name != "ResourceSlice" or d.level != "acceptance":
        return False
    if d.ours.is_success:
        return only_refused_for(d.theirs, r"\.consumesCounters")
    given = [name for name in ("devices", "sharedCounters") if d.theirs.content["spec"].get(name) or trees.get(d.request.body, "spec", name) == []]
    return only_refused_for(d.ours, "^spec$") and len(given) == 2


def capacity_is_not_rounded(d):
    """Earlier versions round the values of a requestPolicy up before they compare or divide them. They also overlook a step below 0."""
    refusal = d.theirs if d.ours.is_success else d.ours
    if d.level != "acceptance" or not only_refused_for(refusal, r"\.requestPolicy\.(validValues\[\d+\]|validRange\.step)$"):
        return False
    accepted = (d.ours if d.ours.is_success else d.theirs).content
    inexact = r"\d+[mun]" if d.ours.is_success else r"\d+[mun]|-\d+"
    policies = {f"spec.devices[{path[2]}].capacity[{path[4]}].requestPolicy." for path, value in trees.walk(accepted)
                if path[5:6] == ("requestPolicy",) and re.fullmatch(inexact, str(value))}
    return all(field.startswith(tuple(policies)) for field, _ in refusal.causes)
