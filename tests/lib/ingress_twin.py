# SPDX-License-Identifier: Apache-2.0
"""For tests/e2e/long/ingress-beside-nginx. Arguments: seed, the node's address, this machine's, a directory.

nginx gets the locations that ingress-nginx makes of the same Ingresses. The generator avoids the differences in the order of rules that
docs/reference/annotations.md names: a host has either literal paths or expressions, and "/(.*)" is shorter than all others.
"""
import http.server
import json
import random
import re
import socket
import subprocess
import sys
import threading
import time
import urllib.parse

seed, node, here, directory = sys.argv[1:]
rand = random.Random(int(seed))
HOSTS, REQUESTS, BACKENDS = 60, 150, 6
WORDS = ["api", "apiv2", "a", "img", "v1", "v22", "admin", "x.y", "@me", "a+b", "k:v"]
PARTS = ["/api", "/img", "/admin", "/a", "/v[0-9]+", r"/v\d", "/(api|img)", "/([^/]+)", "/x.y", r"/x\.y", "/(?:a|admin)", "(/v1)?", "/@me", "/(.*)", "(/[a-z]+)*"]
ENDS = ["", "", "/", "$", "(/|$)(.*)", "/?(.*)", "/(.*)", "(.*)", ".*", "/(.+)", "/((?!img).*)", r"/(.*)\.y$"]
TARGETS = [None, None, "/", "/$1", "/$2", "/new$1", "/new/$2/$1", "/fixed"]
ODD = ["", ".", "..", "%2e", "%2E%2e", ".%2e", "...", "..a", "a%20b", "%C3%A9", "%25", "%252e", "%3F", "%23", "%0A", "a;b", "%5C", "%7Bx%7D", "%00", "%", "%zz"]


