# SPDX-License-Identifier: Apache-2.0
"""Stories about containers that end, restart or are stopped."""
from nodes import image_name
from settings import command, container, pod, some_fields
from twin import Twin

from .stages import WAIT, has_ended, is_ready, runs, runs_again

MESSAGE = "output=/dev/termination-log"
ENDS = {
    "success": container("lines=3", "print=unfinished"),
    "failure": container("lines=3", "print=unfinished", "exit=255"),
    "crash": container("exit=trap"),
    "long log": container("lines=500", "exit=1"),
    "long line": container("print=" + "0123456789" * 2000 + "\n", "exit=1"),
    "message": container("lines=1", MESSAGE, "print=last wörds\n"),
    "long message": container(MESSAGE, "lines=900", "exit=2"),
    "message cut in a character": container(MESSAGE, "print=" + "é" * 3000 + "."),
    "message in a volume": container("output=/shared/message", "print=done", terminationMessagePath="/shared/message"),
    "out of memory": container("sleep=3", "memory=64", resources={"limits": {"memory": "24Mi"}}),
    "missing program": container(command=["missing"]),
    "no program": container(command=["/etc/passwd"]),
    "file as directory": container(workingDir="/etc/passwd"),
}


def end(pair, rng):
    main = ENDS[pair.variant] | some_fields(rng, 0.5, terminationMessagePolicy=["FallbackToLogsOnError"], image=[image_name("named")])
    if rng.random() < 0.3:
        pair.create(pod(container(name="later"), initContainers=[main], restartPolicy="Never"))
    else:
        pair.create(pod(main, restartPolicy="Never"))
    pair.agree("ended", has_ended)
    for query in ("", "tailLines=2", "limitBytes=9", "timestamps=true", "previous=true"):
        pair.each(Twin.read_log, query)


def health_probe(pair):
    return {"exec": {"command": command("fail-if=sick")}, "periodSeconds": 3 * pair.slowness, "timeoutSeconds": 60, "failureThreshold": 1}


def fails_once(pair, rng):
    pair.create(pod(container("lines=1", "fail-once=first", "lines=2", WAIT), restartPolicy=rng.choice(["Always", "OnFailure"])))
    pair.agree("restarted", runs_again)
    pair.each(Twin.read_log, "previous=true")


def backs_off(pair, rng):
    pair.create(pod(container("fail-once=first", "fail-once=second", "fail-once=third", WAIT)))
    pair.agree("restarted", runs_again)


def init_fails_once(pair, rng):
    first = container("note=pod/z", "fail-once=first", name="z")
    pair.create(pod(container(WAIT), initContainers=[first, container("note=pod/a", name="a")]))
    pair.agree("ready", is_ready)


def is_deleted_during_init(pair, rng):
    pair.create(pod(container(name="later"), initContainers=[container(WAIT, f"exit={rng.choice([0, 1])}")]))
    pair.agree("initializing", runs)


def has_restart_rule(pair, rng):
    rule = {"action": "Restart", "exitCodes": {"operator": "In", "values": [rng.choice([3, 4])]}}
    pair.create(pod(container("fail-once=first", WAIT, restartPolicy="Never", restartPolicyRules=[rule]), restartPolicy="Never"))
    pair.agree("decided", lambda twin: runs_again(twin) or has_ended(twin))


def ends_in_part(pair, rng):
    pair.create(pod(container(WAIT), container(f"exit={rng.choice([0, 1])}", name="brief"), restartPolicy="Never"))
    pair.agree("half ended", lambda twin: runs(twin) and "terminated" in twin.container("brief")["state"])


def outlives_its_job(pair, rng):
    job = container("await=go", f"exit={rng.choice([0, 1])}", name="job")
    pair.create(pod(job, initContainers=[container(WAIT, "exit=9", restartPolicy="Always")], restartPolicy="Never"))
    pair.agree("ready", is_ready)
    pair.each(Twin.touch, "go")
    pair.agree("ended", has_ended)


def stops_its_sidecars_last(pair, rng):
    sidecars = [container(f"wait={name}/{name}", f"note=pod/{name}", name=name, restartPolicy="Always") for name in ("first", "second")]
    pair.create(pod(container(WAIT, "sleep=1", "note=pod/main"), initContainers=sidecars))
    pair.agree("ready", is_ready)


def mounts_an_image(pair, rng):
    main = container("report=main.report", WAIT)
    main["volumeMounts"].append({"name": "image", "mountPath": "/volumes/image", **some_fields(rng, 0.5, subPath=["etc"])})
    spec = pod(main)
    spec["volumes"].append({"name": "image", "image": {"reference": image_name("bare")}})
    pair.create(spec)
    pair.agree("ready", is_ready)


def nests_its_volumes(pair, rng):
    main = container("report=main.report", WAIT)
    main["volumeMounts"] += [{"name": "v0", "mountPath": "/volumes/v0"}, {"name": "v1", "mountPath": "/volumes/v0/deep/er"}]
    spec = pod(main)
    spec["volumes"] += [{"name": "v0", "configMap": {"name": "map"}}, {"name": "v1", "emptyDir": {}}]
    pair.create(spec)
    pair.agree("ready", is_ready)


