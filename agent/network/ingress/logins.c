/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: an HTTP server for HAProxy (auth.lua), and a thread that computes hashes.
 *
 *   GET /NAMESPACE/INGRESS, Authorization: Basic ... -> verified before? -> 200
 *                                                    -> thread: hash      -> 200, 401
 *
 * A hash takes up to half a second. The waiting requests have a limit in total and for each Secret,
 * so that one who guesses passwords delays only clients of the same Ingress; more get 503. What was
 * verified once is remembered as a digest until the Secret changes.
 */
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdio.h>

#include "agent/network/ingress/logins.h"
#include "agent/network/ingress/password.h"
#include "agent/storage/volume/sources.h"
#include "api/machinery/codec/codec.h"
#include "base/encoding.h"
#include "base/flow_pool.h"
#include "base/limits.h"
#include "net/http/http.h"

#define DIGEST_BYTES    32
#define CONNECTIONS_MAX 4096

/* What a version of a Secret is good for. */
struct verdict {
	uint64_t version;
	bool usable;   /* A user can log in. */
	char *problem; /* NULL = none. */
};
struct login_secret {
	struct source_user user;
	struct ingress_logins *owner;
	struct verdict verdicts[2]; /* As a file, and with a key for each user. */
	char *key;                  /* "ns/name" */
	uint64_t version;           /* Changes with the content. */
	size_t waiting;             /* Requests on the thread. */
	bool wanted, detached;
};
struct login_ingress {
	char *key; /* "ns/name" */
	char *realm;
	struct login_secret *secret;
	bool by_key;
};
struct remembered {
	uint8_t digest[DIGEST_BYTES];
};
struct ingress_logins {
	struct loop *loop;
	struct setup *setup;
	void (*on_change)(void *data);
	void *data;
	struct sources sources;
	struct address address;
	struct map secrets;    /* Key -> struct login_secret. */
	struct map ingresses;  /* Key -> struct login_ingress. */
	struct map remembered; /* Digest -> struct remembered. */
	uint8_t salt[DIGEST_BYTES];
	struct http_server *server;
	struct worker *worker;
	struct flow_pool waiting;
	uint64_t last_version;
	struct loop_later end;
	void (*closed)(void *data);
	void *closed_data;
};
/* One verification. */
struct check {
	struct loop_job job;
	struct ingress_logins *owner;
	struct login_secret *secret;
	struct flow_share *share;
	struct http_exchange *x; /* NULL: HAProxy no longer waits. */
	char *hash, *user, *password, *realm;
	uint8_t digest[DIGEST_BYTES];
	bool matches;
};

/* ---- answers ---- */

static void refuse_login(struct http_exchange *x, const char *realm)
{
	const char *challenge = arena_printf(&x->arena, "Basic realm=\"%s\"", realm);

	http_add_header(x, "www-authenticate", BYTES_STR(challenge));
	http_reply(x, 401, "text/plain", BYTES_STR("401 authorization required\n"));
}

/* The header tells auth.lua that the answer is the agent's. */
static void refuse_service(struct http_exchange *x, const char *text)
{
	http_add_header(x, "retry-after", BYTES_STR("1"));
	http_reply(x, 503, "text/plain", BYTES_STR(text));
}

static void accept_login(struct http_exchange *x, const char *user)
{
	if (http_value_is_clean(BYTES_STR(user)))
		http_add_header(x, "x-user", BYTES_STR(arena_strdup(&x->arena, user)));
	http_reply(x, 200, "text/plain", BYTES(NULL, 0));
}

/* ---- what was verified ---- */

static void forget_all(struct ingress_logins *l)
{
	MAP_FOR(void, p, &l->remembered)
		free(p);
	map_deinit(&l->remembered);
}

static void remember_login(struct ingress_logins *l, const uint8_t digest[DIGEST_BYTES])
{
	struct remembered *r;

	if (map_get(&l->remembered, BYTES(digest, DIGEST_BYTES)) != NULL)
		return;
	if (l->remembered.count >= (size_t)LIMIT_INGRESS_LOGINS_KNOWN)
		forget_all(l);
	r = NEW(struct remembered);
	memcpy(r->digest, digest, DIGEST_BYTES);
	map_set(&l->remembered, BYTES(r->digest, DIGEST_BYTES), r);
}

