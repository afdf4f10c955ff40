/* SPDX-License-Identifier: Apache-2.0 */
/* step: warnings that no condition can carry. Each is reported once, for as long as every run finds it again. */
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/ingress_guards.h"
#include "ctrl/core/owner_refs.h"
#include "ctrl/gateway/gateway.h"

#define EVENTS_MAX      100 /* Of a namespace in one run. */
#define ANNOTATIONS_MAX 20  /* That are reported of one object. */

void gateway_warn(struct gateway_run *r, const struct cache_row *row, enum controller_kind kind,
		  struct fault f)
{
	const uint64_t key =
		hash_bytes(BYTES_STR(row->uid)) * 31 + hash_bytes(BYTES_STR(f.message));
	struct plan *plan = r->rc->plan;

	if (map_get_u64(&r->memory->warnings, key) == NULL &&
	    map_get_u64(&r->warnings, key) == NULL) {
		if (gateway_need_budget(r, row->ns)->events++ >= EVENTS_MAX) {
			plan_again(plan, 1000);
			return;
		}
		plan_event(plan, owner_refs_about(r->a, row, kind), EVENT_WARNING, f.reason,
			   arena_strdup(r->a, f.message));
	}
	map_set_u64(&r->warnings, key, r->memory);
}

void gateway_warn_of_annotations(struct gateway_run *r, const struct cache_row *row,
				 enum controller_kind kind, const struct value *object)
{
	const struct value *annotations = metadata_annotations(object);
	size_t count = 0;

	for (size_t i = 0; i < value_member_count(annotations) && count < ANNOTATIONS_MAX; i++) {
		const struct bytes key = member_key(value_member_at(annotations, i));
		scoped_free char *text = NULL;

		if (!ingress_annotation_is_of_a_proxy(key))
			continue;
		text = mem_printf("%.*s: has no effect on the kind %s; use filters of routes",
				  BYTES_ARGS(key), kind_name(kind));
		gateway_warn(r, row, kind, (struct fault){ "AnnotationIgnored", text });
		count++;
	}
}
