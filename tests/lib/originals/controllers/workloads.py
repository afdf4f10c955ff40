# SPDX-License-Identifier: Apache-2.0
"""Stories about Deployments, StatefulSets, DaemonSets and Jobs."""
import time

from cluster import STORY_LABEL
from pods import MIN_READY_S, is_pending
from story import ZONE, Story
from view import dig


def rolling_update(**limits):
    return {"type": "RollingUpdate", "rollingUpdate": limits}


ON_DELETE = {"type": "OnDelete", "rollingUpdate": None}


class DeploymentStory(Story):
    kind = "Deployment"

    def settings(self):
        surge, unavailable = self.pick(("25%", "25%"), (0, 1), (1, 0), (2, 2), ("100%", 0), (0, "10%"), ("50%", "50%"), (1, "100%"))
        rolling = rolling_update(maxSurge=surge, maxUnavailable=unavailable)
        return {"replicas": self.random.randint(1, 6), "strategy": self.pick(rolling, rolling, rolling, {"type": "Recreate", "rollingUpdate": None}),
                "minReadySeconds": self.pick(None, MIN_READY_S), "revisionHistoryLimit": self.pick(0, 1, 10),
                "progressDeadlineSeconds": self.pick(2 * MIN_READY_S, 3 * MIN_READY_S, 2**31 - 1)}

    def actions(self):
        return super().actions() | {
            self.change_template: 4, self.scale: 3, self.pause_or_resume: 4 if self.spec().get("paused") else 1, self.annotate: 0.5,
            self.orphan_and_adopt: 0.4, self.scale_replica_set: 0.4, self.pods.change_label: 1, self.pods.set_deletion_cost: 1}

    def pause_or_resume(self):
        return self.change_spec(paused=not self.spec().get("paused"))

    def annotate(self):
        self.pair.patch(self.key, {"metadata": {"annotations": {"kubernetes.io/change-cause": self.pick("a", "b", None)}}})
        return True

    def scale_replica_set(self):
        sets = self.pair.items("ReplicaSet")
        if sets:
            self.pair.patch(self.pick(*sets), {"spec": {"replicas": self.random.randint(3, 6)}})
        return bool(sets)


class StatefulSetStory(Story):
    kind = "StatefulSet"

    def fixed_spec(self):
        claim = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
        return super().fixed_spec() | {"serviceName": "web", "podManagementPolicy": self.pick("OrderedReady", "Parallel"),
                                       "volumeClaimTemplates": self.pick([], [claim])}

    def settings(self):
        rolling = rolling_update(partition=self.pick(0, 0, 1, 2), maxUnavailable=self.pick(1, 1, 2, "50%"))
        retention = {"whenDeleted": self.pick("Retain", "Delete"), "whenScaled": self.pick("Retain", "Delete")}
        return {"replicas": self.random.randint(1, 4), "updateStrategy": self.pick(rolling, rolling, rolling, ON_DELETE),
                "minReadySeconds": self.pick(None, None, MIN_READY_S), "ordinals": self.pick(None, None, {"start": 1}),
                "revisionHistoryLimit": self.pick(0, 1, 10), "persistentVolumeClaimRetentionPolicy": retention}

    def actions(self):
        return super().actions() | {self.change_template: 3, self.scale: 2, self.orphan_and_adopt: 0.4}


class DaemonSetStory(Story):
    """Nodes change. Updates have no limit, since Kubernetes would choose the next node at random."""
    kind = "DaemonSet"

    def template(self, version):
        template = super().template(version)
        template["spec"]["nodeSelector"] = {STORY_LABEL: self.pair.namespace}
        template["spec"]["tolerations"] = [{"key": "reserved", "operator": "Exists"}] if version == 3 else None
        zones = {"key": ZONE, "operator": "NotIn", "values": ["zone-1" if version == 4 else "zone-2"]}
        required = {"nodeSelectorTerms": [{"matchExpressions": [zones]}]}
        template["spec"]["affinity"] = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}}
        return template

    def strategy(self):
        return self.pick(ON_DELETE, rolling_update(maxSurge=0, maxUnavailable=9), rolling_update(maxSurge=9, maxUnavailable=0))

    def settings(self):
        return {"updateStrategy": self.strategy(), "minReadySeconds": self.pick(None, MIN_READY_S), "revisionHistoryLimit": self.pick(0, 1, 10)}

    def actions(self):
        return super().actions() | {self.change_template: 3, self.change_node: 4, self.orphan_and_adopt: 0.4, self.pods.change_label: 1}

    def change_node(self):
        taints = self.pick(None, None, [{"key": "reserved", "effect": self.pick("NoSchedule", "NoExecute", "PreferNoSchedule")}])
        labels = {ZONE: self.pick("zone-0", "zone-1", "zone-2")}
        self.pair.patch(self.pick(*self.pair.items("Node")), self.pick({"spec": {"taints": taints}}, {"metadata": {"labels": labels}}))
        # Kubernetes overlooks many changes of nodes until something else makes it look at the DaemonSet.
        time.sleep(self.pair.quiet_s)
        self.pair.patch(self.key, {"metadata": {"labels": {"step": str(len(self.pair.log))}}})
        return True