def loses_its_host_path(pair, rng):
    main = container("await=go", "fail-once=first", "report=main.report", WAIT)
    main["volumeMounts"].append({"name": "v0", "mountPath": "/volumes/v0"})
    spec = pod(main)
    spec["volumes"].append({"name": "v0", "hostPath": {"path": "@SHARED@/lost", "type": rng.choice(["", "DirectoryOrCreate"])}})
    pair.create(spec)
    pair.agree("running", lambda twin: twin.container()["ready"])
    pair.each(lambda twin: (twin.shared / "lost").rmdir())
    pair.each(Twin.touch, "go")
    pair.agree("restarted", runs_again)


def awaits_a_restarted_sidecar(pair, rng):
    probe = {"tcpSocket": {"port": 80}, "periodSeconds": 1, "failureThreshold": 1000}
    sidecar = container("fail-once=first", "await=go", "serve=80", WAIT, restartPolicy="Always", startupProbe=probe)
    pair.create(pod(container("wait=later/later", name="later"), initContainers=[sidecar]))
    pair.agree("restarted", lambda twin: twin.container()["restartCount"] > 0 and "running" in twin.container()["state"] and twin.has_event("Unhealthy"))
    pair.each(Twin.touch, "go")
    pair.agree("ready", is_ready)


def fails_its_hook_once(pair, rng):
    hooks = {"postStart": {"exec": {"command": command("sleep=2", "fail-once=first")}}}
    pair.create(pod(container(WAIT, "exit=1", lifecycle=hooks), restartPolicy=rng.choice(["Always", "OnFailure"])))
    pair.agree("restarted", runs_again)


def ignores_its_signal(pair, rng):
    pair.create(pod(container(WAIT, WAIT, WAIT), terminationGracePeriodSeconds=3 * pair.slowness))
    pair.agree("ready", is_ready)


def loses_liveness(pair, rng):
    hooks = {"preStop": {"exec": {"command": command("note=pod/preStop", "remove=sick")}}}
    pair.create(pod(container(WAIT, livenessProbe=health_probe(pair), lifecycle=hooks), restartPolicy=rng.choice(["Always", "OnFailure", "Never"])))
    pair.agree("ready", is_ready)
    pair.each(Twin.touch, "sick")
    pair.agree("stopped", lambda twin: runs_again(twin) or has_ended(twin))


def loses_readiness(pair, rng):
    pair.create(pod(container(WAIT, readinessProbe=health_probe(pair))))
    pair.agree("ready", is_ready)
    pair.each(Twin.touch, "sick")
    pair.agree("unready", lambda twin: not is_ready(twin))


def never_starts_up(pair, rng):
    pair.each(Twin.touch, "sick")
    pair.create(pod(container(WAIT, "exit=1", startupProbe=health_probe(pair) | {"failureThreshold": 2}), restartPolicy="Never"))
    pair.agree("ended", has_ended)


def fails_two_startup_probes(pair, rng):
    probe = health_probe(pair) | {"exec": {"command": command("fail-once=first", "fail-once=second")}, "failureThreshold": rng.choice([2, 3])}
    probe["initialDelaySeconds"] = probe["periodSeconds"]  # After a shorter delay, the agent excuses the first failure.
    pair.create(pod(container(WAIT, "exit=1", startupProbe=probe), restartPolicy="Never"))
    pair.agree("decided", lambda twin: is_ready(twin) or has_ended(twin))


def has_readiness_gate(pair, rng):
    pair.create(pod(container(WAIT), readinessGates=[{"conditionType": "a.test/gate"}]))
    pair.agree("running", runs)
    pair.each(Twin.patch, {"status": {"conditions": [{"type": "a.test/gate", "status": "True"}]}}, "/status")
    pair.agree("ready", is_ready)


def passes_its_deadline(pair, rng):
    pair.create(pod(container(WAIT)))
    pair.agree("ready", is_ready)
    pair.each(Twin.patch, {"spec": {"activeDeadlineSeconds": 1}})
    pair.agree("ended", has_ended)


def gets_another_image(pair, rng):
    pair.create(pod(container("report=main.report", WAIT), restartPolicy=rng.choice(["Always", "OnFailure"])))
    pair.agree("ready", is_ready)
    pair.each(Twin.patch, {"spec": {"containers": [{"name": "main", "image": image_name("named")}]}})
    pair.agree("restarted", runs_again)


LIVES = {life.__name__: life for life in (
    fails_once, backs_off, init_fails_once, is_deleted_during_init, has_restart_rule, ends_in_part, outlives_its_job, ignores_its_signal,
    loses_liveness, loses_readiness, never_starts_up, has_readiness_gate, passes_its_deadline, gets_another_image,
    stops_its_sidecars_last, mounts_an_image, nests_its_volumes, loses_its_host_path, awaits_a_restarted_sidecar, fails_its_hook_once,
    fails_two_startup_probes)}


def live(pair, rng):
    LIVES[pair.variant](pair, rng)
