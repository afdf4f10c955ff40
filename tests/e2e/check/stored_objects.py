# SPDX-License-Identifier: Apache-2.0
# What writes accept and store, in cases where e2e/long/originals/api has kube-apiserver as the judge.
import base64
import itertools
import json
import subprocess
import sys

from script import Api, checker, exit_status, must, until_ok

api = Api(sys.argv[1])
check = checker("stored")
numbers = itertools.count()
CONTAINER = {"name": "c", "image": "a"}
POD = {"schedulerName": "nobody", "containers": [CONTAINER]}
WORKLOAD = {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": POD}}
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}
FREE = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


class Object:
    def __init__(self, version, kind, namespaced=True, name=None):
        self.version, self.kind, self.name = version, kind, name or f"stored-{next(numbers)}"
        self.collection = "namespaces/default/" * namespaced + kind.lower() + ("es" if kind.endswith("s") else "s")

    @property
    def path(self):
        return f"/{'apis' if '/' in self.version else 'api'}/{self.version}/{self.collection}/{self.name}"

    def apply(self, metadata=None, below="", force=True, manager="user", **content):
        body = {"apiVersion": self.version, "kind": self.kind, "metadata": {"name": self.name, **(metadata or {})}, **content}
        return api.request("PATCH", f"{self.path}{below}?fieldManager={manager}&force={force}", body, Content_Type="application/apply-patch+yaml")

    def patch(self, below="", **content):
        return api.request("PATCH", self.path + below, content, Content_Type="application/merge-patch+json")

    def get(self):
        return api.get(self.path)

    def delete(self, **options):
        return api.request("DELETE", self.path, options)


def create(version, kind, namespaced=True, name=None, **content):
    made = Object(version, kind, namespaced, name)
    until_ok(10, lambda: made.apply(**content).status < 300)  # Its kind or its service account may be new.
    must(made.get())
    return made


def stores(name, answer, path, want):
    value = answer.json()
    for step in path.split("."):
        value = value[int(step)] if isinstance(value, list) else (value or {}).get(step)
    check(name, answer.status < 300 and value == want, f"{value!r} in {answer.body}")


def refuses(name, answer, field):
    fields = [cause["field"] for cause in answer.json().get("details", {}).get("causes", ())]
    check(name, answer.status == 422 and field in fields, answer.body)


def owned(answer, manager="user"):
    return [entry["fieldsV1"] for entry in must(answer)["metadata"].get("managedFields", ()) if entry["manager"] == manager]


