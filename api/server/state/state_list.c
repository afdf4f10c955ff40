/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tripod.v1.State/List and ListAt. The response is one message, so a page ends at `limit`
 * objects or at PAGE_BYTES, whichever comes first. The continue token is that of the REST API and
 * keeps the revision of the first page.
 */
#include "api/machinery/selector.h"
#include "api/server/auth/past_rights.h"
#include "api/server/history/past.h"
#include "api/server/request_wait.h"
#include "api/server/request_work.h"
#include "api/server/verbs/continue_token.h"
#include "api/server/verbs/list_slice.h"
#include "api/server/verbs/pod_index.h"
#include "api/server/state/state_call.h"

#define PAGE_BYTES      (1024 * 1024)
#define PAGE_OBJECTS    5000
#define CONVERT_OBJECTS 200 /* At once, by the webhook of a custom resource. */

struct state_page {
	struct state_call *c;
	struct selector *selector; /* NULL: all objects. */
	struct store_read read;
	int64_t limit;
	int64_t exact;     /* Read at this revision; 0 = the current one. */
	const char *start; /* First key, from a token; NULL = the whole collection. */
	/* References from `at` on. */
	struct store_kv **kvs;
	size_t kv_count, at;
	const char *next; /* The key after `kvs`, if they are a part of the past; else NULL. */
	size_t readable;  /* Those before it need no conversion any more. */
	int64_t revision;
	Tripod__V1__ListResponse reply;
	size_t bytes; /* Of the objects in it. */
	struct request_timer next_slice;
};

static bool is_full(const struct state_page *p)
{
	return (p->limit > 0 && (int64_t)p->reply.n_object == p->limit) ||
	       p->reply.n_object == PAGE_OBJECTS || p->bytes >= PAGE_BYTES;
}

static struct err *add_object(struct state_page *p, const struct store_kv *kv)
{
	struct arena *a = p->c->r.a;
	Tripod__V1__Object *object = arena_alloc(a, sizeof(*object));

	TRY(state_object(p->c, a, kv, object));
	p->reply.object[p->reply.n_object++] = object;
	p->bytes += protobuf_c_message_get_packed_size(&object->base);
	return NULL;
}

/* Filters until the slice or the page is full. */
static struct err *fill_page(struct state_page *p)
{
	struct api_request *r = &p->c->r;
	size_t left = LIST_SLICE_BYTES;
	struct arena scratch;
	struct err *e = NULL;

	arena_init(&scratch, 0);
	for (; p->at < p->readable && !is_full(p) && left > 0 && e == NULL; p->at++) {
		struct store_kv *kv = p->kvs[p->at];
		bool matches = false;

		list_slice_charge(&left, kv, 1);
		e = selector_test_stored(p->selector, r->schema, r->kind, store_kv_key(kv),
					 store_kv_value(kv), &scratch, &matches);
		if (matches)
			e = add_object(p, kv);
		store_kv_unref(kv);
		arena_reset(&scratch);
	}
	arena_deinit(&scratch);
	return e;
}

static void continue_page(struct state_call *c);

/* True: continue_page follows. */
static bool convert_objects(struct state_page *p)
{
	size_t count = p->kv_count - p->at;

	if (p->at < p->readable)
		return false;
	if (!state_call_has_converter(p->c)) {
		p->readable = p->kv_count;
		return false;
	}
	count = min(count, (size_t)CONVERT_OBJECTS);
	p->readable += count;
	return state_call_convert(p->c, p->kvs + p->at, count, continue_page);
}

static void continue_page(struct state_call *c)
{
	struct state_page *p = c->own;
	struct api_request *r = &c->r;
	struct err *e;

	if (convert_objects(p))
		return;
	e = fill_page(p);
	if (e != NULL) {
		state_call_fail(p->c, e);
		return;
	}
	if (p->at < p->kv_count && !is_full(p)) {
		loop_timer_start(&p->next_slice.plain, 0);
		return;
	}
	while (p->at < p->kv_count &&
	       !continue_token_may_name(p->selector, store_kv_key(p->kvs[p->at])))
		store_kv_unref(p->kvs[p->at++]);
	if (p->at < p->kv_count)
		p->next = arena_text(r->a, store_kv_key(p->kvs[p->at]));
	if (p->next != NULL)
		p->reply.continue_token = (char *)continue_token_make(
			r->a, p->revision, BYTES_STR(p->next), request_prefix(r));
	grpc_reply(p->c->call, &p->reply.base);
}

static void on_next_slice(struct request_timer *timer)
{
	continue_page(container_of(timer, struct state_page, next_slice)->c);
}

/* The call has ended. */
static void drop_objects(struct state_call *c)
{
	struct state_page *p = c->own;

	loop_timer_stop(&p->next_slice.plain);
	for (; p->at < p->kv_count; p->at++)
		store_kv_unref(p->kvs[p->at]);
}

/* Takes the references; the array is in the arena. */
static void begin_page(struct state_page *p, struct store_kv **kvs, size_t count, int64_t revision)
{
	struct arena *a = p->c->r.a;
	struct err *e = p->exact > 0 && count > 0 && p->c->query.at == NULL
				? rights_check_revision(&p->c->r, p->exact)
				: NULL;

	p->kvs = kvs;
	p->kv_count = count;
	if (e != NULL) {
		state_call_fail(p->c, e);
		return;
	}
	p->revision = p->exact != 0 ? p->exact : revision;
	tripod__v1__list_response__init(&p->reply);
	p->reply.resource_version = arena_printf(a, "%lld", (long long)p->revision);
	p->reply.object = arena_alloc(a, (min(count, (size_t)PAGE_OBJECTS) + 1) *
						 sizeof(Tripod__V1__Object *));
	continue_page(p->c);
}

