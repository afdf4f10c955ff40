/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see node_store.h. Each connection costs the node a process, so requests share one. A node is not
 * trusted: its answers are bounded, and the recovery key authenticates each file. [fields: unchecked]
 */
#include "master/backup/node_store.h"

#include <errno.h>
#include <openssl/evp.h>
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/address.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "base/os/system_clock.h"
#include "base/url.h"
#include "master/backup/digest.h"
#include "net/http/http_client.h"

#define FILES   "/" BACKUP_STORE_PATH "/" BACKUP_STORE_CLUSTER "/"
#define READERS "/" BACKUP_STORE_PATH "/" BACKUP_STORE_READERS "/"

#define TOKEN_LABEL   "tripod backup reader"
#define CONNECT_MS    5000
#define TICK_MS       200
#define STALLED_MS    60000 /* The node hashes and syncs a whole file before it answers. */
#define PIECE_BYTES   ((size_t)256 << 10)
#define ENTRY_BYTES   128 /* Of a list. */
#define ENTRY_VALUES  5
#define MESSAGE_BYTES 400

struct node_store {
	struct address address;
	struct arena arena;
	const char *server_name; /* NULL: it is not verified. */
	const char *authorization;
	const char *directory;  /* Escaped for a query; "": none. */
	const char *repository; /* Its path. */
	struct tls *tls;
	const _Atomic uint64_t *deadline_ms;
	struct loop *loop;
	struct http_pool pool;
};

struct exchange {
	const char *method, *path;
	struct bytes body;
	int fd; /* Has the body instead, if `file_bytes` is set. */
	int64_t file_bytes;
	struct byte_sink to; /* For a successful response; without one it is kept in `answer`. */
	struct buf answer;

	struct node_store *store;
	struct http_request http;
	struct loop_timer tick;
	int64_t sent;
	uint64_t stalled_ms;
	int status;
	bool is_stale;
	struct err *error; /* Of a callback. */
	struct err *loss;  /* Of the connection. */
};

/* ---- tokens ---- */

struct hex_text {
	char text[2 * 32 + 1];
};

static struct hex_text format_digest(struct digest d)
{
	struct hex_text hex;

	hex_encode(d.sha256, sizeof(d.sha256), hex.text);
	return hex;
}

static struct hex_text make_token(const struct recovery_key *key)
{
	struct digest mac;

	ASSERT(EVP_Q_mac(NULL, "HMAC", NULL, "SHA256", NULL, key->bytes, sizeof(key->bytes),
			 (const uint8_t *)TOKEN_LABEL, strlen(TOKEN_LABEL), mac.sha256,
			 sizeof(mac.sha256), NULL) != NULL);
	return format_digest(mac);
}

static struct hex_text name_reader(const struct recovery_key *key)
{
	const struct hex_text token = make_token(key);

	return format_digest(digest_of_bytes(BYTES_STR(token.text)));
}

/* ---- open and close ---- */

struct err *node_store_new(const char *address, struct tls *tls,
			   const _Atomic uint64_t *deadline_ms, struct node_store **ret)
{
	struct address parsed;
	struct node_store *n;

	TRY(address_parse(address, &parsed));
	*ret = n = NEW(struct node_store);
	n->address = parsed;
	n->server_name = arena_host(&n->arena, address);
	n->authorization = BACKUP_MASTER_AUTHORIZATION;
	n->directory = "";
	n->tls = tls_ref(tls);
	n->deadline_ms = deadline_ms;
	n->loop = loop_new("node-store");
	http_pool_init(&n->pool);
	return NULL;
}

struct err *node_store_new_reader(const char *address, const struct recovery_key *key,
				  struct node_store **ret)
{
	const struct hex_text token = make_token(key);
	struct tls *tls;
	struct err *e;

	TRY(tls_open(&(struct tls_config){ .any_peer = true }, &tls));
	e = node_store_new(address, tls, NULL, ret);
	tls_unref(tls);
	TRY(e);
	(*ret)->server_name = NULL;
	(*ret)->authorization = arena_printf(&(*ret)->arena, "Bearer %s", token.text);
	return NULL;
}

struct err *node_store_new_for_task(const char *url, struct tls *tls, struct node_store **ret)
{
	const struct url u = url_split(BYTES_STR(url));
	scoped_buf authorization = { 0 };
	scoped_arena a = { 0 };

