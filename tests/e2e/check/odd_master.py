# SPDX-License-Identifier: Apache-2.0
"""The programs that a master calls, and its agents. This runs in the master's network namespace."""
import base64
import contextlib
import json
import os
import random
import socket
import sys
import time
import urllib.parse

import odd_grpc
import odd_lab as lab
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from odd_grpc import GrpcPeer, read_field
from odd_http import HttpPeer, Reply, encode
from odd_lab import CORE, DIR, call, configure, create, exercise, exhaust, new_name, send
from odd_peer import IS_LONG, SEED, distort, play
from script import exit_status, until_ok

NODE = lab.issue_certificate("odd", "/O=system:nodes/O=tripod:agents/CN=system:node:odd")
SERVER = lab.server_tls(NODE)
ANONYMOUS = lab.client_tls()
CA = (DIR / "pki/ca.crt").read_bytes()
CONFIG = {"apiVersion": "apiserver.config.k8s.io/v1"}
ADMISSION = "/apis/admissionregistration.k8s.io/v1"


def serve(name, answer):
    return HttpPeer(name, answer, SERVER).listen()


def serve_reviews(name, decide):
    def answer(request):
        review = json.loads(request.body)
        return {"apiVersion": review["apiVersion"], "kind": review["kind"], **decide(review)}
    return serve(name, answer)


def client_config(peer):
    return {"url": peer.url, "caBundle": base64.b64encode(CA).decode()}


def kubeconfig(peer):
    return lab.write_file({"apiVersion": "v1", "kind": "Config", "current-context": "c", "users": [{"name": "u", "user": {"token": "t"}}],
                           "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
                           "clusters": [{"name": "c", "cluster": {"server": peer.url, "certificate-authority": f"{DIR}/pki/ca.crt"}}]})


def is_accepted(token):
    return send("GET", "/api", headers={"Authorization": f"Bearer {token}"}, tls=ANONYMOUS)[0] == 200


# ---- webhooks ----

