/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fake store implements the functions of store/store.h that authorization uses, with a list in
 * memory; watches deliver when the loop runs. conn_peer and http_header_get replace a connection.
 */
#include "tests/unit/api_server/auth/auth_fixture.h"

#include <stdio.h>

#include "api/server/audit/record.h"
#include "net/tls/pki.h"

#define KEYS_MAX    512
#define WATCHES_MAX 32

struct store {
	struct loop *loop;
	struct store_kv *kvs[KEYS_MAX];
	size_t count;
	int64_t revision;
	struct store_watch *watches[WATCHES_MAX];
	bool ready, leader;
	uint64_t term;
	unsigned writes;
};

struct store_watch {
	struct store *store;
	struct store_watch_config config;
	char *prefix;
	struct store_event events[256];
	size_t count, taken;
	struct loop_post post;
	bool posted, closed, cancelled;
};

/* ---- key-values ---- */

static struct store_kv *kv_new(struct bytes key, struct bytes value, int64_t revision)
{
	struct store_kv *kv = mem_zalloc(sizeof(*kv) + key.len + value.len);

	kv->refs = 1;
	kv->key_len = (uint32_t)key.len;
	kv->value_len = (uint32_t)value.len;
	kv->mod_revision = revision;
	memcpy(kv->data, key.data, key.len);
	if (value.len > 0)
		memcpy(kv->data + key.len, value.data, value.len);
	return kv;
}

struct store_kv *store_kv_ref(struct store_kv *kv)
{
	kv->refs++;
	return kv;
}

void store_kv_unref(struct store_kv *kv)
{
	if (kv != NULL && --kv->refs == 0)
		free(kv);
}

static size_t find_index(const struct store *s, struct bytes key)
{
	size_t i = 0;

	while (i < s->count && !bytes_eq(store_kv_key(s->kvs[i]), key))
		i++;
	return i;
}

struct store_kv *store_get_now(struct store *s, struct bytes key, int64_t *ret_revision)
{
	size_t i = find_index(s, key);

	return i == s->count ? NULL : store_kv_ref(s->kvs[i]);
}

int64_t store_revision(const struct store *s)
{
	return s->revision;
}

void store_range_now(struct store *s, const Tripod__Log__Range *range, struct arena *arena,
		     struct store_range_result *ret)
{
	struct bytes first = BYTES(range->key.data, range->key.len),
		     end = BYTES(range->range_end.data, range->range_end.len);

	*ret = (struct store_range_result){ .revision = s->revision };
	ret->kvs = arena_alloc(arena, (s->count + 1) * sizeof(struct store_kv *));
	for (size_t i = 0; i < s->count; i++) {
		if (bytes_cmp(store_kv_key(s->kvs[i]), first) >= 0 &&
		    bytes_cmp(store_kv_key(s->kvs[i]), end) < 0)
			ret->kvs[ret->kv_count++] = store_kv_ref(s->kvs[i]);
	}
}

/* ---- watches ---- */

static void watch_free(struct store_watch *w)
{
	for (size_t i = 0; i < w->count; i++)
		store_kv_unref(w->events[i].kv);
	free(w->prefix);
	free(w);
}

static void on_post(struct loop_post *post)
{
	struct store_watch *w = container_of(post, struct store_watch, post);
	static struct err compacted = ERR_STATIC(ERR_COMPACTED, "compacted");

	w->posted = false;
	/* As in the store, the owner must close a watch that has ended. */
	if (w->closed)
		watch_free(w);
	else if (w->cancelled)
		w->config.ops->on_cancel(w, &compacted, 1);
	else
		w->config.ops->on_ready(w);
}

static void post_watch(struct store_watch *w)
{
	if (!w->posted)
		loop_post(w->config.loop, &w->post, on_post);
	w->posted = true;
}

struct store_watch *store_watch_open(struct store *s, const struct store_watch_config *config)
{
	struct store_watch *w = NEW(struct store_watch);

