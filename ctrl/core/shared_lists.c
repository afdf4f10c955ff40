/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one LIST for many readers.
 *
 *   first read -> LIST of the collection -> objects by name -> an answer for each read
 *                                                           -> freed after KEPT_MS
 *
 * Failure modes: an error answers all reads that wait, and the next read lists again. A list in
 * JSON is not split; reads of the next KEPT_MS are then calls of their own.
 */
#include "ctrl/core/shared_lists.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire.h"
#include "proto/out/k8s_numbers.h"

#define KEPT_MS 5000 /* A third of the autoscalers' period; agents measure every 10 s. */

struct shared_list {
	struct shared_lists *owner;
	struct client_call call;
	struct arena arena; /* The target, the answer and the values of the map. */
	const char *key;
	struct map objects; /* Name -> struct bytes: the whole field of the list. */
	const char *api_version, *kind;
	bool listed, whole; /* whole: the answer was not split. */
	uint64_t end_ms;    /* When it is freed; after `listed`. */
	struct list waiting;
	struct clock_timer timer;
};

static void free_list(struct shared_list *l)
{
	clock_timer_stop(&l->timer);
	map_remove(&l->owner->lists, BYTES_STR(l->key));
	map_deinit(&l->objects);
	arena_deinit(&l->arena);
	free(l);
}

/* ---- answers ---- */

static void split_list(struct shared_list *l, struct bytes body)
{
	struct codec_envelope envelope;
	struct wire_field f;
	struct wire w;
	struct err *e;

	l->whole = !codec_is_envelope(body);
	if (l->whole)
		return;
	body = BYTES(arena_dup(&l->arena, body.data, body.len), body.len);
	e = codec_envelope_open(body, &envelope);
	if (e != NULL) {
		err_free(e);
		l->whole = true;
		return;
	}
	l->api_version = arena_text(&l->arena, envelope.api_version);
	l->kind = arena_text(&l->arena, envelope.kind);
	w = wire_open(envelope.raw);
	for (const uint8_t *begin = w.p; wire_next(&w, &f); begin = w.p) {
		struct bytes *field;

		if (f.number != NUMBER_OF_ITEMS || f.type != WIRE_BYTES)
			continue;
		field = arena_alloc(&l->arena, sizeof(*field));
		*field = BYTES(begin, (size_t)(w.p - begin));
		map_set(&l->objects,
			wire_payload(wire_payload(f.payload, NUMBER_OF_METADATA),
				     NUMBER_OF(ObjectMeta, name)),
			field);
	}
}

static void answer_read(const struct shared_list *l, const struct shared_read *r)
{
	scoped_buf raw = { 0 }, body = { 0 };

	for (size_t i = 0; i < r->count; i++) {
		const struct bytes *field = map_get(&l->objects, BYTES_STR(r->names[i]));

		if (field != NULL)
			buf_add(&raw, field->data, field->len);
	}
	codec_envelope_write(l->api_version, l->kind, BYTES(raw.data, raw.len), &body);
	r->call->done(r->call, &(struct client_answer){ .status = 200,
							.reason = "",
							.body = BYTES(body.data, body.len) });
}

static void on_timer(struct clock_timer *timer)
{
	struct shared_list *l = container_of(timer, struct shared_list, timer);
	uint64_t now = clock_now_ms(timer->clock);
	struct list ready, *at;

	/* `done` may read again: that waits for the next call of this function. */
	list_init(&ready);
	list_splice_back(&ready, &l->waiting);
	while ((at = list_pop_front(&ready)) != NULL) {
		struct shared_read *r = container_of(at, struct shared_read, link);

		if (l->whole)
			client_call(l->owner->client, r->call);
		else
			answer_read(l, r);
	}
	if (!list_empty(&l->waiting))
		clock_timer_start(&l->timer, 0);
	else if (now < l->end_ms)
		clock_timer_start(&l->timer, l->end_ms - now);
	else
		free_list(l);
}

static void on_listed(struct client_call *call, const struct client_answer *answer)
{
	struct shared_list *l = container_of(call, struct shared_list, call);
	struct list failed, *at;

	if (answer->err == NULL) {
		l->listed = true;
		l->end_ms = clock_now_ms(l->owner->clock) + KEPT_MS;
		split_list(l, answer->body);
		clock_timer_start(&l->timer, 0);
		return;
	}
	list_init(&failed);
	list_splice_back(&failed, &l->waiting);
	free_list(l);
	while ((at = list_pop_front(&failed)) != NULL) {
		struct shared_read *r = container_of(at, struct shared_read, link);

		r->call->done(r->call, answer);
	}
}

/* ---- reads ---- */

static struct shared_list *begin_list(struct shared_lists *s, const struct client_target *t,
				      const char *key)
{
	struct shared_list *l = NEW(struct shared_list);
	struct arena *a = &l->arena;

	l->owner = s;
	arena_init(a, 0);
	list_init(&l->waiting);
	clock_timer_init(&l->timer, s->clock, on_timer);
	l->key = arena_strdup(a, key);
	map_set(&s->lists, BYTES_STR(l->key), l);
	l->call = (struct client_call){ .verb = "list",
					.target = { .group = arena_strdup(a, t->group),
						    .version = arena_strdup(a, t->version),
						    .resource = arena_strdup(a, t->resource),
						    .ns = arena_strdup(a, t->ns),
						    .name = "",
						    .subresource = "" },
					.done = on_listed };
	client_call(s->client, &l->call);
	return l;
}

void shared_lists_read(struct shared_lists *s, struct shared_read *r)
{
	const struct client_target *t = &r->call->target;
	scoped_free char *key = mem_printf("%s/%s/%s/%s", t->group, t->version, t->resource, t->ns);
	struct shared_list *l = map_get(&s->lists, BYTES_STR(key));

	if (l == NULL)
		l = begin_list(s, t, key);
	list_push_back(&l->waiting, &r->link);
	if (l->listed)
		clock_timer_start(&l->timer, 0);
}

void shared_lists_deinit(struct shared_lists *s)
{
	MAP_FOR(struct shared_list, l, &s->lists) {
		ASSERT(list_empty(&l->waiting));
		free_list(l);
	}
	map_deinit(&s->lists);
}
