/* SPDX-License-Identifier: Apache-2.0 */
/* Resource usage of objects for quotas (Kubernetes: evaluators in pkg/quota/v1). Pure. */
#ifndef API_SERVER_ADMISSION_QUOTA_USAGE_H
#define API_SERVER_ADMISSION_QUOTA_USAGE_H

#include "api/server/strategy/core/pod_resources.h"

/* Returns true if the update can change the usage. Creation always does. */
bool quota_counts_update(const char *group, const char *resource, const struct value *old,
			 const struct value *object);
/* Adds the usage of the object for each resource name of quotas. Finished pods use nothing, nor do
 * those that should have terminated long before now_s (Unix time). */
void quota_usage(struct amounts *list, const char *group, const char *resource,
		 const struct value *object, int64_t now_s);
/*
 * A device of a ResourceClaim also counts as the extended resources of its class. Adds these to a list
 * that has quota_usage of only this claim. `names` maps classes to their extendedResourceName. `pod` is the
 * claim's owner or NULL: what it has been charged for is not counted again.
 */
void quota_extended_usage(struct amounts *list, const struct value *claim,
			  const struct value *names, const struct value *pod, int64_t now_s);
/* Adds now - before for each resource whose usage increased. */
void quota_add_increase(struct amounts *to, const struct amounts *now,
			const struct amounts *before);
bool quota_is_device_claim(const char *group, const char *resource);
/* Such an object counts only if it is a snapshot, in the namespace of its label. Callers select these. */
bool quota_is_replicated_volume(const char *group, const char *resource);
/* An equivalent spec that names each scope once. A stored one may repeat a scope 100,000 times. */
const struct value *quota_without_repeats(struct arena *a, const struct value *quota_spec);
/* Returns true if the object matches scopes and scopeSelector of the quota. */
bool quota_matches(struct arena *a, const struct value *quota_spec, const char *group,
		   const char *resource, const struct value *object);
/* Returns true if objects of the resource can use this resource name of a quota. */
bool quota_name_concerns(struct bytes name, const char *group, const char *resource);
/* Returns resources that the pod must specify, such as "requests.cpu for: c; limits.memory for:
 * c,d", or NULL. */
const char *quota_missing(struct arena *a, const struct value *hard, const struct value *pod);
/* Do quota_usage and quota_matches depend on the content of such an object? */
bool quota_reads_objects(const char *group, const char *resource);

#endif
