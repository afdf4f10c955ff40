/* SPDX-License-Identifier: Apache-2.0 */
/* The volumes of all pods of the node, shared by volumes.c, volume_files.c and volume_mounts.c. */
#ifndef AGENT_STORAGE_VOLUME_VOLUMES_IMPL_H
#define AGENT_STORAGE_VOLUME_VOLUMES_IMPL_H

#include "agent/storage/csi/csi_mounts.h"
#include "agent/storage/volume/shared_client.h"
#include "agent/storage/volume/sources.h"
#include "agent/storage/volume/volume.h"
#include "agent/storage/volume/volume_certificate.h"
#include "agent/storage/volume/volume_claim.h"
#include "agent/storage/volume/volume_token.h"
#include "base/closing.h"
#include "base/sm.h"
#include "net/loop/loop.h"

enum pod_state { POD_IDLE, POD_SOURCES, POD_CALLS, POD_FILES };

/* A ConfigMap or Secret that a pod mounts. */
struct source_link {
	struct source_user user;
	struct volume_pod *pod;
	struct volume_source source;
};

struct volume_pod {
	struct volumes *all;
	uint64_t work_owner;
	struct sm sm;
	char *uid, *ns, *name, *dir;
	char *kubelet_dir;  /* <kubelet>/pods/<uid>; NULL = none. */
	struct arena arena; /* The pod of the latest request, and its plan. */
	struct value pod;
	uint32_t root_id;     /* See struct pod_volumes_request. */
	int64_t memory_bytes; /* Memory limit of the pod; 0 = none. */
	struct volume_plan plan;
	struct source_link *sources;
	struct volume_tokens *tokens;
	struct volume_certificates *certificates; /* NULL = the pod has none. */
	struct volume_claims *claims;
	struct list waiting; /* Requests that the current run answers. */
	struct list next;    /* Requests for the next run. */
	bool again;          /* Start another run after this one. */
	bool live;           /* A run has succeeded: changes of objects are written to the files. */
	/* The pod's group owns the volumes. Done once, possibly by an earlier run of the agent. */
	bool group_is_set;
	struct pod_volumes_request *teardown;
	struct csi_unmount unmount;
	struct mount_pass pass; /* Of the job. */
	struct loop_timer timeout, renewal, token_check, expansion;
	/* Of the job that writes the files. While it runs, only the job uses these. */
	struct loop_job job;
	struct worker *worker; /* Of this job; NULL = the pool. */
	struct arena work;     /* Output of the job. */
	struct volume_files *files;
	struct blob **objects;
	int64_t wall_ms;
	const char *group_warning; /* Of a volume that keeps another group; NULL = none. */
	struct err *kubelet_error; /* The pod runs without kubelet's paths. */
	struct err *error;
};

struct volumes {
	struct pod_volumes base;
	struct volumes_config config;
	struct shared_client shared; /* For tokens and certificates. */
	struct sources sources;
	struct arena node_arena;
	struct value node; /* Null = not known. */
	struct map pods;   /* uid -> struct volume_pod */
	struct volume_survey *survey;
	struct worker *key_worker; /* NULL until a pod has a certificate. */
	struct closing closing;    /* Counts runs, teardowns, and the survey at the end. */
	struct loop_post close_post;
};

static inline struct volumes *volumes_of(struct pod_volumes *v)
{
	return container_of(v, struct volumes, base);
}

/* ---- volume_files.c ---- */

/* Makes p->files from the objects and tokens, before the job. */
struct err *volume_files_make(struct volume_pod *p) MUST_CHECK;
/* Sets up the volumes, with the content in p->files. A job; its result is p->error. */
void volume_files_write(struct loop_job *job);
/* Where kubelet would have the volume, in p->work. NULL: nowhere, or a CSI driver mounts it there. */
const char *volume_files_kubelet_path(struct volume_pod *p, const struct volume *v);
/* Whether the pod's group owns the volumes, according to the pod's directory. */
bool volume_files_group_is_set(const struct volume_pod *p);

/* ---- volume_mounts.c: see struct pod_volume_ops ---- */

struct err *volume_mount_of(struct pod_volumes *base, const struct value *pod, const char *dir,
			    const struct value *mount, const char *sub_path, struct arena *a,
			    struct pod_mount *ret) MUST_CHECK;
struct err *volume_device_of(struct pod_volumes *base, const struct value *pod, const char *name,
			     struct arena *a, const char **ret_path,
			     bool *ret_read_only) MUST_CHECK;
size_t volume_groups_of(struct pod_volumes *base, const struct value *pod, struct arena *a,
			uint32_t **ret);

#endif