def admission_webhooks():
    def decide(review):
        return {"response": {"uid": review["request"]["uid"], "allowed": True, "warnings": ["w"], "auditAnnotations": {"a": "b"},
                             "status": {"code": 403, "message": "m", "details": {"causes": [{"field": "f"}]}}}}

    def mutate(review):
        patch = [{"op": "add", "path": "/data", "value": {"patched": "yes"}}, {"op": "copy", "from": "/data", "path": "/metadata/labels"}]
        text = base64.b64encode(encode(distort(rng, patch) if validating.deck and rng.random() < 0.5 else patch))
        return {"response": {**decide(review)["response"], "patchType": "JSONPatch", "patch": text}}

    def works():
        status, body = send("POST", f"{CORE}/configmaps?dryRun=All", {"metadata": {"name": "a", "labels": {"patched": "no"}}})
        return status == 201 and json.loads(body).get("data") == {"patched": "yes"}

    rng = random.Random(SEED)
    mutating, validating = serve_reviews("mutating", mutate), serve_reviews("validating", decide)
    for peer in mutating, validating:
        create(f"{ADMISSION}/{peer.name}webhookconfigurations", webhooks=[{
            "name": "odd.example.test", "clientConfig": client_config(peer), "sideEffects": "None", "admissionReviewVersions": ["v1"],
            "timeoutSeconds": 1, "objectSelector": {"matchExpressions": [{"key": "patched", "operator": "Exists"}]},
            "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["CREATE"]}]}])
        exercise(peer, works, most=20)


def conversion_webhook():
    def convert(review):
        request = review["request"]
        objects = [{**o, "apiVersion": request["desiredAPIVersion"]} for o in request["objects"]]
        return {"response": {"uid": request["uid"], "result": {"status": "Success"}, "convertedObjects": objects}}

    def works():
        return [send("PATCH", f"{things}/a", {"text": new_name()})[0], send("GET", things)[0]] == [200, 200]

    peer, things = serve_reviews("conversion", convert), "/apis/odd.test/v2/things"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "things.odd.test", spec={
        "group": "odd.test", "scope": "Cluster", "names": {"plural": "things", "kind": "Thing"},
        "versions": [{"name": v, "served": True, "storage": v == "v1", "schema": schema} for v in ("v1", "v2")],
        "conversion": {"strategy": "Webhook", "webhook": {"clientConfig": client_config(peer), "conversionReviewVersions": ["v1"]}}})
    assert until_ok(30, lambda: send("GET", things)[0] == 200)
    for name in "ab":
        create(things, name, apiVersion="odd.test/v2", kind="Thing")
    exercise(peer, works, contents=30, most=16, share=0.7)


def token_webhook():
    user = {"username": "u", "uid": "1", "groups": ["g"], "extra": {"k": ["v"]}}
    peer = serve_reviews("token", lambda review: {"status": {"authenticated": "." not in review["spec"]["token"], "user": user}})
    configure("token-webhook", {"kubeConfigFile": kubeconfig(peer)})
    exercise(peer, lambda: is_accepted(new_name()), most=12)


def authorization_webhook():
    peer = serve_reviews("authorization", lambda review: {"status": {"allowed": True, "denied": False, "reason": "r"}})
    webhook = {"timeout": "1s", "failurePolicy": "Deny", "subjectAccessReviewVersion": "v1",
               "connectionInfo": {"type": "KubeConfigFile", "kubeConfigFile": kubeconfig(peer)}}
    configure("authorization", {**CONFIG, "kind": "AuthorizationConfiguration", "authorizers": [
        {"type": "Node", "name": "node"}, {"type": "RBAC", "name": "rbac"}, {"type": "Webhook", "name": "odd", "webhook": webhook}]})
    exercise(peer, lambda: send("GET", CORE, headers={"Impersonate-User": new_name()})[0] == 200)


def image_policy_webhook():
    def works():
        pod = {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "c", "image": new_name()}]}}
        return send("POST", f"{CORE}/pods?dryRun=All", pod)[0] == 201

    peer = serve_reviews("image policy", lambda review: {"status": {"allowed": True, "reason": "r", "auditAnnotations": {"a": "b"}}})
    policy = {"imagePolicy": {"kubeConfigFile": kubeconfig(peer), "retryBackoff": 1}}
    configure("admission", {"enableAdmissionPlugins": ["ImagePolicyWebhook"], "admissionControlConfigFile": lab.write_file(policy)})
    exercise(peer, works, most=12)


def audit_webhook():
    def works():
        """A new setting ends the pause of ten seconds after a failure."""
        path = f"/audited/{new_name()}"
        policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata", "nonResourceURLs": [path]}]}
        configure("audit", {"auditPolicyFile": lab.write_file(policy), "auditWebhookConfigFile": kubeconfig(peer), "auditWebhookBatchMaxWaitMs": 0})
        for _ in range(4):
            send("GET", path)
        return until_ok(0.5, lambda: any(path.encode() in batch for batch in batches))

    batches = []
    peer = serve("audit", lambda request: batches.append(request.body) or {})
    exercise(peer, works, contents=0, most=10)


def issuers():
    def b64(data):
        return base64.urlsafe_b64encode(encode(data)).rstrip(b"=").decode()

    def answer(request):
        url = f"{peer.url}/{request.path.split('/')[1]}"
        public = {"kid": "k", "kty": "RSA", "alg": "RS256", "use": "sig", "n": b64(key.public_key().public_numbers().n.to_bytes(256, "big")), "e": "AQAB"}
        return {"keys": [public]} if request.path.endswith("/keys") else {"issuer": url, "jwks_uri": f"{url}/keys"}

    def works():
        """Keys are cached, so each token is of another issuer."""
        if not unused:
            unused.extend(f"{peer.url}/{new_name()}" for _ in range(16))
            configure("authentication", {**CONFIG, "kind": "AuthenticationConfiguration", "jwt": [
                {"issuer": {"url": url, "audiences": ["a"], "certificateAuthority": CA.decode()},
                 "claimMappings": {"username": {"claim": "sub", "prefix": "odd:"}}} for url in unused]})
        text = b64({"alg": "RS256", "kid": "k"}) + "." + b64({"iss": unused.pop(), "aud": "a", "sub": "s", "exp": int(time.time()) + 3600})
        return is_accepted(f"{text}.{b64(key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))}")

    key, peer, unused = rsa.generate_private_key(65537, 2048), serve("issuer", answer), []
    exercise(peer, works, most=16, share=0.6)


