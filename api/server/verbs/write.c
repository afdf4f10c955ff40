/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the rounds of a write.
 *
 *   READ -> PREPARE -> COMMIT -> RESPOND
 *     ^     |^ |error     |conflict
 *     |     |'-+- webhooks, behind a barrier
 *     '-BARRIER'<---------'
 *
 * The first round reads this member's memory, which may be stale; only the commit would notice.
 * So instead of answering without a commit (an error, no change, a dry run), the write waits for a
 * barrier (ReadIndex) and starts a second round, unless the request is too large. After a conflict
 * the write is repeated, at most ROUNDS_MAX times.
 *
 * While a write of this loop commits a change of an object, rounds for that object wait, since they
 * would only conflict with it. Rounds are still lost to other loops and masters, and to writes that
 * commit while a webhook is called.
 *
 * Webhooks are only called with current state, so their refusal is final. After mutating webhooks
 * the write is prepared again with their object, provided that the stored object is still the one
 * that they saw.
 *
 * If a webhook converts between versions of a custom kind, the stored object is converted before a
 * round (which then starts again) and the new one before the commit.
 */
#include "api/machinery/defaults.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission/optional.h"
#include "api/server/audit/record.h"
#include "api/server/auth/auth.h"
#include "api/server/custom_kinds.h"
#include "api/server/flow.h"
#include "api/server/history/origin.h"
#include "api/server/local.h"
#include "api/server/login/attempt.h"
#include "api/server/request_wait.h"
#include "api/server/request_work.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/conversion.h"
#include "base/limits.h"

#define ROUNDS_MAX    256  /* Enough for many writers of one object on several masters. */
#define AWAIT_MS      1500 /* For r->awaited_key, */
#define AWAIT_STEP_MS 20   /* and between two looks. */
/*
 * Each round decodes body and stored object again, and their trees stay in the arena. For larger ones,
 * a barrier costs less than a second round.
 */
#define OPTIMISTIC_BYTES_MAX ((size_t)256 * 1024)

struct write_run {
	struct api_request *r;
	const struct write *write;
	const char *key;
	struct login_attempt attempt; /* Admission may ask an authorization webhook. */
	bool fresh;                   /* This round reads behind a barrier. */
	bool done;                    /* Nothing needs to be stored. */
	bool charged;                 /* EventRateLimit has seen the write. */
	size_t warnings;              /* Number of warnings before the first round. */
	unsigned rounds;
	/* The stored object, converted by `definition`; NULL: none. */
	struct store_kv *converted;
	int64_t definition;
	struct store_kv *changed; /* The new object, during conversion to the storage version. */
	struct err *name_taken;   /* Owned; the answer if the validating webhooks agree. */
	struct conversion conversion;
	struct request_barrier barrier;
	struct backlog_item step;
	struct request_timer await;
	uint64_t await_until_ms; /* 0: the write has not waited. */
	struct store_write store_write;
	int64_t committed_revision;
	struct list followers; /* The writes that wait for this commit. */
	struct list link;      /* In the followers of another write. */
	/* A follower misses its turn if another write commits while flow control delays it. */
	enum { TURN_NONE, TURN_OFFERED, TURN_MISSED } turn;
};

static void begin_round(struct write_run *w);

static void end_write(struct write_run *w)
{
	store_kv_unref(w->converted);
	store_kv_unref(w->changed);
	err_free(w->name_taken);
	request_unref(w->r);
}

static void fail_write(struct write_run *w, struct err *e)
{
	respond_error(w->r, e);
	if (w->write->failed != NULL)
		w->write->failed(w->r);
	end_write(w);
}

/* Requests that waited together were admitted before they had built their trees, so the user's
 * share is checked again. Without a client, flow control would not see those trees at all. */
static void resume_rounds(struct backlog_item *step)
{
	struct write_run *w = container_of(step, struct write_run, step);

	if (w->r->x == NULL)
		fail_write(w, err_new(ERR_CANCELED, "the client has disconnected"));
	else if (!request_count_bytes(w->r, 0))
		fail_write(w, flow_bytes_error());
	else
		begin_round(w);
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct write_run *w = container_of(b, struct write_run, barrier);

	if (e != NULL) {
		fail_write(w, status_new(e->code, 0, NULL, 1, "%s", e->message));
		return;
	}
	w->fresh = true;
	flow_run(w->r, &w->step, resume_rounds);
}

static void wait_for_barrier(struct write_run *w)
{
	request_await_revision(w->r, &w->barrier, 0, on_barrier);
}

