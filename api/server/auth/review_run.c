/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a POST whose object is not stored: decode, default, admit, review, respond with 201. It may
 * wait for admission webhooks. Only the record of a token is written.
 */
#include "api/machinery/defaults.h"
#include "api/server/admission.h"
#include "api/server/credentials/issuing.h"
#include "api/server/flow.h"
#include "api/server/login/attempt.h"
#include "api/server/options.h"
#include "api/server/request_wait.h"
#include "api/server/verbs/ownership.h"
#include "api/server/respond.h"
#include "api/server/auth/review.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/webhook.h"

static struct err *decode_review(struct api_request *r)
{
	const struct defaults defaults = { .arena = r->a, .now = loop_wall_ms(r->loop) / 1000 };

	TRY(api_decode_body(r, r->type, &r->object));
	TRY(api_check_size(r, r->type));
	defaults_apply(&defaults, r->type, &r->object);
	/* As for every created object, although it is never read. */
	return ownership_update_of(r, r->type, NULL, &r->object);
}

static struct err *decode_namespaced(struct api_request *r)
{
	TRY(decode_review(r));
	/* Compares the namespace with the URL, as for other objects. */
	if (r->at.ns[0] != '\0' && value_empty(value_path(&r->object, "metadata.namespace")))
		value_set(r->a, value_need_object(r->a, &r->object, "metadata"), "namespace",
			  value_str(r->at.ns));
	else if (r->at.ns[0] != '\0' &&
		 !value_is(value_path(&r->object, "metadata.namespace"), r->at.ns))
		return err_new(ERR_BAD_REQUEST, "the namespace of the provided object does not "
						"match the namespace sent on the request");
	return NULL;
}

static bool is_token_request(const struct api_request *r)
{
	return r->at.subresource[0] != '\0';
}

static void send_result(struct api_request *r, struct err *e)
{
	if (e != NULL)
		respond_error(r, e);
	else
		respond_object(r, 201, r->type, &r->object, 0);
	request_unref(r);
}

static void send_token(struct api_request *r)
{
	send_result(r, NULL);
}

struct review_attempt {
	struct api_request *r;
	struct login_attempt attempt;
};

static void try_review(struct login_attempt *t)
{
	struct api_request *r = container_of(t, struct review_attempt, attempt)->r;
	struct err *e;

	login_attempt_begin(t);
	e = is_token_request(r) ? token_request_create(r) : review_create(r);
	if (login_attempt_wait(t, r->loop, try_review)) {
		err_free(e);
		flow_unseat(r);
	} else if (e == NULL && is_token_request(r)) {
		credential_record_token(r, send_token);
	} else {
		send_result(r, e);
	}
}

/* again: admission has to run; else e is its result. */
static void continue_request(void *data, bool again, struct err *e)
{
	struct api_request *r = data;
	struct review_attempt *run;

	if (e == NULL && again) {
		e = is_token_request(r) ? admission_of_subresource(r) : admission_of_review(r);
		if (webhooks_wait(r, e)) {
			err_free(e);
			webhooks_call(r, continue_request, r);
			return;
		}
	}
	if (e != NULL) {
		send_result(r, e);
		return;
	}
	run = ARENA_NEW(r->a, struct review_attempt);
	run->r = r;
	run->attempt.request = r; /* A review can be about any user. */
	try_review(&run->attempt);
}

void review_run(struct api_request *r)
{
	continue_request(request_ref(r), true, decode_namespaced(r));
}

struct token_wait {
	struct api_request *r;
	struct request_barrier barrier;
};

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct api_request *r = container_of(b, struct token_wait, barrier)->r;

	continue_request(r, true, e != NULL ? api_read_error(r, e) : decode_review(r));
}

/* Behind a read barrier, since another master may just have created or deleted the account or pod. */
void token_request_run(struct api_request *r)
{
	struct token_wait *w = ARENA_NEW(r->a, struct token_wait);

	w->r = request_ref(r);
	request_await_revision(r, &w->barrier, 0, on_barrier);
}
