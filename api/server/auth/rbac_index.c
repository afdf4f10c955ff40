/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the rules that apply to a user.
 *
 * The index owns one parsed role or binding for each storage key. A snapshot references all of
 * them, resolves the role of each binding, and indexes bindings by subject: "namespace" NUL "u" or
 * "g" name, with an empty namespace for cluster-wide bindings. Service accounts are indexed by
 * their user name. A lookup reads the lists of the user and its groups and skips bindings that it
 * has already seen.
 *
 * Objects and snapshots are immutable. Their reference counts are atomic, since snapshots are
 * released on any thread.
 */
#include "api/server/auth/rbac_object.h"

#include "api/machinery/metadata.h"
#include "base/array.h"
#include "base/map.h"

struct rbac_index {
	struct map objects; /* Storage key -> struct rbac_object */
};

struct bound {
	const struct rbac_object *binding;
	const struct rbac_rules *rules; /* NULL: the role does not exist. */
};
struct bound_list {
	struct bound *items;
	size_t count;
};
struct rbac_snapshot {
	uint32_t refs;
	struct arena arena;
	struct rbac_object **objects;
	size_t object_count;
	struct map roles;    /* "kind/ns/name" -> struct rbac_object */
	struct map subjects; /* Subject key (see above) -> struct bound_list */
};

/* ---- objects ---- */

void rbac_object_unref(struct rbac_object *o)
{
	if (o != NULL && __atomic_sub_fetch(&o->refs, 1, __ATOMIC_ACQ_REL) == 0) {
		arena_deinit(&o->arena);
		free(o);
	}
}

static void read_subjects(struct rbac_object *o, const struct value *subjects)
{
	size_t count = subjects != NULL && subjects->type == VALUE_LIST ? subjects->len : 0;

	o->subjects = arena_alloc(&o->arena, (count + 1) * sizeof(*o->subjects));
	for (size_t i = 0; i < count; i++) {
		const struct value *s = value_item(subjects, i);

		o->subjects[i].kind = value_get_cstr(&o->arena, s, "kind");
		o->subjects[i].name = value_get_cstr(&o->arena, s, "name");
		o->subjects[i].ns = value_get_cstr(&o->arena, s, "namespace");
	}
	o->subject_count = count;
}

struct rbac_object *rbac_object_parse(struct bytes key, struct bytes stored)
{
	struct rbac_object *o;
	struct value v;
	struct type t;
	struct err *e;
	scoped_arena a = { 0 };
	bool role, binding;

	e = codec_storage_read(&a, stored, &t, &v);
	if (e != NULL) {
		err_free(e);
		return NULL;
	}
	role = type_eq(t, type_builtin(K8S_RBAC_V1_ROLE)) ||
	       type_eq(t, type_builtin(K8S_RBAC_V1_CLUSTER_ROLE));
	binding = type_eq(t, type_builtin(K8S_RBAC_V1_ROLE_BINDING)) ||
		  type_eq(t, type_builtin(K8S_RBAC_V1_CLUSTER_ROLE_BINDING));
	if (!role && !binding)
		return NULL;
	o = NEW(struct rbac_object);
	o->refs = 1;
	o->is_role = role;
	arena_init(&o->arena, 512);
	o->key = arena_text(&o->arena, key);
	o->ns = metadata_namespace(&o->arena, &v);
	o->name = metadata_name(&o->arena, &v);
	o->rules = rbac_rules_read(&o->arena, value_get(&v, "rules"));
	o->role_kind = role ? type_name(t) : value_cstr(&o->arena, value_path(&v, "roleRef.kind"));
	o->role_name = value_cstr(&o->arena, value_path(&v, "roleRef.name"));
	read_subjects(o, value_get(&v, "subjects"));
	return o;
}

/* ---- the index ---- */

struct rbac_index *rbac_index_new(void)
{
	return NEW(struct rbac_index);
}

void rbac_index_free(struct rbac_index *x)
{
	if (x == NULL)
		return;
	rbac_index_clear(x, BYTES("", 0));
	map_deinit(&x->objects);
	free(x);
}

size_t rbac_index_count(const struct rbac_index *x)
{
	return x->objects.count;
}

bool rbac_index_has(const struct rbac_index *x, struct bytes key)
{
	return map_get(&x->objects, key) != NULL;
}

void rbac_index_remove(struct rbac_index *x, struct bytes key)
{
	rbac_object_unref(map_remove(&x->objects, key));
}

