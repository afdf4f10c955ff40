/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: LIST.
 *
 * Takes references to the immutable key-values of the range and selects those of the page;
 * list_stream.c sends them. With `limit`, a continue token contains the first key of the next page and
 * the revision that all pages share (API concepts, "Retrieving large results sets in chunks").
 *
 *   RANGE (memory, behind a barrier if needed, or history) -> PAGE (filter up to limit)
 *                                           |^ -> STREAM (on_writable) -> end
 *       objects in another version: CONVERT <-''
 */

#include "api/machinery/custom/custom.h"
#include "api/server/auth/past_rights.h"
#include "api/server/request_work.h"
#include "api/server/verbs/continue_token.h"
#include "api/server/verbs/list_impl.h"
#include "api/server/verbs/list_slice.h"
#include "api/server/verbs/pod_index.h"
#include "api/server/verbs/prefix_state.h"
#include "api/server/verbs/verbs.h"

#define YAML_FACTOR   4 /* YAML is slower than the other encodings by this factor. */
#define SCRATCH_BYTES ((size_t)32 * 1024) /* Enough for the trees of most objects. */

void list_run_free(struct list_run *l)
{
	for (size_t i = 0; i < l->kept; i++) {
		/* Atomic operations would wait for their cache misses one by one. */
		__builtin_prefetch(l->kvs[min(i + 16, l->kept - 1)], 1);
		store_kv_unref(l->kvs[i]);
	}
	for (size_t i = l->seen; i < l->kv_count; i++)
		store_kv_unref(l->kvs[i]);
	buf_deinit(&l->out);
	buf_deinit(&l->packed);
	buf_deinit(&l->yaml_tail);
	loop_timer_stop(&l->next_slice.plain);
	backlog_cancel(&l->step);
	gzip_free(l->gzip);
	free(l->memo);
	arena_deinit(&l->scratch);
	request_unref(l->r);
}

void list_run_fail(struct list_run *l, struct err *e)
{
	respond_error(l->r, e);
	list_run_free(l);
}

/* ---- slices ---- */

static void respond_page(struct list_run *l);

void list_run_charge(struct list_run *l, const struct store_kv *kv)
{
	list_slice_charge(&l->slice_left, kv, l->r->out == MEDIA_YAML ? YAML_FACTOR : 1);
}

static void run_slice(struct backlog_item *step)
{
	struct list_run *l = container_of(step, struct list_run, step);

	if (l->r->stream == l)
		l->send_slice(l->r);
	else
		respond_page(l);
}

static void on_next_slice(struct request_timer *timer)
{
	struct list_run *l = container_of(timer, struct list_run, next_slice);

	flow_run(l->r, &l->step, run_slice);
}

void list_run_resume(struct api_request *r)
{
	struct list_run *l = r->stream;

	flow_run(r, &l->step, run_slice);
}

/* A timer that is started by a timer callback fires after the next poll. */
void list_run_continue(struct list_run *l)
{
	loop_timer_start(&l->next_slice.plain, 0);
}

/* ---- the page ---- */

/* The object is kept in its storage encoding, which needs much less memory than a tree. */
static struct store_kv *derive_item(struct list_run *l, const struct store_kv *kv)
{
	struct api_request *r = l->r;
	struct arena *keep = r->a;
	char api_version[API_VERSION_MAX];
	scoped_buf encoded = { 0 };
	struct value v;
	bool exists;

	r->a = &l->scratch;
	exists = l->source.derive(r, kv, &v);
	r->a = keep;
	if (!exists)
		return NULL;
	codec_storage_write(r->type, type_api_version(r->type, api_version), &v, &encoded);
	return store_kv_new(BYTES(NULL, 0), buf_bytes(&encoded));
}

/* Keeps the item of the list for this object, if it is selected. Takes the reference on success. */
static struct err *select_item(struct list_run *l, struct store_kv *kv)
{
	bool derived = l->source.derive != NULL;
	const struct schema *schema = derived ? l->source.type.schema : l->r->schema;
	const struct schema_kind *kind = derived ? type_kind(l->source.type) : l->r->kind;
	struct store_kv *item = NULL;
	bool matches = false;

