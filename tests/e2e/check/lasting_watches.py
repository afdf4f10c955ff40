# SPDX-License-Identifier: Apache-2.0
"""lasting_watches.py DIRECTORY ADDRESS: see tests/e2e/long/api/lasting-watches."""
import pathlib
import re
import sys
import time

import grpc
import login_lab as lab
from login_cases import asked, webhook
from odd_grpc import pack
from script import Client, Lab, admin_tls, check, exit_status, must, until_ok

ADMIN = Client(f"{lab.DIR}/master-1/api.sock")
SECRETS = "/api/v1/namespaces/shop/secrets"
BINDINGS = "/apis/rbac.authorization.k8s.io/v1/namespaces/shop/rolebindings"
ENDING_S = 10  # A refused stream would have ended by then.


def create(path, name, **fields):
    must(ADMIN.request("POST", path, {"metadata": {"name": name}, **fields}))


def await_status(token, status):
    client = Client((lab.MASTER, 6443), admin_tls(lab.DIR, with_identity=False), token, timeout=180)
    assert until_ok(60, lambda: client.request("GET", SECRETS).status == status)
    return client


def watch(token):
    return await_status(token, 200).begin("GET", f"{SECRETS}?watch=true").getresponse()


def delivers(events, name):
    try:
        return any(name.encode() in event for event in events)
    except grpc.RpcError:
        return False


def check_bindings(channel):
    token = re.search(r"(?m)^token +(\S+)", Lab(lab.DIR).run("user", "create", "ann", "--namespace", "shop"))[1]
    watches = {"rest": watch(token), "grpc": channel.unary_stream("/tripod.v1.State/Watch")(
        pack({1: {3: "secrets", 4: "shop"}}), metadata=[("authorization", f"Bearer {token}")])}
    next(watches["grpc"])
    bindings = must(ADMIN.request("GET", BINDINGS))["items"]
    must(ADMIN.request("DELETE", BINDINGS))
    await_status(token, 403)
    create(SECRETS, "meanwhile")
    for b in bindings:
        create(BINDINGS, b["metadata"]["name"], roleRef=b["roleRef"], subjects=b["subjects"])
    for name, events in watches.items():
        check(f"replacement.{name}_loses_no_event", delivers(events, "meanwhile"))
    must(ADMIN.request("DELETE", BINDINGS))
    await_status(token, 403)
    create(SECRETS, "too-late")
    for name, events in watches.items():
        check(f"revocation.{name}_ends", not delivers(events, "too-late"))


def check_webhook():
    def count_reviews(user):
        return sum(spec["user"] == user for spec in asked("shop"))

    answers = {"allowed": {"allowed": True}, "dismissed": {"allowed": True}, "bound": {"allowed": False}, "unbound": {"allowed": False}}
    lab.review_access = lambda spec: answers.get(spec["user"])
    lab.serve()
    lab.configure("tokens", "".join(f"{name},{name},1,hooked\n" for name in answers))
    lab.configure("authorization", lab.configuration("Authorization", authorizers=[
        webhook("strict", "Deny", "v1", authorizedTTL="1s", unauthorizedTTL="1s"), {"type": "Node", "name": "node"}, {"type": "RBAC", "name": "rbac"}]))
    for name in "bound", "unbound":
        create(BINDINGS, name, roleRef={"kind": "ClusterRole", "name": "edit"}, subjects=[{"kind": "User", "name": name}])
    watches = {name: watch(name) for name in answers}
    answers = {"dismissed": {"allowed": False}}
    before = count_reviews("bound")
    assert until_ok(60, lambda: count_reviews("bound") > before)
    must(ADMIN.request("DELETE", f"{BINDINGS}/unbound"))
    check("outage.hides_no_revocation", b'"code":403' in watches["unbound"].read())
    check("webhook.revokes", b'"code":403' in watches["dismissed"].read())
    time.sleep(ENDING_S)
    create(SECRETS, "still-open")
    for name in "allowed", "bound":
        check(f"outage.keeps_the_{name}_user", delivers(watches[name], "still-open"))


check_bindings(grpc.secure_channel(f"{lab.MASTER}:6443", grpc.ssl_channel_credentials(pathlib.Path("pki/ca.crt").read_bytes()),
                                   [("grpc.enable_http_proxy", 0)]))
check_webhook()
sys.exit(exit_status())
