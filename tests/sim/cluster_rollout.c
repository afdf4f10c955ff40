/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a Deployment is rolled out, and the leading master fails in the middle.
 *
 * The steps of a rollout are the revisions of the store. The moment of the fault between two
 * revisions is random.
 */
#include "tests/sim/cluster_scenario.h"

#include <stdio.h>

#define POD(image)                                                                                 \
	"\"template\":{\"metadata\":{\"labels\":{\"app\":\"web\"}},\"spec\":{\"containers\":[{"    \
	"\"name\":\"c\",\"image\":\"" image                                                        \
	"\",\"resources\":{\"requests\":{\"cpu\":\"500m\"}}}]}}"
#define BETWEEN_MAX 40 /* In steps of the world. */

static const char *const names[ROLLOUT_FAULTS] = { [ROLLOUT_KILL] = "kill",
						   [ROLLOUT_POWER] = "power",
						   [ROLLOUT_DEPOSE] = "depose",
						   [ROLLOUT_ISOLATE] = "isolate" };

const char *rollout_fault_name(enum rollout_fault fault)
{
	return names[fault];
}

bool rollout_fault_parse(const char *text, enum rollout_fault *ret)
{
	for (int i = 0; i < ROLLOUT_FAULTS; i++) {
		if (strcmp(names[i], text) == 0) {
			*ret = (enum rollout_fault)i;
			return true;
		}
	}
	return false;
}

struct cluster *rollout_begin(const struct cluster_options *o)
{
	const struct cluster_shape shape = { .nodes = 3, .node_grace_ms = 8000 };
	struct cluster *c = cluster_new(o, &shape);

	cluster_until(c, 30000, cluster_not_ready);
	user_ask(c, "POST", "/api/v1/namespaces",
		 "{\"apiVersion\":\"v1\",\"kind\":\"Namespace\",\"metadata\":{\"name\":\"n\"}}");
	user_ask(c, "POST", "/apis/apps/v1/namespaces/n/deployments",
		 "{\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\",\"metadata\":{\"name\":"
		 "\"web\"},\"spec\":{\"replicas\":4,\"strategy\":{\"rollingUpdate\":{"
		 "\"maxSurge\":1,\"maxUnavailable\":1}},\"selector\":{\"matchLabels\":{\"app\":"
		 "\"web\"}}," POD("app:1") "}}");
	cluster_until(c, 30000, cluster_not_converged);
	/* From here on some seeds are slow, so that components see changes at different times. */
	world_set_delays(c->w, (uint32_t)rng_range(&c->rng, 1, 20),
			 (uint32_t)rng_range(&c->rng, 100, rng_chance(&c->rng, 500) ? 500 : 8000));
	cluster_trace(c, "the rollout begins");
	user_ask(c, "PATCH", "/apis/apps/v1/namespaces/n/deployments/web",
		 "{\"spec\":{" POD("app:2") "}}");
	return c;
}

bool rollout_advance(struct cluster *c)
{
	int64_t before = c->revision;

	if (cluster_not_converged(c) == NULL)
		return false;
	while (c->revision == before && !cluster_failed(c))
		cluster_step(c);
	return !cluster_failed(c);
}

void rollout_strike(struct cluster *c, enum rollout_fault fault, uint64_t at)
{
	struct cluster_master *leader;
	struct rng rng;
	uint64_t ms;

	rng_seed(&rng, (c->options.seed * 1000003 + at) * ROLLOUT_FAULTS + fault);
	for (uint64_t n = rng_below(&rng, BETWEEN_MAX); n > 0 && !cluster_failed(c); n--)
		cluster_step(c);
	leader = cluster_leader(c);
	ms = rng_range(&rng, 50, 4000);
	if (fault == ROLLOUT_KILL || fault == ROLLOUT_POWER) {
		master_crash(leader, fault == ROLLOUT_KILL ? SIM_CRASH_PROCESS : SIM_CRASH_POWER,
			     ms);
	} else {
		master_cut(leader, fault == ROLLOUT_ISOLATE, true);
		cluster_run(c, ms);
		master_cut(leader, fault == ROLLOUT_ISOLATE, false);
	}
	/* The next leader fails too, usually before it has finished. */
	if (rng_chance(&rng, 250)) {
		cluster_run(c, rng_range(&rng, 0, 1500));
		leader = cluster_leader(c);
		if (leader != NULL)
			master_crash(leader, SIM_CRASH_PROCESS, rng_range(&rng, 50, 2000));
	}
	cluster_until(c, 30000, cluster_not_converged);
	cluster_run(c, 500); /* The spec does not change any more. */
	cluster_until(c, 1, cluster_not_converged);
	cluster_delete_namespace(c, "n");
}