static void on_await(struct request_timer *timer)
{
	struct write_run *w = container_of(timer, struct write_run, await);
	struct api_request *r = w->r;

	if (r->x == NULL || api_key_exists(r, r->awaited_key) ||
	    loop_now_ms(r->loop) >= w->await_until_ms)
		wait_for_barrier(w);
	else
		loop_timer_start(&timer->plain, AWAIT_STEP_MS);
}

static void await_key(struct write_run *w)
{
	w->await_until_ms = loop_now_ms(w->r->loop) + AWAIT_MS;
	request_timer_init(&w->await, w->r, on_await);
	loop_timer_start(&w->await.plain, AWAIT_STEP_MS);
}

/* Lets the caller distinguish a failed fence from a conflict. */
static void report_fence(struct write_run *w, const struct err *e)
{
	struct api_local *local = api_local_of(w->r);

	if (local != NULL && w->r->fence != 0 && e->code == ERR_CONFLICT)
		local->fenced = true;
}

/* Repeats the write after a conflict, or fails. */
static void retry_after_conflict(struct write_run *w)
{
	struct api_request *r = w->r;

	if ((w->fresh && !w->write->retry_conflict && r->attempt > 1) || w->rounds >= ROUNDS_MAX ||
	    r->a->used > (size_t)LIMIT_WRITE_RETRY_BYTES)
		fail_write(w, status_conflict(r->at.group, r->at.resource, r->at.name,
					      STATUS_MODIFIED));
	else
		wait_for_barrier(w);
}

static void respond_committed(struct backlog_item *step)
{
	struct write_run *w = container_of(step, struct write_run, step);

	w->write->respond(w->r, w->committed_revision);
	end_write(w);
}

static void finish_commit(struct write_run *w, const struct store_result *result)
{
	struct api_request *r = w->r;
	REQUEST_WORK(w->r);

	if (result->err != NULL) {
		report_fence(w, result->err);
		fail_write(w,
			   status_new(result->err->code, 0, NULL, 1, "%s", result->err->message));
		return;
	}
	if (result->succeeded) {
		w->committed_revision = result->revision;
		flow_run(r, &w->step, respond_committed);
		return;
	}
	retry_after_conflict(w);
}

static struct write_run *find_committing(const struct write_run *w)
{
	return map_get(&w->r->server->committing, BYTES_STR(w->key));
}

static void follow_commit(struct write_run *w, struct write_run *ahead)
{
	if (w->turn == TURN_NONE) {
		list_push_back(&ahead->followers, &w->link);
	} else {
		w->turn = TURN_MISSED;
		list_push_front(&ahead->followers, &w->link);
	}
}

/* Only the first follower may skip flow control, or many that commit nothing could run in a row. */
static void wake_followers(struct list *followers)
{
	for (size_t woken = 0; !list_empty(followers); woken++) {
		struct write_run *w = container_of(list_first(followers), struct write_run, link);
		struct write_run *ahead = find_committing(w);

		if (ahead != NULL) {
			list_splice_back(&ahead->followers, followers);
			return;
		}
		list_remove(&w->link);
		if (w->turn == TURN_MISSED && woken == 0) {
			flow_run_now(w->r, &w->step, resume_rounds);
		} else {
			w->turn = TURN_OFFERED;
			flow_run(w->r, &w->step, resume_rounds);
		}
	}
}

/* Without a majority, their commits would time out one after the other. */
static void release_followers(struct list *followers)
{
	LIST_FOR_SAFE(link, followers) {
		list_remove(link);
		wait_for_barrier(container_of(link, struct write_run, link));
	}
}

static void on_committed(struct store_write *sw, const struct store_result *result)
{
	struct write_run *w = container_of(sw, struct write_run, store_write);
	struct list followers;

	list_init(&followers);
	list_splice_back(&followers, &w->followers);
	if (find_committing(w) == w)
		map_remove(&w->r->server->committing, BYTES_STR(w->key));
	finish_commit(w, result);
	if (result->err != NULL &&
	    (result->err->code == ERR_TIMEOUT || result->err->code == ERR_UNAVAILABLE))
		release_followers(&followers);
	else
		wake_followers(&followers);
}

