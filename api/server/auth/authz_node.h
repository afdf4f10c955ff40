/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authorization of nodes (Kubernetes: plugin/pkg/auth/authorizer/node, admission/noderestriction).
 *
 * The graph contains the pods of each node and what they refer to, the claims and secrets of
 * volumes, and attachments and resource slices by node. Watches on one loop update it; every API
 * loop reads it under a read-write lock, held for a few comparisons.
 */
#ifndef API_SERVER_AUTH_AUTHZ_NODE_H
#define API_SERVER_AUTH_AUTHZ_NODE_H

#include "api/machinery/tripod/hosts/host_owners.h"
#include "api/server/auth/rbac.h"

enum node_object {
	NODE_SECRET = 's',
	NODE_CONFIG_MAP = 'c',
	NODE_CLAIM = 'p',
	NODE_RESOURCE_CLAIM = 'r',
	NODE_SERVICE_ACCOUNT = 'a',
	NODE_POD = 'o',
	NODE_VOLUME = 'v',
	NODE_ATTACHMENT = 't',
	NODE_SLICE = 'l',
};

struct node_graph;
struct node_graph *node_graph_new(void);
void node_graph_free(struct node_graph *g);
/* Adds a pod, PersistentVolume, VolumeAttachment, ResourceSlice, Ingress or IngressClass under its
 * storage key; ignores other kinds. */
void node_graph_put(struct node_graph *g, struct bytes key, struct bytes stored);
void node_graph_remove(struct node_graph *g, struct bytes key);
void node_graph_clear(struct node_graph *g, struct bytes prefix);
/* Does the graph connect the object with the node? ns "" for cluster-scoped objects. Any thread. */
bool node_graph_reaches(struct node_graph *g, const char *node, enum node_object type,
			const char *ns, const char *name);

/* Does an Ingress of Tripod's own class use this Secret or ConfigMap? Any thread. */
bool node_graph_serves(struct node_graph *g, bool config_map, const char *ns, const char *name);
/* The graph has all changes of Ingresses up to this revision. */
void node_graph_set_ingress_revision(struct node_graph *g, int64_t revision);
struct host_dates node_graph_date_hosts(struct node_graph *g, struct arena *a,
					const struct host_write *w);
/* host_owners_judge for the Ingresses of the graph, which are those of *ret_revision or newer. Any thread. */
struct host_ruling node_graph_judge_hosts(struct node_graph *g, struct arena *a,
					  const struct host_write *w, int64_t *ret_revision);
/* Likewise host_owners_find_usurper. */
const char *node_graph_find_usurper(struct node_graph *g, struct arena *a,
				    const struct value *ingress_class);

/* Calls fn for each reference of a pod, possibly several times for the same name.
 * (authz_node_refs.c) */
typedef void node_ref_fn(void *data, enum node_object type, struct bytes name);
void node_refs_of_pod(const struct value *pod, node_ref_fn *fn, void *data);
/* Calls fn for each secret (namespace and name) that a node needs for a volume. */
typedef void node_secret_fn(void *data, struct bytes ns, struct bytes name);
void node_secrets_of_volume(const struct value *volume, node_secret_fn *fn, void *data);

/*
 * The node authorizer. `node` is its name; `rules` those of the role system:node, for resources
 * that are not restricted by node. ALLOW or NO_OPINION with a reason ("" = none; in the arena).
 */
enum decision node_decide(struct node_graph *g, const struct rbac_rules *rules, const char *node,
			  const struct attributes *at, struct arena *a, const char **ret_reason);

/* Is the request allowed to every agent because it serves Ingress? Every node serves all Ingresses,
 * whatever pods it runs, so access to their Secrets does not depend on the graph of pods. */
bool node_may_serve(struct node_graph *g, const struct attributes *at);

/*
 * Is the request allowed to every agent because the node's network needs it? `rules` are those of the
 * role tripod:node-network. *ret_outline: only the outlines of pods are.
 */
bool node_may_follow(const struct rbac_rules *rules, const struct attributes *at,
		     bool *ret_outline);

/*
 * Appends what agents get of pods on other nodes: what network policies select pods by, and their
 * addresses. `pod` is protobuf without envelope; invalid fields are left out.
 * (authz_node_outline.c)
 */
void node_pod_outline(struct bytes pod, struct buf *out);

/*
 * The admission plugin NodeRestriction: a node may change only its own objects. Allows requests of
 * other users. FORBIDDEN or NOT_FOUND. (authz_node_restriction.c)
 */
struct err *node_restriction_admit(struct admission *ad) MUST_CHECK;

#endif
