# SPDX-License-Identifier: Apache-2.0
"""extreme_objects.py DIRECTORY plant|check: the two steps of tests/e2e/api/extreme-objects."""
import json
import subprocess
import sys

from script import Api, checker, exit_status, until_ok

sys.setrecursionlimit(5000)
api, check = Api(sys.argv[1]), checker("extreme")
CORE, APPS, RBAC = "/api/v1/namespaces/default", "/apis/apps/v1/namespaces/default", "/apis/rbac.authorization.k8s.io/v1"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
FREE_FORM = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
CONTAINERS = [{"name": "c", "image": "i"}]
BATCH = "/apis/batch/v1/namespaces/default"
JOB = {"template": {"spec": {"containers": CONTAINERS, "restartPolicy": "Never"}}}


def create(path, name, metadata=(), **fields):
    return api.request("POST", path, {"metadata": {"name": name, **dict(metadata)}, **fields})


def patch(path, **fields):
    return api.request("PATCH", path, fields, Content_Type="application/merge-patch+json")


def expect(name, answer, status, text=""):
    check(name, answer.status == status and text.encode() in answer.body, (answer.status, answer.body[:300]))


def eventually(name, path, text):
    check(name, until_ok(20, lambda: text.encode() in api.get(path).body), api.get(path).body[-300:])


def cells(path):
    return api.get(path, Accept="application/json;as=Table;g=meta.k8s.io;v=v1").json()["rows"][0]["cells"]


def nested(levels, bottom=()):
    return {"f:a": nested(levels - 1, bottom)} if levels > 1 else dict(bottom)


def field(number, *parts):
    def varint(n):
        return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)

    data = b"".join(p if isinstance(p, bytes) else p.encode() for p in parts)
    return varint(number << 3 | 2) + varint(len(data)) + data


def envelope(version, kind, name, *fields, metadata=field(3, "default")):
    return b"k8s\0" + field(1, field(1, version), field(2, kind)) + field(2, field(1, field(1, name), metadata, field(5, kind)), *fields)


def store(key, value):
    """As an earlier release, which lacked the limits."""
    subprocess.run(["etcdctl", "put", "/registry/" + key], input=value, stdout=subprocess.DEVNULL, check=True)


def deep_daemon_set():
    label = field(1, "a") + field(2, "b")
    template = field(1, field(11, label), field(17, field(7, field(1, json.dumps(nested(255)))))) + field(2, field(2, field(1, "c"), field(2, "i")))
    return envelope("apps/v1", "DaemonSet", "deep", field(2, field(1, field(1, label)), field(2, template)))


def plant():
    kind = {"apiVersion": "deep.test/v1", "kind": "X"}
    store("poddisruptionbudgets/default/", envelope("policy/v1", "PodDisruptionBudget", "\0b", metadata=field(3, "default") + field(14, "a.b/f")))
    store("deep.test/xs/old", json.dumps({**kind, "metadata": {"name": "old", "uid": "u", "finalizers": ["a.b/f"]}, "spec": nested(300)}).encode())
    store("daemonsets/default/deep", deep_daemon_set())
    store("minions/old", envelope("v1", "Node", "old", field(2, *(field(5, field(1, f"t{i}"), field(3, "NoSchedule")) for i in range(30000))), metadata=b""))
    gates = [field(28, field(1, f"g{i}")) for i in range(30000)]
    conditions = [field(2, field(1, f"g{2 * i}"), field(2, "True" if i % 2 else "False")) for i in range(20000)]
    store("pods/default/gates", envelope("v1", "Pod", "gates", field(2, *gates), field(3, *conditions)))
    for namespace, value in (("text", b"no object"), ("cut", envelope("v1", "PodTemplate", "t")[:-3]),
                             ("labels", envelope("v1", "PodTemplate", "t", metadata=b"\x5f")),
                             ("template", envelope("v1", "PodTemplate", "t", field(2, b"\xff")))):
        store(f"podtemplates/{namespace}/t", value)
    label = field(1, "s") + field(2, "s")
    template = field(1, field(11, label)) + field(2, field(2, field(1, "c"), field(2, "i")))
    store("statefulsets/default/nameless", envelope("apps/v1", "StatefulSet", "nameless", field(
        2, b"\x08\x01", field(2, field(1, label)), field(3, template), field(4))))
    size = field(1, "storage") + field(2, field(1, "1"))
    store("persistentvolumes/modes", envelope("v1", "PersistentVolume", "modes", field(
        2, field(1, size), field(2, field(3, field(1, "/none"))), field(3, "ReadOnlyMany") * 30000, field(3, "ReadWriteMany")), metadata=b""))
    store("persistentvolumeclaims/default/modes", envelope("v1", "PersistentVolumeClaim", "modes", field(
        2, field(1, "ReadWriteMany") * 30000, field(2, field(2, size)), field(5, ""))))
    store("resourcequotas/scopes/q", envelope("v1", "ResourceQuota", "q", field(
        2, field(1, field(1, "pods"), field(2, field(1, "0"))), field(2, "BestEffort") * 20000, field(2, "NotTerminating") * 20000), metadata=field(3, "scopes")))


