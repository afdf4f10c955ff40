/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: list and watch of a key prefix on one loop.
 *
 * The list is read from this member's memory, and the watch begins after its revision, so every
 * change is seen once. When the store ends the watch (compacted, no leader), the last state stays
 * in use until the next list succeeds.
 */
#include "api/server/prefix_watch.h"

#define RETRY_MS   200
#define EVENTS_MAX 64

static void list_and_watch(struct prefix_watch *w);

static void on_ready(struct store_watch *sw)
{
	struct prefix_watch *w = store_watch_data(sw);
	struct store_event events[EVENTS_MAX];
	bool fragment, any = false;
	int64_t revision;
	size_t n;

	while ((n = store_watch_next(sw, events, EVENTS_MAX, &fragment, &revision)) > 0) {
		for (size_t i = 0; w->ops->put != NULL && i < n; i++) {
			if (events[i].deleted)
				w->ops->remove(w->data, store_kv_key(events[i].kv));
			else
				w->ops->put(w->data, store_kv_key(events[i].kv),
					    store_kv_value(events[i].kv));
		}
		any = true;
	}
	w->revision = store_watch_progress(sw);
	if (any)
		w->ops->changed(w->data);
}

static void on_cancel(struct store_watch *sw, const struct err *e, int64_t compact_revision)
{
	struct prefix_watch *w = store_watch_data(sw);

	w->watch = NULL;
	store_watch_close(sw); /* The owner must close the watch even after it has ended. */
	/* The End of an idle period cancels watches just as a restarted master becomes ready. */
	if (e->code != ERR_CLOSED)
		loop_timer_start(&w->retry, e->code == ERR_COMPACTED ? 0 : RETRY_MS);
}

static void on_retry(struct loop_timer *timer)
{
	list_and_watch(container_of(timer, struct prefix_watch, retry));
}

/* The first key after all keys with the prefix. */
static char *prefix_end(struct arena *a, const char *prefix)
{
	char *end = arena_strdup(a, prefix);

	end[strlen(end) - 1]++;
	return end;
}

static void list_and_watch(struct prefix_watch *w)
{
	static const struct store_watch_ops ops = { .on_ready = on_ready, .on_cancel = on_cancel };
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };
	struct store_watch_config config = { .loop = w->loop, .ops = &ops, .data = w };
	scoped_arena a = { 0 };
	char *end;

	end = prefix_end(&a, w->prefix);
	range.key = (ProtobufCBinaryData){ strlen(w->prefix), (uint8_t *)w->prefix };
	range.range_end = (ProtobufCBinaryData){ strlen(end), (uint8_t *)end };
	store_range_now(w->store, &range, &a, &result);
	if (result.err != NULL) {
		loop_timer_start(&w->retry, RETRY_MS);
		return;
	}
	if (w->ops->clear != NULL)
		w->ops->clear(w->data, BYTES_STR(w->prefix));
	for (size_t i = 0; i < result.kv_count; i++) {
		if (w->ops->put != NULL)
			w->ops->put(w->data, store_kv_key(result.kvs[i]),
				    store_kv_value(result.kvs[i]));
		store_kv_unref(result.kvs[i]);
	}
	w->revision = result.revision;
	w->ops->changed(w->data);
	config.key = BYTES_STR(w->prefix);
	config.range_end = BYTES_STR(end);
	config.only = w->only;
	config.start_revision = result.revision + 1;
	w->watch = store_watch_open(w->store, &config);
}

void prefix_watch_start(struct prefix_watch *w, struct store *store, struct loop *loop,
			const char *prefix, struct store_watch_value only,
			const struct prefix_watch_ops *ops, void *data)
{
	*w = (struct prefix_watch){ .store = store,
				    .loop = loop,
				    .prefix = prefix,
				    .only = only,
				    .ops = ops,
				    .data = data };
	loop_timer_init(&w->retry, loop, on_retry);
	list_and_watch(w);
}

int64_t prefix_watch_update(struct prefix_watch *w)
{
	if (w->watch == NULL)
		return 0;
	on_ready(w->watch);
	return store_watch_progress(w->watch);
}

void prefix_watch_stop(struct prefix_watch *w)
{
	if (w->loop == NULL)
		return;
	loop_timer_stop(&w->retry);
	if (w->watch != NULL)
		store_watch_close(w->watch);
	w->watch = NULL;
}
