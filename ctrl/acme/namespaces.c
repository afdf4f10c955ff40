/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the shares and the identity of namespaces.
 *
 * A name in the setting means the first namespace that has had it since the name was listed. The
 * status remembers the uid, and an annotation of the setting can allow another. [fields: unchecked]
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

const struct cache_row *acme_find_recreated(const struct acme_run *r, const char *ns)
{
	const struct value *uid = value_get(&r->namespaces, ns);
	const struct cache_row *row = find_namespace(r, ns);

	return uid != NULL && row != NULL && !value_is(uid, row->uid) ? row : NULL;
}

void acme_bind_namespaces(struct acme_run *r)
{
	const struct value *secret = cache_read(r->a, r->settings_row);
	struct value bound = value_object();

	VALUE_FOR(domain, value_get(&r->settings.document, "domains")) {
		struct value *listed = value_get(domain, "namespaces"), allowed = value_list();

		VALUE_FOR(item, listed) {
			const char *ns = value_cstr(r->a, item),
				   *uid = value_get_cstr(r->a, &r->namespaces, ns);
			const struct value *note = metadata_annotation(
				secret, arena_printf(r->a, ACME_NAMESPACE_NOTE "%s", ns));
			const struct cache_row *row = find_namespace(r, ns);

			if (row != NULL && (uid[0] == '\0' || value_is(note, row->uid)))
				uid = row->uid;
			value_set_nonempty(r->a, &bound, ns, uid);
			if (strcmp(uid, row != NULL ? row->uid : "") == 0)
				value_append(r->a, &allowed, *item);
		}
		*listed = allowed;
	}
	r->namespaces = bound;
}