# ---- aggregated servers ----

def describe_api(path, groups, verbs=("get",)):
    """The document of discovery or OpenAPI at this path, or None."""
    kinds = [{"group": group, "version": "v1", "kind": "Note"} for group in groups]
    if path == "/openapi/v3":
        return {"paths": {f"apis/{group}/v1": {"serverRelativeURL": f"/openapi/v3/apis/{group}/v1?hash=1"} for group in groups}}
    if path == "/openapi/v2":
        operations = {"get": {"responses": {"200": {"description": "d", "schema": {"$ref": "#/definitions/Note"}}}}}
        return {"swagger": "2.0", "paths": {f"/apis/{group}/v1/notes": operations for group in groups}, "definitions": {
            "Note": {"type": "object", "properties": {"next": {"$ref": "#/definitions/Note"}}, "x-kubernetes-group-version-kind": kinds}}}
    resources = [{"name": name, "singularName": "note", "namespaced": True, "kind": "Note", "verbs": list(verbs), "shortNames": ["nt"]}
                 for name in ("notes", "notes/status")]
    return {"kind": "APIResourceList", "groupVersion": path.removeprefix("/apis/"), "resources": resources} if path.count("/") == 3 else None


def register_api(peer, group, version="v1"):
    name = new_name()
    create(f"{CORE}/services", name, spec={"type": "ExternalName", "externalName": "127.0.0.1"})
    path = f"/apis/apiregistration.k8s.io/v1/apiservices/{version}.{group}"
    spec = {
        "group": group, "version": version, "groupPriorityMinimum": 1, "versionPriority": 1, "insecureSkipTLSVerify": True,
        "service": {"namespace": "default", "name": name, "port": peer.address[1]}}
    return path if send("PATCH", path, {"spec": spec})[0] == 200 else create(*path.rsplit("/", 1), spec=spec)


def serve_api(group, version, make_body, **options):
    def answer(request):
        document = describe_api(request.path, [], **options)
        return Reply(document, is_exempt=True) if document else make_body(request)

    peer = serve(group, answer)
    service = register_api(peer, group, version)
    assert until_ok(30, lambda: b'"Passed"' in send("GET", service)[1])
    return peer


def aggregated_requests():
    def use_other_verbs():
        return [send("POST", notes, {"text": "x" * 100000})[0], send("HEAD", notes)[0], send("GET", f"{notes}?watch=1")[0],
                send("GET", notes, headers=lab.UPGRADE)[0]] == [200] * 4

    peer, notes = serve_api("requests.test", "v1", lambda request: {"items": []}), "/apis/requests.test/v1/notes"
    exercise(peer, lambda: send("GET", notes) == (200, b'{"items": []}'), contents=0)
    exercise(peer, use_other_verbs, contents=0)


def aggregated_documents():
    def check_again():
        for service in services:
            call("PATCH", service, {"spec": {"versionPriority": next(lab.numbers) % 999 + 1}})
        time.sleep(1)
        status, body = send("GET", "/apis", headers={"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"})
        assert status == 200 and call("GET", "/openapi/v3")
        versions = [group["versions"][0] for group in json.loads(body)["items"] if group["metadata"]["name"] in groups]
        return [v["freshness"] for v in versions if v.get("resources")] == ["Current"] * len(groups)

    groups = [f"documents{i}.test" for i in range(4)]
    peer = serve("documents", lambda request: describe_api(request.path, groups) or {})
    services = [register_api(peer, group) for group in groups]
    exhaust(peer, check_again, contents=40)
    if IS_LONG:  # The whole document takes seconds with sanitizers.
        assert send("GET", "/openapi/v2", headers={"Accept": "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"})[0] == 200
    assert until_ok(30, check_again)


