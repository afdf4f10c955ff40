/* SPDX-License-Identifier: Apache-2.0 */
/* step: see coverage.h. [fields: unchecked] */
#include "health/process/coverage.h"

#define ANY "*" /* As the name of an object, or as a whole place. */

struct finding unjudged_describe(struct arena *a, const struct member *m)
{
	char *object = arena_text(a, member_key(m));
	const char *first = strsep(&object, " ");
	struct finding f = { CHECK_ObjectsSetAside, FINDING_WARNING,
			     .detail = value_get_cstr(a, &m->value, "cause") };

	f.cause = f.detail;
	if (object == NULL) {
		f.where = arena_printf(a, "%s/" ANY, first);
		f.text = "the health checks have set this namespace aside";
		f.advice = "look for very large or very many objects in it";
	} else {
		f.where = object + (object[0] == '/');
		f.text = arena_printf(a, "the health checks have set this one of the %s aside",
				      first);
		f.advice = "make it smaller, and report this bug of Tripod with 'tripod support'";
	}
	return f;
}

struct value coverage_list_gaps(struct arena *a, const struct findings *found)
{
	struct value gaps = value_object();

	for (size_t i = 0; i < found->count; i++) {
		if (found->items[i].check == CHECK_JudgementFails)
			value_set(a, &gaps, ANY, value_bool(true));
		else if (found->items[i].check == CHECK_ObjectsSetAside)
			value_set(a, &gaps, found->items[i].where, value_bool(true));
	}
	return gaps;
}

bool coverage_lacks(const struct value *gaps, struct bytes instance)
{
	const uint8_t *slash = memchr(instance.data, '/', instance.len);
	scoped_free char *namespace = NULL;

	if (value_get(gaps, ANY) != NULL || value_get_key(gaps, instance) != NULL)
		return true;
	if (slash == NULL)
		return false;
	namespace =
		mem_printf("%.*s/" ANY, (int)(slash - instance.data), (const char *)instance.data);
	return value_get(gaps, namespace) != NULL;
}

void coverage_keep_findings(struct arena *a, const struct findings *earlier, struct findings *found)
{
	const struct value gaps = coverage_list_gaps(a, found);
	struct value present = value_object();

	if (gaps.len == 0)
		return;
	for (size_t i = 0; i < found->count; i++)
		value_set(a, &present, finding_key(a, &found->items[i]), value_bool(true));
	for (size_t i = 0; i < earlier->count; i++) {
		const struct finding *f = &earlier->items[i];

		if (coverage_lacks(&gaps, BYTES_STR(f->instance)) &&
		    value_get(&present, finding_key(a, f)) == NULL)
			health_findings_add(a, found, *f);
	}
}

bool finding_take_place(struct arena *a, struct finding_places *p, const struct finding *f)
{
	const char *slash = strchr(f->instance, '/');
	const char *key = arena_printf(a, "%d %.*s", f->check,
				       slash != NULL ? (int)(slash - f->instance) : 0, f->instance);
	const size_t places = value_get(&p->namespaces, key) == NULL ? 2 * p->most : p->most;

	if (p->taken[f->check] >= places)
		return false;
	if (p->namespaces.type == VALUE_NULL)
		p->namespaces = value_object();
	value_set(a, &p->namespaces, key, value_bool(true));
	p->taken[f->check]++;
	return true;
}
