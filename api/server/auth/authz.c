/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: authorization. system:masters are allowed everything; nodes are checked by the node
 * authorizer, then all users by RBAC. Neither denies: if one does not allow a request, the
 * next one decides (Kubernetes: authorization mode Node,RBAC). For users other than nodes, the
 * setting authorization may put webhooks before and after RBAC.
 */
#include "api/machinery/tripod/image_sharing.h"
#include "api/machinery/tripod/own_names.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/authz_node.h"
#include "api/server/login/login.h"
#include "api/server/state/refusal_report.h"

/*
 * A store can have a binding of the role tripod:node-network to agents, until the migration of
 * master/settings/migration.h deletes it. It allows to read whole pods, so it must not count.
 */
static struct user without_group(struct arena *a, const struct user *u, const char *group)
{
	const char **groups = arena_alloc(a, (u->group_count + 1) * sizeof(*groups));
	struct user ret = *u;

	ret.groups = groups;
	ret.group_count = 0;
	for (size_t i = 0; i < u->group_count; i++) {
		if (strcmp(u->groups[i], group) != 0)
			groups[ret.group_count++] = u->groups[i];
	}
	return ret;
}

/* *ret_outline: allowed for outlines of pods only (authz_node.h). */
static enum decision decide_request(struct api_server *s, const struct user *u,
				    const struct attributes *at, struct arena *a,
				    const char **ret_reason, bool *ret_outline)
{
	struct api_auth *auth = auth_of(s);
	const char *node = user_node_name(u), *node_reason = "", *reason = "";
	struct rbac_snapshot *rbac;
	enum decision decision;
	struct user others;
	bool follows = false;

	*ret_outline = false;
	if (ret_reason != NULL)
		*ret_reason = "";
	if (user_in_group(u, "system:masters"))
		return DECISION_ALLOW;
	if (auth == NULL)
		return DECISION_NO_OPINION;
	if (node != NULL && node_decide(auth_node_graph(auth), auth_node_rules(auth), node, at, a,
					&node_reason) == DECISION_ALLOW)
		return DECISION_ALLOW;
	if (node != NULL && user_in_group(u, OWN_AGENTS)) {
		if (node_may_serve(auth_node_graph(auth), at))
			return DECISION_ALLOW;
		/* proxy/image_relay.c checks the pod. */
		if (!at->is_resource && strcmp(at->verb, "get") == 0 &&
		    strcmp(at->path, IMAGE_SHARING_PATH) == 0)
			return DECISION_ALLOW;
		follows = node_may_follow(auth_agent_rules(auth), at, ret_outline);
		if (follows && !*ret_outline)
			return DECISION_ALLOW;
		others = without_group(a, u, OWN_AGENTS);
		u = &others;
	}
	rbac = auth_rbac(auth);
	decision = rbac_decide(rbac, u, at, a, ret_reason == NULL ? NULL : &reason);
	rbac_snapshot_unref(rbac);
	if (node == NULL && login_has(login_of(s), LOGIN_AUTHORIZATION))
		decision = login_authorize(login_of(s), u, at, a, decision, &reason);
	*ret_outline = follows && decision != DECISION_ALLOW;
	if (*ret_outline)
		return DECISION_ALLOW;
	if (ret_reason == NULL)
		return decision;
	if (decision == DECISION_ALLOW || node_reason[0] == '\0')
		*ret_reason = reason;
	else
		*ret_reason = reason[0] == '\0' ? node_reason
						: arena_printf(a, "%s\n%s", node_reason, reason);
	return decision;
}

enum decision api_authorize(struct api_server *s, const struct user *u, const struct attributes *at,
			    struct arena *a, const char **ret_reason)
{
	bool outline;

	return decide_request(s, u, at, a, ret_reason, &outline);
}

bool api_has_all_rights(struct api_server *s, const struct user *u, struct arena *a)
{
	struct attributes all = ATTRIBUTES_NONE;

	all.is_resource = true;
	all.verb = all.group = all.version = all.resource = "*";
	return api_authorize(s, u, &all, a, NULL) == DECISION_ALLOW;
}

/* A pod may keep this to its log, or to itself. Returns `e`. */
static struct err *note_denial(const struct api_request *r, struct err *e)
{
	if (r->impersonator.name == NULL && user_in_group(&r->user, "system:serviceaccounts"))
		refusal_note(REFUSAL_OF_ACCOUNT, r->user.name, e, loop_now_ms(r->loop));
	return e;
}

/* ret_reason NULL: not needed. */
static struct err *check_attributes(struct api_request *r, const struct attributes *at,
				    const char **ret_reason)
{
	const char *reason;
	bool outline;

	/* An outline is made of the encoded object. */
	if (decide_request(r->server, &r->user, at, r->a, ret_reason, &outline) == DECISION_ALLOW &&
	    (!outline || r->shape == SHAPE_AS_IS)) {
		if (outline)
			r->shape = SHAPE_OUTLINE;
		return NULL;
	}
	/* The first check usually does not collect reasons, which is faster. */
	if (decide_request(r->server, &r->user, at, r->a, &reason, &outline) == DECISION_ALLOW &&
	    !outline)
		return NULL;
	if (ret_reason != NULL)
		*ret_reason = reason;
	if (reason == login_unanswered)
		return login_unanswered_error();
	return note_denial(r, forbidden_error(&r->user, at, reason));
}

struct err *api_check_authorized(struct api_request *r)
{
	return check_attributes(r, &r->at, r->audit == NULL ? NULL : &r->authorization);
}

struct err *api_check_may_create(struct api_request *r)
{
	struct attributes at = r->at;

	at.verb = "create";
	return check_attributes(r, &at, NULL);
}