def create_definition(group, version, schema, **more):
    return create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "xs." + group, spec={
        "group": group, "scope": "Cluster", "names": {"plural": "xs", "kind": "X"},
        "versions": [{"name": version, "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}, **more}]})


def define(group, version="v1", schema=FREE_FORM, **more):
    """The path of the new kind, and apiVersion and kind of its objects."""
    create_definition(group, version, schema, **more)
    path = f"/apis/{group}/{version}/xs"
    until_ok(20, lambda: api.get(path).status == 200)
    return path, {"apiVersion": f"{group}/{version}", "kind": "X"}


def long_names():
    path, kind = define(".".join(["g" * 61] * 4) + ".io", "v" * 63)
    expect("longest_group_is_served", create(path, "a", **kind), 201, kind["apiVersion"])
    expect("longest_group_is_in_the_index", api.get("/openapi/v3"), 200, kind["apiVersion"])
    expect("longest_group_has_its_paths", api.get("/openapi/v3/apis/" + kind["apiVersion"]), 200, path)
    expect("long_namespace_has_no_metrics", api.get(f"/apis/metrics.k8s.io/v1beta1/namespaces/{'n' * 4000}/pods"), 200, '"items":[]')
    services = "/apis/apiregistration.k8s.io/v1/apiservices"
    create(services, "v1.far.test", spec={"group": "far.test", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1,
                                          "service": {"namespace": "n" * 300, "name": "s"}})
    eventually("long_namespace_has_no_service", services + "/v1.far.test", "ServiceNotFound")
    api.request("DELETE", services + "/v1.far.test")
    create(BUDGETS, "b" * 4096, spec={"minAvailable": 1})
    eventually("longest_name_is_reconciled", f"{BUDGETS}/{'b' * 4096}", '"observedGeneration":1')
    expect("longer_name_is_refused", create(BUDGETS, "b" * 4097), 422, "no more than 4096 bytes")


def empty_names():
    expect("nul_in_a_name_is_refused", create(RBAC + "/clusterroles", "a\0b"), 422, "may not contain NUL")
    create(CORE + "/secrets", "owned", {"ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": "\0", "uid": "u"}]})
    scalers = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
    create(scalers, "h", spec={"maxReplicas": 1, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "\0"}})
    eventually("empty_target_is_reported", scalers + "/h", "FailedGetScale")
    expect("empty_owner_deletes_nothing", api.get(CORE + "/secrets/owned"), 200)
    eventually("stored_claim_template_without_name_is_reported", CORE + "/events?fieldSelector=involvedObject.name%3Dnameless", "FailedCreate")
    expect("stored_nul_is_listed", api.get(BUDGETS), 200, r'"\u0000b"')
    api.request("DELETE", BUDGETS)
    expect("stored_nul_is_deleted", api.get(BUDGETS), 200, '"items":[]')


