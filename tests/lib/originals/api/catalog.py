# SPDX-License-Identifier: Apache-2.0
"""The objects from which stories begin, their kinds, and what both servers need to hold them."""
import base64
import collections
import dataclasses
import glob
import json
import os
import re
import subprocess
import time

import trees
import yaml
from schemas import WORDS, Schemas
from script import until_ok
from servers import JUDGE_MINOR, MERGE, Request

HERE = os.path.dirname(__file__)
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
# Limits must not act on the objects of later stories.
NAMESPACES = {"LimitRange": "limits", "ResourceQuota": "limits"}
NAMESPACE = "fz"
# Since 1.35, a resize needs the node of its pod.
NODES = [word for word in WORDS if re.fullmatch(r"[a-z0-9]{1,64}(\.[a-z0-9]+)*", word)]
NODE_STATUS = {"capacity": {"cpu": "1M", "memory": "1Pi"}}
# The servers themselves act on these kinds, at times of their own. So one object of each stands, and writes are dry runs.
STANDING = {"APIService", "CustomResourceDefinition", "FlowSchema", "MutatingAdmissionPolicy", "ServiceCIDR", "ValidatingAdmissionPolicy"}
SERVED_SINCE_MINOR = {"MutatingAdmissionPolicy": 36, "MutatingAdmissionPolicyBinding": 36}
WEIGHTS = {"Pod": 10, "Thing": 8, "Service": 5, "Job": 3, "CustomResourceDefinition": 2, "HorizontalPodAutoscaler": 3,
           "PersistentVolume": 2, "PersistentVolumeClaim": 2, "ResourceClaim": 2, "ResourceSlice": 2, "Event": 2, "StatefulSet": 2}
PUBLISHED_BYTES_MAX = 20000
BUILT_INTO_TRIPOD = re.compile("traefik|gateway|metallb|snapshot")
NEW_KIND_DELAY_S = 5  # For so long, kube-apiserver delays each create of a new kind.


@dataclasses.dataclass
class Kind:
    api_version: str
    name: str
    collection: str
    is_custom: bool
    subresources: list
    schema: dict


class Loader(yaml.CSafeLoader):
    """Leaves times and "=" as text, like Kubernetes."""


for tag in "timestamp", "value":
    Loader.add_constructor(f"tag:yaml.org,2002:{tag}", Loader.construct_scalar)


def read_own():
    with open(f"{HERE}/examples.yaml") as own, open(f"{HERE}/../../odd_objects/examples.json") as shared:
        examples = trees.copy(yaml.load(own, Loader)) + [json.loads(line) for line in shared]
    signing_request = subprocess.check_output("openssl req -new -newkey ed25519 -nodes -keyout /dev/null -subj /CN=a".split(),
                                              stderr=subprocess.DEVNULL)
    for example in examples:
        example.setdefault("metadata", {})
        if example["kind"] == "CertificateSigningRequest":
            example["spec"]["request"] = base64.b64encode(signing_request).decode()
    return [example for example in examples if SERVED_SINCE_MINOR.get(example["kind"], 0) <= JUDGE_MINOR]


def read_published(directory):
    for name in sorted(glob.glob(f"{directory}/*.yaml")):
        with open(name) as file:
            documents = re.split(r"(?m)^---.*$", file.read())
        yield from filter(None, (yaml.load(text, Loader) for text in documents if len(text) < PUBLISHED_BYTES_MAX))


