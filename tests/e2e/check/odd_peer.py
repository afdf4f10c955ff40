# SPDX-License-Identifier: Apache-2.0
"""Servers that give odd answers, in an order and with details that follow from a seed.

A test writes only the correct answer. A peer has a shuffled deck of oddities and applies one to each
answer. When the deck is used up, its answers are correct. odd_http.py and odd_grpc.py have the
oddities of their protocols; CONTENT is a well-formed answer with distorted fields.
"""
import contextlib
import copy
import os
import random
import socket
import struct
import threading
import time

SEED = int(os.environ.get("SEED", "1").split()[0])  # The generator of odd objects takes several.
IS_LONG = os.environ.get("ODDITIES") == "all"
SILENCE_S = 1.3  # Longer than the timeouts that the tests can configure.
CONTENT = "content"
REFUSAL = "reset before the request"
NUMBERS = [0, 1, -1, 2, 255, 65536, 2**31 - 1, -2**31, 2**32, 2**63 - 1, -2**63]
# None of them is a path or an address, so a daemon that believes them reaches nothing.
TEXTS = ["", " ", "0", "-1", "9" * 30, "%s%n", "a\0b", "a\r\nb: c", '"\\', "\udcff\udcfe", "ä" * 200, "x" * 5000]


def to_bytes(text):
    return text if isinstance(text, bytes) else text.encode(errors="surrogateescape")


def list_places(tree):
    for key in list(tree) if isinstance(tree, dict) else range(len(tree)):
        yield tree, key
        if isinstance(tree[key], (dict, list)):
            yield from list_places(tree[key])


def distort(rng, value):
    """A copy in which a few members are missing, empty, repeated, extreme or of another type."""
    top = [copy.deepcopy(value)]
    for _ in range(rng.choice([1, 1, 2, 4])):
        parent, key = rng.choice(list(list_places(top)))
        old, chance = parent[key], rng.random()
        if chance < 0.25 and parent is not top:
            del parent[key]
        elif chance < 0.4 and parent is not top:
            parent[key] = rng.choice([None, True, 7, "a", [], {}, [None], [old, old]])
        elif isinstance(old, dict):
            parent[key] = {} if parent is top else rng.choice([{}, list(old.values())])
        elif isinstance(old, list):
            parent[key] = rng.choice([old[:2] * rng.choice([0, 2, 20]), dict(enumerate(old, 1))])
        elif isinstance(old, bytes):
            at = rng.randrange(len(old) + 1)
            parent[key] = rng.choice([old[:at], old[:at] + rng.randbytes(1) + old[at + 1:], old + old[at:]])
        else:
            parent[key] = rng.choice(TEXTS if isinstance(old, str) else NUMBERS)
    return top[0]


# A script is a list of bytes to send and of these steps.

def pause(connection):
    time.sleep(0.01)


def stay_silent(connection):
    time.sleep(SILENCE_S)


def close(connection):
    raise ConnectionAbortedError


def reset(connection):
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    close(connection)


def play(connection, script):
    for step in script:
        if callable(step):
            step(connection)
        else:
            connection.sendall(step)


def break_stream(rng, head, rest):
    """The oddities of every protocol on a stream, as scripts by their names."""
    whole = head + rest
    at = rng.randrange(len(whole))
    scripts = {"pieces": [whole[:at], pause, whole[at:-1], pause, whole[-1:]], "twice": [whole + whole, close],
               "late": [stay_silent, whole], "stalls": [whole[:at], stay_silent, close],
               "noise": [whole[:at] + rng.randbytes(40), pause, close]}
    for name, sent in [("nothing", b""), ("a part", whole[:at]), ("the header", head), ("all", whole)]:
        scripts[f"end after {name}"] = [sent, close]
        scripts[f"reset after {name}"] = [sent, pause, reset]
    return scripts


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Peer:
    """A subclass has the list `oddities`, and `serve` for one connection."""

    def __init__(self, name, answer):
        self.name, self.answer = name, answer
        self.rng = random.Random(f"{SEED} {name}")
        self.lock = threading.Lock()
        self.deck, self.share = [], 1

    def deal(self, contents=12, most=None, share=1):
        """Only `share` of the answers are odd, so that a client gets to the later steps of its work.

        `most` limits the oddities for a client that is slow or expensive, except in a long run.
        """
        if IS_LONG:
            most, contents = None, 2 * contents
        deck = self.rng.sample(self.oddities, most or len(self.oddities)) + [CONTENT] * contents
        self.rng.shuffle(deck)
        self.share, self.deck = share, [(oddity, self.rng.random()) for oddity in deck]

    def draw(self, subject, is_connection=False, is_exempt=False):
        """The next oddity or None, and the source of its details."""
        with self.lock:
            if is_exempt or not self.deck or (is_connection and self.deck[-1][0] != REFUSAL) or self.rng.random() >= self.share:
                return None, random.Random(0)
            oddity, seed = self.deck.pop()
        print(f"{self.name}: {oddity}: {subject[:100]}\n", end="", flush=True)
        if oddity == REFUSAL and not is_connection:
            oddity = "reset after nothing"
        return oddity, random.Random(seed)

    def listen(self, address=("127.0.0.1", 0)):
        """A text is the path of a Unix socket."""
        listener = socket.create_server(address, family=socket.AF_UNIX if isinstance(address, str) else socket.AF_INET)
        self.address = listener.getsockname()
        in_background(self.accept, listener)
        return self

    def accept(self, listener):
        while True:
            in_background(self.handle, listener.accept()[0])

    def handle(self, connection):
        with contextlib.suppress(OSError), connection:
            if connection.family == socket.AF_INET:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self.draw("a connection", is_connection=True)[0]:
                reset(connection)
            self.serve(connection)
