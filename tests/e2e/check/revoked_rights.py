# SPDX-License-Identifier: Apache-2.0
"""revoked_rights.py DIRECTORY ADDRESS: see tests/e2e/api/revoked-rights."""
import pathlib
import sys

import grpc
from odd_grpc import pack
from script import Client, Lab, admin_tls, check, exit_status, must, until_ok

DIR, HOST = sys.argv[1:]
ADMIN = Client(f"{DIR}/master-1/api.sock")
CHANNEL = grpc.secure_channel(f"{HOST}:6443", grpc.ssl_channel_credentials(pathlib.Path(DIR, "pki/ca.crt").read_bytes()),
                              [("grpc.enable_http_proxy", 0)])
SHOP = "/api/v1/namespaces/shop"
SECRETS = f"{SHOP}/secrets"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/shop"


def create(path, name, **fields):
    return must(ADMIN.request("POST", path, {"metadata": {"name": name}, **fields}))["metadata"]["resourceVersion"]


def admit(name, token=None, **spec):
    """A client with the role edit. Without a token, it is a ServiceAccount."""
    subject = {"kind": "User" if token else "ServiceAccount", "name": name}
    if not token:
        create(f"{SHOP}/serviceaccounts", name)
        token = must(ADMIN.request("POST", f"{SHOP}/serviceaccounts/{name}/token", {"spec": spec}))["status"]["token"]
    create(f"{RBAC}/rolebindings", name, roleRef={"kind": "ClusterRole", "name": "edit"}, subjects=[subject])
    client = Client((HOST, 6443), admin_tls(DIR, with_identity=False), token)
    assert until_ok(60, lambda: client.request("GET", SECRETS).status == 200)
    return client


def watch(client, query="", **headers):
    response = client.begin("GET", f"{SECRETS}?watch=true{query}", **headers).getresponse()
    assert response.status == 200
    return response


def call(client, method, fields):
    return CHANNEL.unary_stream(f"/tripod.v1.State/{method}")(
        pack({1: {3: "secrets", 4: "shop"}, **fields}), metadata=[("authorization", f"Bearer {client.token}")], timeout=60)


def ends_with(code, replies, hidden):
    try:
        return not any(hidden in reply for reply in replies) and code == "OK"
    except grpc.RpcError as e:
        return e.code().name == code


def check_revocations():
    ann, bob, carl, dora = admit("ann"), admit("bob"), admit("carl", "static-token"), admit("dora")
    of_ann, of_bob, of_carl, of_dora = map(watch, (ann, bob, carl, dora))
    create(SECRETS, "of-emil")
    of_emil = watch(admit("emil", boundObjectRef={"apiVersion": "v1", "kind": "Secret", "name": "of-emil"}))
    as_dora, by_grpc = watch(ann, Impersonate_User="system:serviceaccount:shop:dora"), call(ann, "Watch", {})
    next(by_grpc)
    must(ADMIN.request("DELETE", f"{RBAC}/rolebindings/ann"))
    assert until_ok(60, lambda: ann.request("GET", SECRETS).status == 403)
    create(SECRETS, "too-late")
    for name, body in ("rest", of_ann.read()), ("impersonation", as_dora.read()):
        check(f"binding.ends_{name}", b'"code":403' in body and b"too-late" not in body, body)
    check("binding.ends_grpc", ends_with("PERMISSION_DENIED", by_grpc, b"too-late"))
    must(ADMIN.request("DELETE", f"{SHOP}/serviceaccounts/bob"))
    must(ADMIN.request("DELETE", f"{SECRETS}/of-emil"))
    Lab(DIR).run("settings", "unset", "tokens")
    check("account.ends_its_watch", b'"code":401' in of_bob.read())
    check("secret.ends_the_watch_of_its_token", b'"code":401' in of_emil.read())
    check("static_token.ends_its_watch", b'"code":401' in of_carl.read())
    create(SECRETS, "still-open")
    check("others.keep_their_watches", any(b"still-open" in line for line in of_dora))


def check_later_grant():
    exposed = create(SECRETS, "removed")
    must(ADMIN.request("DELETE", f"{SECRETS}/removed"))
    late = admit("late")
    granted, _ = create(SECRETS, "first"), create(SECRETS, "second")
    check("later.list", late.request("GET", f"{SECRETS}?resourceVersionMatch=Exact&resourceVersion={exposed}").status == 410)
    check("later.watch", b'"code":410' in watch(late, f"&resourceVersion={exposed}").readline())
    check("later.grpc_watch", ends_with("OUT_OF_RANGE", call(late, "Watch", {2: exposed}), b"removed"))
    check("later.watch_resumes_after_the_grant", b"second" in watch(late, f"&resourceVersion={granted}").readline())


def check_earlier_namespace(beginning):
    page = must(ADMIN.request("GET", f"{SECRETS}?limit=1"))["metadata"]
    exact = f"{SECRETS}?resourceVersionMatch=Exact&resourceVersion="
    must(ADMIN.request("DELETE", SHOP))
    assert until_ok(60, lambda: ADMIN.request("GET", SHOP).status == 404)
    between = create("/api/v1/namespaces", "other")
    create("/api/v1/namespaces", "shop")
    heir, present = admit("heir"), create(SECRETS, "present")
    check("earlier.list", heir.request("GET", exact + page["resourceVersion"]).status == 410)
    check("earlier.page", heir.request("GET", f"{SECRETS}?continue={page['continue']}").status == 410)
    check("earlier.watch", b'"code":410' in watch(heir, f"&resourceVersion={beginning}").readline())
    check("earlier.grpc_page", ends_with("OUT_OF_RANGE", call(heir, "List", {6: page["continue"]}), b"too-late"))
    check("earlier.grpc_watch", ends_with("OUT_OF_RANGE", call(heir, "Watch", {2: beginning}), b"too-late"))
    check("earlier.administrator_reads_it", b"too-late" in ADMIN.request("GET", exact + page["resourceVersion"]).body)
    check("own.list", b"present" in heir.request("GET", exact + present).body)
    check("own.watch_from_before_the_namespace", b"present" in watch(heir, f"&resourceVersion={between}").readline())


revision = create("/api/v1/namespaces", "shop")
check_revocations()
check_later_grant()
check_earlier_namespace(revision)
sys.exit(exit_status())