class Catalog:
    def __init__(self, servers, manifests):
        self.servers = servers
        self.schemas = Schemas()
        self.kinds = {}
        self.resources = {}  # By API version.
        self.custom_groups = set()
        self.own = collections.defaultdict(list)  # By the name of the kind, as is the next.
        self.published = collections.defaultdict(list)
        for name in {NAMESPACE, *NAMESPACES.values()}:
            self.create("/api/v1/namespaces", {"metadata": {"name": name}})
        for name in NODES:
            self.create("/api/v1/nodes", {"metadata": {"name": name}, "status": NODE_STATUS})
        for example in read_own():
            self.add_own(example)
        if manifests:
            self.add_published(list(read_published(manifests)))
        time.sleep(NEW_KIND_DELAY_S)

    def create(self, collection, content):
        for server in self.servers:
            server.need("POST", collection, content)
        if collection == DEFINITIONS:
            self.custom_groups.add(content["spec"]["group"])

    def add_own(self, example):
        kind = self.kind_of(example)
        self.schemas.learn(kind.schema, example)
        if example["metadata"].get("name") == "parts":
            return
        self.own[kind.name].append(example)
        if kind.name in STANDING:
            self.create(kind.collection, example)
        if kind.name == "FlowSchema":
            self.copy_status(f"{kind.collection}/{example['metadata']['name']}/status")

    def copy_status(self, path):
        """Stands in for a controller that is off in kube-apiserver, since a patch of a list depends on the stored one."""
        tripod, kubernetes = self.servers
        patch = {"status": tripod.need("GET", path)["status"]}
        kubernetes.send(Request("PATCH", path, media=MERGE, query={"fieldManager": "kube-apiserver"}), json.dumps(patch).encode())
        status, answer = kubernetes.receive()
        assert status == 200, answer

    def add_published(self, objects):
        examples = [item for item in objects if item["kind"] not in STANDING and (item["apiVersion"], item["kind"]) in self.kinds]
        definitions = {item["metadata"]["name"]: item for item in objects if item["kind"] == "CustomResourceDefinition"}
        for name, definition in definitions.items():
            spec = definition["spec"]
            if not BUILT_INTO_TRIPOD.search(name):
                spec.pop("conversion", None)  # No webhook runs.
                self.create(DEFINITIONS, definition)
                examples += [{"apiVersion": f"{spec['group']}/{version['name']}", "kind": spec["names"]["kind"], "metadata": {}}
                             for version in spec["versions"] if version["served"] and version["storage"]]
        for example in examples:
            example["metadata"].pop("namespace", None)
            self.published[self.kind_of(example).name].append(example)

    def kind_of(self, content):
        key = content["apiVersion"], content["kind"]
        if key not in self.kinds:
            self.kinds[key] = self.discover(*key)
        return self.kinds[key]

    def find_resource(self, api_version, name):
        return next((item for item in self.resources.get(api_version, ()) if item["kind"] == name and "/" not in item["name"]), None)

    def learns_of(self, api_version, name, root):
        """kube-apiserver announces the new kinds of a group one after the other, and their schemas separately."""
        if not (self.find_resource(api_version, name) and self.schemas.of_kind(api_version, name)):
            kubernetes = self.servers[1]
            if any(kubernetes.call("GET", path)[0] != 200 for path in (root, f"/openapi/v3{root}")):
                return False
            self.schemas.add(kubernetes.need("GET", f"/openapi/v3{root}"))
            self.resources[api_version] = kubernetes.need("GET", root)["resources"]
        return self.find_resource(api_version, name) and self.schemas.of_kind(api_version, name)

    def discover(self, api_version, name):
        root = f"/apis/{api_version}" if "/" in api_version else "/api/v1"
        assert until_ok(30, lambda: self.learns_of(api_version, name, root)), f"kube-apiserver does not announce {name} of {api_version}"
        resources, resource = self.resources[api_version], self.find_resource(api_version, name)
        if resource["namespaced"]:
            root += "/namespaces/" + NAMESPACES.get(name, NAMESPACE)
        subresources = sorted(item["name"].partition("/")[2] for item in resources if item["name"].startswith(resource["name"] + "/"))
        is_custom = api_version.partition("/")[0] in self.custom_groups
        return Kind(api_version, name, f"{root}/{resource['name']}", is_custom, subresources, self.schemas.of_kind(api_version, name))

    def versions_of(self, kind):
        """The kinds that show the same objects."""
        return [self.kind_of(example) for example in self.own.get(kind.name, ())] or [kind]

    def choose(self, chance):
        """Prefers small examples, which cost less. The parts of large ones get into them by edits."""
        group = self.published if chance.random() < 0.1 and self.published else self.own
        examples = group[chance.choices(list(group), [WEIGHTS.get(name, 1) for name in group])[0]]
        example = trees.copy(chance.choices(examples, [1 / max(len(str(item)), 1000) for item in examples])[0])
        kind = self.kind_of(example)
        if kind.is_custom and "spec" not in example:
            example["spec"] = self.schemas.invent(chance, self.schemas.below(kind.schema, "spec"), "spec")
        return example