	if (l->selector == NULL && !derived) {
		l->kvs[l->kept++] = kv;
		return NULL;
	}
	list_run_charge(l, kv);
	TRY(selector_test_stored(l->selector, schema, kind, store_kv_key(kv), store_kv_value(kv),
				 &l->scratch, &matches));
	if (matches)
		item = derived ? derive_item(l, kv) : store_kv_ref(kv);
	arena_reset(&l->scratch);
	store_kv_unref(kv);
	if (item != NULL)
		l->kvs[l->kept++] = item;
	return NULL;
}

static void on_converted(struct conversion *c, struct err *e)
{
	struct list_run *l = container_of(c, struct list_run, conversion);

	if (e != NULL)
		list_run_fail(l, e);
	else
		respond_page(l);
}

/* Converts the next objects that the page may contain. False: there is nothing to convert. */
static bool start_conversion(struct list_run *l)
{
	struct api_request *r = l->r;
	size_t left = l->kv_count - l->seen,
	       wanted = r->options.limit > 0 ? (size_t)r->options.limit - l->kept : left;
	bool due = false;

	if (l->seen < l->readable)
		return false;
	l->conversion = (struct conversion){ .r = r,
					     .api_version = r->custom->api_version,
					     .kvs = l->kvs + l->seen,
					     .count = min(left, wanted),
					     .done = on_converted };
	l->readable = l->seen + l->conversion.count;
	for (size_t i = l->seen; i < l->readable && !due; i++)
		due = conversion_is_due(r, l->kvs[i]);
	if (due)
		conversion_begin(&l->conversion);
	return due;
}

/* Filters up to the limit and creates the continue token. False: the list has failed, or
 * respond_page() will be called again, in the next iteration or after a conversion. */
static bool filter_page(struct list_run *l)
{
	int64_t limit = l->r->options.limit;

	l->slice_left = flow_slice_bytes(l->r, LIST_SLICE_BYTES);
	for (; l->seen < l->kv_count && (limit <= 0 || (int64_t)l->kept < limit); l->seen++) {
		struct err *e;

		if (l->slice_left == 0) {
			list_run_continue(l);
			return false;
		}
		if (start_conversion(l))
			return false;
		e = select_item(l, l->kvs[l->seen]);
		if (e != NULL) {
			list_run_fail(l, e);
			return false;
		}
	}
	while (l->seen < l->kv_count &&
	       !continue_token_may_name(l->selector, store_kv_key(l->kvs[l->seen])))
		store_kv_unref(l->kvs[l->seen++]);
	if (l->seen < l->kv_count) {
		l->next = continue_token_make(l->r->a, l->revision, store_kv_key(l->kvs[l->seen]),
					      request_prefix(l->r));
		l->remaining =
			l->selector == NULL ? (int64_t)(l->kv_count - l->seen + l->unread) : -1;
	}
	for (; l->seen < l->kv_count; l->seen++)
		store_kv_unref(l->kvs[l->seen]);
	l->kv_count = l->kept;
	return true;
}

/* ---- the order of flow schemas ---- */

struct precedence {
	int64_t of;
	struct store_kv *kv;
	size_t at;
};

static int compare_precedence(const void *a, const void *b)
{
	const struct precedence *x = a, *y = b;

	if (x->of != y->of)
		return x->of < y->of ? -1 : 1;
	return x->at < y->at ? -1 : 1;
}

/* Tables show flow schemas in matching order (printFlowSchemaList). */
static void sort_flow_schemas(struct list_run *l)
{
	struct precedence *rows;

	if (l->r->shape != SHAPE_TABLE ||
	    !type_eq(l->r->type, type_builtin(K8S_FLOWCONTROL_V1_FLOW_SCHEMA)))
		return;
	rows = arena_zalloc(l->r->a, l->kv_count * sizeof(*rows));
	for (size_t i = 0; i < l->kv_count; i++) {
		struct value v = value_null();

		err_free(decode_stored(l->r, store_kv_value(l->kvs[i]), &v));
		rows[i] = (struct precedence){
			value_integer(value_path(&v, "spec.matchingPrecedence")), l->kvs[i], i
		};
	}
	qsort(rows, l->kv_count, sizeof(*rows), compare_precedence);
	for (size_t i = 0; i < l->kv_count; i++)
		l->kvs[i] = rows[i].kv;
}

