/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: HTTP requests to a registry (OCI distribution-spec 1.1) by libcurl.
 *
 *   401 with "Bearer realm=..." -> get a token, trying each of the credentials -> repeat
 *   401 with "Basic"            -> send the credentials themselves
 *   401 after a success         -> token expired: get another one with the same credentials
 *   403, 404                    -> try the next credentials (as kubelet does)
 *   429, 5xx, lost connection   -> error and delay, after which the pull continues at the first
 *                                  missing byte (Range); a mirror that sent none is left at once
 *
 * The agent verifies the content. Each origin that a redirect leads to has its own login, so an
 * Authorization header goes only to the origin that asked for it. All URLs must be https, unless the
 * registry itself uses http. A registry that never responded is not retried here; the caller retries
 * with back-off.
 */
#include "workers/image/registry_http.h"

#include <stdio.h>
#include <strings.h>

#include "base/cause/cause.h"
#include "workers/image/curl_adapter.h"
#include "workers/image/image_challenge.h"
#include "workers/image/image_refusal.h"
#include "api/machinery/codec/json.h"
#include "base/backoff.h"

#define CONNECT_TIMEOUT_S 30
/* Below one byte per second for this time, the connection is considered lost. */
#define STALL_SECONDS 60
/* After this time without data, a message in the log names the request. */
#define SILENCE_US        (5 * 1000 * 1000)
#define TOKEN_BYTES_MAX   65536
#define REFUSAL_BYTES_MAX 16384
#define FAILURES_MAX      4
/* Delay after the first failure; doubles with each further one. */
#define PAUSE_MS INT64_C(500)

#define REDIRECTS_MAX 10
#define LOGINS_MAX    4

/* Authorization at one origin. */
struct login {
	const char *origin;               /* "https://registry.example:5000" */
	struct image_auths auths;         /* Those that this origin may get. */
	struct image_challenge challenge; /* The last one received. */
	/* The Authorization header, or NULL. On the heap; cleared before it is freed. */
	char *authorization;
	const struct image_auth *used; /* Its credentials; NULL = none. */
	size_t next_auth; /* Index of the next credentials to try; after the last one, none. */
	/* This authorization was accepted before, so a 401 means that it expired. */
	bool works;
	bool granted; /* A request with this authorization succeeded. */
};

struct registry_http {
	const struct registry_setup *setup;
	struct channel *channel;
	struct registry_outcome outcome; /* Of the present call. */
	const struct curl_library *lib;
	CURL *curl;
	struct registry_performer performer;
	struct arena a;
	const struct image_endpoint *endpoint;
	struct login logins[LOGINS_MAX];
	size_t login_count;
	bool answered;     /* The registry has responded at least once. */
	unsigned failures; /* Consecutive failures without receiving data. */
	int64_t offset;    /* Bytes of the content so far. */
	struct buf unsent; /* The last of them. */
	struct buf *text;  /* Gets the body instead of the agent; NULL = none. */
	size_t text_max;
	struct err *error;
	char curl_message[CURL_ERROR_SIZE];
	struct buf refusal; /* Body of an error response. */
	/* From the response headers. */
	struct image_challenge offered;
	int64_t range_from;    /* Start of Content-Range; -1 = none. */
	int64_t retry_after_s; /* -1 = none. */
	char digest[IMAGE_DIGEST_MAX];
	bool is_gzip;        /* By its Content-Encoding. */
	bool wants_document; /* A manifest or a token, which is JSON. */
	bool body_begun;
	/* Progress of the current request. */
	curl_off_t received;    /* Bytes. */
	curl_off_t received_us; /* Time of the last byte since the request began. */
	bool silence_reported;
};

struct registry_request {
	const char *url, *accept;
	const char *authorization;
	const char *form; /* The body of a POST; NULL = none. */
	bool head;
	bool follow; /* libcurl follows redirects; it sends no authorization to other origins. */
};

/* ---- one request ---- */

static struct err *flush_content(struct registry_http *r)
{
	if (r->unsent.len > 0)
		TRY(channel_send(r->channel, CHANNEL_DATA, buf_bytes(&r->unsent)));
	buf_reset(&r->unsent);
	return NULL;
}