def aggregated_error_without_text():
    """The master takes this body for its own message, which has more text."""
    def read_message():
        return "".join(c["message"] for c in call("GET", service)["status"].get("conditions", []))

    service = register_api(serve("error", lambda request: Reply(b"error trying to reach service: ", 503)), "error.test")
    assert until_ok(10, lambda: read_message().endswith(": 503")), read_message()
    call("DELETE", service)


def try_autoscaler(condition, **spec):
    """Returns whether the condition holds after the first run of a new autoscaler."""
    scaler = create("/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers", spec={
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "scaled"}, "maxReplicas": 1, **spec})
    assert until_ok(30, lambda: call("GET", scaler)["status"].get("conditions"))
    holds = lab.has_condition(scaler, condition)
    call("DELETE", scaler)
    return holds


def external_metrics():
    def works():
        return try_autoscaler("ScalingActive", metrics=[{"type": "External", "external": {"metric": {"name": new_name()}, "target": t}} for t in targets])

    targets = [{"type": "Value", "value": "1"}, {"type": "AverageValue", "averageValue": "1"}] * 2
    value = {"metricName": "m", "timestamp": "2026-01-01T00:00:00Z", "value": "1"}
    peer = serve_api("external.metrics.k8s.io", "v1beta1", lambda request: {"kind": "ExternalMetricValueList", "items": [value, value]})
    exercise(peer, works, contents=20, most=12)


def pod_metrics():
    def works():
        return try_autoscaler("ScalingActive", metrics=[{"type": "Resource", "resource": {"name": "memory", "target": {"type": "AverageValue", "averageValue": "1"}}}])

    name = until_ok(30, lambda: call("GET", f"{CORE}/pods?labelSelector=a%3Db")["items"])[0]["metadata"]["name"]
    call("PATCH", f"{CORE}/pods/{name}/status", {"status": {"phase": "Running"}})
    item = {"metadata": {"name": name}, "timestamp": "2026-01-01T00:00:00Z", "window": "1s", "containers": [{"name": "c", "usage": {"memory": "1"}}]}
    answer = {"items": {"a": item, "b": item}}  # Without a kind, and with an object in place of the list.
    peer = serve_api("metrics.k8s.io", "v1beta1", lambda request: answer)
    assert not works()
    assert until_ok(10, lambda: b"cannot unmarshal" in send("GET", f"{CORE}/events?fieldSelector=reason%3DFailedGetResourceMetric")[1])
    answer = {"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetricsList", "items": [item]}
    exercise(peer, works, contents=8, most=1)


def aggregated_scales():
    def works():
        return try_autoscaler("AbleToScale", scaleTargetRef={"apiVersion": "scales.test/v1", "kind": "Note", "name": "a"})

    scale = {"apiVersion": "autoscaling/v1", "kind": "Scale", "spec": {"replicas": 2}, "status": {"replicas": 2}}
    peer = serve_api("scales.test", "v1", lambda request: scale)
    assert until_ok(30, works), "a scale without a name"
    scale.update(kind="Other", metadata={"name": "a", "namespace": "default"}, status=[1])
    assert not works(), "another kind"
    scale.update(kind="Scale", status={"replicas": 2})
    exercise(peer, works, contents=12, most=1)


