# SPDX-License-Identifier: Apache-2.0
"""For tests/e2e/long/proxy/guards. Arguments: the addresses of node, Gateway, client and trusted proxy; a directory."""
import http.client
import http.server
import json
import re
import shutil
import socket
import socketserver
import ssl
import subprocess
import sys
import threading
import time

from guard_cases import ANN, ORIGIN, PREFLIGHT, USERS, WRONG, cases, middlewares

NODE, GATEWAY, HERE, PROXY, DIR = sys.argv[1:]
AUTHORITY = f"[{HERE}]" if ":" in HERE else HERE
LOGIN = "http://login.default.svc.cluster.local"
ROUTER = "traefik.ingress.kubernetes.io/router."
NGINX = "nginx.ingress.kubernetes.io/"
CHAINS = sorted({case[0] for case in cases(HERE, LOGIN)})
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE
seen, failures = {}, []


def join_headers(headers, prefix=""):
    return {prefix + name.lower(): ",".join(headers.get_all(name)) for name in headers}


class Handler(http.server.BaseHTTPRequestHandler):
    """The login server answers with the status in X-Status, and not at all for 0."""

    def do_GET(self):
        name = "login" if self.server.server_address[1] == 8012 else "pod"
        seen.update(join_headers(self.headers, f"{name} "))
        seen[f"{name} line"] = f"{self.command} {self.path}"
        seen[f"{name} body"] = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        status, headers = 200, []
        if name == "login":
            status = int(self.headers.get("X-Status", 200))
            headers = [("X-User", "ann"), ("Location", "/in"), ("Set-Cookie", "kept=1"), ("Set-Cookie", "other=2")]
        if status == 0:
            return
        body = f"from {name}".ljust(int(self.headers.get("X-Size", 0))).encode()
        self.send_response(status)
        for header in [*headers, ("Content-Length", len(body))]:
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_PATCH = do_OPTIONS = do_GET

    def log_message(self, *arguments):
        pass


class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6 if ":" in HERE else socket.AF_INET
    daemon_threads = True


def resolve_to_loopback():
    """The node's resolver. Every name has the loopback address."""
    dns = socket.socket(Server.address_family, socket.SOCK_DGRAM)
    dns.bind((HERE, 53))
    while True:
        question, client = dns.recvfrom(4096)
        end = question.index(b"\0", 12) + 5
        address = bytes([127, 0, 0, 1]) if question[end - 3] == 1 else bytes(15) + b"\1"
        record = b"\xc0\x0c" + question[end - 4:end] + bytes([0, 0, 0, 5, 0, len(address)]) + address
        dns.sendto(question[:2] + b"\x81\x80\0\1\0\1\0\0\0\0" + question[12:end] + record, client)


def ask(address, host, line="GET /", headers=None):
    method, path, *way = line.split()
    options = {"timeout": 30, "source_address": (PROXY if "proxy" in way else HERE, 0)}
    if "tls" in way:
        connection = http.client.HTTPSConnection(address, 443, context=TLS, **options)
    else:
        connection = http.client.HTTPConnection(address, 80, **options)
    seen.clear()
    try:
        connection.request(method, path, "data" if method == "POST" else None, {"Host": f"{host}.example", **(headers or {})})
        response = connection.getresponse()
        return {"status": response.status, "body": response.read().decode(), **join_headers(response.headers), **seen}
    except OSError as error:
        return {"status": str(error)}
    finally:
        connection.close()


def same(name, got, want):
    print(f"PASS {name}" if got == want else f"FAIL {name}: got {got}, want {want}", flush=True)
    if got != want:
        failures.append(name)


def expect(name, answer, status, results=None):
    want = {"status": status, **(results or {})}
    if status != 200:
        want["pod line"] = None
    same(name, {key: answer.get(key) for key in want}, want)


def soon(name, read, want):
    end = time.monotonic() + 30
    while (got := read()) != want and time.monotonic() < end:
        time.sleep(0.2)
    same(name, got, want)


def becomes(name, status, *request):
    soon(name, lambda: ask(*request)["status"], status)