def check_custom_objects():
    fields = {"map": {"type": "object", "additionalProperties": {"type": "string"}}, "free": FREE, "size": {"type": "integer"}, "port": {"x-kubernetes-int-or-string": True},
              "inner": {**FREE, "x-kubernetes-embedded-resource": True}, "bare": {"type": "object"}, "ratio": {"type": "number", "multipleOf": 0.5},
              "selector": {"type": "object", "additionalProperties": {"type": "string"}, "nullable": True},
              "asn": {"type": "integer", "format": "int32", "maximum": 2**32 - 1}}
    spec = {"type": "object", "properties": fields, "x-kubernetes-validations": [{"rule": "true"}]}
    version = {"served": True, "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec, "status": FREE}}},
               "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.size", "statusReplicasPath": ".status.size"}}}
    versions = [{**version, "name": "v1", "storage": True}, {**version, "name": "v2", "storage": False},
                {**version, "name": "v3", "storage": False, "subresources": {}}]
    definition = create("apiextensions.k8s.io/v1", "CustomResourceDefinition", False, "things.stored.test", spec={
        "group": "stored.test", "scope": "Namespaced", "names": {"kind": "Thing", "plural": "things"}, "versions": versions})
    refuses("empty_category", definition.patch(spec={"names": {"categories": [""]}}), "spec.names.categories[0]")
    labeled = definition.apply({"labels": {"a": "b"}}, "/status", manager="labeler")
    check("status_of_a_definition_owns_its_labels", owned(labeled, "labeler") == [{"f:metadata": {"f:labels": {"f:a": {}}}}], labeled.body)
    schema = {"type": "object", "properties": {"a": {"type": "array", "items": {"type": "string", "unknown": 1}}}}
    strict = definition.patch("?fieldValidation=Strict&dryRun=All", spec={"versions": [{**versions[0], "schema": {"openAPIV3Schema": schema}}]})
    stores("items_of_a_schema_are_not_strict", strict, "spec.versions.0.schema.openAPIV3Schema.properties.a.items", {"type": "string"})

    def with_schema(**keywords):
        root = {"openAPIV3Schema": {"type": "object", **keywords}}
        return definition.patch("?dryRun=All", spec={"versions": [{**versions[0], "schema": root}]})

    at = "spec.validation.openAPIV3Schema"
    refuses("zero_at_the_root_of_a_schema", with_schema(maxProperties=0), at)
    refuses("empty_reference", with_schema(properties={"a": {**FREE, "$ref": ""}}), f"{at}.properties[a].$ref")
    refuses("empty_schema_in_a_junctor", with_schema(properties={"a": {**FREE, "not": {"additionalProperties": {}}}}),
            f"{at}.properties[a].not.additionalProperties")
    stores("any_default_of_an_int_or_string", with_schema(properties={"a": {**fields["port"], "default": [1]}}),
           "spec.versions.0.schema.openAPIV3Schema.properties.a.default", [1])

    thing = create("stored.test/v1", "Thing", spec={"map": {"a": "b"}})
    stores("apply_keeps_a_map_that_it_empties", thing.apply(spec={"map": {}}), "spec", {"map": {}})
    stores("int32_may_be_unsigned", thing.patch("?dryRun=All", spec={"asn": 4200000000}), "spec.asn", 4200000000)
    stores("whole_number_is_a_multiple", thing.patch(spec={"ratio": 1.0}), "spec.ratio", 1)
    refuses("whole_number_hides_no_error", thing.patch(spec={"ratio": 2.0, "size": "a"}), "spec.size")
    refuses("applied_list_for_a_port", thing.apply(spec={"port": [1]}), "spec.port")
    stores("status_keeps_all_metadata", thing.patch("/status", metadata={"generateName": "a"}), "metadata.generateName", None)
    refuses("applied_null_skips_rules", thing.apply(spec={"size": None}), "<nil>")
    stores("applied_null_status_is_ignored", thing.apply(spec={"size": 1, "map": {"a": "b"}}, status=None), "spec.size", 1)
    stores("merge_patch_drops_nulls_in_lists", thing.patch(spec={"free": {"a": [{"b": None}, None]}}), "spec.free.a", [{}, None])
    inner = {"apiVersion": "v1", "kind": "A", "metadata": {"name": "", "labels": {}}}
    stores("empty_metadata_is_dropped", thing.patch(spec={"inner": inner}), "spec.inner.metadata", {})
    thing.version = "stored.test/v2"
    must(thing.patch("/scale", spec={"replicas": 2}))
    stores("scale_keeps_owners_of_other_versions", thing.get(), "metadata.managedFields.0.manager", "user")

    thing = create("stored.test/v3", "Thing", spec={"size": 1, "bare": {"a": "b"}, "free": {"a": {"b": 1}}})
    stores("applied_field_is_pruned", thing.get(), "spec.bare", {})
    null = [{"op": "replace", "path": "/spec/free/a", "value": None}]
    must(api.request("PATCH", thing.path, json.dumps(null), Content_Type="application/json-patch+json"))
    thing.version = "stored.test/v1"
    must(thing.patch("/scale", spec={"replicas": 2}))
    fields = owned(thing.get())[0]["f:spec"]
    check("pruned_field_is_owned", fields["f:bare"] == {"f:a": {}}, fields)
    check("null_takes_only_the_members_of_an_object", fields["f:free"] == {"f:a": {}}, fields)
    check("scale_spares_a_version_without_one", "f:size" in fields, fields)
    stores("applied_null_for_an_absent_status", thing.apply(below="/status", status=None), "status", None)
    stores("applied_status_ignores_the_spec", thing.apply(below="/status", spec={"inner": {"kind": None}}, status={"a": 1}), "status.a", 1)
    mistyped = thing.apply(below="/status", spec={"inner": {"kind": ["a"]}}, status={"a": 1})
    check("applied_status_checks_types_in_the_spec", mistyped.status >= 400, mistyped.body)
    refuses("applied_null_for_the_status", thing.apply(below="/status", status=None), "status")
    must(thing.patch(spec={"free": {"a": [1]}}))
    stores("applied_null_replaces_a_free_list", thing.apply(spec={"free": {"a": None}}), "spec.free", {"a": None})
    must(thing.patch(metadata={"generateName": "a"}))
    stores("applied_null_in_metadata", thing.apply(metadata={"generateName": None, "creationTimestamp": None}), "metadata.generateName", None)


