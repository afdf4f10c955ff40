# SPDX-License-Identifier: Apache-2.0
"""The pods API of a node without other pods. Messages are read by Kubernetes' field numbers."""
import json
import os
import signal
import sys

import grpc

from script import Api, checker, exit_status, until_ok

DIR = sys.argv[1]
PODS = "/api/v1/namespaces/default/pods"
ADDED, MODIFIED, DELETED, SYNCED = 1, 2, 3, 4
api = Api(DIR)
check = checker("pods_api")
channel = grpc.insecure_channel(f"unix:{DIR}/agent-1/kubelet/pods-api/pods-api.sock")


def fields(message, number, *deeper):
    at, found = 0, []

    def read_varint():
        nonlocal at
        byte, at = message[at], at + 1
        return byte if byte < 128 else byte & 127 | read_varint() << 7

    while at < len(message):
        tag, value = read_varint(), read_varint()
        if tag & 7 == 2:
            value, at = message[at:at + value], at + value
        if tag >> 3 == number:
            found += fields(value, *deeper) if deeper else [value]
    return found


def call(method, request=b""):
    try:
        return channel.unary_unary(f"/v1alpha1.Pods/{method}")(request, timeout=60, wait_for_ready=True)
    except grpc.RpcError as error:
        return error.code()


def watch():
    return channel.unary_stream("/v1alpha1.Pods/WatchPods")(b"", timeout=120, wait_for_ready=True)


def describe(event):
    return (*fields(event, 1), *fields(event, 2, 1, 5))


def conditions(pod):
    return {fields(c, 1)[0].decode(): fields(c, 2)[0].decode() for c in fields(pod, 3, 2)}


def shows(request, kind, status):
    return until_ok(8, lambda: conditions(*fields(call("GetPod", request), 1)).get(kind) == status)


def create(name, image, **annotations):
    container = {"name": "c", "image": image, "imagePullPolicy": "Never", "command": ["sh", "-c", "until [ -e /flags/end ]; do sleep 1; done"],
                 "volumeMounts": [{"name": "flags", "mountPath": "/flags"}],
                 "readinessProbe": {"exec": {"command": ["test", "-e", "/flags/ready"]}, "periodSeconds": 1, "timeoutSeconds": 30, "failureThreshold": 1}}
    spec = {"nodeName": "agent-1", "terminationGracePeriodSeconds": 600, "containers": [container],
            "volumes": [{"name": "flags", "hostPath": {"path": f"{DIR}/flags", "type": "DirectoryOrCreate"}}]}
    pod = {"metadata": {"name": name, "annotations": annotations}, "spec": spec}
    return api.request("POST", PODS, pod).json()["metadata"]["uid"].encode()


assert until_ok(60, lambda: api.get("/api/v1/namespaces/default/serviceaccounts/default").status == 200)
events = watch()
check("empty_node", call("ListPods") == b"" and describe(next(events)) == (SYNCED,))
uid = create("watched", "busybox")
by_uid = b"\x0a" + bytes([len(uid)]) + uid
event = next(events)
check("new_pod_is_added", describe(event) == (ADDED, uid))
while fields(event, 2, 3, 1) != [b"Running"]:
    event = next(events)
check("get_has_the_status", fields(call("GetPod", by_uid), 1, 3, 1) == [b"Running"])
api.request("PATCH", f"{PODS}/watched", json.dumps({"metadata": {"labels": {"a": "b"}}}), Content_Type="application/merge-patch+json")
check("label_is_a_change", next(describe(e) for e in events if fields(e, 2, 1, 11, 2) == [b"b"]) == (MODIFIED, uid))
gate = {"status": {"conditions": [{"type": "example.com/gate", "status": "True"}]}}
api.request("PATCH", f"{PODS}/watched/status", json.dumps(gate), Content_Type="application/strategic-merge-patch+json")
check("conditions_of_others", shows(by_uid, "example.com/gate", "True"))

# Together they exceed the queue of a connection.
uids = sorted([uid, *(create(f"large-{i}", "none", text="x" * 250000) for i in range(3))])
check("list_is_sorted", until_ok(60, lambda: fields(call("ListPods"), 1, 1, 5) == uids))
with open(f"{DIR}/run/master-1.pid") as file:
    master = int(file.read())
os.kill(master, signal.SIGSTOP)
try:
    second = watch()
    check("initial_events_need_no_master", [describe(next(second)) for _ in range(5)] == [*((ADDED, u) for u in uids), (SYNCED,)])
    # The first status call ends with the connection; the second waits for a new one.
    for number, (change, ready) in enumerate([(os.mkdir, "True"), (os.rmdir, "False"), (os.mkdir, "True")]):
        change(f"{DIR}/flags/ready")
        check(f"change_{number + 1}_of_readiness_needs_no_master", shows(by_uid, "Ready", ready))
finally:
    os.kill(master, signal.SIGCONT)
events.cancel()
api.request("DELETE", f"{PODS}?gracePeriodSeconds=0")
deletions = (e for e in second if fields(e, 1) == [DELETED])
check("deletions_do_not_wait_for_containers", sorted(describe(next(deletions))[1] for _ in uids) == uids)
check("deleted_pod_is_not_found", call("GetPod", by_uid) == grpc.StatusCode.NOT_FOUND)
check("malformed_request_is_refused", isinstance(call("WatchPods", b"\x0a\x7f"), grpc.StatusCode) and call("ListPods") == b"")
os.mkdir(f"{DIR}/flags/end")
channel.close()
sys.exit(exit_status())
