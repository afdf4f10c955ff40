/* SPDX-License-Identifier: Apache-2.0 */
/* io: finds what would stop working if earlier keys were dropped. */
#include <time.h>

#include "api/machinery/metadata.h"
#include "api/server/auth/token.h"
#include "api/machinery/tripod/agent_node.h"
#include "base/os/system_clock.h"
#include "cli/certs/rotation.h"
#include "daemon/identity.h"

/* Longest time for which Kubernetes extends the token of a pod. */
#define TOKEN_LIFE_S (INT64_C(365) * 24 * 3600)

/* ---- the CA ---- */

static bool has_current_ca(const struct query *q, const char *node, uint64_t ca)
{
	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__ClusterStatus *c = q->masters[i].answer;

		for (size_t k = 0; c != NULL && k < c->n_agent; k++) {
			if (strcmp(c->agent[k]->name, node) == 0 && c->agent[k]->ca == ca)
				return true;
		}
	}
	return false;
}

/* Nodes that are down and would have to join again. */
static struct err *add_nodes(struct rotation *r, const struct query *q, struct buf *out)
{
	uint64_t ca = ca_file_id(BYTES_STR(r->keys.ca[KEYS_API_CA].certs));
	struct value list;

	TRY(request_api(&r->api, "GET", "/api/v1/nodes", NULL, r->a, &list));
	VALUE_FOR(node, value_get(&list, "items")) {
		const char *name = metadata_name(r->a, node);

		if (node_runs_agent(node) && !has_current_ca(q, name, ca))
			buf_printf(out, "  node %s, which is down and would have to join again\n",
				   name);
	}
	return NULL;
}

/* Members that are down and would have to join again. */
static void add_masters(const struct query *q, struct buf *out)
{
	for (size_t i = 0; i < q->count; i++) {
		if (q->masters[i].answer == NULL)
			buf_printf(out, "  master %s, which is down and would have to join again\n",
				   q->masters[i].name);
	}
	for (size_t i = 0; i < q->other_count; i++) {
		if (strcmp(q->others[i]->role, "down") == 0)
			buf_printf(out,
				   "  witness %s, which is down and would have to join again\n",
				   q->others[i]->name);
	}
}

static void add_clients(const struct rotation *r, enum keys_ca ca, const struct query *q,
			struct buf *out)
{
	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__ClusterStatus *c = q->masters[i].answer;

		for (size_t k = 0; c != NULL && k < c->n_old_certificate; k++) {
			const Tripod__V1__OldCertificate *old = c->old_certificate[k];
			int64_t ago_s = c->time_ms / 1000 - old->seen_s;

			if (ago_s <= r->quiet_s && old->etcd == (ca == KEYS_ETCD_CA))
				buf_printf(out, "  user %s, %lld s ago at %s\n", old->user,
					   (long long)ago_s, q->masters[i].name);
		}
	}
}

struct err *rotation_find_ca_users(struct rotation *r, enum keys_ca ca, const char **ret)
{
	scoped_buf out = { 0 };
	scoped_query q = { 0 };

	TRY(query_masters(r->masters, &q));
	if (ca == KEYS_API_CA)
		TRY(add_nodes(r, &q, &out));
	if (ca == KEYS_PEER_CA)
		add_masters(&q, &out);
	if (ca == KEYS_API_CA || ca == KEYS_ETCD_CA)
		add_clients(r, ca, &q, &out);
	*ret = arena_text(r->a, buf_bytes(&out));
	return NULL;
}

/* ---- the key of tokens ---- */

/* The id of the key that signed a token of a Secret; "" = it cannot be read. */
static const char *read_key_id(struct arena *a, const struct value *secret)
{
	struct token token = { .key_id = "" };

	err_free(token_parse(a, request_decode(a, value_path(secret, "data.token")), &token));
	return token.key_id;
}

/* [fields: unchecked] */
static struct err *add_secrets(struct rotation *r, struct buf *out)
{
	struct value keys, list;
	const char *current;

	/* The first key is the one that signs. */
	TRY(request_api(&r->api, "GET", "/openid/v1/jwks", NULL, r->a, &keys));
	current = value_get_cstr(r->a, value_at(value_get(&keys, "keys"), 0), "kid");
	TRY(request_api(
		&r->api, "GET",
		"/api/v1/secrets?fieldSelector=type%3Dkubernetes.io%2Fservice-account-token", NULL,
		r->a, &list));
	VALUE_FOR(secret, value_get(&list, "items")) {
		if (strcmp(read_key_id(r->a, secret), current) != 0)
			buf_printf(
				out,
				"  Secret %s/%s: delete it, and create it again for a new token\n",
				metadata_namespace(r->a, secret), metadata_name(r->a, secret));
	}
	return NULL;
}

struct err *rotation_find_sa_users(struct rotation *r, const char **ret)
{
	time_t until = (time_t)(r->keys.sa_switched_s + TOKEN_LIFE_S);
	scoped_buf out = { 0 };
	char day[16];

	strftime(day, sizeof(day), "%Y-%m-%d", gmtime(&until));
	if (system_wall_s() < until)
		buf_printf(&out, "  tokens of pods, which expire until %s\n", day);
	TRY(add_secrets(r, &out));
	*ret = arena_text(r->a, buf_bytes(&out));
	return NULL;
}