static Tripod__Log__Range make_range(struct state_page *p)
{
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	const char *prefix = request_prefix(&p->c->r);
	char *end = arena_strdup(p->c->r.a, prefix);
	const char *start = p->start != NULL ? p->start : prefix;

	end[strlen(end) - 1]++; /* '/' + 1: sorts after every key with this prefix. */
	range.key = (ProtobufCBinaryData){ .len = strlen(start), .data = (uint8_t *)start };
	range.range_end = (ProtobufCBinaryData){ .len = strlen(end), .data = (uint8_t *)end };
	range.revision = p->exact;
	range.serializable = true;
	/* One object more than fits shows whether another page follows. */
	if (p->selector == NULL)
		range.limit = (p->limit > 0 ? min(p->limit, PAGE_OBJECTS) : PAGE_OBJECTS) + 1;
	return range;
}

static struct store_kv **copy_references(struct arena *a, const struct store_range_result *result)
{
	struct store_kv **kvs = arena_alloc(a, (result->kv_count + 1) * sizeof(struct store_kv *));

	for (size_t i = 0; i < result->kv_count; i++)
		kvs[i] = store_kv_ref(result->kvs[i]);
	return kvs;
}

static void on_old_revision(struct store_read *read, const struct store_range_result *result)
{
	struct state_page *p = container_of(read, struct state_page, read);
	struct state_call *c = p->c;
	REQUEST_WORK(&c->r);

	if (c->call != NULL) {
		if (result->err == NULL)
			begin_page(p, copy_references(c->r.a, result), result->kv_count,
				   result->revision);
		else if (result->err->code == ERR_COMPACTED)
			state_call_fail(
				c, err_new(ERR_COMPACTED,
					   "the continue token is too old: start the list again"));
		else
			state_call_fail(c, api_read_error(&c->r, result->err));
	}
	request_unref(&c->r);
}

static void on_past_page(struct api_request *r, struct err *e,
			 const struct store_range_result *result)
{
	struct state_page *p = container_of(r, struct state_call, r)->own;
	struct store_range_result page;

	if (e != NULL) {
		state_call_fail(p->c, e);
		return;
	}
	page = *result;
	if (page.more)
		p->next = arena_text(r->a, store_kv_key(page.kvs[--page.kv_count]));
	begin_page(p, copy_references(r->a, &page), page.kv_count, page.revision);
}

static void read_page(struct state_call *c)
{
	struct store *store = api_store(c->r.server);
	struct state_page *p = c->own;
	struct store_range_result result = { 0 };
	Tripod__Log__Range range = make_range(p);

	if (!pod_index_read_at(&c->r, p->selector, &range, c->r.a, &result)) {
		request_ref(&c->r);
		p->read = (struct store_read){ .range = range,
					       .loop = c->r.loop,
					       .done = on_old_revision };
		store_read_submit(store, &p->read);
		return;
	}
	if (result.err != NULL) {
		state_call_fail(c, api_read_error(&c->r, result.err));
		return;
	}
	begin_page(p, result.kvs, result.kv_count, result.revision);
}

static struct err *read_request(struct state_page *p, const Tripod__V1__ListRequest *q)
{
	struct api_request *r = &p->c->r;

	if (q->limit < 0)
		return err_new(ERR_BAD_REQUEST, "limit must not be negative");
	p->limit = q->limit;
	TRY(selector_parse(r->a, r->schema, r->kind, q->label_selector, q->field_selector, r->at.ns,
			   &p->selector));
	if (q->continue_token[0] != '\0')
		TRY(continue_token_read(r->a, q->continue_token, request_prefix(r), &p->exact,
					&p->start));
	return NULL;
}

static void start_list(struct state_call *c)
{
	const Tripod__V1__ListRequest *q = (const Tripod__V1__ListRequest *)c->query.message;
	struct state_page *p = ARENA_NEW(c->r.a, struct state_page);
	struct err *e;

	p->c = c;
	request_timer_init(&p->next_slice, &c->r, on_next_slice);
	c->own = p;
	c->cleanup = drop_objects;
	e = read_request(p, q);
	if (e != NULL)
		state_call_fail(c, e);
	else if (c->query.at != NULL)
		past_read_objects(&c->r, &(struct past_objects){ .at = c->query.at,
								 .revision = p->exact,
								 .key = request_prefix(&c->r),
								 .start = p->start,
								 .selector = p->selector,
								 .done = on_past_page });
	else if (p->exact != 0)
		state_call_wait(c, arena_printf(c->r.a, "%lld", (long long)p->exact), read_page);
	else
		state_call_wait(c, q->resource_version, read_page);
}

void state_list(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Tripod__V1__ListRequest *q = (const Tripod__V1__ListRequest *)message;

	state_call_begin(call, &(struct state_query){ "list", message, q->name, q->resource_version,
						      q->encoding, start_list, q->label_selector,
						      q->field_selector, NULL, q->read_mask });
}

void state_list_at(struct grpc_call *call, const ProtobufCMessage *message)
{
	static const Tripod__V1__ListRequest none = TRIPOD__V1__LIST_REQUEST__INIT;
	const Tripod__V1__ListAtRequest *past = (const Tripod__V1__ListAtRequest *)message;
	const Tripod__V1__ListRequest *q = past->list != NULL ? past->list : &none;

	state_call_begin(call,
			 &(struct state_query){ "list", &q->base, q->name, q->resource_version,
						q->encoding, start_list, q->label_selector,
						q->field_selector, past->at, q->read_mask });
}
