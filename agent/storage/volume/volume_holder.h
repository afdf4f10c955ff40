/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which pod of the node has a volume with the access mode ReadWriteOncePod. The scheduler checks that too,
 * but pods with a nodeName in their spec bypass it, and a pod that was deleted by force may still run.
 */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_HOLDER_H
#define AGENT_STORAGE_VOLUME_VOLUME_HOLDER_H

#include "base/mem.h"

/*
 * Gives the PersistentVolume to the pod with this directory, until its volumes are removed. CONFLICT: a
 * pod beside it has the volume. Idempotent. The loop's thread, which makes it atomic.
 * label: the SELinux label that the pod gives the volume, for the message; "" = none.
 */
struct err *volume_holder_take(const char *pod_dir, const char *volume,
			       const char *label) MUST_CHECK;

/* Marks are empty files that say which volumes a pod has. They are removed with its volumes. Any thread. */
struct err *volume_mark_write(const char *pod_dir, const char *mark) MUST_CHECK;
/* Whether a pod beside this one has the mark. */
struct err *volume_mark_find(const char *pod_dir, const char *mark, bool *ret) MUST_CHECK;

#endif