def nesting():
    path, kind = define("deep.test", subresources={"scale": {"specReplicasPath": ".spec" + ".a" * 300000, "statusReplicasPath": ".status.r"}})
    expect("deepest_object_is_stored", create(path, "a", **kind, spec=nested(251)), 201)
    expect("managed_fields_count_as_depth", create(path, "b", **kind, spec=nested(252)), 400, "exceeded max depth")
    expect("update_cannot_go_deeper", patch(path + "/a", spec=nested(252)), 400, "exceeded max depth")
    expect("deep_scale_path_is_refused", patch(path + "/a/scale", spec={"replicas": 1}), 400, "specReplicasPath")
    expect("stored_deep_object_is_listed", api.get(path), 200, '"old"')
    api.request("DELETE", path + "/old")
    patch(path + "/old", metadata={"finalizers": None})
    expect("stored_deep_object_is_deleted", api.get(path + "/old"), 404)

    answer = api.request("POST", APPS + "/daemonsets", deep_daemon_set(), Content_Type="application/vnd.kubernetes.protobuf")
    expect("json_in_protobuf_counts_as_depth", answer, 400, "exceeded max depth")
    eventually("stored_deep_template_is_reported", CORE + "/events", "exceeded max depth")
    expect("stored_deep_template_is_deleted", api.request("DELETE", APPS + "/daemonsets/deep"), 200)


def undeletable():
    schema = {"type": "string"}
    for _ in range(150):
        schema = {"type": "array", "items": schema}
    path, _ = define("lists.test", schema={"type": "object", "properties": {"spec": schema}})
    expect("schema_of_nested_lists_is_served", api.get(path), 200)
    definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/xs.lists.test"
    patch(definition, metadata={"finalizers": ["a.b/f"]})
    expect("unknown_stored_version_is_accepted", patch(definition + "/status", status={"storedVersions": ["v1", "v9"]}), 200)
    api.request("DELETE", definition)
    expect("unknown_stored_version_keeps_no_finalizer", patch(definition, metadata={"finalizers": None}), 200)
    eventually("schema_of_nested_lists_is_deleted", definition, "NotFound")
    create(CORE + "/pods", "b", spec={"containers": CONTAINERS, "schedulerName": "none"})
    binding = CORE + "/pods/b/binding"
    expect("binding_needs_a_valid_node_name", create(binding, "b", target={"name": "n/1"}), 422, "target.name")
    for part in ("labels", "annotations"):
        expect("binding_needs_valid_" + part, create(binding, "b", {part: {"a b": ""}}, target={"name": "n"}), 422, part)
    expect("valid_binding_is_accepted", create(binding, "b", {"labels": {"x": ""}, "annotations": {"x": ""}}, target={"name": "n"}), 201)


def limits_of_lists():
    taints = [{"key": f"t{i}", "effect": "NoSchedule"} for i in range(30001)]
    expect("list_may_be_full", create("/api/v1/nodes", "full", spec={"taints": taints[:1024], "unschedulable": True}), 201)
    eventually("controller_adds_to_a_full_list", "/api/v1/nodes/full", "node.kubernetes.io/unschedulable")
    expect("longer_list_is_refused", create("/api/v1/nodes", "n", spec={"taints": taints[:1025]}), 413, "taints has more than 1024")
    expect("stored_list_cannot_grow", patch("/api/v1/nodes/old", spec={"taints": taints + taints[:9]}), 413)
    expect("stored_list_allows_other_changes", patch("/api/v1/nodes/old", spec={"unschedulable": True}), 200)
    eventually("stored_list_is_reconciled", "/api/v1/nodes/old", "node.kubernetes.io/unschedulable")
    api.request("DELETE", "/api/v1/nodes/old")
    expect("short_list_has_a_lower_limit", create(CORE + "/resourcequotas", "q", spec={"scopes": ["BestEffort"] * 129}), 413, "more than 128")
    containers = [{"name": f"c{i}", "image": "i", "resources": {"limits": {f"a.b/r{i}": 1}}} for i in range(1025)]
    expect("resource_names_are_limited", create(CORE + "/pods", "p", spec={"containers": containers}), 413, "different resources")


def node_ports():
    """As a media server has them."""
    ports = [{"name": f"{protocol.lower()}{i}", "port": i + 1, "protocol": protocol} for protocol in ("TCP", "UDP") for i in range(1500)]
    expect("many_node_ports_pass_a_dry_run", create(CORE + "/services?dryRun=All", "s", spec={"type": "NodePort", "ports": ports}), 201)
    ports = create(CORE + "/services", "s", spec={"type": "NodePort", "ports": ports}).json()["spec"]["ports"]
    numbers = [port["nodePort"] for port in ports]
    check("many_node_ports_are_shared_by_protocols", numbers[:1500] == numbers[1500:] and len(set(numbers)) == 1500)
    api.request("DELETE", CORE + "/services/s")
    expect("many_node_ports_are_released", create(CORE + "/services", "s", spec={"type": "NodePort", "ports": ports}), 201)


