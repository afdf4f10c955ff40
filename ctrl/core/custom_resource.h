/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The resource that a CustomResourceDefinition serves, for code that handles objects of all kinds.
 */
#ifndef CTRL_CORE_CUSTOM_RESOURCE_H
#define CTRL_CORE_CUSTOM_RESOURCE_H

#include "api/client/cache.h"

struct custom_resource {
	const char *group, *version, *plural, *kind;
	bool namespaced;
	bool has_scale; /* Objects have the scale subresource. */
};
/*
 * Reads a stored definition without the schemas of its versions, which are most of its size. The
 * result must not be written back. NULL if it cannot be read.
 */
struct value *custom_definition_head(struct arena *a, struct bytes stored);
/*
 * Returns false if the definition does not serve a resource (yet). Chooses the storage version if
 * it is served; all versions have the same objects. Strings are in the arena.
 */
bool custom_resource_read(struct arena *a, const struct value *definition,
			  struct custom_resource *ret);
/* The resources of all definitions in a cache. ret must have room for definitions->count. */
size_t custom_resources_read(struct arena *a, const struct cache_kind *definitions,
			     struct custom_resource *ret);
/* The version of a resource that custom_resource_read chooses, in the arena; NULL: no definition serves it. */
const char *custom_resource_version(struct arena *a, const struct cache_kind *definitions,
				    const struct cache_resource *r);

#endif
