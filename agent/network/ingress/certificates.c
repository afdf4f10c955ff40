/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: watches the Secrets named by Ingresses and extracts their certificates as PEM.
 *
 * An invalid Secret is reported. Its hosts keep the last valid certificate that this process has read from it,
 * and hosts that need it to verify clients serve none.
 */
#include "agent/network/ingress/certificates.h"

#include "api/machinery/codec/codec.h"
#include "base/cause/cause.h"
#include "net/tls/pki.h"
#include "net/tls/tls.h"
#include "net/tls/tls_clients.h"
#include "net/tls/tls_identity.h"

#define WAIT_MS 3000
/* After a wait has timed out, so that new Secrets cannot hold back all routes. */
#define PAUSE_MS       1000
#define KEPT_BYTES_MAX 16384

/* Owns an entry of secrets.last_valid. */
struct kept {
	char *key;
	int64_t ends_s;
	bool is_needed;
};

struct secret {
	struct source_user user;
	struct ingress_certificates *owner;
	char *key;         /* "ns/name" */
	int64_t ends_s;    /* Of the certificate in use; 0 = none. */
	struct map hosts;  /* A set: the names in that certificate. */
	struct err *error; /* Why it is invalid; NULL = it is valid, or does not exist. */
	/* What served Ingresses use it for, now and after this update. */
	struct use {
		bool identity, authorities;
	} use, next;
};

static void forget_identity(struct secret *s)
{
	struct ingress_secrets *to = &s->owner->secrets;

	s->ends_s = 0;
	map_deinit(&s->hosts);
	blob_unref(map_remove(&to->pems, BYTES_STR(s->key)));
	blob_unref(map_remove(&to->names, BYTES_STR(s->key)));
	map_remove(&to->expired, BYTES_STR(s->key));
}

static void forget_authorities(struct secret *s)
{
	struct ingress_secrets *to = &s->owner->secrets;

	blob_unref(map_remove(&to->authorities, BYTES_STR(s->key)));
	blob_unref(map_remove(&to->revocations, BYTES_STR(s->key)));
}

static struct err *add_pem(struct secret *s, struct map *to, struct err *e, const struct buf *pem)
{
	if (e == NULL)
		map_set(to, BYTES_STR(s->key), blob_new(pem->data, pem->len));
	return e;
}

static void index_hosts(struct secret *s, struct bytes names)
{
	for (size_t begin = 0, i = 0; i < names.len; i++) {
		if (names.data[i] == '\n') {
			map_set(&s->hosts, BYTES(names.data + begin, i - begin), s);
			begin = i + 1;
		}
	}
}

/* After an error, the previous certificate is still in use. */
static struct err *replace_identity(struct secret *s, const struct value *data)
{
	const int64_t now_s = loop_wall_ms(s->owner->loop) / 1000;
	struct ingress_secrets *to = &s->owner->secrets;
	scoped_buf pem = { 0 }, names = { 0 };
	struct pki_names parsed;
	scoped_arena a = { 0 };

	TRY(tls_identity_write(value_get_bytes(data, "tls.crt"), value_get_bytes(data, "tls.key"),
			       &pem));
	TRY(tls_identity_hosts(buf_bytes(&pem), &names));
	TRY(pki_parse_certificate(value_get_bytes(data, "tls.crt"), &a, &parsed));
	if (parsed.not_after_s < now_s && s->ends_s >= now_s)
		return err_new(ERR_INVALID, "it has expired");
	forget_identity(s);
	s->ends_s = parsed.not_after_s;
	map_set(&to->pems, BYTES_STR(s->key), blob_new(pem.data, pem.len));
	map_set(&to->names, BYTES_STR(s->key), blob_new(names.data, names.len));
	index_hosts(s, blob_bytes(map_get(&to->names, BYTES_STR(s->key))));
	return NULL;
}

static struct err *read_secret(struct secret *s, struct bytes object)
{
	struct ingress_secrets *to = &s->owner->secrets;
	const struct value *data;
	struct value secret;
	struct type type;
	scoped_buf authorities = { 0 }, lists = { 0 };
	scoped_arena a = { 0 };

	TRY(codec_storage_read(&a, object, &type, &secret));
	data = value_get(&secret, "data");
	if (s->use.authorities) {
		const struct value *revoked = value_get(data, "ca.crl");

		/* Without a valid list, revoked certificates would be accepted. */
		if (revoked != NULL)
			TRY(add_pem(s, &to->revocations,
				    tls_revocations_write(value_bytes(revoked), &lists), &lists));
		TRY(add_pem(s, &to->authorities,
			    tls_authorities_write(value_get_bytes(data, "ca.crt"), &authorities),
			    &authorities));
	}
	return s->use.identity ? replace_identity(s, data) : NULL;
}

