# SPDX-License-Identifier: Apache-2.0
"""credentials.py DIRECTORY: see tests/e2e/api/revoked-credentials."""
import base64
import contextlib
import http.client
import json
import pathlib
import re
import socket
import ssl
import subprocess
import sys
import threading
import time

import grpc
from odd_grpc import pack
from script import Api, Client, Lab, check, check_equal, exit_status, must, until_ok

DIR = pathlib.Path(sys.argv[1])
LAB = Lab(DIR)
HOSTS = [Api(DIR, f"master-{i}").host for i in (1, 2, 3)]
ADMIN = Client(f"{DIR}/master-1/api.sock")
NODE = must(ADMIN.request("GET", "/api/v1/nodes/agent-1"))["status"]["addresses"][0]["address"]
MASTER = DIR / "conf/master-1.json"  # Commands then use its socket, and no certificate that the test revokes.
DEFAULT = "/api/v1/namespaces/default"
RBAC = "/apis/rbac.authorization.k8s.io/v1"


class Credential:
    """A token, or a certificate with its key. `file` is what a user would have kept of it."""

    def __init__(self, name, user, token=None, pem=None, file=None, account=None, secret=None):
        self.name, self.user, self.token, self.account, self.secret = name, user, token, account, secret
        self.pem = pem
        self.file = DIR / f"{name}.kept"
        self.file.write_bytes(file or pem or token.encode() + b"\r\n")
        self.tls = ssl.create_default_context(cafile=DIR / "pki/ca.crt")
        if pem:
            (DIR / "identity").write_bytes(pem)
            self.tls.load_cert_chain(DIR / "identity")

    def client(self, host, port=6443):
        return Client((host, port), self.tls, self.token, timeout=600)

    def channel(self, host, port, ca):
        return grpc.secure_channel(f"{host}:{port}", grpc.ssl_channel_credentials((DIR / f"pki/{ca}.crt").read_bytes(), self.pem, self.pem),
                                   [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)])

    def metadata(self):
        return [("authorization", f"Bearer {self.token}")] if self.token else []


def tripod(*words, cluster=DIR):
    return subprocess.run([LAB.tripod, *map(str, words), "--cluster", cluster], capture_output=True, text=True, check=False, timeout=120,
                          stdin=subprocess.DEVNULL)


def listed(*options, cluster=MASTER):
    return json.loads(tripod("credentials", "list", "-o", "json", *options, cluster=cluster).stdout)


def create(path, name, **fields):
    return must(ADMIN.request("POST", path, {"metadata": {"name": name}, **fields}))


# ---- issuing ----

def of_kubeconfig(name, user, path):
    text = path.read_text()
    return Credential(name, user, pem=b"".join(map(base64.b64decode, re.findall(r"client-\w+-data: (\S+)", text))), file=text.encode())


def issue_user(name, cluster=DIR, user=None):
    done = tripod("user", "create", user or name, "--out", DIR / f"{name}.conf", cluster=cluster)
    assert done.returncode == 0, done.stderr
    return of_kubeconfig(name, user or name, DIR / f"{name}.conf")


def issue_by_request(name):
    return issue_user(name, cluster=DIR / "admin.conf")


def sign_unrecorded(name, ca="ca"):
    """As an earlier release has issued it."""
    pem = subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout", "-",
                          "-subj", f"/CN={name}", "-addext", "basicConstraints=CA:FALSE", "-CA", DIR / f"pki/{ca}.crt",
                          "-CAkey", DIR / f"pki/{ca}.key"], capture_output=True, check=True).stdout
    return Credential(name, name, pem=pem)


def take_admin_conf(name):
    return of_kubeconfig(name, "kubernetes-admin", DIR / "admin.conf")


def read_etcd_client():
    return (DIR / "pki/etcd-client.crt").read_bytes() + (DIR / "pki/etcd-client.key").read_bytes()


def take_etcd_client(name):
    return Credential(name, "root", pem=read_etcd_client())


def issue_token(name, seconds=7200, issuer=None):
    create(f"{DEFAULT}/serviceaccounts", name)
    answer = must((issuer or ADMIN).request("POST", f"{DEFAULT}/serviceaccounts/{name}/token", {"spec": {"expirationSeconds": seconds}}))
    return Credential(name, f"system:serviceaccount:default:{name}", answer["status"]["token"], account=f"{DEFAULT}/serviceaccounts/{name}")


