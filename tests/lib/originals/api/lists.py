# SPDX-License-Identifier: Apache-2.0
"""A story of several objects: lists with selectors and pages, and deletions of a collection."""
import dataclasses

import trees
import wire
from servers import JSON, Request

OBJECTS = 5
QUERIES = 8
LABELS = {"a": ["b", "c", ""], "n": ["1", "20"], "a.test/b": ["c"]}
LABEL_TERMS = ["a", "!a", "a=b", "a==c", "a!=b", "a=", "a!=", "a in (b,c)", "a notin (b)", "a in (b,)", "a in ()", " a = b ", "n>1", "n<20",
               "a>1", "n>a", "a.test/b=c", "a=b=c", "a in b", "!a=b", "-a", "in in (in)", ""]
FIELDS = {
    "Pod": "spec.nodeName spec.restartPolicy spec.schedulerName spec.serviceAccountName spec.hostNetwork status.phase status.podIP "
           "status.nominatedNodeName",
    "Event": "involvedObject.kind involvedObject.name regarding.kind regarding.name reason source type reportingComponent reportingController",
    "Service": "spec.type", "Secret": "type", "Node": "spec.unschedulable", "Namespace": "status.phase", "Job": "status.successful",
    "ReplicaSet": "status.replicas", "ReplicationController": "status.replicas", "CertificateSigningRequest": "spec.signerName",
    "ResourceSlice": "spec.nodeName spec.driver", "Thing": "spec.mode spec.size",
}
ENCODINGS = [JSON, JSON, f"{wire.MEDIA},{JSON}", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"]


def names_of(story):
    return [f"{story.name}-{number}" for number in range(OBJECTS)]


def choose_selectors(story, objects):
    chance = story.chance
    query = {"labelSelector": ",".join([f"story={story.name}", *chance.sample(LABEL_TERMS, chance.choice((0, 1, 1, 2)))])}
    if story.happens(0.5):
        field = chance.choice(["metadata.name", "metadata.namespace", "spec.a", *FIELDS.get(story.kind.name, "").split() * 2])
        value = trees.get(chance.choice(objects), *field.split("."))
        if not isinstance(value, (str, int)):
            value = chance.choice(("", "0", "false"))
        query["fieldSelector"] = field + chance.choice(("=", "==", "!=")) + str(value).replace("True", "true")
    return query


def read_pages(pair, side, request):
    """All pages as one answer. A server may end a page early, or add an empty one, so only their limit is checked."""
    pair.send(side, request)
    page = pair.receive(side)
    if not page.is_success:
        return page
    items = page.content["items"] = page.content.get("items") or []
    page.owners = page.owners[:len(items)]
    assert len(items) <= request.query["limit"], (side, request)
    if token := page.content.pop("metadata").get("continue"):
        rest = read_pages(pair, side, dataclasses.replace(request, query={**request.query, "continue": token}))
        if not rest.is_success:
            return rest
        items += rest.content["items"]
        page.owners += rest.owners
    return page


def read_count(pair, side, request):
    """Whether a first page of one object tells the number of the others. The servers have other objects besides the story's."""
    pair.send(side, request)
    first = pair.receive(side)
    rest = {"items": []}
    if token := first.content["metadata"].get("continue"):
        pair.send(side, dataclasses.replace(request, query={"continue": token}))
        rest = pair.receive(side).content
    content = {"miscounted": first.content["metadata"].get("remainingItemCount", 0) - len(rest.get("items") or ())}
    return dataclasses.replace(first, content=content, owners=[])


def run(story):
    chance, pair, objects = story.chance, story.pair, []
    for name in chance.sample(names_of(story), OBJECTS):
        content, _ = story.change(story.manifest)
        labels = {key: chance.choice(values) for key, values in LABELS.items() if story.happens(0.6)}
        content["metadata"].update(name=name, labels={"story": story.name, **labels})
        objects.append(pair.ask(Request("POST", story.kind.collection, content, story.encoding())).content)
    request = Request("GET", story.kind.collection, query={"limit": 1}, accept=chance.choice(ENCODINGS))  # Selectors hide the count.
    pair.requests.append(request)
    pair.compare(request, read_count(pair, 0, request), read_count(pair, 1, request))
    for _ in range(QUERIES):
        pair.kind = chance.choice(story.catalog.versions_of(story.kind))
        query = choose_selectors(story, objects)
        if story.happens(0.15):
            pair.ask(Request("DELETE", story.kind.collection, query=query))
            continue
        request = Request("GET", story.kind.collection, query={**query, "limit": chance.choice((1, 2, 3, 500))}, accept=chance.choice(ENCODINGS))
        pair.requests.append(request)
        pair.counts["lists"] += 1
        pair.compare(request, read_pages(pair, 0, request), read_pages(pair, 1, request))
