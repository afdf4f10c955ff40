/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the permissions of controllers against the roles of a new cluster. */
#include "tests/unit/ctrl/rights.h"

#include <stdio.h>

#include "api/server/auth/bootstrap.h"
#include "tests/lib/test.h"

#define ACCOUNTS_MAX 64
#define ROLES_MAX    4

struct guarded {
	struct client client;
	struct client *inner;
	char account[64];
	/* The ClusterRole and the Roles of this name. */
	struct {
		const char *ns; /* "" = all. */
		struct rbac_rules rules;
	} roles[ROLES_MAX];
	size_t role_count;
};

static struct guarded guards[ACCOUNTS_MAX];
static struct arena arena; /* Of the objects and rules. */
/* Everything in a new cluster, read once: that takes longer than most tests. */
static struct bootstrap_object *objects;
static size_t object_count;

static void read_objects(void)
{
	objects = arena_alloc(&arena, bootstrap_count() * sizeof(*objects));
	while (bootstrap_object(&arena, object_count, &objects[object_count]))
		object_count++;
}

static void add_roles(struct guarded *g, const char *name)
{
	if (objects == NULL)
		read_objects();
	for (size_t i = 0; i < object_count; i++) {
		const struct bootstrap_object *o = &objects[i];
		const char *kind = type_name(o->type);

		if ((strcmp(kind, "ClusterRole") != 0 && strcmp(kind, "Role") != 0) ||
		    !value_is(value_path(&o->value, "metadata.name"), name))
			continue;
		CHECK(g->role_count < ROLES_MAX);
		g->roles[g->role_count].ns =
			value_cstr(&arena, value_path(&o->value, "metadata.namespace"));
		g->roles[g->role_count++].rules =
			rbac_rules_read(&arena, value_get(&o->value, "rules"));
	}
	CHECK(g->role_count > 0);
}

static struct guarded *find_guard(const char *account)
{
	size_t i = 0;

	while (i < ACCOUNTS_MAX && guards[i].role_count > 0 &&
	       strcmp(guards[i].account, account) != 0)
		i++;
	CHECK(i < ACCOUNTS_MAX);
	if (guards[i].role_count == 0) {
		snprintf(guards[i].account, sizeof(guards[i].account), "%s", account);
		add_roles(&guards[i],
			  account[0] == '\0' ? "system:kube-controller-manager"
			  : strchr(account, ':') != NULL /* A user in system:masters. */
				  ? "cluster-admin"
				  : arena_printf(&arena, "system:controller:%s", account));
	}
	return &guards[i];
}

static bool is_allowed(const struct guarded *g, const struct attributes *at)
{
	for (size_t i = 0; i < g->role_count; i++) {
		if ((g->roles[i].ns[0] == '\0' || strcmp(g->roles[i].ns, at->ns) == 0) &&
		    rbac_rules_allow(&g->roles[i].rules, at))
			return true;
	}
	return false;
}

void rights_check(const char *account, const char *verb, const struct client_target *target)
{
	const struct attributes at = { .is_resource = true,
				       .verb = verb,
				       .group = target->group,
				       .version = target->version,
				       .ns = target->ns,
				       .resource = target->resource,
				       .subresource = target->subresource,
				       .name = target->name };

	/* system:discovery is bound to all authenticated users. */
	if (strcmp(verb, "discover") != 0 && !is_allowed(find_guard(account), &at))
		test_fail(__FILE__, __LINE__, "\"%s\" may not %s %s/%s %s", account, verb,
			  target->group, target->resource, target->subresource);
}

static void on_call(struct client *c, struct client_call *call)
{
	struct guarded *g = container_of(c, struct guarded, client);

	rights_check(g->account, call->verb, &call->target);
	client_call(g->inner, call);
}

static void on_watch(struct client *c, struct client_watch *watch)
{
	client_watch(container_of(c, struct guarded, client)->inner, watch);
}

static void on_unwatch(struct client *c, struct client_watch *watch)
{
	client_unwatch(container_of(c, struct guarded, client)->inner, watch);
}

static void on_keep(struct client *c, void *owner)
{
	client_keep(container_of(c, struct guarded, client)->inner, owner);
}

static void on_release(struct client *c, void *owner)
{
	client_release(container_of(c, struct guarded, client)->inner, owner);
}

struct client *rights_client(struct client *inner, const char *account)
{
	static const struct client_ops ops = { .call = on_call,
					       .watch = on_watch,
					       .unwatch = on_unwatch,
					       .keep = on_keep,
					       .release = on_release };
	struct guarded *g = find_guard(account);

	g->client.ops = &ops;
	g->inner = inner;
	return &g->client;
}