	if (u.authority.len == 0)
		return err_new(ERR_UNAVAILABLE, "it has no address");
	TRY(node_store_new(arena_text(&a, u.authority), tls, NULL, ret));
	buf_add_str(&authorization, "Basic ");
	buf_add_base64(&authorization, BYTES_STR(arena_printf(&a, "%s:", arena_text(&a, u.user))));
	(*ret)->authorization = arena_text(&(*ret)->arena, buf_bytes(&authorization));
	(*ret)->repository = arena_text(&(*ret)->arena, u.path);
	return NULL;
}

void node_store_use_directory(struct node_store *n, const char *directory)
{
	scoped_buf escaped = { 0 };

	buf_add_escaped(&escaped, BYTES_STR(directory), "");
	n->directory = arena_text(&n->arena, buf_bytes(&escaped));
}

static void on_pool_closed(void *loop)
{
	loop_stop(loop);
}

void node_store_free(struct node_store *n)
{
	if (n == NULL)
		return;
	http_pool_close(&n->pool, n->loop, on_pool_closed, n->loop);
	loop_run(n->loop);
	loop_free(n->loop);
	tls_unref(n->tls);
	arena_deinit(&n->arena);
	free(n);
}

/* ---- one request ---- */

/* Takes the error. */
static void cancel_exchange(struct exchange *x, struct err *e)
{
	x->error = err_keep_first(x->error, e);
	http_request_cancel(&x->http);
}

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	container_of(r, struct exchange, http)->status = status;
}

static void on_body(struct http_request *r, struct bytes part)
{
	struct exchange *x = container_of(r, struct exchange, http);
	struct err *e = NULL;

	x->stalled_ms = 0;
	if (x->error != NULL)
		return;
	if (x->to.write != NULL && x->status == 200)
		e = x->to.write(x->to.data, part);
	else if (x->answer.len + part.len > (size_t)LIMIT_BACKUP_FOLDER_FILES * ENTRY_BYTES)
		e = err_new(ERR_TOO_LARGE, "the response of the node is too large");
	else
		buf_add(&x->answer, part.data, part.len);
	if (e != NULL)
		cancel_exchange(x, e);
}

static void on_writable(struct http_request *r)
{
	struct exchange *x = container_of(r, struct exchange, http);
	scoped_buf piece = { 0 };
	bool has_room = true;

	x->stalled_ms = 0;
	while (has_room && x->sent < x->file_bytes && x->status == 0 && x->error == NULL) {
		const size_t wanted = (size_t)min(x->file_bytes - x->sent, (int64_t)PIECE_BYTES);
		uint8_t *data = buf_reserve(&piece, wanted);
		const ssize_t got = pread(x->fd, data, wanted, x->sent);

		if (got <= 0) {
			cancel_exchange(x, err_errno(got < 0 ? errno : EIO, "cannot read"));
			return;
		}
		x->sent += got;
		has_room = http_request_write(r, BYTES(data, (size_t)got));
	}
}

static void on_done(struct http_request *r, const struct err *e)
{
	struct exchange *x = container_of(r, struct exchange, http);

	x->is_stale = http_request_is_stale(r, e);
	x->loss = e != NULL ? err_copy(e) : NULL;
	loop_timer_stop(&x->tick);
	loop_stop(x->store->loop);
}

static bool is_late(const struct node_store *n)
{
	return n->deadline_ms != NULL && system_monotonic_ms() >= *n->deadline_ms;
}

static struct err too_late = ERR_STATIC(ERR_CANCELED, "the master is stopping");

/* Counts ticks and not time, since a sink may block the loop for long. */
static void on_tick(struct loop_timer *timer)
{
	struct exchange *x = container_of(timer, struct exchange, tick);

	x->stalled_ms += TICK_MS;
	if (is_late(x->store))
		cancel_exchange(x, &too_late);
	else if (x->stalled_ms >= STALLED_MS)
		cancel_exchange(x, err_new(ERR_TIMEOUT, "the store has not answered for %d s",
					   STALLED_MS / 1000));
	else
		loop_timer_start(timer, TICK_MS);
}

