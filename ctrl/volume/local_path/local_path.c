/* SPDX-License-Identifier: Apache-2.0 */
/* step: names, sizes and requests of local volumes. */
#include "ctrl/volume/local_path/local_path.h"

#define DIRECTORY_MAX 250 /* NAME_MAX is 255. */

const struct value *local_path_class_of(struct reconcile *rc, const struct value *claim)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_STORAGE_CLASS), "",
						volume_class(rc->arena, claim));
	const struct value *storage_class = row == NULL ? NULL : cache_read(rc->arena, row);

	return storage_class != NULL && local_path_serves(storage_class) ? storage_class : NULL;
}

bool local_path_made(const struct value *volume)
{
	return value_is(volume_note(volume, PROVISIONED_BY), LOCAL_PATH_PROVISIONED_BY);
}

const char *local_path_directory(struct arena *a, const char *volume, const char *ns,
				 const char *claim)
{
	return arena_printf(a, "%.*s", DIRECTORY_MAX,
			    arena_printf(a, "%s_%s_%s", volume, ns, claim));
}

const char *local_path_directory_of(struct arena *a, const struct value *volume)
{
	const struct value *host = value_path(volume, "spec.hostPath.path");
	const char *path =
		value_cstr(a, host != NULL ? host : value_path(volume, "spec.local.path"));
	const char *slash = strrchr(path, '/');

	return slash != NULL ? slash + 1 : path;
}

struct plan_op *local_path_request(struct reconcile *rc, const char *node, const char *action,
				   const char *directory, int64_t bytes)
{
	scoped_buf query = { 0 };

	buf_add_str(&query, "name=");
	buf_add_escaped(&query, BYTES_STR(directory), "");
	buf_printf(&query, "&bytes=%lld", (long long)bytes);
	return plan_node_call(rc->plan, node, arena_printf(rc->arena, "localVolumes/%s", action),
			      arena_text(rc->arena, buf_bytes(&query)));
}
