/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: asks grants.c about a request, with the present objects of this member.
 *
 * A webhook cannot be asked about the past. Its right reaches back to the creation of the namespace, whose
 * name may have been another team's before. Nodes get no history, and watch as in Kubernetes.
 */
#include "api/server/auth/past_rights.h"

#include <stdio.h>

#include "api/machinery/storage_keys.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/grants.h"
#include "api/server/credentials/records.h"
#include "api/server/login/login.h"
#include "api/server/state/state_call.h"
#include "store/timeline_erasure.h"

/* 0: there is no such key. */
static int64_t read_creation(const struct api_server *s, const char *key)
{
	struct store_kv *kv = store_get_now(api_store(s), BYTES_STR(key), NULL);
	const int64_t revision = kv != NULL ? kv->create_revision : 0;

	store_kv_unref(kv);
	return revision;
}

/* The store may be ahead of the snapshot of RBAC, which can only shorten a right. */
static int64_t read_last_change(void *server, const char *key)
{
	struct store_kv *kv = store_get_now(api_store(server), BYTES_STR(key), NULL);
	const int64_t revision = kv != NULL ? kv->mod_revision : GRANT_NEVER;

	store_kv_unref(kv);
	return revision;
}

bool rights_are_unlimited(const struct api_request *r)
{
	struct attributes all = ATTRIBUTES_NONE;
	struct rbac_snapshot *rbac;
	enum decision decision;

	if (user_in_group(&r->user, "system:masters"))
		return true;
	if (auth_of(r->server) == NULL)
		return false;
	all.is_resource = true;
	all.verb = all.group = all.resource = "*";
	rbac = auth_rbac(auth_of(r->server));
	decision = rbac_decide(rbac, &r->user, &all, NULL, NULL);
	rbac_snapshot_unref(rbac);
	return decision == DECISION_ALLOW;
}

static bool has_groups_of(const Tripod__V1__Credential *c, const struct user *u)
{
	const struct user holder = { .groups = (const char *const *)c->group,
				     .group_count = c->n_group };

	for (size_t i = 0; i < u->group_count; i++)
		if (strcmp(u->groups[i], "system:authenticated") != 0 &&
		    !user_in_group(&holder, u->groups[i]))
			return false;
	return true;
}

/* When the certificate of this record was issued, if it gives the user's identity; else GRANT_NEVER. */
static int64_t read_issue(const struct api_request *r, const struct store_kv *record)
{
	const struct bytes packed = store_kv_value(record);
	const Tripod__V1__Credential *c;
	struct credential checked;
	scoped_arena a = { 0 };

	/* Most records are those of others, and need not be decoded. */
	if (memmem(packed.data, packed.len, r->user.name, strlen(r->user.name)) == NULL)
		return GRANT_NEVER;
	c = credential_unpack(&a, packed);
	if (c == NULL || c->kind != CREDENTIAL_KIND(CERTIFICATE) ||
	    strcmp(c->user, r->user.name) != 0 || !has_groups_of(c, &r->user))
		return GRANT_NEVER;
	checked = (struct credential){ .user = c->user, .issued_s = c->issued_s };
	snprintf(checked.id, sizeof(checked.id), "%s", c->id);
	if (credential_is_revoked(api_store(r->server), &checked))
		return GRANT_NEVER;
	return c->recorded_s != 0 ? record->create_revision : 0;
}

/* The oldest certificate counts, so that a renewal loses nothing. 0: its issue was not recorded. */
static int64_t find_first_certificate(const struct api_request *r, struct arena *a)
{
	char first[] = KNOWN_CREDENTIALS_PREFIX, end[] = KNOWN_CREDENTIALS_PREFIX;
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result found = { 0 };
	int64_t start = GRANT_NEVER;

	end[strlen(end) - 1]++;
	range.key = (ProtobufCBinaryData){ strlen(first), (uint8_t *)first };
	range.range_end = (ProtobufCBinaryData){ strlen(end), (uint8_t *)end };
	store_range_now(api_store(r->server), &range, a, &found);
	for (size_t i = 0; i < found.kv_count; i++) {
		start = min(start, read_issue(r, found.kvs[i]));
		store_kv_unref(found.kvs[i]);
	}
	return start == GRANT_NEVER && found.err == NULL ? 0 : start;
}

static bool is_exempt(const struct api_request *r)
{
	return auth_of(r->server) == NULL || user_node_name(&r->user) != NULL ||
	       rights_are_unlimited(r);
}

int64_t rights_find_user_start(const struct api_request *r)
{
	const struct value *id = value_at(value_get(&r->user.extra, CREDENTIAL_ID_EXTRA), 0);
	const char *ns, *name;
	scoped_arena a = { 0 };

	if (is_exempt(r))
		return 0;
	if (bytes_has_prefix(value_bytes(id), BYTES_STR("X509SHA256=")))
		return find_first_certificate(r, &a);
	if (user_is_service_account(&a, r->user.name, &ns, &name))
		return read_creation(r->server,
				     arena_printf(&a, KEYS_SERVICE_ACCOUNTS "%s/%s", ns, name));
	return 0;
}

static int64_t find_webhook_start(const struct api_request *r, struct attributes at,
				  int64_t namespace_since, int64_t oldest)
{
	scoped_arena a = { 0 };

	if (!login_has(login_of(r->server), LOGIN_AUTHORIZATION))
		return GRANT_NEVER; /* The binding has just been deleted. */
	if (at.ns[0] == '\0' || (namespace_since != 0 && namespace_since <= oldest))
		return namespace_since;
	/* Without the Namespace, the right is checked again: its RoleBindings may just have gone. */
	if (namespace_since != 0)
		at.ns = "";
	if (api_authorize(r->server, &r->user, &at, &a, NULL) == DECISION_ALLOW)
		return 0;
	return namespace_since ?: GRANT_NEVER;
}

int64_t rights_find_start(const struct api_request *r, struct attributes at,
			  const struct former_grants *former, int64_t oldest)
{
	struct grant_question q = { &r->user, &at, NULL, former, read_last_change, r->server };
	struct rbac_snapshot *rbac;
	scoped_arena a = { 0 };
	int64_t start;

	if (is_exempt(r))
		return 0;
	if (at.ns[0] != '\0')
		q.namespace_since =
			read_creation(r->server, arena_printf(&a, KEYS_NAMESPACES "%s", at.ns));
	q.present = rbac = auth_rbac(auth_of(r->server));
	start = grants_find_start(&q);
	rbac_snapshot_unref(rbac);
	return start != GRANT_NEVER ? start : find_webhook_start(r, at, q.namespace_since, oldest);
}

struct err *rights_check_revision(const struct api_request *r, int64_t revision)
{
	scoped_arena a = { 0 };

	if (revision < timeline_last_erasure(api_store(r->server)))
		return status_new(ERR_COMPACTED, 410, "Expired", 0,
				  "too old resource version: %lld is older than the last erasure "
				  "of an object's past",
				  (long long)revision);
	if (revision >= rights_find_user_start(r) &&
	    revision >= rights_find_start(r, state_authorized_attributes(r, &a), NULL, revision))
		return NULL;
	return status_new(
		ERR_COMPACTED, 410, "Expired", 0,
		"too old resource version: %lld is older than the user, role or binding of "
		"this request",
		(long long)revision);
}
