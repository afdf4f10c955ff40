/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration of kubelet's credential providers, and their messages. Pure; results are in the arena. */
#ifndef AGENT_RUNTIME_IMAGE_SOURCES_PROVIDER_DOCUMENTS_H
#define AGENT_RUNTIME_IMAGE_SOURCES_PROVIDER_DOCUMENTS_H

#include "agent/runtime/image/image_auth.h"

struct provider {
	const char *name, *api_version;
	const char **patterns, **args, **env; /* NULL-terminated; env has "NAME=value". */
	int64_t cache_ms;
	const char *identity; /* Differs if any setting does. */
};
struct provider_list {
	struct provider *items;
	size_t count;
};
/* An empty text has no providers. */
struct err *provider_list_parse(struct arena *a, struct bytes yaml,
				struct provider_list *ret) MUST_CHECK;
bool provider_matches(const struct provider *p, const struct image_ref *ref);
void provider_write_request(const struct provider *p, const struct image_ref *ref, struct buf *out);

/* The images for which a response may be used again. */
enum provider_scope { PROVIDER_IMAGE, PROVIDER_REGISTRY, PROVIDER_GLOBAL, PROVIDER_SCOPES };
/* Equal for the images of one scope. */
const char *provider_cache_key(struct arena *a, const struct provider *p, enum provider_scope scope,
			       const struct image_ref *ref);

struct provider_response {
	enum provider_scope scope;
	int64_t cache_ms;
	struct image_auths auths; /* Those for the image, the most specific first. */
};
/* Errors quote nothing of the text. */
struct err *provider_response_parse(struct arena *a, const struct provider *p,
				    const struct image_ref *ref, struct bytes json,
				    struct provider_response *ret) MUST_CHECK;

#endif
