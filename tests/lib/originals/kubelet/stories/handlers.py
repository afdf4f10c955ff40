# SPDX-License-Identifier: Apache-2.0
"""Stories about the results of probes and hooks."""
import itertools

import awkward
from settings import command, container, pod, some_fields, some_items

from .stages import WAIT, has_ended, is_probed, is_ready

HTTP_SERVERS = list(awkward.ANSWERS)
GRPC_SERVERS = list(awkward.GRPC_ANSWERS)
PATHS = ["/", "/a/b", "bare", "/a?b=c&d", "?a", "/a b", "/é", "/a%2Fb", "/100%", "/a#b", "/a/../b", "//a/b", "/a|{b}", "/a?b=é|",
         "http://localhost/whole"]
HEADERS = [("Host", "site.test"), ("host", "site.test:80"), ("Accept", ""), ("accept", "text/plain"), ("User-Agent", ""),
           ("User-Agent", "own"), ("Authorization", "Bearer a"), ("X-Twice", "1"), ("X-Twice", " 2 "), ("X-Empty", ""), ("Cookie", "a=b"),
           ("Content-Length", "5"), ("Connection", "keep-alive")]
ACTIONS = {
    "command fails": {"exec": {"command": command("print=why", "exit=1")}},
    "command crashes": {"exec": {"command": command("exit=trap")}},
    "command is missing": {"exec": {"command": ["/missing"]}},
    "command is no program": {"exec": {"command": ["/etc/passwd"]}},
    "command is loud": {"exec": {"command": command("lines=9000")}},
    "port is closed": {"httpGet": {"port": 81}},
    "port is unknown": {"httpGet": {"port": "none"}},
    "port is named": {"httpGet": {"port": "web"}},
    "socket is open": {"tcpSocket": {"port": "web"}},
    "socket is closed": {"tcpSocket": {"port": 81}},
    "sleep": {"sleep": {"seconds": 1}},
    "command hangs": {"exec": {"command": command("sleep=1000")}, "timeoutSeconds": 2},
}
ACTION_USES = [*itertools.product(sorted(ACTIONS.keys() - {"sleep", "command hangs"}), ["readinessProbe", "preStop"]),
               ("sleep", "postStart"), ("sleep", "preStop"), ("command fails", "postStart"), ("command hangs", "readinessProbe")]


def start_http_servers(pair, rng):
    """Returns the action that asks them."""
    asked, served = pair.schemes = rng.choice([("HTTP", "http")] * 14 + [("HTTPS", "https")] * 5 + [("HTTPS", "http")])
    host = rng.choice(["127.0.0.1", "localhost"])
    has_old_tls = rng.random() < 0.3
    for twin in pair.twins:
        tls = awkward.tls_context(twin, has_old_tls) if served == "https" else None
        pair.servers.callback(awkward.HttpServer(twin, awkward.ANSWERS[pair.variant], tls, host, 1.5 * pair.slowness).close)
    headers = [{"name": name, "value": value} for name, value in some_items(rng, HEADERS, 3)]
    return {"httpGet": {"scheme": asked, "host": host, "port": "@PORT@", "path": rng.choice(PATHS), "httpHeaders": headers}}


def try_probe(pair, main, action, **fields):
    main["readinessProbe"] = {"timeoutSeconds": 60, "periodSeconds": 3 * pair.slowness} | action
    pair.create(pod(main, **fields))
    pair.agree("probed", is_probed)


def try_hook(pair, main, hook, action, **fields):
    main["lifecycle"] = {hook: action}
    if hook == "postStart":
        # If the hook fails, the signal must not come before the process waits for it.
        main["lifecycle"]["preStop"] = {"sleep": {"seconds": 2 * pair.slowness}}
    pair.create(pod(main, restartPolicy="Never", **fields))
    pair.agree("started", lambda twin: has_ended(twin) or is_ready(twin) and not twin.has_event("FailedPostStartHook"))


def http_probe(pair, rng):
    action = start_http_servers(pair, rng)
    if pair.variant.endswith("hangs"):
        action["timeoutSeconds"] = 8 * pair.slowness
    try_probe(pair, container(WAIT), action, hostNetwork=True)


def http_hook(pair, rng):
    action = start_http_servers(pair, rng)
    if pair.variant.endswith("hangs"):
        try_hook(pair, container(WAIT), "preStop", action, hostNetwork=True, terminationGracePeriodSeconds=4 * pair.slowness)
    else:
        try_hook(pair, container(WAIT), rng.choice(["postStart", "preStop"]), action, hostNetwork=True)


def grpc_probe(pair, rng):
    for twin in pair.twins:
        pair.servers.callback(awkward.GrpcServer(twin, awkward.GRPC_ANSWERS[pair.variant]).close)
    try_probe(pair, container(WAIT), {"grpc": {"port": "@PORT@", **some_fields(rng, 0.5, service=["own"])}}, hostNetwork=True)


def other_action(pair, rng):
    name, use = pair.variant
    main = container("serve=80", WAIT, ports=[{"name": "web", "containerPort": 80}])
    if use == "readinessProbe":
        try_probe(pair, main, {"initialDelaySeconds": 4 * pair.slowness} | ACTIONS[name])
    else:
        try_hook(pair, main, use, ACTIONS[name])
