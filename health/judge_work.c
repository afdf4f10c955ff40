/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: declares each object that is judged as work, so that a failure can name it. */
#include "health/judge.h"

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
}

struct judge_cursor judge_cursor_begin(const struct judge *j, const char *resource)
{
	size_t i = 0;

	while (i < health_list_count && strcmp(health_lists[i].name, resource) != 0)
		i++;
	ASSERT(i < health_list_count);
	return (struct judge_cursor){ .judge = j,
				      .list = &health_lists[i],
				      .items.of = judge_list(j, resource) };
}

void judge_cursor_end(struct judge_cursor *c)
{
	struct work *const work = &c->work;

	if (work->subject != NULL)
		work_end(&work);
	work->subject = NULL;
	c->judge->effort->ns = BYTES("", 0);
}

/* [fields: unchecked] */
static bool is_set_aside(const struct judge_cursor *c)
{
	const struct value *unjudged = value_get(c->judge->facts, "unjudged");
	scoped_free char *key = NULL;

	if (value_empty(unjudged))
		return false;
	key = mem_printf("%s %.*s/%.*s", c->list->resource, BYTES_ARGS(c->ns), BYTES_ARGS(c->name));
	return value_get(unjudged, key) != NULL;
}

const struct value *judge_cursor_next(struct judge_cursor *c)
{
	while (c->items.at < value_item_count(c->items.of)) {
		const struct value *object = value_at(c->items.of, c->items.at++);

		judge_cursor_end(c);
		c->ns = metadata_namespace_bytes(object);
		c->name = metadata_name_bytes(object);
		if (is_set_aside(c))
			continue;
		c->judge->effort->ns = c->ns;
		c->work = (struct work){ "the health checks", describe_object, c };
		work_begin(&c->work);
		return object;
	}
	return NULL;
}
