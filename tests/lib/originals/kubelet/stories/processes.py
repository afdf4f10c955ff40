# SPDX-License-Identifier: Apache-2.0
"""Stories about what processes see: those of containers, exec, hooks and probes."""
from settings import TEXTS, command, container, container_security, pod, some_fields, vary_pod, vary_users
from twin import Twin

from .stages import WAIT, is_ready, runs_again

BURSTABLE = {"requests": {"cpu": "10m", "memory": "32Mi"}, "limits": {"cpu": "500m", "memory": "64Mi"}}
RESIZES = {
    "up": (BURSTABLE, {"requests": {"cpu": "20m", "memory": "48Mi"}, "limits": {"cpu": "1", "memory": "96Mi"}}),
    "down": (BURSTABLE, {"requests": {"cpu": "5m", "memory": "16Mi"}, "limits": {"cpu": "400m", "memory": "64Mi"}}),
    "guaranteed": ({"limits": {"cpu": "200m", "memory": "64Mi"}}, dict.fromkeys(BURSTABLE, {"cpu": "250m", "memory": "80Mi"})),
}


def reporting_action(rng, name, *steps):
    return {"exec": {"command": command(f"report={name}.report", *steps, rng.choice(TEXTS))}}


def add_debugger(pair, rng):
    debugger = container("report=debug.report", "await=go", name="debug", securityContext=container_security(rng))
    debugger |= some_fields(rng, 0.5, targetContainerName=["main"])
    pair.each(Twin.patch, {"spec": {"ephemeralContainers": [debugger]}}, "/ephemeralcontainers")
    pair.agree("debugging", lambda twin: "running" in twin.container("debug")["state"])
    pair.each(Twin.touch, "go")
    pair.agree("debugged", lambda twin: "terminated" in twin.container("debug")["state"])


def observe(pair, rng):
    main = container("report=main.report", WAIT)
    spec = pod(main)
    if pair.variant == "hooks":
        main["lifecycle"] = {"postStart": reporting_action(rng, "postStart"), "preStop": reporting_action(rng, "preStop", "note=pod/preStop")}
    elif pair.variant == "probe":
        main["startupProbe"] = reporting_action(rng, "probe") | {"timeoutSeconds": 60, "periodSeconds": 3}
    elif pair.variant == "init":
        spec["initContainers"] = [container("report=init.report", "note=pod/init", name="init")]
    elif pair.variant == "sidecar":
        spec["initContainers"] = [container("report=side.report", "wait=side/side", "note=pod/side", name="side", restartPolicy="Always")]
    vary_pod(rng, spec)
    if pair.runtime == "crun" and pair.variant != "debug":  # containerd needs runc 1.2 for that.
        vary_users(rng, spec)
    pair.create(spec)
    pair.agree("ready", is_ready)
    pair.each(Twin.read_cgroup)
    if pair.variant == "exec":
        pair.each(Twin.execute, command("report=exec.report", "lines=2", "sleep=1", f"exit={rng.choice([0, 7])}", "$(A)"), rng.random() < 0.4)
    elif pair.variant == "debug":
        add_debugger(pair, rng)


def resize(pair, rng):
    before, after = RESIZES[pair.variant]
    policy = rng.choice(["NotRequired", "RestartContainer"])
    is_running = is_ready if policy == "NotRequired" else runs_again
    pair.create(pod(container("report=main.report", WAIT, resources=before, resizePolicy=[{"resourceName": "memory", "restartPolicy": policy}])))
    pair.agree("ready", is_ready)
    pair.each(Twin.patch, {"spec": {"containers": [{"name": "main", "resources": after}]}}, "/resize")
    pair.agree("resized", lambda twin: is_running(twin) and twin.container().get("resources") == after)
    pair.each(Twin.execute, command("report=exec.report"))
    pair.each(Twin.read_cgroup)
