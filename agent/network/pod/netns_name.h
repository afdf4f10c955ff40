/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Names in /run/netns for the network namespaces of pods, as containerd gives them. The daemons of
 * Cilium, Istio and Multus run in pods that mount only that directory. Functions block briefly.
 */
#ifndef AGENT_NETWORK_POD_NETNS_NAME_H
#define AGENT_NETWORK_POD_NETNS_NAME_H

#include "base/err.h"
#include "base/mem.h"

/* Makes the directory a shared mount, so that later names appear in containers that have it. */
struct err *netns_names_prepare(void) MUST_CHECK;
const char *netns_name_path(struct arena *a, const char *uid);
bool netns_is_name(const char *path);
/* Mounts the namespace `netns` on `path`, in place of an earlier one. */
struct err *netns_name_add(const char *path, const char *netns) MUST_CHECK;
/* Does nothing unless `path` is such a name. */
void netns_name_remove(const char *path);
/* Removes the names of all pods in the records of an agent that has ended. */
void netns_names_remove(const char *agent_dir);

#endif