static void make_digest(const struct ingress_logins *l, const struct login_secret *s,
			struct bytes credentials, uint8_t ret[DIGEST_BYTES])
{
	scoped_buf text = { 0 };

	buf_add(&text, l->salt, sizeof(l->salt));
	buf_add(&text, &s->version, sizeof(s->version));
	buf_add(&text, credentials.data, credentials.len);
	ASSERT(EVP_Digest(text.data, text.len, ret, NULL, EVP_sha256(), NULL) == 1);
	explicit_bzero(text.data, text.len);
}

/* ---- verification ---- */

static void free_secret(struct login_secret *s)
{
	free(s->verdicts[0].problem);
	free(s->verdicts[1].problem);
	free(s->key);
	free(s);
}

static void finish_close(struct ingress_logins *l);

static void free_check(struct check *c)
{
	explicit_bzero(c->password, strlen(c->password));
	free(c->hash);
	free(c->user);
	free(c->password);
	free(c->realm);
	free(c);
}

static void compute_hash(struct loop_job *job)
{
	struct check *c = container_of(job, struct check, job);

	c->matches = password_matches(c->hash, c->password);
}

static void on_computed(struct loop_job *job)
{
	struct check *c = container_of(job, struct check, job);
	struct ingress_logins *l = c->owner;

	if (c->matches)
		remember_login(l, c->digest);
	if (c->x != NULL) {
		c->x->data = NULL;
		if (c->matches)
			accept_login(c->x, c->user);
		else
			refuse_login(c->x, c->realm);
	}
	flow_share_give_back(c->share, 1);
	if (--c->secret->waiting == 0 && c->secret->detached)
		free_secret(c->secret);
	free_check(c);
	finish_close(l);
}

/* Returns the field "data" of the Secret, which refers to the arena and the object; NULL = none. */
static const struct value *read_data(struct arena *a, struct blob *object)
{
	struct value *secret = ARENA_NEW(a, struct value);
	struct type type;
	scoped_err struct err *e =
		object == NULL ? NULL : codec_storage_read(a, blob_bytes(object), &type, secret);

	return object == NULL || e != NULL ? NULL : value_get(secret, "data");
}

static struct bytes hash_of_key(const struct value *v)
{
	return bytes_trim(value_bytes(v), " \t\r\n");
}

/* Returns the hash of a user; the caller frees it. NULL: unknown. */
static char *find_hash(const struct login_ingress *in, const char *user)
{
	struct blob *object = source_object(&in->secret->user);
	const struct value *data;
	struct bytes hash;
	char *ret;
	scoped_arena a = { 0 };

	data = read_data(&a, object);
	hash = in->by_key ? hash_of_key(value_get(data, user))
			  : password_find(value_get_bytes(data, "auth"), BYTES_STR(user));
	ret = hash.len == 0 ? NULL : mem_text(hash);
	blob_unref(object);
	return ret;
}

static const char *check_keys(struct arena *a, const struct value *data, bool *ret_usable)
{
	const char *first = NULL;

	for (size_t i = 0; i < value_member_count(data); i++) {
		const char *why = password_check(
			arena_text(a, hash_of_key(&value_member_at(data, i)->value)));

		*ret_usable |= why == NULL;
		first = first == NULL ? why : first;
	}
	return value_count(data) == 0 ? "it has no keys" : first;
}

static const struct verdict *get_verdict(const struct login_ingress *in)
{
	struct verdict *v = &in->secret->verdicts[in->by_key];
	const struct value *data;
	struct blob *object;
	const char *why;
	scoped_arena a = { 0 };

	if (v->version == in->secret->version)
		return v;
	free(v->problem);
	*v = (struct verdict){ .version = in->secret->version };
	object = source_object(&in->secret->user);
	data = read_data(&a, object);
	if (object == NULL)
		why = "it does not exist";
	else if (in->by_key)
		why = check_keys(&a, data, &v->usable);
	else if (value_get(data, "auth") == NULL)
		why = "it has no key \"auth\"";
	else
		why = password_check_file(&a, value_get_bytes(data, "auth"), &v->usable);
	v->problem = why == NULL ? NULL : mem_strdup(why);
	blob_unref(object);
	return v;
}

void ingress_logins_problems(struct ingress_logins *l, const struct ingress_row *row,
			     struct ingress_problems *problems)
{
	const struct login_ingress *in = map_get(&l->ingresses, row->key);
	const struct verdict *v =
		in == NULL || !source_synced(&in->secret->user) ? NULL : get_verdict(in);

