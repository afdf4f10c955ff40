/* SPDX-License-Identifier: Apache-2.0 */
/* io: the waiting connections of a drill. Each is OPENING until its response begins, then OPEN, then ENDED. */
#include "lab/drill/waiters.h"

#include <pthread.h>
#include <stdio.h>

#include "base/os/system_clock.h"
#include "cli/host/host.h"
#include "net/http/http_client.h"

#define OPEN_MS  5000
#define RETRY_MS 100

struct waiter {
	struct http_request http;
	struct waiters *all;
	struct loop_timer
		timer; /* The deadline of a request that opens, or the pause before the next. */
	bool is_running;
	struct waiter_sample sample; /* Under the lock. */
};

struct waiters {
	struct waiters_config config;
	struct loop *loop;
	struct loop_post stop;
	bool is_stopping;
	pthread_mutex_t lock;
	struct waiter list[WAITERS_COUNT];
};

static void end_if_stopped(struct waiters *all)
{
	for (size_t i = 0; i < WAITERS_COUNT; i++)
		if (all->list[i].is_running)
			return;
	loop_stop(all->loop);
}

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	struct waiter *w = container_of(r, struct waiter, http);

	if (status != 200) {
		http_request_cancel(r);
		return;
	}
	loop_timer_stop(&w->timer);
	pthread_mutex_lock(&w->all->lock);
	w->sample.state = WAITER_OPEN;
	for (size_t i = 0; i < n; i++)
		if (bytes_eq_str(headers[i].name, WAITER_NODE_HEADER))
			snprintf(w->sample.node, sizeof(w->sample.node), "%.*s",
				 (int)headers[i].value.len, (const char *)headers[i].value.data);
	pthread_mutex_unlock(&w->all->lock);
}

static void on_done(struct http_request *r, const struct err *e)
{
	struct waiter *w = container_of(r, struct waiter, http);

	w->is_running = false;
	if (w->all->is_stopping) {
		end_if_stopped(w->all);
	} else if (w->sample.state == WAITER_OPENING) {
		loop_timer_start(&w->timer, RETRY_MS);
	} else {
		pthread_mutex_lock(&w->all->lock);
		w->sample.state = WAITER_ENDED;
		w->sample.ended_ms = system_monotonic_ms();
		snprintf(w->sample.cause, sizeof(w->sample.cause), "%s",
			 e != NULL ? e->message : "the server has ended its response");
		pthread_mutex_unlock(&w->all->lock);
	}
}

static void send_request(struct waiter *w)
{
	static const struct http_request_ops ops = { .on_header = on_header, .on_done = on_done };
	const struct waiters_config *c = &w->all->config;
	scoped_err struct err *e = NULL;

	w->http = (struct http_request){ .to = c->to.address,
					 .tls = c->to.tls,
					 .server_name = c->to.server_name,
					 .method = c->posts ? "POST" : "GET",
					 .path = c->path,
					 .streams = c->posts,
					 .body_length = c->posts,
					 .ops = &ops };
	e = http_request_start(w->all->loop, &w->http);
	w->is_running = e == NULL;
	loop_timer_start(&w->timer, w->is_running ? OPEN_MS : RETRY_MS);
}

static void on_timer(struct loop_timer *timer)
{
	struct waiter *w = container_of(timer, struct waiter, timer);

	if (w->is_running)
		http_request_cancel(&w->http);
	else
		send_request(w);
}

struct err *waiters_start(const struct waiters_config *config, struct waiters **ret)
{
	struct waiters *all;
	int home = -1;

	TRY(host_netns_enter(config->netns, &home)); /* The thread inherits it. */
	all = NEW(struct waiters);
	all->config = *config;
	all->loop = loop_new("waiters");
	pthread_mutex_init(&all->lock, NULL);
	for (struct waiter *w = all->list; w < all->list + WAITERS_COUNT; w++) {
		w->all = all;
		loop_timer_init(&w->timer, all->loop, on_timer);
		/* Not all at once: the web server's queue of connections is short. */
		loop_timer_start(&w->timer, (uint64_t)(w - all->list) * 10);
	}
	loop_thread_start(all->loop);
	host_netns_leave(home);
	*ret = all;
	return NULL;
}

static void on_stop(struct loop_post *post)
{
	struct waiters *all = container_of(post, struct waiters, stop);

	all->is_stopping = true;
	for (struct waiter *w = all->list; w < all->list + WAITERS_COUNT; w++) {
		loop_timer_stop(&w->timer);
		if (w->is_running)
			http_request_cancel(&w->http);
	}
	end_if_stopped(all);
}

void waiters_free(struct waiters *w)
{
	if (w == NULL)
		return;
	loop_post(w->loop, &w->stop, on_stop);
	loop_thread_join(w->loop);
	loop_free(w->loop);
	pthread_mutex_destroy(&w->lock);
	free(w);
}

void waiters_read(struct waiters *w, struct waiter_sample ret[static WAITERS_COUNT])
{
	pthread_mutex_lock(&w->lock);
	for (size_t i = 0; i < WAITERS_COUNT; i++)
		ret[i] = w->list[i].sample;
	pthread_mutex_unlock(&w->lock);
}

bool waiters_are_open(struct waiters *w)
{
	struct waiter_sample samples[WAITERS_COUNT];

	waiters_read(w, samples);
	for (size_t i = 0; i < WAITERS_COUNT; i++)
		if (samples[i].state == WAITER_OPENING)
			return false;
	return true;
}
