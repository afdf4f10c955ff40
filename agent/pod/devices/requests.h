/* SPDX-License-Identifier: Apache-2.0 */
/* What a pod asks for, and which devices it gets. Pure; results are in the arena or borrowed. */
#ifndef AGENT_POD_DEVICES_REQUESTS_H
#define AGENT_POD_DEVICES_REQUESTS_H

#include "agent/pod/cpus/cpu_policy.h"

/* Init containers, then app containers; NULL after the last. */
const struct value *requests_container(const struct value *pod, size_t index);
/* Whether it ends before the next one starts, which can then have its devices and CPUs. */
bool requests_container_ends(const struct value *pod, size_t index);
/* Whether the scheduler has provided this extended resource by a claim. */
bool requests_is_claimed(const struct value *pod, const struct value *container,
			 struct bytes resource);

/* An object with the CPUs ("2-3") of each container that gets its own. Errors: see cpu_policy_choose. */
struct err *requests_cpus(struct arena *a, const struct value *pod, const struct cpu_policy *policy,
			  cpu_set_t available, struct value *ret) MUST_CHECK;

struct pod_claim {
	const char *name; /* Of the ResourceClaim; NULL: none is needed. */
	bool generated;   /* From a template: it must belong to the pod. */
};
/* spec.resourceClaims, then the claim for extended resources. */
size_t requests_claim_count(const struct value *pod);
struct err *requests_claim(struct arena *a, const struct value *pod, size_t index,
			   struct pod_claim *ret) MUST_CHECK;
/* Whether the pod may use this ResourceClaim. */
struct err *requests_check_claim(const struct value *pod, const struct pod_claim *wanted,
				 const struct value *claim) MUST_CHECK;

struct claim_use {
	const char *claim;       /* Name of the ResourceClaim. */
	const char *request;     /* "" = all. */
	const char *status_name; /* In allocatedResourcesStatus; NULL for an extended resource. */
};
size_t requests_claim_uses(struct arena *a, const struct value *pod, const struct value *container,
			   struct claim_use **ret);
/* Whether a device that a driver has prepared for these requests belongs to the use. */
bool claim_use_matches(const struct claim_use *use, const struct value *requests);

/* At most `count` ids: the required ones, the preferred ones that are available, other available ones. */
struct value requests_choose(struct arena *a, size_t count, const struct value *required,
			     const struct value *preferred, const struct value *available);

#endif