def check_owners():
    devices = create("resource.k8s.io/v1", "ResourceClaim")
    must(devices.patch("/status", status={"allocation": {}}))
    stores("applied_null_spares_implied_members", devices.apply(below="/status", status={"allocation": None}), "status.allocation", {"devices": {}})
    config = Object("v1", "ConfigMap")
    body = {"metadata": {"name": config.name, "deletionGracePeriodSeconds": 1}, "data": {"a": "b"}}
    fields = owned(api.request("POST", f"/api/v1/{config.collection}?fieldManager=creator", body), "creator")
    check("creator_owns_no_deletion", fields == [{"f:data": {".": {}, "f:a": {}}}], fields)
    must(config.apply(data={"a": "c"}))
    stores("emptied_map_is_no_conflict", config.apply(force=False, data={}), "data", None)

    service = create("v1", "Service", spec={"ports": [{"port": 1}]})
    must(service.patch("?fieldManager=patcher", spec={"sessionAffinity": "ClientIP"}))
    must(service.apply(spec={"ports": [{"port": 1}], "sessionAffinityConfig": {"clientIP": {"timeoutSeconds": 1}}}))
    fields = owned(service.apply(spec={"ports": [{"port": 1}]}), "patcher")[0]["f:spec"]
    check("map_that_defaults_refill_keeps_its_owner", fields.get("f:sessionAffinityConfig") == {".": {}, "f:clientIP": {}}, fields)

    thing = create("stored.test/v1", "Thing")
    must(thing.apply(manager="other", spec={"map": {}}))
    must(thing.apply(spec={"map": {"a": "b"}}))
    emptied = thing.apply()
    stores("emptied_map_of_another_applier_stays", emptied, "spec", {"map": {}})
    check("emptied_map_keeps_that_applier", owned(emptied, "other") == [{"f:spec": {"f:map": {}}}], emptied.body)
    must(thing.apply(manager="other", spec={"size": 1, "selector": None}))
    must(thing.apply(spec={"selector": {"a": "b"}}))
    stores("null_of_another_applier_is_no_empty_map", thing.apply(), "spec", {"size": 1})
    must(thing.apply(spec={"map": {"a": "b"}}))
    must(thing.apply(manager="other", spec={"size": 1, "map": None}))
    stores("null_without_effect_is_no_empty_map", thing.apply(), "spec", {"size": 1})
    must(thing.apply(spec={"map": {"a": "b"}}))
    stores("applied_null_gives_up_own_fields", thing.apply(spec=None), "spec", {"size": 1})

    ingress = create("networking.k8s.io/v1", "IngressClass", False, spec={"controller": "a.test/b", "parameters": {"kind": "A", "name": "a", "scope": "Cluster"}})
    must(ingress.apply(manager="other", spec={"parameters": {}}))
    stores("emptied_map_of_a_built_in_kind_goes", ingress.apply(spec={"controller": "a.test/b"}), "spec.parameters", None)

    def with_hook(*command):
        lifecycle = {"lifecycle": {"preStop": {"exec": {"command": command}}}} if command else {}
        return {"spec": {"containers": [{**CONTAINER, **lifecycle}]}}

    template = create("v1", "PodTemplate", template=with_hook())
    must(template.patch("?fieldManager=patcher", template=with_hook("a")))
    must(template.apply(template=with_hook("b")))
    stores("emptied_maps_of_an_updater_go", template.apply(template=with_hook()), "template.spec.containers.0.lifecycle", None)

    runtime = api.request("POST", "/apis/node.k8s.io/v1/runtimeclasses?fieldManager=user", {"metadata": {"name": "zero"}, "handler": "0"})
    check("text_0_is_owned", owned(runtime) == [{"f:handler": {}}], runtime.body)
    revision = api.request("POST", "/apis/apps/v1/namespaces/default/controllerrevisions?fieldManager=user", {"metadata": {"name": "a"}, "data": {}})
    check("empty_json_is_owned", owned(revision) == [{"f:data": {}}], revision.body)

    event = create("v1", "Event", involvedObject={"namespace": "default"})
    event.version = "events.k8s.io/v1"
    fields = owned(event.patch(metadata={"labels": {"a": "b"}}))
    check("event_has_owners_of_one_group", not fields, fields)


