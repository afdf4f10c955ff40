/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: asks every member that connects for its report and for a ReadIndex. A leader of any version
 * answers the latter only after a majority has confirmed its term, and the probe's Raft id is part
 * of no majority.
 */
#include "store/raft/peer_codec.h"
#include "store/repair/repair.h"

#define ASK_MS  200
#define WAIT_MS 10000
/* Members with a torn log wait 10 s for this one before they elect a leader. */
#define ELECTION_WAIT_MS 25000

static void send_message(struct majority_probe *probe, const char *name,
			 const Tripod__Peer__Message *m)
{
	struct transport_part part = { 0 };
	scoped_buf packed = { 0 };

	peer_pack(m, &packed);
	part.bytes = buf_bytes(&packed);
	probe->transport->ops->send(probe->transport, name, &part, 1, false);
}

static void ask_peer(struct majority_probe *probe, const char *name)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__ReadIndex read = TRIPOD__PEER__READ_INDEX__INIT;
	Tripod__Peer__Report report = TRIPOD__PEER__REPORT__INIT;

	report.wants_answer = true;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_REPORT;
	m.report = &report;
	send_message(probe, name, &m);
	read.sequence = probe->raft_id;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_READ_INDEX;
	m.read_index = &read;
	send_message(probe, name, &m);
}

static struct probed_peer *find_peer(struct majority_probe *probe, const char *name)
{
	for (size_t i = 0; i < probe->peer_count; i++) {
		if (strcmp(probe->peers[i].name, name) == 0)
			return &probe->peers[i];
	}
	return NULL;
}

static void on_stopped(void *data)
{
	struct majority_probe *probe = data;

	probe->done(probe);
}

static void on_timer(struct loop_timer *timer)
{
	struct majority_probe *probe = container_of(timer, struct majority_probe, timer);

	if (probe->found || loop_now_ms(probe->loop) >= probe->until_ms) {
		probe->transport->ops->stop(probe->transport, on_stopped, probe);
		return;
	}
	for (size_t i = 0; i < probe->peer_count; i++)
		ask_peer(probe, probe->peers[i].name);
	loop_timer_start(timer, ASK_MS);
}

static void on_up(void *data, const char *name, uint64_t raft_id, struct bytes hello)
{
	struct majority_probe *probe = data;

	ask_peer(probe, name);
	if (find_peer(probe, name) != NULL || probe->peer_count == CONF_MEMBERS_MAX ||
	    !conf_name_valid(name))
		return;
	memcpy(probe->peers[probe->peer_count++].name, name, strlen(name) + 1);
	if (probe->wait_ms == 0 && probe->peer_count > 1)
		probe->until_ms = loop_now_ms(probe->loop) + ELECTION_WAIT_MS;
}

static void on_down(void *data, const char *name, bool refused)
{
}

static void on_message(void *data, const char *name, uint64_t raft_id, struct bytes packed)
{
	Tripod__Peer__Message *m = tripod__peer__message__unpack(NULL, packed.len, packed.data);
	struct majority_probe *probe = data;
	struct probed_peer *peer = find_peer(probe, name);

	if (m == NULL)
		return;
	if (peer != NULL && m->body_case == TRIPOD__PEER__MESSAGE__BODY_REPORT)
		peer->log_end =
			(struct log_end){ m->report->last_log_term, m->report->last_log_index };
	probe->found |= m->body_case == TRIPOD__PEER__MESSAGE__BODY_READ_INDEX_RESULT &&
			m->read_index_result->ok &&
			m->read_index_result->sequence == probe->raft_id;
	tripod__peer__message__free_unpacked(m, NULL);
}

/* Only the damaged store knew the members that have joined later. They connect by themselves. */
static void on_unknown(void *data, const char *name, struct bytes hello)
{
	struct majority_probe *probe = data;

	err_free(probe->transport->ops->set_peer(probe->transport, name, NULL));
}

static void set_hello(struct majority_probe *probe)
{
	Tripod__Peer__Hello hello = TRIPOD__PEER__HELLO__INIT;
	scoped_buf packed = { 0 };
	size_t len;

	hello.protocol = 1;
	hello.cluster = (char *)probe->config->cluster;
	hello.name = (char *)probe->config->name;
	hello.raft_id = probe->raft_id;
	hello.joining = true;
	hello.witness = probe->config->witness;
	len = tripod__peer__hello__get_packed_size(&hello);
	packed.len = tripod__peer__hello__pack(&hello, buf_reserve(&packed, len));
	probe->transport->ops->set_hello(probe->transport, buf_bytes(&packed));
}

struct err *majority_probe_start(struct majority_probe *probe)
{
	static const struct transport_events events = { on_up, on_down, on_message, on_unknown };

	ASSERT(probe->raft_id != 0 && !probe->found && probe->peer_count == 0);
	probe->loop = probe->config->loop;
	probe->until_ms = loop_now_ms(probe->loop) + (probe->wait_ms ?: WAIT_MS);
	set_hello(probe);
	TRY(probe->transport->ops->start(probe->transport, &events, probe));
	loop_timer_init(&probe->timer, probe->loop, on_timer);
	loop_timer_start(&probe->timer, ASK_MS);
	return NULL;
}
