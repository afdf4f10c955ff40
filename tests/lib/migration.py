# SPDX-License-Identifier: Apache-2.0
"""For the tests of `tripod cluster import` and `tripod cluster export`: servers, sample objects, and comparison."""
import base64
import fnmatch
import http.client
import json
import os
import shutil
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml
from script import BUILD, TOOLS, Client, check, exit_status, until_ok

TREE = Path(__file__).resolve().parents[2]


def isolated(main):
    """Runs main in a temporary directory, without a route to anywhere. No process outlives it."""
    if "MIGRATION_DIR" in os.environ:
        run("ip", "link", "set", "lo", "up")
        main()
        sys.exit(exit_status())
    with tempfile.TemporaryDirectory(prefix="tripod-e2e.") as directory:
        env = {name: text for name, text in os.environ.items() if not name.lower().endswith("_proxy")}
        env.update(MIGRATION_DIR=directory, TMPDIR=directory, PATH=f"{BUILD}:{TOOLS}:{env['PATH']}")
        # The shell is process 1, and reaps the daemons.
        status = subprocess.call(["unshare", "--net", "--pid", "--mount-proc", "--kill-child", "bash", "-c", '"$@"; exit', "-",
                                  sys.executable, "-Bu", os.path.abspath(sys.argv[0])], cwd=directory, env=env)
        for log in Path(directory).rglob("[!w]*.log") if status != 0 else []:  # Not wal-*.log.
            print(f"--- {log}", *(line[:300] for line in log.read_text(errors="replace").splitlines()[-5:]), sep="\n")
    sys.exit(status)


def same(name, got, want):
    check(name, got == want, f"got {str(got)[:3000]}, want {str(want)[:500]}")


def attempt(*command):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return done.returncode, done.stdout


def run(*command):
    status, output = attempt(*command)
    assert status == 0, f"{command}: {output}"
    return output


def refuses(name, text, *command):
    status, output = attempt(*command)
    check(name, status in (1, 2) and text in output, f"status {status}: {output[-600:]!r}")


def spawn(name, *command):
    with open(f"{name}.log", "a") as log:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def end(*processes):
    for process in processes:
        process.kill()
        process.wait()


def reported(report, text):
    """The objects that a report names below the finding with this text."""
    names, inside = [], False
    for line in report.splitlines():
        if not line.startswith(" " * 10):
            inside = text in line
        elif inside:
            names.append(line.strip().split(": ")[0])
    return names


def encode_files(*paths):
    return base64.b64encode(b"".join(Path(path).read_bytes() for path in paths)).decode()


def write_kubeconfig(path, cluster, user):
    Path(path).write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "c", "clusters": [{"name": "c", "cluster": cluster}],
        "users": [{"name": "u", "user": user}], "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}]}))
    return path


def make_certificate(name, names):
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", f"/CN={name}",
        "-addext", f"subjectAltName={names}", "-keyout", f"{name}.key", "-out", f"{name}.crt")


