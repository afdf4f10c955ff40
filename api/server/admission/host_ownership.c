/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: IngressHostOwnership, a plugin of our own. It refuses an Ingress that would take a host of another
 * namespace (host_owners.h). The request has waited until the index has all earlier writes.
 */
#include "api/machinery/tripod/ingress_class.h"
#include "api/server/admission/optional.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/authz_node.h"

struct err *host_ownership_validate(struct admission *ad)
{
	struct api_request *r = ad->r;
	struct api_auth *auth = auth_of(r->server);
	struct host_ruling ruling;

	if (auth == NULL || !admission_writes(ad, "networking.k8s.io", "ingresses"))
		return NULL;
	ruling = node_graph_judge_hosts(auth_node_graph(auth), r->a, &r->object, &r->old);
	switch (ruling.objection) {
	case HOST_NEEDS_CONSENT:
		return admission_forbid(
			ad,
			"the host %s belongs to another namespace, which can share it by the "
			"annotation " INGRESS_HOST_NAMESPACES " of its oldest Ingress",
			ruling.host);
	case HOST_NEEDS_NEW_INGRESS:
		return admission_forbid(ad,
					"the host %s belongs to a newer Ingress of another "
					"namespace; create a new Ingress to share it",
					ruling.host);
	case HOST_NEEDS_NEXT_SECOND:
		return status_new(ERR_TOO_MANY_REQUESTS, 429, "TooManyRequests", 1,
				  "another namespace has only just claimed the host %s; try again",
				  ruling.host);
	case HOST_NO_OBJECTION:
		break;
	}
	return NULL;
}
