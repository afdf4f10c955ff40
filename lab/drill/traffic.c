/* SPDX-License-Identifier: Apache-2.0 */
/* io: the writer and the client of a drill. */
#include "lab/drill/traffic.h"

#include <pthread.h>

#include "base/array.h"
#include "base/os/system_clock.h"
#include "net/http/http_client.h"

#define WRITE_TIMEOUT_MS 5000
/* Between new connections of the writer, for each write that waits: handshakes would slow a busy master further. */
#define CONNECT_PAUSE_MS 5
#define QUICK_MS         100 /* Most requests have ended after this time. */
#define POOL_KEY         "api"

struct traffic {
	struct traffic_config config;
	struct loop *loop;
	struct loop_timer next;
	struct loop_post stop;
	struct http_pool pool;
	size_t running;
	uint64_t connected_ms; /* When the writer last opened a connection. */
	pthread_mutex_t lock;  /* Of the samples. */
	struct sample *samples;
	size_t count, cap;
};

struct attempt {
	struct http_request http;
	struct traffic *traffic;
	struct loop_timer deadline;
	size_t number;
	int status;
};

static void on_closed(void *loop)
{
	loop_stop(loop);
}

static void end_if_stopped(struct traffic *t)
{
	if (t->running == 0 && !loop_timer_active(&t->next))
		http_pool_close(&t->pool, t->loop, on_closed, t->loop);
}

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	container_of(r, struct attempt, http)->status = status;
}

static void on_done(struct http_request *r, const struct err *e)
{
	struct attempt *a = container_of(r, struct attempt, http);
	struct traffic *t = a->traffic;
	/* The header acknowledges a write, but a page needs its body. */
	const bool has_succeeded = a->status / 100 == 2 && (e == NULL || t->config.writes);

	pthread_mutex_lock(&t->lock);
	t->samples[a->number].ended_ms = system_monotonic_ms();
	t->samples[a->number].state = has_succeeded ? SAMPLE_SUCCEEDED : SAMPLE_FAILED;
	pthread_mutex_unlock(&t->lock);
	loop_timer_stop(&a->deadline);
	free(a);
	t->running--;
	end_if_stopped(t);
}

static void on_deadline(struct loop_timer *timer)
{
	http_request_cancel(&container_of(timer, struct attempt, deadline)->http);
}

static size_t add_sample(struct traffic *t)
{
	size_t number;

	pthread_mutex_lock(&t->lock);
	ARRAY_GROW(t->samples, t->count, t->cap);
	number = t->count++;
	t->samples[number] = (struct sample){ .sent_ms = system_monotonic_ms() };
	pthread_mutex_unlock(&t->lock);
	return number;
}

static void send_request(struct traffic *t)
{
	static const struct http_request_ops ops = { .on_header = on_header, .on_done = on_done };
	const struct http_header type = { BYTES_STR("content-type"),
					  BYTES_STR("application/json") };
	const struct traffic_config *c = &t->config;
	struct attempt *a = NEW(struct attempt);
	scoped_err struct err *e = NULL;
	scoped_buf body = { 0 };

	a->traffic = t;
	a->number = add_sample(t);
	if (c->writes)
		buf_printf(&body,
			   "{\"metadata\":{\"name\":\"write-%zu\"},\"data\":{\"v\":\"%*s\"}}",
			   a->number, (int)c->write_bytes, "");
	a->http = (struct http_request){ .to = c->to.address,
					 .tls = c->to.tls,
					 .server_name = c->to.server_name,
					 .host = c->host,
					 .method = c->writes ? "POST" : "GET",
					 .path = c->path,
					 .headers = &type,
					 .header_count = c->writes,
					 .body = buf_bytes(&body),
					 .ops = &ops };
	if (c->writes) {
		a->http.pool = &t->pool;
		a->http.pool_key = POOL_KEY;
		a->http.reused = http_pool_take(&t->pool, c->to.tls, POOL_KEY);
	}
	t->running++;
	loop_timer_init(&a->deadline, t->loop, on_deadline);
	loop_timer_start(&a->deadline, c->writes ? WRITE_TIMEOUT_MS : TRAFFIC_TIMEOUT_MS);
	e = http_request_start(t->loop, &a->http);
	if (e != NULL)
		on_done(&a->http, e);
}

static void on_next(struct loop_timer *timer)
{
	struct traffic *t = container_of(timer, struct traffic, next);
	uint64_t now_ms = loop_now_ms(t->loop);

	loop_timer_start(timer, t->config.interval_ms);
	if (t->config.writes && t->pool.count == 0) {
		if (now_ms - t->connected_ms < t->running * CONNECT_PAUSE_MS)
			return;
		t->connected_ms = now_ms;
	}
	send_request(t);
}

struct traffic *traffic_start(const struct traffic_config *config)
{
	struct traffic *t = NEW(struct traffic);

	t->config = *config;
	t->config.interval_ms = max(config->interval_ms, (uint64_t)TRAFFIC_INTERVAL_MS);
	t->loop = loop_new(config->writes ? "writer" : "client");
	http_pool_init(&t->pool);
	pthread_mutex_init(&t->lock, NULL);
	loop_timer_init(&t->next, t->loop, on_next);
	loop_timer_start(&t->next, 0);
	loop_thread_start(t->loop);
	return t;
}

static void on_stop(struct loop_post *post)
{
	struct traffic *t = container_of(post, struct traffic, stop);

	loop_timer_stop(&t->next);
	end_if_stopped(t);
}

void traffic_stop(struct traffic *t)
{
	if (t == NULL || t->loop == NULL)
		return;
	loop_post(t->loop, &t->stop, on_stop);
	loop_thread_join(t->loop);
	loop_free(t->loop);
	t->loop = NULL;
}

void traffic_free(struct traffic *t)
{
	if (t == NULL)
		return;
	traffic_stop(t);
	pthread_mutex_destroy(&t->lock);
	free(t->samples);
	free(t);
}

struct sample_figures traffic_sum_up(struct traffic *t, uint64_t begin_ms, uint64_t end_ms)
{
	struct sample_figures f;

	pthread_mutex_lock(&t->lock);
	f = samples_sum_up(t->samples, t->count, begin_ms, end_ms);
	pthread_mutex_unlock(&t->lock);
	return f;
}

static bool has_only_successes(struct traffic *t, uint64_t period_ms, uint64_t ago_ms)
{
	const uint64_t end_ms = system_monotonic_ms() - ago_ms;
	const struct sample_figures f =
		traffic_sum_up(t, end_ms - period_ms - t->config.interval_ms, end_ms);

	return f.failed == 0 && f.running == 0 && f.succeeded > 0;
}

/* Over a slow network, the latest requests are always still running. */
bool traffic_is_working(struct traffic *t, uint64_t period_ms)
{
	const uint64_t now_ms = system_monotonic_ms();

	if (traffic_sum_up(t, now_ms - TRAFFIC_TIMEOUT_MS, now_ms).failed > 0)
		return false;
	return has_only_successes(t, period_ms, QUICK_MS) ||
	       has_only_successes(t, period_ms, TRAFFIC_TIMEOUT_MS);
}

const struct sample *traffic_samples(const struct traffic *t, size_t *ret_count)
{
	*ret_count = t->count;
	return t->samples;
}