class Api:
    """An administrator's client, for the socket of a master or for a port of loopback."""

    def __init__(self, address, ca=None, token=None):
        self.address, self.kinds = address, {}
        if ca:
            self.client = Client(("127.0.0.1", address), ssl.create_default_context(cafile=ca), token, timeout=120)
        else:
            self.client = Client(address, token=token, timeout=120)

    def request(self, method, path, body=None):
        media = "application/merge-patch+json" if method == "PATCH" else "application/json"
        answer = self.client.request(method, path, body and json.dumps(body, default=str), Content_Type=media)
        return answer.status, answer.body

    def call(self, method, path, body=None):
        status, text = self.request(method, path, body)
        assert status < 300, f"{method} {path}: {text[:1000]}"
        return json.loads(text)

    def get(self, path):
        return self.call("GET", path)

    def has(self, path):
        try:
            return self.request("GET", path)[0] == 200
        except (OSError, http.client.HTTPException):
            return False

    def wait_for(self, path):
        assert until_ok(60, lambda: self.has(path)), f"no {path}"

    def resources(self, version):
        root = "/api/v1" if version == "v1" else f"/apis/{version}"
        status, text = self.request("GET", root)
        return root, [r for r in json.loads(text)["resources"] if "/" not in r["name"]] if status == 200 else []

    def collection(self, item):
        """None if the kind is not served."""
        if (item["apiVersion"], item["kind"]) not in self.kinds:
            root, resources = self.resources(item["apiVersion"])
            self.kinds.update({(item["apiVersion"], r["kind"]): (root, r) for r in resources})
        root, r = self.kinds.get((item["apiVersion"], item["kind"]), (None, None))
        return r and root + (f"/namespaces/{item['metadata'].get('namespace', 'default')}/" if r["namespaced"] else "/") + r["name"]

    def create(self, item):
        item = yaml.safe_load(item) if isinstance(item, str) else item
        # kube-apiserver establishes definitions one after the other, and may have hundreds before this one.
        path = until_ok(60, lambda: self.collection(item))
        assert path, f"{item['kind']} is not served"
        return self.call("POST", path, item)

    def everything(self):
        """All stored objects, by their names in a report; custom ones in their storage version."""
        paths = {}
        for d in self.get("/apis/apiextensions.k8s.io/v1/customresourcedefinitions")["items"]:
            version = next(v["name"] for v in d["spec"]["versions"] if v["storage"])
            paths[d["metadata"]["name"]] = f"/apis/{d['spec']['group']}/{version}/{d['spec']['names']['plural']}"
        for version in ["v1"] + [g["preferredVersion"]["groupVersion"] for g in self.get("/apis")["groups"]]:
            root, resources = self.resources(version)
            for r in resources:
                if "watch" in r["verbs"] and version != "events.k8s.io/v1":
                    paths.setdefault(f"{r['name']}.{version.rpartition('/')[0]}".rstrip("."), f"{root}/{r['name']}")
        found = {}
        for resource, path in paths.items():
            # With a limit, kube-apiserver answers before its cache of the resource is ready.
            for item in self.get(path + "?limit=100000")["items"]:
                meta = item["metadata"]
                found["/".join(filter(None, [resource, meta.get("namespace"), meta["name"]]))] = item
        return found


class Master:
    """A cluster of one master on loopback, which the test stops and starts."""

    def __init__(self, name, port, **settings):
        self.name, self.config, self.api = name, f"{name}.json", Api(f"{name}/api.sock")
        run("tripod", "certs", "init", "--pki-dir", f"{name}-pki")
        Path(self.config).write_text(json.dumps({
            "name": name, "cluster": name, "dir": os.path.abspath(name), "pki": os.path.abspath(f"{name}-pki"), "stallMs": 0,
            "masters": [{"name": name, "address": "127.0.0.1"}], "apiPort": port, "etcdPort": port + 1, "peerPort": port + 2, **settings}))
        self.start()

    def start(self):
        self.process = spawn(self.name, "tripod", "master", "--config", self.config)
        wait_for_defaults(self.api)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def release(self):
        run("tripod", "cluster", "release", "--cluster", self.config)

    def importing(self, *options):
        return "tripod", "cluster", "import", "--config", self.config, *options

    def stop_and_import(self, *options):
        """Returns status and output. A stop can interrupt a write, and the command then asks for another start."""
        for _ in range(5):
            self.stop()
            status, output = attempt(*self.importing(*options))
            if "has not applied all of its log" not in output:
                break
            self.start()
        return status, output


def wait_for_defaults(api):
    for path in ("default/services/kubernetes", "default/serviceaccounts/default", "kube-system/configmaps/kube-root-ca.crt"):
        api.wait_for(f"/api/v1/namespaces/{path}")


class Etcd:
    def __init__(self, name, port, snapshot=None):
        self.url, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
        member = ["--data-dir", name, "--initial-cluster", f"default={peer}", "--initial-advertise-peer-urls", peer]
        if snapshot:  # etcdctl 3.5 has this command of etcdutl built in.
            run(shutil.which("etcdutl") or "etcdctl", "snapshot", "restore", snapshot, *member)
        self.process = spawn(name, "etcd", *member, "--listen-peer-urls", peer, "--listen-client-urls", self.url,
                             "--advertise-client-urls", self.url, "--unsafe-no-fsync")
        self.ctl("member", "list")

    def ctl(self, *arguments):
        return run("etcdctl", "--endpoints", self.url, "--dial-timeout=90s", "--command-timeout=90s", *arguments)


def need_kubernetes():
    if not all(os.path.exists(f"{TOOLS}/kube-{name}") for name in ("apiserver", "controller-manager")):
        print("SKIP migration: no kube-apiserver in TOOLS (dist/packages --test --long fetches it with micromamba)")
        sys.exit(77)
    os.environ.update(GOGC="400", GOMEMLIMIT="3GiB")  # The limit of ./runtests is for kubectl; here it would keep the collector busy.


