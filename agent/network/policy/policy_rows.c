/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: compact rows of policies, namespaces and pods. Pods change with every probe, but rarely in
 * the fields used for rules. policy_rows_put reports whether they changed.
 *
 * A pod of this node has two sources: the network, which connects it before the API server knows
 * its address, and the API object with its labels. The row exists until both have removed it.
 */
#include "agent/network/policy/policy_rows.h"

#include "api/machinery/metadata.h"

static void row_free(struct policy_row *row)
{
	struct arena arena;

	if (row == NULL)
		return;
	arena = row->arena;
	arena_deinit(&arena);
}

static struct policy_row *row_new(const char *ns, const char *name)
{
	struct policy_row *row;
	struct arena a;

	arena_init(&a, 512);
	row = ARENA_NEW(&a, struct policy_row);
	row->arena = a;
	row->ns = arena_strdup(&row->arena, ns);
	row->key = ns[0] != '\0' ? arena_printf(&row->arena, "%s/%s", ns, name)
				 : arena_strdup(&row->arena, name);
	row->v = value_object();
	return row;
}

static void add_ports(struct arena *a, const struct value *containers, bool sidecars,
		      struct value *ports)
{
	VALUE_FOR(c, containers) {
		const struct value *list = value_get(c, "ports");

		if (sidecars && !value_is(value_get(c, "restartPolicy"), "Always"))
			continue;
		VALUE_FOR(item, list)
			if (value_get_bytes(item, "name").len > 0)
				value_append(a, ports, value_copy_deep(a, item));
	}
}

static void set_address(struct policy_row *row, const struct value *text)
{
	struct ip ip;

	if (ip_parse(value_bytes(text), &ip))
		(void)ip_text(&ip, row->ips[ip.len == 16]);
}

static void read_pod(struct policy_row *row, const struct value *pod)
{
	struct arena *a = &row->arena;
	const struct value *labels = metadata_labels(pod);
	const struct value *status = value_get(pod, "status"), *phase = value_get(status, "phase");
	const struct value *ips = value_get(status, "podIPs");
	struct value ports = value_list();

	if (labels != NULL)
		value_set(a, &row->v, "labels", value_copy_deep(a, labels));
	add_ports(a, value_path(pod, "spec.containers"), false, &ports);
	add_ports(a, value_path(pod, "spec.initContainers"), true, &ports);
	value_set(a, &row->v, "ports", ports);
	value_set_str(a, &row->v, "uid", metadata_uid(a, pod));
	/* The addresses of a terminated pod may already belong to another one. A pod with hostNetwork
	 * has none of its own. */
	if (value_is(phase, "Succeeded") || value_is(phase, "Failed"))
		return;
	if (value_true(value_path(pod, "spec.hostNetwork"))) {
		if (ips != NULL)
			value_set(a, &row->v, "hostIPs", value_copy_deep(a, ips));
		return;
	}
	set_address(row, value_get(status, "podIP"));
	VALUE_FOR(item, ips)
		set_address(row, value_get(item, "ip"));
}

const char *const policy_row_fields[POLICY_KINDS] = {
	[POLICY_NAMESPACES] = "metadata.labels",
	[POLICY_PODS] = "metadata.uid,metadata.labels,spec,status.phase,status.podIP,status.podIPs",
};

static struct policy_row *read_row(enum policy_kind kind, const struct value *object)
{
	scoped_arena scratch = { 0 };
	struct policy_row *row;
	const struct value *part;

	arena_init(&scratch, 512);
	row = row_new(metadata_namespace(&scratch, object), metadata_name(&scratch, object));
	if (kind == POLICY_PODS) {
		read_pod(row, object);
	} else if (kind == POLICY_POLICIES) {
		row->uid = metadata_uid(&row->arena, object);
		part = value_get(object, "spec");
		if (part != NULL)
			row->v = value_copy_deep(&row->arena, part);
	} else {
		part = metadata_labels(object);
		if (part != NULL)
			value_set(&row->arena, &row->v, "labels",
				  value_copy_deep(&row->arena, part));
	}
	return row;
}

static bool same_uid(const struct policy_row *row, const char *uid)
{
	return value_is(value_get(&row->v, "uid"), uid);
}