void rbac_index_put(struct rbac_index *x, struct bytes key, struct bytes stored)
{
	struct rbac_object *o = rbac_object_parse(key, stored);

	/* The map borrows the key from the old object, so that is removed first. */
	rbac_index_remove(x, key);
	if (o != NULL)
		map_set(&x->objects, BYTES_STR(o->key), o);
}

void rbac_index_clear(struct rbac_index *x, struct bytes prefix)
{
	struct bytes key;
	void *value;
	size_t pos = 0;

	while (map_next(&x->objects, &pos, &key, &value)) {
		if (bytes_has_prefix(key, prefix))
			rbac_object_unref(map_remove(&x->objects, key));
	}
}

/* ---- snapshots ---- */

static int compare_keys(const void *a, const void *b)
{
	return strcmp((*(struct rbac_object *const *)a)->key,
		      (*(struct rbac_object *const *)b)->key);
}

static void reference_objects(struct rbac_snapshot *s, const struct rbac_index *x)
{
	s->objects = arena_alloc(&s->arena, (x->objects.count + 1) * sizeof(struct rbac_object *));
	MAP_FOR(struct rbac_object, o, &x->objects) {
		__atomic_add_fetch(&o->refs, 1, __ATOMIC_RELAXED);
		s->objects[s->object_count++] = o;
	}
	qsort(s->objects, s->object_count, sizeof(struct rbac_object *), compare_keys);
}

const struct rbac_rules *rbac_role_rules(const struct rbac_snapshot *s, const char *kind,
					 const char *ns, const char *name)
{
	scoped_buf key = { 0 };
	const struct rbac_object *role;

	buf_printf(&key, "%s/%s/%s", kind, strcmp(kind, "ClusterRole") == 0 ? "" : ns, name);
	role = map_get(&s->roles, buf_bytes(&key));
	return role == NULL ? NULL : &role->rules;
}

static void add_to_subject(struct rbac_snapshot *s, const char *ns, char kind, const char *name,
			   const struct bound *bound)
{
	size_t ns_len = strlen(ns), name_len = strlen(name);
	char *key = arena_alloc(&s->arena, ns_len + name_len + 2);
	struct bytes bytes = BYTES(key, ns_len + name_len + 2);
	struct bound_list *list;

	memcpy(key, ns, ns_len + 1);
	key[ns_len + 1] = kind;
	memcpy(key + ns_len + 2, name, name_len);
	list = map_get(&s->subjects, bytes);
	if (list == NULL) {
		list = ARENA_NEW(&s->arena, struct bound_list);
		map_set(&s->subjects, bytes, list);
	}
	if (list->count > 0 && list->items[list->count - 1].binding == bound->binding)
		return;
	ARENA_GROW_BY_COUNT(&s->arena, list->items, list->count);
	list->items[list->count++] = *bound;
}

static void index_binding(struct rbac_snapshot *s, const struct rbac_object *b)
{
	const struct bound bound = { b, rbac_role_rules(s, b->role_kind, b->ns, b->role_name) };

	for (size_t i = 0; i < b->subject_count; i++) {
		const char *kind = b->subjects[i].kind, *name = b->subjects[i].name;

		if (strcmp(kind, "User") == 0) {
			add_to_subject(s, b->ns, 'u', name, &bound);
		} else if (strcmp(kind, "Group") == 0) {
			add_to_subject(s, b->ns, 'g', name, &bound);
		} else if (strcmp(kind, "ServiceAccount") == 0) {
			const char *ns = b->subjects[i].ns[0] != '\0' ? b->subjects[i].ns : b->ns;

			if (ns[0] != '\0')
				add_to_subject(s, b->ns, 'u',
					       arena_printf(&s->arena,
							    "system:serviceaccount:%s:%s", ns,
							    name),
					       &bound);
		}
	}
}

struct rbac_snapshot *rbac_index_snapshot(const struct rbac_index *x)
{
	struct rbac_snapshot *s = NEW(struct rbac_snapshot);

	s->refs = 1;
	reference_objects(s, x);
	for (size_t i = 0; i < s->object_count; i++) {
		struct rbac_object *o = s->objects[i];
		char *key;

		if (!o->is_role)
			continue;
		key = arena_printf(&s->arena, "%s/%s/%s", o->role_kind, o->ns, o->name);
		map_set(&s->roles, BYTES_STR(key), o);
	}
	for (size_t i = 0; i < s->object_count; i++) {
		if (!s->objects[i]->is_role)
			index_binding(s, s->objects[i]);
	}
	return s;
}

