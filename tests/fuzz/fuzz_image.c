/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: data from registries, archives and secrets. The first byte selects the parser: 'r'
 * image name, 'm' manifest or index, 'c' configuration, 's' pull secret, 'i' list of images,
 * 'e' error response, 'w' challenge, 'y' registries.yaml, 'p' documents of credential providers,
 * 'o' offer of another node, 'f' message of a confined process, 'h' host of a redirect.
 * A valid name must be its own canonical form, returned digests must be valid, and the list must be
 * the same after writing and reading it again.
 */
#include <arpa/inet.h>

#include "workers/image/jobs.h"
#include "agent/runtime/image/jobs/messages.h"
#include "agent/runtime/image/image_auth.h"
#include "workers/image/image_challenge.h"
#include "agent/runtime/image/image_index.h"
#include "workers/image/image_refusal.h"
#include "agent/runtime/image/sources/provider_documents.h"
#include "agent/runtime/image/sources/registries.h"
#include "api/server/proxy/image_offers.h"
#include "base/ip.h"
#include "tests/fuzz/fuzz.h"

static void try_name(struct arena *a, const char *text)
{
	struct image_ref ref, again;
	struct err *e = image_ref_parse(a, text, &ref);

	if (e == NULL) {
		ASSERT(image_ref_parse(a, ref.name, &again) == NULL);
		ASSERT(strcmp(ref.name, again.name) == 0);
		ASSERT(strcmp(ref.registry, again.registry) == 0);
		ASSERT(strcmp(ref.repository, again.repository) == 0);
		ASSERT(strstr(ref.repository, "..") == NULL && ref.repository[0] != '/');
	}
	err_free(e);
}

static void try_document(struct arena *a, struct bytes text)
{
	const struct image_entry *entry = NULL;
	size_t chosen = 0;
	struct image_document d;
	struct err *e = image_document_parse(a, text, &d);

	if (e == NULL) {
		for (size_t i = 0; i < d.layer_count; i++)
			ASSERT(image_digest_valid(d.layers[i].digest) && d.layers[i].size >= 0);
		for (size_t i = 0; i < d.entry_count; i++)
			ASSERT(image_digest_valid(d.entries[i].blob.digest));
		while ((entry = image_document_choose(&d, "amd64", entry)) != NULL)
			ASSERT(++chosen <= d.entry_count);
	}
	err_free(e);
}

static void try_config(struct arena *a, struct bytes text)
{
	struct image_config c;
	struct err *e = image_config_parse(a, text, &c);

	for (size_t i = 0; e == NULL && i < c.diff_count; i++)
		ASSERT(image_digest_valid(c.diff_ids[i]));
	err_free(e);
}

static void try_secret(struct arena *a, struct bytes text)
{
	static const char *const keys[] = { ".dockerconfigjson", ".dockercfg" };
	struct image_ref ref;

	ASSERT(image_ref_parse(a, "registry.example:5000/some/box:1", &ref) == NULL);
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		struct value secret = value_object(), *data = value_need_object(a, &secret, "data");
		struct image_auths auths = { 0 };

		value_set(a, data, keys[i], value_text(text));
		image_auths_add(a, &secret, &ref, &auths);
		err_free(image_auths_add_of_node(a, text, &ref, &auths));
		for (size_t k = 0; k < auths.count; k++)
			ASSERT(auths.items[k].username != NULL && auths.items[k].password != NULL);
	}
}

static void try_index(struct bytes text)
{
	struct image_index one = { 0 }, two = { 0 };
	scoped_buf first = { 0 }, second = { 0 };
	struct err *e = image_index_parse(&one, text);

	if (e == NULL) {
		image_index_format(&one, &first);
		ASSERT(image_index_parse(&two, buf_bytes(&first)) == NULL);
		image_index_format(&two, &second);
		ASSERT(bytes_eq(buf_bytes(&first), buf_bytes(&second)));
	}
	err_free(e);
	image_index_deinit(&one);
	image_index_deinit(&two);
}

static void try_refusal(struct bytes body)
{
	char text[IMAGE_REFUSAL_MAX];

	image_refusal_parse(body, text);
	for (const char *c = text; *c != '\0'; c++)
		ASSERT(*c >= ' ' && *c <= '~');
}

static void try_challenge(struct bytes header)
{
	struct image_challenge c = { 0 };

	image_challenge_add(&c, header);
	ASSERT(c.scheme != IMAGE_SCHEME_BEARER || c.realm[0] != '\0');
}