static void respond_page(struct list_run *l)
{
	if (l->r->x == NULL) {
		list_run_free(l);
		return;
	}
	if (!filter_page(l))
		return;
	sort_flow_schemas(l);
	list_stream_begin(l);
}

/* ---- reading the range ---- */

static Tripod__Log__Range make_range(struct list_run *l)
{
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	const char *prefix = request_prefix(l->r);
	size_t len = strlen(prefix);
	int64_t limit = l->r->options.limit;
	char *end = arena_strdup(l->r->a, prefix);

	end[len - 1]++; /* '/' + 1: sorts after every key with this prefix. */
	if (l->start == NULL)
		l->start = prefix;
	range.key = (ProtobufCBinaryData){ .len = strlen(l->start), .data = (uint8_t *)l->start };
	range.range_end = (ProtobufCBinaryData){ .len = len, .data = (uint8_t *)end };
	range.revision = l->exact;
	range.serializable = true;
	/* The page, and the key that the next one begins with. */
	if (l->selector == NULL && limit > 0 && limit < INT32_MAX)
		range.limit = limit + 1;
	return range;
}

static void set_range(struct list_run *l, const struct store_range_result *result)
{
	l->kvs = arena_alloc(l->r->a, (result->kv_count + 1) * sizeof(struct store_kv *));
	for (size_t i = 0; i < result->kv_count; i++)
		l->kvs[i] = result->kvs[i];
	l->kv_count = result->kv_count;
	l->unread = (size_t)result->count - result->kv_count;
	l->readable =
		l->r->custom == NULL || l->r->custom->webhook.type == VALUE_NULL ? l->kv_count : 0;
	l->revision = l->exact != 0 ? l->exact : result->revision;
}

static void start_slices(struct list_run *l)
{
	struct err *e =
		l->exact != 0 && l->kv_count > 0 ? rights_check_revision(l->r, l->exact) : NULL;

	if (e != NULL)
		list_run_fail(l, e);
	else
		flow_run(l->r, &l->step, run_slice);
}

static void read_history(struct list_run *l);

static void read_range(struct list_run *l)
{
	struct store_range_result result = { 0 };
	Tripod__Log__Range range = make_range(l);

	if (!pod_index_read_at(l->r, l->selector, &range, l->r->a, &result)) {
		read_history(l);
		return;
	}
	if (result.err != NULL) {
		list_run_fail(l, api_read_error(l->r, result.err));
		return;
	}
	set_range(l, &result);
	l->is_live = l->readable == l->kv_count;
	start_slices(l);
}

/* With an expired continue token the client gets a new one for the rest of the list; revision -1
 * stands for the current one. */
static struct err *too_old_error(struct list_run *l)
{
	struct api_request *r = l->r;

	if (r->options.continue_token[0] == '\0')
		return status_new(ERR_COMPACTED, 410, "Expired", 0,
				  "The resourceVersion for the provided list is too old.");
	return status_set_continue(
		status_new(ERR_COMPACTED, 410, "Expired", 0,
			   "The provided continue parameter is too old to display a consistent "
			   "list result. You can start a new list without the continue parameter, "
			   "or use the continue token in this response to retrieve the remainder "
			   "of the results. Continuing with the provided token results in an "
			   "inconsistent list - objects that were created, modified, or deleted "
			   "between the time the first chunk was returned and now may show up in "
			   "the list."),
		continue_token_make(r->a, -1, BYTES_STR(l->start), request_prefix(r)));
}

static void on_old_revision(struct store_read *read, const struct store_range_result *result)
{
	struct list_run *l = container_of(read, struct list_run, read);
	REQUEST_WORK(l->r);

	if (result->err != NULL) {
		list_run_fail(l, result->err->code == ERR_COMPACTED
					 ? too_old_error(l)
					 : api_read_error(l->r, result->err));
		return;
	}
	set_range(l, result);
	for (size_t i = 0; i < l->kv_count; i++)
		store_kv_ref(l->kvs[i]);
	start_slices(l);
}