static struct err *add_content(struct registry_http *r, const void *data, size_t len)
{
	buf_add(&r->unsent, data, len);
	r->offset += (int64_t)len;
	return r->unsent.len >= CHANNEL_CHUNK_BYTES / 2 ? flush_content(r) : NULL;
}

/* Called with the first data of a response: checks that it continues at the offset. */
static struct err *begin_body(struct registry_http *r, long status)
{
	r->body_begun = true;
	if (r->text != NULL || (status == 200 && r->offset == 0))
		return NULL;
	if (status == 200) {
		r->offset = 0;
		buf_reset(&r->unsent);
		return channel_send(r->channel, CHANNEL_RESTART, BYTES("", 0));
	}
	if (r->range_from != r->offset)
		return err_new(ERR_PROTOCOL, "the registry sent a different range than "
					     "requested");
	return NULL;
}

static size_t on_data(char *data, size_t one, size_t len, void *user)
{
	struct registry_http *r = user;
	long status = 0;

	r->lib->curl_easy_getinfo(r->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status != 200 && status != 206) {
		if (r->refusal.len + len > REFUSAL_BYTES_MAX)
			return 0; /* send_request keeps the status. */
		buf_add(&r->refusal, data, len);
		return len;
	}
	/* Some servers give that header to a layer that they send as it is. */
	if (!r->body_begun && r->is_gzip && r->wants_document && len > 0 && data[0] == '\x1f')
		r->error = err_new(ERR_PROTOCOL,
				   "the response has Content-Encoding: gzip, which was not "
				   "requested; turn compression off in the registry or its proxy");
	else if (!r->body_begun)
		r->error = begin_body(r, status);
	if (r->error != NULL)
		return 0;
	if (r->text != NULL && r->text->len + len > r->text_max)
		r->error = err_new(ERR_TOO_LARGE, "the response is longer than %zu bytes",
				   r->text_max);
	else if (r->text != NULL)
		buf_add(r->text, data, len);
	else
		r->error = add_content(r, data, len);
	return r->error == NULL ? len : 0;
}

static void reset_answer(struct registry_http *r)
{
	r->offered = (struct image_challenge){ 0 };
	r->range_from = r->retry_after_s = -1;
	r->digest[0] = '\0';
	r->is_gzip = false;
	buf_reset(&r->refusal);
}

static size_t on_header(char *data, size_t one, size_t len, void *user)
{
	struct registry_http *r = user;
	struct bytes line = BYTES(data, len), value;
	const uint8_t *colon = memchr(line.data, ':', line.len);
	char text[128];

	if (len > 5 && strncasecmp(data, "HTTP/", 5) == 0)
		reset_answer(r); /* Headers of a redirect are discarded. */
	if (colon == NULL)
		return len;
	value = BYTES(colon + 1, (size_t)(line.data + line.len - colon) - 1);
	while (value.len > 0 && strchr(" \t\r\n", value.data[value.len - 1]) != NULL)
		value.len--;
	while (value.len > 0 && strchr(" \t", value.data[0]) != NULL)
		value = BYTES(value.data + 1, value.len - 1);
	line.len = (size_t)(colon - line.data);
	snprintf(text, sizeof(text), "%.*s", (int)min(value.len, sizeof(text)),
		 (const char *)value.data);
	if (bytes_eq_nocase(line, "www-authenticate"))
		image_challenge_add(&r->offered, value);
	else if (bytes_eq_nocase(line, "content-range") && strncasecmp(text, "bytes ", 6) == 0)
		r->range_from = strtoll(text + 6, NULL, 10);
	else if (bytes_eq_nocase(line, "content-encoding"))
		r->is_gzip = strcasestr(text, "gzip") != NULL;
	else if (bytes_eq_nocase(line, "retry-after") && text[0] >= '0' && text[0] <= '9')
		r->retry_after_s = strtoll(text, NULL, 10);
	else if (bytes_eq_nocase(line, "docker-content-digest") && image_digest_valid(text))
		strcpy(r->digest, text);
	return len;
}