def start_kubernetes(name, port, *options, snapshot=None):
    """Needs the certificate "kube", and the token "admin" in the file "tokens"."""
    etcd = Etcd(f"{name}-etcd", port + 1, snapshot)
    server = spawn(name, "kube-apiserver", "--etcd-servers", etcd.url, "--bind-address", "127.0.0.1", "--secure-port", str(port),
                   "--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none", "--authorization-mode", "RBAC",
                   "--tls-cert-file", "kube.crt", "--tls-private-key-file", "kube.key", "--token-auth-file", "tokens",
                   "--service-account-key-file", "kube.crt", "--service-account-signing-key-file", "kube.key", "--allow-privileged",
                   "--service-account-issuer", "https://127.0.0.1", *options)
    api = Api(port, "kube.crt", "admin")
    api.wait_for("/readyz")
    return etcd, server, api


def start_manager(kubeconfig):
    return spawn("manager", "kube-controller-manager", "--kubeconfig", kubeconfig, "--secure-port", "0", "--leader-elect=false",
                 "--service-account-private-key-file", "kube.key", "--root-ca-file", "kube.crt", "--flex-volume-plugin-dir", "flex",
                 "--kube-api-qps", "500", "--controllers", "*,-node-lifecycle-controller,-garbage-collector-controller")


def wait_for_rest(api):
    """Until the controllers have made the pods, and have no more to do."""
    states = []

    def is_quiet():
        states.append([item["metadata"]["resourceVersion"] for path in ("/api/v1/pods", "/apis/apps/v1/replicasets")
                       for item in api.get(path)["items"]])
        return states[-20:].count(states[-1]) == 20
    assert until_ok(60, is_quiet)


def pretend_pods_run(api, node):
    for meta in (pod["metadata"] for pod in api.get("/api/v1/pods")["items"]):
        path = f"/api/v1/namespaces/{meta['namespace']}/pods/{meta['name']}"
        api.call("POST", f"{path}/binding", {"metadata": {"name": meta["name"]}, "target": {"name": node}})
        api.call("PATCH", f"{path}/status", {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})


def definition(group, kind, scope="Namespaced"):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": f"{kind.lower()}s.{group}"},
            "spec": {"group": group, "scope": scope, "names": {"kind": kind, "plural": f"{kind.lower()}s"},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}


def owned_map(name, owner):
    reference = {key: (owner | owner["metadata"])[key] for key in ("apiVersion", "kind", "name", "uid")}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "shop", "ownerReferences": [reference]}}


def create_samples(api, node):
    """Needs running controllers."""
    for item in yaml.safe_load_all((TREE / "tests/e2e/data/migration.yaml").read_text()):
        made = api.create(item)
        if made["kind"] == "Namespace":
            api.wait_for("/api/v1/namespaces/shop/serviceaccounts/default")
        if made["kind"] == "Widget":
            api.create(owned_map("of-widget", made))
    api.create(owned_map("of-node", api.get(f"/api/v1/nodes/{node}")))
    api.create(owned_map("of-priority", api.get("/apis/scheduling.k8s.io/v1/priorityclasses/system-node-critical")))
    api.create(owned_map("of-namespace", api.get("/api/v1/namespaces/kube-system")))
    assert until_ok(60, lambda: len(api.get("/api/v1/namespaces/shop/pods")["items"]) >= 6 and token_of(api) and
                    api.get("/api/v1/namespaces/shop/persistentvolumeclaims/data")["status"]["phase"] == "Bound")


def token_of(api):
    return base64.b64decode(api.get("/api/v1/namespaces/shop/secrets/robot").get("data", {}).get("token", "")).decode()


def matches(name, patterns):
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)


def differences(a, b, path=""):
    if isinstance(a, dict) and isinstance(b, dict):
        return [d for key in sorted(a.keys() | b.keys()) if a.get(key) != b.get(key)
                for d in differences(a.get(key), b.get(key), f"{path}.{key}")]
    if isinstance(a, list) and isinstance(b, list) and len(a) == len(b):
        return [d for x, y in zip(a, b) if x != y for d in differences(x, y, path + "[]")]
    return [] if a == b else [path]