static void read_history(struct list_run *l)
{
	l->read = (struct store_read){ .range = make_range(l),
				       .loop = l->r->loop,
				       .done = on_old_revision };
	store_read_submit(api_store(l->r->server), &l->read);
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct list_run *l = container_of(b, struct list_run, barrier);

	if (e != NULL)
		list_run_fail(l, api_read_error(l->r, e));
	else if (l->exact != 0 && l->exact < first_known_revision(api_store(l->r->server)))
		list_run_fail(l, too_old_error(l));
	else
		read_range(l);
}

/* Determines the revision to read and whether memory can be used without waiting. */
static struct err *plan_read(struct list_run *l, bool *ret_now, int64_t *ret_wait)
{
	const struct request_options *o = &l->r->options;
	int64_t revision = 0;

	*ret_now = false;
	*ret_wait = 0;
	TRY(selector_parse(l->r->a, l->r->schema, l->r->kind, o->label_selector, o->field_selector,
			   l->r->at.ns, &l->selector));
	/* "0" means any revision and the whole collection, regardless of the limit
	 * (storage/cacher). */
	if (strcmp(o->resource_version, "0") == 0)
		l->r->options.limit = 0;
	if (o->continue_token[0] != '\0') {
		TRY(continue_token_read(l->r->a, o->continue_token, request_prefix(l->r), &l->exact,
					&l->start));
		if (o->resource_version[0] != '\0' && strcmp(o->resource_version, "0") != 0)
			return err_new(ERR_BAD_REQUEST, "specifying resource version is not "
							"allowed when using continue");
		l->exact = max(l->exact, (int64_t)0);
		*ret_wait = l->exact;
		return NULL;
	}
	TRY(api_list_revision(l->r->a, o->resource_version, &revision));
	if (strcmp(o->resource_version, "0") == 0) {
		*ret_now = true;
		return NULL;
	}
	*ret_wait = revision;
	/* A limit with a resourceVersion reads exactly that revision (API concepts, table of list
	 * semantics). */
	if (strcmp(o->resource_version_match, "Exact") == 0 ||
	    (revision > 0 && o->limit > 0 && o->resource_version_match[0] == '\0'))
		l->exact = revision;
	else if (revision > 0 && revision <= store_revision(api_store(l->r->server)))
		*ret_now = true;
	return NULL;
}

static struct list_run *list_new(struct api_request *r)
{
	struct list_run *l = ARENA_NEW(r->a, struct list_run);

	l->r = request_ref(r);
	l->remaining = -1;
	arena_init(&l->scratch, SCRATCH_BYTES);
	request_timer_init(&l->next_slice, r, on_next_slice);
	return l;
}

void list_respond(struct api_request *r, const struct list_page *page)
{
	struct list_run *l = list_new(r);

	l->kvs = page->kvs;
	l->kv_count = l->kept = l->seen = l->readable = page->count;
	l->revision = page->revision;
	l->next = page->next;
	l->remaining = page->remaining;
	respond_page(l);
}

void list_respond_derived(struct api_request *r, struct list_source source)
{
	struct list_run *l = list_new(r);
	struct store_range_result stored;
	struct err *e =
		selector_parse(r->a, source.type.schema, type_kind(source.type),
			       r->at.label_selector, r->at.field_selector, r->at.ns, &l->selector);

	if (e != NULL) {
		list_run_fail(l, e);
		return;
	}
	l->source = source;
	r->options.limit = 0;
	prefix_range(api_store(r->server), r->a, source.prefix, &stored);
	set_range(l, &stored);
	l->revision = 0;
	respond_page(l);
}

void verb_list(struct api_request *r)
{
	struct list_run *l = list_new(r);
	bool now;
	int64_t wait;
	struct err *e;

	e = plan_read(l, &now, &wait);
	if (e != NULL) {
		list_run_fail(l, e);
		return;
	}
	if (now) {
		read_range(l);
		return;
	}
	request_await_revision(r, &l->barrier, wait, on_barrier);
}
