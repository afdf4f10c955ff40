# SPDX-License-Identifier: Apache-2.0
"""Runs stories on `tripod dev` and on kube-apiserver, and reports their differences. See tests/e2e/long/originals/api."""
import collections
import itertools
import json
import os
import random
import sys
import time

import accepted
import lists
import servers
import watches
from catalog import STANDING, Catalog
from pair import Difference, Pair
from script import check, exit_status
from story import Story

FAILING_LEVELS = ("acceptance", "object", "owners")  # Differences between refusals are only counted.
NAMED_BY_CONTENT = (*STANDING, "IPAddress")


def play(catalog, name):
    """Returns the pair with its counts, and the difference that has ended the story, if any."""
    chance = random.Random(name)
    example = catalog.choose(chance)
    pair = Pair(catalog.servers, catalog.kind_of(example))
    run = Story.run
    if example["kind"] not in NAMED_BY_CONTENT:
        example["metadata"]["name"] = f"s{name}"
        run = chance.choices((Story.run, watches.run, lists.run), (88, 7, 5))[0]
    story = Story(chance, catalog, pair, example)
    try:
        run(story)
        return pair, None
    except Difference as difference:
        return pair, difference
    finally:
        if example["kind"] not in STANDING:
            for made in lists.names_of(story) if run is lists.run else [story.name]:
                pair.remove(f"{pair.kind.collection}/{made}")


def record(log, name, level, difference, requests=()):
    row = {"story": name, "level": level, "kind": difference.kind.name, "places": difference.places, "tripod": difference.ours.message,
           "kubernetes": difference.theirs.message, "request": vars(difference.request), "before": difference.before,
           "answers": [difference.ours.content, difference.theirs.content],
           "owners": [difference.owners_before, difference.ours.owners, difference.theirs.owners],
           "requests": [vars(request) for request in requests]}
    print(json.dumps(row), file=log, flush=True)


def classify(catalog, name, difference):
    if reason := accepted.reason_for(difference):
        return f"accepted, {reason}"
    # kube-apiserver admits by caches that lag, and some of its results depend on the order of a map.
    _, again = play(catalog, name)
    if again is None or accepted.reason_for(again):
        return "not repeated"
    request = difference.request
    print(f"story {name}: {request.method} {request.path}: {difference.level} (place, Tripod, Kubernetes): {difference.places!s:.400} "
          f"{difference.ours.message:.300}{difference.theirs.message:.300}", flush=True)
    return difference.level


def main():
    seed, writes, chosen = os.environ["SEED"], int(os.environ["WRITES"]), os.environ.get("STORIES", "").split()
    end = time.monotonic() + int(os.environ["DURATION"])
    counts, stories = collections.Counter(), collections.defaultdict(list)
    with servers.start(os.environ["KUBECONFIG"]) as both, open(os.environ.get("DIFFERENCES", os.devnull), "w") as log:
        catalog = Catalog(both, os.environ.get("MANIFESTS"))
        for name in chosen or (f"{seed}-{number}" for number in itertools.count()):
            pair, difference = play(catalog, name)
            counts.update(pair.counts, stories=1)
            for refusal in pair.refusals:
                counts[f"refusals with other {refusal.level}"] += 1
                record(log, name, refusal.level, refusal)
            if difference:
                level = classify(catalog, name, difference)
                stories[level].append(name)
                record(log, name, level, difference, pair.requests)
            if counts["writes"] >= writes or time.monotonic() > end:
                break
    print(f"seed {seed}:", ", ".join(f"{count} {what}" for what, count in sorted(counts.items())))
    for level, names in sorted(stories.items()):
        print(f"{len(names):6} {level}")
    for level in FAILING_LEVELS:
        check(f"api.same_{level}", not stories[level], f"STORIES='{' '.join(stories[level])}'")
    if not chosen:
        check("api.many_writes_are_accepted", counts["accepted writes"] > counts["writes"] / 3, counts)
        check("api.few_differences_are_by_chance", len(stories["not repeated"]) <= 3 + counts["writes"] / 5000, stories["not repeated"])
    return exit_status()


if __name__ == "__main__":
    sys.exit(main())
