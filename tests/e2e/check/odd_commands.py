# SPDX-License-Identifier: Apache-2.0
"""Commands get the replies of a real master, with oddities, from a proxy that their configuration names."""
import json
import re
import socket
import ssl
import subprocess
import sys

import grpc
import odd_grpc
import odd_http
import odd_lab as lab
from odd_peer import Peer
from script import exit_status, until_ok

TLS = lab.server_tls(lab.issue_certificate("proxy", "/CN=proxy"))
TLS.set_alpn_protocols(["h2", "http/1.1"])
STORE_TLS = lab.server_tls(lab.issue_certificate("store-proxy", "/CN=proxy", "etcd-ca"))
STORE_TLS.set_alpn_protocols(["h2"])
API_PORT, STORE_PORT = 7443, 7379
NEW_ADDRESS = lab.ADMIN.host.rpartition(".")[0] + ".99"


def read_tree(value):
    """Without the type of a message, all bytes that can be a message are taken for one."""
    try:
        if isinstance(value, bytes) and odd_grpc.pack(fields := odd_grpc.unpack(value)) == value:
            return {number: [read_tree(item) for item in items] for number, items in fields.items()}
    except ValueError:
        pass
    return value


def forward_call(path, request):
    to = store_channel if path.startswith("/etcdserverpb.") else join_channel if path.startswith("/tripod.v1.Join/") else channel
    try:
        return odd_grpc.Reply([read_tree(message) for message in to.unary_stream(path)(request, timeout=lab.REQUEST_S)])
    except grpc.RpcError as error:
        return odd_grpc.Reply([], error.code().value[0])


def forward_request(request):
    status, body = lab.send(request.method, request.target, json.loads(request.body or "null"))
    return odd_http.Reply(json.loads(body) if body.startswith(b"{") else body, status)


class Proxy(Peer):
    def serve(self, connection):
        if connection.family == socket.AF_UNIX:
            (GRPC if connection.recv(3, socket.MSG_PEEK) == b"PRI" else REST).serve(connection)
            return
        tls = STORE_TLS if connection.getsockname()[1] == STORE_PORT else TLS
        with tls.wrap_socket(connection, server_side=True) as client:
            (GRPC if client.selected_alpn_protocol() == "h2" else REST).serve(client)


def exercise(peer, *commands, share=1):
    for command in commands:
        def works(words=command):
            return lab.run_command(*words.split(), cluster=("--cluster", CONFIG)).returncode == 0

        assert until_ok(2, works), command
        lab.exercise(peer, works, contents=20, most=4, share=share)


def join():
    """A file in place of the directory for pid files ends the command before it starts a daemon."""
    machine = lab.DIR / lab.new_name()
    machine.mkdir()
    (machine / "run").touch()
    done = lab.run_command("join", f"{lab.ADMIN.host}:{API_PORT}", "--token", TOKEN, "--name", "new", "--address", NEW_ADDRESS,
                           "--ignore-checks", cluster=("--config-dir", machine / "etc", "--data-dir", machine))
    is_admitted = "admitted this machine" in done.stderr
    if is_admitted:  # A second call would not replace these files.
        for name in "ca", "new":
            ssl.create_default_context(cafile=machine / f"etc/agent/{name}.crt")
    return is_admitted


def open_channel(port, *files, token=None):
    credentials = grpc.ssl_channel_credentials(*((lab.DIR / "pki" / file).read_bytes() for file in files))
    if token:
        credentials = grpc.composite_channel_credentials(credentials, grpc.access_token_call_credentials(token))
    return grpc.secure_channel(f"{lab.ADMIN.host}:{port}", credentials)


def commands():
    changed = lab.create(f"{lab.CORE}/configmaps", "a", data={"a": "1"})
    lab.call("PATCH", changed, {"data": {"a": "2"}})
    exercise(GRPC, "status", "status -o json", "get services", "get configmap a -o yaml", "history configmap a", "undo configmap a --dry-run")
    exercise(REST, "settings list", "encryption status", "backup configure")
    exercise(GRPC, f"cluster export {lab.DIR}/exported", share=0.5)
    subprocess.run(["ip", "address", "add", NEW_ADDRESS, "dev", "eth0"], check=True)
    assert until_ok(2, join)
    lab.exercise(GRPC, join, contents=20, most=4, share=0.5)


GRPC, REST = odd_grpc.GrpcPeer("master", forward_call), odd_http.HttpPeer("master", forward_request)
for address in f"{lab.DIR}/api.sock", (lab.ADMIN.host, API_PORT), (lab.ADMIN.host, STORE_PORT):
    Proxy("proxy", None).listen(address)
CONFIG = lab.write_file({**json.loads((lab.DIR / "conf/master-1.json").read_text()), "dir": str(lab.DIR), "apiPort": API_PORT, "etcdPort": STORE_PORT})
TOKEN = re.search(r"--token (\S+)", lab.run_command("token", "create", "--role", "master").stdout)[1]
store_channel = open_channel(2379, "etcd-ca.crt", "etcd-client.key", "etcd-client.crt")
join_channel = open_channel(6443, "ca.crt", token=TOKEN.split(":")[0])
with grpc.insecure_channel(f"unix:{lab.SOCKET}") as channel:
    lab.run_cases(commands)
sys.exit(exit_status())