def issue_to_component(name):
    return issue_token(name, 3600, sign_unrecorded("system:kube-controller-manager").client(HOSTS[0]))


def issue_dashboard_token(name):
    create(f"{RBAC}/clusterroles", name)
    token = json.loads(LAB.run("dashboard", "login", "--cluster-role", name, "--ttl", "30m", "-o", "json"))["token"]
    return Credential(name, f"system:serviceaccount:kube-system:tripod-dashboard-{name}", token,
                      account=f"/api/v1/namespaces/kube-system/serviceaccounts/tripod-dashboard-{name}")


def issue_join_token(name):
    text = LAB.run("token", "create").split()[-1]
    return Credential(name, f"system:bootstrap:{text[:6]}", text.split(":")[0], file=text.encode(),
                      secret=f"/api/v1/namespaces/kube-system/secrets/bootstrap-token-{text[:6]}")


def issue_secret_token(name):
    path = f"{DEFAULT}/secrets/{name}"
    create(f"{DEFAULT}/serviceaccounts", name)
    must(ADMIN.request("POST", f"{DEFAULT}/secrets", {"type": "kubernetes.io/service-account-token", "metadata": {
        "name": name, "annotations": {"kubernetes.io/service-account.name": name}}}))
    token = until_ok(20, lambda: must(ADMIN.request("GET", path)).get("data", {}).get("token"))
    return Credential(name, f"system:serviceaccount:default:{name}", base64.b64decode(token).decode(),
                      account=f"{DEFAULT}/serviceaccounts/{name}", secret=path)


# ---- the table ----

def confirm(*words):
    done = tripod(*words, "--yes", cluster=MASTER)
    assert done.returncode == 0, done.stderr


def revoke(*words):
    confirm("credentials", "revoke", *words)


def delete_user(c):
    """An unrecorded certificate makes its user known by its first use, of which the other masters learn later."""
    assert until_ok(20, lambda: listed("--user", c.user))
    confirm("user", "delete", c.user)


WAYS = {
    "id": lambda c: revoke(listed("--user", c.user)[0]["id"][:12]),
    "file": lambda c: revoke("--file", c.file),
    "user": lambda c: revoke("--user", c.user),
    "token-revoke": lambda c: LAB.run("token", "revoke", c.token[:6]),
    "account": lambda c: must(ADMIN.request("DELETE", c.account)),
    "secret": lambda c: must(ADMIN.request("DELETE", c.secret)),
    # These come last, since they also end tokens for joining and in Secrets.
    "user-delete": delete_user,
    "stolen": lambda c: confirm("stolen", "kubeconfig", c.file, "--since", "1s"),
}
REVOKE = ["id", "file", "user"]
# Name, kind in credentials.proto, how it is issued, whether it is listed before its use, and the ways to take it away.
TABLE = [
    ("kubeconfig", "CERTIFICATE", issue_user, True, [*REVOKE, "user-delete", "stolen"]),
    ("request", "CERTIFICATE", issue_by_request, True, REVOKE),
    ("earlier", "CERTIFICATE", sign_unrecorded, False, [*REVOKE, "user-delete", "stolen"]),
    ("admin", "ADMIN", take_admin_conf, True, [*REVOKE, "stolen"]),
    ("etcd", "ETCD", take_etcd_client, True, REVOKE),
    ("earlier-etcd", "ETCD", lambda name: sign_unrecorded(name, "etcd-ca"), False, REVOKE),
    ("token", "TOKEN", issue_token, True, [*REVOKE, "account", "stolen"]),
    ("short-token", "TOKEN", lambda name: issue_token(name, 3600), True, ["id", "stolen"]),
    ("component-token", "TOKEN", issue_to_component, False, ["file", "user", "account"]),
    ("dashboard", "DASHBOARD", issue_dashboard_token, True, [*REVOKE, "account"]),
    ("join", "JOIN", issue_join_token, True, [*REVOKE, "token-revoke", "secret"]),
    ("secret", "SECRET", issue_secret_token, True, [*REVOKE, "account", "secret"]),
]
OF_MASTERS = (take_admin_conf, take_etcd_client)  # A test cluster has one of each at a time.


