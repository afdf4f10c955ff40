/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of `tripod lab drill` share. All calls block, and fail with CANCELED after a signal. */
#ifndef LAB_DRILL_DRILL_IMPL_H
#define LAB_DRILL_DRILL_IMPL_H

#include "cli/client/find.h"
#include "lab/drill/application.h"
#include "lab/drill/report.h"
#include "lab/drill/steps.h"
#include "lab/drill/traffic.h"
#include "lab/drill/waiters.h"

#define DRILL_SETTLE_MS 120000
#define DRILL_HOLDER_MS 400 /* Between looks at the Lease, which is renewed every 2 s. */

/* The machines and clients of one step. NULL = it has none. */
struct scene {
	const struct step *step;
	const struct workload *workload;
	uint64_t duration_ms;
	const struct topology_node *leader, *node; /* If they are hit. They may be the same. */
	const struct topology_node *hit[TOPOLOGY_MASTERS_MAX + 2];
	size_t hit_count;
	const struct topology_node *entry; /* A node that is not hit, at which clients enter. */
	struct application_pods pods;      /* Before the fault. */
	struct traffic *writer, *clients[ENTRY_COUNT];
	struct waiters *waiters[WAIT_COUNT];
};

struct drill {
	struct cluster cluster;
	struct masters masters;
	struct application app;
	uint64_t timeout_ms, duration_ms; /* duration_ms 0: that of each step. */
	bool uses_ingress, uses_balancer;
	const char *balancer_address;
	struct scene scene;
};

/* drill.c */
struct err *drill_pause(void) MUST_CHECK;

/* scene.c */
struct err *drill_check_masters(struct drill *d) MUST_CHECK;
/* Until masters, nodes and the workload are healthy. */
struct err *drill_await_cluster(struct drill *d, const struct workload *w,
				struct application_pods *ret) MUST_CHECK;
/* Chooses the machines for a step, and returns when all its clients work. */
struct err *scene_prepare(struct drill *d, const struct step *step) MUST_CHECK;
bool scene_hits(const struct scene *s, const char *machine);
/* Returns when all requests have ended. */
void scene_stop(struct scene *s);
void scene_clear(struct scene *s); /* Also stops it. */

/* trial.c: causes the fault of the scene, measures, and undoes it. UNIMPLEMENTED: this machine cannot cause it. */
struct err *trial_run(struct drill *d, struct drill_row *row) MUST_CHECK;
/* Afterwards. Counts the pods that were replaced. */
struct err *trial_await_repair(struct drill *d, struct drill_row *row) MUST_CHECK;

#endif