	CHECK_INT(config->start_revision, s->revision + 1);
	w->store = s;
	w->config = *config;
	w->prefix = mem_strndup((const char *)config->key.data, config->key.len);
	for (size_t i = 0; i < WATCHES_MAX; i++) {
		if (s->watches[i] == NULL) {
			s->watches[i] = w;
			return w;
		}
	}
	test_fail(__FILE__, __LINE__, "too many watches");
}

void *store_watch_data(const struct store_watch *w)
{
	return w->config.data;
}

size_t store_watch_next(struct store_watch *w, struct store_event *events, size_t max,
			bool *ret_fragment, int64_t *ret_revision)
{
	size_t n = 0;

	while (n < max && w->taken < w->count)
		events[n++] = w->events[w->taken++];
	*ret_fragment = false;
	*ret_revision = w->store->revision;
	return n;
}

int64_t store_watch_progress(const struct store_watch *w)
{
	return w->store->revision;
}

static void remove_watch(struct store_watch *w)
{
	for (size_t i = 0; i < WATCHES_MAX; i++) {
		if (w->store->watches[i] == w)
			w->store->watches[i] = NULL;
	}
}

void store_watch_close(struct store_watch *w)
{
	remove_watch(w);
	w->closed = true;
	if (!w->posted)
		watch_free(w);
}

static void notify_watches(struct store *s, struct store_kv *kv, bool deleted)
{
	for (size_t i = 0; i < WATCHES_MAX; i++) {
		struct store_watch *w = s->watches[i];

		if (w == NULL || !bytes_has_prefix(store_kv_key(kv), BYTES_STR(w->prefix)))
			continue;
		CHECK(w->count < ARRAY_SIZE(w->events));
		w->events[w->count++] =
			(struct store_event){ .kv = store_kv_ref(kv), .deleted = deleted };
		post_watch(w);
	}
}

static void put_key(struct store *s, struct bytes key, struct bytes value)
{
	size_t i = find_index(s, key);

	CHECK(i < KEYS_MAX);
	if (i < s->count)
		store_kv_unref(s->kvs[i]);
	else
		s->count++;
	s->kvs[i] = kv_new(key, value, ++s->revision);
	notify_watches(s, s->kvs[i], false);
}

/* ---- writes ---- */

static bool check_compares(struct store *s, const Tripod__Log__Txn *txn)
{
	for (size_t i = 0; i < txn->n_compare; i++) {
		const Tripod__Log__Compare *c = txn->compare[i];
		size_t at = find_index(s, BYTES(c->key.data, c->key.len));
		int64_t have = at == s->count ? 0
			       : c->target == TRIPOD__LOG__COMPARE__TARGET__MOD
				       ? s->kvs[at]->mod_revision
				       : 1;

		if (have != c->number)
			return false;
	}
	return true;
}

static void on_write_post(struct loop_post *post)
{
	struct store_write *w = container_of(post, struct store_write, post);
	static struct err fenced = ERR_STATIC(ERR_CONFLICT, "the leader changed");
	const struct store_result result = { .err = w->internal == NULL ? &fenced : NULL };

	w->done(w, &result);
}

void store_write_submit(struct store *s, struct store_write *w)
{
	const Tripod__Log__TxnBatch *batch = w->command->batch;
	bool good = s->leader && w->command->leader_term == s->term;

	CHECK_INT(w->command->body_case, TRIPOD__LOG__COMMAND__BODY_BATCH);
	s->writes++;
	for (size_t i = 0; good && i < batch->n_txn; i++) {
		const Tripod__Log__Put *p = batch->txn[i]->success[0]->put;

		CHECK_INT(batch->txn[i]->n_success, 1);
		if (check_compares(s, batch->txn[i]))
			put_key(s, BYTES(p->key.data, p->key.len),
				BYTES(p->value.data, p->value.len));
	}
	w->internal = good ? w : NULL;
	loop_post(w->loop, &w->post, on_write_post);
}

void store_status_get(const struct store *s, struct store_status *ret)
{
	*ret = (struct store_status){ .ready = s->ready,
				      .role = s->leader ? STORE_LEADER : STORE_FOLLOWER,
				      .term = s->term,
				      .members = { { .api_url = MASTER_PAGE } },
				      .member_count = 1 };
}