static void update_secret(struct secret *s)
{
	struct blob *object = source_object(&s->user);

	if (object == NULL || !s->use.identity)
		forget_identity(s);
	forget_authorities(s);
	err_free(s->error);
	s->error = object == NULL ? NULL : read_secret(s, blob_bytes(object));
	blob_unref(object);
}

static void on_secret(struct source_user *user)
{
	struct secret *s = container_of(user, struct secret, user);
	struct ingress_certificates *c = s->owner;

	update_secret(s);
	c->on_change(c->data);
}

static void stop_watch(struct ingress_certificates *c, struct secret *s)
{
	source_detach(&c->sources, &s->user);
	forget_identity(s);
	forget_authorities(s);
	err_free(s->error);
	map_remove(&c->watched, BYTES_STR(s->key));
	free(s->key);
	free(s);
}

static struct secret *start_watch(struct ingress_certificates *c, const char *key)
{
	struct secret *s = map_get(&c->watched, BYTES_STR(key));
	const char *slash = strchr(key, '/');
	scoped_free char *ns = mem_strndup(key, (size_t)(slash - key));

	if (s == NULL) {
		s = NEW(struct secret);
		s->owner = c;
		s->key = mem_strdup(key);
		s->user.on_change = on_secret;
		map_set(&c->watched, BYTES_STR(s->key), s);
		source_attach(&c->sources, SOURCE_SECRET, ns, slash + 1, &s->user);
	}
	return s;
}

static bool has_all_secrets(const struct ingress_certificates *c)
{
	MAP_FOR(const struct secret, s, &c->watched)
		if (!source_synced(&s->user))
			return false;
	return true;
}

/* Keeps the host's entry, and renews it from a Secret with a valid certificate. `s` may be NULL. */
static void keep_host(struct ingress_certificates *c, const struct ingress_row *row,
		      const char *host, const struct secret *s)
{
	scoped_free char *key = mem_printf("%s %s", row->uid, host);
	scoped_free char *wildcard = mem_printf("*%s", strchrnul(host, '.'));
	struct blob *pem = s == NULL ? NULL : map_get(&c->secrets.pems, BYTES_STR(s->key));
	struct kept *k = map_get(&c->kept, BYTES_STR(key));

	if (pem != NULL && strcmp(host, "*") != 0 && blob_bytes(pem).len <= KEPT_BYTES_MAX &&
	    map_get(&c->secrets.expired, BYTES_STR(s->key)) == NULL &&
	    (map_get(&s->hosts, BYTES_STR(host)) != NULL ||
	     map_get(&s->hosts, BYTES_STR(wildcard)) != NULL)) {
		if (k == NULL) {
			k = NEW(struct kept);
			k->key = mem_strdup(key);
			map_set(&c->kept, BYTES_STR(k->key), k);
		}
		k->ends_s = s->ends_s;
		blob_unref(map_set(&c->secrets.last_valid, BYTES_STR(k->key), blob_ref(pem)));
	}
	if (k != NULL)
		k->is_needed = true;
}

static const struct secret *find_secret(const struct ingress_certificates *c,
					const struct ingress_row *row, size_t index)
{
	if (index >= row->tls_count || row->tls[index].secret == NULL)
		return NULL;
	return map_get(&c->watched, BYTES_STR(row->tls[index].secret));
}

static void update_last_valid(struct ingress_certificates *c, const struct ingress_row *const *rows,
			      size_t count)
{
	const int64_t now_s = loop_wall_ms(c->loop) / 1000;

	map_deinit(&c->secrets.expired);
	MAP_FOR(struct secret, s, &c->watched)
		if (s->ends_s < now_s)
			map_set(&c->secrets.expired, BYTES_STR(s->key), s);
	for (size_t i = 0; i < count; i++) {
		const struct ingress_row *row = rows[i];

		for (size_t j = 0; j < row->host_count; j++)
			keep_host(c, row, row->hosts[j], find_secret(c, row, 0));
		for (size_t j = 0; j < row->tls_count; j++)
			for (size_t n = 0;
			     n < row->tls[j].host_count && row->tls[j].hosts != row->hosts; n++)
				keep_host(c, row, row->tls[j].hosts[n], find_secret(c, row, j));
	}
	MAP_FOR(struct kept, k, &c->kept) {
		if (k->is_needed && k->ends_s >= now_s) {
			k->is_needed = false;
			continue;
		}
		blob_unref(map_remove(&c->secrets.last_valid, BYTES_STR(k->key)));
		map_remove(&c->kept, BYTES_STR(k->key));
		free(k->key);
		free(k);
	}
}

