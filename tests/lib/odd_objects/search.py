# SPDX-License-Identifier: Apache-2.0
"""search.py DIRECTORY: stores odd objects in a cluster, in rounds. docs/internals/fuzzing.md explains the variables.

A round stores and uses its cases, restarts the daemons, reads the objects again and deletes them. After a finding
the search continues with the next case in a new cluster."""
import base64
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import time

import yaml
from cases import MODES, Case
from cluster import Cluster, Finding
from objects import TABLE
from schema import Schemas

HERE = pathlib.Path(__file__).resolve().parent
ROUND_CASES = 20
COSTLY_S = 10


def read_groups():
    """Name -> the objects as JSON."""
    def openssl(*words):
        return subprocess.run(["openssl", "req", "-newkey", "ed25519", "-nodes", "-keyout", "-", "-subj", "/CN=odd", *words],
                              capture_output=True, check=True).stdout.split(b"-----END PRIVATE KEY-----\n")[1]

    request = openssl("-new")
    text = (HERE / "groups.yaml").read_text().replace("$REQUEST_DER", "".join(request.decode().splitlines()[1:-1]))
    text = text.replace("$REQUEST", base64.b64encode(request).decode()).replace("$CERTIFICATE", json.dumps(openssl("-x509").decode()))
    groups = {}
    for name, objects in yaml.safe_load(text).items():
        objects = [dict(o) for o in objects]  # Groups share objects.
        for o in objects:
            o["apiVersion"], o["kind"] = o.pop("is").split()
            o["metadata"] = {} if o["kind"].endswith("Review") else {"name": "$NAME", "labels": {"a": "b"}, **o.get("metadata", {})}
        groups[name] = [json.dumps(o) for o in objects]
    return groups


def find_annotations():
    """The keys that the source knows, except those that could restart the machine."""
    keys = set()
    for directory in ("api", "ctrl", "sched", "agent"):
        for path in (HERE.parents[2] / directory).rglob("*.[ch]"):
            keys.update(re.findall(r'"([a-z0-9.-]*(?:kubernetes|tripod)\.io/[\w.-]+)"', path.read_text()))
    return sorted(key for key in keys if not re.search("fenc|reboot|upgrade|order|default-class", key))


class Search:
    def __init__(self, directory):
        self.items_max = int(os.environ.get("ITEMS", 60000))
        self.cluster = Cluster(directory)
        self.cluster.create()
        self.schemas, self.groups, self.annotations = Schemas(self.cluster), read_groups(), find_annotations()
        self.lists = {}  # Whether the server has accepted further items, by the end of the path.
        self.findings = self.cases = self.changes = 0
        stored = [json.loads(text) for texts in self.groups.values() for text in texts]
        for o in stored + [json.loads(line) for line in (HERE / "examples.json").read_text().splitlines()]:
            if kind := self.schemas.kinds.get((o["apiVersion"], o["kind"])):
                self.schemas.learn(kind.schema, json.loads(re.sub(r"\$[A-Z]+", "a", json.dumps(o))))
        missing = {name for (_, name), kind in self.schemas.kinds.items() if "create" in kind.verbs} - {o["kind"] for o in stored}
        self.report("every_kind_is_generated", missing and f"groups.yaml lacks {sorted(missing)}")

    def report(self, name, problem):
        self.findings += bool(problem)
        print(f"FAIL odd.{name}: {problem}" if problem else f"PASS odd.{name}")

    def make_case(self, number):
        names = os.environ.get("ONLY", "").split() or list(self.groups)
        turn, index = divmod(number, len(names))
        mode = os.environ.get("MODE")
        if not mode:
            is_pairs = turn > 0 and (turn + index) % 4 == 0
            turn, mode = (turn - 1) // 4, "pairs" if is_pairs else random.Random(f"{self.seed} {number}").choice(MODES)
        return Case(self, number, names[index], mode, turn)

    def run_round(self, numbers, end, cases):
        for number in numbers:
            self.current = case = self.make_case(number)
            cases.append(case)
            began = self.cluster.cpu_seconds()
            case.store()
            case.use()
            spent = self.cluster.cpu_seconds() - began
            if spent > COSTLY_S or os.environ.get("VERBOSE"):
                notes = case.notes if os.environ.get("VERBOSE") else ()
                print(f"# case {number} ({case.group}, {case.mode}) took {spent:.1f} s of CPU", *notes, sep="\n#   ")
            if time.monotonic() > end:
                break
        self.cluster.restart()
        self.cluster.settle()
        for self.current in cases:
            for o in self.current.changed:
                self.cluster.get(o.path, TABLE)
        self.cluster.wait("the agent answers", lambda: self.cluster.call("GET", "/api/v1/nodes/agent-1/proxy/pods")[0] == 200)
        for self.current in cases:
            self.current.delete()
        left = list(cases)
        self.cluster.wait("all is deleted", lambda: self.are_gone(left))

    def are_gone(self, cases):
        cases[:] = [case for case in cases if not case.is_gone()]
        self.current = cases[0] if cases else self.current
        return not cases

    def report_finding(self, finding, cases):
        case, name = self.current, f"seed_{self.seed}_case_{self.current.number}"
        self.report(name, str(finding).replace("\n", "\n#   "))
        print(f"# repeat it with SEED={self.seed} ITEMS={self.items_max} and CASES={case.number}, or {cases[0].number}-{cases[-1].number}",
              f"{case.group}, {case.mode}", *case.notes, f"last attempt: {case.attempt}", f"last request: {self.cluster.last_request}",
              sep="\n#   ")
        if kept := os.environ.get("FINDINGS"):
            shutil.copytree(f"{self.cluster.dir}/log", f"{kept}/{name}", dirs_exist_ok=True)
            for c in cases:
                pathlib.Path(f"{kept}/{name}/{c.number}.txt").write_text("\n".join([f"{c.group}, {c.mode}", *c.notes, ""]))
                pathlib.Path(f"{kept}/{name}/{c.number}.json").write_text("\n".join(json.dumps(o.content) for o in c.changed))

    def run(self, seed, numbers, end):
        self.seed = seed
        while numbers and time.monotonic() < end:
            cases = []
            try:
                self.run_round(numbers[:ROUND_CASES], end, cases)
                self.report(f"seed_{seed}_cases_{cases[0].number}_to_{cases[-1].number}", None)
            except Finding as finding:
                self.report_finding(finding, cases)
                self.cluster.destroy()
                self.cluster.create()
            numbers = numbers[len(cases):]
            self.cases += len(cases)
            self.changes += sum(len(case.notes) for case in cases)


def main():
    sys.setrecursionlimit(10000)
    search = Search(sys.argv[1])
    seconds = float(os.environ.get("DURATION", "inf"))
    first, _, last = os.environ.get("CASES", "0-999999999").partition("-")
    for seed in os.environ["SEED"].split():
        search.run(int(seed), range(int(first), int(last or first) + 1), time.monotonic() + seconds)
    search.cluster.stop()
    print(f"# {search.cases} cases with {search.changes} changes; responses: {dict(sorted(search.cluster.statuses.items()))}")
    refused = sorted(name for name, accepted in search.lists.items() if not accepted)
    print(f"# {len(refused)} of {len(search.lists)} lists were long only in refused requests", *(refused if os.environ.get("VERBOSE") else ()))
    for example in search.cluster.internal_errors.values():
        print("# status 500:", example)
    return search.findings > 0


if __name__ == "__main__":
    sys.exit(main())
