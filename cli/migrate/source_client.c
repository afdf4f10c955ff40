/* SPDX-License-Identifier: Apache-2.0 */
/* io: GET requests to the API of a source, by libcurl. Redirects are not followed. */
#include "api/machinery/codec/json.h"
#include "base/address.h"
#include "base/backoff.h"
#include "base/ip.h"
#include "base/url.h"
#include "cli/migrate/list_split.h"
#include "cli/migrate/source.h"
#include "daemon/client/request.h"
#include "net/curl_library.h"

#define CONNECT_S    15L
#define SILENCE_S    90L /* kube-apiserver ends a list after 60 s. */
#define ATTEMPTS     6
#define PAUSE_MS     250 /* Doubles with each attempt. */
#define PAUSE_MS_MAX 30000

#define SET(c, option, value) ((c)->curl->curl_easy_setopt((c)->handle, option, value))

struct source_client {
	struct kubeconfig *config;
	const struct curl_library *curl;
	CURL *handle;
	struct curl_slist *headers, *route;
	const char *base; /* The server's URL, with tls-server-name as its host. */
	char reason[CURL_ERROR_SIZE];
};

struct transfer {
	struct source_client *client;
	struct list_split split;
	struct err *error;
};

static size_t on_body(char *data, size_t size, size_t count, void *context)
{
	struct transfer *t = context;
	long status = 0;

	t->client->curl->curl_easy_getinfo(t->client->handle, CURLINFO_RESPONSE_CODE, &status);
	if (status != 200)
		t->split.on_item = NULL;
	if (t->error == NULL)
		t->error = list_split_feed(&t->split, BYTES(data, size * count));
	return t->error == NULL ? size * count : 0;
}

static struct err *set_pem(struct source_client *c, CURLoption option, struct bytes pem)
{
	struct curl_blob blob = { (void *)pem.data, pem.len, CURL_BLOB_COPY };

	if (SET(c, option, pem.len > 0 ? &blob : NULL) != CURLE_OK)
		return err_new(ERR_UNIMPLEMENTED, "libcurl does not take certificates from memory");
	return NULL;
}

static struct err *set_credentials(struct source_client *c)
{
	struct kubeconfig *k = c->config;

	if (k->plugin != NULL)
		TRY(kubeconfig_run_plugin(k));
	c->curl->curl_slist_free_all(c->headers);
	c->headers = c->curl->curl_slist_append(NULL, "Accept: application/json");
	if (k->token.len > 0)
		c->headers = c->curl->curl_slist_append(
			c->headers,
			arena_printf(k->a, "Authorization: Bearer %s", arena_text(k->a, k->token)));
	SET(c, CURLOPT_HTTPHEADER, c->headers);
	TRY(set_pem(c, CURLOPT_SSLCERT_BLOB, k->cert));
	return set_pem(c, CURLOPT_SSLKEY_BLOB, k->key);
}

static void set_route(struct source_client *c)
{
	const struct kubeconfig *k = c->config;
	const struct url u = url_split(BYTES_STR(k->server));
	const char *host = arena_text(k->a, u.host);
	struct ip ip;

	/* As in Go, the proxy of the environment is not for this machine, where k3s.yaml points. */
	if (k->proxy[0] != '\0' || strcmp(host, "localhost") == 0 ||
	    (ip_parse(u.host, &ip) && ip_is_loopback(&ip))) {
		SET(c, CURLOPT_PROXY, k->proxy);
		SET(c, CURLOPT_NOPROXY, "");
	}
	c->base = k->server;
	if (k->server_name[0] == '\0')
		return;
	/* libcurl checks the host of the URL, but can connect to another. */
	c->base =
		arena_printf(k->a, "%s://%s%s", arena_text(k->a, u.scheme),
			     arena_address(k->a, k->server_name, u.port), arena_text(k->a, u.path));
	c->route = c->curl->curl_slist_append(
		NULL, arena_printf(k->a, "::%s", arena_address(k->a, host, u.port)));
	SET(c, CURLOPT_CONNECT_TO, c->route);
}

static struct err *set_up(struct source_client *c)
{
	const struct curl_transfer transfer = {
		.allows_http = true,
		.trusts_any_server = c->config->insecure,
		.connect_s = CONNECT_S,
		.slow_bytes_per_s = 1,
		.slow_s = SILENCE_S,
		.message = c->reason,
		.on_data = on_body,
	};

