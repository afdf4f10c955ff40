# SPDX-License-Identifier: Apache-2.0
"""Plays seeded stories in Tripod and in Kubernetes, and reports those that lead to different objects."""
import argparse
import collections
import concurrent.futures
import enum
import os
import pathlib
import random
import ssl
import sys
import threading

from cluster import Cluster
from observers import BudgetStory, ServiceStory
from pair import AcceptedDisagreement, Disagreement, Pair
from script import Client, check, exit_status
from workloads import DaemonRolloutStory, DaemonSetStory, DeploymentStory, JobStory, StatefulSetStory

SUBJECTS = {"deployment": DeploymentStory, "stateful_set": StatefulSetStory, "daemon_set": DaemonSetStory,
            "daemon_rollout": DaemonRolloutStory, "job": JobStory, "budget": BudgetStory, "service": ServiceStory}
MANY_STORIES = 50  # Of fewer, most may end at an accepted difference by chance.


class Verdict(enum.Enum):
    SAME = "the same"
    SAME_WHEN_REPEATED = "the same when repeated"
    ACCEPTED = "ended by an accepted difference"
    DIFFERENT = "different"


Result = collections.namedtuple("Result", "story verdict agreements")


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stories", nargs="*", default=list(SUBJECTS), help="subjects such as job, or single stories such as job:17")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="of the first story of each subject")
    parser.add_argument("--count", type=int, default=20, help="stories for each subject")
    parser.add_argument("--steps", type=int, default=25, help="actions in a story")
    parser.add_argument("--attempts", type=int, default=3, help="how often a story must differ to fail")
    parser.add_argument("--parallel", type=int, default=28, help="stories at a time")
    return parser.parse_args()


def list_stories(options):
    single = [story for story in options.stories if story not in SUBJECTS]
    subjects = [story for story in options.stories if story in SUBJECTS]
    return single + [f"{subject}:{options.seed + number}" for number in range(options.count) for subject in subjects]


def connect():
    [socket] = pathlib.Path(os.environ["KUBECONFIG"]).parent.glob("*/api.sock")
    tls = ssl.create_default_context(cafile=os.environ["KUBERNETES_CA"])
    tripod = Cluster(Client(socket))
    # In Kubernetes, the controller that expects heartbeats is off.
    threading.Thread(target=tripod.keep_nodes_alive, daemon=True).start()
    return tripod, Cluster(Client(("127.0.0.1", 6443), tls, os.environ["KUBERNETES_TOKEN"]))


def play(clusters, story, options):
    """Controllers race with each other, also in Kubernetes. So a story that differs is repeated, more slowly."""
    subject = SUBJECTS[story.partition(":")[0]]
    for attempt in range(options.attempts):
        pair = Pair(*clusters, slowness=1 + attempt / 2)
        try:
            subject(pair, random.Random(story)).play(options.steps)
            return Result(story, Verdict.SAME_WHEN_REPEATED if attempt else Verdict.SAME, pair.agreements)
        except AcceptedDisagreement as rule:
            print(f"--- {story} ends with {rule}\n", end="", flush=True)
            return Result(story, Verdict.ACCEPTED, pair.agreements)
        except Disagreement as disagreement:
            actions = "".join(f"    {line}\n" for line in pair.log)
            print(f"--- {story} differs in attempt {attempt + 1}\n{actions}{disagreement}\n", end="", flush=True)
        finally:
            pair.clean_up()
    return Result(story, Verdict.DIFFERENT, pair.agreements)


def summarize(results):
    verdicts = collections.Counter(result.verdict for result in results)
    counts = ", ".join(f"{verdicts[verdict]} {verdict.value}" for verdict in Verdict)
    return f"{len(results)} stories with {sum(result.agreements for result in results)} equal states: {counts}"


def main():
    options = parse_options()
    clusters = connect()
    with concurrent.futures.ThreadPoolExecutor(options.parallel) as pool:
        results = list(pool.map(lambda story: play(clusters, story, options), list_stories(options)))
    by_subject = collections.defaultdict(list)
    for result in results:
        by_subject[result.story.partition(":")[0]].append(result)
    for subject, own in by_subject.items():
        different = [result.story for result in own if result.verdict is Verdict.DIFFERENT]
        check(f"controllers.{subject}", not different, " ".join(different))
        print(f"  {summarize(own)}")
    if len(results) >= MANY_STORIES:
        check("controllers.most_stories_reach_their_end", 2 * sum(result.verdict is Verdict.SAME for result in results) > len(results))
    print(f"seed {options.seed}, {summarize(results)}")
    return exit_status()


if __name__ == "__main__":
    sys.exit(main())
