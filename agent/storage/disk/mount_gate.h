/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Volumes that other nodes may reach are mounted and unmounted only with a pass of this gate. By that, fencing
 * knows where a pod's volumes are, and when the kernel's list of mounts does not show all that may write to them.
 * The loop's thread.
 */
#ifndef AGENT_STORAGE_DISK_MOUNT_GATE_H
#define AGENT_STORAGE_DISK_MOUNT_GATE_H

#include "base/err.h"

/* Zeroed: none is held, or the pod needs none. */
struct mount_pass {
	struct mount_gate *gate;
	void *pod;
};

struct mount_gate {
	struct err *(*enter)(struct mount_gate *g, const char *pod_uid, const char *const *paths,
			     struct mount_pass *ret);
	void (*leave)(void *pod, bool has_ended);
};

/*
 * paths: at or below which something will be mounted, up to a NULL; NULL for an unmount. g may be NULL.
 * UNAVAILABLE: not now.
 */
MUST_CHECK static inline struct err *mount_gate_enter(struct mount_gate *g, const char *pod_uid,
						      const char *const *paths,
						      struct mount_pass *ret)
{
	return g == NULL ? NULL : g->enter(g, pod_uid, paths, ret);
}

/* e: the result of the operation. One that was given up may go on in a driver. */
static inline void mount_gate_leave(struct mount_pass *pass, const struct err *e)
{
	if (pass->gate != NULL)
		pass->gate->leave(pass->pod,
				  e == NULL || (e->code != ERR_TIMEOUT && e->code != ERR_CANCELED));
	pass->gate = NULL;
}

#endif
