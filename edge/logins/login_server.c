/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: an HTTP server for HAProxy (auth.lua), and a thread that computes hashes.
 *
 *   GET /NAMESPACE/INGRESS, Authorization: Basic ... -> verified before? -> 200
 *                                                    -> being verified?  -> wait for that result
 *                                                    -> thread: hash      -> 200, 401
 *
 * A hash takes up to half a second. The waiting hashes have a limit in total and for each Secret,
 * so that one who guesses passwords delays only clients of the same Ingress; more get 503. What was
 * verified once is remembered as a digest until the Secret changes.
 */
#include "edge/logins/login_server.h"

#include <openssl/evp.h>

#include "base/encoding.h"
#include "base/flow_pool.h"
#include "base/htpasswd.h"
#include "base/limits.h"
#include "edge/link/metrics.h"
#include "edge/logins/password.h"
#include "net/conn/handover.h"
#include "net/http/http.h"

#define DIGEST_BYTES    32
#define CONNECTIONS_MAX 4096
#define REQUESTS_MAX    (CONNECTIONS_MAX * 3 / 4) /* That wait for a hash; each Secret gets a share. */

/* A copy of struct edge_users. */
struct user_list {
	struct arena arena; /* Owns the texts. */
	const char *name, *secret;
	bool is_known, is_usable;
	bool is_named; /* By an Ingress. */
	uint64_t version;
	struct bytes file;
	struct map hashes; /* Name -> text. */
};
struct remembered {
	uint8_t digest[DIGEST_BYTES];
};
struct login_server {
	struct loop *loop;
	struct map users;     /* Name -> struct user_list. */
	struct map ingresses; /* Key -> struct edge_ingress, in the arena. */
	struct arena arena;
	struct map remembered; /* Digest -> struct remembered. */
	uint8_t salt[DIGEST_BYTES];
	struct http_server *http;
	struct worker *worker;
	struct map checks;                  /* Digest -> struct check. */
	struct flow_pool waiting, requests; /* Of checks, and of their requests. */
	uint64_t last_version;
};
/* One verification. */
struct check {
	struct loop_job job;
	struct login_server *owner;
	struct flow_share *share;
	struct list requests;
	char *hash, *user, *password;
	uint8_t digest[DIGEST_BYTES];
	bool matches;
};
/* In the arena of its exchange. */
struct request {
	struct list link;
	struct http_exchange *x;
	struct flow_share *share;
	const char *realm;
};

/* ---- answers ---- */

static void refuse_login(struct http_exchange *x, const char *realm)
{
	const char *challenge = arena_printf(&x->arena, "Basic realm=\"%s\"", realm);

	http_add_header(x, "www-authenticate", BYTES_STR(challenge));
	http_reply(x, 401, "text/plain", BYTES_STR("401 authorization required\n"));
}

/* The header tells auth.lua that the answer comes from here. */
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

static void forget_all(struct login_server *l)
{
	MAP_FOR(void, p, &l->remembered)
		free(p);
	map_deinit(&l->remembered);
}

static void remember_login(struct login_server *l, const uint8_t digest[DIGEST_BYTES])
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

