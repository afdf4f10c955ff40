# SPDX-License-Identifier: Apache-2.0
"""search.py DIRECTORY: stores odd objects in a cluster, in rounds. docs/internals/tests/fuzzing.md explains the variables.

A round stores and uses its cases, restarts the daemons, reads the objects again and deletes them. After a finding
the search continues with the next case in a new cluster."""
import json
import os
import pathlib
import random
import shutil
import sys
import time

from cases import MODES, Case, Generator
from cluster import IS_THOROUGH, Cluster, Finding
from member import Member
from objects import TABLE

ROUND_CASES = 20
COSTLY_S = 10
AGE_S = 61  # Health checks ignore younger objects.
THOROUGH_GROUPS = ("guards", "snapshots", "acme")


class Search(Generator):
    def __init__(self, directory):
        cluster = Cluster(directory)
        cluster.create()
        super().__init__(cluster)
        self.findings = self.cases = self.changes = 0
        self.groups = {name: texts for name, texts in self.groups.items() if IS_THOROUGH or name not in THOROUGH_GROUPS}
        stored = [json.loads(text) for texts in self.groups.values() for text in texts]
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
            if IS_THOROUGH and not is_pairs and number % 5 == 0:
                mode = "many"
        return Case(self, number, names[index], mode, turn)

    def examine_and_call(self, cases):
        aged = time.monotonic() + AGE_S
        chance, member = cases[0].chance_for("calls"), Member(f"{self.cluster.dir}/odd.conf")
        objects = [o for case in cases for o in case.objects if o.kind.namespaced] or cases[0].objects
        for case in cases:
            self.cluster.call("POST", f"/apis/rbac.authorization.k8s.io/v1/namespaces/{case.namespace}/rolebindings", {
                "metadata": {"name": "team"}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"}, "subjects": [{"kind": "User", "name": "odd"}]})
        self.calls.call_paths(self.cluster, ["GET"], objects, chance)
        self.calls.call_resources(self.cluster, objects, chance)
        # Those calls were dry runs, but a team's may delete objects.
        time.sleep(max(aged - time.monotonic(), 0))
        self.cluster.connection.close()
        self.examine()
        try:
            self.calls.call_all(member, objects, chance)
        finally:
            self.cluster.last_request = member.last_request
            self.cluster.internal_errors.update(member.internal_errors)
            self.cluster.check()
        print(f"# a team's responses: {dict(sorted(member.statuses.items()))}; gRPC: {dict(member.codes)}")

    def call_as_administrator(self):
        admin = Member(f"{self.cluster.dir}/admin.conf")
        self.calls.call_as_administrator(admin, self.cluster, self.current.objects, self.current.chance_for("administrator"))
        self.cluster.check()
        print(f"# an administrator's gRPC calls: {dict(admin.codes)}")

    def examine(self):
        """Containment would hide a judge that fails, so that is a finding too."""
        def has_report():
            report.update(self.cluster.get("/ui/examination"))
            return report

        report = {}
        self.cluster.wait("the master has examined the cluster", has_report)
        for f in report["findings"] + json.loads(self.cluster.run("doctor", "-o", "json", statuses=(0, 1, 3)))["findings"]:
            if f["check"] in ("ObjectsSetAside", "JudgementFails"):
                raise Finding(f"{f['where']}: {f['text']}: {f['detail']}")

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
        if IS_THOROUGH:
            self.examine_and_call(cases)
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
    if IS_THOROUGH:
        search.call_as_administrator()
    search.cluster.stop()
    print(f"# {search.cases} cases with {search.changes} changes; responses: {dict(sorted(search.cluster.statuses.items()))}")
    refused = sorted(name for name, accepted in search.lists.items() if not accepted)
    print(f"# {len(refused)} of {len(search.lists)} lists were long only in refused requests", *(refused if os.environ.get("VERBOSE") else ()))
    unexplained = search.cluster.internal_errors.values()
    for example in unexplained:
        print("# status 500:", example)
    if IS_THOROUGH:
        search.report("every_status_500_is_explained", unexplained and "fix those above, or add them to ALSO_IN_KUBERNETES")
    return search.findings > 0


if __name__ == "__main__":
    sys.exit(main())