# ---- the ports: each returns False for a refusal, else True or a function that reads a stream to its end ----

def is_accepted(status, refusals=(401,)):
    assert status in (101, 200, *refusals), status
    return status not in refusals


def is_code_accepted(code, accepted):
    if code == "UNAVAILABLE":
        raise ConnectionResetError
    assert code in (accepted, "UNAUTHENTICATED"), code
    return code == accepted


def try_rest(c, host):
    response = c.client(host).begin("GET", f"{DEFAULT}/configmaps?watch=true").getresponse()
    return is_accepted(response.status) and response.read


def try_dashboard(c, host):
    return is_accepted(c.client(host).request("GET", "/ui/status").status)


def open_websocket(c, host, port, path, refusals):
    connection = c.tls.wrap_socket(socket.create_connection((host, port)), server_hostname=host)
    headers = "".join(f"{name}: {value}\r\n" for name, value in c.metadata())
    connection.sendall(f"GET {path} HTTP/1.1\r\nHost: api\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n{headers}"
                       "Sec-WebSocket-Protocol: v4.channel.k8s.io\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n".encode())
    stream = connection.makefile("rb")
    line = stream.readline()
    if not line:
        raise ConnectionResetError
    return is_accepted(int(line.split()[1]), refusals) and stream.read


def try_exec(c, host):
    return open_websocket(c, host, 6443, f"{DEFAULT}/pods/p/exec?command=sleep&command=600&stdout=true", (401,))


def try_node(c, host):
    return open_websocket(c, NODE, 10250, "/exec/default/p/p?command=sleep&command=600&output=1", (401, 403))


def open_call(channel, replies):
    try:
        next(replies)
    except grpc.RpcError as e:
        channel.close()
        return is_code_accepted(e.code().name, None)
    return lambda: (list(replies), channel)


def try_grpc(c, host):
    channel = c.channel(host, 6443, "ca")
    return open_call(channel, channel.unary_stream("/tripod.v1.State/Watch")(pack({1: {3: "namespaces"}, 6: 1}), metadata=c.metadata()))


def try_etcd(c, host):
    channel = c.channel(host, 2379, "etcd-ca")
    return open_call(channel, channel.unary_stream("/etcdserverpb.Watch/Watch")(pack({1: {1: "key"}})))


def call_empty(c, host, method, accepted):
    with c.channel(host, 6443, "ca") as channel:
        code = channel.unary_unary(f"/tripod.v1.{method}").future(b"", metadata=c.metadata(), timeout=60).code().name
    return is_code_accepted(code, accepted)


def try_status(c, host):
    return call_empty(c, host, "State/Status", "OK")


def try_join(c, host):
    """A caller who is authenticated learns that the name is missing."""
    return call_empty(c, host, "Join/Admit", "INVALID_ARGUMENT")


def ports_of(kind):
    """The two APIs have different CAs."""
    return [try_etcd] if kind == "ETCD" else [try_rest, try_grpc, try_status, try_exec, try_dashboard, try_node, try_join]


def despite_resets(attempt, *arguments):
    """After each revocation a master resets the connections of all revoked certificates, also during a request."""
    for _ in range(10):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return attempt(*arguments)
    return attempt(*arguments)


def accepting(c, host):
    return [port.__name__ for port in ports_of(c.kind) if despite_resets(port, c, host)]


class Stream(threading.Thread):
    def __init__(self, name, read):
        super().__init__(name=name, daemon=True)
        self.read, self.ended = read, None
        self.start()

    def run(self):
        with contextlib.suppress(OSError, http.client.HTTPException, grpc.RpcError):
            self.read()
        self.ended = time.monotonic()


def open_streams(c, host):
    assert until_ok(20, lambda: c.kind == "ETCD" or c.client(host).request("GET", DEFAULT).status == 200), c.name
    results = {port.__name__: port(c, host) for port in ports_of(c.kind)}
    check(f"{c.name}.works_at_first", all(results.values()), results)
    return [Stream(name, read) for name, read in results.items() if callable(read)]


# ---- the checks ----

