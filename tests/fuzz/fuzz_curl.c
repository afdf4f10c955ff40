/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: conversations with a registry and with a cloud, in place of libcurl. The first byte selects 'r' a
 * registry, 'm' machines, 'v' routes of a VPC, or else a load balancer. Each part is a response: the status, lines
 * of headers, an empty line, the body. No response can add a header to a later request.
 */
#include <stdarg.h>

#include "workers/image/registry_http.h"
#include "master/cloud/provider.h"
#include "net/curl_library.h"
#include "tests/fuzz/fuzz_parts.h"

#define LOCATION "location: "

static struct transfer {
	curl_write_callback on_header, on_body;
	void *data;
	long status;
	const char *location;
} transfer;
static struct bytes responses;
static struct arena arena;

static CURLcode set_option(CURL *handle, CURLoption option, ...)
{

	return CURLE_OK;
}

static CURLcode get_info(CURL *handle, CURLINFO info, ...)
{
	va_list args;

	va_start(args, info);
	if (info == CURLINFO_RESPONSE_CODE)
		*va_arg(args, long *) = transfer.status;
	else if (info == CURLINFO_REDIRECT_URL)
		*va_arg(args, const char **) = transfer.location;
	va_end(args);
	return CURLE_OK;
}

static bool pass_bytes(curl_write_callback to, struct bytes b)
{
	return b.len == 0 || to(arena_dup(&arena, b.data, b.len), 1, b.len, transfer.data) == b.len;
}

static CURLcode perform_transfer(CURL *handle)
{
	struct bytes body = take_until(&responses, FUZZ_SEPARATOR),
		     head = take_until(&body, "\n\n");

	transfer.status = strtol(arena_text(&arena, take_bytes(&head, 3)), NULL, 10);
	if (transfer.status < 100)
		return CURLE_COULDNT_CONNECT;
	while (head.len > 0) {
		const struct bytes line = take_until(&head, "\n");

		if (transfer.status / 100 == 3 && bytes_has_prefix(line, BYTES_STR(LOCATION)))
			transfer.location = arena_text(&arena, line) + strlen(LOCATION);
		if (!pass_bytes(transfer.on_header, line))
			return CURLE_WRITE_ERROR;
	}
	return pass_bytes(transfer.on_body, body) ? CURLE_OK : CURLE_WRITE_ERROR;
}

static struct curl_slist *add_header(struct curl_slist *list, const char *line)
{
	struct curl_slist *item = ARENA_NEW(&arena, struct curl_slist);

	ASSERT(strpbrk(line, "\r\n") == NULL);
	*item = (struct curl_slist){ arena_strdup(&arena, line), list };
	return item;
}

static void free_headers(struct curl_slist *list)
{
}

static CURL *open_handle(void)
{
	return &transfer;
}

static void close_handle(CURL *handle)
{
}

static const char *describe_code(CURLcode code)
{
	return "no response";
}

struct err *curl_library_load(const struct curl_library **ret)
{
	static const struct curl_library library = { .curl_easy_init = open_handle,
						     .curl_easy_cleanup = close_handle,
						     .curl_easy_setopt = set_option,
						     .curl_easy_perform = perform_transfer,
						     .curl_easy_getinfo = get_info,
						     .curl_easy_strerror = describe_code,
						     .curl_slist_append = add_header,
						     .curl_slist_free_all = free_headers };

	*ret = &library;
	return NULL;
}

void curl_library_release(const struct curl_library **library)
{
	*library = NULL;
}

void curl_library_prepare(const struct curl_library *lib, CURL *c, const struct curl_transfer *t)
{
	transfer = (struct transfer){ .on_header = t->on_header,
				      .on_body = t->on_data,
				      .data = t->data };
}

struct err *channel_send(struct channel *c, enum channel_type type, struct bytes body)
{
	fuzz_show(body);
	return NULL;
}

/* The agent takes `used` as an index, and the digest as a file name. */
static void call_registry(void)
{
	static const char *const urls[] = { "https://r.test/v2", NULL };
	static const struct registry_call calls[] = { { "manifests", "1", .head = true },
						      { "blobs", "b", .size = 8, .offset = 4 } };
	struct image_auth auths[] = { { "user", "password" }, { "", "refresh", .is_token = true } };
	const struct registry_setup setup = {
		"r.test/box", { urls[0], "box" }, urls, true, { auths, ARRAY_SIZE(auths) }
	};
	struct registry_http *r;

	ASSERT(registry_http_new(&setup, NULL, &r) == NULL);
	for (size_t i = 0; i < ARRAY_SIZE(calls); i++) {
		const struct registry_outcome o = registry_http_call(r, &calls[i]);

		ASSERT(o.used <= ARRAY_SIZE(auths) && o.pause_ms <= REGISTRY_PAUSE_MS_MAX);
		if (fuzz_succeeds(o.error))
			ASSERT(o.digest[0] == '\0' || image_digest_valid(o.digest));
	}
	registry_http_free(r);
}

static void call_cloud(uint8_t what)
{
	static const struct cloud_settings settings = { .vpc = "v",
							.region = "r",
							.url = "https://c.test" };
	static const struct cloud_route route = { "linode://1", "10.0.0.0/24" };
	static const struct cloud_target target = { "n", "192.0.2.1" };
	static const atomic_bool canceled;
	const struct buf token = { .data = (uint8_t *)"t", .len = 1 };
	const struct value service = value_object();
	struct cloud_port port = { "web", 80, 30000 };
	const struct cloud_balancer b = {
		"d", "s", "u", &service, .ports = &port, .port_count = 1
	};
	void *cloud =
		cloud_linode.open(&(struct cloud_provider_config){ &settings, &canceled, &token });
	struct cloud_machines machines;
	struct cloud_front front;

	if (what == 'm')
		fuzz_succeeds(cloud_linode.machines(cloud, &arena, &machines));
	else if (what == 'v')
		fuzz_succeeds(cloud_linode.route(cloud, &arena, &route, 1));
	else if (fuzz_succeeds(cloud_linode.balance(cloud, &arena, &b, &target, 1, &front)))
		fuzz_succeeds(cloud_linode.unbalance(cloud, &arena, &b));
	ASSERT(cloud_linode.wait_s(cloud) >= 0);
	cloud_linode.close(cloud);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0)
		return 0;
	responses = BYTES(data + 1, size - 1);
	if (data[0] == 'r')
		call_registry();
	else
		call_cloud(data[0]);
	arena_reset(&arena);
	return 0;
}
