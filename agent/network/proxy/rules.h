/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies the proxy's commands to the kernel. Combines the changes of a loop iteration into one
 * transaction, runs one at a time, and replaces everything after a failure.
 */
#ifndef AGENT_NETWORK_PROXY_RULES_H
#define AGENT_NETWORK_PROXY_RULES_H

#include "agent/network/nft.h"

struct rules;
/* dir: for the file of listeners.h. */
struct rules *rules_new(struct loop *loop, struct worker *worker, const struct proxy_config *config,
			struct services *services, const char *dir);
/* Only after closed(data) of rules_close was called. */
void rules_free(struct rules *r);
/* Starts no further transaction and calls `closed` after the running one. Rules stay in the
 * kernel. */
void rules_close(struct rules *r, void (*closed)(void *data), void *data);

/* Services, endpoints and nodes are known. No rules are applied before this call. */
void rules_begin(struct rules *r);
/* Must be called after rows were added to services->changed. */
void rules_update(struct rules *r);
/* The same after services_set_avoided. Connections that wait for an avoided endpoint get another one. */
void rules_update_avoided(struct rules *r);
/* Measures the time from a change of pods (Unix time) until the kernel has its rules. Changes before
 * rules_begin are ignored. */
void rules_measure(struct rules *r, int64_t changed_ms);
void rules_set_nodes(struct rules *r, const char *const *pod_cidrs, size_t cidr_count,
		     const char *const *own_cidrs, size_t own_count,
		     const char *const *node_addresses, size_t address_count);
/* proxy_set_reserved */
void rules_set_reserved(struct rules *r, const struct cidr *list, size_t count);
/* NULL: this node has no Node object. */
void rules_set_own_node(struct rules *r, const struct node_row *node);
/* Looks for programs that have opened or closed a port, once a Service has used the node's own addresses. */
void rules_check_listeners(struct rules *r);
void rules_set_host_ports(struct rules *r, const char *uid, const struct ip *pods, size_t pod_count,
			  const struct proxy_host_port *ports, size_t count);
/* The transaction queue, shared with other tables. */
struct nft *rules_nft(struct rules *r);
/* True if at least one transaction ran and the last one succeeded. */
bool rules_healthy(const struct rules *r);
/* Until the first transaction has ended, the kernel has the rules of the previous run. */
bool rules_were_tried(const struct rules *r);
/* The last services.known_revision that has reached the kernel. */
int64_t rules_applied_revision(const struct rules *r);
/* Unix time at which the last transaction succeeded; 0 = none has. */
int64_t rules_synced_ms(const struct rules *r);

#endif
