/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about bound claims whose data is not where its owner expects it. Their pods are ready,
 * and the loss shows only after a restart. [fields: unchecked]
 */
#include "health/judge.h"

#define COMPARED_MAX 64
#define TOGETHER_MS  120000

static void report_claim(struct judge *j, const struct value *claim, struct explanation why)
{
	const char *name = health_name_object(j->a, claim);

	if (judge_is_blamed(j, "use of", name))
		return;
	JUDGE_ABOUT(j, "persistentvolumeclaims", claim, VolumeMisused, WARNING, why.text,
		    judge_describe(j, why.advice, "pvc", claim), .quotes = why.quotes);
	judge_blame(j, "use of", name);
}

static void add_mounted(const struct judge *j, const struct value *containers, struct value *names)
{
	VALUE_FOR(c, containers) {
		VALUE_FOR(mount, value_get(c, "volumeMounts"))
			value_set(j->a, names, judge_text(j, mount, "name"), value_bool(true));
		VALUE_FOR(device, value_get(c, "volumeDevices"))
			value_set(j->a, names, judge_text(j, device, "name"), value_bool(true));
	}
}

/* With other access modes, the path may be a network file system that all nodes mount. */
static bool differs_by_node(const struct judge *j, const struct value *volume)
{
	return value_path(volume, "spec.hostPath") != NULL &&
	       value_path(volume, "spec.nodeAffinity") == NULL &&
	       value_count(judge_list(j, "nodes")) > 1 &&
	       value_list_has(value_path(volume, "spec.accessModes"), BYTES_STR("ReadWriteOnce"));
}

static void judge_claims_of_pod(struct judge *j, const struct value *pod)
{
	struct value mounted = value_object();

	add_mounted(j, value_path(pod, "spec.containers"), &mounted);
	add_mounted(j, value_path(pod, "spec.initContainers"), &mounted);
	VALUE_FOR(item, value_path(pod, "spec.volumes")) {
		const struct value *name = value_path(item, "persistentVolumeClaim.claimName"),
				   *claim, *volume;

		if (name == NULL)
			continue;
		claim = judge_find(j, "persistentvolumeclaims", metadata_namespace(j->a, pod),
				   value_cstr(j->a, name));
		volume = judge_find(j, "persistentvolumes", "",
				    judge_text(j, claim, "spec.volumeName"));
		if (volume == NULL)
			continue;
		if (value_get_key(&mounted, value_get_bytes(item, "name")) == NULL)
			report_claim(j, claim,
				     EXPLAINED(j, "add it to volumeMounts",
					       "no container of the pod %s mounts the claim, so it "
					       "keeps no data",
					       metadata_name(j->a, pod)));
		else if (differs_by_node(j, volume))
			report_claim(
				j, claim,
				EXPLAINED(j,
					  "give the volume a nodeAffinity for the node that has "
					  "the data",
					  "the claim's volume %s is a hostPath without "
					  "nodeAffinity, so a pod finds other data on each node",
					  metadata_name(j->a, volume)));
	}
}

/* `unused`: Available volumes without a class. A claim that omits its class gets the default one. */
static void judge_bypassed(struct judge *j, const struct value *claim, const struct value *unused)
{
	const struct value *class =
		judge_find(j, "storageclasses", "", judge_text(j, claim, "spec.storageClassName"));

	if (!judge_is_default_class(class) || !judge_is_settled(j, claim))
		return;
	VALUE_FOR(volume, unused) {
		const int64_t apart_ms = judge_age_ms(j, volume, "metadata.creationTimestamp") -
					 judge_age_ms(j, claim, "metadata.creationTimestamp");

		if (llabs(apart_ms) > TOGETHER_MS)
			continue;
		report_claim(
			j, claim,
			EXPLAINED_FROM(
				j, QUOTES_CLUSTER,
				"if it is meant for that volume, create it with storageClassName "
				"\"\"",
				"the claim has the default StorageClass, and so does not use the "
				"PersistentVolume %s, which was created with it and has no class",
				metadata_name(j->a, volume)));
		return;
	}
}

void judge_storage_use(struct judge *j)
{
	struct value unused = value_list();

	if (!judge_knows_all_pods(j) || value_empty(judge_list(j, "persistentvolumes")))
		return;
	JUDGE_FOR(pod, j, "pods")
		if (value_is(value_path(pod, "status.phase"), "Running") &&
		    judge_is_settled(j, pod))
			judge_claims_of_pod(j, pod);
	VALUE_FOR(volume, judge_list(j, "persistentvolumes"))
		if (value_is(value_path(volume, "status.phase"), "Available") &&
		    value_empty(value_path(volume, "spec.storageClassName")) &&
		    unused.len < COMPARED_MAX)
			value_append(j->a, &unused, *volume);
	JUDGE_FOR(claim, j, "persistentvolumeclaims")
		judge_bypassed(j, claim, &unused);
}
