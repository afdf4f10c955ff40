/* SPDX-License-Identifier: Apache-2.0 */
/* User namespaces of pods, each named by the path at which it is pinned. Blocks; called from jobs. */
#ifndef AGENT_RUNTIME_USERNS_USERNS_H
#define AGENT_RUNTIME_USERNS_USERNS_H

#include "api/machinery/kubelet/id_range.h"

/* Like unshare(flags) for the calling thread, but the namespaces belong to a new user namespace,
 * which the thread does not enter. *ret_fd refers to that one. */
struct err *userns_unshare(struct id_range users, int flags, int *ret_fd) MUST_CHECK;

/* These return 0 or an errno. */
/* Writes a file of /proc/sys from inside, so that IDs in the value are those of the pod. */
int userns_write_sysctl(const char *userns, const char *path, const char *value);
/* Runs the program `image` as root of the namespace and first process of a new process namespace,
 * with `report` as its descriptor 4. It is a child of this process. */
int userns_spawn_init(const char *userns, int image, int report, char *const argv[], int *ret_pid);

#endif
