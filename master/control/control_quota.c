/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: gives the quota controller the API server's rules for counting objects. */
#include "api/machinery/device_claims.h"
#include "api/server/admission/quota_usage.h"
#include "ctrl/core/quota_rules.h"
#include "master/control/control.h"

struct count {
	struct arena *a;
	const struct value *spec;
	struct amounts total;
	int64_t now_s;
};

static void *begin_count(struct arena *a, const struct value *spec, int64_t now_s)
{
	struct count *c = ARENA_NEW(a, struct count);

	c->a = a;
	c->now_s = now_s;
	c->spec = quota_without_repeats(a, spec);
	c->total.arena = a;
	return c;
}

static void add_limited(struct count *c, const struct amounts *own)
{
	const struct value *hard = value_get(c->spec, "hard");

	for (size_t i = 0; i < own->count; i++) {
		const struct member *limited = value_member(hard, own->items[i].name);

		if (limited != NULL)
			quantity_add(amounts_need(&c->total, member_key(limited)),
				     &own->items[i].quantity);
	}
}

static void add_object(void *count, const char *group, const char *resource,
		       const struct value *object)
{
	struct count *c = count;
	scoped_arena scratch = { 0 };
	struct amounts own = { .arena = &scratch };

	if (quota_matches(&scratch, c->spec, group, resource, object))
		quota_usage(&own, group, resource, object, c->now_s);
	add_limited(c, &own);
}

static void add_claim(void *count, const struct value *claim, const struct value *names,
		      const struct value *pod)
{
	struct count *c = count;
	scoped_arena scratch = { 0 };
	struct amounts own = { .arena = &scratch };

	if (!quota_matches(&scratch, c->spec, DEVICE_GROUP, "resourceclaims", claim))
		return;
	quota_usage(&own, DEVICE_GROUP, "resourceclaims", claim, c->now_s);
	quota_extended_usage(&own, claim, names, pod, c->now_s);
	add_limited(c, &own);
}

static struct value end_count(void *count)
{
	struct count *c = count;
	const struct value *hard = value_get(c->spec, "hard");
	struct value used = value_object();

	for (size_t i = 0; i < value_member_count(hard); i++) {
		struct bytes name = member_key(value_member_at(hard, i));
		const struct quantity *sum = amounts_find(&c->total, name);
		struct quantity none = quantity_from_int(0, QUANTITY_DECIMAL_SI);
		char text[QUANTITY_TEXT_MAX];

		quantity_format(sum == NULL ? &none : sum, text);
		value_set_key(c->a, &used, name, value_str(arena_strdup(c->a, text)));
	}
	value_sort(&used);
	return used;
}

const struct quota_rules control_quota_rules = {
	.concerns = quota_name_concerns,
	.begin = begin_count,
	.add = add_object,
	.end = end_count,
	.reads_objects = quota_reads_objects,
	.add_claim = add_claim,
};
