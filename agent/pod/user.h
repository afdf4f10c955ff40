/* SPDX-License-Identifier: Apache-2.0 */
/* User and groups of a container's process, from the pod, the image configuration and the image's
 * /etc/passwd and /etc/group. Blocks; called from jobs. */
#ifndef AGENT_POD_USER_H
#define AGENT_POD_USER_H

#include "api/machinery/value.h"

struct container_user {
	uint32_t uid, gid;
	uint32_t groups[1024]; /* Supplementary groups, sorted; more are an error. */
	size_t group_count;
	char name[64]; /* The image's user if it is a name, otherwise "". */
};

/* image_user: "", "1000", "app", "app:staff", "0:0". */
struct err *container_user(const struct value *pod, const struct value *container,
			   const char *image_user, const char *rootfs,
			   struct container_user *ret) MUST_CHECK;
/* Without the image's files, for a runtime that reads them: a name has the uid UINT32_MAX, and the groups
 * are only those of the pod. */
struct err *container_user_unresolved(const struct value *pod, const struct value *container,
				      const char *image_user,
				      struct container_user *ret) MUST_CHECK;
struct err *container_user_add_group(struct container_user *u, uint32_t gid) MUST_CHECK;

/* kubelet's verifyRunAsNonRoot; errors have the message of CreateContainerConfigError. */
struct err *container_user_check(const struct value *pod, const struct value *container,
				 const char *image_user,
				 const struct container_user *user) MUST_CHECK;

#endif