static void report_silence(struct registry_http *r, int64_t received)
{
	curl_off_t now_us = 0;

	r->lib->curl_easy_getinfo(r->curl, CURLINFO_TOTAL_TIME_T, &now_us);
	if (received != r->received) {
		r->received = received;
		r->received_us = now_us;
	}
	if (r->silence_reported || now_us - r->received_us < SILENCE_US)
		return;
	r->silence_reported = true;
	err_free(channel_send(r->channel, CHANNEL_SILENCE, BYTES(&received, sizeof(received))));
}

/* libcurl calls this about once a second, also without data. */
static int on_progress(void *user, curl_off_t total, curl_off_t received, curl_off_t ul_total,
		       curl_off_t sent)
{
	report_silence(user, received);
	return 0;
}

/* Scheme, host and port of a URL. The rest may contain a signature, and is never shown. */
static struct bytes origin_of(const char *url)
{
	const char *host = strstr(url, "://");

	host = host != NULL ? host + 3 : url;
	return BYTES(url, (size_t)(host - url) + strcspn(host, "/?#"));
}

static const struct cause *find_transfer_cause(const struct registry_http *r, CURLcode code)
{
	long of_proxy = 0;

	r->lib->curl_easy_getinfo(r->curl, CURLINFO_HTTP_CONNECTCODE, &of_proxy);
	if (of_proxy >= 400)
		return CAUSE(RegistryProxyFailed);
	switch (code) {
	case CURLE_COULDNT_RESOLVE_PROXY:
		return CAUSE(RegistryProxyFailed);
	case CURLE_COULDNT_RESOLVE_HOST:
		return CAUSE(RegistryUnresolved);
	case CURLE_COULDNT_CONNECT:
	case CURLE_OPERATION_TIMEDOUT:
		return CAUSE(RegistryUnreachable);
	case CURLE_PEER_FAILED_VERIFICATION:
		return CAUSE(RegistryUntrusted);
	case CURLE_SSL_CONNECT_ERROR:
		return curl_handshake_cause(r->curl_message);
	default:
		return NULL;
	}
}

static struct err *curl_error(struct registry_http *r, const char *url, CURLcode code)
{
	struct err *e = r->error;

	r->error = NULL;
	if (e != NULL)
		return e;
	e = err_new(code == CURLE_OPERATION_TIMEDOUT ? ERR_TIMEOUT : ERR_UNAVAILABLE,
		    "failed to do request to %.*s: %s", (int)origin_of(url).len, url,
		    r->curl_message[0] != '\0' ? r->curl_message
					       : r->lib->curl_easy_strerror(code));
	return err_because(find_transfer_cause(r, code), e);
}

static void set_pem(struct registry_http *r, const struct registry_pem *pem, CURLoption as_file,
		    CURLoption as_text)
{
	if (pem->file != NULL)
		r->lib->curl_easy_setopt(r->curl, as_file, pem->file);
	if (pem->text != NULL) {
		struct curl_blob blob = { (void *)pem->text, strlen(pem->text), CURL_BLOB_COPY };

		r->lib->curl_easy_setopt(r->curl, as_text, &blob);
	}
}

/* As in containerd, these also apply to the endpoint's token server and to redirects. */
static void set_transport(struct registry_http *r)
{
	const struct registry_proxy *proxy = &r->setup->proxy;
	const struct registry_tls *tls = &r->endpoint->tls;

	set_pem(r, &tls->ca, CURLOPT_CAINFO, CURLOPT_CAINFO_BLOB);
	set_pem(r, &tls->cert, CURLOPT_SSLCERT, CURLOPT_SSLCERT_BLOB);
	set_pem(r, &tls->key, CURLOPT_SSLKEY, CURLOPT_SSLKEY_BLOB);
	if (proxy->url != NULL)
		r->lib->curl_easy_setopt(r->curl, CURLOPT_NOPROXY, proxy->except);
	if (proxy->login != NULL)
		r->lib->curl_easy_setopt(r->curl, CURLOPT_PROXYUSERPWD, proxy->login);
}

