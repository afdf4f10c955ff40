# SPDX-License-Identifier: Apache-2.0
"""A CRI runtime that runs nothing, and the plugins of its node. Field numbers are in proto/kubelet and proto/csi."""
import os
import sys
import threading
import time

import odd_lab as lab
from odd_grpc import NOT_FOUND, UNIMPLEMENTED, GrpcPeer, Reply, read_field, unpack
from odd_http import HttpPeer
from odd_http import Reply as HttpReply
from odd_lab import DIR, call, create, create_pod, exercise_with_pods, new_name, send
from script import exit_status, until_ok

SOCKETS = DIR / "agent-1/kubelet/plugins_registry"
IMAGE = {1: "sha256:" + "1" * 64, 2: ["busybox:latest"], 3: ["busybox@sha256:" + "2" * 64], 4: 1000, 5: {1: 0}}
CREATED, RUNNING, EXITED = range(3)
BROKEN_CALLS = {"none": Reply([]), "two": Reply([{1: IMAGE}] * 2), "status": Reply([{1: IMAGE}], "x")}  # By the tag of an image.


def dispatch(methods):
    """A method is its answer, or a function that makes it from the request."""
    def answer(path, request):
        method = methods.get(path.rpartition("/")[2], Reply([], UNIMPLEMENTED))
        with lock:
            return method(request) if callable(method) else method

    lock = threading.Lock()
    return answer


# ---- the runtime ----

def make_runtime():
    """Sandboxes and containers are kept as the messages of their lists."""
    def add(table, item):
        item[1] = b"%064x" % next(lab.numbers)
        table[item[1]] = item
        return {1: item[1]}

    def labels(packed, number):
        return unpack(packed).get(number, [])

    def with_item(table, use):
        return lambda r: (use(table[read_field(r, 1)]) or {}) if read_field(r, 1) in table else Reply([], NOT_FOUND)

    def remove(table, request):
        table.pop(read_field(request, 1), None)
        return {}

    def select(table, number, wanted):
        return {1: [dict(item) for item in table.values() if set(wanted) <= set(item[number])]}

    sandboxes, containers, info = {}, {}, {1: "info", 2: b'{"runtimeSpec": {"linux": {"namespaces": [{"type": "network"}]}}}'}
    return dispatch({
        "Version": {2: "odd", 3: "1"}, "RuntimeConfig": {1: {1: 1}}, "ImageFsInfo": {1: {2: {1: str(DIR)}}},
        "Status": {1: {1: [{1: kind, 2: True, 3: "r", 4: "m"} for kind in ("RuntimeReady", "NetworkReady")]}, 3: [{1: "runc", 2: {1: True}}]},
        "ListImages": {1: [IMAGE]}, "ImageStatus": lambda r: BROKEN_CALLS.get(read_field(r, 1, 1).decode(errors="replace").rpartition(":")[2], {1: IMAGE}),
        "PullImage": {1: IMAGE[1]}, "RemoveImage": {},
        "RunPodSandbox": lambda r: add(sandboxes, {2: unpack(read_field(r, 1, 1)), 3: 0, 5: labels(read_field(r, 1), 6)}),
        "StopPodSandbox": with_item(sandboxes, lambda s: s.update({3: 1})),
        "RemovePodSandbox": lambda r: remove(sandboxes, r),
        "PodSandboxStatus": with_item(sandboxes, lambda s: {1: {3: s[3], 5: {1: f"10.244.0.{int(s[1], 16) % 250 + 2}"}}, 2: info}),
        "ListPodSandbox": lambda r: select(sandboxes, 5, labels(read_field(r, 1), 3)),
        "CreateContainer": lambda r: add(containers, {2: read_field(r, 1), 4: {1: IMAGE[1]}, 6: CREATED, 8: labels(read_field(r, 2), 9)}),
        "StartContainer": with_item(containers, lambda c: c.update({6: RUNNING})),
        "StopContainer": with_item(containers, lambda c: c.update({6: EXITED})),
        "RemoveContainer": lambda r: remove(containers, r),
        "ContainerStatus": with_item(containers, lambda c: {1: {3: c[6], 6: time.time_ns(), 7: 0, 10: "Completed"}, 2: info}),
        "ListContainers": lambda r: select(containers, 8, labels(read_field(r, 1), 4)),
        "ExecSync": {1: b"out", 2: b"err", 3: 0}, "Exec": {1: f"{STREAMS.url}/exec"}, "ReopenContainerLog": {},
    })


def runtime():
    command = {"exec": {"command": ["true"]}}
    container = {"imagePullPolicy": "Always", "readinessProbe": {**command, "periodSeconds": 1}, "lifecycle": {"postStart": command}}
    exercise_with_pods(RUNTIME, lambda: create_pod(container), contents=30, share=0.25)


def broken_calls_are_no_success():
    for pod in [create_pod({"image": f"busybox:{tag}"}) for tag in BROKEN_CALLS]:
        assert until_ok(10, lambda pod=pod: b"ImageInspectError" in send("GET", pod)[1]), call("GET", pod)["status"]["containerStatuses"]
        call("DELETE", pod)


