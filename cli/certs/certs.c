/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod certs` replaces the cluster's CA and the key of service-account tokens. */
#include <stdio.h>

#include "api/machinery/timestamp.h"
#include "cli/certs/rotation.h"
#include "cli/client/find.h"
#include "cli/output/listing.h"
#include "daemon/client/query.h"
#include "daemon/client/terminal.h"

#define UNUSED_REASON "needs a key of the masters for '--unused-for'"

/* [fields: unchecked] */
static struct err *describe_keys(struct rotation *r, struct listing *l, struct value *json)
{
	static const char *const phases[] = {
		[KEYS_SETTLED] = "settled", [KEYS_ADDED] = "added", [KEYS_SWITCHED] = "switched"
	};
	static const char *const cas[] = {
		[KEYS_SETTLED] = "one CA",
		[KEYS_ADDED] = "a new CA is trusted, the old one signs",
		[KEYS_SWITCHED] = "a new CA signs, the old one is trusted",
	};
	static const char *const tokens[] = {
		[KEYS_SETTLED] = "one key",
		[KEYS_ADDED] = "a new key is accepted, the old one signs",
		[KEYS_SWITCHED] = "a new key signs, earlier ones are accepted",
	};
	TRY(rotation_open(r));
	LISTING_ROW(l, "GENERATION", listing_number(l, r->keys.generation));
	for (size_t i = 0; i < KEYS_CAS; i++)
		LISTING_ROW(l, arena_printf(r->a, "CA %s", keys_ca_names[i].name),
			    cas[cluster_keys_ca_phase(&r->keys, i)]);
	LISTING_ROW(l, "SERVICE-ACCOUNT KEY", tokens[cluster_keys_sa_phase(&r->keys)]);
	*json = OBJECT_OF(
		r->a, { "generation", value_int(r->keys.generation) },
		{ "serviceAccountKey", value_str(phases[cluster_keys_sa_phase(&r->keys)]) });
	for (size_t i = 0; i < KEYS_CAS; i++) {
		const char *name = keys_ca_names[i].name, *users = "";
		unsigned phase = cluster_keys_ca_phase(&r->keys, i);

		if (phase != KEYS_SETTLED)
			listing_note(l, arena_printf(r->a,
						     "'tripod certs rotate-ca --ca %s' continues.",
						     name));
		if (phase == KEYS_SWITCHED)
			TRY(rotation_find_ca_users(r, i, &users));
		if (users[0] != '\0')
			listing_note(l,
				     arena_printf(r->a, "The old CA '%s' is still used by:", name));
		for (char *rest = arena_strdup(r->a, users); rest != NULL && rest[0] != '\0';)
			listing_note(l, strsep(&rest, "\n"));
		value_append(r->a, value_need_list(r->a, json, "cas"),
			     OBJECT_OF(r->a, { "name", value_str(name) },
				       { "phase", value_str(phases[phase]) },
				       { "oldUsedBy", value_str(users) }));
	}
	listing_note(l, "");
	return NULL;
}

/* [fields: unchecked] */
static struct err *print_status(struct rotation *r, bool as_json)
{
	struct listing l = { .a = r->a };
	struct value json = value_object();
	scoped_query q = { 0 };

	TRY(query_masters(r->masters, &q));
	if (query_newest(&q) == NULL)
		return err_new(ERR_UNAVAILABLE, "no master is ready, see 'tripod status'");
	if (r->masters->pki != NULL)
		TRY(describe_keys(r, &l, &json));
	else
		progress("the state of rotations is sealed with a key of the masters, and shown "
			 "only there");
	LISTING_ROW(&l, "MEMBER", "CERTIFICATES UNTIL");
	for (size_t i = 0; i < query_count_rows(&q); i++) {
		struct member_row m = query_row(&q, i);
		const char *until = m.expires_s > 0 && m.expires_s < INT64_MAX / 1000
					    ? arena_time_text(r->a, m.expires_s * 1000)
					    : "";

		LISTING_ROW(&l, m.name, m.expires_s != 0 ? until : "unknown");
		value_append(r->a, value_need_list(r->a, &json, "members"),
			     OBJECT_OF(r->a, { "name", value_str(m.name) },
				       { "certificatesUntil", value_str(until) }));
	}
	listing_print_as(&l, as_json, json);
	return NULL;
}

struct err *run_certs(struct call *call)
{
	const char *verb = call_verb(call);
	scoped_masters m = { 0 };
	struct rotation r = { .masters = &m,
			      .a = call->a,
			      .ca = KEYS_API_CA,
			      .quiet_s = call_seconds(call, "unused-for"),
			      .force = call_has(call, "force") };

	if (strcmp(verb, "status") == 0)
		return masters_find_local(
			       call, call_is_given(call, "unused-for") ? UNUSED_REASON : NULL, &m)
			       ?: print_status(&r, call_wants_json(call));
	TRY(masters_find_local(call, "needs the private keys of the cluster's CAs", &m));
	TRY(rotation_open(&r));
	if (strcmp(verb, "rotate-ca") == 0) {
		for (r.ca = 0; strcmp(keys_ca_names[r.ca].name, call_text(call, "ca")) != 0; r.ca++)
			ASSERT(r.ca + 1 < KEYS_CAS);
		TRY(rotation_replace_ca(&r));
		printf("the cluster has a new CA '%s'\n", keys_ca_names[r.ca].name);
		if (r.ca == KEYS_API_CA)
			puts("all tokens for 'tripod join' are revoked");
	} else if (strcmp(verb, "rotate-service-account-key") == 0) {
		TRY(rotation_replace_sa(&r));
		puts("tokens are signed with a new key; earlier ones stay valid until they expire");
	} else {
		TRY(rotation_drop_sa(&r));
		puts("only tokens of the present key are valid");
	}
	return NULL;
}
