/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The runtime and the images of a node behind the Container Runtime Interface: containerd or CRI-O.
 * Implements agent/runtime/runtime.h. The loop's thread, except for functions that block.
 */
#ifndef AGENT_RUNTIME_CRI_CRI_H
#define AGENT_RUNTIME_CRI_CRI_H

#include "agent/runtime/image/image.h"

/* The path of the socket in the key `runtime`; NULL: the key names a program. */
static inline const char *cri_socket_of(const char *runtime)
{
	return strncmp(runtime, "unix://", strlen("unix://")) == 0 ? runtime + strlen("unix://")
								   : NULL;
}

struct cri;
struct config_agent;
struct cri_config {
	struct loop *loop;
	const struct config_agent *keys; /* See config_agent.h. */
	/* Borrowed until closed. `dir` is that of the agent, `cgroup` that of all pods. */
	const char *socket, *node, *dir, *cgroup;
	void (*on_change)(void *data); /* Of cri_not_ready or cri_list_images. */
	void *data;
};
/* Blocks. Fails if the runtime does not answer. */
struct err *cri_open(const struct cri_config *config, struct cri **ret) MUST_CHECK;
/* After the pods have closed. Also frees the runtime. */
void cri_close(struct cri *c, void (*closed)(void *data), void *data);
struct runtime *cri_runtime(struct cri *c);
/* The agent's own image store, with its function images_find_credentials. */
typedef void cri_credentials_fn(struct pod_images *store, struct pod_image_request *r,
				struct arena *a, struct image_auths *ret);
void cri_set_store(struct cri *c, struct pod_images *store, cri_credentials_fn *find);
/* Why no pod can start; NULL = they can. Borrowed for this turn. */
const char *cri_not_ready(const struct cri *c);

/* As images_list, with the lists of names in the arena, and images_collect. */
size_t cri_list_images(struct cri *c, struct arena *a, struct image_view *ret, size_t max);
void cri_collect_images(struct cri *c);
void cri_reconfigure(struct cri *c, const struct config_agent *keys);

/* Blocks. *ret is "containerd://1.6.20", in the arena. */
struct err *cri_read_version(struct arena *a, const char *socket, const char **ret) MUST_CHECK;
/*
 * Notes in `dir` which back end runs the pods from now on (socket NULL: the built-in one). If it was
 * another one, ends that one's containers first, so that none runs twice. Blocks.
 */
struct err *cri_switch(const struct cri_config *config) MUST_CHECK;

#endif
