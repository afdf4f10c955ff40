/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: deletes stale UDP flows from the kernel's connection tracking table. Listing the table costs
 * about 1 us for each flow, and happens only when endpoints of a UDP service changed.
 */
#include <libnetfilter_conntrack/libnetfilter_conntrack.h>
#include <netinet/in.h>

#include "agent/network/proxy/conntrack.h"

#define FORGET_MAX 4096 /* Flows deleted after one listing; the rest follows after the next. */
#define DUMPS_MAX  64

struct sweep {
	const struct proxy_flow_list *flows;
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

static bool is_stale(const struct sweep *s, const struct nf_conntrack *ct)
{
	struct ip to = read_ip(ct, false), by = read_ip(ct, true);
	uint16_t port = ntohs(nfct_get_attr_u16(ct, ATTR_ORIG_PORT_DST)),
		 by_port = ntohs(nfct_get_attr_u16(ct, ATTR_REPL_PORT_SRC));
	bool translated = ip_cmp(&to, &by) != 0 || port != by_port;

	for (size_t i = 0; i < s->flows->count; i++) {
		const struct proxy_flows *f = &s->flows->items[i];

		if (f->port != port || (f->address.len != 0 && ip_cmp(&f->address, &to) != 0))
			continue;
		/* Other programs may use the number of a node port for flows to other addresses. */
		if (f->address.len == 0 && !translated)
			continue;
		if (!is_answered(f, &by, by_port))
			return true;
	}
	return false;
}

static int on_flow(enum nf_conntrack_msg_type type, struct nf_conntrack *ct, void *data)
{
	struct sweep *s = data;

	if (nfct_get_attr_u8(ct, ATTR_L4PROTO) != IPPROTO_UDP || !is_stale(s, ct))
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
	uint32_t family = AF_UNSPEC;
	size_t deleted = 0;

	s->count = 0;
	if (reader != NULL && deleter != NULL) {
		nfct_callback_register(reader, NFCT_T_ALL, on_flow, s);
		nfct_query(reader, NFCT_Q_DUMP, &family);
		for (size_t i = 0; i < s->count; i++) {
			deleted += nfct_query(deleter, NFCT_Q_DESTROY, s->found[i]) == 0;
			nfct_destroy(s->found[i]);
		}
	}
	if (reader != NULL)
		nfct_close(reader);
	if (deleter != NULL)
		nfct_close(deleter);
	return deleted;
}

size_t conntrack_delete_stale(const struct proxy_flow_list *flows)
{
	struct sweep *s = NEW(struct sweep);
	size_t deleted = 0, some;

	s->flows = flows;
	for (int i = 0; i < DUMPS_MAX; i++) {
		some = delete_some_flows(s);
		deleted += some;
		if (some == 0 || s->count < FORGET_MAX)
			break;
	}
	free(s);
	return deleted;
}