def tables():
    check("table_counts_gates", "7500/30000" in cells(CORE + "/pods/gates"))
    expect("stored_gates_are_deleted", api.request("DELETE", CORE + "/pods/gates"), 200)
    create(CORE + "/endpoints", "e", subsets=[{"addresses": [{"ip": f"100.64.{i >> 8}.{i & 255}"} for i in range(10000)],
                                               "ports": [{"name": f"p{i}", "port": i + 1} for i in range(10000)]}])
    check("table_counts_endpoints", cells(CORE + "/endpoints/e")[1].endswith(" + 99999997 more..."))
    paths = [".kind", *["..*..none"] * 100, ".kind"]
    path, kind = define("columns.test", additionalPrinterColumns=[{"name": f"c{i}", "type": "string", "jsonPath": p} for i, p in enumerate(paths)])
    create(path, "a", **kind, spec=nested(200, {"list": [0] * 50000}))
    check("table_ends_a_costly_row", cells(path) == ["a", "X"] + [None] * 101)


def repeated_references():
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": CONTAINERS, "serviceAccountName": "none"}}
    uid = create(CORE + "/replicationcontrollers", "r", spec={"replicas": 5, "template": template}).json()["metadata"]["uid"]
    owners = [{"apiVersion": "v1", "kind": "ReplicationController", "name": "r", "uid": uid, "controller": c} for c in (True, False)]
    create(CORE + "/pods", "twice", {"labels": {"a": "b"}, "ownerReferences": owners}, spec={"containers": CONTAINERS})
    eventually("repeated_owner_counts_a_pod_once", CORE + "/replicationcontrollers/r", '"status":{"replicas":1,')

    large = {"labels": {f"l{i}": "" for i in range(20000)}}
    uid = create(CORE + "/secrets", "large", large).json()["metadata"]["uid"]
    owners = [{"apiVersion": "v1", "kind": "Secret", "name": "large", "uid": u} for u in (*map(str, range(5000)), uid)]
    create(CORE + "/secrets", "heir", {"ownerReferences": owners})
    check("replaced_owners_are_dropped", until_ok(20, lambda: api.get(CORE + "/secrets/heir").json()["metadata"]["ownerReferences"] == owners[-1:]))
    uid = create(BATCH + "/jobs", "active", spec={**JOB, "suspend": True}).json()["metadata"]["uid"]
    create(BATCH + "/cronjobs", "c", spec={"schedule": "@yearly", "suspend": True, "jobTemplate": {"spec": JOB}})
    patch(BATCH + "/cronjobs/c/status", status={"active": [{"name": "active", "uid": uid}] * 1000})
    eventually("repeated_job_is_active_once", BATCH + "/cronjobs/c", f'"active":[{{"name":"active","uid":"{uid}"}}]')


def greatest_numbers():
    greatest, labels = 2**63 - 1, {"d": "s"}
    create(CORE + "/secrets", "last", {"generation": greatest, "finalizers": ["a.b/f"]})
    expect("generation_does_not_wrap", api.request("DELETE", CORE + "/secrets/last"), 200, f'"generation":{greatest}')
    create(APPS + "/controllerrevisions", "last", {"labels": labels}, revision=greatest, data={"a": 1})
    create(APPS + "/daemonsets", "next", spec={"selector": {"matchLabels": labels},
                                               "template": {"metadata": {"labels": labels}, "spec": {"containers": CONTAINERS}}})
    eventually("revision_does_not_wrap", APPS + "/controllerrevisions", '"name":"next-')
    create(BATCH + "/jobs", "failing", spec={**JOB, "parallelism": 0})
    patch(BATCH + "/jobs/failing/status", status={"failed": 2**31 - 1, "uncountedTerminatedPods": {"failed": ["u"]}})
    patch(BATCH + "/jobs/failing", spec={"activeDeadlineSeconds": 9000})
    eventually("failures_do_not_wrap", BATCH + "/jobs/failing", f'"failed":{2**31 - 1},"terminating":0,"uncountedTerminatedPods":{{}}')


