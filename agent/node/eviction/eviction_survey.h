/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the available resources of the node and the usage of pods. */
#ifndef AGENT_NODE_EVICTION_EVICTION_SURVEY_H
#define AGENT_NODE_EVICTION_EVICTION_SURVEY_H

#include "agent/node/eviction/eviction_step.h"
#include "agent/pod/pod.h"
#include "agent/storage/volume/volume_usage.h"
#include "api/machinery/space/account.h"

/* Reads memory and processes from a few kernel files. */
void eviction_measure(struct eviction_observation ret[EVICTION_SIGNALS]);

struct surveyed_container {
	struct eviction_container usage;
	const char *layer, *logs; /* Directories; "" = none. */
	const char *bundle;       /* Has the VOLUMEs of its image. */
};
struct surveyed_pod {
	const char *uid;
	struct value pod;
	uint64_t memory_bytes, processes;
	struct disk_usage disk;
	const char *volumes_dir; /* Directory of its volumes. */
	struct surveyed_container *containers;
	size_t container_count;
	struct eviction_volume *volumes; /* Volumes with a limit. */
	size_t volume_count;
	struct volume_directory *claims;
	size_t claim_count;
	uint64_t claims_excess_bytes;
};
enum survey_kind {
	SURVEY_MEMORY, /* Also processes. */
	SURVEY_DISKS,
	SURVEY_LIMITS, /* Disk usage of pods that have a limit for it, or for a volume. */
};
struct eviction_survey {
	enum survey_kind kind;
	bool uses[SPACE_USES];  /* For SURVEY_DISKS: only the files of these count. */
	uint64_t claims_device; /* For SURVEY_DISKS: claims on it are measured too; 0 = none. */
	struct loop_job job;
	struct arena arena; /* All other members. */
	struct runtime *runtime;
	const struct pod_volumes *volumes;
	const char *dir;
	struct surveyed_pod *pods;
	size_t pod_count, pod_capacity;
	void (*done)(struct eviction_survey *s);
	void *data;
};
/* Copies all pods that have not finished, then measures them on another thread. Returns false if
 * there are none; done is not called then. */
bool eviction_survey_start(struct eviction_survey *s, struct worker *counter, struct pods *pods,
			   enum survey_kind kind);
void eviction_survey_deinit(struct eviction_survey *s);
/* Input for eviction_choose; in the survey's arena. */
struct eviction_pod *eviction_survey_pods(struct eviction_survey *s);

#endif