/* There is always an endpoint, and its parts cannot change the structure of a request. */
static void try_registries(struct arena *a, struct bytes text)
{
	struct registries r;
	scoped_err struct err *e = registries_parse(a, text, &r);
	struct image_route route;
	struct image_ref ref;

	if (e != NULL)
		return;
	ASSERT(image_ref_parse(a, "some/box", &ref) == NULL);
	route = registries_route(a, &r, &(struct registry_defaults){ .disabled = true }, &ref);
	ASSERT(route.count > 0);
	for (size_t i = 0; i < route.count; i++) {
		const struct image_endpoint *to = &route.endpoints[i];

		ASSERT(strncmp(to->url, "http", 4) == 0 && strpbrk(to->url, "@?# \r\n") == NULL);
		ASSERT(to->repository == NULL || strpbrk(to->repository, "@?#% \r\n") == NULL);
	}
}

/* A program cannot be outside its directory. */
static void try_provider(struct arena *a, struct bytes text)
{
	const struct provider p = { .api_version = "v1" };
	struct provider_response response;
	struct provider_list list;
	struct image_ref ref;
	struct err *e = provider_list_parse(a, text, &list);

	for (size_t i = 0; e == NULL && i < list.count; i++)
		ASSERT(strchr(list.items[i].name, '/') == NULL && list.items[i].cache_ms >= 0);
	err_free(e);
	ASSERT(image_ref_parse(a, "r.test/box", &ref) == NULL);
	e = provider_response_parse(a, &p, &ref, text, &response);
	ASSERT(e != NULL || response.scope < PROVIDER_SCOPES);
	err_free(e);
}

static void try_offer(struct arena *a, struct bytes text)
{
	struct image_offers o = { .keys = "", .digest = "" };

	if (image_offers_add(a, &o, "node", text, 0) == NULL)
		ASSERT(image_digest_valid(o.items[0].digest) &&
		       strcmp(o.items[0].key, "public") == 0);
}

/* What a confined process sends. Its digests become paths, its numbers places in arrays. */
static void try_message(struct arena *a, struct bytes body)
{
	struct fields f[] = { { .a = a, .in = body },
			      { .a = a, .in = body },
			      { .a = a, .in = body },
			      { .a = a, .in = body } };
	struct image_archive_entry *entries = NULL;
	struct registry_outcome o = { 0 };
	struct image_document d = { 0 };
	struct image_config c = { 0 };
	size_t count = 0;

	message_document(&f[0], &d);
	for (size_t i = 0; !f[0].failed && i < d.layer_count; i++)
		ASSERT(image_digest_valid(d.layers[i].digest) && d.layers[i].size >= 0);
	message_config(&f[1], &c);
	for (size_t i = 0; !f[1].failed && i < c.diff_count; i++)
		ASSERT(image_digest_valid(c.diff_ids[i]));
	message_archive(&f[2], &entries, &count);
	for (size_t i = 0; !f[2].failed && i < count; i++)
		ASSERT(image_digest_valid(entries[i].digest));
	message_outcome(&f[3], &o, 2);
	ASSERT(o.used <= 2 && d.layer_count <= IMAGE_LAYERS_MAX &&
	       c.diff_count <= IMAGE_LAYERS_MAX);
	err_free(o.error);
}

/* A name goes into libcurl's list "host:port:address,...". Addresses are read as libc reads them. */
static void try_host(const char *host)
{
	char text[IP_TEXT_MAX];
	struct in6_addr theirs;
	struct ip ip, again;

	if (job_resolve_accepts(host))
		ASSERT(strpbrk(host, ":,* \r\n") == NULL);
	if (!ip_parse(BYTES_STR(host), &ip))
		return;
	ASSERT(inet_pton(ip_is_v6(&ip) ? AF_INET6 : AF_INET, host, &theirs) == 1);
	ip_text(&ip, text);
	ASSERT(ip_parse(BYTES_STR(text), &again) && ip_cmp(&ip, &again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };

	if (size == 0)
		return 0;
	switch (data[0]) {
	case 'r':
		try_name(&a, arena_strndup(&a, (const char *)data + 1, size - 1));
		break;
	case 'm':
		try_document(&a, BYTES(data + 1, size - 1));
		break;
	case 'c':
		try_config(&a, BYTES(data + 1, size - 1));
		break;
	case 's':
		try_secret(&a, BYTES(data + 1, size - 1));
		break;
	case 'e':
		try_refusal(BYTES(data + 1, size - 1));
		break;
	case 'w':
		try_challenge(BYTES(data + 1, size - 1));
		break;
	case 'y':
		try_registries(&a, BYTES(data + 1, size - 1));
		break;
	case 'p':
		try_provider(&a, BYTES(data + 1, size - 1));
		break;
	case 'o':
		try_offer(&a, BYTES(data + 1, size - 1));
		break;
	case 'f':
		try_message(&a, BYTES(data + 1, size - 1));
		break;
	case 'h':
		try_host(arena_strndup(&a, (const char *)data + 1, size - 1));
		break;
	case 'i':
		try_index(BYTES(data + 1, size - 1));
		break;
	}
	return 0;
}
