/* SPDX-License-Identifier: Apache-2.0 */
/* Connects pods with AppArmor, user namespaces, swap and sysctls. Internal to agent/pod. */
#ifndef AGENT_POD_CONFINE_CONFINE_H
#define AGENT_POD_CONFINE_CONFINE_H

#include "agent/pod/admit.h"
#include "agent/pod/container_start.h"

/* Completes p->host, and logs settings that the node cannot follow. */
void confine_open(struct pods *p);
void confine_reconfigure(struct pods *p, const struct config_agent *before);
bool confine_admit(struct arena *a, const struct pod_worker *w, struct admit_refusal *ret);
/* Sets s->apparmor to a profile that the kernel has. Blocks. */
struct err *confine_choose_profile(struct container_start *s) MUST_CHECK;

/* Both set w->users for a pod with hostUsers: false. The second takes a free range unless one is
 * saved in the pod's directory. */
void confine_adopt_users(struct pod_worker *w);
struct err *confine_assign_users(struct pod_worker *w) MUST_CHECK;
/* The pod's user namespace, or zeroed. It has no path if the runtime makes the idmapped mounts. */
struct disk_idmap confine_idmap(struct arena *a, const struct pod_worker *w);
/* The stage (agent/runtime/userns/stage.h) of a container, or with id NULL of the pod; NULL = none. */
const char *confine_stage(struct arena *a, const struct pod_worker *w, const char *id);
/* For the metrics of pods with a user namespace. */
void confine_count_start(const struct pod_worker *w);
void confine_count_error(const struct pod_worker *w);

#endif