def sidecars():
    def container(i, **more):
        return {"name": f"c{i}", "image": "i", "resources": {"limits": {"cpu": "1m", f"a.b/r{i % 1000}": 1}}, **more}

    def pod(cpu):
        return create(CORE + "/pods", "sidecars", spec={
            "schedulerName": "none", "automountServiceAccountToken": False, "resources": {"requests": {"cpu": cpu}}, "containers": CONTAINERS,
            "initContainers": [container(i, restartPolicy="Always") for i in range(1000)] + [container(i) for i in range(1000, 2000)]})

    expect("init_container_counts_with_all_sidecars", pod("1000m"), 422, "1001m")
    expect("init_containers_count_one_at_a_time", pod("1001m"), 201)
    patch(CORE + "/pods/sidecars/status", status={"initContainerStatuses": [{"name": f"c{i}", "started": True, "ready": True} for i in range(1001)]})
    check("table_counts_sidecars", cells(CORE + "/pods/sidecars")[1:3] == ["1000/1001", "Init:1000/2000"], cells(CORE + "/pods/sidecars"))
    api.request("DELETE", CORE + "/pods/sidecars")


def field_managers():
    def appliers():
        return sum(entry["operation"] == "Apply" for entry in api.get(path).json()["metadata"].get("managedFields", ()))

    path, entry = CORE + "/replicationcontrollers/r", {"operation": "Apply", "apiVersion": "v1", "fieldsType": "FieldsV1"}
    patch(path, metadata={"managedFields": [{**entry, "manager": f"m{i}", "fieldsV1": {"f:spec": {"f:replicas": {}}}} for i in range(3000)]})
    patch(path + "/scale", spec={"replicas": 5})
    check("same_scale_keeps_its_managers", appliers() == 3000)
    patch(path + "/scale", spec={"replicas": 0})
    check("new_scale_drops_its_managers", appliers() == 0)


def shared_address():
    create("/apis/tripod.io/v1/loadbalancerpools", "p", spec={"addresses": ["192.0.2.0/28"]})
    for name, protocol, first, path, text in (("first", "TCP", 1, "/services/first", '"ip":"192.0.2.1"'),
                                              ("beside", "UDP", 1, "/services/beside", '"ip":"192.0.2.1"'),
                                              ("overlapping", "UDP", 2000, "/events", "another Service uses one of the ports")):
        create(CORE + "/services", name, spec={"type": "LoadBalancer", "loadBalancerIP": "192.0.2.1", "allocateLoadBalancerNodePorts": False,
                                               "ports": [{"name": f"p{i}", "port": first + i, "protocol": protocol} for i in range(2000)]})
        eventually("many_ports_at_one_address_" + name, CORE + path, text)