	if (v != NULL && v->problem != NULL)
		ingress_problems_add(problems, row, "InvalidSecret", "auth-secret %s: %s; %s",
				     in->secret->key, v->problem,
				     v->usable ? "this user gets 503" : "all requests are refused");
}

/* The Secrets of a namespace are a group. */
static struct flow_client client_of(const struct login_secret *s)
{
	return (struct flow_client){ s->key, strcspn(s->key, "/") };
}

static void start_check(struct ingress_logins *l, const struct login_ingress *in,
			struct http_exchange *x, const char *user, const char *password,
			const uint8_t digest[DIGEST_BYTES])
{
	char *hash = find_hash(in, user);
	struct check *c;

	if (hash == NULL) {
		refuse_login(x, in->realm);
		return;
	}
	if (password_check(hash) != NULL) {
		refuse_service(x, "the hash is not supported\n");
		free(hash);
		return;
	}
	c = NEW(struct check);
	c->owner = l;
	c->secret = in->secret;
	c->x = x;
	c->hash = hash;
	c->user = mem_strdup(user);
	c->password = mem_strdup(password);
	c->realm = mem_strdup(in->realm);
	memcpy(c->digest, digest, DIGEST_BYTES);
	x->data = c;
	c->share = flow_pool_take(&l->waiting, client_of(in->secret), 1);
	in->secret->waiting++;
	worker_submit(l->worker, &c->job, compute_hash, on_computed);
}

/* Decodes "Basic dXNlcjpwYXNzd29yZA==". */
static bool read_credentials(struct http_exchange *x, struct bytes header, char **ret_user,
			     char **ret_password)
{
	static const char scheme[] = "Basic ";
	size_t len = strlen(scheme);
	uint8_t *text, *colon;

	if (header.len <= len || strncasecmp((const char *)header.data, scheme, len) != 0)
		return false;
	header = BYTES(header.data + len, header.len - len);
	text = arena_alloc(&x->arena, BASE64_DECODED_MAX(header.len) + 1);
	if (!base64_decode(header, text, &len) || memchr(text, '\0', len) != NULL)
		return false;
	text[len] = '\0';
	colon = memchr(text, ':', len);
	if (colon == NULL)
		return false;
	*colon = '\0';
	*ret_user = (char *)text;
	*ret_password = (char *)colon + 1;
	return true;
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	struct check *c = x->data;

	if (c != NULL)
		c->x = NULL;
}

static void on_request(void *data, struct http_exchange *x)
{
	static const struct http_ops ops = { .on_done = on_done };
	struct ingress_logins *l = data;
	struct bytes credentials = http_header_get(x, "authorization");
	const struct login_ingress *in =
		x->path.len == 0 ? NULL
				 : map_get(&l->ingresses, BYTES(x->path.data + 1, x->path.len - 1));
	uint8_t digest[DIGEST_BYTES];
	char *user, *password;

	x->ops = &ops;
	x->data = NULL;
	if (in == NULL || !source_synced(&in->secret->user)) {
		http_reply(x, 503, "text/plain", BYTES_STR("the users are not known yet\n"));
		return;
	}
	if (!get_verdict(in)->usable) {
		refuse_service(x, "the Secret has no users\n");
		return;
	}
	if (!read_credentials(x, credentials, &user, &password)) {
		refuse_login(x, in->realm);
		return;
	}
	make_digest(l, in->secret, credentials, digest);
	if (map_get(&l->remembered, BYTES(digest, DIGEST_BYTES)) != NULL) {
		accept_login(x, user);
	} else if (!flow_pool_has_room(&l->waiting, client_of(in->secret), LIMIT_INGRESS_LOGINS) ||
		   in->secret->waiting >= (size_t)LIMIT_INGRESS_LOGINS / 8) {
		refuse_service(x, "too many logins\n");
	} else {
		start_check(l, in, x, user, password, digest);
	}
}

/* ---- Ingresses and their Secrets ---- */

static void on_secret(struct source_user *user)
{
	struct login_secret *s = container_of(user, struct login_secret, user);

	s->version += UINT64_C(1) << 32;
	s->owner->on_change(s->owner->data);
}

static struct login_secret *get_secret(struct ingress_logins *l, const char *ns, const char *name)
{
	scoped_free char *key = mem_printf("%s/%s", ns, name);
	struct login_secret *s = map_get(&l->secrets, BYTES_STR(key));

