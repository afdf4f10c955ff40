/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Attaches pods to the network by CNI. Each attachment is recorded in a file, so that a restarted
 * agent can check and remove it with the configuration that it was added with.
 */
#ifndef AGENT_NETWORK_POD_ATTACH_H
#define AGENT_NETWORK_POD_ATTACH_H

#include "agent/network/network.h"
#include "agent/network/pod/cni.h"
#include "agent/network/proxy/proxy.h"
#include "agent/pod/pod.h"

struct attach;
struct pod_sources_wait;
struct attach_config {
	struct loop *loop;
	enum cni_mode mode;
	/* Strings are copied. */
	/* Records are in <dir>/pods, leases of host-local in <dir>/addresses. */
	const char *dir;
	/* NULL: the generated configuration is used. Otherwise pods wait for one in this directory. */
	const char *conf_dir;
	/* If the node has used the generated configuration, it continues while conf_dir is empty. */
	bool keeps_generated;
	const char *path; /* CNI_PATH */
	unsigned mtu;     /* 0: the kernel's default. */
	/* Called each time a pod is added, with its addresses and host ports; without addresses when
	 * it was removed. */
	void (*set_host_ports)(void *data, const char *uid, const struct ip *pods, size_t pod_count,
			       const struct proxy_host_port *ports, size_t count);
	/* Called at the same times with the result of the CNI plugins; NULL: the pod was removed. */
	void (*set_result)(void *data, const char *ns, const char *uid, const struct value *result);
	/* As pod_sources_await, after set_result for a new pod. */
	bool (*await_rules)(void *data, struct pod_sources_wait *w);
	void *data;
};
struct err *attach_open(const struct attach_config *config, struct attach **ret) MUST_CHECK;
/* The podCIDRs of this node. `add` waits until they are known. */
void attach_set_cidrs(struct attach *t, const char *const *cidrs, size_t count);
/* Why pods cannot be connected, or NULL. Valid until the next call of another function. */
const char *attach_not_ready(const struct attach *t);
/* Looks at conf_dir again. */
void attach_check(struct attach *t);
/* True if the user provides the configuration, now or later, so that pods may not be on our bridge. */
bool attach_has_conf(const struct attach *t);
struct pod_network *attach_pods(struct attach *t);
/* Calls fn for each pod that was connected before the agent started, with its addresses, and the
 * callbacks of the configuration for those whose namespace still exists. */
void attach_each(struct attach *t,
		 void (*fn)(void *data, const char *ns, const char *name, const char *uid,
			    const struct ip *ips, size_t count),
		 void *data);
/* Waiting requests fail with CANCELED. Calls `closed` when nothing runs any more, and frees t. */
void attach_close(struct attach *t, void (*closed)(void *data), void *data);

#endif