static bool is_same(const struct policy_row *a, const struct policy_row *b)
{
	scoped_arena scratch = { 0 };

	arena_init(&scratch, 1024);
	return strcmp(a->ips[0], b->ips[0]) == 0 && strcmp(a->ips[1], b->ips[1]) == 0 &&
	       value_equal(&scratch, &a->v, &b->v);
}

/* ---- pods by address ---- */

static void unlist_address(struct map *by_address, struct policy_address *address)
{
	struct policy_address *first = map_remove(by_address, ip_bytes(&address->ip)),
			      **link = &first;

	while (*link != address)
		link = &(*link)->next;
	*link = address->next;
	if (first != NULL)
		map_set(by_address, ip_bytes(&first->ip), first);
	*address = (struct policy_address){ 0 };
}

static void unlist_addresses(struct policy_rows *r, struct policy_row *row)
{
	for (size_t v6 = 0; v6 < 2; v6++)
		if (row->addresses[v6].ip.len != 0)
			unlist_address(&r->by_address, &row->addresses[v6]);
}

static void list_address(struct policy_rows *r, struct policy_row *row, struct bytes text,
			 bool is_of_node)
{
	struct policy_address *address;
	struct ip ip;

	if (!ip_parse(text, &ip))
		return;
	address = &row->addresses[ip_is_v6(&ip)];
	if (address->ip.len != 0)
		return;
	*address = (struct policy_address){ ip, is_of_node, row,
					    map_remove(&r->by_address, ip_bytes(&ip)) };
	map_set(&r->by_address, ip_bytes(&address->ip), address);
}

/* Must follow each change of a stored pod's addresses. */
static void list_addresses(struct policy_rows *r, struct policy_row *row)
{
	unlist_addresses(r, row);
	for (size_t v6 = 0; v6 < 2; v6++)
		list_address(r, row, BYTES_STR(row->ips[v6]), false);
	VALUE_FOR(item, value_get(&row->v, "hostIPs"))
		list_address(r, row, value_get_bytes(item, "ip"), true);
}

/* ---- changes ---- */

static void replace_row(struct policy_rows *r, enum policy_kind kind, struct policy_row *old,
			struct policy_row *row)
{
	if (old != NULL) {
		map_remove(&r->rows[kind], BYTES_STR(old->key));
		unlist_addresses(r, old);
	}
	row_free(old);
	if (row == NULL)
		return;
	map_set(&r->rows[kind], BYTES_STR(row->key), row);
	if (kind == POLICY_PODS)
		list_addresses(r, row);
}

/* A pod that was deleted by force may still run when its successor appears. It stays isolated, under
 * the key "namespace/name/uid". Returns the row that is to be replaced. */
static struct policy_row *set_aside(struct policy_rows *r, struct policy_row *old)
{
	struct map *rows = &r->rows[POLICY_PODS];

	if (old == NULL || !old->local)
		return old;
	map_remove(rows, BYTES_STR(old->key));
	old->key = arena_printf(&old->arena, "%s/%s", old->key,
				value_get_cstr(&old->arena, &old->v, "uid"));
	old->listed = false;
	replace_row(r, POLICY_PODS, map_get(rows, BYTES_STR(old->key)), old);
	return NULL;
}

bool policy_rows_put(struct policy_rows *r, enum policy_kind kind, const struct value *object)
{
	struct policy_row *row = read_row(kind, object);
	struct policy_row *old = map_get(&r->rows[kind], BYTES_STR(row->key));
	scoped_arena a = { 0 };

	arena_init(&a, 64);
	if (old != NULL && old->local && same_uid(old, value_get_cstr(&a, &row->v, "uid"))) {
		row->local = true;
		memcpy(row->ips, old->ips, sizeof(row->ips));
	} else {
		old = set_aside(r, old);
	}
	row->listed = row->seen = true;
	if (old != NULL && is_same(old, row)) {
		old->listed = old->seen = true;
		row_free(row);
		return false;
	}
	replace_row(r, kind, old, row);
	return true;
}