def kubectl(*arguments, text=None):
    return subprocess.run(["kubectl", *arguments], input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def has_event(name, about, text):
    soon(name, lambda: text in kubectl("get", "events", f"--field-selector=involvedObject.name={about}"), True)


def apply(*items):
    kubectl("apply", "--server-side", "--validate=false", "-f-", text="\n".join(map(json.dumps, items)))


def make(version, kind, name, annotations=None, **members):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "annotations": annotations or {}}, **members}


def middleware(name, spec):
    return make("traefik.io/v1alpha1", "Middleware", name, spec=spec)


def ingress(name, annotations, **spec):
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "echo", "port": {"number": 80}}}}
    return make("networking.k8s.io/v1", "Ingress", name, annotations,
                spec={"ingressClassName": "tripod", "rules": [{"host": f"{name}.example", "http": {"paths": [path]}}], **spec})


def route(name, kind="HTTPRoute", annotations=None, **rule):
    return make("gateway.networking.k8s.io/v1", kind, name, annotations, spec={
        "parentRefs": [{"name": "edge"}], "hostnames": [f"{name}.example"],
        "rules": [{"backendRefs": [{"name": "echo", "port": 80}], **rule}]})


def use(name):
    return {"type": "ExtensionRef", "extensionRef": {"group": "traefik.io", "kind": "Middleware", "name": name}}


def host_of(chain):
    return chain.replace(" ", "-")


def guarded(chain):
    names = ", ".join(f"default-{name}@kubernetescrd" for name in chain.split())
    return ingress(host_of(chain), {ROUTER + "middlewares": names}), route(host_of(chain), filters=list(map(use, chain.split())))


def run_cases(title, address, login):
    for number, (chain, line, headers, status, results) in enumerate(cases(HERE, login)):
        expect(f"{title}.{host_of(chain)}.{number}", ask(address, host_of(chain), line, headers), status, results)


def check_traefik():
    login = f"http://{AUTHORITY}:8012"
    specs, routers = middlewares(HERE, login, login), {}
    for spec in specs.values():
        if spec.get("basicAuth", {}).pop("secret", None):
            spec["basicAuth"]["users"] = [USERS]
        if "chain" in spec:
            spec["chain"]["middlewares"] = [item["name"] for item in spec["chain"]["middlewares"]]
    for chain in CHAINS:
        router = {"rule": f"Host(`{host_of(chain)}.example`)", "service": "echo", "middlewares": chain.split()}
        routers.update({host_of(chain): router, f"{host_of(chain)}-tls": {**router, "tls": {}}})
    with open(f"{DIR}/routers.yaml", "w") as file:
        json.dump({"http": {"routers": routers, "middlewares": specs, "services": {
            "echo": {"loadBalancer": {"servers": [{"url": f"http://{AUTHORITY}:8011"}]}}}}}, file)
    traefik = subprocess.Popen([
        "traefik", "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false",
        f"--providers.file.filename={DIR}/routers.yaml", f"--entryPoints.web.address={AUTHORITY}:80",
        f"--entryPoints.web.forwardedHeaders.trustedIPs={PROXY}", f"--entryPoints.websecure.address={AUTHORITY}:443"])
    try:
        becomes("traefik.starts", 401, HERE, "pw")
        run_cases("traefik", HERE, login)
    finally:
        traefik.kill()


def check_middlewares():
    apply(*guarded("pw"))
    becomes("missing.closes_the_ingress", 503, NODE, "pw")
    becomes("missing.closes_the_route", 500, GATEWAY, "pw")
    has_event("missing.has_an_event", "pw", "default-pw@kubernetescrd does not exist")
    apply(make("v1", "Secret", "users", stringData={"any": USERS + "\r\n"}),
          make("v1", "Secret", "ann", type="kubernetes.io/basic-auth", stringData={"username": "ann", "password": "secret"}),
          *(middleware(*item) for item in middlewares(HERE, LOGIN, "http://login.default").items()),
          *(item for chain in CHAINS for item in guarded(chain)),
          route("grpc", "GRPCRoute", filters=[use("pw")]))
    # Probes would use up the rate limits. A controller's later run shows that its earlier writes have arrived.
    for chain in "a", "b":
        apply(*guarded(chain))
        becomes(f"ingress.{chain}_is_served", 200, NODE, chain)
        becomes(f"route.{chain}_is_served", 200, GATEWAY, chain)
    for title, address in ("ingress", NODE), ("route", GATEWAY):
        run_cases(title, address, LOGIN)
        expect(f"{title}.stripped_path_stays_in_the_root", ask(address, "strip", "GET /app../a"), 400)
        expect(f"{title}.silent_server_refuses", ask(address, "ask2", headers={"X-Status": "0"}), 503)
        expect(f"{title}.large_refusal_loses_its_body", ask(address, "ask", headers={"X-Status": "403", "X-Size": "200000"}),
               403, {"body": ""})
        expect(f"{title}.other_spelling_is_dropped", ask(address, "ask2", headers={"X_Uid": "0"}), 200, {"pod x_uid": None})
        same(f"{title}.names_the_wait", 3000 < int(ask(address, "twice-pw").get("retry-after", 0)) < 3610, True)
    expect("grpc.is_guarded", ask(GATEWAY, "grpc", "POST /a.B/C"), 401)


