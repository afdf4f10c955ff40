/* SPDX-License-Identifier: Apache-2.0 */
/* io: see rights.h. */
#include "cli/client/rights.h"

#include "api/machinery/metadata.h"
#include "daemon/client/terminal.h"

#define DISCOVERY "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"

static struct value copy_text(const struct value *v, const char *path)
{
	return value_text(value_bytes(value_path(v, path)));
}

static struct value outline_definition(struct arena *a, const char *name,
				       const struct value *version, const struct value *resource)
{
	struct value names = OBJECT_OF(a, { "plural", copy_text(resource, "resource") },
				       { "singular", copy_text(resource, "singularResource") },
				       { "kind", copy_text(resource, "responseKind.kind") });
	struct value spec = OBJECT_OF(a, { "group", value_str(strchr(name, '.') + 1) },
				      { "scope", copy_text(resource, "scope") });

	value_take(a, &names, resource, "shortNames");
	value_append(a, value_need_list(a, &spec, "versions"),
		     OBJECT_OF(a, { "name", copy_text(version, "version") },
			       { "served", value_bool(true) }, { "storage", value_bool(true) }));
	return OBJECT_OF(a, { "metadata", OBJECT_OF(a, { "name", value_str(name) }) },
			 { "spec", spec }, { "status", OBJECT_OF(a, { "acceptedNames", names }) });
}

/* The versions come in the order of preference. */
static void outline_group(struct arena *a, const struct value *group, struct value *definitions)
{
	struct value seen = value_object();

	VALUE_FOR(version, value_get(group, "versions"))
		VALUE_FOR(resource, value_get(version, "resources")) {
			const char *name =
				arena_printf(a, "%s.%s", value_get_cstr(a, resource, "resource"),
					     metadata_name(a, group));

			if (value_get(&seen, name) == NULL)
				value_append(a, definitions,
					     outline_definition(a, name, version, resource));
			value_set(a, &seen, name, value_bool(true));
		}
}

struct err *rights_discover_definitions(struct masters *m, struct arena *a, struct value *ret)
{
	struct request_target api;
	struct value groups;

	TRY(masters_open_rest(m, &api));
	api.accept = DISCOVERY;
	TRY(request_api(&api, "GET", "/apis", NULL, a, &groups));
	*ret = value_list();
	VALUE_FOR(group, value_get(&groups, "items"))
		outline_group(a, group, ret);
	return NULL;
}
