/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: waits for ARP requests, neighbour solicitations, claims of other nodes and changed addresses,
 * and carries out what the election decides.
 *
 * If the interface goes down, the sockets are closed until the agent sends new ones. Other nodes then
 * receive no claims, and take the addresses over.
 */
#include "edge/announce/announcer.h"

#include <poll.h>
#include <unistd.h>

#include "edge/announce/claims.h"
#include "net/arp.h"
#include "net/ndp.h"

/* Requests and datagrams that are handled before timers again. */
#define FRAMES_A_TURN 256

enum { SOCKET_ARP, SOCKET_NDP, SOCKET_CLAIMS, SOCKETS };

struct announcer {
	struct loop *loop;
	struct edge_link *agent;
	struct arp arp;
	struct ndp ndp; /* Only with IPv6 addresses. */
	struct claims_socket claims;
	struct reader {
		struct loop_fd_watch watch;
		struct announcer *owner;
	} readers[SOCKETS];
	struct loop_timer timer;
	uint64_t claim_ms; /* When all claims are sent again. */
	struct election election;
	struct election_effects effects; /* Not yet carried out. */
};

/* ---- the link ---- */

static bool has_lost_link(const struct announcer *a)
{
	struct pollfd errors[] = { { .fd = a->arp.fd },
				   { .fd = a->ndp.fd },
				   { .fd = a->claims.fd } };

	return poll(errors, ARRAY_SIZE(errors), 0) > 0;
}

static void close_sockets(struct announcer *a)
{
	for (size_t i = 0; i < SOCKETS; i++)
		loop_unwatch_fd(&a->readers[i].watch);
	arp_close(&a->arp);
	ndp_close(&a->ndp);
	if (a->claims.fd >= 0)
		close(a->claims.fd);
	a->claims.fd = -1;
}

static void answer_requests(const struct announcer *a)
{
	struct pollfd ready = { .fd = a->arp.fd, .events = POLLIN };

	for (int i = 0; i < FRAMES_A_TURN && poll(&ready, 1, 0) > 0; i++) {
		struct arp_request request;
		struct ip target = { .len = 4 };

		if (!arp_read_request(&a->arp, &request))
			continue;
		memcpy(target.bytes, request.target, 4);
		if (election_holds(&a->election, &target))
			arp_reply(&a->arp, &request);
	}
}

static void answer_solicitations(const struct announcer *a)
{
	struct pollfd ready = { .fd = a->ndp.fd, .events = POLLIN };

	for (int i = 0; i < FRAMES_A_TURN && poll(&ready, 1, 0) > 0; i++) {
		struct ndp_solicitation s;
		struct ip target = { .len = 16 };

		if (!ndp_read_solicitation(&a->ndp, &s))
			continue;
		memcpy(target.bytes, s.target, 16);
		if (election_holds(&a->election, &target))
			ndp_reply(&a->ndp, &s);
	}
}

static void send_effects(struct announcer *a)
{
	for (size_t i = 0; i < a->effects.announce_count; i++) {
		const struct ip *ip = &a->effects.announce[i];

		if (ip->len == 4 && a->arp.fd >= 0)
			arp_announce(&a->arp, ip->bytes);
		if (ip->len == 16 && a->ndp.fd >= 0)
			ndp_announce(&a->ndp, ip->bytes);
	}
	if (a->claims.fd >= 0)
		claims_send(&a->claims, &a->effects);
	a->effects.announce_count = 0;
	a->effects.claim_count = 0;
}

/* ---- the election ---- */

static void report_change(const struct announcer *a, struct election_claim claim)
{
	edge_link_send(a->agent,
		       &(struct edge_message){ .type = EDGE_ANNOUNCE_CHANGE, .claim = claim });
}

static void on_claim(void *data, const struct ip *from, const struct election_claim *claim)
{
	struct announcer *a = data;
	const bool was_held = election_holds(&a->election, &claim->ip);

	election_receive(&a->election, from, claim, loop_now_ms(a->loop));
	if (was_held && !election_holds(&a->election, &claim->ip))
		report_change(a, (struct election_claim){ .ip = claim->ip, .released = true });
}