def check_sizes():
    apply(middleware("four", {"buffering": {"maxRequestBodyBytes": 4}}), *guarded("four"),
          middleware("three", {"buffering": {"maxRequestBodyBytes": 3}}), *guarded("three four"))
    for title, address in ("ingress", NODE), ("route", GATEWAY):
        becomes(f"size.{title}_admits_the_limit", 200, address, "four", "POST /")
        becomes(f"size.{title}_applies_the_lowest", 413, address, "three-four", "POST /")
        with socket.create_connection((address, 80), 30) as connection:
            connection.sendall(b"POST / HTTP/1.1\r\nHost: four.example\r\nTransfer-Encoding: chunked\r\n\r\n"
                               b"5\r\nlarge\r\n0\r\n\r\n")
            same(f"size.{title}_counts_chunks", connection.recv(12), b"HTTP/1.1 413")


def check_servers():
    apply(middleware("own", {"forwardAuth": {"address": "http://b.example/"}}), *guarded("own"),
          middleware("untrusted", {"forwardAuth": {"address": f"https://{AUTHORITY}:8003/"}}), *guarded("untrusted"))
    soon("server.may_not_be_the_node", lambda: ask(NODE, "own").get("body"),
         "503 the authentication server has an address of the node itself\n")
    becomes("server.needs_a_trusted_certificate", 503, GATEWAY, "untrusted")
    expect("server.own_question_is_refused", ask(NODE, "ask", headers={"CDN-Loop": "tripod-ingress"}), 508)


def check_filters():
    def external(**options):
        return {"type": "ExternalAuth",
                "externalAuth": {"protocol": "HTTP", "backendRef": {"name": "login", "port": 80}, "http": options}}

    apply(route("plain", filters=[external()]),
          route("moved", backendRefs=[], filters=[use("pw"), {"type": "RequestRedirect", "requestRedirect": {"port": 1}}]),
          route("external", filters=[
              {"type": "CORS", "cors": {"allowOrigins": ["https://a.example"]}},
              {"type": "RequestHeaderModifier", "requestHeaderModifier": {"remove": ["X-User"]}},
              external(path="/check", allowedHeaders=["X-Status"], allowedResponseHeaders=["X-User", "X-Role"]),
              {"type": "URLRewrite", "urlRewrite": {"path": {"type": "ReplaceFullPath", "replaceFullPath": "/new"}}}]))
    for host in "plain", "external":
        becomes(f"external.{host}_is_served", 200, GATEWAY, host)
    expect("external.admits", ask(GATEWAY, "external", "POST /a?b", {**ANN, "Cookie": "c=1", "X-Role": "root"}), 200, {
        "login line": "POST /check/a?b", "login host": "external.example", "login content-length": "0",
        "login authorization": ANN["Authorization"], "login cookie": None, "vary": "Origin",
        "login x-forwarded-proto": "http", "login x-forwarded-for": HERE,
        "pod line": "POST /new?b", "pod body": "data", "pod x-user": "ann", "pod x-role": None, "pod location": None})
    expect("external.copies_all_by_default", ask(GATEWAY, "plain", "POST /"), 200, {"pod location": "/in", "pod body": "data"})
    for answer, status in (302, 302), (401, 401), (202, 403), (0, 503):
        expect(f"external.refuses_after_{answer}", ask(GATEWAY, "external", headers={"X-Status": answer}), status)
    expect("order.cors_precedes", ask(GATEWAY, "external", "OPTIONS /", PREFLIGHT), 204,
           {ORIGIN: "https://a.example", "login line": None})
    becomes("order.redirect_waits", 401, GATEWAY, "moved")
    expect("order.redirect_follows", ask(GATEWAY, "moved", headers=ANN), 302)


