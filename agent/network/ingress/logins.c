/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: watches the Secrets that Ingresses name, and gives their users to the password check.
 *
 *   Ingresses, Secrets -> users that have changed -> the list of Ingresses -> socket
 *
 * The process starts with the first Ingress that needs it. It gets of a Secret only the keys that are
 * used as hashes. Nothing comes back from it: its answers go to HAProxy.
 *
 * The users of a Middleware come from the table. The process knows them as an Ingress with the name of that copy.
 */
#include "agent/network/ingress/logins.h"

#include <stdio.h>

#include "agent/edge/process.h"
#include "agent/edge/standby.h"
#include "agent/storage/volume/sources.h"
#include "api/machinery/codec/codec.h"
#include "base/closing.h"
#include "base/htpasswd.h"
#include "net/conn/handover.h"

/* HAProxy's rules change after the users do, and requests under way follow the old ones. So users that are no
 * longer needed remain for this time. */
#define KEEP_MS    10000
#define IN_USE     UINT64_MAX
#define SECRETS_MS 5000 /* How long the standby goes on serving while a Secret has not arrived. */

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
	uint64_t sent[2]; /* The versions that the process has in these forms; 0 = none. */
	bool is_named[2]; /* By an Ingress, in these forms. */
};
struct login_ingress {
	char *key; /* "ns/name" */
	char *realm;
	struct login_secret *secret;
	bool by_key;
	uint64_t until_ms; /* Or IN_USE. */
};
struct login_copy {
	char *name, *source, *users; /* As in struct gateway_row. */
	bool is_sent;
	uint64_t until_ms; /* Or IN_USE. */
};
struct ingress_logins {
	struct loop *loop;
	struct setup *setup;
	void (*on_change)(void *data);
	void *data;
	struct sources sources;
	struct address address;
	struct map secrets;   /* Key -> struct login_secret. */
	struct map ingresses; /* Key -> struct login_ingress. */
	struct map copies;    /* Name -> struct login_copy. */
	struct edge_process *edge;
	struct edge_part part;
	struct standby *standby;
	uint64_t secrets_until_ms; /* The end of SECRETS_MS; 0 = not begun. */
	int fd;                    /* -1 = not bound. */
	uint64_t last_version;
	struct closing closing;
};

/* ---- Secrets ---- */

