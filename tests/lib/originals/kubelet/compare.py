# SPDX-License-Identifier: Apache-2.0
"""Plays stories of generated pods on both nodes of `cluster`, and reports where they differ."""
import argparse
import collections
import concurrent.futures
import json
import random
import sys

import settings
import twin
from nodes import AGENT, KUBELET, RUNTIMES
from pair import Pair, Stuck
from script import check, exit_status, must, until_ok
from stories import STORIES
from twin import api


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 6))
    parser.add_argument("--pods", type=int, default=400, help="for each node")
    parser.add_argument("--only", nargs="+", help="of these pods only some, by number or story")
    parser.add_argument("--at-once", type=int, default=24)
    parser.add_argument("--slowness", type=int, default=1, help="stretches time limits")
    parser.add_argument("--verbose", action="store_true", help="prints the spec and all events of pods that differ")
    return parser.parse_args()


def is_ready(node):
    answer = api.request("GET", f"/api/v1/nodes/{node}")
    conditions = answer.json()["status"].get("conditions", []) if answer.status == 200 else []
    has_account = api.request("GET", f"/api/v1/namespaces/{node}/serviceaccounts/default").status == 200
    return has_account and any(c["type"] == "Ready" and c["status"] == "True" for c in conditions)


def prepare_cluster(slowness):
    for name in RUNTIMES:
        must(api.request("POST", "/apis/node.k8s.io/v1/runtimeclasses", {"metadata": {"name": name}, "handler": name}))
    for number, node in enumerate((KUBELET, AGENT), 1):
        must(api.request("POST", "/api/v1/namespaces", {"metadata": {"name": node}}))
        for resource, item in settings.namespace_objects(f"10.96.{number}.1"):
            must(api.request("POST", f"/api/v1/namespaces/{node}/{resource}", item))
        check(f"{node}.is_ready", until_ok(15 * slowness, lambda: is_ready(node)))


def plan(options):
    """Yields number, story and variant. All variants of a story have their turn before one is repeated."""
    rng = random.Random(options.seed)
    turns, variants = [], collections.defaultdict(list)
    for number in range(options.pods):
        if not turns:
            turns = [story for story in STORIES for _ in range(story.weight)]
            rng.shuffle(turns)
        story = turns.pop()
        if not variants[story.name]:
            variants[story.name] = rng.sample(story.variants, len(story.variants))
        variant = variants[story.name].pop()
        if not options.only or {str(number), story.name} & set(options.only):
            yield number, story, variant


def describe(pair, problem, verbose):
    lines = [f"  {pair.name} ({pair.variant}, {pair.runtime}) {problem}"]
    for fact, d in sorted(pair.unexplained.items()):
        lines.append(f"    {d.stage} | {fact} | kubelet {d.kubelet!r:.400} | agent {d.agent!r:.400}")
    if verbose:
        lines.append(f"      {json.dumps(pair.spec)}")
    for one in pair.twins:
        events = [event for event in one.events if verbose or event["type"] == "Warning"]
        lines += dict.fromkeys(f"      {one.node} {event['reason']}: {event['message']!r:.400}" for event in events)
    return "\n".join(lines)


def play(options, number, story, variant):
    rng = random.Random(f"{options.seed} {number}")
    runtime = "runc" if rng.random() < 0.25 else "crun"  # runc takes much more time.
    pair = Pair(f"{story.name}-{number}", runtime, options.slowness)
    pair.variant = variant
    problem = ""
    try:
        story.play(pair, rng)
        pair.finish()
    except (Stuck, AssertionError) as error:
        problem = repr(error)
    finally:
        pair.close()
    differs = bool(problem or pair.unexplained)
    if differs:
        print(describe(pair, problem, options.verbose), flush=True)
    return story.name, pair, differs


def summarize(results):
    pairs = [pair for _, pair, _ in results]
    runtimes = collections.Counter(pair.runtime for pair in pairs)
    print(f"  {len(pairs)} pods on each node {dict(runtimes)}, {sum(pair.fact_count for pair in pairs)} facts")
    for reason, count in collections.Counter(reason for pair in pairs for reason in pair.reasons).most_common():
        print(f"  accepted in {count} pods: {reason}")
    check("pods.have_run", pairs)
    for name in sorted({story for story, _, _ in results}):
        differing = [pair.name for story, pair, differs in results if story == name and differs]
        check(f"{name}.is_alike", not differing, " ".join(differing))


def main():
    options = parse_options()
    print(f"  --seed {options.seed} --pods {options.pods}", flush=True)
    prepare_cluster(options.slowness)
    if exit_status() == 0:
        twin.start_watches()
        with concurrent.futures.ThreadPoolExecutor(options.at_once) as pool:
            summarize(list(pool.map(lambda turn: play(options, *turn), plan(options))))
    return exit_status()


if __name__ == "__main__":
    sys.exit(main())