def aggregated_objects():
    """The garbage collector watches them, and they go with their namespace."""
    def answer(request):
        name = request.path.partition("/notes/")[2] or new_name()
        note = {"apiVersion": "objects.test/v1", "kind": "Note", "metadata": {
            "name": name, "uid": name, "namespace": "default", "resourceVersion": "1", "finalizers": ["orphan"],
            "ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": "absent", "uid": "u"}]}}
        if "watch=" in request.target:
            return encode({"type": "ADDED", "object": distort(rng, note)}) + b"\n"
        return note if "/notes/" in request.path else {"metadata": {"resourceVersion": "1"}, "items": [note] * rng.randrange(2)}

    def works():
        namespace = create("/api/v1/namespaces")
        call("DELETE", namespace)
        return until_ok(0.7 if peer.deck else 10, lambda: send("GET", namespace)[0] == 404)

    rng = random.Random(SEED)
    peer = serve_api("objects.test", "v1", answer, verbs=("get", "list", "watch", "patch", "delete"))
    exercise(peer, works, contents=30)


# ---- keys and backups ----

def kms_plugin():
    def answer(path, request):
        return {"Status": {1: "v2", 2: "ok", 3: "key"}, "Encrypt": {1: read_field(request, 1), 2: "key", 3: {1: "a.test", 2: "b"}},
                "Decrypt": {1: read_field(request, 1)}}[path.rpartition("/")[2]]

    def change_provider():
        provider = {"kms": {"apiVersion": "v2", "name": new_name(), "endpoint": f"unix://{peer.address}", "timeout": "1s"}}
        setting = {**CONFIG, "kind": "EncryptionConfiguration", "resources": [{"resources": ["secrets"], "providers": [provider]}]}
        configure("encryption", setting)

    peer = GrpcPeer("kms", answer).listen(f"{DIR}/kms.sock")
    exhaust(peer, change_provider, contents=6, most=14, share=0.6)
    with lab.settings_lock:
        assert until_ok(30, lambda: lab.run_command("encryption", "rotate").returncode == 0)


def s3_bucket():
    def answer(request):
        key = request.path.removeprefix("/b/")
        if "?" in request.target:
            prefix = dict(urllib.parse.parse_qsl(request.target.partition("?")[2])).get("prefix", "")
            items = [f"<Contents><Key>{k}</Key><Size>{len(v)}</Size></Contents>" for k, v in objects.copy().items() if k.startswith(prefix)]
            return "".join(["<IsTruncated>false</IsTruncated>", *items]).encode()
        if request.method == "GET":
            return objects.get(key, Reply(b"<Code>NoSuchKey</Code>", 404))
        objects.pop(key, None)
        if request.method == "PUT":
            objects[key] = request.body
        return b""

    objects, peer = {}, HttpPeer("s3", answer).listen()
    os.environ.update(AWS_ACCESS_KEY_ID="key", AWS_SECRET_ACCESS_KEY="secret")
    done = lab.run_command("backup", "configure", "--on", "--keep", "1", "--yes", "--s3", "s3://b", "--s3-endpoint", peer.url)
    assert done.returncode == 0, done.stderr
    exercise(peer, lambda: lab.run_command("backup", "now").returncode == 0, contents=6, most=14, share=0.7)
    assert any(key.endswith(".full") for key in objects.copy())


# ---- agents ----

