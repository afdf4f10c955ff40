# SPDX-License-Identifier: Apache-2.0
"""Stories about pods that a node refuses, or cannot start."""
from nodes import image_name
from settings import HOST, container, pod

from .stages import WAIT, has_warning


def with_container(**fields):
    return pod(container(WAIT, **fields))


def with_volume(source, **mount):
    return pod(container(WAIT, volumeMounts=[{"name": "v", "mountPath": "/v", **mount}]), volumes=[{"name": "v", **source}])


def with_pod(**fields):
    return pod(container(WAIT), **fields)


OBSTACLES = {
    "root": with_container(securityContext={"runAsNonRoot": True}),
    "perhaps root": with_container(securityContext={"runAsNonRoot": True}, image=image_name("named")),
    "unknown user": with_container(image=image_name("nobody-known")),
    "no command": with_container(command=[]),
    "image is absent": with_container(image=image_name("absent"), imagePullPolicy="Never"),
    "registry is down": with_container(image=image_name("absent")),
    "image name is invalid": with_container(image="localhost:1/UPPER"),
    "missing key": with_container(env=[{"name": "A", "valueFrom": {"configMapKeyRef": {"name": "map", "key": "none"}}}]),
    "missing variables": with_container(envFrom=[{"secretRef": {"name": "none"}}]),
    "missing profile": with_container(securityContext={"seccompProfile": {"type": "Localhost", "localhostProfile": "none"}}),
    "too much CPU": with_container(resources={"requests": {"cpu": "9999"}}),
    "too much memory": with_container(resources={"requests": {"memory": "1Pi"}}),
    "missing map": with_volume({"configMap": {"name": "none"}}),
    "missing item": with_volume({"secret": {"secretName": "secret", "items": [{"key": "none", "path": "a"}]}}),
    "wrong type of path": with_volume({"hostPath": {"path": HOST, "type": "File"}}),
    "undefined subPath": with_volume({"emptyDir": {}}, subPathExpr="$(NONE)"),
    "subPath below a file": with_volume({"configMap": {"name": "map"}}, subPath="key/below"),
    "other node": with_pod(nodeSelector={"no": "such"}),
    "other system": with_pod(os={"name": "windows"}),
    "unsafe sysctl": with_pod(securityContext={"sysctls": [{"name": "net.core.somaxconn", "value": "9"}]}),
    "long host name": with_pod(hostname="h" * 60, subdomain="headless", setHostnameAsFQDN=True),
}


def meet(pair, rng):
    pair.create(OBSTACLES[pair.variant])
    pair.agree("hindered", has_warning)
