/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see reach_rules.h.
 *
 * A peer's key is the first address of its range, so a packet costs a few lookups in hash tables, however
 * many nodes there are. The sets `sent` and `heard` hold the keys that were just reported, and the
 * kernel lets them expire. Only connections that begin at or behind this node count: what a deaf
 * machine sends of its own accord is no answer.
 *
 * Of the packets to a machine's own address only those of Services and HAProxy are reported, and answers
 * only while one is `expected`. So the heartbeats of agents and masters wake nobody.
 *
 * No rule drops the traffic of pods, so the table does no harm when the agent has ended.
 */
#include "agent/network/reach/reach_rules.h"

#include "agent/network/pod/cni.h"
#include "agent/network/proxy/health_ports.h"
#include "agent/network/proxy/proxy.h"
#include "agent/network/reach/packet_log.h"
#include "agent/network/reach/reachability.h"
#include "agent/network/reach/segment_socket.h"

#define TABLE "tripod_reach"
/* For each rule. Sampling stays below it with 1,000 busy peers. */
#define LIMIT       "limit rate 10000/second burst 1000 packets"
#define EXPECTED_MS 2000

struct table {
	const struct peer_list *peers;
	const char *ip, *type;
	uint8_t ip_len;
	bool has_length[129]; /* The prefix lengths of peers. */
	struct buf *out;
};

static unsigned count_address_bits(const struct table *t)
{
	return t->ip_len * 8u;
}

/* "ip daddr & 255.255.255.0" */
static const char *format_key(const struct table *t, struct arena *a, const char *field,
			      unsigned bits)
{
	struct cidr ones = { .ip = cidr_last(&(struct cidr){ .ip.len = t->ip_len }),
			     .bits = (uint8_t)bits };
	const struct ip mask = cidr_first(&ones);

	if (bits == count_address_bits(t))
		return arena_printf(a, "%s %s", t->ip, field);
	return arena_printf(a, "%s %s & %s", t->ip, field, arena_ip_text(a, &mask));
}

static void write_peer_set(const struct table *t, unsigned bits)
{
	char text[IP_TEXT_MAX];
	size_t written = 0;

	buf_printf(t->out, "set peers_%u { type %s;", bits, t->type);
	for (size_t i = 0; i < t->peers->count; i++) {
		const struct cidr *range = &t->peers->items[i].range;

		if (range->ip.len == t->ip_len && range->bits == bits)
			buf_printf(t->out, "%s%s", written++ == 0 ? " elements = { " : ", ",
				   ip_text(&range->ip, text));
	}
	buf_add_str(t->out, written > 0 ? " }; }\n" : " }\n");
}

static void write_expiring_set(const struct table *t, const char *name, unsigned timeout_ms)
{
	buf_printf(t->out, "set %s { type %s; size 65535; flags dynamic,timeout; timeout %ums; }\n",
		   name, t->type, timeout_ms);
}

/* The report comes first, so that a full set causes more reports and not fewer. */
static void write_samplers(const struct table *t, unsigned bits)
{
	scoped_arena a = { 0 };
	const char *to = format_key(t, &a, "daddr", bits), *from = format_key(t, &a, "saddr", bits);

	buf_printf(t->out,
		   "chain sent_%u {\n%s != @sent " LIMIT " log prefix \"" REPORT_SENT
		   "\" group %d add @sent { %s } update @expected { %s }\n}\n",
		   bits, to, PACKET_LOG_GROUP, to, to);
	buf_printf(t->out,
		   "chain heard_%u {\n%s != @heard " LIMIT " log prefix \"" REPORT_HEARD
		   "\" group %d add @heard { %s }\n}\n",
		   bits, from, PACKET_LOG_GROUP, from);
}

static void begin_chain(const struct table *t, const char *name, const char *hook, int priority)
{
	buf_printf(t->out, "chain %s {\ntype filter hook %s priority %d; policy accept;\n", name,
		   hook, priority);
}

/* Most packets of a busy pod network end here, after one lookup. */
static void write_shortcuts(const struct table *t, const char *field, const char *set)
{
	scoped_arena a = { 0 };

	for (unsigned bits = 0; bits < count_address_bits(t); bits++)
		if (t->has_length[bits])
			buf_printf(t->out, "%s @%s accept\n", format_key(t, &a, field, bits), set);
}

