/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rules of nftables' bridge family by which a pod can only send from its own MAC address, and from its
 * own IP addresses and those that its namespace allows (source_prefixes.h). For pods on the agent's own
 * bridge. One loop's thread.
 */
#ifndef AGENT_NETWORK_POD_POD_SOURCES_H
#define AGENT_NETWORK_POD_POD_SOURCES_H

#include "agent/network/nft.h"
#include "agent/network/pod/source_prefixes.h"
#include "api/client/client.h"
#include "api/machinery/value.h"
#include "base/list.h"
#include "base/map.h"

#define POD_SOURCE_IPS_MAX 4
struct pod_source {
	char port[16]; /* The pod's interface on the bridge. */
	char mac[18];
	struct ip ips[POD_SOURCE_IPS_MAX];
	size_t ip_count;
	char ns[64];
	char uid[];
};
/* Reads a CNI result. Returns NULL if it lacks any of this. Free with free(). */
struct pod_source *pod_source_read(const char *ns, const char *uid, const struct value *result);
/* Writes a transaction that replaces all rules. */
void pod_sources_rules(const struct pod_source *const *list, size_t count,
		       const struct source_prefixes *prefixes, struct buf *out);

struct pod_sources;
/* Leaves the rules of the previous run in place until the namespaces are known, since a pod that routes
 * for others would lose its connections. */
struct pod_sources *pod_sources_new(struct loop *loop, struct client *client, struct nft *nft);
/* result: of the CNI plugins; NULL = the pod was removed. */
void pod_sources_set(struct pod_sources *s, const char *ns, const char *uid,
		     const struct value *result);
size_t pod_sources_count(const struct pod_sources *s);
/* Adds the pods by their ports; valid until the next pod_sources_set. */
void pod_sources_ports(const struct pod_sources *s, struct map *out);
/* Leaves the rules in place. Calls closed(data) last, never inside this function. */
void pod_sources_close(struct pod_sources *s, void (*closed)(void *data), void *data);

struct pod_sources_wait {
	void (*done)(struct pod_sources_wait *w);
	struct list link;
	uint64_t transaction;
};
/* Calls `done` when the changes so far have been written, or that has failed. False, without a call,
 * if there are none or no master has been reached yet. No wait may be pending at pod_sources_close. */
bool pod_sources_await(struct pod_sources *s, struct pod_sources_wait *w);

#endif