/* ---- the fixture ---- */

void fixture_open(struct fixture *f)
{
	*f = (struct fixture){ 0 };
	f->world = world_new(test_seed());
	f->loop = world_loop_new(f->world, "api");
	f->store = NEW(struct store);
	f->store->loop = f->loop;
	f->store->revision = 1;
	f->server.config.store = f->store;
	arena_init(&f->arena, 0);
}

void fixture_settle(struct fixture *f)
{
	world_run_until(f->world, world_now_ms(f->world) + 1000);
}

static void on_roles(void *data)
{
	((struct fixture *)data)->roles_known++;
}

void fixture_open_auth(struct fixture *f, const char *token_file)
{
	struct api_auth_config config = { .store = f->store,
					  .loop = f->loop,
					  .token_file = token_file,
					  .on_roles = on_roles,
					  .on_roles_data = f };
	const char *public_files[] = { NULL, NULL };

	f->sa_key = mem_printf("%s/sa.key", test_dir());
	f->sa_pub = mem_printf("%s/sa.pub", test_dir());
	CHECK_OK(pki_create_key_pair(f->sa_key, f->sa_pub));
	config.sa_key_file = f->sa_key;
	public_files[0] = f->sa_pub;
	config.sa_public_files = public_files;
	CHECK_OK(auth_open(&config, &f->auth));
	f->server.config.auth = f->auth;
	fixture_settle(f);
}

void fixture_close(struct fixture *f)
{
	auth_close(f->auth);
	fixture_settle(f);
	for (size_t i = 0; i < f->store->count; i++)
		store_kv_unref(f->store->kvs[i]);
	free(f->store);
	arena_deinit(&f->arena);
	world_free(f->world);
	free(f->sa_key);
	free(f->sa_pub);
}

struct value parse_json(struct arena *a, const char *json)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(json), &v));
	return v;
}

const char *print_json(struct arena *a, const struct value *v)
{
	scoped_buf out = { 0 };

	if (v == NULL)
		return "(none)";
	json_write(&out, v);
	return arena_dup(a, out.data, out.len);
}

void fake_put(struct fixture *f, const char *json)
{
	struct value v = parse_json(&f->arena, json);
	struct type t = schema_type_gvk(value_bytes(value_get(&v, "apiVersion")),
					value_bytes(value_get(&v, "kind")));
	scoped_buf key = { 0 };
	scoped_buf stored = { 0 };

	CHECK(t.message != NULL);
	CHECK_OK(codec_json_read(&f->arena, t, BYTES_STR(json), NULL, &v));
	kind_storage_key(t.schema, type_kind(t),
			 value_cstr(&f->arena, value_path(&v, "metadata.namespace")),
			 value_cstr(&f->arena, value_path(&v, "metadata.name")), &key);
	codec_storage_write(t, NULL, &v, &stored);
	put_key(f->store, buf_bytes(&key), buf_bytes(&stored));
}

void fake_put_bytes(struct fixture *f, const char *key, struct bytes stored)
{
	put_key(f->store, BYTES_STR(key), stored);
}

void fake_delete(struct fixture *f, const char *key)
{
	struct store *s = f->store;
	size_t i = find_index(s, BYTES_STR(key));
	struct store_kv *gone;

	CHECK(i < s->count);
	store_kv_unref(s->kvs[i]);
	s->kvs[i] = s->kvs[--s->count];
	gone = kv_new(BYTES_STR(key), BYTES(NULL, 0), ++s->revision);
	notify_watches(s, gone, true);
	store_kv_unref(gone);
}

size_t fake_count(struct fixture *f)
{
	return f->store->count;
}

struct value *fake_get(struct fixture *f, const char *key)
{
	size_t i = find_index(f->store, BYTES_STR(key));
	struct value *v = ARENA_NEW(&f->arena, struct value);
	struct bytes stored;
	struct type t;