def check_sessions():
    def visit(cookie):
        answer = ask(GATEWAY, "sticky", headers={"Cookie": f"a=b; {cookie}"})
        return answer["body"].split()[0], answer.get("set-cookie", "")

    def second_pod():
        item = json.loads(kubectl("get", "endpointslice", "echo", "-ojson"))
        return {**item, "metadata": {"name": "second", "labels": {"kubernetes.io/service-name": "one"}}}

    apply(second_pod(), route("sticky", backendRefs=[{"name": "one", "port": 80}, {"name": "two", "port": 80}], sessionPersistence={}),
          route("brief", filters=[use("here")], sessionPersistence={
              "sessionName": "id", "absoluteTimeout": "2s", "cookieConfig": {"lifetimeType": "Permanent"}}))
    for host in "sticky", "brief":
        becomes(f"session.{host}_is_served", 200, GATEWAY, host)
    cookies = {pod: cookie.split(";")[0] for pod, cookie in (visit("") for _ in range(60))}
    same("session.new_clients_reach_all_pods", sorted(cookies), ["from", "one", "two"])
    for pod, cookie in cookies.items():
        same(f"session.stays_at_{pod}", {visit(cookie) for _ in range(20)}, {(pod, "")})
    kubectl("delete", "endpointslice", "second", "two")
    for pod in "from", "two":
        soon(f"session.leaves_{pod}_when_it_is_gone", lambda cookie=cookies[pod]: visit(cookie)[0], "one")
    cookie, *attributes = ask(GATEWAY, "brief", "GET / tls")["set-cookie"].split("; ")
    same("session.attributes", (cookie[:3], attributes), ("id=", ["Path=/", "HttpOnly", "Secure", "Max-Age=2"]))
    expect("session.adds_no_cookie_for_the_pod", ask(GATEWAY, "brief", headers={"Cookie": cookie}), 200, {"pod cookie": cookie})
    soon("session.expires", lambda: "set-cookie" in ask(GATEWAY, "brief", headers={"Cookie": cookie}), True)


def check_annotations():
    tls = [{"secretName": "secure"}]
    apply(route("annotated", annotations={NGINX + "auth-type": "basic"}),
          ingress("entry", {ROUTER + "entrypoints": "websecure", ROUTER + "middlewares": "default-pw@kubernetescrd"}),
          ingress("both", {NGINX + "ssl-redirect": "false"}, tls=tls), ingress("secure", {}, tls=tls))
    kubectl("annotate", "gateway", "edge", "haproxy.org/allow-list=192.0.2.1")
    has_event("annotation.of_a_route", "annotated", "auth-type: has no effect")
    has_event("annotation.of_a_gateway", "edge", "allow-list: has no effect")
    becomes("redirect.precedes_the_password", 308, NODE, "entry")
    becomes("redirect.is_the_default", 308, NODE, "secure")
    expect("redirect.can_be_declined", ask(NODE, "both"), 200)
    expect("redirect.needs_tls", ask(NODE, "b"), 200)


def one_path(name, host, annotations, path="/", kind="ImplementationSpecific", service="echo"):
    item = {"path": path, "pathType": kind, "backend": {"service": {"name": service, "port": {"number": 80}}}}
    return ingress(name, annotations, rules=[{"host": f"{host}.example", "http": {"paths": [item]}}])