static void set_options(struct registry_http *r, const struct registry_request *q,
			struct curl_slist *headers)
{
	const struct curl_library *lib = r->lib;
	CURL *c = r->curl;
	const struct curl_transfer transfer = {
		.url = q->url,
		.allows_http = strncmp(r->endpoint->url, "http:", 5) == 0,
		.proxy = r->setup->proxy.url,
		.trusts_any_server = r->endpoint->tls.skip_verify,
		.connect_s = CONNECT_TIMEOUT_S,
		.slow_bytes_per_s = 1,
		.slow_s = STALL_SECONDS,
		.message = r->curl_message,
		.on_data = on_data,
		.on_header = on_header,
		.on_progress = on_progress,
		.data = r,
	};

	curl_library_prepare(lib, c, &transfer);
	lib->curl_easy_setopt(c, CURLOPT_HTTPHEADER, headers);
	lib->curl_easy_setopt(c, CURLOPT_NOBODY, q->head ? 1L : 0L);
	lib->curl_easy_setopt(c, CURLOPT_BUFFERSIZE, (long)CHANNEL_CHUNK_BYTES);
	lib->curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, q->follow ? 1L : 0L);
	lib->curl_easy_setopt(c, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
	set_transport(r);
	if (q->form != NULL)
		lib->curl_easy_setopt(c, CURLOPT_POSTFIELDS, q->form);
}

/* A 401 without credentials only asks for them. A client certificate is refused by a TLS alert, for
 * which libcurl has no code. */
static bool is_refusal(const struct registry_http *r, const struct registry_request *q, long status)
{
	const struct registry_pem *cert = &r->endpoint->tls.cert;
	long of_proxy = 0;

	r->lib->curl_easy_getinfo(r->curl, CURLINFO_HTTP_CONNECTCODE, &of_proxy);
	return status == 403 || status == 404 || of_proxy == 403 || of_proxy == 407 ||
	       (status == 401 && (q->authorization != NULL || q->form != NULL)) ||
	       ((cert->file != NULL || cert->text != NULL) && curl_reports_alert(r->curl_message));
}

static struct err *send_request(struct registry_http *r, const struct registry_request *q,
				long *ret_status)
{
	const struct curl_library *lib = r->lib;
	struct curl_slist *headers = NULL;
	char range[64];
	CURLcode code;

	reset_answer(r);
	r->body_begun = false;
	r->wants_document = q->accept != NULL || r->text != NULL;
	r->curl_message[0] = '\0';
	r->received = r->received_us = 0;
	r->silence_reported = false;
	if (q->accept != NULL)
		headers = lib->curl_slist_append(headers, q->accept);
	if (q->authorization != NULL)
		headers = lib->curl_slist_append(headers, q->authorization);
	if (r->text == NULL && r->offset > 0) {
		snprintf(range, sizeof(range), "Range: bytes=%lld-", (long long)r->offset);
		headers = lib->curl_slist_append(headers, range);
	}
	set_options(r, q, headers);
	if (r->performer.perform != NULL)
		code = r->performer.perform(r->performer.data, r->curl, q->url, r->curl_message);
	else
		code = lib->curl_easy_perform(r->curl);
	lib->curl_slist_free_all(headers);
	lib->curl_easy_getinfo(r->curl, CURLINFO_RESPONSE_CODE, ret_status);
	r->outcome.refused |= is_refusal(r, q, *ret_status);
	if (code != CURLE_OK && (code != CURLE_WRITE_ERROR || r->error != NULL))
		return curl_error(r, q->url, code);
	r->answered = true;
	return NULL;
}

/* ---- temporary errors ---- */

/* ": " and the reason that the last response gave, or "". On the heap. */
static char *explain_refusal(const struct registry_http *r)
{
	char reason[IMAGE_REFUSAL_MAX];

	image_refusal_parse(buf_bytes(&r->refusal), reason);
	return mem_printf("%s%s", reason[0] != '\0' ? ": " : "", reason);
}

