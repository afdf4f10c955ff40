/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: leads a request through its priority level.
 *
 *   classified -+-> seated ------------> gives its seats back
 *               +-> waiting -> seated
 *               |      +-> 429 after its deadline; or its client leaves
 *               +-> runs without a seat: a node or an administrator
 *               +-> 429: no seat and no room in a queue
 *
 * Requests drive what is periodic, so a server at rest has no timer. Without any matching schema, as
 * before the objects of a new cluster exist, only the limits of flow.h apply.
 */
#include "api/server/auth/auth.h"
#include "api/server/fairness/fairness_impl.h"
#include "api/server/request_work.h"
#include "api/server/verbs/verbs.h"

#define COMPARE_MS     50   /* A changed object takes effect within this time. */
#define PERIOD_MS      1000 /* Of borrowing. */
#define SLOW_READER_US 1000000
#define SAMPLE_OBJECTS 8

static struct fairness *fairness_of(const struct ticket *t)
{
	return t->r->server->fairness;
}

static void note_demand(struct level *level, uint32_t more, uint64_t now_us)
{
	demand_set(&level->borrower.demand, level->seats.used + level->seats.waiting_seats + more,
		   now_us);
}

static void count_waiting(struct ticket *t, int64_t n)
{
	series_add(t->schema->series, SCHEMA_WAITING, n);
	series_add(t->schema->series, SCHEMA_WAITING_SEATS, n * t->claim.width);
}

static void count_running(struct ticket *t, int64_t n)
{
	series_add(t->schema->series, SCHEMA_RUNNING, n);
	series_add(t->schema->series, SCHEMA_RUNNING_SEATS, n * t->claim.width);
}

/* ---- leaving ---- */

static void leave_level(struct ticket *t)
{
	struct level *level = t->schema->level;
	uint64_t now_us = loop_now_us(t->r->loop);

	if (t->claim.state == CLAIM_WAITING) {
		loop_timer_stop(&t->deadline.plain);
		count_waiting(t, -1);
		series_observe(t->schema->series, SCHEMA_FUTILE_WAIT_US, now_us - t->arrival_us);
	} else {
		count_running(t, -1);
		series_observe(t->schema->series, t->is_watch ? SCHEMA_WATCH_US : SCHEMA_RUN_US,
			       now_us - t->claim.start_us);
	}
	seats_leave(&level->seats, &t->claim, now_us);
	note_demand(level, 0, now_us);
	if (level->seats.waiting > 0)
		loop_timer_start(&fairness_of(t)->dispatch, 0);
}

static void end_ticket(struct flow_seat *seat)
{
	struct ticket *t = container_of(seat, struct ticket, seat);

	if (t->claim.state == CLAIM_WAITING) {
		t->schema->level->cancelled++;
		series_add(t->schema->series, SCHEMA_CANCELLED, 1);
	}
	if (t->claim.state != CLAIM_NONE)
		leave_level(t);
	t->r->flow.seat = NULL;
	fairness_config_unref(t->config);
	free(t);
}

static void call_admitted(struct ticket *t, struct err *e)
{
	REQUEST_WORK(t->r);

	t->admitted(t->r, e);
}

static void reject_request(struct ticket *t, size_t reason)
{
	struct level *level = t->schema->level;
	unsigned retry_s =
		estimate_retry_after_s(&level->rejections, loop_now_ms(t->r->loop) / 1000);

	level->rejected++;
	series_add(t->schema->series, reason, 1);
	if (t->r->x != NULL)
		call_admitted(t, flow_refusal("Too many requests", (int)retry_s));
}

static void on_deadline(struct request_timer *timer)
{
	struct ticket *t = container_of(timer, struct ticket, deadline);

	t->schema->level->timed_out++;
	leave_level(t);
	reject_request(t, SCHEMA_TIMED_OUT);
}

/* ---- periodic work ---- */

/* Otherwise a client could keep the seats of its level by not reading. */
static void unseat_slow_readers(struct level *level, uint64_t now_us)
{
	LIST_FOR_SAFE(link, &level->seats.claims) {
		struct ticket *t = container_of(link, struct ticket, claim.link);

		if (now_us - t->claim.start_us < SLOW_READER_US)
			break;
		if (t->r->answered)
			leave_level(t);
	}
}

static void divide_seats(struct fairness *f)
{
	fairness_divide_seats(f);
	if (loop_timer_active(&f->dispatch))
		loop_timer_start(&f->dispatch, 0);
}