def check_metadata():
    config = create("v1", "ConfigMap", metadata={"generateName": "a", "finalizers": ["orphan", "a.test/b"]})
    stores("generate_name_can_be_removed", config.patch(metadata={"generateName": None}), "metadata.generateName", None)
    refuses("grace_period_of_zero", config.patch(metadata={"deletionGracePeriodSeconds": 0}), "metadata.deletionGracePeriodSeconds")
    stores("delete_keeps_the_order_of_finalizers", config.delete(), "metadata.finalizers", ["orphan", "a.test/b"])
    runtime = create("node.k8s.io/v1", "RuntimeClass", False, handler="a")
    stores("finalizer_without_a_domain", runtime.patch(metadata={"finalizers": ["a"]}), "metadata.finalizers", ["a"])
    stores("deleted_class_is_returned", create("storage.k8s.io/v1", "StorageClass", False, provisioner="a").delete(), "kind", "StorageClass")
    level = Object("flowcontrol.apiserver.k8s.io/v1", "PriorityLevelConfiguration", False, "catch-all")
    stores("status_of_a_level_keeps_all_metadata", level.patch("/status", metadata={"generateName": "a"}), "metadata.generateName", None)
    node = create("v1", "Node", False)
    stores("node_has_no_dynamic_configuration", node.patch("/status", status={"config": {"error": "a"}}), "status.config", None)
    stores("empty_allocatable_is_the_capacity", node.patch("/status", status={"capacity": {"cpu": "1"}, "allocatable": {}}), "status.allocatable.cpu", "1")
    stores("deleted_node_is_not_returned", node.delete(), "kind", "Status")
    refuses("negative_swap", node.apply(status={"nodeInfo": {"swap": {"capacity": -1}}}), "metadata.nodeSwapStatus.capacity")

    role = api.request("POST", "/apis/rbac.authorization.k8s.io/v1/clusterroles", {"metadata": {"name": "stored"}, "rules": []})
    stores("empty_required_list_is_owned", role, "metadata.managedFields.0.fieldsV1", {"f:rules": {}})
    account = create("v1", "ServiceAccount", metadata={"finalizers": ["orphan"]})
    stores("deleted_object_is_shown_as_stored", account.delete(propagationPolicy="Background"), "metadata.finalizers", ["orphan"])
    event = create("v1", "Event", metadata={"finalizers": ["orphan", "a.test/b"]}, involvedObject={"namespace": "default"})
    stores("event_waits_for_no_collector", event.delete(propagationPolicy="Foreground"), "metadata.finalizers", ["a.test/b"])

    event = create("events.k8s.io/v1", "Event", eventTime="2020-01-01T00:00:00.000000Z", type="Normal", action="a", reason="a",
                   reportingController="a", reportingInstance="a")
    refuses("empty_reference_is_a_change", event.patch(related={}), "related")
    job = {"spec": {"template": {"spec": {**POD, "restartPolicy": "Never"}}}}
    cron = create("batch/v1", "CronJob", spec={"schedule": "@daily", "suspend": True, "jobTemplate": job})
    stores("status_of_a_cron_job_takes_any_finalizer", cron.patch("/status?dryRun=All", metadata={"finalizers": ["a"]}), "metadata.finalizers", ["a"])
    template = Object("resource.k8s.io/v1", "ResourceClaimTemplate")
    refuses("template_with_empty_finalizers", template.apply(spec={"metadata": {"finalizers": []}}), "spec.metadata.finalizers")

    space = create("v1", "Namespace", False)
    body = {"metadata": {"name": space.name, "labels": {"a": "b"}}, "spec": {"finalizers": ["a.test/b"]}}
    stores("finalize_keeps_labels", api.request("PUT", f"{space.path}/finalize", body), "metadata.labels.a", None)
    refuses("finalize_checks_names", api.request("PUT", f"{space.path}/finalize", {**body, "spec": {"finalizers": ["a"]}}), "spec.finalizers")
    must(space.delete())
    stores("second_delete_of_a_namespace", space.delete(propagationPolicy="Foreground"), "metadata.finalizers", None)
    space = create("v1", "Namespace", False, metadata={"finalizers": ["a.test/b"]})
    must(api.request("PUT", f"{space.path}/finalize", {"metadata": {"name": space.name, "finalizers": ["a.test/b"]}}))
    must(space.delete())
    stores("second_delete_of_a_finalized_namespace", space.delete(), "metadata.deletionGracePeriodSeconds", 0)
    must(api.request("PUT", f"{space.path}/finalize", {"metadata": {"name": space.name, "finalizers": []}}))
    check("finalize_removes_finalizers_of_the_metadata", api.request("GET", space.path).status == 404, "the namespace stays")


def check_pods():
    template = Object("v1", "PodTemplate")
    policies = {"a.test:5000/b__c--d": "Always", "Host/a:latest": "Always", "${IMAGE}": "IfNotPresent", "A:latest": "IfNotPresent",
                "a..b": "IfNotPresent", "a/": "IfNotPresent"}
    containers = [{"name": f"c{number}", "image": image} for number, image in enumerate(policies)]
    stored = must(template.apply(template={"spec": {"containers": containers}}))["template"]["spec"]["containers"]
    check("pull_policy_needs_a_valid_name", {item["image"]: item["imagePullPolicy"] for item in stored} == policies, stored)

    pod = create("v1", "Pod", metadata={"finalizers": ["a.test/b"]}, spec={**POD, "resourceClaims": [{"name": "a", "resourceClaimName": "a"}]})
    container = must(pod.get())["spec"]["containers"][0]
    refuses("resize_adds_no_claim", pod.patch("/resize", spec={"containers": [{**container, "resources": {"claims": [{"name": "a"}]}}]}), "spec")
    stores("status_has_a_stop_signal", pod.patch("/status", status={"containerStatuses": [{"name": "c", "stopSignal": "SIGINT"}]}),
           "status.containerStatuses.0.stopSignal", "SIGINT")
    ended = {"name": "e", "state": {"terminated": {"exitCode": 0}}}
    must(pod.patch("/status", status={"ephemeralContainerStatuses": [ended]}))
    refuses("second_status_revives_no_container", pod.patch("/status", status={"ephemeralContainerStatuses": [ended, {"name": "e"}]}),
            "status.ephemeralContainerStatuses[0].state")
    fields = owned(pod.patch("/ephemeralcontainers?fieldManager=debugger", metadata={"generateName": "a", "labels": {"a": "b"}}), "debugger")
    check("ephemeral_containers_own_what_they_change", fields == [{"f:metadata": {"f:generateName": {}}}], fields)
    extended = {"resourceClaimName": "a", "requestMappings": [{"containerName": "c", "resourceName": "a.test/b", "requestName": "a"}]}
    refuses("claim_for_an_unrequested_resource", pod.patch("/status", status={"extendedResourceClaimStatus": extended}),
            "status.extendedResourceClaimStatus.requestMappings[0].resourceName")
    extended["requestMappings"] *= 2
    refuses("repeated_mapping", pod.patch("/status", status={"extendedResourceClaimStatus": extended}),
            "status.extendedResourceClaimStatus.requestMappings[1].requestName")
    must(pod.patch("/status", status={"conditions": [{"type": "DisruptionTarget", "status": "False"}]}))
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}}
    refuses("eviction_reads_its_options", api.request("POST", f"{pod.path}/eviction", {**eviction, "deleteOptions": {"propagationPolicy": "a"}}),
            "propagationPolicy")
    must(api.request("POST", f"{pod.path}/eviction", eviction))
    stores("eviction_replaces_a_false_condition", pod.get(), "status.conditions.0.status", "True")


