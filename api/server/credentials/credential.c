/* SPDX-License-Identifier: Apache-2.0 */
/* step: see credential.h. */
#include "api/server/credentials/credential.h"

#include <inttypes.h>

#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/own_names.h"
#include "api/server/auth/auth.h"
#include "base/array.h"
#include "base/encoding.h"

#define DIGITS         "0123456789abcdef"
#define TEXT_BYTES_MAX 400 /* More than the name of any service account. */
#define GROUPS_MAX     16
/* Controllers ask for such tokens all the time, and it is kubectl's default. */
#define SHORT_TOKEN_S 3600
#define OBSOLETE_S    (24 * 3600) /* After the expiry. */
/* The end of a signature, which is enough to tell tokens apart and is hashed in one block. */
#define SIGNATURE_TAIL 43

#define DASHBOARD_ACCOUNTS "tripod-dashboard-"

/* ---- ids ---- */

static bool has_organization(const struct tls_peer *peer, const char *name)
{
	for (size_t i = 0; i < peer->organization_count; i++) {
		if (strcmp(peer->organizations[i], name) == 0)
			return true;
	}
	return false;
}

static void set_hashed_id(struct credential *c, struct bytes secret)
{
	uint8_t digest[32];

	token_digest(secret, digest);
	hex_encode(digest, CREDENTIAL_ID_LEN / 2, c->id);
}

void credential_set_token_id(struct credential *c, const char *jti)
{
	size_t n = 0;

	for (; *jti != '\0' && n < CREDENTIAL_ID_LEN; jti++) {
		if ((*jti >= '0' && *jti <= '9') || (*jti >= 'a' && *jti <= 'f'))
			c->id[n++] = *jti;
		else if (*jti != '-')
			break;
	}
	c->id[n == CREDENTIAL_ID_LEN && *jti == '\0' ? n : 0] = '\0';
}

bool credential_id_is_valid(const char *text, size_t digits_min)
{
	const size_t len = strlen(text);

	return len >= digits_min && len <= CREDENTIAL_ID_LEN && strspn(text, DIGITS) == len;
}

struct credential credential_of_certificate(const struct tls_peer *peer, const char *id)
{
	const bool is_of_node =
		bytes_has_prefix(BYTES_STR(peer->common_name), BYTES_STR("system:node:"));
	struct credential c = { .user = peer->common_name,
				.issued_s = is_of_node ? CREDENTIAL_NO_TIME : peer->not_before_s,
				.is_routine = is_of_node };

	memcpy(c.id, id, strnlen(id, CREDENTIAL_ID_LEN));
	return c;
}

static bool is_for_dashboard(const struct token_claims *claims)
{
	return strcmp(claims->ns, OWN_USERS_NAMESPACE) == 0 ||
	       (strcmp(claims->ns, "kube-system") == 0 &&
		bytes_has_prefix(BYTES_STR(claims->service_account.name),
				 BYTES_STR(DASHBOARD_ACCOUNTS)));
}

static int64_t time_or_zero(int64_t claim)
{
	return max(claim, 0);
}

struct credential credential_of_claims(const struct token_claims *claims, struct bytes text,
				       const char *user)
{
	const size_t tail = min(text.len, SIGNATURE_TAIL);
	struct credential c = { .user = user, .issued_s = CREDENTIAL_NO_TIME };

	if (claims->legacy) {
		set_hashed_id(&c, BYTES(text.data + text.len - tail, tail));
		return c;
	}
	credential_set_token_id(&c, claims->id);
	c.is_routine = claims->pod.given;
	if (claims->pod.given)
		return c;
	c.issued_s = time_or_zero(claims->issued_s);
	c.is_routine = time_or_zero(claims->expires_s) - c.issued_s <= SHORT_TOKEN_S &&
		       !is_for_dashboard(claims);
	return c;
}

struct credential credential_of_id_token(const struct token_claims *claims, const char *user)
{
	return (struct credential){ .user = user, .issued_s = time_or_zero(claims->issued_s) };
}

struct credential credential_of_join_token(struct bytes text, const char *user)
{
	struct credential c = { .user = user, .issued_s = CREDENTIAL_NO_TIME };

	set_hashed_id(&c, text);
	return c;
}

/* ---- records ---- */

static char *copy_text(struct arena *a, const char *text)
{
	size_t len = min(strlen(text), TEXT_BYTES_MAX);

	while (len > 0 && ((uint8_t)text[len] & 0xc0) == 0x80) /* Not inside a character. */
		len--;
	return arena_strndup(a, text, len);
}