/* They go to the first address of a pod network, and their loss only means that the tunnel is needed. */
static void write_path_echoes(const struct table *t)
{
	for (unsigned bits = 0; bits < count_address_bits(t); bits++)
		if (t->has_length[bits])
			buf_printf(t->out, "%s type echo-request %s daddr @peers_%u accept\n",
				   t->ip_len == 4 ? "icmp" : "icmpv6", t->ip, bits);
}

/* After masquerading. The agent's own probes and trials are no traffic. The last segments of a trial have no user. */
static void write_leaving(const struct table *t, unsigned proxy_user)
{
	const unsigned all = count_address_bits(t);
	scoped_arena a = { 0 };

	buf_add_str(t->out, "chain asking {\n");
	write_shortcuts(t, "daddr", "sent");
	buf_printf(t->out, "tcp dport %d meta skuid 0 accept\n", PEER_GATEWAY_PORT);
	buf_printf(t->out, "tcp dport %d accept\n", HEALTH_PROXY_PORT);
	write_path_echoes(t);
	for (unsigned bits = 0; bits < all; bits++)
		if (t->has_length[bits])
			buf_printf(t->out, "%s @peers_%u goto sent_%u\n",
				   format_key(t, &a, "daddr", bits), bits, bits);
	buf_printf(t->out, "ct status dnat %s daddr @peers_%u goto sent_%u\n", t->ip, all, all);
	buf_printf(t->out, "meta l4proto tcp meta skuid %u %s daddr @peers_%u goto sent_%u\n}\n",
		   proxy_user, t->ip, all, all);
	begin_chain(t, "leaving", "postrouting", 110);
	buf_add_str(t->out, "ct direction original oifname != \"" CNI_BRIDGE "\" goto asking\n}\n");
}

/* After connection tracking, before translation. The answer to an imitation may have no connection, and the
 * agent's own segments in a peer's name come through lo. */
static void write_arriving(const struct table *t)
{
	scoped_arena a = { 0 };

	begin_chain(t, "arriving", "prerouting", -150);
	buf_add_str(t->out, "ct direction original accept\niifname \"" CNI_BRIDGE
			    "\" accept\niifname \"lo\" accept\n");
	write_shortcuts(t, "saddr", "heard");
	for (unsigned bits = 0; bits <= count_address_bits(t); bits++)
		if (t->has_length[bits])
			buf_printf(t->out, "%s @expected goto heard_%u\n",
				   format_key(t, &a, "saddr", bits), bits);
	buf_add_str(t->out, "}\n");
	begin_chain(t, "silent_arriving", "prerouting", -149);
	buf_add_str(t->out, "}\n");
	begin_chain(t, "silent_output", "output", -149);
	buf_add_str(t->out, "}\n");
}

/*
 * When ARP or neighbour discovery fails, this kernel reports an unreachable host, which would end a
 * connection before its next SYN goes elsewhere. The report passes only once the peer is lost: the
 * connection then went there for lack of other endpoints.
 */
static void write_errors(const struct table *t)
{
	scoped_arena a = { 0 };

	buf_printf(t->out,
		   "chain unreachable {\nct status dying drop\nct reply %s saddr @lost accept\n",
		   t->ip);
	for (unsigned bits = 0; bits <= count_address_bits(t); bits++)
		if (t->has_length[bits])
			buf_printf(t->out, "ct reply %s @peers_%u drop\n",
				   format_key(t, &a, "saddr", bits), bits);
	buf_add_str(t->out, "}\n");
	begin_chain(t, "own_errors", "output", -150);
	buf_printf(t->out, "%s ct status dnat goto unreachable\n}\n",
		   t->ip_len == 4
			   ? "icmp type destination-unreachable icmp code host-unreachable"
			   : "icmpv6 type destination-unreachable icmpv6 code addr-unreachable");
}

/* Answers the probes of other nodes before a firewall of this machine can drop them, and admits their trials. */
static void write_answers(const struct table *t, const struct ip *gateway)
{
	char text[IP_TEXT_MAX];

	if (gateway->len == 0)
		return;
	begin_chain(t, "probes", "input", -10);
	buf_printf(t->out,
		   "%s daddr %s tcp dport %d ct mark set ct mark or " PROXY_MARK_ADMITTED "\n",
		   t->ip, ip_text(gateway, text), HEALTH_PROXY_PORT);
	buf_printf(t->out, "%s daddr %s tcp dport %d %s\n}\n", t->ip, ip_text(gateway, text),
		   PEER_GATEWAY_PORT, t->peers->is_arriving ? "drop" : "reject with tcp reset");
}

