# SPDX-License-Identifier: Apache-2.0
# For the tests of login: issuers and webhooks on loopback, tokens, and a client. Arguments: the cluster's directory, its master's address.
import base64
import hmac
import http.server
import json
import os
import ssl
import subprocess
import sys
import threading
import time
from pathlib import Path

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lib"))
import script  # noqa: E402

check, failures = script.check_equal, script.failures

DIR, MASTER = sys.argv[1:3]
URL = "https://127.0.0.1:9443"
os.chdir(DIR)
subprocess.run(f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=lab -addext subjectAltName=IP:127.0.0.1,IP:{MASTER} -keyout lab.key -out lab.crt".split(),
               check=True, capture_output=True)
CA = Path("lab.crt").read_text()
KEYS = {"rsa": rsa.generate_private_key(65537, 2048), "ES256": ec.generate_private_key(ec.SECP256R1()), "ES384": ec.generate_private_key(ec.SECP384R1()),
        "ES512": ec.generate_private_key(ec.SECP521R1()), "next": ec.generate_private_key(ec.SECP256R1())}
published = ["rsa", "ES256", "ES384", "ES512"]
down = set()  # Issuers that answer with an error.
received = []  # (path, body) of each POST.
release = threading.Event()  # Until then the token "slow" gets no answer.
flood_ends = threading.Event()  # The same for reviews with the word "flood".