def products():
    names = [f"n{i}" for i in range(15000)]
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [name]}]} for name in names]
    create(CORE + "/pods", "terms", spec={"containers": CONTAINERS, "affinity": {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}})
    eventually("many_node_names_are_tried", CORE + "/pods/terms", "Unschedulable")
    rule = {"operations": ["CREATE"], "apiGroups": names[:1000], "apiVersions": names[:1000], "resources": names[:1000]}
    expect("policy_may_name_many_kinds", create("/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies", "p", spec={
        "matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "true"}]}), 201)
    create(CORE + "/limitranges", "l", spec={"limits": [{"type": "Container", "maxLimitRequestRatio": {"a.b/" + n: 1 for n in names[:1000]}}]})
    expect("limit_ranges_have_a_budget", create(CORE + "/pods", "p", spec={"containers": [{"name": n, "image": "i"} for n in names[:500]]}), 403, "comparisons")

    def grant(**rule):
        return api.request("POST", RBAC + "/clusterroles", {"metadata": {"name": "more"}, "rules": [{"resources": ["r"], **rule}]}, Impersonate_User="u")

    create(RBAC + "/clusterroles", "own", rules=[{"apiGroups": ["g"], "resources": ["r"], "verbs": names},
                                                 {"apiGroups": ["*"], "resources": ["clusterroles"], "verbs": ["create"]}])
    create(RBAC + "/clusterrolebindings", "own", roleRef={"kind": "ClusterRole", "name": "own"}, subjects=[{"kind": "User", "name": "u"}])
    until_ok(10, lambda: grant(apiGroups=["g"], verbs=["n1"]).status == 201)
    expect("missing_permissions_are_cut", grant(apiGroups=["h"], verbs=names), 403, r'\"n999\"]')
    expect("comparison_of_roles_fails_closed", grant(apiGroups=["g"], verbs=["n0"] * 15000), 403, "too large to be compared")
    item = {"type": "object", "x-kubernetes-validations": [{"rule": "true"}], "properties": {**{n: {"type": "string"} for n in names}, "z": {"type": "string", "default": "d"}}}
    path, kind = define("wide.test", schema={"type": "object", "properties": {"spec": {"type": "array", "items": item}}})
    expect("wide_schema_has_defaults", create(path, "a", **kind, spec=[{}]), 201, '[{"z":"d"}]')
    expect("wide_schema_has_a_budget", create(path, "b", **kind, spec=[{}] * 90000), 422)


def costly_schemas():
    def items(schema):
        return {"type": "array", "maxItems": 20000, "items": schema}

    def many(schema):
        return {"allOf": [{"allOf": [schema] * 1000}] * 4}

    path, kind = define("costly.test", schema={"type": "object", "properties": {
        "pattern": {"type": "string", "not": {"pattern": "a{1000}b"}},
        "rule": {"type": "string", "maxLength": 900000, "x-kubernetes-validations": [{"rule": "!self.matches('a{1000}b')"}]},
        "words": items({"type": "string", "enum": [f"w{i}" for i in range(10000)]}),
        "choices": items({**FREE_FORM, "enum": [{"a": i} for i in range(2000)]}),
        "members": {**FREE_FORM, **many({"minProperties": 1})},
        "errors": {**FREE_FORM, **many({"enum": [{}]})},
        "old": {**FREE_FORM, "properties": {"a": FREE_FORM}, **many({"properties": {"a": {"minProperties": 1}}})},
        "constants": items({"type": "integer", "x-kubernetes-validations": [{"rule": "true"}] * 1000}),
        "defaults": items({"type": "object", "properties": {"a": {"type": "string", "default": "d" * 500000}}})}})
    expect("short_texts_are_searched", create(path, "a", **kind, pattern="a" * 100, rule="a" * 100), 201)
    expect("pattern_has_a_budget", create(path, "b", **kind, pattern="a" * 900000), 422, "too large to be validated")
    expect("pattern_in_a_rule_has_a_budget", create(path, "b", **kind, rule="a" * 900000), 422, "cost limit exceeded")
    expect("constant_rules_have_a_budget", create(path, "b", **kind, constants=[0] * 20000), 422, "cost budget")
    expect("long_enum_accepts_many_items", create(path, "w", **kind, words=["w9999"] * 20000), 201)
    expect("long_enum_refuses_other_words", create(path, "b", **kind, words=["w0", "w"]), 422, "words[1]: Unsupported value")
    large = {"a": [0] * 50000}
    expect("enum_has_a_budget", create(path, "b", **kind, choices=[large]), 422, "too large to be validated")
    expect("members_have_a_budget", create(path, "b", **kind, members={f"m{i}": 0 for i in range(30000)}), 422, "too large to be validated")
    expect("repeated_errors_are_bounded", create(path, "b", **kind, errors={"a": "a" * 900000}), 422, "Unsupported value")
    expect("alternatives_skip_free_values", create(path, "c", **kind, old={"a": large}), 201)
    expect("comparison_with_the_old_value_has_a_budget", patch(path + "/c", old={"b": 1}), 422, "too large to be validated")
    expect("long_defaults_are_bounded", patch(path + "/a", defaults=[{}] * 20000), 413)


def costly_patterns():
    pattern = "(?i)" + r"[\x{100}-\x{10ffff}]" * 400
    selectors = [{"cel": {"expression": f"device.driver.matches(r'{pattern}')"}}] * 32
    expect("costly_selectors_are_not_compiled", create("/apis/resource.k8s.io/v1/namespaces/default/resourceclaims?dryRun=All", "c", spec={
        "devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "c", "selectors": selectors}}]}}), 201)
    for name, pattern, count in (("class", "[" + "[:a" * 100000 + "]", 1), ("repetitions", "(a{999}){20}", 10000)):
        schema = {"type": "object", "properties": {f"p{i}": {"type": "string", "pattern": pattern} for i in range(count)}}
        expect(f"schema_with_long_{name}_is_refused", create_definition("patterns.test", "v1", schema), 422, "take too long to compile")

    base = "/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolic"
    rules = [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"]}]
    for name, value in (("values", "[1]" + ".map(x, [x, x])" * 40), ("texts", "lists.range(10000).map(x, object.type)")):
        create(base + "ies", name, spec={"reinvocationPolicy": "Never", "matchConstraints": {"resourceRules": rules}, "mutations": [{
            "patchType": "JSONPatch", "jsonPatch": {"expression": f"[JSONPatch{{op: 'add', path: '/a', value: {value}}}]"}}]})
        create(base + "ybindings", name, spec={"policyName": name})
        expect(f"patch_with_repeated_{name}_is_refused", create(CORE + "/secrets", "s", type="t" * 500000), 403, "the result is too large")
        api.request("DELETE", base + "ybindings/" + name)


def many_webhooks():
    """Their Service is missing, so each call fails without any waiting."""
    hook = {"admissionReviewVersions": ["v1"], "sideEffects": "None", "failurePolicy": "Ignore",
            "clientConfig": {"service": {"namespace": "default", "name": "missing"}},
            "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["podtemplates"]}]}
    hooks = [{**hook, "name": f"h{i}.a.test"} for i in range(400)]
    large = {"spec": {"containers": [{**CONTAINERS[0], "args": ["a" * 900000]}]}}
    for kind in ("mutating", "validating"):
        path = f"/apis/admissionregistration.k8s.io/v1/{kind}webhookconfigurations"
        create(path, "many", webhooks=hooks)
        expect(f"many_{kind}_webhooks_have_a_budget", create(CORE + "/podtemplates", "t", template=large), 413, "number of admission webhooks")
        patch(path + "/many", webhooks=[*hooks, {**hook, "name": "last.a.test", "failurePolicy": "Fail"}])
        expect(f"last_of_many_{kind}_webhooks_decides", create(CORE + "/podtemplates", "t", **JOB), 500, "last.a.test")
        api.request("DELETE", path + "/many")


def new_namespace(name):
    create("/api/v1/namespaces", name)
    create(f"/api/v1/namespaces/{name}/serviceaccounts", "default")
    return "/api/v1/namespaces/" + name


def undecodable():
    for damage in ("text", "cut", "labels"):
        path = f"/api/v1/namespaces/{damage}/podtemplates?labelSelector=a%3Db"
        expect(f"undecodable_{damage}_fails_a_selected_list", api.get(path), 500, f"podtemplates/{damage}/t")
        expect(f"undecodable_{damage}_fails_a_selected_watch", api.get(path + "&watch=1&timeoutSeconds=5"), 200, "cannot decode")
        expect(f"undecodable_{damage}_fails_a_selected_deletion", api.request("DELETE", path), 500, "cannot decode")
        expect(f"undecodable_{damage}_has_no_other_name", api.get(path + "&fieldSelector=metadata.name%3Dx"), 200, '"items":[]')
    expect("readable_labels_rule_an_object_out", api.get("/api/v1/namespaces/template/podtemplates?labelSelector=a"), 200, '"items":[]')
    for damage in ("text", "cut", "labels", "template"):
        expect(f"undecodable_{damage}_is_erased", api.request("DELETE", f"/api/v1/namespaces/{damage}/podtemplates/t", {
            "ignoreStoreReadErrorWithClusterBreakingPotential": True}), 200)


def stored_repeats():
    eventually("stored_access_modes_are_matched", CORE + "/persistentvolumeclaims/modes", '"volumeName":"modes"')
    path = new_namespace("scopes")
    expect("stored_scopes_allow_changes", patch(path + "/resourcequotas/q", metadata={"labels": {"a": "b"}}), 200)
    pod = {"containers": [{"name": f"c{i}", "image": "i"} for i in range(2000)]}
    expect("stored_scopes_match", create(path + "/pods", "p", spec=pod), 403, "exceeded quota")
    expect("last_stored_scope_counts", create(path + "/pods?dryRun=All", "p", spec={"containers": CONTAINERS, "activeDeadlineSeconds": 1}), 201)


def long_messages():
    wrong = {"apiVersion": "v1", "kind": "Secret", "immutable": {f"{i:05}": 0 for i in range(90000, 0, -1)}}
    expect("large_map_is_printed_in_order", api.request("PATCH", CORE + "/secrets/x?fieldManager=m", wrong, Content_Type="application/apply-patch+yaml"),
           500, "map[00001:0 00002:0 ")
    path, names = new_namespace("exceeded"), [".".join(["a" * 59] * 4) + f"/{'r' * 59}{i:03}" for i in range(1000)]
    create(path + "/resourcequotas", "q", spec={"hard": {"requests." + name: 0 for name in names}})
    expect("all_exceeded_resources_are_named", create(path + "/pods", "p", spec={
        "containers": [{**CONTAINERS[0], "resources": {"limits": dict.fromkeys(names, 1)}}]}), 403, "r999=1, used: ")


def many_objects():
    path = new_namespace("many")
    create(RBAC + "/namespaces/many/roles", "r", rules=[{"apiGroups": [""], "resources": ["granted"], "verbs": ["get"]}])
    for name in "abc":
        create(RBAC + "/namespaces/many/rolebindings", name, roleRef={"kind": "Role", "name": "r"}, subjects=[{"kind": "User", "name": "v"}])
    check("role_of_many_bindings_is_listed_once", until_ok(10, lambda: api.request(
        "POST", "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews", {"spec": {"namespace": "many"}}, Impersonate_User="v").body.count(b"granted") == 1))

    # This expression costs much and takes no time.
    costly = [{"name": f"c{i}", "expression": "object.type.contains(object.type)"} for i in range(10)]
    rules = [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"]}]
    for i in range(8):
        create(path + "/configmaps", f"c{i}")
    for kind, policy, binding in (("validating", {"validations": [{"expression": "true"}]}, {"validationActions": ["Deny"]}),
                                  ("mutating", {"reinvocationPolicy": "Never", "mutations": [{"patchType": "JSONPatch", "jsonPatch": {
                                      "expression": "[JSONPatch{op: 'add', path: '/immutable', value: true}]"}}]}, {})):
        base = f"/apis/admissionregistration.k8s.io/v1/{kind}admissionpolic"
        create(base + "ies", "costly", spec={**policy, "failurePolicy": "Ignore", "matchConditions": costly, "matchConstraints": {"resourceRules": rules},
                                             "paramKind": {"apiVersion": "v1", "kind": "ConfigMap"}})
        create(base + "ybindings", "costly", spec={**binding, "policyName": "costly", "paramRef": {"selector": {}, "parameterNotFoundAction": "Allow"}})
        expect(f"{kind}_parameters_share_a_budget", create(path + "/secrets", kind, type="t" * 9500), 413, "CEL cost budget")
        expect(f"{kind}_parameters_admit_a_small_object", create(path + "/secrets", kind, type="t"), 201)
        api.request("DELETE", base + "ybindings/costly")

    for i in range(200):
        create(path + "/limitranges", f"l{i}", spec={"limits": [{"type": "Container"}]})
    containers = [{"name": f"c{i}", "image": "i", "resources": {"limits": {"cpu": 1}}} for i in range(4500)]
    expect("many_limit_ranges_have_a_budget", create(path + "/pods", "p", spec={"containers": containers}), 413, "limitranges/many")


if sys.argv[2] == "plant":
    plant()
    sys.exit()
create("/api/v1/namespaces", "held")
for k in range(3):
    create("/api/v1/namespaces/held/secrets", f"s{k}", {"finalizers": [f"a.b/f{k}-{i:04}" for i in range(1000)]})
api.request("DELETE", "/api/v1/namespaces/held")
for part in (undecodable, long_names, empty_names, nesting, undeletable, limits_of_lists, node_ports, tables, repeated_references, greatest_numbers,
             sidecars, field_managers, shared_address, products, costly_schemas, costly_patterns, many_webhooks, stored_repeats, long_messages, many_objects):
    part()
eventually("namespace_names_some_finalizers", "/api/v1/namespaces/held", 'a.b/f0-0099 in 1 resource instances"')
sys.exit(exit_status())
