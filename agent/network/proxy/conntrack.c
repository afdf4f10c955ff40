/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: deletes stale flows from the kernel's connection tracking table. Listing the table costs
 * about 1 us for each flow that the kernel's filter passes, and happens only after Services changed.
 */
#include <ifaddrs.h>
#include <libnetfilter_conntrack/libnetfilter_conntrack.h>
#include <libnetfilter_conntrack/libnetfilter_conntrack_tcp.h>
#include <netinet/in.h>

#include "agent/network/proxy/conntrack.h"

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
	struct nf_conntrack *found[FORGET_MAX];
	size_t count;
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
			deleted += nfct_query(deleter, NFCT_Q_DESTROY, s->found[i]) == 0;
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
