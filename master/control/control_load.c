/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a master that can serve agents tells the others how many sessions it has, once in each
 * interval of heartbeats. Those with many more send agents to it
 * (api/server/session/session_balance.h). Interim reports tell the leader that it is still ready
 * (api/server/session/master_presence.h).
 */
#include "api/server/session/session_table.h"
#include "base/progress.h"
#include "master/control/control.h"

#define NOT_READY_MS 250

struct load_reporter {
	struct control_lane *lane;
	struct loop_timer timer;
	uint64_t load_due_ms;
	struct loop_later later;
};

static void on_timer(struct loop_timer *timer)
{
	struct load_reporter *r = container_of(timer, struct load_reporter, timer);
	const struct control_config *config = r->lane->config;
	const uint32_t beat_ms = session_table_pace(config->sessions).beat_ms;
	const uint64_t now_ms = loop_now_ms(r->lane->loop);
	const bool is_interim = now_ms < r->load_due_ms;
	struct store_status status;
	scoped_buf report = { 0 };

	store_status_get(config->store, &status);
	if (!status.ready || progress_is_stalled() || !session_table_admits(config->sessions)) {
		loop_timer_start(timer, NOT_READY_MS);
		return;
	}
	loop_timer_start(timer, min(beat_ms, (uint32_t)PRESENCE_REPORT_MS));
	if (!is_interim)
		r->load_due_ms = now_ms + beat_ms;
	session_table_pack_load(config->sessions, config->name,
				(uint32_t)store_master_count(&status), is_interim, &report);
	store_broadcast(config->store, buf_bytes(&report));
}

static void *open_reporter(struct control_lane *l)
{
	struct load_reporter *r = NEW(struct load_reporter);

	r->lane = l;
	loop_timer_init(&r->timer, l->loop, on_timer);
	r->load_due_ms = loop_now_ms(l->loop) + session_table_pace(l->config->sessions).beat_ms;
	loop_timer_start(&r->timer, 0);
	return r;
}

static void on_closed(struct loop_later *later)
{
	struct load_reporter *r = container_of(later, struct load_reporter, later);

	r->lane->closed(r->lane);
	free(r);
}

static void close_reporter(void *component)
{
	struct load_reporter *r = component;

	loop_timer_stop(&r->timer);
	loop_later(r->lane->loop, &r->later, on_closed);
}

const struct control_component control_load = { .name = "session-load",
						.open = open_reporter,
						.close = close_reporter };