static void make_digest(const struct login_server *l, const struct user_list *s,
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

static void free_check(struct check *c)
{
	explicit_bzero(c->password, strlen(c->password));
	free(c->hash);
	free(c->user);
	free(c->password);
	free(c);
}

static void compute_hash(struct loop_job *job)
{
	struct check *c = container_of(job, struct check, job);

	c->matches = password_matches(c->hash, c->password);
}

static void end_waiting(struct request *r)
{
	list_remove(&r->link);
	flow_share_give_back(r->share, 1);
	r->x->data = NULL;
}

static void on_computed(struct loop_job *job)
{
	struct check *c = container_of(job, struct check, job);
	struct login_server *l = c->owner;

	if (c->matches)
		remember_login(l, c->digest);
	map_remove(&l->checks, BYTES(c->digest, DIGEST_BYTES));
	LIST_FOR_SAFE(link, &c->requests) {
		struct request *r = container_of(link, struct request, link);

		end_waiting(r);
		if (c->matches)
			accept_login(r->x, c->user);
		else
			refuse_login(r->x, r->realm);
	}
	flow_share_give_back(c->share, 1);
	free_check(c);
}

/* Returns the hash of a user; the caller frees it. NULL: unknown. */
static char *find_hash(const struct user_list *users, const char *user)
{
	const char *own = map_get(&users->hashes, BYTES_STR(user));
	const struct bytes hash =
		own != NULL ? BYTES_STR(own) : htpasswd_find(users->file, BYTES_STR(user));

	return hash.len == 0 ? NULL : mem_text(hash);
}

/* The Secrets of a namespace are a group. */
static struct flow_client client_of(const struct user_list *users)
{
	return (struct flow_client){ users->secret, strcspn(users->secret, "/") };
}

static bool has_room(const struct login_server *l, const struct user_list *users)
{
	return flow_pool_has_room(&l->waiting, client_of(users), LIMIT_INGRESS_LOGINS) &&
	       flow_pool_usage(&l->waiting, client_of(users)).own < LIMIT_INGRESS_LOGINS / 8;
}

static void join_check(struct check *c, const struct user_list *users, const char *realm,
		       struct http_exchange *x)
{
	struct request *r = ARENA_NEW(&x->arena, struct request);

	r->x = x;
	r->realm = arena_strdup(&x->arena, realm);
	r->share = flow_pool_take(&c->owner->requests, client_of(users), 1);
	list_push_back(&c->requests, &r->link);
	x->data = r;
}

static void start_check(struct login_server *l, const struct user_list *users, const char *realm,
			struct http_exchange *x, const char *user, const char *password,
			const uint8_t digest[DIGEST_BYTES])
{
	char *hash = find_hash(users, user);
	struct check *c;

	if (hash == NULL) {
		refuse_login(x, realm);
		return;
	}
	if (htpasswd_check_hash(hash) != NULL) {
		refuse_service(x, "the hash is not supported\n");
		free(hash);
		return;
	}
	c = NEW(struct check);
	c->owner = l;
	list_init(&c->requests);
	c->hash = hash;
	c->user = mem_strdup(user);
	c->password = mem_strdup(password);
	memcpy(c->digest, digest, DIGEST_BYTES);
	map_set(&l->checks, BYTES(c->digest, DIGEST_BYTES), c);
	join_check(c, users, realm, x);
	c->share = flow_pool_take(&l->waiting, client_of(users), 1);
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
	if (x->data != NULL)
		end_waiting(x->data);
}

static const struct edge_ingress *find_ingress(const struct login_server *l, struct bytes path)
{
	if (path.len == 0)
		return NULL;
	return map_get(&l->ingresses, BYTES(path.data + 1, path.len - 1));
}

static void on_request(void *data, struct http_exchange *x)
{
	static const struct http_ops ops = { .on_done = on_done };
	struct login_server *l = data;
	const struct bytes credentials = http_header_get(x, "authorization");
	const struct edge_ingress *in = find_ingress(l, x->path);
	const struct user_list *users =
		in == NULL ? NULL : map_get(&l->users, BYTES_STR(in->users));
	uint8_t digest[DIGEST_BYTES];
	struct check *equal;
	char *user, *password;

	x->ops = &ops;
	x->data = NULL;
	if (users == NULL || !users->is_known) {
		http_reply(x, 503, "text/plain", BYTES_STR("the users are not known yet\n"));
		return;
	}
	if (!users->is_usable) {
		refuse_service(x, "the Secret has no users\n");
		return;
	}
	if (!read_credentials(x, credentials, &user, &password)) {
		refuse_login(x, in->realm);
		return;
	}
	make_digest(l, users, credentials, digest);
	equal = map_get(&l->checks, BYTES(digest, DIGEST_BYTES));
	if (map_get(&l->remembered, BYTES(digest, DIGEST_BYTES)) != NULL)
		accept_login(x, user);
	else if (equal != NULL && flow_pool_has_room(&l->requests, client_of(users), REQUESTS_MAX))
		join_check(equal, users, in->realm, x);
	else if (equal != NULL || !has_room(l, users))
		refuse_service(x, "too many logins\n");
	else
		start_check(l, users, in->realm, x, user, password, digest);
}

/* ---- messages of the agent ---- */

static void drop_users(struct login_server *l, const char *name)
{
	struct user_list *users = map_remove(&l->users, BYTES_STR(name));

	if (users == NULL)
		return;
	map_deinit(&users->hashes);
	arena_deinit(&users->arena);
	free(users);
}

static void set_users(struct login_server *l, const struct edge_users *from)
{
	struct user_list *users = NEW(struct user_list);
	struct arena *a = &users->arena;

	drop_users(l, from->name);
	users->name = arena_strdup(a, from->name);
	users->secret = arena_strdup(a, from->secret);
	users->is_known = from->is_known;
	users->is_usable = from->is_usable;
	users->version = ++l->last_version;
	users->file = BYTES(arena_dup(a, from->file.data, from->file.len), from->file.len);
	for (size_t i = 0; i < from->count; i++)
		map_set(&users->hashes, BYTES_STR(arena_strdup(a, from->items[i].name)),
			arena_text(a, from->items[i].hash));
	map_set(&l->users, BYTES_STR(users->name), users);
}

static void set_ingresses(struct login_server *l, const struct edge_ingress *items, size_t count)
{
	map_deinit(&l->ingresses);
	arena_reset(&l->arena);
	MAP_FOR(struct user_list, users, &l->users)
		users->is_named = false;
	for (size_t i = 0; i < count; i++) {
		struct edge_ingress *in = ARENA_NEW(&l->arena, struct edge_ingress);
		struct user_list *users = map_get(&l->users, BYTES_STR(items[i].users));

		in->key = arena_strdup(&l->arena, items[i].key);
		in->realm = arena_strdup(&l->arena, items[i].realm);
		in->users = arena_strdup(&l->arena, items[i].users);
		map_set(&l->ingresses, BYTES_STR(in->key), in);
		if (users != NULL)
			users->is_named = true;
	}
	MAP_FOR(struct user_list, users, &l->users) {
		if (!users->is_named)
			drop_users(l, users->name);
	}
}

static struct err *serve_socket(struct login_server *l, int fd)
{
	const struct http_server_config config = {
		.listener = { .address = address_of_descriptor(fd),
			      .max_connections = CONNECTIONS_MAX },
		.on_request = on_request,
		.data = l,
		.name = EDGE_LOGINS_SERVER,
	};

	return http_server_open(l->loop, &config, &l->http);
}

struct login_server *login_server_new(struct loop *loop)
{
	struct login_server *l = NEW(struct login_server);

	l->loop = loop;
	l->worker = worker_new(loop, "logins");
	rand_secure(l->salt, sizeof(l->salt));
	return l;
}

struct err *login_server_apply(struct login_server *l, const struct edge_message *m)
{
	switch (m->type) {
	case EDGE_LOGIN_USERS:
		set_users(l, &m->users);
		return NULL;
	case EDGE_LOGIN_INGRESSES:
		set_ingresses(l, m->ingresses.items, m->ingresses.count);
		return NULL;
	case EDGE_LOGIN_SOCKET:
		return serve_socket(l, m->fd);
	default:
		return err_new(ERR_PROTOCOL, "the agent sent an unexpected message");
	}
}
