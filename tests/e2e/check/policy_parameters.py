# SPDX-License-Identifier: Apache-2.0
# The author of an admission policy or binding must be allowed to read its parameters.
import itertools
import sys

from script import Api, checker, exit_status, must, until_ok

api = Api(sys.argv[1])
check = checker("parameters")
numbers = itertools.count()
GROUP = "admissionregistration.k8s.io"
ROOT = f"/apis/{GROUP}/v1"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
AUTHOR = {"Impersonate_User": "author"}
SECRET, CONFIG_MAP = ({"apiVersion": "v1", "kind": kind} for kind in ("Secret", "ConfigMap"))
MATCH = {"matchConstraints": {"resourceRules": [{"apiGroups": ["absent.test"], "apiVersions": ["v1"], "resources": ["a"], "operations": ["CREATE"]}]}}
MUTATION = {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": "Object{}"}}
# The specs of a policy and its binding, by the beginning of their resources.
SPECS = {
    "validating": ({**MATCH, "validations": [{"expression": "true"}]}, {"validationActions": ["Deny"]}),
    "mutating": ({**MATCH, "reinvocationPolicy": "Never", "mutations": [MUTATION]}, {}),
}


def grant(verb, group, resource, namespace="", name=""):
    role = f"author-{next(numbers)}"
    rule = {"verbs": [verb], "apiGroups": [group], "resources": [resource], "resourceNames": [name] if name else []}
    must(api.request("POST", f"{RBAC}/clusterroles", {"metadata": {"name": role}, "rules": [rule]}))
    bindings = f"namespaces/{namespace}/rolebindings" if namespace else "clusterrolebindings"
    must(api.request("POST", f"{RBAC}/{bindings}", {"metadata": {"name": role}, "subjects": [{"kind": "User", "name": "author"}],
                                                    "roleRef": {"kind": "ClusterRole", "name": role}}))
    review = {"spec": {"user": "author", "resourceAttributes": {"verb": verb, "group": group, "resource": resource, "namespace": namespace, "name": name}}}
    assert until_ok(10, lambda: must(api.request("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review))["status"]["allowed"])


def post(collection, name, spec, **headers):
    return api.request("POST", collection, {"metadata": {"name": name}, "spec": spec}, **headers)


def patch(path, spec):
    return api.request("PATCH", path, {"spec": spec}, Content_Type="application/merge-patch+json", **AUTHOR)


def expect(name, answer, refused_field=None):
    causes = [(cause["field"], cause["reason"]) for cause in answer.json().get("details", {}).get("causes", ())]
    check(name, causes == [(refused_field, "FieldValueForbidden")] if refused_field else answer.status < 300, answer.body)


def check_policies(sort):
    policies, spec = f"{ROOT}/{sort}admissionpolicies", SPECS[sort][0]
    cases = [
        ("none", None, None),
        ("readable", CONFIG_MAP, None),
        ("readable-custom", {"apiVersion": "parameters.test/v1", "kind": "Limit"}, None),
        ("readable-in-one-namespace", SECRET, "spec.paramKind"),
        ("unknown", {"apiVersion": "parameters.test/v1", "kind": "Later"}, "spec.paramKind"),
        ("unknown-in-a-readable-group", {"apiVersion": "readable.test/v1", "kind": "Later"}, None),
    ]
    for name, kind, field in cases:
        expect(f"{sort}.kind.{name}", post(policies, name, {**spec, "paramKind": kind}, **AUTHOR), field)
    expect(f"{sort}.administrator_names_any_kind", post(policies, "secrets", {**spec, "paramKind": SECRET}))
    expect(f"{sort}.unchanged_kind", patch(f"{policies}/secrets", {"failurePolicy": "Ignore"}))
    expect(f"{sort}.changed_kind", patch(f"{policies}/readable", {"paramKind": SECRET}), "spec.paramKind")
    expect(f"{sort}.added_kind", patch(f"{policies}/none", {"paramKind": SECRET}), "spec.paramKind")


def check_bindings(sort):
    bindings = f"{ROOT}/{sort}admissionpolicybindings"

    def spec(policy, **reference):
        return {**SPECS[sort][1], "policyName": policy, "paramRef": {"parameterNotFoundAction": "Deny", **reference}}

    cases = [
        ("readable", spec("secrets", namespace="default", name="a"), None),
        ("readable-by-name", spec("secrets", namespace="kube-public", name="own"), None),
        ("other-name", spec("secrets", namespace="kube-public", name="a"), "spec.paramRef"),
        ("other-namespace", spec("secrets", namespace="kube-system", name="a"), "spec.paramRef"),
        ("every-namespace", spec("secrets", name="a"), "spec.paramRef"),
        ("selector-needs-list", spec("secrets", namespace="default", selector={}), "spec.paramRef"),
        ("selector", spec("readable-custom", selector={}), None),
        ("policy-comes-later", spec("absent", namespace="default", name="a"), "spec.paramRef"),
        ("kind-comes-later", spec("none", namespace="default", name="a"), "spec.paramRef"),
        ("no-reference", {**spec("secrets"), "paramRef": None}, None),
        ("config-maps", spec("readable", name="a"), None),
    ]
    for name, content, field in cases:
        expect(f"{sort}.binding.{name}", post(bindings, name, content, **AUTHOR), field)
    must(post(bindings, "foreign", spec("secrets", namespace="kube-system", name="a")))
    expect(f"{sort}.unchanged_binding", patch(f"{bindings}/foreign", {}))
    expect(f"{sort}.changed_matching", patch(f"{bindings}/foreign", {"matchResources": {"matchPolicy": "Exact"}}), "spec.paramRef")
    expect(f"{sort}.changed_reference", patch(f"{bindings}/foreign", {"paramRef": {"name": "b"}}), "spec.paramRef")
    expect(f"{sort}.changed_policy", patch(f"{bindings}/config-maps", {"policyName": "secrets"}), "spec.paramRef")


version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
must(post("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "limits.parameters.test",
          {"group": "parameters.test", "scope": "Cluster", "names": {"kind": "Limit", "plural": "limits"}, "versions": [version]}))
assert until_ok(10, lambda: api.get("/apis/parameters.test/v1/limits").status == 200)
grant("*", GROUP, "*")
grant("get", "", "configmaps")
grant("*", "parameters.test", "limits")
grant("get", "readable.test", "*")
grant("get", "", "secrets", "default")
grant("get", "", "secrets", "kube-public", "own")
for each in SPECS:
    check_policies(each)
    check_bindings(each)
sys.exit(exit_status())