static const struct cause *find_status_cause(long status)
{
	switch (status) {
	case 401:
		return CAUSE(RegistryWantsLogin);
	case 403:
	case 451:
		return CAUSE(RegistryForbids);
	case 407:
		return CAUSE(RegistryProxyFailed);
	case 429:
		return CAUSE(RegistryRateLimited);
	default:
		return CAUSE(RegistryFailed);
	}
}

static struct err *status_error(const struct registry_http *r, const char *url, long status)
{
	scoped_free char *why = explain_refusal(r);
	enum err_code code = status == 404   ? ERR_NOT_FOUND
			     : status == 403 ? ERR_FORBIDDEN
			     : status == 429 ? ERR_TOO_MANY_REQUESTS
			     : status >= 500 ? ERR_UNAVAILABLE
					     : ERR_PROTOCOL;

	if (code == ERR_NOT_FOUND)
		return err_because(CAUSE(ImageNotFound),
				   err_new(code, "%s: not found%s", r->setup->image, why));
	return err_because(find_status_cause(status),
			   err_new(code, "unexpected status from the registry at %.*s: %ld%s",
				   (int)origin_of(url).len, url, status, why));
}

static bool is_temporary(const struct registry_http *r, const struct err *e, long status)
{
	if (e != NULL)
		return r->answered && (e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT);
	return status == 408 || status == 429 || (status >= 500 && status != 501);
}

/* Sets pause_ms after a temporary error, so that the pull continues later. */
static struct err *request_or_pause(struct registry_http *r, const struct registry_request *q,
				    long *ret_status)
{
	int64_t before = r->offset;
	struct err *e = send_request(r, q, ret_status);
	bool progressed = r->offset > before;

	r->outcome.pause_ms = 0;
	if (!is_temporary(r, e, *ret_status))
		return e;
	if (!progressed && !r->setup->is_last)
		return e != NULL ? e : status_error(r, q->url, *ret_status);
	if (progressed)
		r->failures = 0;
	if (r->failures < FAILURES_MAX && r->retry_after_s <= REGISTRY_PAUSE_MS_MAX / 1000)
		r->outcome.pause_ms =
			(size_t)max((int64_t)backoff_after((uint64_t)r->failures + 1, PAUSE_MS,
							   REGISTRY_PAUSE_MS_MAX),
				    r->retry_after_s * 1000);
	r->failures++;
	return e != NULL ? e : status_error(r, q->url, *ret_status);
}

/* ---- credentials ---- */

static void forget_authorization(struct login *l)
{
	if (l->authorization != NULL)
		explicit_bzero(l->authorization, strlen(l->authorization));
	free(l->authorization);
	l->authorization = NULL;
}

static char *basic_header(const struct image_auth *auth)
{
	scoped_buf both = { 0 };
	scoped_buf line = { 0 };

	buf_printf(&both, "%s:%s", auth->username, auth->password);
	buf_add_str(&line, "Authorization: Basic ");
	json_write_base64(&line, buf_bytes(&both)); /* Includes the quotes. */
	memmove(line.data + 21, line.data + 22, line.len - 22);
	line.len -= 2;
	explicit_bzero(both.data, both.len);
	return mem_text(buf_bytes(&line));
}

/* Accepts only characters that are valid in a header. */
static bool is_token(struct bytes token)
{
	for (size_t i = 0; i < token.len; i++)
		if (token.data[i] <= 0x20 || token.data[i] >= 0x7f)
			return false;
	return token.len > 0;
}

static struct err *request_token(struct registry_http *r, const struct registry_request *q,
				 struct buf *text)
{
	scoped_free char *why = NULL;
	struct err *e;
	long status = 0;

	r->text = text;
	r->text_max = TOKEN_BYTES_MAX;
	e = request_or_pause(r, q, &status);
	r->text = NULL;
	TRY(e);
	if (status == 200)
		return NULL;
	why = explain_refusal(r);
	return err_new(ERR_UNAUTHORIZED, "failed to fetch a token: status %ld%s", status, why);
}