def check_pod_specs():
    def affinity(**term):
        return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}

    pod = Object("v1", "Pod")
    refuses("empty_claims_of_a_pod", pod.apply(spec={**POD, "resources": {"claims": []}}), "spec.resources.claims")
    refuses("empty_groups_on_windows", pod.apply(spec={**POD, "os": {"name": "windows"}, "securityContext": {"supplementalGroups": []}}),
            "spec.securityContext.supplementalGroups")
    must(pod.apply(spec={**POD, "containers": [{**CONTAINER, "resources": {"requests": {"cpu": "1"}}}], "schedulingGates": [{"name": "a"}]}))
    refuses("resize_adds_no_huge_pages", pod.patch("/resize", spec={"resources": {"limits": {"cpu": "2", "hugepages-2Mi": "2Mi"}}}), "spec")
    refuses("empty_affinity_is_a_change", pod.patch(spec={"affinity": {}}), "spec")
    must(pod.patch(spec={"affinity": affinity()}))
    refuses("empty_term_cannot_grow", pod.patch(spec={"affinity": affinity(matchExpressions=[{"key": "a", "operator": "Exists"}])}),
            "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0]")
    claims = [{"name": "a", "resourceClaimName": "a"}]
    mirror = {"metadata": {"annotations": {"kubernetes.io/config.mirror": "a"}}, "spec": {**POD, "nodeName": "a", "resourceClaims": claims}}
    stores("template_is_no_static_pod", Object("v1", "PodTemplate").apply(template=mirror), "template.spec.resourceClaims", claims)
    initial = {"name": "i", "image": "a", "resizePolicy": [{"resourceName": "cpu", "restartPolicy": "RestartContainer"}]}
    template = create("v1", "PodTemplate", template={"spec": {**POD, "initContainers": [{**initial, "restartPolicy": "Always"}]}})
    refuses("former_sidecar_does_not_restart_on_resize", template.patch(template={"spec": {"initContainers": [initial]}}),
            "template.spec.initContainers[0].resizePolicy[0].restartPolicy")


def check_overhead():
    runtime = create("node.k8s.io/v1", "RuntimeClass", False, handler="a", overhead={"podFixed": {"cpu": "100u", "memory": "1Ki"}})
    stores("overhead_of_a_class_is_not_rounded", runtime.get(), "overhead.podFixed.cpu", "100u")
    spec = {**POD, "runtimeClassName": runtime.name, "overhead": {"cpu": "100u", "memory": "1024"}}
    stores("overhead_compares_by_amount", Object("v1", "Pod").apply(spec=spec), "spec.overhead", {"cpu": "1m", "memory": "1Ki"})
    other = Object("v1", "Pod").apply(spec={**spec, "overhead": {"cpu": "2m", "memory": "1Ki"}})
    check("other_overhead", other.status == 403, other.body)


def check_bindings():
    pod = create("v1", "Pod", metadata={"finalizers": ["a.test/b"]}, spec=POD)
    must(pod.patch("/status", status={"conditions": [{"type": "PodScheduled", "status": "False"}, {"type": "Ready", "status": "False"}]}))
    binding = {"metadata": {"name": pod.name}, "target": {"name": "absent"}}
    stale = api.request("POST", f"{pod.path}/binding", {**binding, "metadata": {"name": pod.name, "resourceVersion": "1"}})
    check("binding_of_an_older_pod", stale.status == 409, stale.body)
    must(api.request("POST", f"{pod.path}/binding", binding))
    stores("binding_keeps_the_order_of_conditions", pod.get(), "status.conditions.0.status", "True")


