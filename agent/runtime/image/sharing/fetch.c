/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the asking side of api/machinery/tripod/image_sharing.h.
 *
 *   ask the master for the holders -> from the first: documents and missing layers
 *
 * Every blob is verified by its digest and bounded by its announced size. After any fault the next
 * holder continues with the blobs that are still missing. [fields: unchecked]
 */
#include "agent/runtime/image/sharing/fetch.h"

#include <stdio.h>

#include "agent/runtime/image/sharing/parts.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/image_sharing.h"
#include "base/backoff.h"
#include "net/curl_library.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define CONNECT_TIMEOUT_S 10L
/* Slower transfers end, since other pulls wait for this thread. */
#define SLOW_BYTES_PER_S 16384L
#define SLOW_SECONDS     30L
#define ANSWER_BYTES_MAX 65536
#define KEYS_BYTES_MAX   8192
#define FAULTS_BYTES_MAX 1024
/* While master or holders are busy. The pause doubles. */
#define PAUSE_MS   INT64_C(500)
#define PAUSES_MAX 5

struct transfer {
	struct image_fetch *fetch;
	struct image_pull *pull;
	struct arena a;
	const struct curl_library *lib;
	CURL *curl;
	struct curl_slist *headers;
	/* Of the present request. */
	struct image_writer
		*writer; /* NULL: the body goes to `answer`, as that of an error does. */
	struct buf answer;
	struct err *error;
	char curl_message[CURL_ERROR_SIZE];
};

/* ---- keys ---- */

static void add_key(struct buf *header, const char *key)
{
	if (header->len < KEYS_BYTES_MAX)
		buf_printf(header, "%s,", key);
}

static void add_login_keys(struct buf *header, const struct image_auths *auths)
{
	char key[IMAGE_DIGEST_MAX];

	for (size_t i = 0; i < auths->count; i++) {
		image_auth_key(&auths->items[i], key);
		add_key(header, key);
	}
}

/* Of all credentials that the pull would have shown to its endpoints. */
static const char *format_keys(struct arena *a, const struct image_pull *p)
{
	scoped_buf header = { 0 };
	char key[IMAGE_DIGEST_MAX];

	buf_add_str(&header, IMAGE_KEYS_HEADER ": ");
	add_login_keys(&header, p->auths);
	add_login_keys(&header, &p->route->auths);
	for (size_t i = 0; i < p->route->count; i++) {
		add_login_keys(&header, &p->route->endpoints[i].auths);
		image_endpoint_key(&p->route->endpoints[i], key);
		add_key(&header, key);
	}
	return arena_text(a, buf_bytes(&header));
}

static const struct image_auth *find_login(const struct image_auths *auths, const char *wanted)
{
	char key[IMAGE_DIGEST_MAX];

	for (size_t i = 0; i < auths->count; i++) {
		image_auth_key(&auths->items[i], key);
		if (strcmp(key, wanted) == 0)
			return &auths->items[i];
	}
	return NULL;
}

/* ---- one request ---- */

