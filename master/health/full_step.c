/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: what is kept of a full examination. A finding that memory shows too ends as soon as memory no
 * longer shows it. Any other lasts until the next examination, or until memory shows
 * that its machine has recovered from an error. [fields: unchecked]
 */
#include "master/health/full_step.h"

#include "health/process/coverage.h"

/* The key of each finding -> its position, or -1 if several have that key. */
static struct value index_keys(struct arena *a, const struct findings *list)
{
	struct value index = value_object();

	for (size_t i = 0; i < list->count; i++) {
		const char *key = finding_key(a, &list->items[i]);

		value_set(a, &index, key,
			  value_int(value_get(&index, key) == NULL ? (int64_t)i : -1));
	}
	return index;
}

struct full_result full_compare(struct arena *a, const struct findings *quick,
				const struct findings *full)
{
	scoped_arena scratch = { 0 };
	const struct value known = index_keys(&scratch, quick);
	struct findings further = { 0 }, explained = { 0 };
	struct finding_places places = { FULL_KEPT_OF_A_CHECK };

	for (size_t i = 0; i < full->count; i++) {
		const struct finding *f = &full->items[i];

		if (!finding_take_place(&scratch, &places, f))
			continue;
		if (value_get(&known, finding_key(&scratch, f)) == NULL)
			health_findings_add(&scratch, &further, *f);
		else
			health_findings_add(&scratch, &explained, *f);
	}
	return (struct full_result){ health_findings_copy(a, &further),
				     health_findings_copy(a, &explained) };
}

struct findings full_join(struct arena *a, const struct findings *quick,
			  const struct full_result *result, bool of_other_masters)
{
	const struct findings further = result->further, explained = result->explained;
	const struct value current = index_keys(a, quick);
	struct findings all = health_findings_copy(a, quick);
	struct value recovered = value_object();

	for (size_t i = 0; i < explained.count; i++) {
		const struct finding *f = &explained.items[i];
		const struct value *at = value_get(&current, finding_key(a, f));

		if (at == NULL && f->level == FINDING_ERROR && f->machine[0] != '\0')
			value_set(a, &recovered, f->machine, value_bool(true));
		else if (at != NULL && at->integer >= 0 &&
			 check_rows[f->check].about == ABOUT_OBJECT)
			all.items[at->integer] = *f;
	}
	for (size_t i = 0; i < further.count; i++) {
		const struct finding *f = &further.items[i];

		if (value_get(&current, finding_key(a, f)) == NULL &&
		    value_get(&recovered, f->machine) == NULL &&
		    (of_other_masters || f->check == CHECK_JudgementFails ||
		     check_rows[f->check].sender != SENDER_MASTER))
			health_findings_add(a, &all, *f);
	}
	return all;
}

/* ---- connections to Services, which their servers may log or count ---- */

void full_spare_services(struct arena *a, const struct full_result *last, uint64_t digest,
			 struct value *facts)
{
	struct value namespaces = value_object();

	if (last->digest != digest)
		return;
	for (size_t i = 0; i < last->further.count; i++) {
		const struct finding *f = &last->further.items[i];

		if (strcmp(f->subject, "Service") == 0 || strcmp(f->subject, "Ingress") == 0)
			value_set(a, &namespaces,
				  arena_strndup(a, f->where, strcspn(f->where, "/")),
				  value_bool(true));
	}
	value_set(a, facts, "probedNamespaces", namespaces);
}

/* ---- other masters ---- */

void full_add_sessions(struct arena *a, const struct value *sessions, struct value *agents)
{
	struct value places = value_object();

	for (size_t i = 0; i < value_item_count(agents); i++)
		value_set_key(a, &places, value_get_bytes(value_item(agents, i), "name"),
			      value_int((int64_t)i));
	VALUE_FOR(session, sessions) {
		const struct value *at = value_get_key(&places, value_get_bytes(session, "name"));

		if (at != NULL) {
			value_set_str(a, value_item(agents, (size_t)at->integer), "otherAddress",
				      value_get_cstr(a, session, "address"));
		} else if (session->type == VALUE_OBJECT) {
			value_set_key(a, &places, value_get_bytes(session, "name"),
				      value_int(agents->len));
			value_append(a, agents, *session);
		}
	}
}

void full_add_peer(struct arena *a, const struct value *other, struct value *status)
{
	/* A master lists itself first. */
	const struct value *peer = value_at(value_get(other, "members"), 0),
			   *members = value_get(status, "members");

	if (peer == NULL)
		return;
	for (size_t i = 1; i < value_item_count(members); i++)
		if (value_same_text(value_item(members, i), peer, "name"))
			*value_item(members, i) = *peer;
	full_add_sessions(a, value_get(other, "agents"), value_need_list(a, status, "agents"));
}