# What an import leaves out of the samples, written down independently of its report.
LEFT_OUT = """
    nodes/* csinodes.* csistoragecapacities.* leases.*/kube-* ipaddresses.* servicecidrs.*/kubernetes
    flowschemas.* prioritylevelconfigurations.* priorityclasses.*/system-* */default/kubernetes */kube-system/kube-dns*
    *.apps/kube-system/coredns* pods/kube-system/coredns-* *.apps/kube-system/kube-proxy* secrets/kube-system/bootstrap-token-*
    configmaps/kube-system/extension-* configmaps/kube-system/kube-apiserver-* configmaps/kube-system/kube*-config
    configmaps/kube-public/cluster-info storageclasses.*/local-path apiservices.*/v1*.metrics.k8s.io
    clustertrustbundles.*/kubernetes.io:kube-apiserver-serving:*
    secrets/kube-system/tripod-backup configmaps/kube-system/tripod-recovery-key-reminder ingressclasses.*/tripod
""".split()
# Fields that the import changes, or the controllers afterwards, since no pod runs.
CHANGED = {
    "pods/*": ".spec.nodeName .status*",
    "*sets.apps/*": ".status*", "deployments.apps/*": ".status*", "jobs.batch/*": ".status*", "poddisruptionbudgets.*": ".status*",
    "horizontalpodautoscalers.*": ".status*", "apiservices.*": ".status*", "persistentvolumeclaims/*": ".status.conditions*",
    "endpoints*": ".subsets* .endpoints* .ports .metadata.generation .metadata.annotations*",
    "persistentvolumes/data": ".spec.persistentVolumeReclaimPolicy .metadata.annotations*",
    "secrets/shop/robot": ".data.token .data.ca.crt",
    "configmaps/*/kube-root-ca.crt": ".data.ca.crt",
    "configmaps/shop/of-node": ".metadata.ownerReferences", "configmaps/shop/of-priority": ".metadata.ownerReferences??.uid",
    "namespaces/kube-system": ".metadata.annotations*",
}
CHANGED_FROM_KUBERNETES = CHANGED | {
    "statefulsets.*": ".spec.updateStrategy.rollingUpdate.maxUnavailable",  # It has a default since Kubernetes 1.37.
    # Tripod adds the rules of its version of Kubernetes.
    "clusterroles.*/system:*": ".rules*", "roles.*/system:*": ".rules*",
    "clusterroles.*/admin": ".rules*", "clusterroles.*/edit": ".rules*", "clusterroles.*/view": ".rules*",
}


def stays_behind(name, item):
    if name.startswith("pods/") and any(o["kind"] == "DaemonSet" for o in item["metadata"].get("ownerReferences", [])):
        return True
    return matches(name, LEFT_OUT) or (name.startswith("apiservices.") and not item["spec"].get("service"))


def compare_import(prefix, source, target, changed=CHANGED):
    wrong, count = [], 0
    for name, item in source.items():
        if stays_behind(name, item):
            continue
        count += 1
        allowed = [field for pattern, fields in changed.items() if matches(name, [pattern]) for field in fields.split()]
        allowed += [".metadata.managedFields*"] if allowed else []
        found = differences(item, target[name]) if name in target else [" is missing"]
        wrong += [name + d for d in found if not matches(d, [".metadata.resourceVersion", *allowed])]
    print(f"compared {count} of {len(source)} objects")
    same(f"{prefix}.every_object_is_equal", wrong, [])
    derived = ["pods/*", "replicasets.*", "controllerrevisions.*", "jobs.batch/*", "persistentvolume*"]
    same(f"{prefix}.controllers_make_no_duplicates", [n for n in target if matches(n, derived) and n not in source], [])
    same(f"{prefix}.add_ons_nodes_and_join_tokens_stay_behind", [n for n in target if matches(n, [
        "nodes/*", "*.apps/kube-system/coredns*", "pods/*/coredns*", "*.apps/*/kube-proxy*", "*/bootstrap-token-abcdef"])], [])


def let_controllers_act(api):
    """Returns when the garbage collector and the controllers of the samples have done some work."""
    api.create(owned_map("garbage", {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "gone", "uid": "0-0"}}))
    assert until_ok(60, lambda: api.request("GET", "/api/v1/namespaces/shop/configmaps/garbage")[0] == 404 and token_of(api) and
                    "readyReplicas" not in api.get("/apis/apps/v1/namespaces/shop/deployments/web")["status"])


def check_allocations(prefix, api):
    web = api.get("/api/v1/namespaces/shop/services/web")
    for what, spec in {"address": {"clusterIP": web["spec"]["clusterIP"], "ports": [{"port": 1}]},
                       "node_port": {"type": "NodePort", "ports": [{"port": 1, "nodePort": 30080}]}}.items():
        answer = api.request("POST", "/api/v1/namespaces/shop/services", {"metadata": {"name": "rival"}, "spec": spec})
        check(f"{prefix}.{what}_is_reserved", b"already allocated" in answer[1], answer)
