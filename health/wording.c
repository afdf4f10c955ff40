/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: words findings for those who may read only one namespace. A judge may quote any fact, so each
 * namespace with findings is judged again with only its own facts. That cannot reveal others, but it
 * may conclude wrongly from their absence. So a result counts only if the judgement of all facts says
 * the same, and at most continues the sentence. [fields: unchecked]
 */
#include "health/attribution.h"

#include "daemon/client/terminal.h"

#define NAMESPACES_MAX 256 /* Further ones get no wordings. */
#define ALIKE_MAX      32  /* The same for findings of one check and object. */

struct division {
	struct arena *a;
	const struct judge *whole;
	struct value parts;  /* The facts of each namespace that has findings. */
	struct value places; /* By finding_key, the positions of such findings. */
	struct judge_effort effort;
};

/* ---- the facts of each namespace ---- */

/* Of "NAMESPACE/NAME"; otherwise empty. */
static struct bytes cut_namespace(struct bytes place)
{
	const uint8_t *slash = place.len > 0 ? memchr(place.data, '/', place.len) : NULL;

	return slash != NULL ? BYTES(place.data, (size_t)(slash - place.data)) : BYTES("", 0);
}

static struct value begin_part(struct division *d)
{
	/* Judges look into the last two only by the name of an object. */
	static const char *const members[] = { "nowMs", "graceMs", "lacksWellPods", "unjudged",
					       "traffic" };
	static const char *const shared[] = { "nodes",        "storageclasses",    "ingressclasses",
					      "clusterroles", "loadbalancerpools", "bgppeers" };
	const struct value *facts = d->whole->facts, *all = value_get(facts, "objects");
	struct value objects = value_object(), machines = value_list(), part;

	for (size_t i = 0; i < value_member_count(all); i++)
		value_set_key(d->a, &objects, member_key(value_member_at(all, i)), value_list());
	value_remove(&objects, "acme"); /* An empty list would say that no order fails. */
	for (size_t i = 0; i < ARRAY_SIZE(shared); i++)
		value_take(d->a, &objects, all, shared[i]);
	VALUE_FOR(machine, value_get(facts, "machines")) {
		struct value *copy = value_append(d->a, &machines, value_object());

		value_take(d->a, copy, machine, "name");
		value_take(d->a, copy, machine, "pods"); /* Only those of known pods are indexed. */
	}
	part = OBJECT_OF(d->a, { "objects", objects }, { "machines", machines });
	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		value_take(d->a, &part, facts, members[i]);
	return part;
}

static void begin_parts(struct division *d)
{
	for (size_t i = 0; i < d->whole->found.count; i++) {
		const struct finding *f = &d->whole->found.items[i];
		const struct bytes ns = cut_namespace(BYTES_STR(f->where));

		if (ns.len == 0)
			continue;
		if (value_get_key(&d->parts, ns) == NULL && d->parts.len < NAMESPACES_MAX)
			value_set_key(d->a, &d->parts, ns, begin_part(d));
		value_append(d->a, value_need_list(d->a, &d->places, finding_key(d->a, f)),
			     value_int((int64_t)i));
	}
}

static struct bytes find_home(const char *list, const struct value *object)
{
	if (strcmp(list, "namespaces") == 0)
		return metadata_name_bytes(object);
	if (strcmp(list, "persistentvolumes") == 0)
		return value_bytes(value_path(object, "spec.claimRef.namespace"));
	if (strcmp(list, "replicatedvolumes") == 0)
		return cut_namespace(value_bytes(value_path(object, "status.claim")));
	if (strcmp(list, "overdueBackups") == 0)
		return cut_namespace(value_bytes(object));
	return metadata_namespace_bytes(object);
}

static void divide_objects(struct division *d, const char *list)
{
	VALUE_FOR(object, judge_list(d->whole, list)) {
		struct value *part = value_get_key(&d->parts, find_home(list, object));

		if (part != NULL)
			value_append(d->a, value_need_list(d->a, value_get(part, "objects"), list),
				     *object);
	}
}

static void divide_list(struct division *d, const char *member)
{
	VALUE_FOR(object, value_get(d->whole->facts, member)) {
		struct value *part = value_get_key(&d->parts, find_home(member, object));

		if (part != NULL)
			value_append(d->a, value_need_list(d->a, part, member), *object);
	}
}

