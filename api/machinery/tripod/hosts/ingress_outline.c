/* SPDX-License-Identifier: Apache-2.0 */
/* step: reduces an Ingress to its outline. */
#include "api/machinery/tripod/hosts/ingress_outline.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/hosts/host_dates.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"

#define MARK "(outline)" /* The API refuses this key, so no user can set it. */

/* [fields: unchecked] */
static struct value select_annotations(struct arena *a, const struct value *ingress)
{
	static const char *const keys[] = {
		"kubernetes.io/ingress.class",
		INGRESS_HOST_NAMESPACES,
		INGRESS_HOSTS_SINCE,
		INGRESS_ANNOTATIONS "canary",
		INGRESS_ANNOTATIONS "rewrite-target",
		INGRESS_ANNOTATIONS "server-alias",
		INGRESS_ANNOTATIONS "use-regex",
		INGRESS_TRAEFIK "router.pathmatcher",
		INGRESS_TRAEFIK "router.priority",
		/* These also guard the paths that other Ingresses have on its hosts. */
		INGRESS_ANNOTATIONS "auth-tls-match-cn",
		INGRESS_ANNOTATIONS "auth-tls-secret",
		INGRESS_ANNOTATIONS "auth-tls-verify-client",
	};
	struct value kept = value_object();

	value_set_str(a, &kept, MARK, "true");
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		value_take(a, &kept, metadata_annotations(ingress), keys[i]);
	return kept;
}

struct value ingress_outline_make(struct arena *a, const struct value *ingress)
{
	static const char *const identity[] = { "creationTimestamp", "name", "namespace", "uid" };
	struct value outline = value_copy(a, ingress), meta = value_object();
	struct value spec = value_copy(a, value_get(ingress, "spec"));

	for (size_t i = 0; i < ARRAY_SIZE(identity); i++)
		value_take(a, &meta, value_get(ingress, "metadata"), identity[i]);
	value_set(a, &meta, "annotations", select_annotations(a, ingress));
	value_remove(&spec, "tls");
	value_set(a, &outline, "metadata", meta);
	value_set(a, &outline, "spec", spec);
	return outline;
}

void ingress_outline_write(struct bytes stored, struct buf *out)
{
	struct value ingress, outline;
	scoped_arena a = { 0 };
	struct type type;
	scoped_err struct err *e = codec_storage_read(&a, stored, &type, &ingress);

	if (e != NULL)
		return;
	outline = ingress_outline_make(&a, &ingress);
	codec_storage_write(type, NULL, &outline, out);
}

bool ingress_is_outline(const struct value *ingress)
{
	return metadata_annotation(ingress, MARK) != NULL;
}