/* The put of the request's object; NULL: it is deleted. */
static Tripod__Log__Put *find_put(struct api_request *r)
{
	const char *key = request_key(r, r->at.name);

	for (size_t i = 0; i < r->commit.txn.n_success; i++) {
		const Tripod__Log__Op *op = r->commit.txn.success[i];

		if (op->op_case == TRIPOD__LOG__OP__OP_PUT &&
		    bytes_eq_str(BYTES(op->put->key.data, op->put->key.len), key))
			return op->put;
	}
	return NULL;
}

/*
 * A graceful deletion and a node's report enlarge an object too, but a full namespace needs both to
 * shrink. It also needs the leader's controllers and scheduler, whose writes have a fence: they
 * write their Leases before they start, and a status before they release or preempt a pod.
 */
static bool needs_share(const struct api_request *r)
{
	if (r->fence != 0 &&
	    (strcmp(r->at.subresource, "status") == 0 || strcmp(r->at.resource, "leases") == 0))
		return false;
	return !bytes_has_prefix(BYTES_STR(r->at.verb), BYTES_STR("delete")) &&
	       strcmp(r->at.subresource, "eviction") != 0 &&
	       (r->old_revision == 0 || user_node_name(&r->user) == NULL);
}

static void submit_commit(struct write_run *w)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;

	/* Objects are only stored under the definition by which they were validated. */
	if (w->r->custom != NULL && !w->r->gone)
		commit_expect_revision(
			w->r->a, &w->r->commit,
			arena_printf(w->r->a, KEYS_CRDS "%s.%s", w->r->at.resource, w->r->at.group),
			w->r->custom->revision);
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &w->r->commit.txn;
	command.leader_term = w->r->fence;
	command.origin = origin_of_write(w->r, w->key);
	w->store_write = (struct store_write){ .command = &command,
					       .charged = needs_share(w->r) ? find_put(w->r) : NULL,
					       .loop = w->r->loop,
					       .done = on_committed };
	/* Nothing waits for a create, whose key is that of its whole collection. */
	if (w->r->old_revision != 0 && find_committing(w) == NULL)
		map_set(&w->r->server->committing, BYTES_STR(w->key), w);
	store_write_submit(api_store(w->r->server), &w->store_write);
}

static bool skips_commit(const struct write_run *w)
{
	return w->done || w->r->options.dry_run;
}

static void store_object(struct write_run *w)
{
	struct api_request *r = w->r;

	if (skips_commit(w)) {
		w->write->respond(r, r->old_revision);
		end_write(w);
		return;
	}
	submit_commit(w);
}

/* ---- versions ---- */

static void start_conversion(struct write_run *w, struct store_kv **kv, const char *api_version,
			     void (*done)(struct conversion *c, struct err *e))
{
	w->conversion = (struct conversion){
		.r = w->r, .api_version = api_version, .kvs = kv, .count = 1, .done = done
	};
	conversion_begin(&w->conversion);
}

/* The conversion may have undone the whole change. */
static bool equals_stored(const struct write_run *w, struct bytes value)
{
	struct store_kv *kv = store_get_now(api_store(w->r->server), BYTES_STR(w->key), NULL);
	const bool is_same = kv != NULL && kv->mod_revision == w->r->old_revision &&
			     bytes_eq(store_kv_value(kv), value);

	store_kv_unref(kv);
	return is_same;
}

static void on_changed_converted(struct conversion *c, struct err *e)
{
	struct write_run *w = container_of(c, struct write_run, conversion);
	struct bytes value = store_kv_value(w->changed);

	if (e != NULL) {
		fail_write(w, e);
		return;
	}
	/* CUSTOM_CONVERTED is not stored. */
	ASSERT(value.len > 0 && value.data[0] == CUSTOM_CONVERTED);
	value = BYTES(value.data + 1, value.len - 1);
	if (equals_stored(w, value)) {
		if (!w->fresh) {
			wait_for_barrier(w);
			return;
		}
		w->r->object = w->r->old;
		w->done = true;
	} else {
		find_put(w->r)->value =
			(ProtobufCBinaryData){ .len = value.len,
					       .data = arena_dup(w->r->a, value.data, value.len) };
	}
	store_object(w);
}

/* Stores the prepared object, after conversion to the storage version if needed. */
static void convert_and_store(struct write_run *w)
{
	struct api_request *r = w->r;
	const struct custom *custom = r->custom;
	const char *stored;
	Tripod__Log__Put *put;

	if (w->done || custom == NULL || custom->webhook.type == VALUE_NULL) {
		store_object(w);
		return;
	}
	stored = arena_printf(r->a, "%s/%s", r->at.group, custom->storage_version);
	put = find_put(r);
	if (put == NULL || strcmp(stored, custom->api_version) == 0) {
		store_object(w);
		return;
	}
	store_kv_unref(w->changed);
	w->changed = store_kv_new(BYTES(put->key.data, put->key.len),
				  BYTES(put->value.data, put->value.len));
	start_conversion(w, &w->changed, stored, on_changed_converted);
}

