/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the objects that Gateways and routes refer to.
 *
 * A reference to another namespace needs a ReferenceGrant there. That is checked first, so that a condition
 * does not tell whether the object exists.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "base/array.h"
#include "ctrl/core/signer.h"
#include "ctrl/gateway/gateway.h"

#define PEM_COST 4096

const char *gateway_text(struct arena *a, const struct value *object, const char *key,
			 const char *fallback)
{
	return value_get(object, key) == NULL ? fallback : value_get_cstr(a, object, key);
}

void gateway_check_members(struct arena *a, const struct value *object, const char *known,
			   const char *reason, struct fault *f)
{
	for (size_t i = 0; i < value_member_count(object) && object->type == VALUE_OBJECT; i++) {
		const char *key = arena_text(a, member_key(value_member_at(object, i)));

		if (strstr(known, arena_printf(a, ",%s,", key)) == NULL)
			fault_note(f, reason,
				   arena_printf(a, "the field %.64s is not supported", key));
	}
}

/* ---- the cache ---- */

uint64_t gateway_hash_name(const struct cache_kind *kind, const char *ns, const char *name)
{
	return (hash_bytes(BYTES_STR(ns)) * 31 + hash_bytes(BYTES_STR(name))) ^
	       hash_bytes(BYTES_STR(kind->resource.resource));
}

void gateway_use(struct gateway_run *r, enum controller_kind kind, const char *ns, const char *name)
{
	map_set_u64(&r->memory->used, gateway_hash_name(reconcile_kind(r->rc, kind), ns, name),
		    r->memory);
}

const struct cache_row *gateway_find(struct gateway_run *r, enum controller_kind kind,
				     const char *ns, const char *name)
{
	gateway_use(r, kind, ns, name);
	return cache_get(reconcile_kind(r->rc, kind), ns, name);
}

struct value *gateway_read_or_skip(struct arena *a, const struct cache_row *row)
{
	GATEWAY_WORK(row);

	return cache_read_work(a, &work);
}

/* No plan is safe without a class, a node or a part of the table. */
static struct value *decode_row(struct gateway_run *r, const struct cache_row *row)
{
	if (row->ns[0] == '\0' || (row->kind == r->rc->kinds[KIND_SECRET] &&
				   strcmp(row->ns, GATEWAY_TABLE_NAMESPACE) == 0))
		return cache_read(r->a, row);
	gateway_spend(r, row->object.len);
	return gateway_read_or_skip(r->a, row);
}

const struct value *gateway_read(struct gateway_run *r, const struct cache_row *row)
{
	struct value *object = map_get_u64(&r->objects, (uintptr_t)row);

	if (object != NULL || row == NULL)
		return object;
	object = decode_row(r, row);
	if (object != NULL) {
		json_numbers(object);
		map_set_u64(&r->objects, (uintptr_t)row, object);
	}
	return object;
}

static int older_first(const void *x, const void *y)
{
	const struct cache_row *a = *(const struct cache_row *const *)x,
			       *b = *(const struct cache_row *const *)y;

	if (a->created_s != b->created_s)
		return a->created_s < b->created_s ? -1 : 1;
	return strcmp(a->ns, b->ns) ?: strcmp(a->name, b->name) ?: strcmp(a->uid, b->uid);
}

size_t gateway_list(struct gateway_run *r, const enum controller_kind *kinds, size_t kind_count,
		    const struct cache_row ***ret)
{
	const struct cache_row **rows = NULL;
	struct cache_cursor at;
	size_t count = 0;

	for (size_t i = 0; i < kind_count; i++) {
		const struct cache_kind *kind = r->rc->kinds[kinds[i]];

		for (const struct cache_row *row = kind == NULL ? NULL : cache_first(kind, &at);
		     row != NULL; row = cache_next(&at)) {
			ARENA_GROW_BY_COUNT(r->a, rows, count);
			rows[count++] = row;
		}
	}
	if (count > 0)
		qsort(rows, count, sizeof(const struct cache_row *), older_first);
	*ret = rows;
	return count;
}

