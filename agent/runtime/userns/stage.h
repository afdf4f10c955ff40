/* SPDX-License-Identifier: Apache-2.0 */
/* Mounts from which a container with a user namespace is created. Blocks; any thread. */
#ifndef AGENT_RUNTIME_USERNS_STAGE_H
#define AGENT_RUNTIME_USERNS_STAGE_H

#include "base/mem.h"

/* The stage of a container is <STAGE_DIR>/<uid of the pod>/<id>. */
#define STAGE_DIR "/run/tripod-userns"

/* Mounts the root and the sources of a config.json below `dir`, and appends a config.json that names
 * these. userns: path of the namespace, for mounts with the option "idmap". */
struct err *stage_mount(const char *dir, const char *userns, struct bytes config,
			struct buf *out) MUST_CHECK;
/* When the creation has ended, also after an error. The directory stays: `runc exec` needs it. */
void stage_unmount(const char *dir);
/* Removes the stage of a container, or all of a pod. Idempotent. */
struct err *stage_remove(const char *dir) MUST_CHECK;

#endif