	if (s == NULL) {
		s = NEW(struct login_secret);
		s->owner = l;
		s->key = mem_strdup(key);
		s->version = ++l->last_version;
		s->user.on_change = on_secret;
		map_set(&l->secrets, BYTES_STR(s->key), s);
		source_attach(&l->sources, SOURCE_SECRET, ns, name, &s->user);
	}
	s->wanted = true;
	return s;
}

static void drop_ingresses(struct ingress_logins *l)
{
	MAP_FOR(struct login_ingress, in, &l->ingresses) {
		free(in->key);
		free(in->realm);
		free(in);
	}
	map_deinit(&l->ingresses);
	MAP_FOR(struct login_secret, p, &l->secrets)
		p->wanted = false;
}

static void drop_unwanted_secrets(struct ingress_logins *l)
{
	struct bytes key;
	size_t pos = 0;
	void *p;

	while (map_next(&l->secrets, &pos, &key, &p)) {
		struct login_secret *s = p;

		if (s->wanted)
			continue;
		source_detach(&l->sources, &s->user);
		map_remove(&l->secrets, key);
		s->detached = true;
		if (s->waiting == 0)
			free_secret(s);
	}
}

void ingress_logins_restore(struct ingress_logins *l)
{
	const struct http_server_config config = {
		.listener = { .address = l->address, .max_connections = CONNECTIONS_MAX },
		.on_request = on_request,
		.data = l,
		.name = "logins",
	};
	scoped_err struct err *e = NULL;

	if (l->ingresses.count > 0 && l->server == NULL)
		e = http_server_open(l->loop, &config, &l->server);
	setup_report(l->setup, "password check of Ingresses", e == NULL ? NULL : e->message);
	if (l->server != NULL && l->worker == NULL)
		l->worker = worker_new(l->loop, "logins");
}

void ingress_logins_update(struct ingress_logins *l, const struct ingress_row *const *rows,
			   size_t count)
{
	drop_ingresses(l);
	for (size_t i = 0; i < count; i++) {
		const struct ingress_options *o = &rows[i]->options;
		struct login_ingress *in;

		if (o->users == NULL)
			continue;
		in = NEW(struct login_ingress);
		*in = (struct login_ingress){ .key = mem_text(rows[i]->key),
					      .realm = mem_strdup(o->realm),
					      .secret = get_secret(l, rows[i]->ns, o->users),
					      .by_key = o->users_by_key };
		map_set(&l->ingresses, BYTES_STR(in->key), in);
	}
	drop_unwanted_secrets(l);
	ingress_logins_restore(l);
}

/* ---- open and close ---- */

struct ingress_logins *ingress_logins_new(struct loop *loop, struct client *client,
					  struct setup *setup, const char *name,
					  void (*on_change)(void *data), void *data)
{
	struct ingress_logins *l = NEW(struct ingress_logins);

	l->loop = loop;
	l->setup = setup;
	l->on_change = on_change;
	l->data = data;
	snprintf(l->address.text, sizeof(l->address.text), "unix:@%s", name);
	RAND_bytes(l->salt, sizeof(l->salt));
	sources_init(&l->sources, client);
	return l;
}

static void on_end(struct loop_later *later)
{
	struct ingress_logins *l = container_of(later, struct ingress_logins, end);
	void (*closed)(void *data) = l->closed;
	void *data = l->closed_data;

	if (l->worker != NULL)
		worker_free(l->worker);
	forget_all(l);
	map_deinit(&l->secrets);
	flow_pool_deinit(&l->waiting);
	sources_deinit(&l->sources);
	free(l);
	closed(data);
}

/* Waits for the server and the thread. */
static void finish_close(struct ingress_logins *l)
{
	if (l->closed != NULL && l->server == NULL && l->waiting.used == 0)
		loop_later(l->loop, &l->end, on_end);
}

static void on_server_closed(void *data)
{
	struct ingress_logins *l = data;

	l->server = NULL;
	finish_close(l);
}

void ingress_logins_close(struct ingress_logins *l, void (*closed)(void *data), void *data)
{
	l->closed = closed;
	l->closed_data = data;
	drop_ingresses(l);
	drop_unwanted_secrets(l);
	if (l->server != NULL)
		http_server_close(l->server, 0, on_server_closed, l);
	else
		finish_close(l);
}
