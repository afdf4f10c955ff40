#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""steady.py DIR TAG ADDRESS[=NODE]...: the clients of application.sh, which repeat no POST and no query.

A round for a node sends POSTs with and without the password, and asks the DNS and the health ports. An address
without a node is that of the load balancer.
The files in DIR: `rounds` gets a line for each round, `sent` the id of each POST, `failures` the rest.
"""
import base64
import ctypes
import http.client
import os
import signal
import socket
import ssl
import struct
import sys
import threading
import uuid
from pathlib import Path

DIRECTORY, TAG = Path(sys.argv[1]), sys.argv[2]
TIMEOUT, PAUSE = 60, float(os.environ.get("PAUSE", "0.2"))
DNS, HEALTH_PORT = ("10.96.0.10", 53), 32000
QUERY = b"id\1\0\0\1\0\0\0\0\0\0\x0akubernetes\7default\3svc\7cluster\5local\0\0\1\0\1"
context = ssl.create_default_context(cafile=DIRECTORY / "tls.crt")
stopping = threading.Event()


def record(name, line):
    with open(DIRECTORY / name, "a") as file:
        file.write(line + "\n")


def post(address, password, status):
    key = uuid.uuid4().hex
    if status == 200:
        record("sent", key)
    headers = {"Authorization": b"Basic " + base64.b64encode(b"ann:" + password)} if password else {}
    client = http.client.HTTPConnection("shop.example")
    client.sock = context.wrap_socket(socket.create_connection((address, 443), TIMEOUT), server_hostname="shop.example")
    client.request("POST", "/cgi-bin/order?" + key, headers=headers)
    response = client.getresponse()
    body = response.read()
    client.close()
    assert response.status == status and (status != 200 or body == b"resolved\n"), (response.status, body[:80])


def get(address, port, path):
    client = http.client.HTTPConnection(address, port, TIMEOUT)
    client.request("GET", path)
    status = client.getresponse().status
    client.close()
    assert status == 200, status


def check_health(*target):
    """A server that is being replaced closes connections without a request. Load balancers try again too."""
    try:
        get(*target)
    except (ConnectionResetError, BrokenPipeError):
        get(*target)


def look_up(kind):
    with socket.socket(type=kind) as s:
        s.settimeout(TIMEOUT)
        s.connect(DNS)
        s.send(QUERY if kind == socket.SOCK_DGRAM else struct.pack("!H", len(QUERY)) + QUERY)
        answer = s.recv(512)
        assert answer.endswith(socket.inet_aton("10.96.0.1")), answer


def run(target):
    address, _, node = target.partition("=")
    steps = [(get, address, 8080, "/")]
    if node:
        assert ctypes.CDLL(None).setns(os.open(f"/run/netns/{TAG}-{node}", os.O_RDONLY), 0) == 0
        steps = [(post, address, b"secret", 200), (post, address, b"wrong", 401), (post, address, None, 401),
                 (look_up, socket.SOCK_DGRAM), (look_up, socket.SOCK_STREAM),
                 (check_health, address, 10256, "/healthz"), (check_health, address, HEALTH_PORT, "/")]
    while not stopping.is_set():
        for step, *arguments in steps:
            try:
                step(*arguments)
            except (AssertionError, OSError, http.client.HTTPException) as error:
                record("failures", f"{target}: {step.__name__}{arguments}: {error!r}")
        record("rounds", target)
        stopping.wait(PAUSE)


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
for argument in sys.argv[3:]:
    threading.Thread(target=run, args=[argument]).start()
signal.sigwait([signal.SIGTERM])
stopping.set()
