# SPDX-License-Identifier: Apache-2.0
"""Objects for benchmarks, of the sizes that clusters in use have."""

JSON, PROTOBUF = "application/json", "application/vnd.kubernetes.protobuf"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
ENCODINGS = {"JSON": JSON, "protobuf": PROTOBUF, "Table": TABLE}
APPLY, MERGE = "application/apply-patch+yaml", "application/merge-patch+json"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
SITES = "/apis/bench.example.com/v1/namespaces/bench/sites"

TIME = "2026-01-01T00:00:00Z"
IMAGE = "registry.example.com/shop/web:1.24.3"
LABELS = {f"app.kubernetes.io/{k}": v for k, v in {"name": "web", "instance": "shop", "version": "1.24.3"}.items()}
PROBE = {"httpGet": {"path": "/healthz", "port": "http"}, "initialDelaySeconds": 5}
CONTAINER = {
    "name": "web",
    "image": IMAGE,
    "args": ["--listen=:8080", "--config=/etc/web/config.yaml"],
    "ports": [{"name": "http", "containerPort": 8080}, {"name": "metrics", "containerPort": 9090}],
    "env": [{"name": f"SETTING_{i}", "value": f"value-{i}"} for i in range(5)]
    + [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
    "resources": {"requests": {"cpu": "10m", "memory": "16Mi"}, "limits": {"memory": "256Mi"}},
    "volumeMounts": [{"name": "cache", "mountPath": "/var/cache/web"}],
    "livenessProbe": PROBE,
    "readinessProbe": PROBE,
    "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
}
CONDITIONS = ("PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled")
RUNNING = {
    "phase": "Running",
    "conditions": [{"type": name, "status": "True", "lastTransitionTime": TIME} for name in CONDITIONS],
    "hostIP": "192.0.2.1",
    "hostIPs": [{"ip": "192.0.2.1"}],
    "podIP": "10.244.1.2",
    "podIPs": [{"ip": "10.244.1.2"}],
    "startTime": TIME,
    "containerStatuses": [
        {
            "name": "web",
            "state": {"running": {"startedAt": TIME}},
            "ready": True,
            "started": True,
            "restartCount": 0,
            "image": IMAGE,
            "imageID": "registry.example.com/shop/web@sha256:" + "5d" * 32,
            "containerID": "containerd://" + "c7" * 32,
        }
    ],
}


def web_pod(**spec: str) -> dict:
    """A pod as a Helm chart makes it."""
    annotations = {"checksum/config": "3f" * 32, "prometheus.io/scrape": "true"}
    return {
        "metadata": {"generateName": "web-7d9c6b5f4-", "labels": LABELS, "annotations": annotations},
        "spec": {"containers": [CONTAINER], "volumes": [{"name": "cache", "emptyDir": {}}], **spec},
    }


def site(revision: str, **metadata: str) -> dict:
    """An object of SITE_DEFINITION."""
    routes = [{"name": f"route-{i}", "path": f"/api/v{i}", "backend": {"service": "web", "port": 80}} for i in range(4)]
    hosts = ["shop.example.com", "www.shop.example.com"]
    return {
        "apiVersion": "bench.example.com/v1",
        "kind": "Site",
        "metadata": {**metadata, "labels": LABELS},
        "spec": {"revision": revision, "image": IMAGE, "hosts": hosts, "tls": {"secretName": "shop"}, "routes": routes},
    }


def record(*required: str, **properties: dict) -> dict:
    return {"type": "object", "required": required, "properties": properties}


TEXT = {"type": "string", "maxLength": 253}
NAME = TEXT | {"pattern": "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"}
NUMBER = {"type": "integer", "minimum": 0, "maximum": 65535}
ROUTE = record("name", name=NAME, path=TEXT, weight=NUMBER | {"default": 1}, backend=record(service=NAME, port=NUMBER))
SITE_SPEC = record(
    "image",
    revision=TEXT,
    image=TEXT,
    replicas=NUMBER | {"default": 1},
    hosts={"type": "array", "items": TEXT},
    tls=record(secretName=NAME, mode={"type": "string", "enum": ["Terminate", "Passthrough"], "default": "Terminate"}),
    routes={"type": "array", "items": ROUTE, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]},
)
SITE_DEFINITION = {
    "metadata": {"name": "sites.bench.example.com"},
    "spec": {
        "group": "bench.example.com",
        "scope": "Namespaced",
        "names": {"plural": "sites", "kind": "Site"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "subresources": {"status": {}},
                "schema": {"openAPIV3Schema": record(spec=SITE_SPEC, status=record(phase=TEXT))},
            }
        ],
    },
}