def becomes(name, get, want):
    end = time.monotonic() + 60
    while (got := get()) != want and time.monotonic() < end:
        time.sleep(0.2)
    check(name, got, want)


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def jwk(name):
    numbers, bits = KEYS[name].public_key().public_numbers(), KEYS[name].key_size
    if name == "rsa":
        return {"kid": name, "kty": "RSA", "n": encode(numbers.n.to_bytes(256, "big")), "e": "AQAB"}
    return {"kid": name, "kty": "EC", "crv": f"P-{bits}", **{c: encode(getattr(numbers, c).to_bytes((bits + 7) // 8, "big")) for c in "xy"}}


def sign(alg, key, data):
    if alg in ("none", "HS256"):
        return b"" if alg == "none" else hmac.digest(jwk("rsa")["n"].encode(), data, "sha256")
    digest = getattr(hashes, "SHA" + alg[2:])()
    if alg[0] == "E":
        return b"".join(n.to_bytes((key.key_size + 7) // 8, "big") for n in utils.decode_dss_signature(key.sign(data, ec.ECDSA(digest))))
    return key.sign(data, padding.PKCS1v15() if alg[0] == "R" else padding.PSS(padding.MGF1(digest), digest.digest_size), digest)


def token(issuer="plain", alg="ES256", key=None, kid=None, **claims):
    """A claim with the value ... is left out."""
    key = key or (alg if alg in KEYS else "rsa")
    claims = {"iss": f"{URL}/{issuer}", "aud": "kube", "exp": int(time.time()) + 3600, "sub": "s1", "email": "a@x", "hd": "x", **claims}
    parts = ({"alg": alg, "kid": key if kid is None else kid}, {k: v for k, v in claims.items() if v is not ...})
    text = ".".join(encode(json.dumps(part).encode()) for part in parts)
    return f"{text}.{encode(sign(alg, KEYS[key], text.encode()))}"


def review_token(spec):
    name = spec["token"]
    if name == "slow":
        release.wait(120)
    return {"authenticated": name.startswith("hook-"), "user": {"username": name, "groups": ["hooked"], "extra": {"k": ["v"]}},
            "audiences": ["other"] if name == "hook-other" else None}


def review_access(spec):
    """The namespace says what to answer; None is a failure."""
    at = spec.get("resourceAttributes", {})
    if spec["user"] == "hook-boss":
        return {"allowed": True}
    if spec["user"] == "hook-v1":
        return {"allowed": at.get("version") == "v1"}
    return {"allow": {"allowed": True}, "deny": {"allowed": False, "denied": True, "reason": "not today"}, "both": {"allowed": True, "denied": True},
            "fail": None, "soft": None, "garbage": {"allowed": "yes"}}.get(at.get("namespace"), {"allowed": False})


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *args):
        pass

    def answer(self, works, body):
        data = json.dumps(body).encode()
        self.send_response(200 if works else 400)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        _, name, rest = self.path.split("/", 2)
        keys = {"keys": [jwk(k) for k in published], "padding": "x" * 300000 * (name == "huge")}
        self.answer(name not in down, keys if rest == "keys" else {"issuer": f"{URL}/{name.replace('liar', 'plain')}", "jwks_uri": f"{URL}/{name}/keys"})

    def do_POST(self):
        body, path = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), self.path.split("?")[0]
        if not self.connection.getpeercert() or self.headers["Authorization"] != "Bearer of-the-master":
            self.answer(False, {})
            return
        received.append((path, body))
        if "flood" in str(body):
            flood_ends.wait(120)
        status = {} if path == "/audit" else (review_token if path == "/token" else review_access)(body["spec"])
        self.answer(status is not None, {**body, "status": status})


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def handle_error(self, request, address):
        if not isinstance(sys.exc_info()[1], OSError):
            super().handle_error(request, address)


def serve():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("lab.crt", "lab.key")
    context.load_verify_locations("lab.crt")
    context.verify_mode = ssl.CERT_OPTIONAL
    server = Server(("127.0.0.1", 9443), Handler)
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def write(name, content):
    Path(name).write_text(content if isinstance(content, str) else json.dumps(content))
    return f"{DIR}/{name}"


def kubeconfig(path):
    user = {"token": "of-the-master", "client-certificate": "lab.crt", "client-key-data": base64.b64encode(Path("lab.key").read_bytes()).decode()}
    return write(f"{path}.conf", {"apiVersion": "v1", "kind": "Config", "current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
                                  "clusters": [{"name": "c", "cluster": {"server": f"{URL}/{path}", "certificate-authority": "lab.crt"}}],
                                  "users": [{"name": "u", "user": user}]})


def configuration(kind, **fields):
    return {"apiVersion": "apiserver.config.k8s.io/v1", "kind": f"{kind}Configuration", **fields}


def run(*words):
    return subprocess.run(["tripod", *words, "--cluster", DIR], capture_output=True, text=True, check=False)


def settings(*words):
    """Returns the error, or ""."""
    done = run("settings", *words)
    return "" if done.returncode == 0 else done.stderr or "failed"


def configure(name, content):
    if error := settings("set", name, write("setting", content)):
        sys.exit(f"FAIL set.{name}: {error}")


def kubectl(bearer, *words):
    done = subprocess.run(["kubectl", "--kubeconfig", os.devnull, "--insecure-skip-tls-verify", "-s", f"https://{MASTER}:6443", "--token", bearer, *words],
                          capture_output=True, text=True, check=False, timeout=120)
    return (done.stdout + done.stderr).strip()


class Api(script.Client):
    def __init__(self, host=MASTER, port=6443):
        super().__init__((host, port), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), timeout=90)
        self.tls.check_hostname = False
        self.tls.verify_mode = ssl.CERT_NONE

    def send(self, bearer, path, body=None, headers=()):
        login = {"Authorization": f"Bearer {bearer}"} if bearer else {}
        return self.begin("GET" if body is None else "POST", path, body, **(login | dict(headers)))

    def code(self, *args, **options):
        return self.send(*args, **options).getresponse().status

    def json(self, *args, **options):
        return json.load(self.send(*args, **options).getresponse())

    def who(self, bearer, **options):
        """The UserInfo without system:authenticated, or the status code."""
        answer = self.json(bearer, "/apis/authentication.k8s.io/v1/selfsubjectreviews", {}, **options)
        if answer["kind"] == "Status":
            return answer["code"]
        info = answer["status"]["userInfo"]
        info["groups"].remove("system:authenticated")
        return {k: v for k, v in info.items() if v}