static struct err *attempt_request(struct node_store *n, struct exchange *x)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done,
						     .on_writable = on_writable };
	const struct http_header header = { BYTES_STR("authorization"),
					    BYTES_STR(n->authorization) };

	if (is_late(n))
		return &too_late;
	x->store = n;
	x->sent = 0;
	x->http = (struct http_request){ .to = n->address,
					 .tls = n->tls,
					 .server_name = n->server_name,
					 .method = x->method,
					 .path = x->path,
					 .headers = &header,
					 .header_count = 1,
					 .body = x->body,
					 .streams = x->file_bytes > 0,
					 .body_length = x->file_bytes,
					 .connect_timeout_ms = CONNECT_MS,
					 .ops = &ops,
					 .pool = &n->pool,
					 .pool_key = "",
					 .reused = http_pool_take(&n->pool, n->tls, "") };
	TRY(http_request_start(n->loop, &x->http));
	loop_timer_init(&x->tick, n->loop, on_tick);
	loop_timer_start(&x->tick, TICK_MS);
	on_writable(&x->http);
	loop_run(n->loop);
	return x->error;
}

static struct err *make_refusal(struct exchange *x)
{
	static const enum err_code known[] = { ERR_NOT_FOUND, ERR_ALREADY_EXISTS, ERR_NO_SPACE,
					       ERR_TOO_MANY_REQUESTS };
	const size_t len = min(x->answer.len, (size_t)MESSAGE_BYTES);
	enum err_code code = ERR_UNAVAILABLE;

	if (x->status == 401 && x->store->repository == NULL)
		return err_new(ERR_UNAUTHORIZED, "the node has no backups with this recovery key");
	for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
		if (x->status == err_code_http(known[i]))
			code = known[i];
	}
	for (size_t i = 0; i < len; i++) {
		if (x->answer.data[i] < ' ' || x->answer.data[i] > '~')
			x->answer.data[i] = '?';
	}
	return err_new(code, "HTTP %d: %.*s", x->status, (int)len,
		       len > 0 ? (const char *)x->answer.data : "");
}

/* The error of a sink is returned as it is. `ret_answer` may be NULL. */
static struct err *send_request(struct node_store *n, struct exchange x, struct buf *ret_answer)
{
	struct err *e = attempt_request(n, &x);

	if (e == NULL && x.is_stale) {
		err_free(x.loss);
		x.loss = NULL;
		e = attempt_request(n, &x);
	}
	if (e == NULL && x.status != 200 && x.status != 0)
		e = make_refusal(&x);
	else if (e == NULL && x.loss != NULL)
		e = err_new(ERR_UNAVAILABLE, "%s", x.loss->message);
	err_free(x.loss);
	if (ret_answer != NULL)
		*ret_answer = x.answer;
	else
		buf_deinit(&x.answer);
	return e;
}

/* ---- files ---- */

static struct err *list_folder(struct node_store *n, struct arena *a, const char *path,
			       struct value *ret)
{
	scoped_buf answer = { 0 };
	struct bytes text;

	TRY(send_request(n, (struct exchange){ "GET", path }, &answer));
	text = BYTES(arena_dup(a, answer.data, answer.len), answer.len);
	if (json_count_values(text) > (size_t)LIMIT_BACKUP_FOLDER_FILES * ENTRY_VALUES + 1)
		return err_new(ERR_TOO_LARGE, "the list of the node is too long");
	TRY(err_wrap(json_parse(a, text, ret), "the list of the node"));
	json_numbers(ret);
	return ret->type == VALUE_LIST ? NULL : err_new(ERR_PROTOCOL, "the node sends no list");
}

struct err *node_store_list(struct node_store *n, const char *prefix, struct catalog *c)
{
	scoped_arena a = { 0 };
	struct value files;

	TRY(list_folder(n, &a,
			arena_printf(&a, FILES "?prefix=%s&directory=%s", prefix, n->directory),
			&files));
	VALUE_FOR(file, &files) {
		const char *name = value_get_cstr(&a, file, "name");
		const int64_t bytes = value_integer(value_get(file, "size"));

		/* The catalog adds the sizes up. */
		if (bytes < 0 || bytes > INT64_MAX / LIMIT_BACKUP_FILES)
			return err_new(ERR_PROTOCOL, "the node lists a file of an impossible size");
		if (strncmp(name, prefix, strlen(prefix)) == 0)
			TRY(catalog_add(c, name, bytes));
	}
	return NULL;
}

