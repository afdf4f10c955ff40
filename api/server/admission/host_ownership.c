/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: IngressHostOwnership, a plugin of our own. It refuses an Ingress that would take a host of another
 * namespace (host_owners.h). The request has waited until the index has all earlier writes.
 *
 * Writes at the same moment cannot see each other there. So a write that claims a name also writes the key
 * of its shard, and is stored only if the shards that it has read are no newer than the index. The loser is
 * judged again in its next round. One compare of all Ingresses would let only one write pass at a time.
 */
#include "api/machinery/tripod/ingress_class.h"
#include "api/server/admission/optional.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/authz_node.h"

/* Not below "/tripod/", where each change wakes the masters. */
#define SHARD_KEY "/tripod-hosts/%u"

static void guard_shards(struct api_request *r, const struct host_ruling *ruling, int64_t judged)
{
	for (unsigned i = 0; i < HOST_SHARDS; i++) {
		struct store_kv *kv;
		const char *key;

		if ((ruling->read >> i & 1) == 0)
			continue;
		key = arena_printf(r->a, SHARD_KEY, i);
		kv = store_get_now(api_store(r->server), BYTES_STR(key), NULL);
		/* If the index lags behind the key, this compare fails. */
		commit_expect_revision(r->a, &r->commit, key,
				       kv != NULL && kv->mod_revision <= judged ? kv->mod_revision
										: 0);
		store_kv_unref(kv);
		if ((ruling->changed >> i & 1) != 0)
			commit_put(r->a, &r->commit, key, BYTES_STR(""));
	}
}

static struct err *validate_class(struct admission *ad, struct node_graph *graph)
{
	const char *usurper = node_graph_find_usurper(graph, ad->r->a, &ad->r->object);

	if (usurper == NULL)
		return NULL;
	return admission_forbid(ad,
				"its Ingress %s would take a host from a newer Ingress of another "
				"namespace; remove the host from one of them first",
				usurper);
}

struct err *host_ownership_validate(struct admission *ad)
{
	struct api_request *r = ad->r;
	struct api_auth *auth = auth_of(r->server);
	struct host_ruling ruling;
	int64_t judged;

	if (auth == NULL)
		return NULL;
	if (admission_is(ad, OPERATION_CREATE, "networking.k8s.io", "ingressclasses"))
		return validate_class(ad, auth_node_graph(auth));
	if (!admission_writes(ad, "networking.k8s.io", "ingresses"))
		return NULL;
	ruling = node_graph_judge_hosts(auth_node_graph(auth), r->a, &r->object, &r->old, &judged);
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
	guard_shards(r, &ruling, judged);
	return NULL;
}