class DaemonRolloutStory(DaemonSetStory):
    """Updates have limits. With equal nodes and only two versions, it does not matter which node is next."""
    node_count = 5

    def begin(self):
        self.pair.nodes_are_alike = True
        super().begin()

    def strategy(self):
        limit = self.pick(1, 2, "30%", "50%")
        return self.pick(rolling_update(maxSurge=0, maxUnavailable=limit), rolling_update(maxSurge=limit, maxUnavailable=0))

    def actions(self):
        return Story.actions(self) | {self.change_template: 4}

    def change_template(self):
        return self.change_spec(template=self.template(self.pick(1, 2)))


class JobStory(Story):
    kind = "Job"

    def begin(self):
        self.pods.ready_times_vary = True
        super().begin()

    def fixed_spec(self):
        spec = {"template": self.template(1), "completions": self.pick(None, 3, 6, 9), "backoffLimit": self.pick(1, 3, 6, 20)}
        restart_policy = self.pick("Never", "Never", "Never", "OnFailure")
        spec["template"]["spec"]["restartPolicy"] = restart_policy
        reactions = ["Ignore", "Count", "FailJob"]
        if spec["completions"] and self.pick(True, True, False):
            spec["completionMode"] = "Indexed"
            rule = self.pick({"succeededCount": 3}, {"succeededIndexes": "0,2"}, {"succeededIndexes": "0-2", "succeededCount": 2})
            spec["successPolicy"] = self.pick(None, None, {"rules": [rule]})
            if restart_policy == "Never" and self.pick(True, False):
                spec |= {"backoffLimitPerIndex": self.pick(0, 1, 2), "maxFailedIndexes": self.pick(None, 1, 2)}
                reactions.append("FailIndex")
        if restart_policy == "Never" and self.pick(True, False):
            spec["podFailurePolicy"] = {"rules": [
                {"action": self.pick(*reactions), "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]},
                {"action": self.pick(*reactions), "onExitCodes": {"operator": "In", "values": [2]}},
                {"action": self.pick(*reactions), "onExitCodes": {"operator": "NotIn", "values": [1, 2], "containerName": "main"}}]}
        else:
            spec["podReplacementPolicy"] = self.pick("Failed", "TerminatingOrFailed")
        return spec

    def settings(self):
        return {"parallelism": self.random.randint(1, 4), "suspend": self.pick(False, False, True)}

    def actions(self):
        pods = self.pods
        conditions = dig(self.pair.items("Job")[self.key], "status.conditions", [])
        if any(condition["type"] in ("Complete", "Failed") for condition in conditions):
            return {pods.finish_termination: 1}
        if self.spec()["template"]["spec"]["restartPolicy"] == "OnFailure":  # The restarts of any pod may end the Job.
            return {pods.start: 6, pods.succeed: 3, pods.delete: 1, pods.finish_termination: 4, self.change_setting: 2}
        return super().actions() | {pods.succeed: 4, pods.fail: 4, pods.evict_active: 1, pods.refuse: 0.3, self.resize: 1}

    def change_spec(self, **fields):
        """Which of several pending indexes is stopped depends on the second in which their pods were created."""
        shrinks = fields.get("parallelism", self.spec()["parallelism"]) < self.spec()["parallelism"]
        if shrinks and self.spec()["completionMode"] == "Indexed" and len(self.pods.matching(is_pending)) > 1:
            return False
        return super().change_spec(**fields)

    def resize(self):
        size = self.random.randint(3, 5)
        return self.spec()["completionMode"] == "Indexed" and self.change_spec(completions=size, parallelism=size)