	if (i == f->store->count)
		return NULL;
	stored = store_kv_value(f->store->kvs[i]);
	stored.data = arena_dup(&f->arena, stored.data, stored.len);
	CHECK_OK(codec_storage_read(&f->arena, stored, &t, v));
	return v;
}

void fake_set_role(struct fixture *f, bool ready, bool leader, uint64_t term)
{
	f->store->ready = ready;
	f->store->leader = leader;
	f->store->term = term;
}

unsigned fake_writes(struct fixture *f)
{
	return f->store->writes;
}

void fake_cancel_watches(struct fixture *f)
{
	for (size_t i = 0; i < WATCHES_MAX; i++) {
		struct store_watch *w = f->store->watches[i];

		if (w == NULL)
			continue;
		remove_watch(w);
		w->cancelled = true;
		post_watch(w);
	}
}

/* ---- requests ---- */

struct api_request *request_of(struct fixture *f, const char *name, const char *const *groups)
{
	struct api_request *r = ARENA_NEW(&f->arena, struct api_request);

	r->server = &f->server;
	r->loop = f->loop;
	r->a = &f->arena;
	r->object = r->old = value_null();
	r->user = (struct user){ .name = name, .uid = "", .extra = value_null() };
	for (; groups != NULL && *groups != NULL; groups++)
		user_add_group(&f->arena, &r->user, *groups);
	r->at = attributes_of(&f->arena, "get", "", "pods", "", "");
	return r;
}

struct attributes attributes_of(struct arena *a, const char *verb, const char *group,
				const char *resource, const char *ns, const char *name)
{
	const char *slash = strchr(resource, '/');
	struct attributes at = { .is_resource = resource[0] != '/',
				 .verb = verb,
				 .path = "",
				 .prefix = "api",
				 .group = group,
				 .version = "v1",
				 .ns = ns,
				 .resource = resource,
				 .subresource = "",
				 .name = name,
				 .field_selector = "",
				 .label_selector = "" };

	if (!at.is_resource) {
		at.path = resource;
		at.resource = "";
	} else if (slash != NULL) {
		at.resource = arena_strndup(a, resource, (size_t)(slash - resource));
		at.subresource = slash + 1;
	}
	return at;
}

struct api_request *request_over(struct fixture *f, const struct tls_peer *peer,
				 const struct http_header *headers, size_t count)
{
	struct fake_exchange *fake = ARENA_NEW(&f->arena, struct fake_exchange);
	struct api_request *r = request_of(f, "", NULL);

	fake->peer = *peer;
	fake->x.conn = (struct conn *)fake;
	fake->x.headers = headers;
	fake->x.header_count = count;
	r->x = &fake->x;
	return r;
}

/* The linker puts it in place of conn_peer. */
const struct tls_peer *fixture_peer(const struct conn *conn) __asm__("__wrap_conn_peer");
const struct tls_peer *fixture_peer(const struct conn *conn)
{
	return &((const struct fake_exchange *)conn)->peer;
}

const char *fixture_peer_id(const struct conn *conn) __asm__("__wrap_conn_peer_id");
const char *fixture_peer_id(const struct conn *conn)
{
	return "";
}

/* Keeps the last warning. */
void request_warn(struct api_request *r, const char *fmt, ...)
{
	const char **text = arena_alloc(r->a, sizeof(*text));
	va_list args;
	struct err *e;

	va_start(args, fmt);
	e = err_newv(ERR_INTERNAL, fmt, args);
	va_end(args);
	*text = arena_strdup(r->a, e->message);
	err_free(e);
	r->warnings = text;
	r->warning_count = 1;
}

void check_err_text(struct err *e, enum err_code code, const char *text, const char *file, int line)
{
	if (e == NULL)
		test_fail(file, line, "no error, want \"%s\"", text);
	if (e->code != code || strcmp(e->message, text) != 0)
		test_fail(file, line, "%s \"%s\", want %s \"%s\"", err_code_name(e->code),
			  e->message, err_code_name(code), text);
	err_free(e);
}

void audit_annotate(struct api_request *r, const char *key, const char *value)
{
}
