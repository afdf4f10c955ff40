/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see grants.h.
 *
 *   versions of bindings x versions of their roles that allow the request -> periods -> joined backwards
 */
#include "api/server/auth/grants.h"

#include "api/machinery/storage_keys.h"
#include "base/array.h"

/* Bounds the work for a user whom many bindings name. Further periods are left out. */
#define PERIODS_MAX 16384

/* The revisions from <= r < until. */
struct period {
	int64_t from, until;
};

struct grant_version {
	struct rbac_object *object;
	struct period period;
	struct grant_version *next;
};

struct periods {
	struct period *items;
	size_t count;
};

struct inquiry {
	const struct grant_question *q;
	struct arena arena;
	struct map allowing; /* Storage key of a role -> struct periods */
	struct periods granted;
};

void former_grants_add(struct former_grants *f, const struct user *u, const struct store_kv *kv,
		       int64_t until)
{
	struct rbac_object *o = rbac_object_parse(store_kv_key(kv), store_kv_value(kv));
	struct grant_version *v;

	if (o == NULL || (!o->is_role && !rbac_binding_has_user(o, u))) {
		rbac_object_unref(o);
		return;
	}
	v = ARENA_NEW(&f->arena, struct grant_version);
	*v = (struct grant_version){ o, { kv->mod_revision, until } };
	if (o->is_role) {
		v->next = map_set(&f->roles, BYTES_STR(o->key), v);
	} else {
		v->next = f->bindings;
		f->bindings = v;
	}
	f->count++;
	f->bytes += kv->value_len;
}

static void release_versions(struct grant_version *v)
{
	for (; v != NULL; v = v->next)
		rbac_object_unref(v->object);
}

void former_grants_deinit(struct former_grants *f)
{
	release_versions(f->bindings);
	MAP_FOR(struct grant_version, versions, &f->roles)
		release_versions(versions);
	map_deinit(&f->roles);
	arena_deinit(&f->arena);
}

static void add_period(struct inquiry *x, struct periods *to, struct period p)
{
	if (p.from >= p.until)
		return;
	ARENA_GROW_BY_COUNT(&x->arena, to->items, to->count);
	to->items[to->count++] = p;
}

static struct period read_present_period(const struct grant_question *q, const char *key)
{
	return (struct period){ q->read_revision(q->data, key), GRANT_NEVER };
}

/* When the role of this binding has allowed the request. */
static const struct periods *find_allowing(struct inquiry *x, const struct rbac_object *b)
{
	const struct grant_question *q = x->q;
	const char *key =
		strcmp(b->role_kind, "ClusterRole") == 0
			? arena_printf(&x->arena, KEYS_CLUSTER_ROLES "%s", b->role_name)
			: arena_printf(&x->arena, KEYS_ROLES "%s/%s", b->ns, b->role_name);
	struct periods *found = map_get(&x->allowing, BYTES_STR(key));
	const struct grant_version *v;
	const struct rbac_rules *rules;

	if (found != NULL)
		return found;
	found = ARENA_NEW(&x->arena, struct periods);
	map_set(&x->allowing, BYTES_STR(key), found);
	rules = rbac_role_rules(q->present, b->role_kind, b->ns, b->role_name);
	if (rules != NULL && rbac_rules_allow(rules, q->at))
		add_period(x, found, read_present_period(q, key));
	v = q->former != NULL ? map_get(&q->former->roles, BYTES_STR(key)) : NULL;
	for (; v != NULL; v = v->next)
		if (rbac_rules_allow(&v->object->rules, q->at))
			add_period(x, found, v->period);
	return found;
}

static void add_binding(struct inquiry *x, const struct rbac_object *b, struct period bound)
{
	const struct periods *allowing = find_allowing(x, b);

	if (b->ns[0] != '\0')
		bound.from = max(bound.from, x->q->namespace_since);
	for (size_t i = 0; i < allowing->count && x->granted.count < PERIODS_MAX; i++)
		add_period(x, &x->granted,
			   (struct period){ max(bound.from, allowing->items[i].from),
					    min(bound.until, allowing->items[i].until) });
}

static void add_present_binding(void *data, const struct rbac_object *b)
{
	struct inquiry *x = data;

	if (find_allowing(x, b)->count > 0)
		add_binding(x, b, read_present_period(x->q, b->key));
}

static int compare_latest_first(const void *left, const void *right)
{
	const struct period *a = left, *b = right;

	return (a->until < b->until) - (a->until > b->until);
}

int64_t grants_find_start(const struct grant_question *q)
{
	const struct grant_version *v = q->former != NULL ? q->former->bindings : NULL;
	struct inquiry x = { q };
	int64_t start = GRANT_NEVER;

	rbac_visit_bindings(q->present, q->user, q->at->ns, add_present_binding, &x);
	for (; v != NULL; v = v->next)
		if (v->object->ns[0] == '\0' || strcmp(v->object->ns, q->at->ns) == 0)
			add_binding(&x, v->object, v->period);
	if (x.granted.count > 0)
		qsort(x.granted.items, x.granted.count, sizeof(struct period),
		      compare_latest_first);
	for (size_t i = 0; i < x.granted.count && x.granted.items[i].until >= start; i++)
		start = min(start, x.granted.items[i].from);
	map_deinit(&x.allowing);
	arena_deinit(&x.arena);
	return start;
}
