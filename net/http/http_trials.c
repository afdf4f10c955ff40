/* SPDX-License-Identifier: Apache-2.0 */
/* io: each trial is a request on a connection of its own, with a deadline. */
#include "net/http/http_trials.h"

#include "base/closing.h"
#include "net/http/http_client.h"
#include "net/loop/loop_uv.h"

#define RUNNING_MAX 128

struct trial {
	struct http_request request;
	struct http_trials *owner;
	struct list link;
	struct loop_timer deadline;
	uint64_t began_us;
	char name[];
};

struct http_trials {
	struct loop *loop;
	struct tls *tls;
	struct list running;
	size_t count;
	void (*on_result)(void *data, const char *name, uint32_t ms);
	void *data;
	struct closing closing;
	struct loop_later later;
};

static void on_closed(struct loop_later *later)
{
	struct http_trials *t = container_of(later, struct http_trials, later);
	const struct closing closing = t->closing;

	tls_unref(t->tls);
	free(t);
	closing_end(closing);
}

static void check_closed(struct http_trials *t)
{
	if (t->closing.has_begun && t->count == 0)
		loop_later(t->loop, &t->later, on_closed);
}

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	/* The trial lasts until the end of the body. */
}

static void on_done(struct http_request *r, const struct err *e)
{
	scoped_free struct trial *trial = container_of(r, struct trial, request);
	struct http_trials *t = trial->owner;
	uint32_t ms = (uint32_t)((loop_now_us(t->loop) - trial->began_us) / 1000);

	if (e != NULL || r->status == 503)
		ms = r->opened ? HTTP_TRIAL_FAILED : HTTP_TRIAL_UNOPENED;
	loop_timer_stop(&trial->deadline);
	list_remove(&trial->link);
	t->count--;
	if (!t->closing.has_begun)
		t->on_result(t->data, trial->name, ms);
	check_closed(t);
}

static void on_deadline(struct loop_timer *timer)
{
	http_request_cancel(&container_of(timer, struct trial, deadline)->request);
}

static struct err *start_request(struct http_trials *t, struct tls *tls, const char *address,
				 struct http_request *r)
{
	static const struct http_request_ops ops = { .on_header = on_header, .on_done = on_done };
	char padding[HTTP_TRIAL_BYTES];
	const struct http_header header = { BYTES_STR("padding"), BYTES(padding, sizeof(padding)) };

	memset(padding, '.', sizeof(padding));
	*r = (struct http_request){ .tls = tls,
				    .method = "GET",
				    .path = HTTP_TRIAL_PATH,
				    .headers = &header,
				    .header_count = 1,
				    .ops = &ops };
	TRY(address_parse(address, &r->to));
	return http_request_start(t->loop, r);
}

static struct err *start_trial(struct http_trials *t, const char *name, struct tls *tls,
			       const char *address, uint64_t timeout_ms)
{
	struct trial *trial;
	struct err *e;

	if (t->count == RUNNING_MAX)
		return err_new(ERR_TOO_MANY_REQUESTS, "%d trials are running", RUNNING_MAX);
	trial = mem_zalloc(sizeof(*trial) + strlen(name) + 1);
	trial->began_us = loop_now_us(t->loop);
	e = start_request(t, tls, address, &trial->request);
	if (e != NULL) {
		free(trial);
		return e;
	}
	trial->owner = t;
	memcpy(trial->name, name, strlen(name) + 1);
	list_push_back(&t->running, &trial->link);
	t->count++;
	loop_timer_init(&trial->deadline, t->loop, on_deadline);
	loop_timer_start(&trial->deadline, timeout_ms);
	return NULL;
}

struct err *http_trials_send(struct http_trials *t, const char *name, const char *url)
{
	const char *address = address_of_url(url);

	if (address == NULL || bytes_has_prefix(BYTES_STR(address), BYTES_STR("unix:")))
		return err_new(ERR_INVALID, "'%s' is no URL of HTTPS", url);
	return start_trial(t, name, t->tls, address, HTTP_TRIAL_MS);
}

struct err *http_trials_send_plain(struct http_trials *t, const char *name, const char *address,
				   uint64_t timeout_ms)
{
	return start_trial(t, name, NULL, address, timeout_ms);
}

struct err *http_trials_open(struct loop *loop,
			     void (*on_result)(void *data, const char *name, uint32_t ms),
			     void *data, struct http_trials **ret)
{
	static const char *const alpn[] = { "http/1.1", NULL };
	struct tls *tls;

	if (loop_uv(loop) == NULL)
		return err_new(ERR_UNIMPLEMENTED, "a virtual loop has no TLS");
	TRY(tls_open(&(struct tls_config){ .any_peer = true, .alpn = alpn }, &tls));
	*ret = NEW(struct http_trials);
	**ret = (struct http_trials){
		.loop = loop, .tls = tls, .on_result = on_result, .data = data
	};
	list_init(&(*ret)->running);
	return NULL;
}

void http_trials_close(struct http_trials *t, void (*closed)(void *data), void *data)
{
	closing_begin(&t->closing, closed, data);
	LIST_FOR(l, &t->running)
		http_request_cancel(&container_of(l, struct trial, link)->request);
	check_closed(t);
}
