/* SPDX-License-Identifier: Apache-2.0 */
/* step: findings about running pods that their status does not show. [fields: unchecked] */
#include "health/judge.h"

#define THROTTLED_MIN     100 /* Periods of 100 ms. */
#define THROTTLED_PERCENT 75
#define MEMORY_KILLS_MIN  2

void judge_limits(struct judge *j, const struct value *pod)
{
	const struct value *counters = value_get_key(&j->running, metadata_uid_bytes(pod));
	const long long throttled = judge_number(counters, "throttled");
	struct finding f = { CHECK_PodLimited };

	/* A Job may well use all that it gets. */
	if (value_is(value_get(metadata_controller(pod), "kind"), "Job") ||
	    !judge_is_settled(j, pod))
		return;
	if (judge_number(counters, "memoryKills") >= MEMORY_KILLS_MIN) {
		f.text = "runs, but processes in it have been killed for lack of memory";
		f.advice = "raise its memory limit";
	} else if (throttled >= THROTTLED_MIN &&
		   throttled * 100 >= judge_number(counters, "periods") * THROTTLED_PERCENT) {
		f.text = "is slow, because its CPU limit throttles it most of the time";
		f.advice = "raise or remove that limit";
	} else {
		return;
	}
	judge_report_pod(j, pod, f);
}

/* Manifests for other distributions name the address of their cluster DNS. */
static struct explanation explain_nameserver(const struct judge *j, const struct value *pod)
{
	static const char *const usual[] = { "10.43.0.10", "10.96.0.10", "10.152.183.10" };
	const struct value *first = value_at(value_path(pod, "spec.dnsConfig.nameservers"), 0);
	const char *own =
		judge_text(j, value_at(value_get(j->facts, "machines"), 0), "network.clusterDNS");

	if (own[0] == '\0' || !value_is(value_path(pod, "spec.dnsPolicy"), "None"))
		return UNEXPLAINED;
	for (size_t i = 0; i < ARRAY_SIZE(usual); i++)
		if (value_is(first, usual[i]) && strstr(own, usual[i]) == NULL)
			return EXPLAINED_FROM(
				j, QUOTES_CLUSTER, "correct it, or use the dnsPolicy ClusterFirst",
				"its dnsConfig names %s, but the cluster DNS is at %s", usual[i],
				own);
	return UNEXPLAINED;
}

void judge_client(struct judge *j, const struct value *pod)
{
	const struct finding f = { CHECK_PodIsolated, .text = "cannot reach a server" };
	const char *owner = judge_text(j, metadata_controller(pod), "uid");
	struct explanation why;

	/* One pod stands for the others of its controller. */
	if (!judge_knows_all_pods(j) || !judge_is_settled(j, pod) ||
	    (owner[0] != '\0' && judge_is_blamed(j, "client", owner)))
		return;
	judge_blame(j, "client", owner);
	judge_references(j, pod);
	why = explain_nameserver(j, pod);
	if (why.text != NULL)
		judge_report_pod(j, pod, judge_because(j, f, why));
}
