/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one HTTPS request with a bearer token. Redirects are not followed, since another server would
 * get the token. The token is read each time, so that a new one is used at once.
 */
#include "master/cloud/http.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "base/os/broker.h"
#include "base/os/file.h"

#define ANSWER_BYTES_MAX (16 * 1024 * 1024)
#define TOKEN_BYTES_MAX  4096
#define CA_BYTES_MAX     ((size_t)4 * 1024 * 1024)
#define CONNECT_S        10
#define REQUEST_S        60
#define RETRY_S_MAX      600

/* ---- token ---- */

static struct err *read_token_file(const char *path, struct buf *ret)
{
	struct stat st;

	if (broker_stat(path, &st) != 0)
		return err_new(ERR_NOT_FOUND, "%s: there is no token", path);
	if (!S_ISREG(st.st_mode) || (st.st_mode & 077) != 0 ||
	    (st.st_uid != 0 && st.st_uid != geteuid()))
		return err_new(ERR_FORBIDDEN, "%s: must be readable by root only (chmod 600)",
			       path);
	return file_read(path, TOKEN_BYTES_MAX, ret);
}

static struct err *read_token(const struct cloud_provider_config *c, struct buf *ret)
{
	const char *path = c->settings->token_file;
	struct bytes token;

	if (path != NULL) {
		TRY(read_token_file(path, ret));
	} else {
		path = c->settings->token_secret;
		if (c->token->len == 0 || c->token->len > TOKEN_BYTES_MAX)
			return err_new(ERR_NOT_FOUND,
				       "the Secret %s has no token in its key " CLOUD_TOKEN_KEY,
				       path);
		buf_add(ret, c->token->data, c->token->len);
	}
	token = bytes_trim(buf_bytes(ret), " \t\r\n");
	for (size_t i = 0; i < token.len; i++)
		if (token.data[i] <= 0x20 || token.data[i] >= 0x7f)
			return err_new(ERR_INVALID, "%s: contains more than a token", path);
	if (token.len == 0)
		return err_new(ERR_INVALID, "%s: is empty", path);
	memmove(ret->data, token.data, token.len);
	ret->len = token.len;
	return NULL;
}

/* ---- callbacks ---- */

static size_t on_data(char *data, size_t one, size_t len, void *user)
{
	struct cloud_http *h = user;

	if (h->answer.len + len > ANSWER_BYTES_MAX)
		return 0;
	buf_add(&h->answer, data, len);
	return len;
}

static size_t on_header(char *data, size_t one, size_t len, void *user)
{
	static const char name[] = "retry-after:";
	struct cloud_http *h = user;
	char text[16] = "";

	if (len > strlen(name) && strncasecmp(data, name, strlen(name)) == 0) {
		snprintf(text, sizeof(text), "%.*s", (int)min(len - strlen(name), (size_t)15),
			 data + strlen(name));
		h->retry_after_s = min(max(strtol(text, NULL, 10), 1L), (long)RETRY_S_MAX);
	}
	return len;
}

static int on_progress(void *user, curl_off_t total, curl_off_t now, curl_off_t up_total,
		       curl_off_t up)
{
	return atomic_load(((struct cloud_http *)user)->config->canceled);
}

/* ---- the request ---- */

static void set_options(struct cloud_http *h, const struct cloud_request *q, const char *url,
			const struct curl_slist *headers, const struct buf *body)
{
	const struct curl_library *lib = h->lib;
	CURL *c = h->curl;
	const struct curl_transfer transfer = {
		.url = url,
		.connect_s = CONNECT_S,
		.on_data = on_data,
		.on_header = on_header,
		.on_progress = on_progress,
		.data = h,
	};

	curl_library_prepare(lib, c, &transfer);
	lib->curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, q->method);
	lib->curl_easy_setopt(c, CURLOPT_HTTPHEADER, headers);
	lib->curl_easy_setopt(c, CURLOPT_TIMEOUT, (long)REQUEST_S);
	if (q->body != NULL) {
		lib->curl_easy_setopt(c, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body->len);
		lib->curl_easy_setopt(c, CURLOPT_POSTFIELDS, body->data);
	}
}