def check_workloads():
    copied = {"deprecated.daemonset.template.generation": "7"}
    stores("copy_keeps_its_template_generation", Object("apps/v1", "DaemonSet").apply({"annotations": copied}, spec=WORKLOAD), "metadata.annotations", copied)
    daemons = create("apps/v1", "DaemonSet", spec={**WORKLOAD, "updateStrategy": {"type": "OnDelete", "rollingUpdate": {}}})
    stores("on_delete_has_zeros", daemons.get(), "spec.updateStrategy.rollingUpdate", {"maxSurge": 0, "maxUnavailable": 0})
    disabled = {"template": {"spec": {"containers": [{**CONTAINER, "lifecycle": {"stopSignal": "SIGINT"}}]}}}
    stores("dropped_field_is_no_new_template", daemons.patch(spec=disabled), "metadata.annotations", {"deprecated.daemonset.template.generation": "1"})
    replicas = create("apps/v1", "ReplicaSet", spec={**WORKLOAD, "replicas": 0})
    refuses("metadata_of_a_scale", replicas.patch("/scale", metadata={"labels": {"-": "a"}}), "metadata.labels")
    owner = {"apiVersion": "v1", "kind": "A", "name": "a", "uid": "a", "controller": True}
    stores("repeated_owner_of_a_scale", replicas.patch("/scale", metadata={"ownerReferences": [owner, owner]}), "kind", "Scale")

    spec = {"managedBy": "a.test/b", "completionMode": "Indexed", "completions": 2, "parallelism": 2,
            "template": {"spec": {**POD, "restartPolicy": "Never"}}}
    refuses("manager_of_a_job_is_a_path", Object("batch/v1", "Job").apply(spec={**spec, "managedBy": "a.test/b c"}), "spec.managedBy")
    job = create("batch/v1", "Job", spec=spec)
    refuses("limit_of_zero_is_a_change", job.patch(spec={"backoffLimitPerIndex": 0}), "spec.backoffLimitPerIndex")
    must(job.patch("/status", status={"succeeded": 2, "startTime": "2020-01-01T00:00:00Z", "conditions": [{"type": "Suspended", "status": "True"}]}))
    stores("elastic_job_counts_down", job.patch("/status", status={"succeeded": 1}), "status.succeeded", 1)
    resumed = {"startTime": "2021-01-01T00:00:00Z", "conditions": [{"type": "Suspended", "status": "False"}]}
    stores("resumed_job_starts_anew", job.patch("/status", status=resumed), "status.startTime", resumed["startTime"])
    cron = create("batch/v1", "CronJob", spec={"schedule": "@daily", "suspend": True, "jobTemplate": {"spec": spec}})
    refuses("empty_time_zone", cron.patch(spec={"timeZone": ""}), "spec.timeZone")
    job = create("batch/v1", "Job", spec={**spec, "suspend": True})
    stores("suspended_job_takes_any_metadata", job.patch(spec={"template": {"metadata": {"name": "a"}}}), "spec.template.metadata.name", "a")
    moved = {"template": {"spec": {"nodeSelector": {"a": "b"}}}}
    stores("suspended_job_moves", job.patch("?dryRun=All", spec=moved), "spec.template.spec.nodeSelector.a", "b")
    refuses("suspended_job_keeps_its_host_name", job.patch(spec={"template": {"spec": {"hostname": "a"}}}), "spec.template.spec")
    must(job.patch("/status", status={"active": 1}))
    refuses("job_with_active_pods_does_not_move", job.patch(spec=moved), "spec.template")


def check_autoscalers():
    behavior = "autoscaling.alpha.kubernetes.io/behavior"
    target = {"apiVersion": "v1", "kind": "ReplicationController", "name": "absent"}
    scaler = Object("autoscaling/v2", "HorizontalPodAutoscaler")
    stores("autoscaler_of_a_replication_controller", scaler.apply(spec={"maxReplicas": 2, "scaleTargetRef": target, "behavior": {}}),
           "spec.scaleTargetRef", target)
    scaler.version = "autoscaling/v1"
    refuses("update_in_v1_is_checked", scaler.patch(spec={"targetCPUUtilizationPercentage": -1}), "spec.metrics[0].resource.target.averageUtilization")
    stores("utilization_in_v1", scaler.patch("/status", status={"currentCPUUtilizationPercentage": 7}), "status.currentCPUUtilizationPercentage", 7)
    rules = json.loads(must(scaler.get())["metadata"]["annotations"][behavior])
    rules["ScaleDown"]["SelectPolicy"] = "Min"
    must(scaler.patch(metadata={"annotations": {behavior: json.dumps(rules)}}))
    must(scaler.patch("/status", metadata={"annotations": {behavior: None}}))
    scaler.version = "autoscaling/v2"
    stores("behavior_in_v1", scaler.get(), "spec.behavior.scaleDown.selectPolicy", "Min")

    metrics = "autoscaling.alpha.kubernetes.io/metrics"
    stored = must(scaler.get())["spec"]["metrics"]
    ill_typed = [{"type": "Pods", "pods": {"targetAverageValue": "zz", "selector": {"matchLabels": [1], "matchExpressions": "abcdef"}}}]
    for version, items in ("v2", [{"type": "Other"}]), ("v1", ill_typed):
        scaler.version = f"autoscaling/{version}"
        must(scaler.patch(metadata={"annotations": {metrics: json.dumps(items)}}))
        scaler.version = "autoscaling/v1"
        must(scaler.patch(spec={"maxReplicas": 3}))
        scaler.version = "autoscaling/v2"
        stores(f"wrong_annotation_in_{version}_is_ignored", scaler.get(), "spec.metrics", stored)


