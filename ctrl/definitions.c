/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: creates and upgrades CustomResourceDefinitions. Nothing is ever deleted.
 *
 * An annotation records the revision of the file and the generation that was written. A definition is replaced
 * only by a later revision, and only if nobody else has changed it.
 * [fields: unchecked]
 */
#include "ctrl/definitions.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/installed.h"
#include "ctrl/core/custom_resource.h"

static bool is_outdated(struct arena *a, const struct cache_row *row, int64_t revision)
{
	const char *text = value_cstr(
		a, metadata_annotation(custom_definition_head(a, row->object), INSTALLED_NOTE));
	long long installed, generation;

	return sscanf(text, "%18lld/%18lld", &installed, &generation) == 2 &&
	       installed < revision && generation == row->generation && !row->deleting;
}

/*
 * Gives up all fields but the annotation, so that the project's own definitions apply without conflicts. Without
 * any entry, the first apply would meet an unknown manager of all fields.
 */
static void yield_fields(struct reconcile *rc, const struct cache_row *row)
{
	static const char kept[] =
		"{\"f:metadata\":{\"f:annotations\":{\"f:" INSTALLED_NOTE "\":{}}}}";
	struct arena *a = rc->arena;
	const struct value *entries =
		value_path(custom_definition_head(a, row->object), "metadata.managedFields");

	for (size_t i = 0; i < value_count(entries); i++) {
		struct value *entry = value_at(entries, i);
		const char *fields = arena_json_text(a, entry);

		if (!value_is(value_get(entry, "manager"), "kube-controller-manager") ||
		    strstr(fields, "\"f:" INSTALLED_NOTE "\"") == NULL ||
		    strstr(fields, "\"f:spec\"") == NULL)
			continue;
		value_set(a, entry, "fieldsV1", value_raw(BYTES_STR(kept)));
		plan_patch(rc->plan, row, "", CLIENT_MERGE_PATCH,
			   arena_printf(a,
					"{\"metadata\":{\"resourceVersion\":\"%lld\","
					"\"managedFields\":%s}}",
					(long long)row->revision, arena_json_text(a, entries)))
			->alone = true;
		return;
	}
}

static struct value describe_version(struct arena *a, const struct value *kind,
				     const struct value *name)
{
	const struct value *own = value_get(kind, "schema"); /* Of a kind without a spec. */
	struct value version = value_object(),
		     schema = own != NULL ? value_copy(a, own) : value_object(),
		     *properties = value_need_object(a, &schema, "properties");

	value_set_str(a, value_need_object(a, properties, "apiVersion"), "type", "string");
	value_set_str(a, value_need_object(a, properties, "kind"), "type", "string");
	value_set_str(a, value_need_object(a, properties, "metadata"), "type", "object");
	value_take(a, properties, kind, "spec");
	value_take(a, properties, kind, "status");
	value_set_str(a, &schema, "type", "object");
	if (own == NULL)
		value_append(a, value_need_list(a, &schema, "required"), value_str("spec"));
	value_set(a, &version, "name", *name);
	value_set(a, &version, "served", value_bool(true));
	value_set(a, &version, "storage",
		  value_bool(name == value_at(value_get(kind, "versions"), 0)));
	value_set(a, value_need_object(a, &version, "schema"), "openAPIV3Schema", schema);
	value_take(a, &version, kind, "additionalPrinterColumns");
	if (value_get(kind, "status") != NULL)
		value_need_object(a, value_need_object(a, &version, "subresources"), "status");
	return version;
}

static struct value describe_spec(struct arena *a, const struct value *group,
				  const struct value *kind)
{
	struct value spec = value_object(), names = value_copy(a, value_get(kind, "names"));

	value_take(a, &names, group, "categories");
	value_take(a, &spec, group, "group");
	value_set_str(a, &spec, "scope",
		      value_is(value_get(kind, "scope"), "Cluster") ? "Cluster" : "Namespaced");
	value_set(a, &spec, "names", names);
	VALUE_FOR(name, value_get(kind, "versions"))
		value_append(a, value_need_list(a, &spec, "versions"),
			     describe_version(a, kind, name));
	return spec;
}

static void plan_definition(struct reconcile *rc, const struct value *group,
			    const struct value *kind)
{
	const enum controller_kind of = KIND_CUSTOM_RESOURCE_DEFINITION;
	struct arena *a = rc->arena;
	const char *name = arena_printf(a, "%s.%s", value_cstr(a, value_path(kind, "names.plural")),
					value_get_cstr(a, group, "group"));
	const struct cache_row *row = cache_get(reconcile_kind(rc, of), "", name);
	const int64_t revision = value_integer(value_get(kind, "revision"));
	struct value object = value_object(), meta = value_object(),
		     annotations = value_copy(a, value_get(group, "annotations"));

	if (row != NULL && !is_outdated(a, row, revision)) {
		yield_fields(rc, row);
		return;
	}
	value_set_str(a, &annotations, INSTALLED_NOTE,
		      arena_printf(a, "%lld/%lld", (long long)revision,
				   row == NULL ? 1 : (long long)row->generation + 1));
	value_set_str(a, &meta, "name", name);
	value_set(a, &meta, "annotations", annotations);
	value_take(a, &meta, kind, "labels");
	if (row != NULL)
		value_set_str(a, &meta, "resourceVersion",
			      arena_printf(a, "%lld", (long long)row->revision));
	value_set_str(a, &object, "apiVersion", kind_api_version(of));
	value_set_str(a, &object, "kind", kind_name(of));
	value_set(a, &object, "metadata", meta);
	value_set(a, &object, "spec", describe_spec(a, group, kind));
	if (row == NULL)
		plan_create_json(rc->plan, kind_resource(of), "", name, arena_json_text(a, &object))
			->alone = true;
	else
		plan_patch(rc->plan, row, "", CLIENT_MERGE_PATCH, arena_json_text(a, &object))
			->alone = true;
}

void definitions_install(struct reconcile *rc, const struct value *group)
{
	VALUE_FOR(kind, value_get(group, "kinds"))
		plan_definition(rc, group, kind);
}