void reach_rules_write(const struct peer_list *peers, bool v6, unsigned proxy_user, struct buf *out)
{
	struct table t = { .peers = peers,
			   .ip = v6 ? "ip6" : "ip",
			   .type = v6 ? "ipv6_addr" : "ipv4_addr",
			   .ip_len = v6 ? 16 : 4,
			   .out = out };

	t.has_length[count_address_bits(&t)] = true;
	for (size_t i = 0; i < peers->count; i++)
		if (peers->items[i].range.ip.len == t.ip_len)
			t.has_length[peers->items[i].range.bits] = true;
	buf_printf(out, "add table %s " TABLE "\ndelete table %s " TABLE "\ntable %s " TABLE " {\n",
		   t.ip, t.ip, t.ip);
	buf_printf(out, "set silent { type %s; flags interval; }\n", t.type);
	buf_printf(out, "set lost { type %s; flags interval; }\n", t.type);
	write_expiring_set(&t, "sent", REACH_SAMPLE_MS);
	write_expiring_set(&t, "heard", REACH_SAMPLE_MS);
	write_expiring_set(&t, "expected", EXPECTED_MS);
	for (unsigned bits = 0; bits < ARRAY_SIZE(t.has_length); bits++) {
		if (!t.has_length[bits])
			continue;
		write_peer_set(&t, bits);
		write_samplers(&t, bits);
	}
	write_leaving(&t, proxy_user);
	write_arriving(&t);
	write_errors(&t);
	write_answers(&t, &peers->own_gateways[v6]);
	begin_chain(&t, "own_segments", "output", -300);
	buf_printf(out, "meta priority %x:%x notrack\n}\n}\n", SEGMENT_PRIORITY >> 16,
		   SEGMENT_PRIORITY & 0xffff);
}

/* These chains are empty while no peer is silent, which saves their lookups. */
static void write_silent_rules(bool v6, struct buf *out)
{
	static const char *const chains[] = { "silent_arriving", "silent_output" };
	const char *ip = v6 ? "ip6" : "ip";

	for (size_t i = 0; i < ARRAY_SIZE(chains); i++)
		buf_printf(out,
			   "add rule %s " TABLE
			   " %s ct direction original ct reply %s saddr @silent "
			   "tcp flags & (ack | rst) == ack " LIMIT " log prefix \"" REPORT_CLIENT
			   "\" group %d\n",
			   ip, chains[i], ip, PACKET_LOG_GROUP);
	buf_printf(out, "add rule %s " TABLE " silent_arriving ct direction original accept\n", ip);
	buf_printf(out,
		   "add rule %s " TABLE " silent_arriving iifname != \"lo\" %s saddr @silent "
		   "goto heard_%u\n",
		   ip, ip, v6 ? 128U : 32U);
}

/* Returns whether the set has elements. */
static bool replace_set(const char *name, struct peer_ranges ranges, bool v6, struct buf *out)
{
	const char *ip = v6 ? "ip6" : "ip";
	char text[CIDR_TEXT_MAX];
	size_t written = 0;

	buf_printf(out, "flush set %s " TABLE " %s\n", ip, name);
	for (size_t i = 0; i < ranges.count; i++) {
		if (ip_is_v6(&ranges.items[i].ip) != v6)
			continue;
		if (written++ == 0)
			buf_printf(out, "add element %s " TABLE " %s { ", ip, name);
		buf_printf(out, "%s, ", cidr_text_short(&ranges.items[i], text));
	}
	if (written > 0)
		buf_add_str(out, "}\n");
	return written > 0;
}

void reach_rules_write_silent(struct peer_ranges silent, struct peer_ranges lost, bool v6,
			      struct buf *out)
{
	const char *ip = v6 ? "ip6" : "ip";

	buf_printf(out, "flush chain %s " TABLE " silent_arriving\n", ip);
	buf_printf(out, "flush chain %s " TABLE " silent_output\n", ip);
	replace_set("lost", lost, v6, out);
	if (replace_set("silent", silent, v6, out))
		write_silent_rules(v6, out);
}
