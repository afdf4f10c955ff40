/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: DELETE of a collection. Deletes the matching objects one by one like single DELETEs;
 * objects that have disappeared meanwhile are skipped. Responds with the list of deleted objects,
 * as Kubernetes does; with `limit`, the list is a page with a continue token.
 *
 *   barrier -> read from memory -> convert -> choose, in slices -> delete one by one -> respond
 */
#include "api/machinery/custom/custom.h"
#include "api/machinery/selector.h"
#include "api/server/flow.h"
#include "api/server/request_wait.h"
#include "api/server/verbs/continue_token.h"
#include "api/server/verbs/list_slice.h"
#include "api/server/options.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/conversion.h"
#include "api/server/webhook/webhook.h"

struct collection {
	struct api_request *r;
	const char *ns;    /* Of the request; "" = all namespaces. */
	const char *start; /* First key to delete. */
	struct selector *selector;
	/*
	 * The objects as they were read, or converted to the request's version. From the front: the
	 * `deleted` ones, a gap, the chosen ones from `at` to `count`, a gap, those from `seen` on.
	 */
	struct store_kv **kvs;
	size_t deleted, at, count, seen, kv_count;
	struct list_page page; /* The response. */
	struct conversion conversion;
	/* Revision of the definition that was used for conversion; 0: not converted. */
	int64_t definition;
	struct request_barrier barrier;
	struct request_timer next_slice;
	struct backlog_item step;
	/* r->a while one object is deleted. It holds the write, whose callbacks must return first. */
	struct arena item_arena;
	struct request_later item_end;
};

static void delete_next(struct collection *c);

static struct err *prepare_item(struct api_request *r, bool *ret_done)
{
	bool gone;

	if (r->old.type == VALUE_NULL) {
		*ret_done = true;
		return NULL;
	}
	return api_prepare_delete(r, ret_done, &gone);
}

static void run_next_item(struct backlog_item *step)
{
	delete_next(container_of(step, struct collection, step));
}

static void on_item_end(struct request_later *later)
{
	struct collection *c = container_of(later, struct collection, item_end);
	struct api_request *r = c->r;

	webhooks_forget(r);
	r->versions = NULL;
	r->object = r->old = value_null();
	commit_init(&r->commit);
	r->a = &r->arena;
	arena_deinit(&c->item_arena);
	flow_run(r, &c->step, run_next_item);
}

static void record_deleted(struct api_request *r, int64_t revision)
{
	struct collection *c = r->stream;
	struct store_kv *kv = c->kvs[c->at++];

	if (r->old.type != VALUE_NULL)
		c->kvs[c->deleted++] = kv;
	else
		store_kv_unref(kv);
	request_later(r, &c->item_end, on_item_end);
}

static void end_collection(struct collection *c)
{
	if (c->r->stream == c) /* Otherwise it may be the response, which is still being sent. */
		c->r->stream = NULL;
	for (size_t i = 0; i < c->deleted; i++)
		store_kv_unref(c->kvs[i]);
	for (size_t i = c->at; i < c->count; i++)
		store_kv_unref(c->kvs[i]);
	for (size_t i = c->seen; i < c->kv_count; i++)
		store_kv_unref(c->kvs[i]);
	request_unref(c->r);
}

/* The error was the response, so delete_next ends the request. */
static void on_item_failed(struct api_request *r)
{
	struct collection *c = r->stream;

	request_later(r, &c->item_end, on_item_end);
}

static void respond_list_of_deleted(struct collection *c)
{
	struct api_request *r = c->r;

	r->stream = NULL;
	r->at.name = "";
	r->at.ns = c->ns;
	c->page.kvs = c->kvs;
	c->page.count = c->deleted;
	c->deleted = 0; /* list_respond takes the references. */
	list_respond(r, &c->page);
	end_collection(c);
}

/* Namespace and name are the last parts of the key. */
static void set_object_name(struct collection *c, const struct store_kv *kv)
{
	struct api_request *r = c->r;
	struct bytes key = store_kv_key(kv);
	char *text = arena_text(r->a, key);
	char *slash = strrchr(text, '/');

	r->at.name = slash + 1;
	*slash = '\0';
	r->at.ns = c->ns[0] == '\0' && (r->kind->flags & KIND_NAMESPACED) != 0
			   ? strrchr(text, '/') + 1
			   : c->ns;
}

static void delete_next(struct collection *c)
{
	static const struct write write = { .prepare = prepare_item,
					    .respond = record_deleted,
					    .retry_conflict = true,
					    .failed = on_item_failed };
	struct api_request *r = c->r;
	struct store_kv *kv;

	if (r->x == NULL || r->answered) {
		end_collection(c);
		return;
	}
	if (c->at == c->count) {
		respond_list_of_deleted(c);
		return;
	}
	kv = c->kvs[c->at];
	set_object_name(c, kv);
	arena_init(&c->item_arena, 0);
	r->a = &c->item_arena;
	write_begin_converted(r, &write, request_key(r, r->at.name),
			      c->definition != 0 ? store_kv_ref(kv) : NULL, c->definition);
}

