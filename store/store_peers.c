/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: dispatches the transport's callbacks.
 *
 * A message is accepted only while its sender is the process whose Hello came last (by Raft id).
 * Messages of an earlier process with the same member name are dropped.
 */
#include "base/log.h"
#include "base/metrics.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

METRIC_COUNTER(malformed, "tripod_peer_messages_malformed_total",
	       "Peer messages that could not be decoded");

static void on_up(void *data, const char *name, uint64_t raft_id, struct bytes packed)
{
	struct store *s = data;
	struct store_peer *p = store_peer_by_name(s, name);
	Tripod__Peer__Hello *hello;

	if (s->failed || p == NULL || standing_refuses_id(s, p, raft_id))
		return;
	hello = tripod__peer__hello__unpack(NULL, packed.len, packed.data);
	if (hello == NULL || raft_id == 0) {
		metric_add(&malformed, 1);
		if (hello != NULL)
			tripod__peer__hello__free_unpacked(hello, NULL);
		return;
	}
	reports_peer_up(p, raft_id, hello);
	p->up = true;
	p->raft_id = raft_id;
	p->witness = hello->witness;
	p->reported = (struct store_report){ 0 };
	p->idle = (struct idle_peer){ .session = hello->session };
	p->sent_commit = 0;
	p->silent_ticks = 0;
	p->heard_term = 0;
	p->joining_ms = 0;
	p->lost_tail = 0;
	p->snapshot_failures = 0;
	send_window_reset(&p->window);
	peer_set_announce(s, p, hello->address);
	peer_addresses_up(s, p, hello->address);
	form_loop_up(s, p, hello);
	if (!s->failed)
		reports_ask(s, p);
	tripod__peer__hello__free_unpacked(hello, NULL);
	if (raft_id == s->leader)
		forward_again(s);
	s->publication.dirty = true;
	raft_loop_turn(s);
}

static void on_down(void *data, const char *name, bool refused)
{
	struct store *s = data;
	struct store_peer *p = store_peer_by_name(s, name);
	bool led;

	if (s->failed || p == NULL)
		return;
	led = p->raft_id != 0 && p->raft_id == s->leader;
	p->up = false;
	form_loop_down(s, p);
	if (refused && led && s->core != NULL && !s->stopping)
		raft_loop_leader_gone(s);
	s->publication.dirty = true;
	raft_loop_turn(s);
}

/*
 * Accepts a new member of an existing cluster. Members that form a new cluster know each other, so
 * that two configurations cannot be mixed up.
 */
static void on_unknown(void *data, const char *name, struct bytes packed)
{
	struct store *s = data;
	Tripod__Peer__Hello *hello = tripod__peer__hello__unpack(NULL, packed.len, packed.data);

	if (hello == NULL)
		return;
	if (!s->failed && !s->stopping && (s->meta.formed != WAL_NEW || hello->formed))
		(void)peer_set_add(s, name, hello->address);
	tripod__peer__hello__free_unpacked(hello, NULL);
}

static void dispatch_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m)
{
	if (standing_contradicts(p) && m->body_case != TRIPOD__PEER__MESSAGE__BODY_REPORT)
		return;
	switch (m->body_case) {
	case TRIPOD__PEER__MESSAGE__BODY_FORWARD:
	case TRIPOD__PEER__MESSAGE__BODY_FORWARD_REFUSED:
		forward_message(s, p, m);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_READ_INDEX:
	case TRIPOD__PEER__MESSAGE__BODY_READ_INDEX_RESULT:
	case TRIPOD__PEER__MESSAGE__BODY_CONFIRM_TERM:
	case TRIPOD__PEER__MESSAGE__BODY_CONFIRM_TERM_RESULT:
		read_message(s, p, m);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_FORM:
	case TRIPOD__PEER__MESSAGE__BODY_FORM_RESULT:
	case TRIPOD__PEER__MESSAGE__BODY_JOIN:
	case TRIPOD__PEER__MESSAGE__BODY_JOIN_RESULT:
		form_loop_message(s, p, m);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_LEASE:
	case TRIPOD__PEER__MESSAGE__BODY_LEASE_RESULT:
		lease_message(s, p, m);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_BROADCAST:
		broadcast_message(s, m->broadcast);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_WITNESS_REPORT:
	case TRIPOD__PEER__MESSAGE__BODY_WITNESS_ANSWER:
		witness_message(s, p, m);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_PEER_ADDRESS:
		peer_addresses_message(s, m->peer_address);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_IDLE:
		idle_message(s, p, m->idle);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_REPORT:
		reports_message(s, p, m->report);
		break;
	default:
		break; /* From a later version. */
	}
}

static void on_message(void *data, const char *name, uint64_t raft_id, struct bytes packed)
{
	struct store *s = data;
	struct store_peer *p = store_peer_by_name(s, name);
	struct peer_message m;
	struct err *e;

	if (s->failed || p == NULL || !p->up || raft_id != p->raft_id)
		return;
	p->silent_ticks = 0;
	arena_reset(&s->scratch);
	e = peer_unpack(packed, raft_id, &s->scratch, &m);
	if (e != NULL) {
		metric_add(&malformed, 1);
		log_warn("malformed message", LOG_STR("peer", name), LOG_ERR(e));
		err_free(e);
		return;
	}
	if (m.is_rpc)
		raft_loop_receive(s, &m.rpc, m.quiet);
	else
		dispatch_message(s, p, m.message);
	peer_message_free(&m);
	raft_loop_turn(s);
}

const struct transport_events store_transport_events = {
	.on_up = on_up,
	.on_down = on_down,
	.on_message = on_message,
	.on_unknown = on_unknown,
};
