/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks what each finding says that it quotes. The case is judged again with only the facts that a
 * reader may read, and the words that this reader gets must also come out of those.
 */
#include "daemon/client/terminal.h"
#include "health/health.h"
#include "tests/unit/daemon/health_cases.h"

struct reader {
	struct arena *a;
	struct bytes ns;
	enum quotes reach;
};

/* `place` is "NAMESPACE/NAME". */
static bool is_own(const struct reader *r, struct bytes place)
{
	return bytes_has_prefix(place, BYTES_STR(arena_printf(r->a, "%.*s/", BYTES_ARGS(r->ns))));
}

static bool may_read(const struct reader *r, const char *list, const struct value *object)
{
	static const char shared[] =
		" nodes storageclasses ingressclasses clusterroles loadbalancerpools bgppeers ";
	const struct bytes home = value_bytes(value_path(object, "metadata.namespace"));

	if (strstr(shared, arena_printf(r->a, " %s ", list)) != NULL)
		return true;
	if (strcmp(list, "Secret") == 0 && r->reach < QUOTES_SECRETS)
		return false;
	if (strcmp(list, "namespaces") == 0)
		return bytes_eq(value_bytes(value_path(object, "metadata.name")), r->ns);
	if (strcmp(list, "persistentvolumes") == 0)
		return bytes_eq(value_bytes(value_path(object, "spec.claimRef.namespace")), r->ns);
	if (strcmp(list, "replicatedvolumes") == 0)
		return is_own(r, value_bytes(value_path(object, "status.claim")));
	if (strcmp(list, "overdueBackups") == 0)
		return is_own(r, value_bytes(object));
	if (strcmp(list, "probes") == 0)
		return is_own(r, value_get_bytes(object, "target"));
	return home.len == 0 || bytes_eq(home, r->ns); /* Cases leave it out for Events. */
}

static void copy_readable(const struct reader *r, struct value *to, const struct value *from,
			  const char *list)
{
	struct value items = value_list();

	VALUE_FOR(object, value_get(from, list))
		if (may_read(r, list, object))
			value_append(r->a, &items, *object);
	if (value_get(from, list) != NULL)
		value_set(r->a, to, list, items);
}

/* Events tell that a Secret is missing. */
static void copy_guarded(const struct reader *r, struct value *to, const struct value *from,
			 const char *fact)
{
	for (size_t i = 0; i < value_member_count(value_get(from, fact)); i++) {
		const struct member *m = value_member_at(value_get(from, fact), i);

		if (is_own(r, member_key(m)) &&
		    (r->reach == QUOTES_SECRETS || value_true(value_get(&m->value, "missing"))))
			value_set_key(r->a, value_need_object(r->a, to, fact), member_key(m),
				      m->value);
	}
}

static struct value reduce_facts(const struct reader *r, const struct value *facts)
{
	static const char *const public[] = { "nowMs", "graceMs", "lacksWellPods", "unjudged",
					      "traffic" };
	static const char *const lists[] = { "troubled", "deletions", "overdueBackups" };
	const struct value *all = value_get(facts, "objects");
	struct value objects = value_object(), machines = value_list(), reduced;

	for (size_t i = 0; i < value_member_count(all); i++)
		copy_readable(r, &objects, all,
			      arena_text(r->a, member_key(value_member_at(all, i))));
	value_remove(&objects, "acme");
	VALUE_FOR(machine, value_get(facts, "machines")) {
		struct value *copy = value_append(r->a, &machines, value_object());

		value_take(r->a, copy, machine, "name");
		value_take(r->a, copy, machine, "pods"); /* Judges find only those of known pods. */
		copy_readable(r, copy, machine, "probes");
	}
	reduced = OBJECT_OF(r->a, { "objects", objects }, { "machines", machines },
			    { "status", OBJECT_OF(r->a, { "hasLeader", value_bool(true) }) });
	for (size_t i = 0; i < ARRAY_SIZE(public); i++)
		value_take(r->a, &reduced, facts, public[i]);
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		copy_readable(r, &reduced, facts, lists[i]);
	copy_guarded(r, &reduced, facts, "secrets");
	copy_guarded(r, &reduced, facts, "logs");
	return reduced;
}

static bool is_reproduced(const struct reader *r, const struct value *facts,
			  const struct finding *f, struct finding_words shown)
{
	const struct value reduced = reduce_facts(r, facts);
	const struct findings own = health_judge(r->a, &reduced);

	for (size_t i = 0; i < own.count; i++) {
		const struct finding *other = &own.items[i];

		if (strcmp(finding_key(r->a, other), finding_key(r->a, f)) == 0 &&
		    strstr(other->text, shown.text) != NULL &&
		    strstr(other->detail, shown.detail) != NULL &&
		    (strstr(other->advice, shown.advice) != NULL ||
		     strcmp(other->text, shown.text) != 0))
			return true;
	}
	return false;
}

void health_check_secrecy(const struct value *facts, struct buf *wrong)
{
	scoped_arena a = { 0 };
	const struct findings all = health_judge(&a, facts);

	for (size_t i = 0; i < all.count; i++) {
		const struct finding *f = &all.items[i];
		struct reader r = { &a, BYTES(f->where, strcspn(f->where, "/")) };

		for (; r.reach < QUOTES_CLUSTER; r.reach++) {
			struct finding_words shown = { f->text, f->advice, f->detail };

			if (r.reach < f->quotes)
				shown = f->earlier[r.reach];
			if (f->resource[0] != '\0' && shown.text[0] != '\0' &&
			    !is_reproduced(&r, facts, f, shown))
				buf_printf(wrong, "%s quotes more than %d: %s (%s) -> %s\n",
					   finding_key(&a, f), r.reach, shown.text, shown.detail,
					   shown.advice);
		}
	}
}
