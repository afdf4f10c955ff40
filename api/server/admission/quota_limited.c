/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: limitedResources of the plugin ResourceQuota. What they name can be used only in a namespace
 * that has a quota for it.
 */
#include "api/machinery/storage_keys.h"
#include "api/server/admission/optional.h"
#include "api/server/admission/quota_usage.h"
#include "api/server/strategy/rules.h"

struct cover {
	struct api_request *r;
	struct value names;  /* Set of limited resource names that no quota has covered yet. */
	struct value scopes; /* List of limited scopes that the object is in. */
	struct value covered_scopes; /* Set of their names. */
};

static bool is_in_scope(struct api_request *r, const struct value *requirement)
{
	struct value spec = value_object();

	value_append(r->a,
		     value_need_list(r->a, value_need_object(r->a, &spec, "scopeSelector"),
				     "matchExpressions"),
		     *requirement);
	return quota_matches(r->a, &spec, r->at.group, r->at.resource, &r->object);
}

/* As in Kubernetes, its scopes hold whatever its resource is. [fields: unchecked] */
static void add_limited(struct cover *c, const struct value *limited, const struct amounts *usage)
{
	const struct value *scopes = value_get(limited, "matchScopes"),
			   *parts = value_get(limited, "matchContains");
	struct api_request *r = c->r;

	for (EACH(i, scopes)) {
		if (is_in_scope(r, value_at(scopes, i)))
			value_append(r->a, &c->scopes, *value_at(scopes, i));
	}
	if (!bytes_eq_str(value_get_bytes(limited, "apiGroup"), r->at.group) ||
	    !value_is(value_get(limited, "resource"), r->at.resource))
		return;
	for (EACH(i, parts)) {
		const struct bytes part = value_bytes(value_at(parts, i));

		for (size_t k = 0; k < usage->count; k++) {
			const struct bytes name = usage->items[k].name;

			if (part.len == 0 ||
			    memmem(name.data, name.len, part.data, part.len) != NULL)
				text_once(r->a, &c->names, name);
		}
	}
}

static void cover_scope(struct cover *c, const struct value *requirement)
{
	if (is_in_scope(c->r, requirement))
		text_once(c->r->a, &c->covered_scopes, value_get_bytes(requirement, "scopeName"));
}

static bool visit_quota(void *data, const char *key, int64_t revision, struct value *quota)
{
	struct cover *c = data;
	struct api_request *r = c->r;
	const struct value *spec = quota_without_repeats(r->a, value_get(quota, "spec")),
			   *hard = value_get(spec, "hard");
	const struct value *scopes = value_get(spec, "scopes"),
			   *selectors = value_path(spec, "scopeSelector.matchExpressions");

	for (EACH(i, scopes)) {
		struct value requirement = value_object();

		value_set(r->a, &requirement, "scopeName", *value_at(scopes, i));
		cover_scope(c, &requirement);
	}
	for (EACH(i, selectors))
		cover_scope(c, value_at(selectors, i));
	if (quota_matches(r->a, spec, r->at.group, r->at.resource, &r->object)) {
		for (EACH(i, hard))
			value_remove_key(&c->names, member_key(value_member_at(hard, i)));
	}
	return true;
}

/* As Go prints the struct. */
static void print_scope(struct arena *a, const struct value *scope, struct buf *out)
{
	const struct value *values = value_get(scope, "values");

	buf_printf(out, "%s{%s %s [", out->len > 0 ? " " : "",
		   value_get_cstr(a, scope, "scopeName"), value_get_cstr(a, scope, "operator"));
	for (EACH(i, values))
		buf_printf(out, "%s%s", i > 0 ? " " : "", value_cstr(a, value_at(values, i)));
	buf_add_str(out, "]}");
}

struct err *quota_require_cover(struct admission *ad, const struct value *limited,
				const struct amounts *usage)
{
	struct cover c = { ad->r, value_object(), value_list(), value_object() };
	struct arena *a = ad->r->a;
	scoped_buf text = { 0 };

	for (EACH(i, limited))
		add_limited(&c, value_at(limited, i), usage);
	if (c.names.len == 0 && c.scopes.len == 0)
		return NULL;
	TRY(admission_each(ad, arena_printf(a, KEYS_RESOURCE_QUOTAS "%s/", ad->r->at.ns),
			   visit_quota, &c));
	value_sort(&c.names);
	for (EACH(i, &c.names))
		buf_printf(&text, "%s%s", i > 0 ? "," : "",
			   arena_text(a, member_key(value_member_at(&c.names, i))));
	if (text.len > 0)
		return admission_forbid(ad, "insufficient quota to consume: %s",
					arena_text(a, buf_bytes(&text)));
	for (EACH(i, &c.scopes)) {
		const struct value *scope = value_at(&c.scopes, i);

		if (value_get_key(&c.covered_scopes, value_get_bytes(scope, "scopeName")) == NULL)
			print_scope(a, scope, &text);
	}
	if (text.len > 0)
		return ADMISSION_PLAIN_ERROR("insufficient quota to match these scopes: [%s]",
					     arena_text(a, buf_bytes(&text)));
	return NULL;
}
