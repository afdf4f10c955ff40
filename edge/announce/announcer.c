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

static void read_arp(struct announcer *a)
{
	struct pollfd ready = { .fd = a->arp.fd, .events = POLLIN };

	for (int i = 0; i < FRAMES_A_TURN && poll(&ready, 1, 0) > 0; i++) {
		struct arp_request frame;
		const enum arp_frame kind = arp_read(&a->arp, &frame);
		struct ip ip = { .len = 4 };

		if (kind == ARP_NOTHING)
			continue;
		memcpy(ip.bytes, kind == ARP_REPLY ? frame.sender : frame.target, ip.len);
		if (kind == ARP_REPLY)
			election_add_answer(&a->election, &ip, loop_now_ms(a->loop));
		else if (election_holds(&a->election, &ip))
			arp_reply(&a->arp, &frame);
	}
}

static void read_ndp(struct announcer *a)
{
	struct pollfd ready = { .fd = a->ndp.fd, .events = POLLIN };

	for (int i = 0; i < FRAMES_A_TURN && poll(&ready, 1, 0) > 0; i++) {
		struct ndp_solicitation message;
		const enum ndp_message kind = ndp_read(&a->ndp, &message);
		struct ip target = { .len = 16 };

		if (kind == NDP_NOTHING)
			continue;
		memcpy(target.bytes, message.target, target.len);
		if (kind == NDP_ADVERTISEMENT)
			election_add_answer(&a->election, &target, loop_now_ms(a->loop));
		else if (election_holds(&a->election, &target))
			ndp_reply(&a->ndp, &message);
	}
}

static void send_effects(struct announcer *a)
{
	const struct ip *node = &a->election.node;

	for (size_t i = 0; i < a->effects.announce.count; i++) {
		const struct ip *ip = &a->effects.announce.items[i];

		if (ip->len == 4 && a->arp.fd >= 0)
			arp_announce(&a->arp, ip->bytes);
		if (ip->len == 16 && a->ndp.fd >= 0)
			ndp_announce(&a->ndp, ip->bytes);
	}
	for (size_t i = 0; i < a->effects.probed.count; i++) {
		const struct ip *ip = &a->effects.probed.items[i];

		if (node->len == 4 && a->arp.fd >= 0)
			arp_ask(&a->arp, node->bytes, ip->bytes);
		if (node->len == 16 && a->ndp.fd >= 0)
			ndp_ask(&a->ndp, node->bytes, ip->bytes);
	}
	if (a->claims.fd >= 0)
		claims_send(&a->claims, &a->effects);
	election_effects_clear(&a->effects);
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

static bool on_missing(void *data, const struct ip *address)
{
	const struct announcer *a = data;

	return election_vouches_for(&a->election, address, loop_now_ms(a->loop));
}

static void on_relayed(void *data, const struct ip *address)
{
	struct announcer *a = data;

	election_receive_relayed(&a->election, address, loop_now_ms(a->loop));
}

static void on_echo(void *data, bool is_large)
{
	struct announcer *a = data;

	mtu_check_add_echo(&a->election.mtu, is_large);
}

static void run_turn(struct announcer *a)
{
	const struct claims_reader reader = { on_claim, on_missing, on_relayed, on_echo, a };
	const uint64_t now_ms = loop_now_ms(a->loop);

	if (has_lost_link(a)) {
		close_sockets(a);
		edge_link_send(a->agent, &(struct edge_message){ .type = EDGE_ANNOUNCE_NO_LINK });
	}
	/* Input comes first: after a pause of this process, a living holder would seem dead. */
	for (int i = 0; i < FRAMES_A_TURN && a->claims.fd >= 0; i++) {
		if (!claims_receive(&a->claims, &reader))
			break;
	}
	read_arp(a);
	read_ndp(a);
	election_step(&a->election, now_ms, &a->effects);
	for (size_t i = 0; i < a->effects.change_count; i++)
		report_change(a, a->effects.claims[i]);
	send_effects(a);
	loop_timer_start(&a->timer, a->effects.next_ms - min(a->effects.next_ms, now_ms));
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
		a->election.link.neighbours = m->addresses.neighbours;
		election_set(&a->election, m->addresses.items, m->addresses.count,
			     loop_now_ms(a->loop), &a->effects);
		return NULL;
	case EDGE_ANNOUNCE_RESUME:
		election_resume(&a->election, &m->claim, loop_now_ms(a->loop));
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