static long response_status(const struct transfer *t)
{
	long status = 0;

	t->lib->curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

static size_t on_data(char *data, size_t one, size_t len, void *user)
{
	struct transfer *t = user;

	if (t->error != NULL)
		return 0;
	if (t->writer != NULL && response_status(t) == 200)
		t->error = image_writer_add(t->writer, data, len);
	else if (t->answer.len + len > ANSWER_BYTES_MAX)
		t->error = err_new(ERR_TOO_LARGE, "the master's answer is too long");
	else
		buf_add(&t->answer, data, len);
	return t->error == NULL ? len : 0;
}

static int on_progress(void *user, curl_off_t total, curl_off_t received, curl_off_t ul_total,
		       curl_off_t sent)
{
	const struct transfer *t = user;

	return __atomic_load_n(t->pull->cancel, __ATOMIC_RELAXED);
}

/* Only the cluster's CA is trusted, and no proxy is used. HTTP/1.1 leaves buffering to TCP. */
static void set_options(struct transfer *t)
{
	const struct curl_library *lib = t->lib;
	const struct image_fetch *f = t->fetch;
	CURL *c = t->curl;
	const struct curl_transfer transfer = {
		.proxy = "",
		.connect_s = CONNECT_TIMEOUT_S,
		.slow_bytes_per_s = SLOW_BYTES_PER_S,
		.slow_s = SLOW_SECONDS,
		.message = t->curl_message,
		.on_data = on_data,
		.on_progress = on_progress,
		.data = t,
	};

	curl_library_prepare(lib, c, &transfer);
	t->headers = lib->curl_slist_append(NULL, format_keys(&t->a, t->pull));
	lib->curl_easy_setopt(c, CURLOPT_HTTPHEADER, t->headers);
	lib->curl_easy_setopt(c, CURLOPT_CAINFO, arena_printf(&t->a, "%s/ca.crt", f->pki));
	lib->curl_easy_setopt(c, CURLOPT_CAPATH, NULL);
	lib->curl_easy_setopt(c, CURLOPT_SSLCERT,
			      arena_printf(&t->a, "%s/%s.crt", f->pki, f->node));
	lib->curl_easy_setopt(c, CURLOPT_SSLKEY, arena_printf(&t->a, "%s/%s.key", f->pki, f->node));
	lib->curl_easy_setopt(c, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
}

/* On the heap. */
static char *format_url(const struct transfer *t, const char *blob)
{
	const struct image_fetch *f = t->fetch;
	const char *const query[][2] = {
		{ "namespace", f->ns },
		{ "pod", f->pod },
		{ "image", f->image },
		{ "name", t->pull->ref->name },
		{ "digest", t->pull->digest },
		{ "holder", f->holder },
		{ "blob", blob },
	};
	scoped_buf url = { 0 };

	buf_printf(&url, "https://%s" IMAGE_SHARING_PATH, f->master);
	for (size_t i = 0; i < ARRAY_SIZE(query); i++) {
		buf_printf(&url, "%c%s=", i == 0 ? '?' : '&', query[i][0]);
		buf_add_escaped(&url, BYTES_STR(query[i][1]), "");
	}
	return mem_text(buf_bytes(&url));
}

static struct err *status_error(struct transfer *t, long status)
{
	const enum err_code code = status == 429 ? ERR_TOO_MANY_REQUESTS : ERR_UNAVAILABLE;
	struct value v;
	scoped_err struct err *e = json_parse(&t->a, buf_bytes(&t->answer), &v);

	if (e != NULL)
		return err_new(code, "the master answered with status %ld", status);
	return err_new(code, "%s", value_get_cstr(&t->a, &v, "message"));
}

static struct err *send_request(struct transfer *t, const char *blob)
{
	scoped_free char *url = format_url(t, blob);
	CURLcode code;

	buf_reset(&t->answer);
	t->error = NULL;
	t->lib->curl_easy_setopt(t->curl, CURLOPT_URL, url);
	code = t->lib->curl_easy_perform(t->curl);
	TRY(t->error);
	if (code == CURLE_ABORTED_BY_CALLBACK)
		return err_new(ERR_CANCELED, "canceled");
	if (code != CURLE_OK)
		return err_new(ERR_UNAVAILABLE, "%s",
			       t->curl_message[0] != '\0' ? t->curl_message
							  : t->lib->curl_easy_strerror(code));
	return response_status(t) == 200 ? NULL : status_error(t, response_status(t));
}

/* ---- the image ---- */

static struct err *fetch_blob(void *data, const char *kind, const struct image_blob *blob)
{
	struct transfer *t = data;
	struct err *e;

	TRY(image_writer_open(t->pull->dir, &t->writer));
	/* As in a pull, documents need not have the announced size. */
	image_writer_bound(t->writer, max(blob->size, (int64_t)IMAGE_DOCUMENT_MAX));
	e = send_request(t, blob->digest);
	if (e == NULL)
		e = image_writer_commit(t->writer, blob->digest, -1, NULL);
	else
		image_writer_abort(t->writer);
	t->writer = NULL;
	return e;
}

static struct err *fetch_from_holder(struct transfer *t, const struct value *holder)
{
	struct image_pull *p = t->pull;
	struct image_fetch *f = t->fetch;
	/* Knowing a digest must not be enough for a holder to open a private image of this node. */
	struct image_select s = {
		.dir = p->dir, .fetch = fetch_blob, .fetches_all = true, .data = t
	};
	struct image_blob root = { 0 };

	snprintf(f->holder, sizeof(f->holder), "%s", value_get_cstr(&t->a, holder, "node"));
	strcpy(root.digest, p->digest);
	TRY(fetch_blob(t, "manifests", &root));
	TRY(image_parts_walk(&s, p->digest));
	strcpy(p->manifest, s.manifest);
	snprintf(p->key, sizeof(p->key), "%s", value_get_cstr(&t->a, holder, "key"));
	p->used = find_login(p->auths, p->key);
	f->confirmed_ms = value_integer(value_get(holder, "confirmedMs"));
	return NULL;
}

static struct err *find_holders(struct transfer *t, const struct value **ret)
{
	const char *wanted = t->fetch->digest, *digest;
	struct value v;

	t->fetch->holder[0] = '\0';
	strcpy(t->pull->digest, wanted);
	TRY(send_request(t, ""));
	TRY(json_parse(&t->a, buf_bytes(&t->answer), &v));
	json_numbers(&v);
	digest = value_get_cstr(&t->a, &v, "digest");
	*ret = value_get(&v, "holders");
	if (!image_digest_valid(digest) || (wanted[0] != '\0' && strcmp(digest, wanted) != 0))
		return err_new(ERR_PROTOCOL, "the master's answer has a wrong digest");
	strcpy(t->pull->digest, digest);
	return NULL;
}

static struct err *fetch_image(struct transfer *t)
{
	enum err_code code = ERR_UNAVAILABLE;
	const struct value *holders = NULL;
	const char *faults = "";

	TRY(curl_library_load(&t->lib));
	t->curl = t->lib->curl_easy_init();
	if (t->curl == NULL)
		return err_new(ERR_INTERNAL, "cannot create a libcurl handle");
	set_options(t);
	TRY(find_holders(t, &holders));
	VALUE_FOR(holder, holders) {
		struct err *e = fetch_from_holder(t, holder);

		if (e == NULL || image_failure_is_local(e))
			return e;
		log_warn("a node did not deliver an image", LOG_STR("image", t->pull->ref->name),
			 LOG_STR("node", t->fetch->holder), LOG_ERR(e));
		if (strlen(faults) < FAULTS_BYTES_MAX)
			faults = arena_printf(&t->a, "%s; %s: %s", faults, t->fetch->holder,
					      e->message);
		if (e->code == ERR_TOO_MANY_REQUESTS)
			code = e->code;
		err_free(e);
	}
	return err_new(code, "none delivered the image%s", faults);
}

struct err *image_fetch_run(struct image_fetch *f, struct image_pull *pull)
{
	struct transfer t = { .fetch = f, .pull = pull };
	struct err *e = fetch_image(&t);

	pull->again_ms = 0;
	if (e != NULL && e->code == ERR_TOO_MANY_REQUESTS && f->pauses < PAUSES_MAX)
		pull->again_ms = (int64_t)backoff_after(++f->pauses, PAUSE_MS, INT64_MAX);
	if (t.curl != NULL) {
		t.lib->curl_easy_cleanup(t.curl);
		t.lib->curl_slist_free_all(t.headers);
	}
	curl_library_release(&t.lib);
	buf_deinit(&t.answer);
	arena_deinit(&t.a);
	return e;
}