def issue(row, way):
    name, kind, make, is_recorded, _ = row
    c = make(f"{name}-{way}")
    c.kind = kind
    if way == "id":
        rows = until_ok(20 * is_recorded, lambda: listed("--user", c.user))
        check_equal(f"{name}.listing_before_its_use", [r["kind"].removesuffix(".conf").upper() for r in rows], [kind] * is_recorded)
    return c


def check_pair(c, way):
    """The streams are at the second master, and the commands go to the first."""
    streams = open_streams(c, HOSTS[1])
    if way == "id":
        check(f"{c.name}.last_use_is_listed", until_ok(20, lambda: [r["lastUsed"] for r in listed("--user", c.user) if r["lastUsed"]]))
    check(f"{c.name}.streams_last", all(s.is_alive() for s in streams))
    WAYS[way](c)
    begun = time.monotonic()
    return lambda: check_ended(c, streams, begun)


def check_ended(c, streams, begun):
    until_ok(10, lambda: not any(s.is_alive() for s in streams))
    check_equal(f"{c.name}.streams_end", [s.name for s in streams if s.is_alive()], [])
    print(f"  after {max((s.ended or begun) - begun for s in streams):.2f} s")
    check_equal(f"{c.name}.is_refused", accepting(c, HOSTS[1]), [])
    check_equal(f"{c.name}.leaves_the_list", [r for r in listed("--user", c.user) if not r["machine"]], [])


def wait_for_successors(ended):
    def has_successors():
        admin = take_admin_conf("present")
        is_new = not any(c.pem in (admin.pem, read_etcd_client()) for c in ended)
        return is_new and status_of(admin) == 200 and len([r for r in listed() if r["machine"]]) == 2

    check("masters.replace_their_own", until_ok(20, has_successors))


def check_start(ended):
    """A master that authenticates by its old state would answer these as soon as it has a leader."""
    answered, statuses = threading.Event(), set()

    def ask(c):
        while not answered.is_set():
            with contextlib.suppress(OSError, http.client.HTTPException):
                statuses.add(c.client(HOSTS[2]).request("GET", DEFAULT).status)
            time.sleep(0.005)

    askers = [threading.Thread(target=ask, args=(c,)) for c in ended if c.name in ("admin-id", "token-id")]
    for asker in askers:
        asker.start()
    LAB.run("lab", "fault", "heal", "master-3")
    until_ok(30, lambda: 401 in statuses and Api(DIR, "master-3").get("/readyz").status == 200)
    answered.set()
    for asker in askers:
        asker.join()
    check_equal("absent_master.refuses_from_its_start", statuses - {503}, {401})
    check_equal("absent_master.refuses_all", {c.name: ports for c in ended if (ports := accepting(c, HOSTS[2]))}, {})


def check_table():
    issued = {(row[0], way): issue(row, way) for row in TABLE for way in row[4] if row[2] not in OF_MASTERS}
    bystander = issue(TABLE[0], "bystander")
    assert until_ok(20, lambda: len(listed(cluster=DIR / "conf/master-3.json")) == len(listed()))
    LAB.run("lab", "fault", "kill", "master-3")
    LAB.leader_name(other_than="master-3")
    lasting, ended = open_streams(bystander, HOSTS[1]), []
    for way in WAYS:
        these = [issued.get((row[0], way)) or issue(row, way) for row in TABLE if way in row[4]]
        for finish in [check_pair(c, way) for c in these]:
            finish()
        ended += these
        wait_for_successors(ended)
    check("others.keep_their_streams", all(s.is_alive() for s in lasting))
    check_start(ended)
    return {c.name: c for c in ended}