/* {"errors": [{"field": "region", "reason": "..."}]} */
static struct err *read_refusal(struct cloud_http *h, const struct cloud_request *q, long status,
				const struct value *answer)
{
	const struct value *list = value_get(answer, "errors");
	enum err_code code = status == 404   ? ERR_NOT_FOUND
			     : status == 429 ? ERR_TOO_MANY_REQUESTS
			     : status == 401 ? ERR_UNAUTHORIZED
			     : status == 403 ? ERR_FORBIDDEN
			     : status >= 500 ? ERR_UNAVAILABLE
					     : ERR_BAD_REQUEST;
	scoped_buf text = { 0 };

	for (size_t i = 0; i < value_count(list) && text.len < 1000; i++) {
		struct bytes field = value_get_bytes(value_at(list, i), "field"),
			     reason = value_get_bytes(value_at(list, i), "reason");

		buf_printf(&text, "%s%.*s%s%.*s", i > 0 ? "; " : "",
			   (int)min(field.len, (size_t)100), (const char *)field.data,
			   field.len > 0 ? ": " : "", (int)min(reason.len, (size_t)500),
			   (const char *)reason.data);
	}
	return err_new(code, "%s %s: HTTP %ld%s%.*s", q->method, q->path, status,
		       text.len > 0 ? ": " : "", BYTES_ARGS(text));
}

/* Not by its path, which curl may lack the right to open. */
static struct err *set_authority(struct cloud_http *h)
{
	const char *path = h->config->settings->ca_file;
	scoped_buf pem = { 0 };
	struct curl_blob blob;

	if (path == NULL)
		return NULL;
	TRY(file_read(path, CA_BYTES_MAX, &pem));
	blob = (struct curl_blob){ pem.data, pem.len, CURL_BLOB_COPY };
	return h->lib->curl_easy_setopt(h->curl, CURLOPT_CAINFO_BLOB, &blob) == CURLE_OK
		       ? NULL
		       : err_new(ERR_INTERNAL, "libcurl does not take the CA '%s'", path);
}

static struct err *perform(struct cloud_http *h, struct arena *a, const struct cloud_request *q,
			   struct value *ret)
{
	CURLcode code;
	struct err *e = NULL;
	long status = 0;

	TRY(set_authority(h));
	code = h->lib->curl_easy_perform(h->curl);
	if (code != CURLE_OK)
		return err_new(atomic_load(h->config->canceled) ? ERR_CANCELED : ERR_UNAVAILABLE,
			       "%s %s: %s", q->method, q->path, h->lib->curl_easy_strerror(code));
	h->lib->curl_easy_getinfo(h->curl, CURLINFO_RESPONSE_CODE, &status);
	*ret = value_null();
	if (h->answer.len > 0)
		e = json_parse(a, BYTES(arena_dup(a, h->answer.data, h->answer.len), h->answer.len),
			       ret);
	if (e == NULL)
		json_numbers(ret);
	if (status >= 200 && status < 300)
		return err_wrap(e, "%s %s", q->method, q->path);
	if (e != NULL)
		*ret = value_null();
	err_free(e);
	return read_refusal(h, q, status, ret);
}

struct err *cloud_http_send(struct cloud_http *h, struct arena *a, const struct cloud_request *q,
			    struct value *ret)
{
	scoped_free char *url = mem_printf("%s%s", h->config->settings->url, q->path);
	struct curl_slist *headers = NULL;
	scoped_buf token = { 0 }, body = { 0 };
	char *authorization;
	struct err *e;

	TRY(read_token(h->config, &token));
	if (h->lib == NULL)
		TRY(curl_library_load(&h->lib));
	if (h->curl == NULL)
		h->curl = h->lib->curl_easy_init();
	authorization = mem_printf("Authorization: Bearer %.*s", BYTES_ARGS(token));
	headers = h->lib->curl_slist_append(NULL, authorization);
	headers = h->lib->curl_slist_append(headers, "Accept: application/json");
	if (q->filter != NULL)
		headers = h->lib->curl_slist_append(headers,
						    arena_printf(a, "X-Filter: %s", q->filter));
	if (q->body != NULL) {
		headers = h->lib->curl_slist_append(headers, "Content-Type: application/json");
		json_write(&body, q->body);
	}
	h->retry_after_s = 0;
	buf_reset(&h->answer);
	set_options(h, q, url, headers, &body);
	e = perform(h, a, q, ret);
	explicit_bzero(authorization, strlen(authorization));
	explicit_bzero(token.data, token.len);
	explicit_bzero(headers->data, strlen(headers->data));
	free(authorization);
	h->lib->curl_slist_free_all(headers);
	return e;
}

void cloud_http_deinit(struct cloud_http *h)
{
	if (h->curl != NULL)
		h->lib->curl_easy_cleanup(h->curl);
	curl_library_release(&h->lib);
	buf_deinit(&h->answer);
}