def check_reach():
    password = {ROUTER + "middlewares": "default-pw@kubernetescrd"}
    matcher, priority = ROUTER + "pathmatcher", ROUTER + "priority"
    hosts = {  # The Ingresses beside an open "/", the paths that need the password, and the open ones.
        "letters": ([(password, "/admin"), ({}, "/admin-help")], "/admin.php /admin;a=1", "/admi /admin-help/a"),
        "segments": ([(password, "/admin", "Prefix")], "/admin /admin;a=1", "/admin.php"),
        "pattern": ([({**password, matcher: "PathRegexp"}, "/(admin|setup)")], "/setup /a/admin/b", "/a"),
        "exact": ([(password, "/a"), ({matcher: "Path"}, "/a/login-page")], "/a/login-page/b", "/a/login-page"),
        "priority": ([({**password, priority: "100"},), ({}, "/api"), ({priority: "200"}, "/free")], "/ /api", "/free"),
        "low": ([(password, "/a"), ({priority: "1"}, "/a/b")], "/a/b /ab", "/b"),
    }
    apply(*(one_path(f"{host}-{number}", host, *rule)
            for host, (rules, _, _) in hosts.items() for number, rule in enumerate([({},), *rules])), ingress("last", password))
    becomes("reach.is_served", 401, NODE, "last")
    for host, (_, closed, opened) in hosts.items():
        for status, paths in (401, closed), (200, opened):
            for path in paths.split():
                becomes(f"reach.{host}{path}", status, NODE, host, f"GET {path}")


def check_services():
    def backend(name, annotations, port, port_name="t"):
        endpoints = make("discovery.k8s.io/v1", "EndpointSlice", name, addressType="IPv6" if ":" in HERE else "IPv4",
                         ports=[{"name": port_name, "port": port}], endpoints=[{"addresses": [HERE]}])
        endpoints["metadata"]["labels"] = {"kubernetes.io/service-name": name}
        annotations = {f"traefik.ingress.kubernetes.io/service.{key}": value for key, value in annotations.items()}
        return (make("v1", "Service", name, annotations, spec={"ports": [{"name": port_name, "port": 80}]}), endpoints,
                one_path(name, name, {}, service=name))

    snippet = "proxy_set_header X-Forwarded-Host $http_host;\n"
    apply(*backend("shut", {"middlewares": "default-pw@kubernetescrd"}, 8011),
          one_path("opened", "opened", {"tripod.io/unsupported-guards": "ignore"}, service="shut"),
          *backend("scheme", {"serversscheme": "https"}, 8003), *backend("named", {}, 8003, "https"),
          *backend("cookie", {"serversscheme": "http", "sticky.cookie.name": "id"}, 8011, "https"),
          ingress("directive", {NGINX + "auth-url": LOGIN, NGINX + "auth-snippet": snippet + "deny all;"}),
          ingress("snippet", {NGINX + "auth-url": LOGIN, NGINX + "auth-snippet": snippet}))
    for host in "opened", "scheme", "named", "cookie", "snippet":
        becomes(f"service.{host}_is_served", 200, NODE, host)
    expect("service.guard_closes", ask(NODE, "shut"), 503)
    has_event("service.guard_has_an_event", "shut", "service.middlewares is not supported")
    same("service.is_sticky", ask(NODE, "cookie").get("set-cookie", "").split("=")[0], "INGRESSCOOKIE")
    has_event("service.name_of_the_cookie", "cookie", "cookie.name of the Service cookie: has no effect")
    expect("snippet.sets_the_host", ask(NODE, "snippet"), 200, {"login x-forwarded-host": "snippet.example"})
    expect("snippet.other_directive_closes", ask(NODE, "directive"), 503)


def check_shares_of_rates():
    """More clients than a table holds. A redirect answers them, and each request passes three limits."""
    limit = {"rateLimit": {"average": 1, "period": "1h", "sourceCriterion": {"requestHeaderName": "X-Key"}}}
    specs = {"a": limit, "b": limit, "c": limit, "away": {"redirectScheme": {"scheme": "https"}}}
    items = [*(middleware(*item) for item in specs.items()),
             ingress("crowd", {ROUTER + "middlewares": ",".join(f"team-2-{name}@kubernetescrd" for name in specs)})]
    for item in items:
        item["metadata"]["namespace"] = "team-2"
    apply(make("v1", "Namespace", "team-2"), *items, middleware("quiet", limit), *guarded("quiet"))
    for request in (NODE, "crowd"), (NODE, "quiet"), (GATEWAY, "quiet"):
        becomes("shares.limit_applies", 429, *request)
    count, batch, admitted = 36000, 200, 0
    with socket.create_connection((NODE, 80), timeout=30) as connection, connection.makefile("rb") as responses:
        for first in range(0, count, batch):
            connection.sendall(b"".join(b"GET / HTTP/1.1\r\nHost: crowd.example\r\nX-Key: %d\r\n\r\n" % key
                                        for key in range(first, first + batch)))
            for _ in range(batch):
                admitted += b" 302 " in next(line for line in responses if b"HTTP/1.1 " in line)
    same("shares.new_clients_are_admitted", admitted, count)
    expect("shares.surplus_is_limited", ask(NODE, "crowd", headers={"X-Key": count - 1}), 429)
    for address in NODE, GATEWAY:
        expect("shares.others_stay_limited", ask(address, "quiet"), 429)
    kubectl("delete", "--raw", "/apis/traefik.io/v1alpha1/namespaces/team-2/middlewares")