static Tripod__V1__Credential *make_record(struct arena *a, Tripod__V1__Credential__Kind kind,
					   const char *id, const char *user)
{
	Tripod__V1__Credential *r = ARENA_NEW(a, Tripod__V1__Credential);

	tripod__v1__credential__init(r);
	r->kind = kind;
	r->id = copy_text(a, id);
	r->user = copy_text(a, user);
	return r;
}

static void add_group(struct arena *a, Tripod__V1__Credential *r, const char *group)
{
	if (r->n_group == GROUPS_MAX)
		return;
	ARENA_GROW_BY_COUNT(a, r->group, r->n_group);
	r->group[r->n_group++] = copy_text(a, group);
}

const char *credential_signer_text(struct arena *a, uint64_t authority_id)
{
	return authority_id == 0 ? "" : arena_printf(a, "%016" PRIx64, authority_id);
}

Tripod__V1__Credential *credential_describe_certificate(struct arena *a,
							const struct tls_peer *peer, const char *id,
							bool is_for_etcd)
{
	Tripod__V1__Credential *r =
		make_record(a, CREDENTIAL_KIND(CERTIFICATE), id, peer->common_name);

	if (is_for_etcd)
		r->kind = CREDENTIAL_KIND(ETCD);
	else if (strcmp(r->user, "kubernetes-admin") == 0 &&
		 has_organization(peer, "system:masters"))
		r->kind = CREDENTIAL_KIND(ADMIN);
	for (size_t i = 0; i < peer->organization_count; i++)
		add_group(a, r, peer->organizations[i]);
	r->issued_s = peer->not_before_s;
	r->expires_s = peer->not_after_s;
	r->signer = (char *)credential_signer_text(a, peer->authority_id);
	return r;
}

static Tripod__V1__Credential *describe_join_token(struct arena *a, struct bytes text,
						   struct bytes name)
{
	const char *user = arena_printf(a, "system:bootstrap:%.*s", BYTES_ARGS(name));
	const struct credential c = credential_of_join_token(text, user);
	Tripod__V1__Credential *r = make_record(a, CREDENTIAL_KIND(JOIN), c.id, user);

	r->secret = arena_printf(a, BOOTSTRAP_TOKEN_NAMESPACE "/" BOOTSTRAP_TOKEN_NAME "%.*s",
				 BYTES_ARGS(name));
	return r;
}

Tripod__V1__Credential *credential_describe_token(struct arena *a, struct bytes text)
{
	scoped_err struct err *e = NULL;
	const struct token_claims *claims;
	Tripod__V1__Credential *r;
	struct bytes name, secret;
	struct credential c;
	struct token token;

	if (bootstrap_token_parse(text, &name, &secret))
		return describe_join_token(a, text, name);
	e = token_parse(a, text, &token);
	claims = &token.claims;
	if (e != NULL || !claims->service_account.given)
		return NULL;
	c = credential_of_claims(claims, text,
				 arena_printf(a, "system:serviceaccount:%s:%s", claims->ns,
					      claims->service_account.name));
	if (c.id[0] == '\0')
		return NULL;
	r = make_record(
		a, is_for_dashboard(claims) ? CREDENTIAL_KIND(DASHBOARD) : CREDENTIAL_KIND(TOKEN),
		c.id, c.user);
	r->issued_s = time_or_zero(claims->issued_s);
	r->expires_s = time_or_zero(claims->expires_s);
	r->signer = copy_text(a, token.key_id);
	r->account_uid = copy_text(a, claims->service_account.uid);
	if (claims->legacy) {
		r->kind = CREDENTIAL_KIND(SECRET);
		r->secret = copy_text(a, arena_printf(a, "%s/%s", claims->ns, claims->secret.name));
	}
	return r;
}

static int64_t read_time(struct bytes text)
{
	struct timestamp t;
	scoped_err struct err *e = timestamp_parse(text, false, &t);

	return e == NULL ? t.seconds : 0;
}