static bool is_full(const struct collection *c)
{
	return c->r->options.limit > 0 && c->count == (size_t)c->r->options.limit;
}

/* Chooses the matching objects, up to the limit. */
static void choose_objects(struct collection *c)
{
	struct api_request *r = c->r;
	size_t left = flow_slice_bytes(c->r, LIST_SLICE_BYTES);
	scoped_arena scratch = { 0 };

	for (; c->seen < c->kv_count && !is_full(c) && left > 0; c->seen++) {
		struct store_kv *kv = c->kvs[c->seen];
		bool matches = false;
		struct err *e =
			selector_test_stored(c->selector, r->schema, r->kind, store_kv_key(kv),
					     store_kv_value(kv), &scratch, &matches);

		if (e != NULL) {
			respond_error(r, e);
			end_collection(c);
			return;
		}
		arena_reset(&scratch);
		list_slice_charge(&left, kv, 1);
		if (matches)
			c->kvs[c->count++] = kv;
		else
			store_kv_unref(kv);
	}
	if (c->seen < c->kv_count && !is_full(c)) {
		loop_timer_start(&c->next_slice.plain, 0);
		return;
	}
	if (c->seen < c->kv_count) {
		c->page.next = continue_token_make(
			r->a, c->page.revision, store_kv_key(c->kvs[c->seen]), request_prefix(r));
		if (c->selector == NULL)
			c->page.remaining = (int64_t)(c->kv_count - c->seen);
	}
	r->stream = c;
	delete_next(c);
}

static void run_slice(struct backlog_item *step)
{
	struct collection *c = container_of(step, struct collection, step);

	if (c->r->x != NULL)
		choose_objects(c);
	else
		end_collection(c);
}

static void on_next_slice(struct request_timer *timer)
{
	struct collection *c = container_of(timer, struct collection, next_slice);

	flow_run(c->r, &c->step, run_slice);
}

static void on_converted(struct conversion *conversion, struct err *e)
{
	struct collection *c = container_of(conversion, struct collection, conversion);

	if (e == NULL) {
		flow_run(c->r, &c->step, run_slice);
		return;
	}
	respond_error(c->r, e);
	end_collection(c);
}

/* Converts all at once: one webhook call each would take too long. */
static bool convert_all(struct collection *c)
{
	struct api_request *r = c->r;
	bool due = false;

	for (size_t i = 0; i < c->kv_count && !due; i++)
		due = conversion_is_due(r, c->kvs[i]);
	if (!due)
		return false;
	c->definition = r->custom->revision;
	c->conversion = (struct conversion){ .r = r,
					     .api_version = r->custom->api_version,
					     .kvs = c->kvs,
					     .count = c->kv_count,
					     .done = on_converted };
	conversion_begin(&c->conversion);
	return true;
}

/* Reads the collection from memory, after a barrier. */
static void read_collection(struct collection *c)
{
	struct api_request *r = c->r;
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };
	const char *prefix = request_prefix(r);
	char *end = arena_strdup(r->a, prefix);

	end[strlen(end) - 1]++;
	range.key = (ProtobufCBinaryData){ .len = strlen(c->start), .data = (uint8_t *)c->start };
	range.range_end = (ProtobufCBinaryData){ .len = strlen(end), .data = (uint8_t *)end };
	range.serializable = true;
	store_range_now(api_store(r->server), &range, r->a, &result);
	c->page.revision = result.revision;
	c->page.remaining = -1;
	c->kvs = result.kvs;
	c->kv_count = result.kv_count;
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct collection *c = container_of(b, struct collection, barrier);
	struct api_request *r = c->r;

	if (e != NULL) {
		respond_error(r, api_read_error(r, e));
		request_unref(r);
		return;
	}
	read_collection(c);
	if (!convert_all(c))
		flow_run(r, &c->step, run_slice);
}

void verb_delete_collection(struct api_request *r)
{
	struct collection *c = ARENA_NEW(r->a, struct collection);
	const struct request_options *o = &r->options;
	struct err *e = options_read_delete_body(r);
	int64_t unused;

	c->r = r;
	c->ns = r->at.ns;
	c->start = request_prefix(r);
	request_timer_init(&c->next_slice, r, on_next_slice);
	if (e == NULL)
		e = selector_parse(r->a, r->schema, r->kind, o->label_selector, o->field_selector,
				   r->at.ns, &c->selector);
	if (e == NULL)
		e = api_list_revision(r->a, o->resource_version, &unused);
	if (e == NULL && o->continue_token[0] != '\0')
		e = continue_token_read(r->a, o->continue_token, c->start, &unused, &c->start);
	if (e != NULL) {
		respond_error(r, e);
		return;
	}
	request_ref(r);
	request_await_revision(r, &c->barrier, 0, on_barrier);
}
