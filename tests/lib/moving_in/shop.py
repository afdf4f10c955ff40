# SPDX-License-Identifier: Apache-2.0
"""An application to move: a Helm release with a StatefulSet and its data, behind Traefik with a password."""
import base64
import contextlib
import hashlib
import http.client
import json
import os
import shutil
import time
from pathlib import Path

from migration import attempt, reported, run, same
from rival import REGISTRY

VOLUME = "/var/lib/rancher/k3s/storage/orders"
USERS = "ann:{SHA}" + base64.b64encode(hashlib.sha1(b"secret").digest()).decode()
NODE_PORT = 30080
PATIENCE_S = 300
TRAEFIK_VALUES = {
    "image": {"registry": REGISTRY, "repository": "traefik", "tag": "1"}, "versionOverride": "v3.7.0",
    "global": {"checkNewVersion": False, "sendAnonymousUsage": False},
    "ports": {"web": {"nodePort": NODE_PORT}}, "livenessProbe": {"failureThreshold": 30}, "readinessProbe": {"failureThreshold": 30},
}


def becomes(name, want, observe):
    """Ends the test if it does not, since each step needs those before."""
    end = time.monotonic() + PATIENCE_S
    while (got := observe()) != want and time.monotonic() < end:
        time.sleep(2)
    same(name, got, want)
    assert got == want


def use(cluster):
    """For kubectl and helm."""
    os.environ["KUBECONFIG"] = str(cluster.kubeconfig())


def apply(text):
    Path("object.yaml").write_text(text)
    run("kubectl", "apply", "--validate=false", "-f", "object.yaml")


def in_pod(*command):
    return attempt("kubectl", "exec", "shop-0", "--", "busybox", *command)[1].strip()


def install(site, machine):
    site.publish("busybox", {"/bin/busybox": site.find("busybox")})
    # A static traefik can still name the loader, which comes with true.
    site.publish("traefik", {"/traefik": site.find("traefik"), "/true": site.find("true")}, Entrypoint=["/traefik"])
    machine.write(f"{VOLUME}/orders", "")
    run("kubectl", "label", "node", machine.name, "disk=fast")
    Path("traefik.json").write_text(json.dumps(TRAEFIK_VALUES))
    run("helm", "install", "--namespace", "kube-system", "traefik", os.environ["TRAEFIK_CHART"], "--values", "traefik.json")
    Path("shop/templates").mkdir(parents=True)
    Path("shop/Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    Path("shop/values.yaml").write_text(json.dumps({"users": USERS, "path": VOLUME, "image": f"{REGISTRY}/busybox:1", "class": "traefik"}))
    shutil.copy(Path(__file__).with_suffix(".yaml"), "shop/templates")
    run("helm", "install", "shop", "./shop")


def upgrade(*options):
    run("helm", "upgrade", "shop", "./shop", *options)
    becomes("helm.upgrades_the_release", "2", lambda: in_pod("sh", "-c", "echo $REVISION"))


def add_order(text):
    becomes(f"order.{text}_is_written", "", lambda: in_pod("sh", "-c", f"echo {text} >>/data/orders"))


def read_orders(machine, port, login):
    """Returns a list, or else the status or error."""
    headers = {"Host": "shop.test", "Authorization": "Basic " + base64.b64encode(login).decode()}
    try:
        with contextlib.closing(http.client.HTTPConnection(machine.address, port, timeout=10)) as connection:
            connection.request("GET", "/orders", headers=headers)
            answer = connection.getresponse()
            return answer.read().decode().split() if answer.status == http.client.OK else answer.status
    except OSError as error:
        return error


def check_served(name, machine, port, orders):
    becomes(f"{name}.serves_the_data", orders, lambda: read_orders(machine, port, b"ann:secret"))
    same(f"{name}.needs_the_password", read_orders(machine, port, b"ann:wrong"), http.client.UNAUTHORIZED)


def check_report(report):
    print(report)
    for name, text, objects in [
            ("placement", "certain names or labels", ["statefulsets.apps/default/shop"]),
            ("volume", "is not copied", ["persistentvolumes/orders"]),
            ("load_balancer", "LoadBalancerPool", ["services/kube-system/traefik"]),
            ("middleware", "cannot enforce", ["middlewares.traefik.io/default/digest"]),
            ("guarded_path", "ImplementationSpecific", ["ingresses.networking.k8s.io/default/shop"]),
            ("nothing_of_the_default_corefile", "settings of CoreDNS", []),
            ("no_lost_kind_or_field", "Tripod lacks", [])]:
        same(f"report.names_{name}", reported(report, text), objects)