void policy_rows_put_undecodable(struct policy_rows *r, const char *ns, const char *policy)
{
	struct map *rows = &r->rows[POLICY_POLICIES];
	struct policy_row *row = row_new(ns, policy);

	row->uid = "";
	row->v = value_null();
	row->listed = row->seen = true;
	replace_row(r, POLICY_POLICIES, map_get(rows, BYTES_STR(row->key)), row);
}

/* The API object was deleted. */
static bool remove_object(struct policy_rows *r, enum policy_kind kind, struct policy_row *row)
{
	row->listed = false;
	if (row->local)
		return false;
	replace_row(r, kind, row, NULL);
	return true;
}

bool policy_rows_remove(struct policy_rows *r, enum policy_kind kind, struct bytes key)
{
	struct policy_row *row = map_get(&r->rows[kind], key);

	return row != NULL && remove_object(r, kind, row);
}

void policy_rows_mark(struct policy_rows *r, enum policy_kind kind)
{
	MAP_FOR(struct policy_row, p, &r->rows[kind])
		p->seen = false;
}

bool policy_rows_sweep(struct policy_rows *r, enum policy_kind kind)
{
	bool changed = false;

	MAP_FOR(void, p, &r->rows[kind])
		if (!((struct policy_row *)p)->seen)
			changed |= remove_object(r, kind, p);
	return changed;
}

/* An address belongs to one pod. Another row with the same address is stale. */
static void clear_stale_address(struct policy_rows *r, bool v6, const char *ip)
{
	MAP_FOR(struct policy_row, row, &r->rows[POLICY_PODS]) {
		if (!row->local || strcmp(row->ips[v6], ip) != 0)
			continue;
		row->ips[v6][0] = '\0';
		list_addresses(r, row);
	}
}

void policy_rows_set_local(struct policy_rows *r, const char *ns, const char *name, const char *uid,
			   const struct value *pod, const struct ip *ips, size_t count)
{
	struct map *rows = &r->rows[POLICY_PODS];
	struct policy_row *row = row_new(ns, name), *old = map_get(rows, BYTES_STR(row->key));
	struct policy_row *aside =
		map_get(rows, BYTES_STR(arena_printf(&row->arena, "%s/%s", row->key, uid)));
	bool is_it = old != NULL && same_uid(old, uid);

	if (aside != NULL && is_it) {
		replace_row(r, POLICY_PODS, aside, NULL);
	} else if (aside != NULL) {
		old = aside;
		is_it = true;
	}
	if (count == 0) {
		row_free(row);
		if (!is_it)
			return;
		old->local = false;
		old->ips[0][0] = old->ips[1][0] = '\0';
		list_addresses(r, old);
		if (!old->listed)
			replace_row(r, POLICY_PODS, old, NULL);
		return;
	}
	if (is_it) {
		row_free(row);
		row = old;
		/* The mirror of a static pod has another uid, so the API never gives the labels. */
		if (!row->listed && pod != NULL)
			read_pod(row, pod);
	} else {
		if (pod != NULL)
			read_pod(row, pod);
		value_set_str(&row->arena, &row->v, "uid", arena_strdup(&row->arena, uid));
		replace_row(r, POLICY_PODS, set_aside(r, old), row);
	}
	row->ips[0][0] = row->ips[1][0] = '\0';
	for (size_t i = 0; i < count; i++) {
		bool v6 = ips[i].len == 16;
		char text[IP_TEXT_MAX];

		clear_stale_address(r, v6, ip_text(&ips[i], text));
		memcpy(row->ips[v6], text, sizeof(text));
	}
	row->local = true;
	list_addresses(r, row);
}

const struct value *policy_rows_namespace_labels(const struct policy_rows *r, const char *name)
{
	const struct policy_row *row = map_get(&r->rows[POLICY_NAMESPACES], BYTES_STR(name));

	return row == NULL ? NULL : value_get(&row->v, "labels");
}

void policy_rows_deinit(struct policy_rows *r)
{
	for (size_t i = 0; i < POLICY_KINDS; i++) {
		MAP_FOR(void, p, &r->rows[i])
			row_free(p);
		map_deinit(&r->rows[i]);
	}
	map_deinit(&r->by_address);
}
