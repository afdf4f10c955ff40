/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Effective resources of a pod (component-helpers/resource): the sum of its containers or the
 * largest init container, with sidecars included in both. Pure. Used by validation, quality of
 * service, LimitRanger and ResourceQuota.
 */
#ifndef API_SERVER_STRATEGY_CORE_POD_RESOURCES_H
#define API_SERVER_STRATEGY_CORE_POD_RESOURCES_H

#include "api/machinery/quantity.h"
#include "api/machinery/value.h"

struct amount {
	struct bytes name; /* Borrowed from the tree. */
	struct quantity quantity;
};
struct amounts {
	struct arena *arena;
	struct amount *items;
	size_t count, cap;
	struct value places; /* Name to index, for long lists. */
};
/* Returns NULL if absent. */
struct quantity *amounts_find(const struct amounts *list, struct bytes name);
/* Adds the resource with 0 if absent. */
struct quantity *amounts_need(struct amounts *list, struct bytes name);
void amounts_add_map(struct amounts *list, const struct value *map);

/* Sum for the pod's containers. which: "requests" or "limits". */
void containers_total(struct amounts *list, const struct value *spec, const char *which);
/* Like containers_total, but pod-level resources take precedence and the overhead is added. */
void pod_total(struct amounts *list, const struct value *spec, const char *which);
/*
 * The spec in which each container has the larger of its desired resources and those in its status; only
 * the latter if the resize is infeasible (KEP-1287). Shares the rest with the pod.
 */
struct value pod_spec_during_resize(struct arena *a, const struct value *pod);

#endif
