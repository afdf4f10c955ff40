/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: deletes stale flows from the kernel's connection tracking table. Listing the table costs
 * about 1 us for each flow that the kernel's filter passes, and happens only after Services changed or
 * a machine fell silent.
 */
#include <ifaddrs.h>
#include <libnetfilter_conntrack/libnetfilter_conntrack.h>
#include <libnetfilter_conntrack/libnetfilter_conntrack_tcp.h>
#include <netinet/in.h>

#include "agent/network/proxy/conntrack.h"

#include "agent/network/reach/segment_socket.h"
#include "base/os/file.h"

#define FORGET_MAX       4096 /* Flows deleted after one listing; the rest follows after the next. */
#define DUMPS_MAX        64
#define SYN_SENT_TIMEOUT "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_syn_sent"

struct sweep {
	uint8_t protocol;
	bool (*is_stale)(const struct sweep *s, const struct nf_conntrack *ct);
	struct nfct_filter_dump_mark status; /* The IPS_* bits of flows that are examined. */
	const struct proxy_flow_list *flows; /* For has_lost_its_endpoint, */
	struct ifaddrs *own;                 /* with the addresses of this machine. */
	unsigned long syn_sent_timeout_s;    /* For is_overdue. */
	const struct cidr *servers;          /* For waits_for_server. */
	size_t server_count;
	struct nf_conntrack *found[FORGET_MAX];
	size_t count;
};

struct listing {
	const struct cidr *servers;
	size_t server_count;
	struct tracked_connection *out;
	size_t count, max;
};

/* Where packets of the flow were sent, or where its replies come from. */
static struct ip read_ip(const struct nf_conntrack *ct, bool reply)
{
	bool v6 = nfct_get_attr_u8(ct, ATTR_L3PROTO) == AF_INET6;
	enum nf_conntrack_attr attribute = reply ? ATTR_REPL_IPV4_SRC : ATTR_ORIG_IPV4_DST;
	struct ip ip = { .len = v6 ? 16 : 4 };
	const void *address;

	if (v6)
		attribute = reply ? ATTR_REPL_IPV6_SRC : ATTR_ORIG_IPV6_DST;
	address = nfct_get_attr(ct, attribute);
	if (address != NULL)
		memcpy(ip.bytes, address, ip.len);
	return ip;
}

static struct tcp_ends read_ends(const struct nf_conntrack *ct)
{
	struct tcp_ends ends = { .to = read_ip(ct, false),
				 .from_port = ntohs(nfct_get_attr_u16(ct, ATTR_ORIG_PORT_SRC)),
				 .to_port = ntohs(nfct_get_attr_u16(ct, ATTR_ORIG_PORT_DST)) };
	const void *from =
		nfct_get_attr(ct, ip_is_v6(&ends.to) ? ATTR_ORIG_IPV6_SRC : ATTR_ORIG_IPV4_SRC);

	if (from != NULL)
		ip_from_bytes(BYTES(from, ends.to.len), &ends.from);
	return ends;
}

/* Whether a client of TCP may still wait for its server. */
static bool is_open_connection(const struct nf_conntrack *ct)
{
	const uint8_t state = nfct_get_attr_u8(ct, ATTR_TCP_STATE);

	return nfct_get_attr_u8(ct, ATTR_L4PROTO) == IPPROTO_TCP &&
	       state >= TCP_CONNTRACK_SYN_RECV && state <= TCP_CONNTRACK_CLOSE_WAIT;
}

static bool is_answered(const struct proxy_flows *f, const struct ip *by, uint16_t port)
{
	for (size_t i = 0; i < f->backend_count; i++)
		if (f->backends[i].port == port && ip_cmp(&f->backends[i].address, by) == 0)
			return true;
	return false;
}

static bool is_own_address(const struct sweep *s, const struct ip *address)
{
	struct ip own;

	for (const struct ifaddrs *i = s->own; i != NULL; i = i->ifa_next)
		if (ip_from_socket(i->ifa_addr, &own) && ip_eq(&own, address))
			return true;
	return false;
}