/* ---- permissions ---- */

bool gateway_admits(struct gateway_run *r, const struct parent *p, const struct value *rule,
		    const char *fallback, const char *ns)
{
	scoped_arena a = { 0 };
	const char *from = gateway_text(&a, rule, "from", fallback);
	const struct value *object;
	struct selector *selector;
	struct err *e;

	if (strcmp(from, "Same") == 0)
		return strcmp(ns, p->row->ns) == 0;
	if (strcmp(from, "Selector") != 0)
		return strcmp(from, "All") == 0;
	e = selector_from_value(&a, value_get(rule, "selector"), &selector);
	if (e != NULL) {
		err_free(e);
		return false;
	}
	object = gateway_read(r, gateway_find(r, KIND_NAMESPACE, "", ns));
	return object != NULL && selector_match_labels(selector, metadata_labels(object));
}

/* A selector may be large, so it is read once for all routes of a namespace. [fields: unchecked] */
bool gateway_listener_admits(struct gateway_run *r, const struct listener *l, const char *ns)
{
	const uint64_t key = hash_bytes(BYTES_STR(ns)) + (uintptr_t)l;
	bool *admits = map_get_u64(&r->admissions, key);

	if (admits == NULL) {
		admits = ARENA_NEW(r->a, bool);
		*admits = gateway_admits(
			r, l->parent, value_path(l->spec, "allowedRoutes.namespaces"), "Same", ns);
		map_set_u64(&r->admissions, key, admits);
	}
	return *admits;
}

static bool names_kind(const struct value *item, enum controller_kind kind)
{
	return bytes_eq_str(value_get_bytes(item, "group"), kind_resource(kind)->group) &&
	       value_is(value_get(item, "kind"), kind_name(kind));
}

/* [fields: unchecked] */
static bool is_granted(struct gateway_run *r, const struct reference *ref,
		       enum controller_kind kind, const char *ns, const char *name)
{
	const struct cache_kind *grants = r->rc->kinds[KIND_REFERENCE_GRANT];
	struct cache_cursor at;

	for (const struct cache_row *row = grants == NULL ? NULL : cache_in_ns(grants, ns, &at);
	     row != NULL && gateway_spend(r, row->object.len / GATEWAY_STEP_COST);
	     row = cache_next(&at)) {
		const struct value *grant = gateway_read(r, row);
		bool from = false, to = false;

		VALUE_FOR(item, value_path(grant, "spec.from"))
			from |= names_kind(item, ref->from) &&
				value_is(value_get(item, "namespace"), ref->from_ns);
		VALUE_FOR(item, value_path(grant, "spec.to"))
			to |= names_kind(item, kind) && (value_get(item, "name") == NULL ||
							 value_is(value_get(item, "name"), name));
		if (from && to && !row->deleting)
			return true;
	}
	return false;
}

const struct cache_row *gateway_resolve(struct gateway_run *r, const struct reference *ref,
					enum controller_kind kind, struct fault *f)
{
	const char *ns = gateway_text(r->a, ref->to, "namespace", ref->from_ns),
		   *name = value_get_cstr(r->a, ref->to, "name"), *wanted = kind_name(kind);
	const struct cache_row *row;

	if (!value_empty(value_get(ref->to, "group")) ||
	    strcmp(gateway_text(r->a, ref->to, "kind", wanted), wanted) != 0) {
		fault_note(f, ref->wrong_kind, arena_printf(r->a, "%s is not a %s", name, wanted));
		return NULL;
	}
	if (strcmp(ns, ref->from_ns) != 0 && !is_granted(r, ref, kind, ns, name)) {
		fault_note(f, "RefNotPermitted",
			   arena_printf(r->a, "no ReferenceGrant permits the use of the %s %s/%s",
					wanted, ns, name));
		return NULL;
	}
	if (!gateway_spend(r, GATEWAY_STEP_COST)) {
		fault_note(f, ref->invalid, gateway_check_budget(r));
		return NULL;
	}
	row = gateway_find(r, kind, ns, name);
	if (row == NULL)
		fault_note(f, ref->invalid,
			   arena_printf(r->a, "the %s %s/%s does not exist", wanted, ns, name));
	return row;
}