def negate_signature(c):
    """The same certificate with another fingerprint, which its holder can make."""
    order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551

    def wrap(tag, content):
        size = len(content).to_bytes(2, "big")
        return bytes([tag]) + (size[1:] if len(content) < 128 else b"\x82" + size) + content

    text = re.search(r"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", c.pem.decode(), re.DOTALL)[0]
    der = ssl.PEM_cert_to_DER_cert(text)
    at = 8 + int.from_bytes(der[6:8], "big") + 12  # After the signed part and the name of the algorithm.
    r = der[at + 5:at + 7 + der[at + 6]]
    s = order - int.from_bytes(der[at + 7 + len(r):], "big")
    signature = wrap(0x30, r + wrap(2, s.to_bytes(s.bit_length() // 8 + 1, "big")))
    other = ssl.DER_cert_to_PEM_cert(wrap(0x30, der[4:at] + wrap(3, b"\0" + signature)))
    return Credential("negated", c.user, pem=c.pem.replace(text.encode(), other.encode()))


def status_of(c):
    return despite_resets(c.client(HOSTS[0]).request, "GET", DEFAULT).status


def check_what_stays_ended(ended):
    for name in "kubeconfig-id", "kubeconfig-user", "earlier-user":
        for way, cluster in ("on_a_master", DIR), ("by_request", DIR / "admin.conf"):
            successor = issue_user(f"{name}-{way}", cluster, user=name)
            check_equal(f"{name}.name_is_used_again_{way}", (status_of(ended[name]), status_of(successor)), (401, 200))
    unseen = sign_unrecorded("unseen")
    revoke("--user", "unseen")
    check_equal("unseen.ends_with_its_user", (status_of(unseen), status_of(issue_user("seen", user="unseen"))), (401, 200))
    check_equal("signature.another_one_is_refused_too", status_of(negate_signature(ended["kubeconfig-id"])), 401)
    for name in "join-id", "join-token-revoke":
        token_id, password = ended[name].token.split(".")
        create("/api/v1/namespaces/kube-system/secrets", f"bootstrap-token-{token_id}", type="bootstrap.kubernetes.io/token",
               stringData={"token-id": token_id, "token-secret": password, "usage-bootstrap-authentication": "true"})
        check_equal(f"{name}.secret_returns", status_of(ended[name]), 401)
    check_equal("node.masters_cannot_be_changed", [c.client(NODE, 10250).request("POST", "/masters?other=1").status
                                                   for c in (ended["admin-id"], take_admin_conf("present"))], [403, 400])


def check_commands():
    own = issue_user("own")
    [row] = listed("--user", "own")
    check_equal("list.names_the_issuer", (row["issuer"], row["lastUsed"]), ("system:local-socket", None))
    for name, words, status, text in (("needs_yes", [row["id"]], 2, "--yes"), ("dry_run", [row["id"], "--dry-run"], 0, row["id"][:12]),
                                      ("unknown_id", [row["id"], "0" * 12, "--yes"], 1, "no credential has the id"),
                                      ("short_id", [row["id"][:7], "--yes"], 2, "hexadecimal digits"), ("nothing", [], 2, "name an id"),
                                      ("other_file", ["--file", DIR / "cluster.json", "--yes"], 2, "has no certificate"),
                                      ("other_ca", ["--file", sign_unrecorded("other", "peer-ca").file, "--yes"], 1, "no CA or key"),
                                      ("node", ["--user", "system:node:agent-1", "--yes"], 2, "machines remove")):
        done = tripod("credentials", "revoke", *words)
        check(f"revoke.{name}", done.returncode == status and text in done.stdout + done.stderr and status_of(own) == 200, done)
    done = tripod("credentials", "revoke", "--file", DIR / "own.conf", "--yes", cluster=DIR / "own.conf")
    check("revoke.own", until_ok(10, lambda: status_of(own) == 401), done)
    check_equal("list.names_the_revoker", [(r["state"], r["revokedBy"]) for r in listed("--user", "own", "--all")], [("revoked", "own")])


kinds = re.search(r"enum Kind \{(.*?)\}", (pathlib.Path(__file__).parents[3] / "proto/tripod/credentials.proto").read_text(), re.DOTALL)[1]
check_equal("table.has_every_kind", {row[1] for row in TABLE}, set(re.findall(r"(\w+) = \d+;", kinds)))
issue_user("nobody")
for verb in ["list"], ["revoke", "--user", "nobody", "--yes"]:
    check(f"{verb[0]}.needs_an_administrator", "only administrators" in tripod("credentials", *verb, cluster=DIR / "nobody.conf").stderr)
create(f"{RBAC}/clusterrolebindings", "all", roleRef={"kind": "ClusterRole", "name": "cluster-admin"},
       subjects=[{"kind": "Group", "name": "system:authenticated"}])
check_what_stays_ended(check_table())
check_commands()
sys.exit(exit_status())