static bool has_lost_its_endpoint(const struct sweep *s, const struct nf_conntrack *ct)
{
	struct ip to = read_ip(ct, false), by = read_ip(ct, true);
	uint16_t port = ntohs(nfct_get_attr_u16(ct, ATTR_ORIG_PORT_DST)),
		 by_port = ntohs(nfct_get_attr_u16(ct, ATTR_REPL_PORT_SRC));
	bool translated = ip_cmp(&to, &by) != 0 || port != by_port;

	for (size_t i = 0; i < s->flows->count; i++) {
		const struct proxy_flows *f = &s->flows->items[i];

		if (f->is_tcp != (s->protocol == IPPROTO_TCP))
			continue;
		if (f->port != port || (f->address.len != 0 && ip_cmp(&f->address, &to) != 0))
			continue;
		/* Other machines may use the number of a node port or host port for something else. */
		if (f->address.len == 0 && !translated && !is_own_address(s, &to))
			continue;
		if (!is_answered(f, &by, by_port))
			return true;
	}
	return false;
}

/* The kernel rounds the remaining time down, so a flow with two seconds less is older than one. */
static bool is_overdue(const struct sweep *s, const struct nf_conntrack *ct)
{
	return nfct_get_attr_u8(ct, ATTR_TCP_STATE) == TCP_CONNTRACK_SYN_SENT &&
	       nfct_get_attr_u32(ct, ATTR_TIMEOUT) + 2UL <= s->syn_sent_timeout_s;
}

static bool waits_for_server(const struct sweep *s, const struct nf_conntrack *ct)
{
	const struct ip server = read_ip(ct, true);

	return nfct_get_attr_u8(ct, ATTR_TCP_STATE) == TCP_CONNTRACK_SYN_SENT &&
	       cidr_list_has(s->servers, s->server_count, &server);
}

/* If the challenge is lost, the client's next own segment has the same effect. */
static bool delete_flow(struct nfct_handle *deleter, struct nf_conntrack *ct)
{
	const struct tcp_ends ends = read_ends(ct), to_client = tcp_ends_reverse(&ends);

	if (nfct_query(deleter, NFCT_Q_DESTROY, ct) != 0)
		return false;
	if (is_open_connection(ct))
		err_free(segment_challenge(&to_client, 0));
	return true;
}

static int on_flow(enum nf_conntrack_msg_type type, struct nf_conntrack *ct, void *data)
{
	struct sweep *s = data;

	/* Kernels before 5.15 ignore the filter by status. */
	if (nfct_get_attr_u8(ct, ATTR_L4PROTO) != s->protocol ||
	    (nfct_get_attr_u32(ct, ATTR_STATUS) & s->status.mask) != s->status.val ||
	    !s->is_stale(s, ct))
		return NFCT_CB_CONTINUE;
	if (s->count == FORGET_MAX)
		return NFCT_CB_STOP;
	s->found[s->count++] = ct;
	return NFCT_CB_STOLEN; /* Otherwise the library would free the flow. */
}

/* Lists the table once. Returns the number of deleted flows. */
static size_t delete_some_flows(struct sweep *s)
{
	struct nfct_handle *reader = nfct_open(CONNTRACK, 0), *deleter = nfct_open(CONNTRACK, 0);
	struct nfct_filter_dump *filter = nfct_filter_dump_create();
	size_t deleted = 0;

	s->count = 0;
	if (reader != NULL && deleter != NULL && filter != NULL) {
		if (s->status.mask != 0)
			nfct_filter_dump_set_attr(filter, NFCT_FILTER_DUMP_STATUS, &s->status);
		nfct_callback_register(reader, NFCT_T_ALL, on_flow, s);
		nfct_query(reader, NFCT_Q_DUMP_FILTER, filter);
		for (size_t i = 0; i < s->count; i++) {
			deleted += delete_flow(deleter, s->found[i]);
			nfct_destroy(s->found[i]);
		}
	}
	if (filter != NULL)
		nfct_filter_dump_destroy(filter);
	if (reader != NULL)
		nfct_close(reader);
	if (deleter != NULL)
		nfct_close(deleter);
	return deleted;
}

static size_t delete_flows(struct sweep *s)
{
	size_t deleted = 0, some;

	for (int i = 0; i < DUMPS_MAX; i++) {
		some = delete_some_flows(s);
		deleted += some;
		if (some == 0 || s->count < FORGET_MAX)
			break;
	}
	return deleted;
}

static size_t delete_stale(const struct proxy_flow_list *flows, uint8_t protocol)
{
	scoped_free struct sweep *s = NULL;
	bool is_due = false, has_port = false;
	size_t deleted;

	for (size_t i = 0; i < flows->count; i++) {
		if (flows->items[i].is_tcp != (protocol == IPPROTO_TCP))
			continue;
		is_due = true;
		has_port |= flows->items[i].address.len == 0;
	}
	if (!is_due)
		return 0;
	s = NEW(struct sweep);
	s->protocol = protocol;
	s->is_stale = has_lost_its_endpoint;
	s->flows = flows;
	if (has_port && getifaddrs(&s->own) != 0)
		s->own = NULL;
	deleted = delete_flows(s);
	if (s->own != NULL)
		freeifaddrs(s->own);
	return deleted;
}

