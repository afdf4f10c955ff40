/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the resource that a CustomResourceDefinition serves. Malformed definitions serve
 * none.
 */
#include "ctrl/core/custom_resource.h"

#include "api/machinery/condition.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/metadata.h"

struct value *custom_definition_head(struct arena *a, struct bytes stored)
{
	struct value *v = ARENA_NEW(a, struct value);
	struct err *e = custom_definition_read(a, stored, v, NULL);

	if (e != NULL)
		v = NULL;
	err_free(e);
	return v;
}

/*
 * The storage version if it is served or the definition is being deleted; otherwise the first
 * served version.
 */
static const struct value *choose_version(const struct value *definition)
{
	const struct value *versions = value_path(definition, "spec.versions"), *served = NULL;
	bool deleting = metadata_is_deleting(definition);

	VALUE_FOR(v, versions) {
		bool is_served = value_true(value_get(v, "served"));

		if (value_true(value_get(v, "storage")) && (is_served || deleting))
			return v;
		if (served == NULL && is_served)
			served = v;
	}
	return served;
}

bool custom_resource_read(struct arena *a, const struct value *definition,
			  struct custom_resource *ret)
{
	const struct value *names = value_path(definition, "status.acceptedNames"),
			   *version = choose_version(definition);

	if (version == NULL ||
	    !condition_is(value_get(definition, "status"), "Established", "True"))
		return false;
	*ret = (struct custom_resource){
		.group = value_cstr(a, value_path(definition, "spec.group")),
		.version = value_get_cstr(a, version, "name"),
		.plural = value_get_cstr(a, names, "plural"),
		.kind = value_get_cstr(a, names, "kind"),
		.namespaced = value_is(value_path(definition, "spec.scope"), "Namespaced"),
		.has_scale = value_path(version, "subresources.scale") != NULL,
	};
	return true;
}

size_t custom_resources_read(struct arena *a, const struct cache_kind *definitions,
			     struct custom_resource *ret)
{
	struct cache_cursor at;
	scoped_arena one = { 0 };
	size_t n = 0;

	arena_init(&one, 65536);
	for (const struct cache_row *r = cache_first(definitions, &at); r != NULL;
	     r = cache_next(&at)) {
		const struct value *definition = custom_definition_head(&one, r->object);

		if (definition != NULL && custom_resource_read(a, definition, &ret[n]))
			n++;
		arena_reset(&one);
	}
	return n;
}

const char *custom_resource_version(struct arena *a, const struct cache_kind *definitions,
				    const struct cache_resource *r)
{
	const struct cache_row *row =
		cache_get(definitions, "", arena_printf(a, "%s.%s", r->resource, r->group));
	const struct value *definition =
		row == NULL ? NULL : custom_definition_head(a, row->object);
	struct custom_resource served;

	return definition != NULL && custom_resource_read(a, definition, &served) ? served.version
										  : NULL;
}