class Backend(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        # Not self.path, in which Python merges the first slashes.
        body = f"{servers.index(self.server)} {self.requestline.split()[1]}".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


servers = [http.server.ThreadingHTTPServer((here, 0), Backend) for _ in range(BACKENDS)]
for server in servers:
    threading.Thread(target=server.serve_forever, daemon=True).start()


def make_rules(expressions):
    """Returns (path, pathType, rewrite-target) for each backend of a host."""
    rules = {}
    while len(rules) < BACKENDS:
        if expressions:
            path = "".join(rand.choices(PARTS, k=rand.randint(1, 2))) + rand.choice(ENDS)
            path = "/(.*)" if rand.random() < 0.05 else path
            if path == "/(.*)" or (path[0] == "/" and len(path) > 5 and re.search("[a-z0-9^]", path)):
                rules[path] = (path, "ImplementationSpecific", rand.choice(TARGETS))
        else:
            path, kind = "/" + "/".join(rand.choices(WORDS, k=rand.randint(0, 2))), rand.choice(["Prefix", "Prefix", "Exact"])
            rules[path, kind] = (path, kind, None)
    return list(rules.values())


def make_objects(hosts):
    for i, server in enumerate(servers):
        yield {"apiVersion": "v1", "kind": "Service", "metadata": {"name": f"b{i}"}, "spec": {"ports": [{"port": 80}]}}
        yield {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": f"b{i}", "labels": {"kubernetes.io/service-name": f"b{i}"}},
               "addressType": "IPv4", "ports": [{"name": "", "port": server.server_address[1]}], "endpoints": [{"addresses": [here]}]}
    for host, rules in hosts.items():
        for i, (path, kind, target) in enumerate(rules):
            notes = {"rewrite-target": target} if target else {"use-regex": "true"} if kind == "ImplementationSpecific" else {}
            rule = {"path": path, "pathType": kind, "backend": {"service": {"name": f"b{i}", "port": {"number": 80}}}}
            yield {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
                   "metadata": {"name": f"{host}-{i}", "annotations": {"nginx.ingress.kubernetes.io/" + k: v for k, v in notes.items()}},
                   "spec": {"ingressClassName": "tripod", "rules": [{"host": host, "http": {"paths": [rule]}}]}}


def make_locations(rules):
    exact = {path for path, kind, _ in rules if kind == "Exact"}
    for i, (path, kind, target) in sorted(enumerate(rules), key=lambda r: (len(r[1][0]), r[1][0]), reverse=True):
        quoted, proxy = path.replace("\\", "\\\\"), f"proxy_pass http://{here}:{servers[i].server_address[1]};"
        if kind == "ImplementationSpecific":
            yield f'location ~* "^{quoted}" {{ ' + (f'rewrite "(?i){quoted}" {target} break; ' if target else "") + proxy + " }"
            continue
        if kind == "Exact" or (path != "/" and path not in exact):
            yield f'location = "{path}" {{ {proxy} }}'
        if kind == "Prefix":
            yield f'location "{path.rstrip("/")}/" {{ {proxy} }}'
    if ("/", "Prefix", None) not in rules:
        yield "location / { return 404; }"


def start_nginx(hosts):
    temporary = "".join(f"{kind}_temp_path {directory}/nginx-{kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    blocks = "".join(f"server {{ listen unix:{directory}/nginx.sock; server_name {host};\n" + "\n".join(make_locations(rules)) + "\n}\n" for host, rules in hosts.items())
    with open(f"{directory}/nginx.conf", "w") as f:
        f.write(f"daemon off; master_process off; pid {directory}/nginx.pid;\nevents {{}}\nhttp {{\naccess_log off;\n{temporary}{blocks}}}\n")
    return subprocess.Popen(["nginx", "-e", f"{directory}/nginx.log", "-c", f"{directory}/nginx.conf"])


def make_path():
    text = ""
    for _ in range(rand.randint(1, 4)):
        word = rand.choice(ODD) if rand.random() < 0.2 else rand.choice(WORDS)
        if word in WORDS:
            word = "".join(f"%{ord(c):02x}" if rand.random() < 0.05 else c.upper() if rand.random() < 0.03 else c for c in word)
        text += rand.choices(["/", "//", "%2F"], [20, 1, 1 if text else 0])[0] + word
    return text + rand.choice(["", "", "", "/"]) + rand.choice(["", "", "", "?a=%2f&b"])


def ask(family, address, host, path):
    """Returns "BACKEND PATH", or the status."""
    with socket.socket(family) as s:
        s.settimeout(30)
        s.connect(address)
        s.sendall(f"GET {path} HTTP/1.0\r\nHost: {host}\r\n\r\n".encode())
        head, _, body = s.makefile("rb").read().decode("latin1").partition("\r\n\r\n")
    return body if head.split()[1] == "200" else head.split()[1]


def split_path(target):
    return urllib.parse.unquote(target.partition("?")[0], "latin1").split("/")


def resolve(target):
    """The segments without dots and empty ones, and the query; None if it leads above the root."""
    segments, out = split_path(target), []
    for segment in segments:
        if segment == ".." and not out:
            return None
        if segment == "..":
            out.pop()
        elif segment not in ("", "."):
            out.append(segment)
    return out, segments[-1] in ("", ".", ".."), target.partition("?")[2]


def agree(path, theirs, ours):
    if theirs == ours:
        return True
    if not {".", ".."} & set(split_path(path)):
        # A rewritten path must not lead out of its target.
        return ours == "400" and ".." in split_path(theirs)
    if resolve(path) is None:
        return theirs == "400"  # Tripod stays at the root (RFC 3986, 5.2.4).
    if theirs[1:] == " " + path and ours[:2] == theirs[:2]:
        return resolve(ours[2:]) == resolve(path)  # The pod gets the resolved path.
    return ours == "400" and ".." in split_path(theirs)


def wait_for(family, address):
    end = time.monotonic() + 90
    while True:
        try:
            if ask(family, address, "z-last", "/") == "0 /":
                return
        except OSError:
            pass
        if time.monotonic() > end:
            sys.exit(f"FAIL twin.starts: {address} does not serve the last host")
        time.sleep(0.1)


hosts = {f"h{i}": make_rules(i % 3 != 0) for i in range(HOSTS)}
hosts["z-last"] = [("/", "Prefix", None)]
tripod, twin = (socket.AF_INET, (node, 80)), (socket.AF_UNIX, f"{directory}/nginx.sock")
subprocess.run(["kubectl-1.36", "create", "-f", "-"], input="\n".join(map(json.dumps, make_objects(hosts))), text=True, check=True, stdout=subprocess.DEVNULL)
nginx = start_nginx(hosts)
differences, served, rewritten = [], 0, 0
try:
    wait_for(*tripod)
    wait_for(*twin)
    for host, rules in hosts.items():
        for path in (make_path() for _ in range(REQUESTS)):
            theirs, ours = ask(*twin, host, path), ask(*tripod, host, path)
            served += " " in theirs
            rewritten += " " in theirs and theirs[2:] != path
            if not agree(path, theirs, ours):
                differences.append(f"  {path}: nginx '{theirs}', Tripod '{ours}'; rules {rules}")
finally:
    nginx.terminate()
    nginx.wait()
total = len(hosts) * REQUESTS
print(f"  seed {seed}: {total} requests, {served} served, {rewritten} rewritten, {len(differences)} differences", *differences[:10], sep="\n")
enough = served > total / 5 and rewritten > total / 20
print("PASS" if enough else "FAIL", "twin.requests_match_rules")
print("FAIL" if differences else "PASS", "twin.same_backend_and_path")
sys.exit(bool(differences) or not enough)