void ingress_certificates_update(struct ingress_certificates *c,
				 const struct ingress_row *const *rows, size_t count)
{
	const uint64_t now_ms = loop_now_ms(c->loop);
	const bool may_wait = has_all_secrets(c) || now_ms >= c->wait_end_ms + PAUSE_MS;
	const size_t known = c->watched.count;

	MAP_FOR(struct secret, p, &c->watched)
		p->next = (struct use){ 0 };
	for (size_t i = 0; i < count; i++) {
		for (size_t j = 0; j < rows[i]->tls_count; j++)
			if (rows[i]->tls[j].secret != NULL)
				start_watch(c, rows[i]->tls[j].secret)->next.identity = true;
		if (rows[i]->clients != NULL)
			start_watch(c, rows[i]->clients)->next.authorities = true;
	}
	if (may_wait && c->watched.count > known)
		c->wait_end_ms = now_ms + WAIT_MS;
	MAP_FOR(struct secret, s, &c->watched) {
		bool same = s->use.identity == s->next.identity &&
			    s->use.authorities == s->next.authorities;

		s->use = s->next;
		if (!s->use.identity && !s->use.authorities)
			stop_watch(c, s);
		else if (!same)
			update_secret(s);
	}
	update_last_valid(c, rows, count);
}

/* Returns why the present content of a Secret is not in the map; NULL: it is, or is not known yet. */
static const char *explain_secret(const struct ingress_certificates *c, const struct map *map,
				  const char *key)
{
	const struct secret *s = key == NULL ? NULL : map_get(&c->watched, BYTES_STR(key));

	if (s != NULL && s->error != NULL && map == &c->secrets.pems)
		return s->error->message;
	if (s == NULL || !source_synced(&s->user) || map_get(map, BYTES_STR(key)) != NULL)
		return NULL;
	return s->error != NULL ? s->error->message : "it does not exist";
}

/* A Secret need not exist if all its hosts have certificates by ACME. */
static bool is_needless(const struct ingress_certificates *c, const struct map *issued,
			const struct ingress_tls *tls)
{
	const struct secret *s = map_get(&c->watched, BYTES_STR(tls->secret));

	for (size_t i = 0; i < tls->host_count; i++)
		if (map_get(issued, BYTES_STR(tls->hosts[i])) == NULL)
			return false;
	return tls->host_count > 0 && s != NULL && s->error == NULL;
}

void ingress_certificates_problems(const struct ingress_certificates *c, const struct map *issued,
				   const struct ingress_row *row, struct ingress_problems *problems)
{
	const char *why = explain_secret(c, &c->secrets.authorities, row->clients);

	if (why != NULL)
		ingress_problems_add(problems, row, "InvalidSecret",
				     "auth-tls-secret %s: %s; all requests are refused",
				     row->clients, why);
	for (size_t i = 0; i < row->tls_count; i++) {
		const char *key = row->tls[i].secret;
		struct ingress_problem *problem;
		const struct secret *s;

		why = explain_secret(c, &c->secrets.pems, key);
		if (why == NULL || is_needless(c, issued, &row->tls[i]))
			continue;
		s = map_get(&c->watched, BYTES_STR(key));
		problem = ingress_problems_add(problems, row, "InvalidSecret",
					       "the certificate in %s is not used: %s", key, why);
		if (problem != NULL && s->error == NULL)
			problem->cause = CAUSE(ConfigSourceMissing);
	}
}

uint64_t ingress_certificates_wait(const struct ingress_certificates *c)
{
	return c->wait_end_ms > loop_now_ms(c->loop) && !has_all_secrets(c) ? c->wait_end_ms : 0;
}

void ingress_certificates_init(struct ingress_certificates *c, struct loop *loop,
			       struct client *client, void (*on_change)(void *data), void *data)
{
	*c = (struct ingress_certificates){ .loop = loop, .on_change = on_change, .data = data };
	sources_init(&c->sources, client);
}

void ingress_certificates_deinit(struct ingress_certificates *c)
{
	ingress_certificates_update(c, NULL, 0);
	sources_deinit(&c->sources);
	map_deinit(&c->watched);
	map_deinit(&c->kept);
	map_deinit(&c->secrets.last_valid);
	map_deinit(&c->secrets.pems);
	map_deinit(&c->secrets.names);
	map_deinit(&c->secrets.expired);
	map_deinit(&c->secrets.authorities);
	map_deinit(&c->secrets.revocations);
}
