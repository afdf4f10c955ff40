/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: asks grants.c about a request, with the present objects of this member.
 *
 * A webhook cannot be asked about the past. Its right reaches back to the creation of the namespace, whose
 * name may have been another team's before. Nodes get no history, and watch as in Kubernetes.
 */
#include "api/server/auth/past_rights.h"

#include "api/machinery/storage_keys.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/grants.h"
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

/* Bindings may be older than the ServiceAccount that has their subject's name now. */
static int64_t find_account_start(const struct api_request *r, struct arena *a)
{
	const char *ns, *name;

	if (!user_is_service_account(a, r->user.name, &ns, &name))
		return 0;
	return read_creation(r->server, arena_printf(a, KEYS_SERVICE_ACCOUNTS "%s/%s", ns, name));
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

	if (auth_of(r->server) == NULL || user_node_name(&r->user) != NULL ||
	    rights_are_unlimited(r))
		return 0;
	if (at.ns[0] != '\0')
		q.namespace_since =
			read_creation(r->server, arena_printf(&a, KEYS_NAMESPACES "%s", at.ns));
	q.present = rbac = auth_rbac(auth_of(r->server));
	start = grants_find_start(&q);
	rbac_snapshot_unref(rbac);
	if (start == GRANT_NEVER)
		start = find_webhook_start(r, at, q.namespace_since, oldest);
	return max(start, find_account_start(r, &a));
}

struct err *rights_check_revision(const struct api_request *r, int64_t revision)
{
	scoped_arena a = { 0 };

	if (revision < timeline_last_erasure(api_store(r->server)))
		return status_new(ERR_COMPACTED, 410, "Expired", 0,
				  "too old resource version: %lld is older than the last erasure "
				  "of an object's past",
				  (long long)revision);
	if (revision >= rights_find_start(r, state_authorized_attributes(r, &a), NULL, revision))
		return NULL;
	return status_new(ERR_COMPACTED, 410, "Expired", 0,
			  "too old resource version: %lld is older than the role or binding that "
			  "allows this request",
			  (long long)revision);
}
