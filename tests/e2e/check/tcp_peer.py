# SPDX-License-Identifier: Apache-2.0
"""Servers and clients of TCP for tests of failed machines.

tcp_peer.py serve PORT                  answers each byte with that byte
tcp_peer.py wait ADDRESS PORT [COUNT]   prints "open", sends nothing more, and prints how it ended
tcp_peer.py talk ADDRESS PORT SECONDS   uses a connection now and then; prints how it ended
tcp_peer.py connect ADDRESS PORT COUNT  opens connections at once; prints the most repeated SYNs
"""

import concurrent.futures
import random
import socket
import socketserver
import struct
import sys
import time

TOTAL_RETRANSMISSIONS = 100  # The offset in struct tcp_info.


class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        try:
            while byte := self.request.recv(1):
                self.request.sendall(byte)
        except OSError:
            pass


class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 1024


def serve(port):
    Server(("::", int(port)), Echo).serve_forever()


def wait(address, port, count="1"):
    connections = [socket.create_connection((address, port)) for _ in range(int(count))]
    print("open", flush=True)
    ends = set()
    for connection in connections:
        try:
            ends.add("data" if connection.recv(1) else "closed")
        except ConnectionResetError:
            ends.add("reset")
    print(*sorted(ends))


def talk(address, port, seconds):
    connection = socket.create_connection((address, port), 30)
    end = time.monotonic() + float(seconds)
    while time.monotonic() < end:
        connection.sendall(b"?")
        if connection.recv(1) != b"?":
            sys.exit("closed")
        time.sleep(random.choice([0, 0.05, 0.2, 0.5]))
    print("intact")


def count_repeated_syns(target):
    with socket.create_connection(target, 5) as connection:
        info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104)
        return struct.unpack_from("I", info, TOTAL_RETRANSMISSIONS)[0]


def connect(address, port, count):
    with concurrent.futures.ThreadPoolExecutor(int(count)) as pool:
        print(max(pool.map(count_repeated_syns, [(address, port)] * int(count))))


if __name__ == "__main__":
    {"serve": serve, "wait": wait, "talk": talk, "connect": connect}[sys.argv[1]](*sys.argv[2:])