/* Asks for the scopes of the challenge, which may name another repository, and for our own. */
static void write_token_query(const struct registry_http *r, const struct image_challenge *c,
			      const char *separator, struct buf *url)
{
	scoped_free char *own = mem_printf("repository:%s:pull", r->endpoint->repository);

	buf_add_str(url, "scope=");
	buf_add_escaped(url, BYTES_STR(own), ":/");
	for (const char *scope = c->scope; *scope != '\0';) {
		const struct bytes one = BYTES(scope, strcspn(scope, " "));

		if (one.len > 0 && !bytes_eq_str(one, own)) {
			buf_add_str(url, separator);
			buf_add_escaped(url, one, ":/");
		}
		scope += one.len + (scope[one.len] == ' ');
	}
	if (c->service[0] != '\0') {
		buf_add_str(url, "&service=");
		buf_add_escaped(url, BYTES_STR(c->service), ":/");
	}
	buf_add_byte(url, '\0');
}

static struct err *exchange_password(struct registry_http *r, const struct login *l,
				     struct buf *text)
{
	scoped_free char *header = l->used != NULL ? basic_header(l->used) : NULL;
	struct registry_request q = { .authorization = header, .follow = true };
	const char *realm = l->challenge.realm;
	scoped_buf url = { 0 };
	struct err *e;

	buf_printf(&url, "%s%c", realm, strchr(realm, '?') != NULL ? '&' : '?');
	write_token_query(r, &l->challenge, "&scope=", &url);
	q.url = (const char *)url.data;
	e = request_token(r, &q, text);
	if (header != NULL)
		explicit_bzero(header, strlen(header));
	return e;
}

/* RFC 6749 section 6. Follows no redirect, which would carry the form to another origin. */
static struct err *exchange_refresh_token(struct registry_http *r, const struct login *l,
					  struct buf *text)
{
	struct registry_request q = { .url = l->challenge.realm };
	scoped_buf form = { 0 };
	struct err *e;

	buf_add_str(&form, "grant_type=refresh_token&client_id=tripod&refresh_token=");
	buf_add_escaped(&form, BYTES_STR(l->used->password), "");
	buf_add_byte(&form, '&');
	write_token_query(r, &l->challenge, "+", &form);
	q.form = (const char *)form.data;
	e = request_token(r, &q, text);
	explicit_bzero(form.data, form.len);
	return e;
}

/* [fields: unchecked] */
static struct err *fetch_token(struct registry_http *r, struct login *l)
{
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	struct value root;
	struct bytes token;

	if (strncmp(l->challenge.realm, "https://", 8) != 0 &&
	    strncmp(r->endpoint->url, "http:", 5) != 0)
		return err_new(ERR_UNAUTHORIZED, "the registry's token server does not use https");
	TRY(l->used != NULL && l->used->is_token ? exchange_refresh_token(r, l, &text)
						 : exchange_password(r, l, &text));
	TRY(err_wrap(json_parse(&a, buf_bytes(&text), &root), "cannot read the token response"));
	token = value_get_bytes(&root, "token");
	if (token.len == 0)
		token = value_get_bytes(&root, "access_token");
	if (!is_token(token))
		return err_new(ERR_UNAUTHORIZED, "the token response has no valid token");
	forget_authorization(l);
	l->authorization = mem_printf("Authorization: Bearer %.*s", BYTES_ARGS(token));
	return NULL;
}

static struct err *use_credentials(struct registry_http *r, struct login *l)
{
	if (l->challenge.scheme == IMAGE_SCHEME_BEARER)
		return fetch_token(r, l);
	if (l->challenge.scheme != IMAGE_SCHEME_BASIC)
		return err_new(ERR_UNAUTHORIZED,
			       "the registry requires an unsupported authentication scheme");
	forget_authorization(l);
	l->authorization = basic_header(l->used);
	return NULL;
}

/* Selects the next authorization to try. UNAUTHORIZED if none is left. */
static struct err *next_authorization(struct registry_http *r, struct login *l)
{
	const struct image_auths *auths = &l->auths;
	scoped_free char *why = explain_refusal(r);
	scoped_err struct err *first = NULL;
	struct err *e = NULL;

