/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ends somebody's credentials together with those that the holder may have got through them: for
 * `tripod stolen` and `tripod user delete`.
 */
#ifndef CLI_ACCESS_ENDING_H
#define CLI_ACCESS_ENDING_H

#include "cli/access/credential_client.h"

#define ENDING_NEVER INT64_MAX

/* ---- ending_step.c: pure ---- */

struct ending_facts {
	/* Both have credentials of every state, since one that has ended may have issued others. */
	const Tripod__V1__CredentialList *own, *all;
	const char *user;    /* Counts as a holder even without a credential; may be NULL. */
	struct value groups; /* A list: those of `user` that no credential shows. */
	int64_t since_s;     /* From when they were in other hands; 0: unknown; or ENDING_NEVER. */
	/* Where the suspects can read Secrets. The keys of the object are namespaces. */
	bool reads_all;
	struct value namespaces;
};

struct ending_plan {
	/* The users as whom the holder could act. Each key has a list of that user's groups. */
	struct value suspects;
	bool may_be_used; /* By somebody else. */
	/* Valid credentials. Those that stay were issued by a suspect, but before the time. */
	Tripod__V1__CredentialList ended, staying;
};
/* Borrows from the facts. Wider rights can only add suspects, never remove one. */
struct ending_plan ending_decide(struct arena *a, const struct ending_facts *f);
/* Does this RoleBinding name the user, or one of this list of groups? */
bool ending_is_bound(const struct value *binding, const char *user, const struct value *groups);

/* ---- ending.c: blocks ---- */

struct ending {
	/* From the caller. */
	const struct call *call;
	Tripod__V1__CredentialsRequest own; /* Selects the first credentials. */
	struct ending_facts facts;          /* Its `user`, `groups` and `since_s`. */

	struct state_client client;
	struct request_target api;
	struct ending_plan plan;
};
/* Selects all credentials of this user, with the token for the dashboard that `user create` gives. */
void ending_select_user(struct ending *e, const char *user);
/* Changes nothing. `client` needs state_client_deinit, also after an error. */
struct err *ending_prepare(struct ending *e) MUST_CHECK;
void ending_print(const struct ending *e);
/* Also ends what was issued since ending_prepare. Opens `client` and `api` anew. */
struct err *ending_carry_out(struct ending *e) MUST_CHECK;

#endif