	TRY(curl_library_load(&c->curl));
	c->handle = c->curl->curl_easy_init();
	ASSERT(c->handle != NULL);
	curl_library_prepare(c->curl, c->handle, &transfer);
	SET(c, CURLOPT_USERAGENT, "tripod-import");
	set_route(c);
	if (c->config->ca.len > 0) {
		SET(c, CURLOPT_CAINFO, NULL);
		SET(c, CURLOPT_CAPATH, NULL);
		TRY(set_pem(c, CURLOPT_CAINFO_BLOB, c->config->ca));
	}
	return set_credentials(c);
}

struct err *source_client_new(struct kubeconfig *k, struct source_client **ret)
{
	struct source_client *c = NEW(struct source_client);
	struct err *e;

	c->config = k;
	e = set_up(c);
	if (e != NULL)
		source_client_free(c);
	else
		*ret = c;
	return e;
}

void source_client_free(struct source_client *c)
{
	if (c != NULL && c->curl != NULL) {
		c->curl->curl_easy_cleanup(c->handle);
		c->curl->curl_slist_free_all(c->headers);
		c->curl->curl_slist_free_all(c->route);
		curl_library_release(&c->curl);
	}
	free(c);
}

static bool is_interruption(CURLcode code)
{
	return code == CURLE_PARTIAL_FILE || code == CURLE_RECV_ERROR || code == CURLE_SEND_ERROR ||
	       code == CURLE_GOT_NOTHING || code == CURLE_HTTP2 || code == CURLE_HTTP2_STREAM;
}

static struct err *read_answer(struct arena *a, struct source_request *q, struct bytes text)
{
	struct err *e = json_parse(a, text, &q->body);
	bool passes = q->status == 429 || q->status == 500 || q->status == 502 || q->status == 503;
	scoped_buf message = { 0 };

	if (e != NULL)
		q->body = value_null();
	if (q->status == 200)
		return err_wrap(e, "the answer is not JSON");
	err_free(e);
	json_write_string(&message, value_get_bytes(&q->body, "message"));
	return err_new(passes ? ERR_UNAVAILABLE : ERR_PROTOCOL, "HTTP status %ld %.*s", q->status,
		       BYTES_ARGS(message));
}

/* UNAVAILABLE: another attempt may succeed. */
static struct err *get_once(struct source_client *c, struct arena *a, struct source_request *q)
{
	struct transfer t = { .client = c, .split = { .on_item = q->on_item, .data = q->data } };
	CURLcode code;

	q->status = 0;
	q->body = value_null();
	SET(c, CURLOPT_URL, arena_printf(a, "%s%s", c->base, q->path));
	SET(c, CURLOPT_WRITEDATA, &t);
	code = c->curl->curl_easy_perform(c->handle);
	c->curl->curl_easy_getinfo(c->handle, CURLINFO_RESPONSE_CODE, &q->status);
	if (t.error == NULL && code != CURLE_OK)
		t.error = err_new(is_interruption(code) ? ERR_UNAVAILABLE : ERR_IO, "%s",
				  c->reason[0] != '\0' ? c->reason
						       : c->curl->curl_easy_strerror(code));
	if (t.error == NULL)
		t.error = read_answer(a, q, buf_bytes(&t.split.rest));
	list_split_deinit(&t.split);
	return t.error;
}

struct err *source_get(struct source_client *c, struct arena *a, struct source_request *q)
{
	bool can_renew = c->config->plugin != NULL;

	for (int attempt = 0;; attempt++) {
		struct err *e = get_once(c, a, q);
		curl_off_t asked_s = 0;

		if (q->status == 401 && can_renew) {
			can_renew = false;
			err_free(e);
			TRY(set_credentials(c));
			continue;
		}
		if (e == NULL || e->code != ERR_UNAVAILABLE || attempt + 1 >= ATTEMPTS)
			return e;
		err_free(e);
		c->curl->curl_easy_getinfo(c->handle, CURLINFO_RETRY_AFTER, &asked_s);
		request_pause(
			asked_s > 0 ? (uint64_t)min(asked_s, PAUSE_MS_MAX / 1000) * 1000
				    : backoff_after((uint64_t)attempt + 1, PAUSE_MS, PAUSE_MS_MAX));
	}
}