	if (r->offered.scheme != IMAGE_SCHEME_NONE)
		l->challenge = r->offered;
	if (l->works && l->challenge.scheme == IMAGE_SCHEME_BEARER) {
		e = use_credentials(r, l);
		l->works = e != NULL && e->code != ERR_UNAUTHORIZED;
		if (e == NULL || l->works)
			return e;
		first = e;
	}
	l->works = l->granted = false;
	/* Only tokens are also given to anonymous clients. */
	while (l->next_auth < auths->count + (l->challenge.scheme != IMAGE_SCHEME_BASIC)) {
		l->used = l->next_auth < auths->count ? &auths->items[l->next_auth] : NULL;
		e = use_credentials(r, l);
		if (e != NULL && e->code != ERR_UNAUTHORIZED)
			return e; /* Not tried yet. */
		l->next_auth++;
		if (e == NULL)
			return NULL;
		first = err_keep_first(first, e);
	}
	return err_because(CAUSE(RegistryWantsLogin),
			   err_new(ERR_UNAUTHORIZED,
				   "pull access denied, repository does not exist or may require "
				   "authorization: authorization failed%s%s%s",
				   auths->count > 0 ? "" : ": no basic auth credentials",
				   first != NULL ? ": " : "",
				   first != NULL ? first->message : why));
}

static void offer_credentials(struct registry_http *r, struct login *l,
			      const struct image_auths *auths)
{
	for (size_t i = 0; i < auths->count; i++)
		image_auths_append(&r->a, &l->auths, auths->items[i]);
}

static bool is_on_route(const char *const *urls, struct bytes origin)
{
	for (size_t i = 0; urls[i] != NULL; i++)
		if (bytes_eq(origin, origin_of(urls[i])))
			return true;
	return false;
}

/* The login at the origin of a URL. NULL: there is none and none was added. */
static struct login *find_login(struct registry_http *r, const char *url, bool add)
{
	const struct bytes origin = origin_of(url);
	struct login *l;

	for (size_t i = 0; i < r->login_count; i++)
		if (bytes_eq_str(origin, r->logins[i].origin))
			return &r->logins[i];
	if (!add || r->login_count == LOGINS_MAX)
		return NULL;
	l = &r->logins[r->login_count++];
	l->origin = arena_text(&r->a, origin);
	offer_credentials(r, l, &r->setup->pod_auths);
	if (is_on_route(r->setup->route_urls, origin))
		offer_credentials(r, l, &r->setup->route_auths);
	if (bytes_eq(origin, origin_of(r->endpoint->url)))
		offer_credentials(r, l, &r->endpoint->auths);
	return l;
}

/* ---- content ---- */

/* Registries answer 403 or 404 for content that other credentials may access. */
static bool may_try_others(const struct login *l, long status)
{
	return (status == 403 || status == 404) && !l->granted && l->authorization != NULL &&
	       l->next_auth < l->auths.count;
}

/* Repeats the request with further credentials until the status is not 401. */
static struct err *request_authorized(struct registry_http *r, struct registry_request *q,
				      long *ret_status)
{
	for (;;) {
		struct login *l = find_login(r, q->url, false);
		struct err *e;

		q->authorization = l != NULL ? l->authorization : NULL;
		e = request_or_pause(r, q, ret_status);
		if (l != NULL && q->authorization != NULL && *ret_status != 0)
			l->works |= *ret_status != 401 && *ret_status != 403 && *ret_status != 404;
		TRY(e);
		if (l == NULL && *ret_status == 401)
			l = find_login(r, q->url, true);
		if (l == NULL)
			return NULL;
		l->granted |= *ret_status < 400;
		/* The image is private if any origin needed credentials of the pod. */
		if (*ret_status < 400 && l->used != NULL && !l->used->of_node)
			r->outcome.used = 1 + (size_t)(l->used - l->auths.items);
		if (*ret_status < 400 && l->used != NULL)
			image_auth_key(l->used, r->outcome.key);
		if (*ret_status != 401 && !may_try_others(l, *ret_status))
			return NULL;
		TRY(next_authorization(r, l));
	}
}

