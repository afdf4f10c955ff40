/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the endpoints of an image: the mirrors of its registry, then the default endpoint. The rules
 * are those by which k3s configures containerd (pkg/agent/containerd/config.go).
 */
#include <strings.h>

#include "agent/runtime/image/sources/registries.h"
#include "api/machinery/regexp/regexp.h"
#include "base/array.h"

static const struct registry_mirror *choose_mirror(const struct registries *r, const char *registry)
{
	const struct registry_mirror *own = registries_find_mirror(r, registry);
	const struct registry_host *h = registries_find_host(r, registry);

	/* Rewrites belong to endpoints, so k3s drops an entry that has nothing else. */
	if (own != NULL && own->count == 0 && value_count(own->rewrites) > 0)
		own = NULL;
	if (own != NULL || (h != NULL && (h->auths.count > 0 || h->written_tls != NULL)))
		return own;
	return registries_find_mirror(r, "*");
}

static bool is_repository(struct arena *a, const char *text)
{
	struct image_ref ref;
	scoped_err struct err *e = image_ref_parse(a, arena_printf(a, "localhost/%s", text), &ref);

	return e == NULL && strcmp(ref.repository, text) == 0;
}

/* Applies the first valid rule that changes the name. NULL: the result is invalid. */
static const char *rewrite_repository(struct arena *a, const struct value *rules, const char *name)
{
	for (size_t i = 0; i < value_member_count(rules); i++) {
		const struct member *rule = value_member_at(rules, i);
		struct regexp *pattern = NULL;
		scoped_err struct err *e = regexp_new(member_key(rule), &pattern);
		const char *result =
			e != NULL ? name
				  : regexp_replace(a, pattern, name, value_cstr(a, &rule->value));

		regexp_free(pattern);
		if (result == NULL || strcmp(result, name) != 0)
			return result != NULL && is_repository(a, result) ? result : NULL;
	}
	return name;
}

/* The author of a pod chooses the host of a default endpoint, so the passwords of "*" go only to
 * those that the administrator has listed. */
static struct image_endpoint make_endpoint(const struct registries *r,
					   const struct registry_address *address, bool is_listed)
{
	const struct registry_host *own = registries_find_host(r, address->host);
	const struct registry_host *h = own != NULL ? own : registries_find_host(r, "*");
	struct image_endpoint e = { .url = address->url };

	if (h != NULL)
		e.tls = h->tls;
	if (h != NULL && (own != NULL || is_listed))
		e.auths = h->auths;
	return e;
}

static struct image_registry find_replacement(const struct registry_defaults *d, const char *name)
{
	struct image_registry found = { .name = name };

	for (size_t i = 0; i < d->replaced_count; i++) {
		if (strcmp(d->replaced[i].name, name) != 0)
			continue;
		if (d->replaced[i].endpoint != NULL)
			found.endpoint = d->replaced[i].endpoint;
		found.ca_file = d->replaced[i].ca_file;
	}
	return found;
}

/* Unlike in registries.yaml, /v2 follows any path that does not end with it. */
static const char *complete_url(struct arena *a, const char *endpoint)
{
	const char *url = arena_text(a, bytes_trim(BYTES_STR(endpoint), "/"));
	const char *last = strrchr(url, '/');

	return last != NULL && last[-1] != '/' && strcmp(last, "/v2") == 0
		       ? url
		       : arena_printf(a, "%s/v2", url);
}

static struct image_endpoint make_default(struct arena *a, const struct registries *r,
					  const struct image_registry *registry)
{
	const char *base = registry->endpoint != NULL
				   ? registry->endpoint
				   : arena_printf(a, "https://%s", registry->name);
	struct registry_address address = { .host = "", .url = complete_url(a, base) };
	struct image_endpoint e;

	/* What only libcurl understands stays as it is. */
	err_free(registries_parse_address(a, address.url, &address));
	e = make_endpoint(r, &address, registry->endpoint != NULL);
	if (registry->ca_file != NULL) {
		e.tls.ca = (struct registry_pem){ .file = registry->ca_file };
		e.tls.skip_verify = false;
	}
	return e;
}

static void add_endpoint(struct arena *a, struct image_route *route, const struct image_endpoint *e)
{
	/* A repository that no rule has changed is the same pointer. */
	for (size_t i = 0; i < route->count; i++)
		if (strcmp(route->endpoints[i].url, e->url) == 0 &&
		    route->endpoints[i].repository == e->repository)
			return;
	ARENA_GROW_BY_COUNT(a, route->endpoints, route->count);
	route->endpoints[route->count++] = *e;
}

/* As in containerd, a registry on a loopback address may lack TLS, unless settings describe it. */
static void add_plain_default(struct arena *a, const struct registries *r,
			      const struct image_registry *registry, struct image_endpoint e,
			      struct image_route *route)
{
	const struct registry_host *h = registries_find_host(r, registry->name);
	struct registry_address address = { .url = "" };

	if (registry->endpoint != NULL || registry->ca_file != NULL ||
	    (h != NULL && h->written_tls != NULL))
		return;
	err_free(registries_parse_address(a, registry->name, &address));
	if (!bytes_has_prefix(BYTES_STR(address.url), BYTES_STR("http:")))
		return;
	e.url = address.url;
	add_endpoint(a, route, &e);
}

struct image_route registries_route(struct arena *a, const struct registries *r,
				    const struct registry_defaults *defaults,
				    const struct image_ref *ref)
{
	const struct image_registry registry = find_replacement(defaults, ref->registry);
	const struct registry_mirror *m = choose_mirror(r, ref->registry);
	const size_t count = m != NULL ? m->count : 0;
	const char *rewritten =
		rewrite_repository(a, m != NULL ? m->rewrites : NULL, ref->repository);
	struct image_route route = { .proxy = r->proxy,
				     .ends_at_default = count == 0 || !defaults->disabled };
	struct image_endpoint last = make_default(a, r, &registry);

	last.repository = ref->repository;
	for (size_t i = 0; i < count; i++) {
		struct image_endpoint e = make_endpoint(r, &m->addresses[i], true);
		bool is_default = strcmp(e.url, last.url) == 0;

		e.repository = is_default && route.ends_at_default && i + 1 == count
				       ? ref->repository
				       : rewritten;
		if (is_default)
			e.tls = last.tls;
		if (strcasecmp(m->addresses[i].host, ref->registry) != 0)
			e.mirrored = ref->registry;
		add_endpoint(a, &route, &e);
	}
	if (route.ends_at_default) {
		add_endpoint(a, &route, &last);
		add_plain_default(a, r, &registry, last, &route);
	}
	return route;
}
