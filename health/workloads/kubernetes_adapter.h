/* SPDX-License-Identifier: Apache-2.0 */
/* What Kubernetes' components, and Tripod of any release, tell only in messages. Pure. */
#ifndef HEALTH_WORKLOADS_KUBERNETES_ADAPTER_H
#define HEALTH_WORKLOADS_KUBERNETES_ADAPTER_H

#include "base/mem.h"

/* For an Event of a failed probe, its field in the container, such as "livenessProbe"; or NULL. */
const char *kubernetes_failed_probe(struct bytes message);

struct denied_request {
	const char *resource, *group, *ns; /* "" if the authorizer's message has none. */
};
struct denied_request kubernetes_read_denial(struct arena *a, const char *message);

#endif