static void end_period(struct fairness *f)
{
	uint64_t now_us = loop_now_us(f->loop);

	LIST_FOR(link, &f->levels) {
		struct level *level = container_of(link, struct level, link);

		unseat_slow_readers(level, now_us);
		demand_end_period(&level->borrower.demand, now_us);
	}
	divide_seats(f);
}

static void catch_up(struct fairness *f)
{
	uint64_t now_ms = loop_now_ms(f->loop);

	if (now_ms < f->compare_ms)
		return;
	f->compare_ms = now_ms + COMPARE_MS;
	if (fairness_config_update(f) || now_ms >= f->period_end_ms) {
		f->period_end_ms = now_ms + PERIOD_MS;
		end_period(f);
	}
}

/* ---- starting ---- */

static void start_request(struct ticket *t)
{
	struct level *level = t->schema->level;

	level->dispatched++;
	series_add(t->schema->series, SCHEMA_DISPATCHED, 1);
	count_running(t, 1);
	if (!level->borrower.exempt)
		series_observe(t->schema->series, SCHEMA_WAIT_US,
			       t->claim.start_us - t->arrival_us);
	if (t->r->x != NULL)
		call_admitted(t, NULL);
}

/* Searches from the start each time, since a request that runs may end a deleted level. */
static struct ticket *seat_next(struct fairness *f)
{
	LIST_FOR(link, &f->levels) {
		struct seats *seats = &container_of(link, struct level, link)->seats;
		struct seats_claim *claim;

		if (seats->waiting == 0)
			continue;
		claim = seats_dispatch(seats, loop_now_us(f->loop));
		if (claim != NULL)
			return container_of(claim, struct ticket, claim);
		if (!loop_timer_active(&f->dispatch))
			loop_timer_start(&f->dispatch, PERIOD_MS);
	}
	return NULL;
}

static void on_dispatch(struct loop_timer *timer)
{
	struct fairness *f = container_of(timer, struct fairness, dispatch);
	struct ticket *t;

	catch_up(f);
	while ((t = seat_next(f)) != NULL) {
		loop_timer_stop(&t->deadline.plain);
		count_waiting(t, -1);
		start_request(t);
	}
}

/* The size of a collection is guessed from its first objects. */
static uint64_t estimate_bytes(struct api_request *r)
{
	int64_t objects = r->kind == NULL ? 0 : estimate_objects(&r->at, &r->query);
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result first;
	uint64_t bytes = 0;
	scoped_arena a = { 0 };
	scoped_buf key = { 0 };

	if (objects == 0 || (r->kind->flags & KIND_NOT_STORED) != 0)
		return r->body.len;
	kind_storage_key(r->schema, r->kind,
			 (r->kind->flags & KIND_NAMESPACED) != 0 ? r->at.ns : NULL, NULL, &key);
	range.key = (ProtobufCBinaryData){ key.len, key.data };
	range.range_end = (ProtobufCBinaryData){ key.len, arena_dup(&a, key.data, key.len) };
	range.range_end.data[key.len - 1]++;
	range.limit = SAMPLE_OBJECTS;
	store_range_now(api_store(r->server), &range, &a, &first);
	for (size_t i = 0; i < first.kv_count; i++) {
		bytes += first.kvs[i]->value_len;
		store_kv_unref(first.kvs[i]);
	}
	return first.kv_count == 0 ? 0
				   : bytes / first.kv_count * (uint64_t)min(objects, first.count);
}

static bool find_seats(struct ticket *t)
{
	struct level *level = t->schema->level;

	note_demand(level, t->claim.width, t->arrival_us);
	if (seats_take(&level->seats, &t->claim, t->arrival_us))
		return true;
	/* A burst does not wait for the end of the period to get lent seats back, or to borrow. */
	if (level->borrower.demand.seats > level->borrower.target * 1.1) {
		divide_seats(fairness_of(t));
		if (seats_take(&level->seats, &t->claim, t->arrival_us))
			return true;
	}
	return flow_is_modest(t->r) && seats_take_spare(&level->seats, &t->claim, t->arrival_us);
}

static bool join_queue(struct ticket *t)
{
	struct api_request *r = t->r;
	const char *flow = fairness_distinguisher(&t->schema->rules, &r->user, &r->at);
	const size_t len =
		t->schema->rules.flows == FLOWS_BY_USER ? flow_name_len(r, flow) : strlen(flow);
	uint64_t hash = 3 * hash_bytes(BYTES_STR(t->schema->name)) + hash_bytes(BYTES(flow, len));

	if (!seats_enqueue(&t->schema->level->seats, &t->claim, hash))
		return false;
	count_waiting(t, 1);
	series_observe(t->schema->series, SCHEMA_QUEUE_LENGTH, t->claim.queue->waiting);
	request_timer_init(&t->deadline, r, on_deadline);
	loop_timer_start(&t->deadline.plain, estimate_patience_ms(&r->query));
	loop_timer_start(&fairness_of(t)->dispatch, 0);
	return true;
}