struct err *node_store_get(struct node_store *n, const char *name, struct byte_sink to)
{
	scoped_free char *path = mem_printf(FILES "%s?directory=%s", name, n->directory);

	return send_request(n, (struct exchange){ "GET", path, .to = to }, NULL);
}

struct err *node_store_delete(struct node_store *n, const char *name)
{
	scoped_free char *path = mem_printf(FILES "%s?directory=%s", name, n->directory);

	return send_request(n, (struct exchange){ "DELETE", path }, NULL);
}

struct err *node_store_put(struct node_store *n, const char *name, int fd)
{
	struct exchange x = { "POST", .fd = fd };
	scoped_arena a = { 0 };
	scoped_buf content = { 0 };
	struct hex_text hash;
	struct digest digest;
	struct err *e;

	TRY(digest_of_file(fd, &digest));
	hash = format_digest(digest);
	x.path = arena_printf(&a, FILES "%s?sha256=%s&directory=%s", name, hash.text, n->directory);
	if (digest.bytes > (int64_t)PIECE_BYTES)
		x.file_bytes = digest.bytes; /* Its connection cannot be used again. */
	else
		TRY(file_pour(fd, byte_sink_of_buf(&content)));
	x.body = buf_bytes(&content);
	e = send_request(n, x, NULL);
	if (e == NULL || e->code != ERR_ALREADY_EXISTS)
		return e;
	/* A name has one content, so the node's file is damaged. */
	err_free(e);
	return node_store_delete(n, name) ?: send_request(n, x, NULL);
}

/* ---- readers ---- */

struct err *node_store_admit_key(struct node_store *n, const struct recovery_key *key,
				 bool *ret_has_others)
{
	const struct hex_text own = name_reader(key);
	bool is_admitted = false;
	scoped_arena a = { 0 };
	struct value readers;

	TRY(list_folder(n, &a, READERS, &readers));
	VALUE_FOR(reader, &readers)
		is_admitted |= value_is(value_get(reader, "name"), own.text);
	*ret_has_others = value_count(&readers) > (size_t)is_admitted;
	if (is_admitted)
		return NULL;
	return send_request(n,
			    (struct exchange){ "POST", arena_printf(&a, READERS "%s", own.text),
					       BYTES_STR("\n") },
			    NULL);
}

struct err *node_store_dismiss_other_keys(struct node_store *n, const struct recovery_key *key)
{
	const struct hex_text own = name_reader(key);
	scoped_arena a = { 0 };
	struct value readers;

	TRY(list_folder(n, &a, READERS, &readers));
	VALUE_FOR(reader, &readers) {
		const char *name = value_get_cstr(&a, reader, "name");

		if (backup_repository_name_is_valid(name) && strcmp(name, own.text) != 0)
			TRY(send_request(
				n,
				(struct exchange){ "DELETE", arena_printf(&a, READERS "%s", name) },
				NULL));
	}
	return NULL;
}

/* ---- repositories ---- */

static struct err *count_bytes(void *total, struct bytes piece)
{
	*(size_t *)total += piece.len;
	return NULL;
}

struct err *node_store_has(struct node_store *n, const char *name, bool *ret)
{
	const bool is_folder = name[strlen(name) - 1] == '/';
	scoped_free char *path = mem_printf("%s%s", n->repository, name);
	size_t bytes = 0;
	struct err *e = send_request(
		n, (struct exchange){ "GET", path, .to = { count_bytes, &bytes } }, NULL);

	*ret = e == NULL && (!is_folder || bytes > strlen("[]"));
	if (e != NULL && (is_folder || e->code != ERR_NOT_FOUND))
		return e;
	err_free(e);
	return NULL;
}

/* The store of a bucket deletes some objects with each request. */
struct err *node_store_erase(struct node_store *n)
{
	for (;;) {
		struct err *e = send_request(n, (struct exchange){ "DELETE", n->repository }, NULL);

		if (e == NULL || e->code != ERR_TOO_MANY_REQUESTS)
			return e;
		err_free(e);
	}
}