size_t conntrack_delete_stale(const struct proxy_flow_list *flows)
{
	delete_stale(flows, IPPROTO_TCP);
	return delete_stale(flows, IPPROTO_UDP);
}

void conntrack_delete_unanswered(void)
{
	scoped_free struct sweep *s = NEW(struct sweep);
	scoped_arena a = { 0 };
	const char *timeout = file_read_text(&a, SYN_SENT_TIMEOUT, 32);

	s->protocol = IPPROTO_TCP;
	s->is_stale = is_overdue;
	s->status = (struct nfct_filter_dump_mark){ IPS_DST_NAT, IPS_DST_NAT | IPS_SEEN_REPLY };
	s->syn_sent_timeout_s = strtoul(timeout, NULL, 10);
	delete_flows(s);
}

void conntrack_delete_unanswered_by(const struct cidr *servers, size_t count)
{
	scoped_free struct sweep *s = NEW(struct sweep);

	s->protocol = IPPROTO_TCP;
	s->is_stale = waits_for_server;
	s->status = (struct nfct_filter_dump_mark){ IPS_DST_NAT, IPS_DST_NAT | IPS_SEEN_REPLY };
	s->servers = servers;
	s->server_count = count;
	delete_flows(s);
}

static int on_connection(enum nf_conntrack_msg_type type, struct nf_conntrack *ct, void *data)
{
	struct listing *l = data;
	const struct ip server = read_ip(ct, true);

	if (is_open_connection(ct) && cidr_list_has(l->servers, l->server_count, &server))
		l->out[l->count++] = (struct tracked_connection){
			.ends = read_ends(ct),
			.server = server,
			.is_translated = (nfct_get_attr_u32(ct, ATTR_STATUS) & IPS_DST_NAT) != 0,
		};
	return l->count == l->max ? NFCT_CB_STOP : NFCT_CB_CONTINUE;
}

size_t conntrack_list_connections(const struct cidr *servers, size_t count,
				  struct tracked_connection *out, size_t max)
{
	struct listing l = { .servers = servers, .server_count = count, .out = out, .max = max };
	struct nfct_handle *reader = nfct_open(CONNTRACK, 0);
	const uint32_t family = AF_UNSPEC;

	if (reader == NULL)
		return 0;
	nfct_callback_register(reader, NFCT_T_ALL, on_connection, &l);
	nfct_query(reader, NFCT_Q_DUMP, &family);
	nfct_close(reader);
	return l.count;
}

static void delete_connection(struct nfct_handle *deleter, const struct tcp_ends *ends)
{
	const bool v6 = ip_is_v6(&ends->to);
	struct nf_conntrack *ct = nfct_new();
	uint32_t from[4], to[4]; /* The library reads them as words. */

	if (ct == NULL)
		return;
	memcpy(from, ends->from.bytes, sizeof(from));
	memcpy(to, ends->to.bytes, sizeof(to));
	nfct_set_attr_u8(ct, ATTR_L3PROTO, v6 ? AF_INET6 : AF_INET);
	nfct_set_attr(ct, v6 ? ATTR_ORIG_IPV6_SRC : ATTR_ORIG_IPV4_SRC, from);
	nfct_set_attr(ct, v6 ? ATTR_ORIG_IPV6_DST : ATTR_ORIG_IPV4_DST, to);
	nfct_set_attr_u8(ct, ATTR_L4PROTO, IPPROTO_TCP);
	nfct_set_attr_u16(ct, ATTR_ORIG_PORT_SRC, htons(ends->from_port));
	nfct_set_attr_u16(ct, ATTR_ORIG_PORT_DST, htons(ends->to_port));
	nfct_query(deleter, NFCT_Q_DESTROY, ct);
	nfct_destroy(ct);
}

void conntrack_delete_connections(const struct tracked_connection *list, size_t count)
{
	struct nfct_handle *deleter = nfct_open(CONNTRACK, 0);

	if (deleter == NULL)
		return;
	for (size_t i = 0; i < count; i++)
		delete_connection(deleter, &list[i].ends);
	nfct_close(deleter);
}