static void run_turn(struct announcer *a)
{
	const uint64_t now_ms = loop_now_ms(a->loop);

	if (has_lost_link(a)) {
		close_sockets(a);
		edge_link_send(a->agent, &(struct edge_message){ .type = EDGE_ANNOUNCE_NO_LINK });
	}
	/* Claims come first: after a pause of this process, a living holder would seem dead. */
	for (int i = 0; i < FRAMES_A_TURN && a->claims.fd >= 0; i++) {
		if (!claims_receive(&a->claims, on_claim, a))
			break;
	}
	election_step(&a->election, now_ms, &a->effects);
	for (size_t i = 0; i < a->effects.claim_count; i++)
		report_change(a, a->effects.claims[i]);
	if (now_ms >= a->claim_ms) {
		election_claims(&a->election, &a->effects);
		a->claim_ms = now_ms + ELECTION_CLAIM_MS;
	}
	send_effects(a);
	answer_requests(a);
	answer_solicitations(a);
	loop_timer_start(&a->timer, min(a->effects.next_ms, a->claim_ms) - now_ms);
	if (a->election.count == 0)
		loop_stop(a->loop);
}

static void on_timer(struct loop_timer *timer)
{
	run_turn(container_of(timer, struct announcer, timer));
}

static void on_readable(struct loop_fd_watch *watch)
{
	run_turn(container_of(watch, struct reader, watch)->owner);
}

/* ---- messages of the agent ---- */

static struct err *watch_socket(struct announcer *a, struct reader *reader, int fd)
{
	ASSERT(reader->watch.poll == NULL);
	*reader = (struct reader){ .watch = { .on_readable = on_readable }, .owner = a };
	election_rejoin(&a->election, loop_now_ms(a->loop));
	a->claim_ms = 0;
	return loop_watch_fd(a->loop, &reader->watch, fd);
}

static void set_interface(struct announcer *a, const struct edge_message *m)
{
	a->arp.interface_index = m->interface.index;
	a->ndp.interface_index = m->interface.index;
	a->claims.interface_index = m->interface.index;
	memcpy(a->arp.mac, m->interface.mac, sizeof(a->arp.mac));
	memcpy(a->ndp.mac, m->interface.mac, sizeof(a->ndp.mac));
}

struct err *announcer_apply(struct announcer *a, const struct edge_message *m)
{
	loop_timer_start(&a->timer, 0);
	/* The link was lost while this socket was on its way. */
	if (edge_type_has_socket(m->type) && m->type != EDGE_ANNOUNCE_ARP && a->arp.fd < 0) {
		close(m->fd);
		return NULL;
	}
	switch (m->type) {
	case EDGE_ANNOUNCE_ADDRESSES:
		a->election.node = m->addresses.node;
		a->claims.node = m->addresses.node;
		election_set(&a->election, m->addresses.items, m->addresses.count,
			     loop_now_ms(a->loop), &a->effects);
		return NULL;
	case EDGE_ANNOUNCE_RESUME:
		election_resume(&a->election, &m->claim);
		return NULL;
	case EDGE_ANNOUNCE_OFFER:
		election_offer(&a->election, &a->effects);
		send_effects(a);
		a->claim_ms = loop_now_ms(a->loop) + ELECTION_OFFER_MS;
		return NULL;
	case EDGE_ANNOUNCE_ARP:
		set_interface(a, m);
		a->arp.fd = m->fd;
		return watch_socket(a, &a->readers[SOCKET_ARP], m->fd);
	case EDGE_ANNOUNCE_CLAIMS:
		a->claims.fd = m->fd;
		return watch_socket(a, &a->readers[SOCKET_CLAIMS], m->fd);
	case EDGE_ANNOUNCE_GROUPS:
		a->ndp.group_fd = m->fd;
		return NULL;
	case EDGE_ANNOUNCE_NDP:
		a->ndp.fd = m->fd;
		return watch_socket(a, &a->readers[SOCKET_NDP], m->fd);
	default:
		return err_new(ERR_PROTOCOL, "the message is not about load balancers");
	}
}

struct announcer *announcer_new(struct loop *loop, struct edge_link *agent)
{
	struct announcer *a = NEW(struct announcer);

	a->loop = loop;
	a->agent = agent;
	a->arp.fd = a->ndp.fd = a->ndp.group_fd = a->claims.fd = -1;
	loop_timer_init(&a->timer, loop, on_timer);
	return a;
}
