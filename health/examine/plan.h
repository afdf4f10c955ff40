/* SPDX-License-Identifier: Apache-2.0 */
/* What an examination tries, given the facts so far. Pure. */
#ifndef HEALTH_EXAMINE_PLAN_H
#define HEALTH_EXAMINE_PLAN_H

#include "api/machinery/value.h"

/* Targets of probes: the master on the node itself, and a top-level domain that does not exist. */
#define HEALTH_OWN_API   "own API"
#define HEALTH_NO_DOMAIN "tripod-doctor"

#define HEALTH_API_SERVICE  "default/kubernetes"
#define HEALTH_MACHINES_MAX 128

enum health_depth {
	/* Repeated without a person: a few peers for each node, and nothing that applications see. */
	HEALTH_WATCH,
	HEALTH_ROLLOUT, /* Also the tests of `tripod check`, and all pairs. */
	HEALTH_DOCTOR,  /* Also every Service. */
};

/* ---- plan.c ---- */

/* For each item of `machines`, a list of probes, which may be empty. */
struct value health_plan_probes(struct arena *a, const struct value *facts,
				enum health_depth depth);

const struct value *health_find_object(const struct value *list, const char *ns, const char *name);
const char *health_name_object(struct arena *a, const struct value *object); /* "shop/web" */
const char *health_node_address(struct arena *a, const struct value *node);
/* For each Service by that name, the lists of its `ready` and `unready` endpoints. */
struct value health_index_endpoints(struct arena *a, const struct value *facts);
/* Whether the setting `dns` replaces the servers of the nodes' resolv.conf. */
bool health_forwards_all(struct arena *a, const struct value *facts);
bool health_serves_ingress(struct arena *a, const struct value *facts, const struct value *ingress);
/* Whether Tripod has served one for the grace period, so that the nodes' proxies must run. */
bool health_has_ingresses(struct arena *a, const struct value *facts);
/* Whether nodes announce this entry of a LoadBalancer's status, which they do not for their own addresses. */
bool health_is_announced(const struct value *service, const struct value *entry);
/* "shop/web:80" or "shop/web:http", for the `service` of a backend: the target of its probe. */
const char *health_name_backend(struct arena *a, const struct value *ingress,
				const struct value *backend);

/* ---- references.c ---- */

struct value health_list_containers(struct arena *a, const struct value *pod); /* Also for init. */
/* Its ConfigMaps and Secrets: {kind, name, key, optional, container, use: variable, subPath or volume}. */
struct value health_list_references(struct arena *a, const struct value *pod);

/* ---- plan_requests.c ---- */

/* Requests with `method`, `path` and perhaps `body`, which change nothing. */
struct value health_plan_trials(struct arena *a, const struct value *facts);
/* "shop/tls" of each Secret that a judge wants to know. If they are too many, namespaces take turns. */
struct value health_plan_secrets(struct arena *a, const struct value *facts);
size_t health_secrets_max(const struct value *facts);
/* The logs that may explain a pod, with the request's `path`, and their `name` in the fact `logs`. */
struct value health_plan_logs(struct arena *a, const struct value *facts);
/* "NAMESPACE/UID", with the uid of the pod's controller or else its own. */
const char *health_name_log(struct arena *a, const struct value *pod);
/* Further lists, with `resource` and `path`, of which only metadata matter. Built-in ones have a `kind`. */
struct value health_plan_deletions(struct arena *a, const struct value *facts);
/* Those of the fact `longLists` again for each `namespace`, so that one team hides no other. */
struct value health_plan_split_lists(struct arena *a, const struct value *facts);
/* All admission webhooks, each with its `configuration` as kubectl names it. */
struct value health_list_webhooks(struct arena *a, const struct value *facts);

#endif
