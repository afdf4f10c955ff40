/* SPDX-License-Identifier: Apache-2.0 */
/* The start of a container: shared by container_start.c, container_pull.c and
 * container_config.c. */
#ifndef AGENT_POD_CONTAINER_START_H
#define AGENT_POD_CONTAINER_START_H

#include "agent/pod/env.h"
#include "agent/pod/pod_devices.h"
#include "agent/pod/pods_impl.h"
#include "agent/pod/user.h"
#include "base/sm.h"
#include "net/loop/loop_process.h"

/* A ConfigMap or Secret that the environment refers to. */
struct fetch {
	struct client_call call;
	struct container_start *s;
	struct env_need need;
	struct value object;
	bool found;
};

/* An image volume that is mounted (KEP-4639). */
struct image_volume {
	const char *name, *rootfs;
};

struct container_start {
	struct container_run *c;
	struct sm sm;
	struct arena a;
	struct pod_tree *tree;
	const struct value *spec;
	bool canceled;
	int restart;
	char *bundle, *log_path, *log_link;
	const char *pod_dir, *shared_label; /* Only for a container with an SELinux label. */
	/* When the current pull began. */
	uint64_t began_ms;
	struct pod_image_request image;
	/* Index of the next volumeMount to look at. */
	size_t next_mount;
	struct image_volume *image_volumes;
	size_t image_volume_count;
	struct pod_image_request volume_image;
	struct pod_rootfs_request volume_rootfs;
	struct fetch *fetches;
	size_t fetch_count, fetch_pending;
	struct err *fetch_err;
	struct pod_rootfs_request rootfs;
	bool bundled; /* The bundle exists and needs cleanup after a failure. */
	struct loop_job job;
	struct err *job_err;
	struct env_file *env_files;
	size_t env_file_count;
	struct container_user user;
	struct value *seccomp;
	const char *apparmor; /* NULL = no profile. */
	struct oci_device *devices;
	size_t device_count;
	struct container_grant grant;
	/* The image's VOLUMEs. */
	struct oci_mount *own_volumes;
	size_t own_volume_count;
	/* Those of struct pod_mount that have yet to run; NULL-terminated. */
	const char *const **mount_commands;
	struct loop_process process;
	struct buf config;
	struct oci_spec_input input; /* Of config. */
	struct runtime_sandbox sandbox;
	const char *seccomp_path, *target_id;
	/* A part of the configuration is wrong that container runtimes check instead of kubelet. */
	bool runtime_refuses;
	struct runtime_container rc;
	bool hooked;
	struct handler hook;
	struct loop_timer slow_hook;
};

static inline bool container_uses_cri(const struct container_start *s)
{
	return runtime_is_cri(s->c->worker->pods->config.runtime);
}

/* ---- container_start.c ---- */
/* Both free s. undo restores the state from before the start; fail also records why the container
 * waits and takes ownership of e. */
void container_start_undo(struct container_start *s);
void container_start_fail(struct container_start *s, const char *reason, struct err *e);
/* If the start was canceled, undoes it and returns true. */
bool container_start_abandoned(struct container_start *s);

/* ---- container_pull.c ---- */
/* Pulls the container's image, then those of its image volumes. Ends with container_pulled, undo or
 * fail. */
void container_pull(struct container_start *s);
void container_pull_cancel(struct container_start *s);
void container_pulled(struct container_start *s);
/* Root file system of an image volume; NULL: it is another kind of volume. */
const char *container_image_volume(const struct container_start *s, const char *name);

/* ---- container_config.c ---- */
/* The files with environment variables: find resolves their paths on the loop's thread, read
 * blocks. */
struct err *container_env_files_find(struct container_start *s) MUST_CHECK;
struct err *container_env_files_read(struct container_start *s) MUST_CHECK;
/* Creates the directories for the image's VOLUMEs; blocks. */
struct err *container_image_volumes_copy(struct container_start *s) MUST_CHECK;
/* By the seLinuxOptions of the pod and the container. */
struct selinux_labels container_labels(struct container_start *s);
/* Writes config.json into s->config from the results of the earlier phases. Errors have the
 * messages of CreateContainerConfigError. */
struct err *container_config_write(struct container_start *s) MUST_CHECK;
/* Returns `e`, which may be NULL, and gives it the reason CreateContainerError. */
struct err *container_refuse_as_runtime(struct container_start *s, struct err *e) MUST_CHECK;

#endif
