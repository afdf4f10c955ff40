/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: sends the requests of plan_requests.c. A master does so too, so few run at once, and only the
 * part of a reply that a judge reads is kept. What is not answered in time is not judged, and in a
 * master neither is a large reply. [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/cause/causes.h"
#include "base/cause/cause.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "health/examine/examination.h"
#include "health/health.h"

#define REQUEST_MS    12000 /* A webhook has 10 s by default. */
#define STAGE_MS      20000 /* After that, a stage begins no further requests. */
#define SMALL_AT_ONCE 64
#define LOGS_AT_ONCE  32
#define LISTS_AT_ONCE 4
#define TROUBLED_MAX  256
#define SMALL_BYTES   ((size_t)128 << 10)
#define LIST_BYTES    ((size_t)4 << 20)
#define ONLY_METADATA "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"

struct stage {
	/* Requests with `path`, and perhaps `method` and `body`. */
	enum judgement_step plan;
	/* Frees the job's error, and copies what it keeps of the reply. */
	void (*take)(struct arena *a, const struct value *request, struct request_job *job,
		     struct value *facts);
	size_t at_once;
	size_t reply_max; /* In a master. */
	const char *accept;
	bool wants_text;
};

static bool is_master(const struct value *facts)
{
	return value_get(facts, "self") != NULL;
}

static bool is_too_large(const struct request_job *job)
{
	return job->error != NULL && job->error->code == ERR_TOO_LARGE;
}

static void take_trial(struct arena *a, const struct value *request, struct request_job *job,
		       struct value *facts)
{
	struct value trial = value_copy(a, request);

	if (is_too_large(job)) { /* That is no fault of a webhook. */
		err_free(job->error);
		return;
	}
	if (examination_take_error(a, job, &trial))
		value_set_str(a, &trial, "callCause", cause_name(cause_of_webhook(&job->reply)));
	value_append(a, value_need_list(a, facts, "trials"), trial);
}

static bool has_next_page(const struct request_job *job)
{
	return !value_empty(value_path(&job->reply, "metadata.continue"));
}

/* The objects of a namespace are complete or absent, since the judges conclude from what is missing. */
static void keep_outlines(struct arena *a, const struct value *request,
			  const struct request_job *job, struct value *facts)
{
	const char *kind = value_get_cstr(a, request, "kind"),
		   *ns = value_get_cstr(a, request, "namespace");
	struct value *outlines;

	if (has_next_page(job))
		return;
	if (ns[0] != '\0')
		value_set(a, value_need_object(a, value_need_object(a, facts, "listedIn"), kind),
			  ns, value_bool(true));
	outlines = value_need_list(a, value_need_object(a, facts, "objects"), kind);
	VALUE_FOR(item, value_get(&job->reply, "items"))
		value_append(a, outlines, health_outline_object(a, item));
}

/* Annotations may be large, and those of kubectl repeat the data of a Secret. */
static struct value describe_deletion(struct arena *a, const struct value *request,
				      const struct value *object)
{
	static const char *const fields[] = { "namespace", "name", "deletionTimestamp",
					      "finalizers" };
	struct value metadata = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		value_take(a, &metadata, value_get(object, "metadata"), fields[i]);
	return OBJECT_OF(a, { "resource", *value_get(request, "resource") },
			 { "metadata", value_copy_deep(a, &metadata) });
}

static void take_metadata(struct arena *a, const struct value *request, struct request_job *job,
			  struct value *facts)
{
	const char *kind = value_get_cstr(a, request, "kind");
	scoped_err struct err *e = job->error;

	if (e != NULL)
		return;
	if (kind[0] != '\0')
		keep_outlines(a, request, job, facts);
	else if (!value_empty(value_get(&job->reply, "items")))
		value_append(a, value_need_list(a, facts, "customLists"), *request);
	VALUE_FOR(item, value_get(&job->reply, "items"))
		if (metadata_is_deleting(item))
			value_append(a, value_need_list(a, facts, "deletions"),
				     describe_deletion(a, request, item));
}

static void take_troubled(struct arena *a, const struct value *request, struct request_job *job,
			  struct value *facts)
{
	struct value *list = value_need_list(a, facts, "troubled");

	err_free(job->error);
	VALUE_FOR(item, value_get(&job->reply, "items")) {
		struct value trouble;

		if (list->len == TROUBLED_MAX)
			return;
		trouble = health_describe_trouble(a, item);
		if (trouble.type != VALUE_NULL)
			value_take(a, value_append(a, list, trouble), request, "resource");
	}
}

static void take_traffic(struct arena *a, const struct value *request, struct request_job *job,
			 struct value *facts)
{
	scoped_err struct err *e = job->error;

	json_numbers(&job->reply);
	if (e == NULL)
		value_set_key(a, value_need_object(a, facts, "traffic"),
			      value_get_bytes(request, "resource"),
			      value_copy_deep(a, &job->reply));
}

static void take_secret(struct arena *a, const struct value *request, struct request_job *job,
			struct value *facts)
{
	struct value *secrets = value_need_object(a, facts, "secrets");
	const struct bytes name = value_get_bytes(request, "name");
	scoped_err struct err *e = job->error;

	if (e == NULL)
		value_set_key(a, secrets, name, health_describe_secret(a, &job->reply));
	else if (e->code == ERR_NOT_FOUND)
		value_set_key(a, secrets, name, OBJECT_OF(a, { "missing", value_bool(true) }));
}

static void take_log(struct arena *a, const struct value *request, struct request_job *job,
		     struct value *facts)
{
	scoped_err struct err *e = job->error;

	if (e == NULL)
		value_set_key(a, value_need_object(a, facts, "logs"),
			      value_get_bytes(request, "name"), value_copy_deep(a, &job->reply));
}

static void send_requests(const struct examination *x, const struct stage *stage,
			  const struct value *requests, size_t count, struct value *facts)
{
	scoped_arena replies = { 0 };
	struct request_job *jobs = arena_alloc(&replies, count * sizeof(*jobs));

	for (size_t i = 0; i < count; i++) {
		const char *method = value_get_cstr(&replies, &requests[i], "method");

		jobs[i] =
			(struct request_job){ x->api, method[0] != '\0' ? method : "GET",
					      value_get_cstr(&replies, &requests[i], "path"),
					      value_get(&requests[i], "body"), stage->wants_text };
		jobs[i].to.accept = stage->accept;
		jobs[i].to.timeout_ms = REQUEST_MS;
		jobs[i].reply_max = is_master(facts) ? stage->reply_max : 0;
	}
	request_api_all(jobs, count, &replies);
	for (size_t i = 0; i < count; i++) {
		const struct value *resource = value_get(&requests[i], "resource");

		if (value_true(value_get(&requests[i], "canSplit")) &&
		    (is_too_large(&jobs[i]) || has_next_page(&jobs[i]))) {
			value_append(x->a, value_need_list(x->a, facts, "longLists"), requests[i]);
			err_free(jobs[i].error);
			continue;
		}
		if (is_master(facts) && is_too_large(&jobs[i]) && resource != NULL &&
		    !value_list_has(value_get(facts, "tooMany"), value_bytes(resource)))
			value_append(x->a, value_need_list(x->a, facts, "tooMany"), *resource);
		stage->take(x->a, &requests[i], &jobs[i], facts);
	}
}

void examination_follow_up(const struct examination *x, struct value *facts)
{
	static const struct stage stages[] = {
		{ JUDGEMENT_TRIALS, take_trial, SMALL_AT_ONCE, SMALL_BYTES },
		{ JUDGEMENT_DELETIONS, take_metadata, LISTS_AT_ONCE, LIST_BYTES, ONLY_METADATA },
		{ JUDGEMENT_SPLIT_LISTS, take_metadata, LISTS_AT_ONCE, LIST_BYTES, ONLY_METADATA },
		{ JUDGEMENT_CUSTOM_LISTS, take_troubled, 1, LIST_BYTES },
		{ JUDGEMENT_SPLIT_LISTS, take_troubled, 1, LIST_BYTES },
		{ JUDGEMENT_LOGS, take_log, LOGS_AT_ONCE, SMALL_BYTES, .wants_text = true },
		{ JUDGEMENT_SECRET_READS, take_secret, SMALL_AT_ONCE, SMALL_BYTES },
		{ JUDGEMENT_TRAFFIC, take_traffic, LISTS_AT_ONCE, LIST_BYTES },
	};

	for (const struct stage *s = stages; s < stages + ARRAY_SIZE(stages); s++) {
		const struct value requests = judgement_run(x->judgement, s->plan, facts);
		const uint64_t end_ms = system_monotonic_ms() + STAGE_MS;

		value_remove(facts, "longLists");
		for (size_t at = 0;
		     at < value_item_count(&requests) && system_monotonic_ms() < end_ms;
		     at += s->at_once)
			send_requests(x, s, value_item(&requests, at),
				      min(s->at_once, requests.len - at), facts);
	}
}
