/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: connects departure_step.c and the node's proxies with the session.
 *
 * Both directions poll, and only during a wait of at most POD_DEPARTURE_MS. A lost message costs no more than that.
 */
#include "agent/network/departure/departures.h"

#include "agent/network/departure/departure_step.h"

#define ASK_AGAIN_MS 500 /* The session may have moved. */

struct departures {
	struct pod_traffic traffic;
	struct departures_config config;
	/* For the pods of this node. */
	int64_t asked, everywhere;
	uint64_t asked_ms;
	/* The master's last question. It is open while the timer runs. */
	int64_t question;
	uint64_t question_ms;
	struct loop_timer answer;
};

static void ask_master(struct departures *d, int64_t revision, uint64_t now_ms)
{
	const bool is_recent = now_ms < d->asked_ms + ASK_AGAIN_MS;

	if (is_recent && revision <= d->asked)
		return;
	d->asked = revision;
	d->asked_ms = now_ms;
	d->config.send(d->config.data, revision, 0);
}

static bool has_left(struct pod_traffic *traffic, struct pod_departure *pod)
{
	struct departures *d = container_of(traffic, struct departures, traffic);
	const uint64_t now_ms = loop_now_ms(d->config.loop);

	departure_step(pod, d->config.services, d->everywhere, now_ms);
	if (pod->state == DEPARTURE_SPREADING)
		ask_master(d, pod->revision, now_ms);
	return pod->state == DEPARTURE_OVER;
}

static void on_answer_timer(struct loop_timer *timer)
{
	struct departures *d = container_of(timer, struct departures, answer);

	if (d->config.has_applied(d->config.data, d->question))
		d->config.send(d->config.data, 0, d->question);
	else if (loop_now_ms(d->config.loop) < d->question_ms + POD_DEPARTURE_MS)
		loop_timer_start(timer, POD_DEPARTURE_POLL_MS);
}

void departures_receive(struct departures *d, int64_t wanted, int64_t applied)
{
	if (applied > 0)
		d->everywhere = applied;
	if (wanted <= 0)
		return;
	d->question = wanted;
	d->question_ms = loop_now_ms(d->config.loop);
	loop_timer_start(&d->answer, 0);
}

struct departures *departures_new(const struct departures_config *config)
{
	struct departures *d = NEW(struct departures);

	d->traffic.has_left = has_left;
	d->config = *config;
	loop_timer_init(&d->answer, config->loop, on_answer_timer);
	return d;
}

void departures_free(struct departures *d)
{
	if (d == NULL)
		return;
	loop_timer_stop(&d->answer);
	free(d);
}

struct pod_traffic *departures_for_pods(struct departures *d)
{
	return &d->traffic;
}