def agent_answers():
    def answer(request):
        if "Upgrade" in request.headers:  # For a tunnel, the rest is what the pod answers.
            return Reply(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", 101, lab.UPGRADE)
        return {"digest": digest, "keys": ["public"], "confirmedMs": 1}

    def use_streams():
        send("GET", f"{POD}/proxy/")
        return [send("GET", f"{POD}/log?follow=true")[0], send("GET", "/api/v1/nodes/holder/proxy/stats/summary")[0],
                send("POST", f"{POD}/exec?command=a&stdout=true", headers=lab.UPGRADE)[0]] == [200, 200, 101]

    def share_image():
        call("PATCH", "/api/v1/nodes/holder/status", {"status": {"conditions": [{"type": "Ready", "status": "True"}]}})
        path = f"/tripod/v1/images?namespace=default&pod={ASKING_POD.rpartition('/')[2]}&image=busybox"
        return [send("GET", path + more, tls=as_node)[0] for more in ("", f"&holder=holder&digest={digest}&blob={digest}")] == [200, 200]

    digest, as_node = "sha256:" + "0" * 64, lab.client_tls(NODE)
    peer = HttpPeer("agent", answer, SERVER).listen((lab.ADMIN.host, 10250))
    call("PATCH", f"{POD}/status", {"status": {"podIP": "10.244.0.2", "podIPs": [{"ip": "10.244.0.2"}]}})
    exercise(peer, use_streams, contents=4)
    exercise(peer, share_image, most=12, share=0.7)


def agent_sessions():
    def works():
        oddity, rng = peer.draw("a session")
        script = odd_grpc.make_scripts(rng, 1, odd_grpc.Reply(messages, None), header)[oddity]
        with tls.wrap_socket(socket.create_connection((lab.ADMIN.host, 6443), lab.REQUEST_S), server_hostname=lab.ADMIN.host) as connection, \
                connection.makefile("rb") as source, contextlib.suppress(OSError):
            play(connection, [odd_grpc.PREFACE + odd_grpc.frame(odd_grpc.SETTINGS, 0, 0), *script])
            connection.settimeout(0.1 if oddity else lab.REQUEST_S)
            return any(b"ServiceList" in content for *_, content in odd_grpc.read_frames(source))
        return False

    peer, tls = GrpcPeer("session", None), lab.client_tls(NODE)
    tls.set_alpn_protocols(["h2"])
    header = {":method": "POST", ":scheme": "https", ":authority": "master", ":path": "/tripod.v1.Agent/Session", "content-type": "application/grpc"}
    messages = [  # proto/tripod/agent.proto
        {1: {1: "odd", 2: "1", 3: "test"}}, {4: {1: 1, 2: True, 3: 1}},
        {2: {1: 1, 2: "GET", 3: "/api/v1/services?watch=1", 4: "application/json"}},
        {2: {1: 2, 2: "PATCH", 3: "/api/v1/nodes/odd/status", 5: "application/merge-patch+json", 6: b'{"status": {}}'}},
        {5: {1: int(time.time() * 1000), 2: 1000, 3: 1, 4: 1, 5: [f"default/{ASKING_POD.rpartition('/')[2]}/c"], 6: [1], 7: [1]}},
        {6: {1: "holder", 2: True}}, {3: {1: 1}}, {2: {1: 3, 2: "GET", 3: "/api/v1/services"}}]
    exercise(peer, lambda: works() and all(call("GET", f"/apis/metrics.k8s.io/v1beta1/{kind}") for kind in ("nodes", "pods")), contents=40)


# Pods are created first, since the image policy will refuse some.
for node in "odd", "holder":
    create("/api/v1/nodes", node, status={"addresses": [{"type": "InternalIP", "address": lab.ADMIN.host}],
                                          "daemonEndpoints": {"kubeletEndpoint": {"Port": 10250}}})
POD, ASKING_POD = (lab.create_pod(node=node, tolerations=[{"operator": "Exists"}]) for node in ("holder", "odd"))
create("/apis/apps/v1/namespaces/default/replicasets", "scaled", spec={"selector": {"matchLabels": {"a": "b"}}, "template": {
    "metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "busybox"}]}}})
lab.run_cases(admission_webhooks, conversion_webhook, token_webhook, authorization_webhook, image_policy_webhook, audit_webhook, issuers,
              aggregated_requests, aggregated_documents, aggregated_error_without_text, aggregated_scales, external_metrics,
              kms_plugin, s3_bucket, agent_answers, agent_sessions)
# These would disturb the others: one replaces the master's own metrics, and one needs all aggregated servers.
lab.run_cases(pod_metrics)
if IS_LONG:
    lab.run_cases(aggregated_objects)
sys.exit(exit_status())