def check_shares_of_annotations():
    """More clients than two shares. The rule for CORS answers them."""
    def count_entries(table):
        with socket.socket(socket.AF_UNIX) as commands:
            commands.connect(f"{DIR}/agent-1/ingress/haproxy.sock")
            commands.sendall(b"show table\n")
            return int(re.search(f"{table},.* used:(.*)", commands.makefile().read())[1])

    limits = {NGINX + f"limit-{name}": "1" for name in ("rps", "rpm", "burst-multiplier")}
    many = ingress("many", {**limits, NGINX + "enable-cors": "true"})
    many["metadata"]["namespace"] = "team-2"
    apply(many, ingress("few", limits))
    becomes("annotation_shares.crowd_is_served", 204, NODE, "many", "OPTIONS /")
    connection, statuses = http.client.HTTPConnection(NODE, 80, timeout=30, source_address=(PROXY, 0)), []
    for client in [*range(11000), *[11000] * 20]:
        connection.request("OPTIONS", "/", headers={"Host": "many.example", "X-Forwarded-For": f"2001:db8::{client:x}"})
        with connection.getresponse() as response:
            response.read()
            statuses.append(response.status)
    same("annotation_shares.new_clients_are_admitted", set(statuses[:-19]), {204})
    same("annotation_shares.surplus_is_limited", 503 in statuses, True)
    before = {table: count_entries(table) for table in ("clients-second", "clients-minute")}
    becomes("annotation_shares.others_are_limited", 503, NODE, "few")
    for table, count in before.items():  # A second period may have begun.
        same(f"annotation_shares.{table}_has_only_a_share", 5000 <= count <= 10010, True)
        same(f"annotation_shares.{table}_takes_others", count_entries(table) > count, True)


def check_changes():
    def count_processes():
        with open(f"{DIR}/log/agent-1.log") as log:
            return log.read().count("started a new haproxy process")

    processes = count_processes()
    apply(make("v1", "Secret", "users", stringData={"any": "ann:{PLAIN}guess"}),
          middleware("here", {"rateLimit": {"average": 1}}))
    for title, address in ("ingress", NODE), ("route", GATEWAY):
        becomes(f"{title}.new_password_applies", 200, address, "pw", "GET /", WRONG)
        expect(f"{title}.old_password_ends", ask(address, "pw", headers=ANN), 401)
        becomes(f"{title}.changed_middleware_applies", 429, address, "here")
        becomes(f"{title}.bucket_drains", 200, address, "here")
    kubectl("delete", "--raw", "/apis/traefik.io/v1alpha1/namespaces/default/middlewares")
    becomes("deletion.closes_the_ingress", 503, NODE, "b")
    becomes("deletion.closes_the_route", 500, GATEWAY, "b")
    expect("deletion.spares_other_routes", ask(GATEWAY, "plain"), 200)
    soon("deletion.leaves_no_copy", lambda: "-users-" in kubectl("get", "secrets", "-nkube-system"), False)
    same("changes.need_no_new_process", count_processes(), max(processes, 1))


for port in 8011, 8012:
    threading.Thread(target=Server((HERE, port), Handler).serve_forever, daemon=True).start()
threading.Thread(target=resolve_to_loopback, daemon=True).start()
if shutil.which("traefik"):
    check_traefik()
else:
    print("SKIP traefik: no traefik in TOOLS (dist/packages --test --long fetches it with micromamba)")
check_middlewares()
check_sizes()
check_servers()
check_filters()
check_sessions()
check_reach()
check_services()
check_annotations()
check_shares_of_rates()
check_shares_of_annotations()
check_changes()
sys.exit(bool(failures))
