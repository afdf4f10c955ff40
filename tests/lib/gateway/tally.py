#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""tally.py NAME=URL...: gets each URL every 20 ms until SIGTERM, also while earlier requests wait.

Clients wait 2 s, or TIMEOUT, and repeat nothing. A name that ends in "kept" reuses connections. Prints a line for each
name at the end: its requests, the failed ones, the seconds of the slowest, and the kinds of failures.
"""
import asyncio
import collections
import os
import signal
import sys
import time
from urllib.parse import urlsplit

TIMEOUT, PAUSE = float(os.environ.get("TIMEOUT", "2")), float(os.environ.get("PAUSE", "0.02"))


class Target:
    def __init__(self, argument):
        self.name, _, url = argument.partition("=")
        self.url = urlsplit(url)
        self.idle, self.times, self.failures = [], [], collections.Counter()

    async def exchange(self):
        reader, writer = self.idle.pop() if self.idle else await asyncio.open_connection(self.url.hostname, self.url.port or 80)
        try:
            writer.write(f"GET {self.url.path or '/'} HTTP/1.1\r\nHost: {self.name}\r\n\r\n".encode())
            head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
            await reader.readexactly(int(head.partition("content-length:")[2].split()[0]))
            if head.split()[1] != "200":
                raise ValueError(head.split()[1])
            if self.name.endswith("kept") and "connection: close" not in head:
                self.idle.append((reader, writer))
                writer = None
        finally:
            if writer:
                writer.close()

    async def request(self):
        began = time.monotonic()
        try:
            await asyncio.wait_for(self.exchange(), TIMEOUT)
        except (OSError, EOFError, ValueError, IndexError, asyncio.TimeoutError) as error:
            self.failures[str(error) if isinstance(error, ValueError) else type(error).__name__] += 1
        self.times.append(time.monotonic() - began)


async def main():
    targets, running, stopping = [Target(argument) for argument in sys.argv[1:]], set(), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopping.set)
    print("running", flush=True)
    while not stopping.is_set():
        for target in targets:
            task = asyncio.create_task(target.request())
            running.add(task)
            task.add_done_callback(running.discard)
        await asyncio.sleep(PAUSE)
    await asyncio.gather(*running)
    for t in targets:
        print(t.name, len(t.times), sum(t.failures.values()), f"{max(t.times):.2f}", dict(t.failures))


asyncio.run(main())
