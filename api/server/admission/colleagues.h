/* SPDX-License-Identifier: Apache-2.0 */
/* What keeps the users of `tripod user create --namespace` from starting privileged pods. Pure. */
#ifndef API_SERVER_ADMISSION_COLLEAGUES_H
#define API_SERVER_ADMISSION_COLLEAGUES_H

#include "api/machinery/value.h"

#define COLLEAGUE_LABEL       "tripod.io/user"                     /* Of their RoleBindings. */
#define COLLEAGUE_LEVEL_LABEL "pod-security.kubernetes.io/enforce" /* Of a Namespace. */

bool colleague_may_start_pods(const struct value *binding);

/* The kinds, all of version v1, whose pods a new level must not keep from starting. */
struct colleague_workload {
	const char *group, *resource;
	const char *template; /* Its path; NULL: the object is a pod. */
};
extern const struct colleague_workload colleague_workloads[];
extern const size_t colleague_workload_count;
/* Why the level baseline would refuse the pods of this object; "" if it would not. */
const char *colleague_find_privileges(struct arena *a, const struct colleague_workload *kind,
				      const struct value *object);

#endif