def check_autoscaler_versions():
    cpu = {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 80}}}
    usual = create("autoscaling/v2", "HorizontalPodAutoscaler", spec={
        "maxReplicas": 1, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "absent"}, "metrics": [cpu]})
    usual.version = "autoscaling/v1"
    stores("applied_null_is_the_default_target", usual.apply(manager="other", force=False, spec={"targetCPUUtilizationPercentage": None}),
           "spec.targetCPUUtilizationPercentage", 80)
    spec = {"maxReplicas": 2, "scaleTargetRef": {"apiVersion": "v1", "kind": "ReplicationController", "name": "absent"}}
    metrics = [{"type": "Resource", "resource": {"name": name, "target": {"type": "Value", "averageUtilization": 5}}} for name in ("cpu", "memory")]
    scaler = create("autoscaling/v2", "HorizontalPodAutoscaler", spec={**spec, "metrics": metrics, "behavior": {"scaleUp": {"selectPolicy": "Min"}}})
    older = Object("autoscaling/v1", scaler.kind, name=scaler.name)
    must(older.patch("/status", status={"desiredReplicas": 2}))
    stores("status_in_v1_keeps_the_metrics", scaler.get(), "spec.metrics", metrics)
    must(older.apply(manager="other", spec={"maxReplicas": 2}))
    stores("idle_apply_in_v1_keeps_the_metrics", scaler.get(), "spec.metrics", metrics)
    check("idle_apply_in_v1_shares_a_field", owned(scaler.get(), "other") == [{"f:spec": {"f:maxReplicas": {}}}], scaler.get().body)
    must(older.apply(spec=spec))
    stores("apply_in_v1_gives_up_fields_of_v2", scaler.get(), "spec.behavior", None)
    annotations = {"autoscaling.alpha.kubernetes.io/conditions": "[]"}
    stores("v2_has_no_annotations_of_v1", scaler.patch("/status", metadata={"annotations": annotations}), "metadata.annotations", None)


def check_services():
    headless = create("v1", "Service", spec={"clusterIP": "None", "ipFamilyPolicy": "PreferDualStack"})
    stores("selector_ends_an_absent_family", headless.patch(spec={"selector": {"a": "b"}, "ipFamilies": None}), "spec.ipFamilies", ["IPv4"])
    shared = create("v1", "Service", spec={"ports": [{"name": "a", "port": 1}, {"name": "b", "port": 1, "protocol": "UDP"}]})
    ports = must(shared.patch(spec={"type": "NodePort"}))["spec"]["ports"]
    check("update_allocates_a_node_port_for_each_protocol", ports[0]["nodePort"] != ports[1]["nodePort"], ports)
    ports = [{"name": "a", "port": 1}, {"name": "b", "port": 2}]
    service = create("v1", "Service", spec={"type": "LoadBalancer", "loadBalancerClass": "a.test/b", "ports": ports})
    refuses("invalid_new_address", service.patch(spec={"clusterIP": "a", "clusterIPs": None}), "spec.clusterIPs[0]")
    allocated = must(service.patch(spec={"allocateLoadBalancerNodePorts": False}))["spec"]["ports"]
    check("node_ports_outlast_their_allocation", all("nodePort" in port for port in allocated), allocated)
    stores("new_type_with_fewer_ports", service.patch(spec={"type": "ClusterIP", "ports": allocated[:1]}), "spec.ports.0.nodePort", None)
    external = {"type": "ExternalName", "externalName": "a.test", "internalTrafficPolicy": "Local"}
    stores("external_name_has_no_policy", service.patch(spec=external), "spec.internalTrafficPolicy", None)

    ending = create("v1", "Service", metadata={"finalizers": ["a.test/b"]}, spec={"type": "ExternalName", "externalName": "a.test"})
    must(ending.delete())
    spec = must(ending.patch(metadata={"finalizers": None}, spec={"type": "NodePort", "externalName": None, "ports": [{"port": 1}]}))["spec"]
    again = {name: spec[name] for name in ("type", "clusterIP", "ports")}
    stores("update_that_deletes_allocates_nothing", Object("v1", "Service").apply(spec=again), "spec.ports", spec["ports"])
    stores("external_name_keeps_no_address", shared.patch(spec={**external, "clusterIPs": None}), "spec.clusterIP", None)
    refuses("external_name_with_an_empty_policy", service.patch(spec={"ipFamilyPolicy": ""}), "spec.ipFamilyPolicy")
    stores("update_ignores_generate_name", service.patch(metadata={"generateName": "a.b"}), "metadata.generateName", "a.b")


def check_policies():
    binding = Object("admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicyBinding", False)
    parameters = {"parameterNotFoundAction": "Deny", "selector": {"matchLabels": {"a": "="}}}
    refuses("selector_of_parameters", binding.apply(spec={"policyName": "absent", "validationActions": ["Deny"], "paramRef": parameters}),
            "spec.paramRef.selector.matchLabels")
    policy = {"metadata": {"name": "stored"}, "spec": {"variables": [{"name": "true", "expression": "1"}]}}
    refuses("keyword_as_a_variable", api.request("POST", f"/apis/{binding.version}/validatingadmissionpolicies", policy), "spec.variables[0].name")
    rule = {"apiGroups": ["a.test"], "apiVersions": ["v1"], "resources": ["a"], "operations": ["CREATE"]}
    policy["spec"] = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "true", "message": "a\n"}]}
    stores("message_ends_with_a_newline", api.request("POST", f"/apis/{binding.version}/validatingadmissionpolicies?dryRun=All", policy),
           "spec.validations.0.message", "a\n")
    variables = [{"name": name, "expression": text} for name, text in (("v", "'b'"), ("a", "1"), ("v", "1"))]
    policy["spec"].update(variables=variables, validations=[{"expression": "variables.v == 1"}])
    stores("last_variable_of_a_name_counts", api.request("POST", f"/apis/{binding.version}/validatingadmissionpolicies?dryRun=All", policy),
           "spec.variables", variables)


