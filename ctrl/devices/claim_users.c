/* SPDX-License-Identifier: Apache-2.0 */
/* step: what the controllers of ResourceClaims know about Pods. Nothing can fail. */
#include "ctrl/devices/claim_users.h"

#include "api/machinery/codec/wire.h"
#include "proto/out/k8s_numbers.h"

bool claim_user_has_entries(const struct cache_row *pod)
{
	return wire_payload(wire_payload(cache_message(pod), NUMBER_OF(Pod, spec)),
			    NUMBER_OF(PodSpec, resourceClaims))
		       .len > 0;
}

bool claim_user_is_done(const struct cache_row *pod)
{
	return pod_is_ended(pod) || (pod->deleting && pod->node[0] == '\0');
}

void claim_user_enqueue_claims(struct enqueue *e, const struct cache_row *pod)
{
	const struct cache_kind *claims = e->kinds[KIND_RESOURCE_CLAIM];
	const struct value *tree, *entries, *name;
	scoped_arena a = { 0 };
	struct cache_cursor at;

	if (claims->count == 0)
		return;
	for (const struct cache_row *c = cache_owned(claims, pod->uid, &at); c != NULL;
	     c = cache_next(&at))
		enqueue_key(e, c->ns, c->name);
	if (!claim_user_has_entries(pod))
		return;
	tree = cache_read(&a, pod);
	entries = value_path(tree, "spec.resourceClaims");
	VALUE_FOR(entry, entries) {
		device_claim_resolve(tree, entry, &name);
		if (name != NULL)
			enqueue_key(e, pod->ns, value_cstr(&a, name));
	}
}

bool claim_user_is_pod(const struct value *consumer)
{
	return value_empty(value_get(consumer, "apiGroup")) &&
	       value_is(value_get(consumer, "resource"), "pods");
}

const struct cache_row *claim_user_find(const struct reconcile *rc, const struct value *consumer)
{
	const struct cache_row *pod = cache_get(reconcile_kind(rc, KIND_POD), rc->ns,
						value_get_cstr(rc->arena, consumer, "name"));

	return pod != NULL && claim_user_is_pod(consumer) &&
			       value_is(value_get(consumer, "uid"), pod->uid)
		       ? pod
		       : NULL;
}