/* Finds the kind again, since a definition may have changed since the last round. */
static struct err *refresh_kind(struct write_run *w)
{
	struct api_request *r = w->r;
	bool same_type = type_eq(r->type, r->resource_type);

	if (r->custom == NULL || (w->rounds == 1 && !w->fresh))
		return NULL;
	if (!api_find_request_kind(r))
		return api_no_such_resource();
	r->resource_type = kind_type(r->schema, r->kind);
	if (same_type)
		r->type = r->resource_type;
	return NULL;
}

/*
 * An earlier release has stored objects of these kinds without a default. Its addition must neither
 * increment the generation nor make the writer the owner of the field.
 */
static void add_later_defaults(struct api_request *r)
{
	static const uint16_t kinds[] = { K8S_APPS_V1_STATEFUL_SET };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		if (type_eq(r->resource_type, type_builtin(kinds[i])))
			defaults_apply(&(struct defaults){ r->a, api_now_s(r) }, r->resource_type,
				       &r->old);
	}
}

static struct err *decode_old(struct api_request *r, const struct store_kv *kv)
{
	DECODING_WORK(r, kv);
	/* The tree borrows its strings from the bytes, which must live as long as the request. */
	const void *stored = arena_dup(r->a, store_kv_value(kv).data, kv->value_len);

	TRY(http_check_work(&work));
	return decode_stored(r, BYTES(stored, kv->value_len), &r->old);
}

/* Reads the stored object from this member's memory. *ret_due: w->converted must first be converted
 * to the request's version. */
static struct err *read_old(struct write_run *w, bool *ret_due)
{
	struct api_request *r = w->r;
	struct store_kv *kv = store_get_now(api_store(r->server), BYTES_STR(w->key), NULL);
	struct err *e;

	/* The conversions of a lost round would only count towards their limit. */
	if (kv != NULL && kv->mod_revision != r->old_revision)
		r->versions = NULL;
	*ret_due = false;
	r->old = value_null();
	r->old_revision = 0;
	if (kv == NULL)
		return NULL;
	r->old_revision = kv->mod_revision;
	r->old_is_outdated = conversion_is_outdated(r, kv);
	if (conversion_is_due(r, kv) && !w->write->takes_unreadable) {
		*ret_due = w->converted == NULL || w->definition != r->custom->revision ||
			   w->converted->mod_revision != kv->mod_revision;
		if (*ret_due) {
			store_kv_unref(w->converted);
			w->converted = kv;
			w->definition = r->custom->revision;
			return NULL;
		}
		store_kv_unref(kv);
		kv = store_kv_ref(w->converted);
	}
	e = decode_old(r, kv);
	store_kv_unref(kv);
	if (e == NULL)
		add_later_defaults(r);
	if (e != NULL && w->write->takes_unreadable) {
		r->old = value_null();
		err_free(e);
		return NULL;
	}
	return e;
}

static void prepare_commit(struct write_run *w);

static void on_webhooks_done(void *data, bool again, struct err *e)
{
	struct write_run *w = data;
	struct api_request *r = w->r;
	int64_t seen = r->old_revision;
	bool due = false;

	if (e == NULL) {
		e = w->name_taken;
		w->name_taken = NULL;
	}
	if (e == NULL && r->x == NULL)
		e = err_new(ERR_CANCELED, "the client disconnected while webhooks were called");
	if (e == NULL && again)
		e = read_old(w, &due);
	if (e != NULL)
		fail_write(w, e);
	else if (r->old_revision != seen || due)
		retry_after_conflict(w);
	else if (again)
		prepare_commit(w);
	else
		convert_and_store(w);
}

/* An object was converted for managedFields or for admission. If that failed, an apply fails at once;
 * other writes are not refused because of managedFields, and admission gets the error when it asks again. */
static void on_owned_version(void *data, struct err *e)
{
	struct write_run *w = data;

	if (e != NULL && w->r->owned) {
		fail_write(w, e);
		return;
	}
	err_free(e);
	prepare_commit(w);
}

static void on_authorizer_answer(struct login_attempt *t)
{
	prepare_commit(container_of(t, struct write_run, attempt));
}