def runtime_streams():
    pod = create_pod()
    websocket = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "A" * 22 + "==",
                 "Sec-WebSocket-Protocol": "v4.channel.k8s.io"}
    assert until_ok(30, lambda: lab.has_condition(pod, "Ready"))
    lab.exercise(STREAMS, lambda: b"output" in send("GET", f"{pod}/exec?command=a&stdout=true", headers=websocket)[1], most=20)


# ---- plugins ----

def exercise_plugin(kind, name, version, methods, make_pod):
    """First several instances register with odd answers. Then one registers correctly and serves pods."""
    def replace_instances(count=6):
        while paths:
            os.unlink(paths.pop())
        paths.extend(peer.listen(f"{SOCKETS}/{new_name()}.sock").address for _ in range(count))
        time.sleep(1.5)

    registration = {"GetInfo": {1: kind, 2: name, 4: [version]}, "NotifyRegistrationStatus": {}}
    peer, paths = GrpcPeer(kind, dispatch({**registration, **methods})), []
    lab.exhaust(peer, replace_instances, most=16, share=0.4)
    replace_instances(0)
    replace_instances(1)
    exercise_with_pods(peer, make_pod, contents=5, most=5, share=0.6)


def csi_driver():
    def make_pod():
        name = new_name()
        common = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
        create("/api/v1/persistentvolumes", name, spec={**common, "capacity": {"storage": "1"}, "csi": {"driver": "odd.test", "volumeHandle": name}})
        claim = create(f"{lab.CORE}/persistentvolumeclaims", name, spec={**common, "volumeName": name, "resources": {"requests": {"storage": "1"}}})
        assert until_ok(30, lambda: call("GET", claim)["status"]["phase"] == "Bound")
        return create_pod({"volumeMounts": [{"name": "v", "mountPath": "/v"}]}, volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": name}}])

    create("/apis/storage.k8s.io/v1/csidrivers", "odd.test", spec={"attachRequired": False})
    exercise_plugin("CSIPlugin", "odd.test", "1.0.0", {
        "NodeGetCapabilities": {1: [{1: {1: ability}} for ability in (1, 2, 4)]}, "NodeGetInfo": {1: "id", 2: 100, 3: {}},
        "NodeStageVolume": {}, "NodeUnstageVolume": {}, "NodeUnpublishVolume": {},
        "NodePublishVolume": lambda r: os.makedirs(read_field(r, 4), exist_ok=True) or {},
        "NodeGetVolumeStats": {1: [{1: 1, 2: 2, 3: 1, 4: 1}], 2: {1: True, 2: "m"}}}, make_pod)


def device_plugin():
    exercise_plugin("DevicePlugin", "odd.test/card", "v1beta1", {
        "GetDevicePluginOptions": {1: True, 2: True}, "PreStartContainer": {},
        "ListAndWatch": Reply([{1: [{1: f"d{i}", 2: "Healthy", 3: {1: {1: 0}}} for i in range(8)]}], None),
        "GetPreferredAllocation": lambda r: {1: [{1: [read_field(r, 1, 1).decode()]}]},
        "Allocate": {1: [{1: [{1: "A", 2: "b"}], 3: [{1: "/dev/card", 2: "/dev/null", 3: "r"}], 4: [{1: "a", 2: "b"}]}]},
    }, lambda: create_pod({"resources": {"limits": {"odd.test/card": "1"}}}))


def dra_driver():
    def make_pod():
        name = new_name()
        claim = create("/apis/resource.k8s.io/v1/namespaces/default/resourceclaims", name,
                       spec={"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "c"}}]}})
        pod = create_pod({"resources": {"claims": [{"name": "c"}]}}, resourceClaims=[{"name": "c", "resourceClaimName": name}])
        user = call("GET", pod)["metadata"]
        call("PATCH", f"{claim}/status", {"status": {
            "reservedFor": [{"resource": "pods", "name": user["name"], "uid": user["uid"]}],
            "allocation": {"devices": {"results": [{"request": "r", "driver": "odd.test", "pool": "p", "device": "d"}]}}}})
        return pod

    exercise_plugin("DRAPlugin", "odd.test", "v1.DRAPlugin", {
        "NodePrepareResources": lambda r: {1: [{1: read_field(r, 1, 2), 2: {1: [{1: ["r"], 2: "p", 3: "d", 4: [], 5: ""}], 2: ""}}]},
        "NodeUnprepareResources": lambda r: {1: [{1: read_field(r, 1, 2), 2: {1: ""}}]},
        "NodeWatchResources": Reply([{1: [{1: {1: "p", 2: "d"}, 2: 1, 4: 60, 5: "m"}]}], None)}, make_pod)


SPDY_OUTPUT = b"\0\0\0\3\0\0\0\6output" + b"\0\0\0\7\1\0\0\2{}"  # Data frames of the streams for stdout and the status.
STREAMS = HttpPeer("streaming server", lambda request: HttpReply(SPDY_OUTPUT, 101, lab.UPGRADE)).listen()
RUNTIME = GrpcPeer("runtime", make_runtime()).listen(f"{DIR}/cri.sock")
lab.restart_agent(runtime=f"unix://{RUNTIME.address}", cniConf=f"{DIR}/cni")
lab.run_cases(csi_driver, device_plugin, dra_driver, runtime_streams, broken_calls_are_no_success)
lab.run_cases(runtime)
sys.exit(exit_status())