def check_approvals():
    pem = subprocess.check_output("openssl req -new -newkey ed25519 -nodes -keyout /dev/null -subj /CN=a".split(), stderr=subprocess.DEVNULL)
    spec = {"request": base64.b64encode(pem).decode(), "signerName": "a.test/b", "usages": ["any"]}
    request = create("certificates.k8s.io/v1", "CertificateSigningRequest", False, spec=spec)
    must(request.patch("/approval", status={"conditions": [{"type": "Other", "status": "True"}]}))
    stores("approval_removes_the_last_condition", request.patch("/approval", status=None), "status.conditions", None)
    must(request.patch("/approval", status={"conditions": [{"type": "Denied", "status": "True"}]}))
    refuses("approval_removes_no_decision", request.patch("/approval", status=None), "status.conditions")


def check_devices():
    selector = {"nodeSelectorTerms": [{"matchExpressions": [{"key": key, "operator": "Exists"}]} for key in "ab"]}
    pool = {"driver": "a.test", "pool": {"name": "a", "resourceSliceCount": 1}}
    devices = Object("resource.k8s.io/v1", "ResourceSlice", False)
    refuses("slice_has_one_term", devices.apply(spec={**pool, "nodeSelector": selector}), "spec.nodeSelector.nodeSelectorTerms")
    stores("device_has_several_terms", devices.apply(spec={**pool, "perDeviceNodeSelection": True, "devices": [{"name": "a", "nodeSelector": selector}]}),
           "spec.devices.0.nodeSelector", selector)


def check_storage():
    beta = "volume.beta.kubernetes.io/storage-class"
    content = {"metadata": {"annotations": {beta: "a"}}, "spec": {**CLAIM, "dataSource": {"kind": "VolumeSnapshot", "name": "a"}}}
    claim = create("v1", "PersistentVolumeClaim", **content)
    stores("unsupported_source_is_dropped_again", claim.apply(**content), "spec.dataSource", None)
    refuses("class_differs_from_its_annotation", claim.patch(spec={"storageClassName": "b"}), "spec")
    stores("class_moves_to_the_spec", claim.patch(metadata={"annotations": {beta: None}}, spec={"storageClassName": "a"}), "spec.storageClassName", "a")
    source = {"apiGroup": "a.test", "kind": "A", "name": "a", "namespace": ""}
    claim = create("v1", "PersistentVolumeClaim", spec={**CLAIM, "dataSourceRef": source})
    stores("source_with_an_empty_namespace", claim.patch(metadata={"labels": {"a": "b"}}), "spec.dataSourceRef", source)
    inline = {"accessModes": ["ReadWriteOnce"], "csi": {"driver": "a", "volumeHandle": "a"}, "volumeAttributesClassName": ""}
    attachment = {"metadata": {"name": "stored"}, "spec": {"attacher": "a", "nodeName": "a", "source": {"inlineVolumeSpec": inline}}}
    stores("inline_volume_has_any_class", api.request("POST", "/apis/storage.k8s.io/v1/volumeattachments?dryRun=All", attachment),
           "spec.source.inlineVolumeSpec", inline)
    templates = [{"metadata": {"name": "a"}, "spec": {**CLAIM, "dataSourceRef": source}}]
    stores("template_with_an_empty_namespace", Object("apps/v1", "StatefulSet").apply(spec={**WORKLOAD, "replicas": 0, "volumeClaimTemplates": templates}),
           "spec.volumeClaimTemplates.0.spec.dataSourceRef", source)

    spec = {"accessModes": ["ReadWriteOncePod", "ReadWriteOncePod"], "capacity": {"storage": "1"}, "storageClassName": "unused"}
    iscsi = {"targetPortal": "a.test", "iqn": "iqn.2020-01.test.a:b", "lun": 0}
    volume = Object("v1", "PersistentVolume", False)
    refuses("secret_without_a_name", volume.apply(spec={**spec, "iscsi": {**iscsi, "secretRef": {}}}), "spec.iscsi.secretRef.name")
    refuses("empty_kind_of_disk", volume.apply(spec={**spec, "azureDisk": {"kind": ""}}), "spec.azureDisk.kind")
    must(volume.apply(spec={**spec, "iscsi": iscsi}))
    status = must(volume.patch("/status", status={"lastPhaseTransitionTime": None}))["status"]
    check("phase_keeps_its_time", "lastPhaseTransitionTime" in status, status)


for part in (check_custom_objects, check_owners, check_metadata, check_pods, check_pod_specs, check_overhead, check_bindings, check_workloads,
             check_autoscalers, check_autoscaler_versions, check_services, check_policies, check_approvals, check_devices, check_storage):
    part()
sys.exit(exit_status())