static void on_namespace_created(void *data, struct err *e)
{
	if (e != NULL)
		fail_write(data, e);
	else
		wait_for_barrier(data);
}

/* False: the write has failed. */
static bool charge_once(struct write_run *w)
{
	struct err *e = w->charged ? NULL : event_rate_charge(w->r);

	w->charged = true;
	if (e != NULL)
		fail_write(w, e);
	return e == NULL;
}

static void prepare_commit(struct write_run *w)
{
	struct api_request *r = w->r;
	struct err *e;

	r->warning_count = w->warnings;
	commit_init(&r->commit);
	w->done = false;
	r->awaited_key = NULL;
	login_attempt_begin(&w->attempt);
	e = w->write->prepare(r, &w->done);
	(void)request_count_bytes(r, 0);
	if (login_attempt_wait(&w->attempt, r->loop, on_authorizer_answer)) {
		flow_unseat(r);
		err_free(e);
		return;
	}
	if (conversion_is_first(e)) {
		conversion_of_first(r, on_owned_version, w);
		return;
	}
	if (namespace_provision_is_due(e) && r->x != NULL && w->rounds < ROUNDS_MAX) {
		namespace_provision_begin(r, on_namespace_created, w);
		return;
	}
	if (e == NULL && !charge_once(w))
		return;
	if (webhooks_wait(r, e) && w->fresh) {
		err_free(e);
		webhooks_call(r, on_webhooks_done, w);
	} else if (e != NULL && e->code == ERR_ALREADY_EXISTS && webhooks_wait(r, NULL) &&
		   w->fresh) {
		/* In Kubernetes only the storage notices, after admission. */
		w->name_taken = e;
		webhooks_call(r, on_webhooks_done, w);
	} else if (e != NULL && r->awaited_key != NULL && w->await_until_ms == 0) {
		err_free(e);
		await_key(w);
	} else if (e != NULL && (w->fresh || e->code == ERR_TOO_LARGE)) {
		fail_write(w, e);
	} else if (e != NULL || webhooks_wait(r, e) || (!w->fresh && skips_commit(w))) {
		err_free(e);
		wait_for_barrier(w);
	} else {
		convert_and_store(w);
	}
}

static void on_old_converted(struct conversion *c, struct err *e)
{
	struct write_run *w = container_of(c, struct write_run, conversion);

	if (e != NULL)
		fail_write(w, e);
	else if (w->rounds >= ROUNDS_MAX)
		retry_after_conflict(w);
	else
		begin_round(w);
}

static void begin_round(struct write_run *w)
{
	struct api_request *r = w->r;
	struct write_run *ahead = find_committing(w);
	bool due = false;
	struct err *e;
	REQUEST_WORK(r);

	if (ahead != NULL) {
		follow_commit(w, ahead);
		return;
	}
	w->turn = TURN_NONE;
	w->rounds++;
	r->attempt = w->rounds;
	if (w->rounds > 1)
		audit_request_repeat(r);
	webhooks_forget(r);
	e = http_check_work(&work); /* Of a collection, the object is known only now. */
	if (e == NULL)
		e = refresh_kind(w);
	if (e == NULL)
		e = read_old(w, &due);
	if (due) {
		start_conversion(w, &w->converted, r->custom->api_version, on_old_converted);
	} else if (e == NULL) {
		prepare_commit(w);
	} else if (w->fresh) {
		fail_write(w, e);
	} else {
		err_free(e);
		wait_for_barrier(w);
	}
}

static bool is_large(const struct write_run *w)
{
	struct store_kv *kv = store_get_now(api_store(w->r->server), BYTES_STR(w->key), NULL);
	size_t bytes = w->r->body.len + (kv == NULL ? 0 : kv->value_len);

	store_kv_unref(kv);
	return bytes > OPTIMISTIC_BYTES_MAX;
}

void write_begin(struct api_request *r, const struct write *write, const char *key)
{
	write_begin_converted(r, write, key, NULL, 0);
}

void write_begin_converted(struct api_request *r, const struct write *write, const char *key,
			   struct store_kv *converted, int64_t definition)
{
	struct write_run *w = ARENA_NEW(r->a, struct write_run);

	w->r = request_ref(r);
	w->write = write;
	w->key = key;
	list_init(&w->followers);
	w->converted = converted;
	w->definition = definition;
	w->warnings = r->warning_count;
	if (is_large(w))
		wait_for_barrier(w);
	else
		begin_round(w);
}
