# SPDX-License-Identifier: Apache-2.0
"""A KMS v2 plugin on DIR/socket.

    kms_plugin.py DIR

DIR/key names its key, and DIR/KEY/ has what that has encrypted. While DIR/hang exists, no call ends.
Messages are built from Kubernetes' field numbers; all their fields are shorter than 128 bytes.
"""
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

DIR = Path(sys.argv[1])


def pack(*fields):
    return b"".join(bytes([number << 3 | 2, len(data)]) + data for number, data in enumerate(fields, 1))


def unpack(message):
    return {message[0] >> 3: message[2:2 + message[1]]} | unpack(message[2 + message[1]:]) if message else {}


ANNOTATION = pack(b"zone.kms.test", b"north")


def status(request, key):
    return pack(b"v2", b"ok", key.encode())


def encrypt(request, key):
    handle = uuid.uuid4().hex
    (DIR / key).mkdir(exist_ok=True)
    (DIR / key / handle).write_bytes(request[1])
    return pack(handle.encode(), key.encode(), ANNOTATION)


def decrypt(request, key):
    assert request[2] and request[4] == ANNOTATION
    return pack((DIR / request[3].decode() / request[1].decode()).read_bytes())


def handler(method):
    def call(request, context):
        while (DIR / "hang").exists() and context.is_active():
            time.sleep(0.1)
        return method(unpack(request), (DIR / "key").read_text().strip())
    return grpc.unary_unary_rpc_method_handler(call)


server = grpc.server(ThreadPoolExecutor(8))
methods = {m.__name__.title(): handler(m) for m in (status, encrypt, decrypt)}
server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("v2.KeyManagementService", methods)])
server.add_insecure_port(f"unix:{DIR}/socket")
server.start()
(DIR / "socket").chmod(0o666)
server.wait_for_termination()
