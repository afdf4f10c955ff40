/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the shares and the identity of namespaces.
 *
 * A name in the setting means the first namespace that has had it since the setting was stored. The
 * status remembers its uid. [fields: unchecked]
 */
#include "ctrl/acme/acme.h"

bool acme_take_share(struct flow_pool *pool, const char *ns, int64_t size)
{
	const struct flow_client client = { ns };

	if (!flow_pool_has_room(pool, client, size))
		return false;
	flow_pool_take(pool, client, 1);
	return true;
}

int64_t acme_count_share(const struct flow_pool *pool, const char *ns)
{
	return flow_pool_load(pool, (struct flow_client){ ns });
}

static const struct cache_row *find_namespace(const struct acme_run *r, const char *ns)
{
	return cache_get(reconcile_kind(r->rc, KIND_NAMESPACE), "", ns);
}

bool acme_namespace_is_newer(const struct acme_run *r, const char *ns)
{
	const struct value *uid = value_get(&r->namespaces, ns);
	const struct cache_row *row = find_namespace(r, ns);

	return uid != NULL && (row == NULL || !value_is(uid, row->uid));
}

void acme_bind_namespaces(struct acme_run *r)
{
	VALUE_FOR(domain, value_get(&r->settings.document, "domains")) {
		struct value *listed = value_get(domain, "namespaces"), allowed = value_list();

		VALUE_FOR(item, listed) {
			const char *ns = value_cstr(r->a, item);
			const struct cache_row *row = find_namespace(r, ns);

			if (acme_namespace_is_newer(r, ns))
				continue;
			value_append(r->a, &allowed, *item);
			if (row != NULL)
				value_set_str(r->a, &r->namespaces, ns, row->uid);
		}
		*listed = allowed;
	}
}
