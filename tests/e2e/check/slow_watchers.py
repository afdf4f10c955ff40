# SPDX-License-Identifier: Apache-2.0
"""The checks of tests/e2e/long/slow-watchers."""
import gzip
import http.client
import sys
from concurrent.futures import ThreadPoolExecutor

from script import Api, checker, exit_status

MAPS = "/api/v1/namespaces/default/configmaps"
COUNT = 40
api = Api(sys.argv[1])
check = checker("slow_watchers")


def watch(seconds, coding):
    connection = http.client.HTTPSConnection(api.host, 6443, context=api.tls, timeout=120)
    connection.request("GET", f"{MAPS}?watch=1&labelSelector=large&allowWatchBookmarks=true&timeoutSeconds={seconds}", headers={"Accept-Encoding": coding})
    return connection.getresponse()


def count_events(response):
    body = response.read()
    return (gzip.decompress(body) if response.headers["Content-Encoding"] else body).count(b'{"type":"ADDED"')


# The watch that a change reaches first encodes the event, and the others share it.
codings = ("identity", "gzip")
stalled = [watch(15, coding) for coding in codings]
reader = watch(20, "gzip")
stalled += [watch(15, coding) for coding in codings]
with ThreadPoolExecutor() as pool:
    read = pool.submit(count_events, reader)
    for i in range(COUNT):
        assert api.request("POST", MAPS, {"metadata": {"name": f"m{i}", "labels": {"large": ""}}, "data": {"a": "x" * 500000}}).status == 201
check("reader_gets_all", read.result() == COUNT, read.result())
counts = [count_events(response) for response in stalled]
check("nothing_is_queued_behind_a_full_socket", max(counts) < COUNT, counts)
check("large_list_is_complete", count_events(watch(10, "gzip")) == COUNT)
sys.exit(exit_status())
