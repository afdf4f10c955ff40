/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: reads a page of objects as they were at a time or revision.
 */
#include "api/machinery/input/human_time.h"
#include "api/server/history/search.h"
#include "api/server/verbs/continue_token.h"
#include "api/server/verbs/verbs.h"
#include "base/array.h"

#define PAGE_BYTES    ((size_t)1 << 20)
#define CLOCK_SKEW_MS 10000 /* Of a client that asks for the present. */

struct object_search {
	struct past_search search;
	struct past_objects q;
	int64_t time_ms; /* While the revision is 0. */
	struct store_range_result result;
	size_t bytes;
};

static struct err *parse_moment(struct object_search *o, const char *text)
{
	int64_t now_ms = loop_wall_ms(o->search.r->loop);
	struct moment m;

	TRY(human_moment_parse(text, now_ms, MOMENT_UTC, &m));
	o->result.revision = m.revision;
	o->time_ms = m.time_ms;
	return o->time_ms > now_ms + CLOCK_SKEW_MS
		       ? err_new(ERR_BAD_REQUEST, "%.64s is in the future", text)
		       : NULL;
}

static bool take_object(void *data, struct store_kv *kv)
{
	struct object_search *o = data;

	/* Without history, this is its present value. */
	if (!object_key_has_history(store_kv_key(kv)) ||
	    !continue_token_may_name(o->q.selector, store_kv_key(kv))) {
		store_kv_unref(kv);
		return true;
	}
	ARENA_GROW_BY_COUNT(&o->search.arena, o->result.kvs, o->result.kv_count);
	o->result.kvs[o->result.kv_count++] = kv;
	o->result.more = o->bytes >= PAGE_BYTES;
	o->bytes += kv->key_len + kv->value_len;
	return !o->result.more;
}

static struct err *find_objects(struct past_search *s, struct timeline *t)
{
	struct object_search *o = container_of(s, struct object_search, search);
	struct timeline_keys keys = search_keys(&s->arena, o->q.key);
	struct err *e = NULL;

	TRY(search_focus_on_key(t, keys.low));
	if (o->result.revision == 0)
		e = timeline_revision_at(t, keys, o->time_ms, &o->result.revision);
	if (e == NULL && o->result.revision < s->start)
		return search_refuse_earlier(s);
	if (o->q.start != NULL)
		keys.low = BYTES_STR(o->q.start);
	if (e == NULL)
		e = timeline_range(t, keys, o->result.revision, take_object, o);
	if (e == NULL || e->code != ERR_COMPACTED)
		return e;
	err_free(e);
	return err_new(ERR_COMPACTED, "the history of this master begins at %s",
		       search_span_text(&s->arena, t));
}

static void forget_objects(struct past_search *s)
{
	struct object_search *o = container_of(s, struct object_search, search);

	for (size_t i = 0; i < o->result.kv_count; i++)
		store_kv_unref(o->result.kvs[i]);
	o->result = (struct store_range_result){ .revision = o->result.revision };
	o->bytes = 0;
}

static void on_found(struct past_search *s, struct err *e)
{
	struct object_search *o = container_of(s, struct object_search, search);

	if (s->r->x != NULL)
		o->q.done(s->r, e, &o->result);
	else
		err_free(e);
	forget_objects(s);
	search_end(s);
}

void past_read_objects(struct api_request *r, const struct past_objects *q)
{
	struct object_search *o = ARENA_NEW(r->a, struct object_search);
	struct err *e = object_key_check_history(q->key, r->at.resource);

	o->search = (struct past_search){ .r = r,
					  .work = find_objects,
					  .done = on_found,
					  .reset = forget_objects,
					  .is_authorized = true };
	o->q = (struct past_objects){ .key = arena_strdup(r->a, q->key),
				      .start = q->start == NULL ? NULL
								: arena_strdup(r->a, q->start),
				      .selector = q->selector,
				      .done = q->done };
	o->result.revision = q->revision;
	if (e == NULL && q->revision == 0)
		e = parse_moment(o, q->at);
	if (e != NULL)
		q->done(r, e, NULL);
	else
		search_begin(&o->search);
}