Tripod__V1__Credential *credential_describe_secret(struct arena *a, const struct value *secret)
{
	const struct value *data = value_get(secret, "data");
	const struct bytes id = value_get_bytes(data, "token-id"),
			   password = value_get_bytes(data, "token-secret");
	const char *place =
		arena_printf(a, "%s/%s", metadata_namespace(a, secret), metadata_name(a, secret));
	Tripod__V1__Credential *r;
	struct user user;

	if (bootstrap_token_check(a, secret, id, password, 0, &user)) {
		r = credential_describe_token(a,
					      BYTES_STR(arena_printf(a, "%s.%s", arena_text(a, id),
								     arena_text(a, password))));
		for (size_t i = 0; r != NULL && i < user.group_count; i++)
			add_group(a, r, user.groups[i]);
	} else {
		r = credential_describe_token(a, value_get_bytes(data, "token"));
	}
	if (r == NULL || strcmp(r->secret, place) != 0)
		return NULL;
	r->issued_s = read_time(value_bytes(value_path(secret, "metadata.creationTimestamp")));
	if (r->kind == CREDENTIAL_KIND(JOIN))
		r->expires_s = read_time(value_get_bytes(data, "expiration"));
	return r;
}

Tripod__V1__Credential *credential_copy_stated(struct arena *a, const Tripod__V1__Credential *from)
{
	Tripod__V1__Credential *r = make_record(a, from->kind, from->id, from->user);

	for (size_t i = 0; i < from->n_group; i++)
		add_group(a, r, from->group[i]);
	r->issued_s = from->issued_s;
	r->expires_s = from->expires_s;
	r->signer = copy_text(a, from->signer);
	r->account_uid = copy_text(a, from->account_uid);
	r->secret = copy_text(a, from->secret);
	return r;
}

static bool raise_time(int64_t *time_s, int64_t to_s)
{
	const bool is_later = to_s > *time_s;

	*time_s = max(*time_s, to_s);
	return is_later;
}

static bool fill_text(char **text, char *from)
{
	const bool is_new = (*text)[0] == '\0' && from[0] != '\0';

	if (is_new)
		*text = from;
	return is_new;
}

bool credential_merge(Tripod__V1__Credential *into, const Tripod__V1__Credential *from)
{
	bool changed = from->recorded_s != 0 && into->recorded_s == 0;

	if (changed)
		into->recorded_s = from->recorded_s;
	/* A renewal may be of a new CA. */
	if (from->issued_s >= into->issued_s && strcmp(into->signer, from->signer) != 0) {
		into->signer = from->signer;
		changed = true;
	}
	changed |= raise_time(&into->issued_s, from->issued_s);
	changed |= raise_time(&into->expires_s, from->expires_s);
	changed |= raise_time(&into->used_s, from->used_s);
	changed |= raise_time(&into->revoked_s, from->revoked_s);
	changed |= fill_text(&into->revoked_by, from->revoked_by);
	changed |= fill_text(&into->machine, from->machine);
	changed |= fill_text(&into->issuer, from->issuer);
	return changed;
}

/* ---- states ---- */

/* Certificates are backdated, and clocks differ. So a record counts more than the time. */
bool credential_precedes(int64_t issued_s, const Tripod__V1__Credential *record, int64_t revoked_s)
{
	return issued_s != CREDENTIAL_NO_TIME && issued_s <= revoked_s &&
	       (record == NULL || record->recorded_s == 0);
}

Tripod__V1__Credential__State credential_judge(const Tripod__V1__Credential *c,
					       const struct credential_facts *f)
{
	if (c->revoked_s != 0)
		return CREDENTIAL_STATE(REVOKED);
	if (c->expires_s != 0 && f->now_s > c->expires_s)
		return CREDENTIAL_STATE(EXPIRED);
	return f->has_signer && f->has_holder ? CREDENTIAL_STATE(VALID) : CREDENTIAL_STATE(VOID);
}

bool credential_is_obsolete(const Tripod__V1__Credential *c, const struct credential_facts *f)
{
	return !f->has_holder || (c->expires_s != 0 && f->now_s - OBSOLETE_S > c->expires_s);
}

const char *credential_kind_name(Tripod__V1__Credential__Kind kind)
{
	static const char *const names[] = {
		[CREDENTIAL_KIND(CERTIFICATE)] = "certificate",
		[CREDENTIAL_KIND(ADMIN)] = "admin.conf",
		[CREDENTIAL_KIND(ETCD)] = "etcd",
		[CREDENTIAL_KIND(TOKEN)] = "token",
		[CREDENTIAL_KIND(DASHBOARD)] = "dashboard",
		[CREDENTIAL_KIND(JOIN)] = "join",
		[CREDENTIAL_KIND(SECRET)] = "secret",
	};

	return (size_t)kind < ARRAY_SIZE(names) ? names[kind] : "unknown";
}