/* No FlowSchema may stop the nodes, or those who can correct it. The limits of flow.h bound nodes. */
static bool is_vital(const struct api_request *r)
{
	return user_in_group(&r->user, "system:masters") ||
	       (r->impersonator.name == NULL && user_node_name(&r->user) != NULL);
}

void fairness_admit(struct api_request *r, void (*admitted)(struct api_request *r, struct err *e))
{
	struct flow_seat *seat = r->flow.seat;
	struct ticket *t = seat == NULL ? NULL : container_of(seat, struct ticket, seat);
	struct level *level;
	bool has_queues;

	if (t == NULL || t->admitted != NULL) {
		admitted(r, NULL);
		return;
	}
	level = t->schema->level;
	has_queues = level->seats.config.type == SEATS_QUEUE;
	t->admitted = admitted;
	t->arrival_us = loop_now_us(r->loop);
	t->claim.width = estimate_seats(estimate_bytes(r), (uint32_t)level->borrower.nominal,
					level->seats.config.hand_size);
	series_observe(t->schema->series, SCHEMA_WIDTH, t->claim.width);
	if (find_seats(t)) {
		start_request(t);
	} else if (is_vital(r)) {
		note_demand(level, 0, t->arrival_us);
		level->dispatched++;
		series_add(t->schema->series, SCHEMA_DISPATCHED, 1);
		admitted(r, NULL);
	} else if (!has_queues || !join_queue(t)) {
		note_demand(level, 0, t->arrival_us);
		reject_request(t, has_queues ? SCHEMA_QUEUE_FULL : SCHEMA_NO_SEAT);
	}
}

/* ---- classification ---- */

static struct fairness *fairness_new(struct api_server *s)
{
	struct fairness *f = NEW(struct fairness);

	f->loop = s->loop;
	f->store = api_store(s);
	list_init(&f->levels);
	loop_timer_init(&f->dispatch, s->loop, on_dispatch);
	return f;
}

void fairness_free(struct fairness *f)
{
	if (f == NULL)
		return;
	loop_timer_stop(&f->dispatch);
	fairness_config_unref(f->config);
	ASSERT(list_empty(&f->levels));
	free(f);
}

static struct flow_schema *find_schema(struct fairness_config *c, const struct api_request *r)
{
	for (size_t i = 0; i < c->schema_count; i++) {
		if (fairness_rules_match(&c->schemas[i].rules, &r->user, &r->at))
			return &c->schemas[i];
	}
	return c->catch_all;
}

static void add_header(struct http_exchange *x, const char *name, struct bytes uid)
{
	http_add_header(x, name, BYTES(arena_dup(&x->arena, uid.data, uid.len), uid.len));
}

static void add_headers(struct http_exchange *x, const struct flow_schema *schema)
{
	/* A proxied response needs one more. Only a cross-origin request of the dashboard lacks the
	 * room, and its script could not read these. */
	if (x->conn == NULL || x->extra_count + 2 >= HTTP_EXTRA_HEADERS_MAX)
		return;
	add_header(x, "x-kubernetes-pf-flowschema-uid", schema->uid);
	add_header(x, "x-kubernetes-pf-prioritylevel-uid", BYTES_STR(schema->level->uid));
}

void fairness_classify(struct api_request *r)
{
	struct api_server *s = r->server;
	bool is_watch = strcmp(r->at.verb, "watch") == 0;
	struct flow_schema *schema;
	const struct borrower *b;
	struct ticket *t;

	if (s->config.local_only || s->config.unlimited)
		return;
	if (s->fairness == NULL)
		s->fairness = fairness_new(s);
	catch_up(s->fairness);
	schema = find_schema(s->fairness->config, r);
	if (schema == NULL)
		return;
	b = &schema->level->borrower;
	flow_open_account(r, schema->level->name,
			  b->exempt ? BACKLOG_UNPACED : max((unsigned)b->nominal, 1U));
	if (!is_watch && r->at.subresource[0] != '\0' && attributes_long_running(&r->at))
		return;
	add_headers(r->x, schema);
	if (schema->series == NULL)
		schema->series = series_new(schema->level->name, schema->name);
	t = mem_alloc(sizeof(*t));
	*t = (struct ticket){ .seat = { end_ticket },
			      .r = r,
			      .config = s->fairness->config,
			      .schema = schema,
			      .is_watch = is_watch };
	t->config->refs++;
	r->flow.seat = &t->seat;
}
