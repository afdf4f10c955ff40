/* SPDX-License-Identifier: Apache-2.0 */
/* io: see check.h. A credential is described only at its first use. */
#include "api/server/credentials/check.h"

#include <stdatomic.h>

#include "api/machinery/tripod/agent_node.h"
#include "api/server/credentials/records.h"
#include "api/server/credentials/uses.h"
#include "api/server/request.h"
#include "net/conn/conn_peer_id.h"

#define LEADER_SEARCH_MS 2000 /* Members that run connect within a second. */

static struct err *revoked_error(void)
{
	return status_new(ERR_UNAUTHORIZED, 401, "Unauthorized", 0, "the credential is revoked");
}

enum verdict { REVOKED, PERMITTED, NEEDS_DESCRIPTION };

/* Notes the use, unless the credential has yet to be described. */
static enum verdict judge_use(struct credential_check *k, const struct credential *c, int64_t now_s)
{
	const bool is_noted = k->uses != NULL && c->id[0] != '\0';
	const int64_t revision = is_noted ? store_revision(k->store) : 0;

	if (is_noted && !c->is_routine && credential_uses_repeat(k->uses, c, revision, now_s))
		return PERMITTED;
	if (credential_is_revoked(k->store, c))
		return REVOKED;
	if (!is_noted || (c->is_routine && !credential_is_known(k->store, c->id)))
		return PERMITTED;
	return credential_uses_touch(k->uses, c, revision, now_s) ? PERMITTED : NEEDS_DESCRIPTION;
}

static void add_use(struct credential_check *k, Tripod__V1__Credential *record, int64_t now_s)
{
	if (record == NULL)
		return;
	record->used_s = now_s;
	credential_uses_add(k->uses, record, true);
}

static void add_certificate(struct credential_check *k, const struct tls_peer *peer, const char *id,
			    bool is_for_etcd, int64_t now_s)
{
	scoped_arena a = { 0 };

	add_use(k, credential_describe_certificate(&a, peer, id, is_for_etcd), now_s);
}

struct err *credential_check_certificate(struct credential_check *k, const struct conn *conn,
					 bool is_for_etcd, int64_t now_s)
{
	const struct tls_peer *peer = conn_peer(conn);
	const struct credential c = credential_of_certificate(peer, conn_peer_id(conn));
	const enum verdict verdict = judge_use(k, &c, now_s);

	if (verdict == NEEDS_DESCRIPTION)
		add_certificate(k, peer, c.id, is_for_etcd, now_s);
	return verdict == REVOKED ? revoked_error() : NULL;
}

struct err *credential_check_token(struct credential_check *k, const struct credential *c,
				   struct bytes text, int64_t now_s)
{
	const enum verdict verdict = judge_use(k, c, now_s);

	if (verdict == NEEDS_DESCRIPTION) {
		scoped_arena a = { 0 };

		add_use(k, credential_describe_token(&a, text), now_s);
	}
	return verdict == REVOKED ? revoked_error() : NULL;
}

struct err *credential_check_subject(struct credential_check *k, struct arena *a, struct user *u,
				     bool is_use, int64_t now_s)
{
	const struct value *stated = value_get(&u->extra, PORT_CERTIFICATE_EXTRA);
	const char *id = value_cstr(a, value_at(stated, 0));
	const struct tls_peer peer = {
		.common_name = u->name,
		.organizations = u->groups,
		.organization_count = u->group_count,
		.not_before_s = strtoll(value_cstr(a, value_at(stated, 1)), NULL, 10),
	};
	const struct credential c = credential_of_certificate(&peer, id);

	if (stated == NULL)
		return NULL;
	u->extra = value_copy(a, &u->extra);
	value_remove(&u->extra, PORT_CERTIFICATE_EXTRA);
	if (!credential_id_is_valid(id, CREDENTIAL_ID_LEN) || credential_is_revoked(k->store, &c))
		return revoked_error();
	/* What a node states must neither add to the list nor permit a later use. */
	if (is_use && k->uses != NULL && !credential_uses_touch(k->uses, &c, 0, now_s))
		add_use(k, credential_read_known(k->store, a, id), now_s);
	return NULL;
}

static bool is_alone(const struct store_status *st)
{
	return st->member_count == 1 && st->members[0].id == st->member_id && st->members[0].voter;
}

struct err *credential_check_informed(struct credential_check *k, uint64_t now_ms)
{
	const int64_t since_ms =
		atomic_load_explicit(&k->uninformed_since_ms, memory_order_relaxed);

	if (since_ms != 0) {
		struct store_status st;

		store_status_get(k->store, &st);
		if (st.caught_up)
			atomic_store(&k->uninformed_since_ms, 0);
		else if (!is_alone(&st) &&
			 (st.leader_id != 0 || (int64_t)now_ms < since_ms + LEADER_SEARCH_MS))
			return status_new(ERR_UNAVAILABLE, 503, "ServiceUnavailable", 1,
					  "this master has not caught up with the others yet");
	}
	return NULL;
}
