# SPDX-License-Identifier: Apache-2.0
"""Watches a story on both servers, and compares the events."""
import contextlib
import json

import trees
from aliases import Aliases, compact
from pair import Answer
from servers import Connection, Request

# All select the labels of the last object.
SELECTORS = ["", "", "a=b", "a", "!b", "a notin (a,c)"]
LAST = {"labels": {"a": "b"}, "annotations": {"end-of-story": "yes"}}


def read_lines(connection):
    rest = b""
    for chunk in connection.read_chunks():
        *lines, rest = (rest + chunk).split(b"\n")
        yield from lines


def read_events(pair, side, connection):
    events = []
    pair.aliases[side] = Aliases()
    for line in read_lines(connection):
        event = json.loads(line)
        content = pair.parse(side, 200, compact(event["object"]).encode()).content
        if trees.get(content, "metadata", "annotations", "end-of-story"):
            break
        # Whether a write changes only a time depends on the moment.
        if event["type"] != "MODIFIED" or content != trees.get(events, -1, "object"):
            events.append({"type": event["type"], "object": content})
    return Answer(200, {"types": [event["type"] for event in events], "objects": [event["object"] for event in events]}, [], "")


def run(story):
    pair, kind = story.pair, story.kind
    last = {**story.manifest, "metadata": {"name": story.name, **LAST}}
    watched = story.chance.choice(story.catalog.versions_of(kind))
    query = {"watch": "true", "fieldSelector": f"metadata.name={story.name}", "labelSelector": story.chance.choice(SELECTORS)}
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(contextlib.closing(Connection(server.port, server.tls))) for server in pair.servers]
        for server, connection in zip(pair.servers, connections):
            server.send(Request("GET", watched.collection, query={"fieldSelector": query["fieldSelector"]}))
            revision = json.loads(server.receive()[1])["metadata"]["resourceVersion"]
            connection.send(Request("GET", watched.collection, query={**query, "resourceVersion": revision}))
            assert connection.read_head()[0] == 200
        story.run()
        pair.remove(story.path)
        # The event of one more object shows that all others have arrived.
        pair.aliases = [Aliases(), Aliases()]
        if pair.ask(Request("POST", kind.collection, last)).is_success:
            ours, theirs = (read_events(pair, side, connection) for side, connection in enumerate(connections))
            pair.counts.update({"watches": 1, "events": len(theirs.content["types"])})
            pair.compare(Request("GET", watched.collection, query=query), ours, theirs)
