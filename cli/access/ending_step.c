/* SPDX-License-Identifier: Apache-2.0 */
/* step: which credentials end with somebody's own. */
#include "api/machinery/metadata.h"
#include "api/server/auth/auth.h"
#include "base/array.h"
#include "base/map.h"
#include "cli/access/account.h"
#include "cli/access/ending.h"

#define USE_DELAY_S 600 /* Masters store the last use this rarely, and a crash loses the rest. */

static bool add_suspect(struct arena *a, struct ending_plan *p, const Tripod__V1__Credential *c)
{
	const bool is_new = value_get(&p->suspects, c->user) == NULL;
	struct value *groups = value_need_list(a, &p->suspects, c->user);

	for (size_t i = 0; i < c->n_group; i++)
		value_append(a, groups, value_str(c->group[i]));
	return is_new;
}

/*
 * One without a record may have been used before the masters kept a list. The first use of a new one
 * may not have reached this master yet.
 */
static bool may_be_used(const struct ending_facts *f, const Tripod__V1__Credential *c)
{
	const int64_t last_s = max(c->used_s, c->recorded_s);

	return f->since_s != ENDING_NEVER && (last_s == 0 || last_s + USE_DELAY_S >= f->since_s);
}

/* `place`: "NAMESPACE" or "NAMESPACE/NAME". */
static bool reads_namespace(struct arena *a, const struct ending_facts *f, const char *place)
{
	return f->reads_all ||
	       value_get(&f->namespaces, arena_strndup(a, place, strcspn(place, "/"))) != NULL;
}

static bool is_login(const Tripod__V1__Credential *c)
{
	return bytes_has_prefix(BYTES_STR(c->user), BYTES_STR(ACCOUNT_DASHBOARD_USER));
}

static bool is_from_suspect(const struct ending_plan *p, const Tripod__V1__Credential *c)
{
	return c->issuer[0] != '\0' && value_get(&p->suspects, c->issuer) != NULL;
}

/*
 * The holder can have asked under another name: by a short token of a service account, which has no record,
 * or as an administrator by impersonation. Without a time, the latter would end all credentials.
 */
static bool may_be_disguised(struct arena *a, const struct ending_facts *f,
			     const struct ending_plan *p, const Tripod__V1__Credential *c)
{
	const char *ns, *name;

	if (!p->may_be_used || c->issuer[0] == '\0')
		return false;
	if (user_is_service_account(a, c->issuer, &ns, &name))
		return reads_namespace(a, f, ns);
	return f->reads_all && f->since_s > 0;
}

/*
 * Tokens for joining and of `dashboard login` stay in a shell's history or a browser, so their age
 * does not matter. The issuer of such a login is unknown if it is older than the list, so after a theft
 * their whole accounts end (ending.c).
 */
static bool is_reached(struct arena *a, const struct ending_facts *f, const struct ending_plan *p,
		       const Tripod__V1__Credential *c)
{
	switch (c->kind) {
	case CREDENTIAL_KIND(JOIN):
		return reads_namespace(a, f, "kube-system");
	case CREDENTIAL_KIND(SECRET):
		return p->may_be_used && reads_namespace(a, f, c->secret);
	default:
		if (is_login(c) && (c->recorded_s == 0 || f->since_s != ENDING_NEVER) &&
		    reads_namespace(a, f, "kube-system"))
			return true;
		if (c->recorded_s < f->since_s)
			return is_login(c) && is_from_suspect(p, c);
		return is_from_suspect(p, c) || may_be_disguised(a, f, p, c);
	}
}

static void add_valid(struct arena *a, Tripod__V1__CredentialList *list, Tripod__V1__Credential *c)
{
	if (c->state != CREDENTIAL_STATE(VALID))
		return;
	ARENA_GROW_BY_COUNT(a, list->credential, list->n_credential);
	list->credential[list->n_credential++] = c;
}

/* Returns whether further credentials may be reached now. */
static bool end_one(struct arena *a, const struct ending_facts *f, struct ending_plan *p,
		    struct map *ended, Tripod__V1__Credential *c)
{
	const bool was_used = p->may_be_used;

	map_set(ended, BYTES_STR(c->id), c);
	add_valid(a, &p->ended, c);
	/* Machines use the same token, and nobody can tell their uses from others. */
	if (c->kind == CREDENTIAL_KIND(JOIN))
		return false;
	/* The same holds for Secrets, and for the logins of other administrators. */
	if (c->kind != CREDENTIAL_KIND(SECRET) &&
	    (!is_login(c) || c->issuer[0] == '\0' || is_from_suspect(p, c)))
		p->may_be_used |= may_be_used(f, c);
	return add_suspect(a, p, c) || p->may_be_used != was_used;
}

struct ending_plan ending_decide(struct arena *a, const struct ending_facts *f)
{
	struct ending_plan p = { value_object(), false, TRIPOD__V1__CREDENTIAL_LIST__INIT,
				 TRIPOD__V1__CREDENTIAL_LIST__INIT };
	struct map ended = { 0 };
	bool has_grown = true;

	if (f->user != NULL) {
		struct value *groups = value_need_list(a, &p.suspects, f->user);

		VALUE_FOR(group, &f->groups)
			value_append(a, groups, *group);
	}
	p.may_be_used = f->own->n_credential == 0 && f->since_s != ENDING_NEVER;
	for (size_t i = 0; i < f->own->n_credential; i++) {
		p.may_be_used |= may_be_used(f, f->own->credential[i]);
		end_one(a, f, &p, &ended, f->own->credential[i]);
	}
	while (has_grown) {
		has_grown = false;
		for (size_t i = 0; i < f->all->n_credential; i++) {
			Tripod__V1__Credential *c = f->all->credential[i];

			if (map_get(&ended, BYTES_STR(c->id)) == NULL && is_reached(a, f, &p, c))
				has_grown |= end_one(a, f, &p, &ended, c);
		}
	}
	for (size_t i = 0; i < f->all->n_credential; i++) {
		Tripod__V1__Credential *c = f->all->credential[i];

		if (map_get(&ended, BYTES_STR(c->id)) == NULL && is_from_suspect(&p, c))
			add_valid(a, &p.staying, c);
	}
	map_deinit(&ended);
	return p;
}

static bool is_account(const struct value *binding, const struct value *subject, const char *user)
{
	scoped_arena a = { 0 };
	const char *ns, *name;

	if (!user_is_service_account(&a, user, &ns, &name) ||
	    !value_is(value_get(subject, "name"), name))
		return false;
	if (value_empty(value_get(subject, "namespace")))
		return strcmp(metadata_namespace(&a, binding), ns) == 0;
	return value_is(value_get(subject, "namespace"), ns);
}

bool ending_is_bound(const struct value *binding, const char *user, const struct value *groups)
{
	VALUE_FOR(subject, value_get(binding, "subjects")) {
		const struct value *kind = value_get(subject, "kind"),
				   *name = value_get(subject, "name");

		if ((value_is(kind, "User") && value_is(name, user)) ||
		    (value_is(kind, "Group") && value_list_has(groups, value_bytes(name))) ||
		    (value_is(kind, "ServiceAccount") && is_account(binding, subject, user)))
			return true;
	}
	return false;
}