struct rbac_snapshot *rbac_snapshot_ref(struct rbac_snapshot *s)
{
	__atomic_add_fetch(&s->refs, 1, __ATOMIC_RELAXED);
	return s;
}

void rbac_snapshot_unref(struct rbac_snapshot *s)
{
	if (s == NULL || __atomic_sub_fetch(&s->refs, 1, __ATOMIC_ACQ_REL) != 0)
		return;
	for (size_t i = 0; i < s->object_count; i++)
		rbac_object_unref(s->objects[i]);
	map_deinit(&s->roles);
	map_deinit(&s->subjects);
	arena_deinit(&s->arena);
	free(s);
}

/* ---- lookups ---- */

static const struct bound_list *find_list(const struct rbac_snapshot *s, const char *ns, char kind,
					  const char *name)
{
	char small[512];
	size_t ns_len = strlen(ns), name_len = strlen(name), len = ns_len + name_len + 2;
	char *key = len <= sizeof(small) ? small : mem_alloc(len);
	const struct bound_list *list;

	memcpy(key, ns, ns_len + 1);
	key[ns_len + 1] = kind;
	memcpy(key + ns_len + 2, name, name_len);
	list = map_get(&s->subjects, BYTES(key, len));
	if (key != small)
		free(key);
	return list;
}

static bool subject_matches(const struct rbac_object *b, size_t i, const struct user *u)
{
	const char *kind = b->subjects[i].kind, *name = b->subjects[i].name;
	static const char prefix[] = "system:serviceaccount:";
	const char *ns;
	size_t len;

	if (strcmp(kind, "User") == 0)
		return strcmp(u->name, name) == 0;
	if (strcmp(kind, "Group") == 0)
		return user_in_group(u, name);
	if (strcmp(kind, "ServiceAccount") != 0 ||
	    strncmp(u->name, prefix, sizeof(prefix) - 1) != 0)
		return false;
	ns = b->subjects[i].ns[0] != '\0' ? b->subjects[i].ns : b->ns;
	len = strlen(ns);
	return len > 0 && strncmp(u->name + sizeof(prefix) - 1, ns, len) == 0 &&
	       u->name[sizeof(prefix) - 1 + len] == ':' &&
	       strcmp(u->name + sizeof(prefix) + len, name) == 0;
}

bool rbac_binding_has_user(const struct rbac_object *binding, const struct user *u)
{
	for (size_t i = 0; i < binding->subject_count; i++)
		if (subject_matches(binding, i, u))
			return true;
	return false;
}

/* List 0 is that of the user's name, and the others are those of its groups. */
static const struct bound_list *find_user_list(const struct rbac_snapshot *s, const struct user *u,
					       const char *ns, size_t list)
{
	return find_list(s, ns, list == 0 ? 'u' : 'g', list == 0 ? u->name : u->groups[list - 1]);
}

void rbac_visit_bindings(const struct rbac_snapshot *s, const struct user *u, const char *ns,
			 void (*visit)(void *data, const struct rbac_object *binding), void *data)
{
	if (ns[0] != '\0')
		rbac_visit_bindings(s, u, "", visit, data);
	for (size_t list = 0; list <= u->group_count; list++) {
		const struct bound_list *l = find_user_list(s, u, ns, list);

		for (size_t i = 0; l != NULL && i < l->count; i++)
			visit(data, l->items[i].binding);
	}
}

void rbac_source_text(const struct rbac_source *source, struct buf *out)
{
	const struct rbac_object *b = source->binding;
	bool cluster = b->ns[0] == '\0';
	const char *kind = "", *name = "", *ns = "";

	for (size_t i = 0; i < b->subject_count; i++) {
		if (!subject_matches(b, i, source->user))
			continue;
		kind = b->subjects[i].kind;
		name = b->subjects[i].name;
		ns = b->subjects[i].ns[0] != '\0' ? b->subjects[i].ns : b->ns;
		break;
	}
	if (cluster)
		buf_printf(out, "ClusterRoleBinding \"%s\" of %s \"%s\" to ", b->name, b->role_kind,
			   b->role_name);
	else
		buf_printf(out, "RoleBinding \"%s/%s\" of %s \"%s\" to ", b->name, b->ns,
			   b->role_kind, b->role_name);
	if (strcmp(kind, "ServiceAccount") == 0)
		buf_printf(out, "%s \"%s/%s\"", kind, name, ns);
	else
		buf_printf(out, "%s \"%s\"", kind, name);
}