/* *url is on the heap, and is replaced by that of the last request. */
static struct err *request_redirected(struct registry_http *r, struct registry_request q,
				      char **url, long *ret_status)
{
	for (int redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
		const char *next = NULL;

		q.url = *url;
		TRY(request_authorized(r, &q, ret_status));
		r->lib->curl_easy_getinfo(r->curl, CURLINFO_REDIRECT_URL, &next);
		if (next == NULL) {
			r->failures = 0;
			return NULL;
		}
		free(*url);
		*url = mem_strdup(next);
	}
	return err_new(ERR_PROTOCOL, "stopped after %d redirects", REDIRECTS_MAX);
}

/* On the heap. */
static char *format_url(const struct image_endpoint *e, const char *kind, const char *what)
{
	scoped_buf url = { 0 };

	buf_printf(&url, "%s/%s/%s/%s", e->url, e->repository, kind, what);
	if (e->mirrored != NULL) {
		buf_add_str(&url, "?ns=");
		buf_add_escaped(&url, BYTES_STR(e->mirrored), "");
	}
	return mem_text(buf_bytes(&url));
}

static const char accept_manifests[] = "Accept: " IMAGE_ACCEPT;

static struct err *run_call(struct registry_http *r, const struct registry_call *c)
{
	scoped_free char *url =
		c->kind != NULL ? format_url(r->endpoint, c->kind, c->what) : mem_strdup(c->what);
	struct registry_request q = { .url = url, .head = c->head, .follow = c->kind == NULL };
	long status = 0;

	if (c->kind != NULL && strcmp(c->kind, "manifests") == 0)
		q.accept = accept_manifests;
	TRY(c->kind != NULL ? request_redirected(r, q, &url, &status)
			    : send_request(r, &q, &status));
	if (c->head && status == 200)
		strcpy(r->outcome.digest, r->digest);
	/* The connection may have been lost after the last byte: then the range is empty (416). */
	if (c->head || status == 200 || status == 206 ||
	    (status == 416 && c->size > 0 && r->offset == c->size))
		return NULL;
	return status_error(r, url, status);
}

struct registry_outcome registry_http_call(struct registry_http *r,
					   const struct registry_call *call)
{
	r->outcome = (struct registry_outcome){ 0 };
	r->offset = call->offset;
	r->outcome.error = run_call(r, call);
	err_free(flush_content(r)); /* Sending the outcome then fails too. */
	return r->outcome;
}

/* ---- clients ---- */

struct err *registry_http_new(const struct registry_setup *setup, struct channel *channel,
			      struct registry_http **ret)
{
	struct registry_http r = { .setup = setup,
				   .endpoint = &setup->endpoint,
				   .channel = channel };

	TRY(curl_library_load(&r.lib));
	r.curl = r.lib->curl_easy_init();
	if (r.curl == NULL)
		return err_new(ERR_INTERNAL, "cannot create a libcurl handle");
	*ret = NEW(struct registry_http);
	**ret = r;
	return NULL;
}

void registry_http_set_performer(struct registry_http *r, struct registry_performer performer)
{
	r->performer = performer;
}

void registry_http_free(struct registry_http *r)
{
	if (r == NULL)
		return;
	for (size_t i = 0; i < r->login_count; i++)
		forget_authorization(&r->logins[i]);
	r->lib->curl_easy_cleanup(r->curl);
	curl_library_release(&r->lib);
	buf_deinit(&r->unsent);
	buf_deinit(&r->refusal);
	arena_deinit(&r->a);
	free(r);
}

/* Origins and credentials of a login never change, so they are shared. */
void registry_http_inherit(struct registry_http *r, const struct registry_http *from)
{
	r->answered = from->answered;
	r->login_count = from->login_count;
	for (size_t i = 0; i < r->login_count; i++) {
		r->logins[i] = from->logins[i];
		if (r->logins[i].authorization != NULL)
			r->logins[i].authorization = mem_strdup(r->logins[i].authorization);
	}
}