static void free_secret(struct login_secret *s)
{
	free(s->verdicts[0].problem);
	free(s->verdicts[1].problem);
	free(s->key);
	free(s);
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

static const char *check_keys(struct arena *a, const struct value *data, bool *ret_usable)
{
	const char *first = NULL;

	for (size_t i = 0; i < value_member_count(data); i++) {
		const char *why = htpasswd_check_hash(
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
		why = htpasswd_check_file(&a, value_get_bytes(data, "auth"), &v->usable);
	v->problem = why == NULL ? NULL : mem_strdup(why);
	blob_unref(object);
	return v;
}

void ingress_logins_problems(struct ingress_logins *l, const struct ingress_row *row,
			     struct ingress_problems *problems)
{
	const struct login_ingress *in = map_get(&l->ingresses, row->key);
	const struct verdict *v;

	if (in == NULL || in->until_ms != IN_USE || !source_synced(&in->secret->user))
		return;
	v = get_verdict(in);
	if (v->problem != NULL)
		ingress_problems_add(problems, row, "InvalidSecret", "auth-secret %s: %s; %s",
				     in->secret->key, v->problem,
				     v->usable ? "this user gets 503" : "all requests are refused");
}

/* ---- messages ---- */

static const char *name_users(struct arena *a, const struct login_ingress *in)
{
	return arena_printf(a, "%s %s", in->secret->key, in->by_key ? "keys" : "file");
}

static void list_users(struct arena *a, const struct value *data, struct edge_users *users)
{
	users->count = value_member_count(data);
	users->items = arena_alloc(a, users->count * sizeof(*users->items));
	for (size_t i = 0; i < users->count; i++) {
		const struct member *m = value_member_at(data, i);

		users->items[i] =
			(struct edge_user){ arena_text(a, member_key(m)), hash_of_key(&m->value) };
	}
}

static void send_users(struct ingress_logins *l, const struct login_ingress *in)
{
	struct edge_message m = { .type = EDGE_LOGIN_USERS };
	struct login_secret *s = in->secret;
	struct blob *object = NULL;
	const struct value *data;
	scoped_arena a = { 0 };

	m.users = (struct edge_users){ .name = name_users(&a, in),
				       .secret = s->key,
				       .is_known = source_synced(&s->user) };
	if (m.users.is_known) {
		m.users.is_usable = get_verdict(in)->usable;
		object = source_object(&s->user);
	}
	data = read_data(&a, object);
	if (in->by_key)
		list_users(&a, data, &m.users);
	else
		m.users.file = value_get_bytes(data, "auth");
	edge_process_send(l->edge, &m);
	s->sent[in->by_key] = s->version;
	blob_unref(object);
}

static void send_copy(struct ingress_logins *l, struct login_copy *c)
{
	const struct edge_message m = { .type = EDGE_LOGIN_USERS,
					.users = { .name = c->name,
						   .secret = c->source,
						   .is_known = true,
						   .is_usable = true,
						   .file = BYTES_STR(c->users) } };

	edge_process_send(l->edge, &m);
	c->is_sent = true;
}

static void send_changed_users(struct ingress_logins *l)
{
	if (!edge_process_runs(l->edge))
		return;
	MAP_FOR(const struct login_ingress, in, &l->ingresses) {
		if (in->secret->sent[in->by_key] != in->secret->version)
			send_users(l, in);
	}
	MAP_FOR(struct login_copy, c, &l->copies) {
		if (!c->is_sent)
			send_copy(l, c);
	}
}

static void send_ingresses(struct ingress_logins *l)
{
	struct edge_message m = { .type = EDGE_LOGIN_INGRESSES, .ingresses = { NULL, 0 } };
	scoped_arena a = { 0 };

	send_changed_users(l);
	m.ingresses.items = arena_alloc(&a, (l->ingresses.count + l->copies.count) *
						    sizeof(*m.ingresses.items));
	MAP_FOR(const struct login_ingress, in, &l->ingresses)
		m.ingresses.items[m.ingresses.count++] =
			(struct edge_ingress){ in->key, in->realm, name_users(&a, in) };
	MAP_FOR(const struct login_copy, c, &l->copies)
		m.ingresses.items[m.ingresses.count++] =
			(struct edge_ingress){ c->name, "", c->name };
	edge_process_send(l->edge, &m);
}

static void on_start(struct edge_part *part)
{
	struct ingress_logins *l = container_of(part, struct ingress_logins, part);

	MAP_FOR(struct login_secret, s, &l->secrets)
		s->sent[0] = s->sent[1] = 0;
	MAP_FOR(struct login_copy, c, &l->copies)
		c->is_sent = false;
	send_ingresses(l);
	edge_process_send(l->edge,
			  &(struct edge_message){ .type = EDGE_LOGIN_SOCKET, .fd = l->fd });
}

/* ---- Ingresses and their Secrets ---- */

static void on_secret(struct source_user *user)
{
	struct login_secret *s = container_of(user, struct login_secret, user);

	s->version += UINT64_C(1) << 32;
	send_changed_users(s->owner);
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
	return s;
}

static void drop_ingress(struct ingress_logins *l, struct login_ingress *in)
{
	map_remove(&l->ingresses, BYTES_STR(in->key));
	free(in->key);
	free(in->realm);
	free(in);
}

static void put_ingress(struct ingress_logins *l, const struct ingress_row *row)
{
	struct login_ingress *in = map_get(&l->ingresses, row->key);

	if (in != NULL)
		drop_ingress(l, in);
	in = NEW(struct login_ingress);
	*in = (struct login_ingress){ .key = mem_text(row->key),
				      .realm = mem_strdup(row->options.realm),
				      .secret = get_secret(l, row->ns, row->options.users),
				      .by_key = row->options.users_by_key,
				      .until_ms = IN_USE };
	map_set(&l->ingresses, BYTES_STR(in->key), in);
}

static void drop_unwanted_secrets(struct ingress_logins *l)
{
	struct bytes key;
	size_t pos = 0;
	void *p;

	MAP_FOR(struct login_secret, s, &l->secrets)
		s->is_named[0] = s->is_named[1] = false;
	MAP_FOR(const struct login_ingress, in, &l->ingresses)
		in->secret->is_named[in->by_key] = true;
	while (map_next(&l->secrets, &pos, &key, &p)) {
		struct login_secret *s = p;

		/* The process drops the users that no Ingress names. */
		for (size_t form = 0; form < ARRAY_SIZE(s->sent); form++) {
			if (!s->is_named[form])
				s->sent[form] = 0;
		}
		if (s->is_named[0] || s->is_named[1])
			continue;
		source_detach(&l->sources, &s->user);
		map_remove(&l->secrets, key);
		free_secret(s);
	}
}

static void drop_copy(struct ingress_logins *l, struct login_copy *c)
{
	map_remove(&l->copies, BYTES_STR(c->name));
	free(c->name);
	free(c->source);
	free(c->users);
	free(c);
}

/* Unchanged users are not sent again, since the process would forget their verified passwords. */
static void put_copy(struct ingress_logins *l, const struct gateway_row *row)
{
	struct login_copy *c = map_get(&l->copies, BYTES_STR(row->name));

	if (c != NULL && strcmp(c->users, row->users) == 0) {
		c->until_ms = IN_USE;
		return;
	}
	if (c != NULL)
		drop_copy(l, c);
	c = NEW(struct login_copy);
	*c = (struct login_copy){ .name = mem_strdup(row->name),
				  .source = mem_strdup(row->source),
				  .users = mem_strdup(row->users),
				  .until_ms = IN_USE };
	map_set(&l->copies, BYTES_STR(c->name), c);
}

/* Returns when the next of the others expires. */
static uint64_t drop_expired(struct ingress_logins *l, uint64_t now_ms)
{
	uint64_t due_ms = UINT64_MAX;

	MAP_FOR(struct login_ingress, in, &l->ingresses) {
		if (in->until_ms <= now_ms)
			drop_ingress(l, in);
		else
			due_ms = min(due_ms, in->until_ms);
	}
	MAP_FOR(struct login_copy, c, &l->copies) {
		if (c->until_ms <= now_ms)
			drop_copy(l, c);
		else
			due_ms = min(due_ms, c->until_ms);
	}
	drop_unwanted_secrets(l);
	return due_ms;
}

static bool waits_for_secrets(const struct ingress_logins *l)
{
	if (!standby_is_serving(l->standby) || loop_now_ms(l->loop) >= l->secrets_until_ms)
		return false;
	MAP_FOR(const struct login_secret, s, &l->secrets) {
		if (!source_synced(&s->user))
			return true;
	}
	return false;
}

void ingress_logins_restore(struct ingress_logins *l)
{
	const struct listener_config config = { .address = l->address };
	scoped_err struct err *e = NULL;

	if (l->fd < 0 && l->ingresses.count + l->copies.count == 0) {
		standby_clear(l->standby);
	} else if (l->fd < 0 && !waits_for_secrets(l)) {
		l->fd = standby_copy_socket(l->standby, SOCK_STREAM, NULL, 0);
		if (l->fd < 0)
			e = listener_bind(&config, &l->fd);
	}
	setup_report_error(l->setup, "password check of Ingresses", e);
	if (l->fd >= 0)
		edge_process_start(l->edge);
}

uint64_t ingress_logins_update(struct ingress_logins *l, const struct ingress_row *const *rows,
			       size_t count, const struct gateway_rows *table, uint64_t now_ms)
{
	uint64_t due_ms;

	MAP_FOR(struct login_ingress, in, &l->ingresses)
		in->until_ms = min(in->until_ms, now_ms + KEEP_MS);
	MAP_FOR(struct login_copy, c, &l->copies)
		c->until_ms = min(c->until_ms, now_ms + KEEP_MS);
	for (size_t i = 0; i < count; i++)
		if (rows[i]->options.users != NULL)
			put_ingress(l, rows[i]);
	MAP_FOR(const struct gateway_row, row, &table->rows)
		if (row->users != NULL)
			put_copy(l, row);
	due_ms = drop_expired(l, now_ms);
	send_ingresses(l);
	if (l->secrets_until_ms == 0)
		l->secrets_until_ms = now_ms + SECRETS_MS;
	ingress_logins_restore(l);
	return waits_for_secrets(l) ? min(due_ms, l->secrets_until_ms) : due_ms;
}

/* ---- open and close ---- */

struct ingress_logins *ingress_logins_new(const struct ingress_config *config, const char *name,
					  void (*on_change)(void *data), void *data)
{
	struct ingress_logins *l = NEW(struct ingress_logins);

	l->loop = config->loop;
	l->setup = config->setup;
	l->standby = standby_new(config->loop, config->keys, config->dir, EDGE_LOGINS);
	l->on_change = on_change;
	l->data = data;
	snprintf(l->address.text, sizeof(l->address.text), "unix:@%s", name);
	l->fd = -1;
	l->edge = edge_process_new(
		&(struct edge_process_config){ .loop = l->loop,
					       .setup = l->setup,
					       .standby = l->standby,
					       .role = EDGE_LOGINS,
					       .title = "process of the password check" });
	l->part.on_start = on_start;
	edge_process_add(l->edge, &l->part);
	sources_init(&l->sources, config->client);
	return l;
}

static void on_edge_closed(void *data)
{
	struct ingress_logins *l = data;
	const struct closing closing = l->closing;

	map_deinit(&l->ingresses);
	map_deinit(&l->copies);
	map_deinit(&l->secrets);
	sources_deinit(&l->sources);
	free(l);
	closing_end(closing);
}

void ingress_logins_close(struct ingress_logins *l, void (*closed)(void *data), void *data)
{
	closing_begin(&l->closing, closed, data);
	edge_process_close(l->edge, on_edge_closed, l);
	standby_free(l->standby);
	fd_cleanup(&l->fd);
	drop_expired(l, UINT64_MAX);
}
