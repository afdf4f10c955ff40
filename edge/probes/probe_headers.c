/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: combines the headers of the pod with defaults, as kubelet and Go's client do. The first
 * header of a name replaces its default, or removes it if the value is empty.
 */
#include "edge/probes/probe_headers.h"

static bool is_named(const struct edge_header *h, const char *name)
{
	return strcasecmp(h->name, name) == 0;
}

static const struct edge_header *find_first(const struct edge_probe *probe, const char *name)
{
	for (size_t i = 0; i < probe->header_count; i++)
		if (is_named(&probe->headers[i], name))
			return &probe->headers[i];
	return NULL;
}

static bool is_sent(const struct edge_probe *probe, const struct edge_header *h, bool is_fallback)
{
	if (!http_name_is_clean(BYTES_STR(h->name)) || !http_value_is_clean(h->value))
		return false;
	/* The server would wait for a body. */
	if (is_named(h, "Content-Length") || is_named(h, "Transfer-Encoding"))
		return false;
	if (is_named(h, "Authorization"))
		return !is_fallback;
	if (is_named(h, "User-Agent"))
		return h == find_first(probe, h->name) && h->value.len > 0;
	if (is_named(h, "Accept") || is_named(h, "Connection"))
		return find_first(probe, h->name)->value.len > 0;
	return !is_named(h, "Host");
}

static const char *choose_host(struct arena *a, const struct edge_probe *probe,
			       const struct probe_url *url)
{
	const struct edge_header *own = find_first(probe, "Host");

	if (own != NULL && !url->was_absolute && own->value.len > 0 &&
	    http_target_is_clean(own->value))
		return arena_text(a, own->value);
	return probe_url_authority(a, url);
}

static bool replaces_default(const struct edge_probe *probe, const char *name, bool is_fallback)
{
	const struct edge_header *own = find_first(probe, name);

	return own != NULL && !(is_fallback && is_named(own, "Authorization"));
}

struct probe_headers probe_headers_make(struct arena *a, const struct edge_probe *probe,
					const struct probe_url *url, bool is_fallback)
{
	const struct {
		const char *name, *value;
	} defaults[] = {
		{ "User-Agent", probe->user_agent },
		{ "Accept", "*/*" },
		{ "Connection", "close" },
		{ "Referer", url->referer },
		{ "Authorization", url->authorization },
	};
	struct probe_headers out = { .host = choose_host(a, probe, url) };

	out.list = arena_alloc(a, (probe->header_count + ARRAY_SIZE(defaults)) * sizeof(*out.list));
	for (size_t i = 0; i < probe->header_count; i++) {
		const struct edge_header *h = &probe->headers[i];

		if (is_sent(probe, h, is_fallback))
			out.list[out.count++] =
				(struct http_header){ BYTES_STR(h->name), h->value };
	}
	for (size_t i = 0; i < ARRAY_SIZE(defaults); i++)
		if (defaults[i].value != NULL &&
		    !replaces_default(probe, defaults[i].name, is_fallback))
			out.list[out.count++] =
				(struct http_header){ BYTES_STR(defaults[i].name),
						      BYTES_STR(defaults[i].value) };
	return out;
}
