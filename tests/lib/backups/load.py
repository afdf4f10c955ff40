# SPDX-License-Identifier: Apache-2.0
"""ConfigMaps for tests/e2e/long/backups.

load.py write HOST PKI      ten a second; prints name, start and end of each acknowledged one
load.py fill SOCKET COUNT   of 1 KiB each, half of it random digits
"""

import http.client
import json
import os
import socket
import ssl
import sys
import time

PATH = "/api/v1/namespaces/default/configmaps"
HEADERS = {"Content-Type": "application/json"}
WRITES_MAX = 10000
CONNECTIONS = 50


def write(host: str, pki: str) -> None:
    context = ssl.create_default_context(cafile=f"{pki}/ca.crt")
    context.load_cert_chain(f"{pki}/admin.crt", f"{pki}/admin.key")
    connection = http.client.HTTPSConnection(host, 6443, context=context, timeout=2)
    for number in range(WRITES_MAX):
        name, begun = f"w-{number}", time.time()
        try:
            connection.request("POST", PATH, json.dumps({"metadata": {"name": name}}), HEADERS)
            response = connection.getresponse()
            response.read()
            if response.status == http.HTTPStatus.CREATED:
                print(name, begun, time.time(), flush=True)
        except (OSError, http.client.HTTPException):
            connection.close()
        time.sleep(0.1)


def fill(path: str, count: int) -> None:
    connections = [http.client.HTTPConnection("localhost") for _ in range(CONNECTIONS)]
    for connection in connections:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(path)
    for _ in range(count // CONNECTIONS):
        for connection in connections:
            digits = os.urandom(256).hex()
            body = {"metadata": {"name": digits[:24]}, "data": {"a": digits, "b": "text" * 128}}
            connection.request("POST", PATH, json.dumps(body), HEADERS)
        for connection in connections:
            response = connection.getresponse()
            answer = response.read()
            if response.status != http.HTTPStatus.CREATED:
                sys.exit(answer.decode())


if sys.argv[1] == "write":
    write(sys.argv[2], sys.argv[3])
else:
    fill(sys.argv[2], int(sys.argv[3]))