struct visit {
	const struct rbac_snapshot *snapshot;
	const struct user *user;
	rbac_visitor *visit;
	void *data;
	struct buf *errors;
	size_t error_count;
	struct map seen; /* By address: the rules of roles, and bindings without a role. */
};

#define ERROR_BYTES_MAX 16384 /* Further missing roles are not named. */

/* Many bindings may grant one large role, each to many groups of the user. */
static bool is_repeated(struct visit *v, const struct bound *b)
{
	const uintptr_t key = b->rules != NULL ? (uintptr_t)b->rules : (uintptr_t)b->binding;

	return map_set_u64(&v->seen, key, v) != NULL;
}

static void report_missing_role(struct visit *v, const struct rbac_object *b)
{
	char *text;

	if (v->errors == NULL || v->errors->len > ERROR_BYTES_MAX)
		return;
	if (strcmp(b->role_kind, "Role") != 0 && strcmp(b->role_kind, "ClusterRole") != 0)
		text = mem_printf("unsupported role reference kind: \"%s\"", b->role_kind);
	else
		text = mem_printf("%s.%s \"%s\" not found",
				  strcmp(b->role_kind, "Role") == 0 ? "role" : "clusterrole",
				  RBAC_GROUP, b->role_name);
	if (v->errors->len == 0 ||
	    memmem(v->errors->data, v->errors->len, text, strlen(text)) == NULL) {
		buf_add_str(v->errors, v->errors->len > 0 ? ", " : "");
		buf_add_str(v->errors, text);
		v->error_count++;
	}
	free(text);
}

static bool visit_list(struct visit *v, const char *ns, size_t list)
{
	const struct bound_list *l = find_user_list(v->snapshot, v->user, ns, list);

	for (size_t i = 0; l != NULL && i < l->count; i++) {
		const struct bound *b = &l->items[i];
		const struct rbac_source source = { b->binding, v->user };

		if (is_repeated(v, b))
			continue;
		if (b->rules == NULL)
			report_missing_role(v, b->binding);
		for (size_t r = 0; b->rules != NULL && r < b->rules->count; r++) {
			if (!v->visit(v->data, &source, &b->rules->items[r]))
				return false;
		}
	}
	return true;
}

void rbac_visit(const struct rbac_snapshot *s, const struct user *u, const char *ns,
		rbac_visitor *visit, void *data, struct buf *errors)
{
	struct visit v = {
		.snapshot = s, .user = u, .visit = visit, .data = data, .errors = errors
	};
	bool more = true;

	for (size_t list = 0; more && list <= u->group_count; list++)
		more = visit_list(&v, "", list);
	for (size_t list = 0; more && ns[0] != '\0' && list <= u->group_count; list++)
		more = visit_list(&v, ns, list);
	map_deinit(&v.seen);
	if (more && v.error_count > 1) {
		buf_add_str(errors, "[]");
		memmove(errors->data + 1, errors->data, errors->len - 2);
		errors->data[0] = '[';
		errors->data[errors->len - 1] = ']';
	}
}

struct decision_search {
	const struct attributes *at;
	struct buf reason;
	bool needs_reason;
	bool allowed;
};

static bool check_rule(void *data, const struct rbac_source *source, const struct rbac_rule *rule)
{
	struct decision_search *d = data;

	if (!rbac_rule_allows(rule, d->at))
		return true;
	d->allowed = true;
	if (!d->needs_reason)
		return false;
	buf_add_str(&d->reason, "RBAC: allowed by ");
	rbac_source_text(source, &d->reason);
	return false;
}

enum decision rbac_decide(const struct rbac_snapshot *s, const struct user *u,
			  const struct attributes *at, struct arena *a, const char **ret_reason)
{
	struct decision_search d = { .at = at, .needs_reason = ret_reason != NULL };
	scoped_buf errors = { 0 };

	rbac_visit(s, u, at->ns, check_rule, &d, ret_reason == NULL ? NULL : &errors);
	if (ret_reason == NULL)
		return d.allowed ? DECISION_ALLOW : DECISION_NO_OPINION;
	if (d.allowed)
		*ret_reason = arena_dup(a, d.reason.data, d.reason.len);
	else if (errors.len > 0)
		*ret_reason = arena_printf(a, "RBAC: %.*s", BYTES_ARGS(errors));
	else
		*ret_reason = "";
	buf_deinit(&d.reason);
	return d.allowed ? DECISION_ALLOW : DECISION_NO_OPINION;
}