/* ---- certificates ---- */

static char *check_pem(const struct signer *signer, const struct value *data, bool identity)
{
	scoped_buf pem = { 0 };
	struct err *e;
	char *why;

	if (signer == NULL)
		return mem_strdup("this master cannot check certificates");
	e = identity ? signer->check_identity(value_get_bytes(data, "tls.crt"),
					      value_get_bytes(data, "tls.key"), &pem)
		     : signer->check_authorities(value_get_bytes(data, "ca.crt"), &pem);
	why = mem_strdup(e == NULL ? "" : e->message);
	err_free(e);
	return why;
}

/* A check takes milliseconds, so it is made once for each revision, and not for what the table already has. */
static const char *judge_pem(struct gateway_run *r, const struct cache_row *row, const char *copy,
			     const struct value *data, bool identity)
{
	const size_t bytes = value_get_bytes(data, identity ? "tls.crt" : "ca.crt").len +
			     value_get_bytes(data, "tls.key").len;
	uint64_t key = hash_bytes(BYTES_STR(copy)) + (uint64_t)row->revision;
	char *why = map_get_u64(&r->verdicts, key);

	if (why != NULL)
		return why;
	gateway_spend(r, PEM_COST + GATEWAY_COPY_COST * bytes);
	why = map_remove_u64(&r->memory->verdicts, key);
	if (why == NULL) {
		const struct value *stored = gateway_read(
			r, gateway_find(r, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, copy));

		why = value_equal(r->a, value_get(stored, "data"), data)
			      ? mem_strdup("")
			      : check_pem(r->rc->signer, data, identity);
	}
	map_set_u64(&r->verdicts, key, why);
	return why;
}

static void copy_entry(struct arena *a, struct value *data, const struct value *object,
		       const char *key)
{
	gateway_set_entry(a, data, key, value_get_bytes(value_get(object, "data"), key));
}

static const char *resolve_pem(struct gateway_run *r, const struct reference *ref, bool identity,
			       struct fault *f)
{
	enum controller_kind kind = identity || value_is(value_get(ref->to, "kind"), "Secret")
					    ? KIND_SECRET
					    : KIND_CONFIG_MAP;
	const struct cache_row *row = gateway_resolve(r, ref, kind, f);
	struct value *data = ARENA_NEW(r->a, struct value);
	const char *copy, *why;

	if (row == NULL)
		return NULL;
	*data = value_object();
	copy_entry(r->a, data, gateway_read(r, row), identity ? "tls.crt" : "ca.crt");
	if (identity)
		copy_entry(r->a, data, gateway_read(r, row), "tls.key");
	copy = gateway_table_name(r->a, identity ? "identity" : "ca", row->uid);
	why = judge_pem(r, row, copy, data, identity);
	if (why[0] != '\0') {
		fault_note(f, ref->invalid,
			   arena_printf(r->a, "the %s %s/%s is invalid: %s", kind_name(kind),
					row->ns, row->name,
					identity ? why : "ca.crt has no certificates"));
		/* The last valid certificate stays in use. Former CAs must admit no client. */
		data = value_get(gateway_read(r, gateway_find(r, KIND_SECRET,
							      GATEWAY_TABLE_NAMESPACE, copy)),
				 "data");
		if (!identity || data == NULL)
			return NULL;
	}
	map_set(&r->copies, BYTES_STR(copy), data);
	return copy;
}

/* A route or ListenerSet may ask for the CAs of another namespace's object, which must not fail by its budget. */
const char *gateway_resolve_pem(struct gateway_run *r, const struct reference *ref, bool identity,
				struct fault *f)
{
	struct budget *before = r->budget;
	const char *copy;

	r->budget = gateway_need_budget(r, ref->from_ns);
	copy = resolve_pem(r, ref, identity, f);
	r->budget = before;
	return copy;
}
