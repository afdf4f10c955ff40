/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: declares each object that is judged as work, which can be set aside (base/crash/work.h). */
#include "api/machinery/tripod/object_work.h"
#include "daemon/health/judge.h"

static void copy_text(char *zeroed, size_t size, struct bytes text)
{
	if (text.len > 0)
		memcpy(zeroed, text.data, min(text.len, size - 1));
}

static void describe_object(const struct work *w, struct work_name *ret)
{
	const struct judge_cursor *c = w->subject;

	work_name_set_object(ret, c->list->group, c->list->resource, "", "");
	copy_text(ret->ns, sizeof(ret->ns), c->ns);
	copy_text(ret->name, sizeof(ret->name), c->name);
	ret->family = object_family_of_owner(c->owner_uid);
}

struct judge_cursor judge_cursor_begin(const struct judge *j, const char *resource)
{
	size_t i = 0;

	while (i < health_list_count && strcmp(health_lists[i].name, resource) != 0)
		i++;
	ASSERT(i < health_list_count);
	return (struct judge_cursor){ .list = &health_lists[i],
				      .items.of = judge_list(j, resource) };
}

void judge_cursor_end(struct judge_cursor *c)
{
	struct work *const work = &c->work;

	if (work->subject != NULL)
		work_end(&work);
	work->subject = NULL;
}

const struct value *judge_cursor_next(struct judge_cursor *c)
{
	while (c->items.at < value_item_count(c->items.of)) {
		const struct value *object = value_at(c->items.of, c->items.at++);

		judge_cursor_end(c);
		c->ns = metadata_namespace_bytes(object);
		c->name = metadata_name_bytes(object);
		c->owner_uid = value_get_bytes(metadata_controller(object), "uid");
		c->work = (struct work){ JUDGE_ACTOR, describe_object, c };
		if (!work_is_set_aside(work_begin(&c->work)))
			return object;
	}
	return NULL;
}