static void divide_probes(struct division *d)
{
	const struct value *machines = value_get(d->whole->facts, "machines");

	for (size_t i = 0; i < value_item_count(machines); i++)
		VALUE_FOR(probe, value_get(value_item(machines, i), "probes")) {
			const struct bytes ns = cut_namespace(value_get_bytes(probe, "target"));
			struct value *machine =
				value_at(value_get(value_get_key(&d->parts, ns), "machines"), i);

			if (machine != NULL)
				value_append(d->a, value_need_list(d->a, machine, "probes"),
					     *probe);
		}
}

static void give_member(struct division *d, struct bytes ns, const char *fact,
			const struct member *m)
{
	struct value *part = value_get_key(&d->parts, ns);

	if (part != NULL)
		value_set_key(d->a, value_need_object(d->a, part, fact), member_key(m), m->value);
}

/* That a Secret is missing, events tell too. */
static void divide_secrets(struct division *d, bool are_missing)
{
	const struct value *secrets = value_get(d->whole->facts, "secrets");

	for (size_t i = 0; i < value_member_count(secrets); i++) {
		const struct member *m = value_member_at(secrets, i);

		if (value_true(value_get(&m->value, "missing")) == are_missing)
			give_member(d, cut_namespace(member_key(m)), "secrets", m);
	}
}

/* A pod may name any uid as its controller, so a log that two namespaces claim goes to neither. */
static void divide_logs(struct division *d)
{
	const struct value *logs = value_get(d->whole->facts, "logs");
	struct value homes = value_object();

	VALUE_FOR(pod, logs != NULL ? judge_list(d->whole, "pods") : NULL) {
		const char *key = health_name_log(d->a, pod), *ns = metadata_namespace(d->a, pod);
		const struct value *home = value_get(&homes, key);

		value_set_str(d->a, &homes, key, home == NULL || value_is(home, ns) ? ns : "");
	}
	for (size_t i = 0; i < value_member_count(logs); i++) {
		const struct member *m = value_member_at(logs, i);

		give_member(d, value_bytes(value_get_key(&homes, member_key(m))), "logs", m);
	}
}

/* ---- their findings ---- */

static void keep_wording(struct division *d, const struct finding *own, bool has_secrets)
{
	struct arena *a = d->whole->a;
	struct value *places = value_get(&d->places, finding_key(d->a, own));

	for (size_t i = 0; i < min(value_item_count(places), (size_t)ALIKE_MAX); i++) {
		struct finding *f = &d->whole->found.items[value_item(places, i)->integer];
		struct finding_wording *w = has_secrets ? &f->of_namespace : &f->of_objects;

		if (w->text[0] != '\0' || strcmp(f->resource, own->resource) != 0 ||
		    !bytes_has_prefix(BYTES_STR(f->text), BYTES_STR(own->text)))
			continue;
		*w = (struct finding_wording){ arena_strdup(a, own->text),
					       arena_strdup(a, own->advice),
					       arena_strdup(a, own->detail) };
		return;
	}
}

static void judge_parts(struct division *d, bool has_secrets)
{
	for (size_t i = 0; i < d->parts.len; i++) {
		const struct member *part = value_member_at(&d->parts, i);
		scoped_arena a = { 0 };
		const struct findings own = judge_namespace_alone(&a, &part->value, &d->effort);

		for (size_t k = 0; k < own.count; k++)
			if (bytes_eq(cut_namespace(BYTES_STR(own.items[k].where)),
				     member_key(part)))
				keep_wording(d, &own.items[k], has_secrets);
	}
}

void judge_add_wordings(struct judge *j)
{
	scoped_arena a = { 0 };
	struct division d = { &a, j, value_object(), value_object() };

	begin_parts(&d);
	for (size_t i = 0; i < health_list_count; i++)
		divide_objects(&d, health_lists[i].name);
	divide_objects(&d, "ConfigMap");
	divide_objects(&d, "ServiceAccount");
	divide_list(&d, "troubled");
	divide_list(&d, "deletions");
	divide_list(&d, "overdueBackups");
	divide_probes(&d);
	divide_secrets(&d, true);
	judge_parts(&d, false);

	divide_objects(&d, "Secret");
	divide_secrets(&d, false);
	divide_logs(&d);
	judge_parts(&d, true);
}
