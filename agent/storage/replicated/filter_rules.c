/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the holder admits the writer's address. The writer drops what its pods and users send, which
 * would have that address too. Only the first packet of a connection is judged, so that an agent which
 * has yet to read its records interrupts nothing.
 */
#include "agent/storage/replicated/filter_rules.h"

#include "agent/network/pod/cni.h"
#include "agent/network/proxy/proxy.h"
#include "agent/storage/replicated/transport.h"

#define ADMIT "ct mark set ct mark or " PROXY_MARK_ADMITTED " accept"

/* The address comes from another node, and is parsed so that it stays an address. */
static void add_rule(struct buf *out, const char *chain, const char *side, const char *address,
		     int64_t port, const char *verdict)
{
	char text[IP_TEXT_MAX];
	struct ip ip;

	if (port != 0 && ip_parse(BYTES_STR(address), &ip))
		buf_printf(out, "add rule " FILTER_TABLE " %s %s %s %s tcp dport %lld %s\n", chain,
			   ip_is_v6(&ip) ? "ip6" : "ip", side, ip_text(&ip, text), (long long)port,
			   verdict);
}

static void add_hook(struct buf *out, const char *hook, const char *rest)
{
	buf_printf(out,
		   "chain %s {\ntype filter hook %s priority filter - 5; policy accept;\ntcp dport "
		   "%d-%d tcp flags & (syn | ack) == syn %s\n}\n",
		   hook, hook, REPLICATED_PORT_FIRST, REPLICATED_PORT_FIRST + REPLICATED_PORTS - 1,
		   rest);
}

void filter_rules_write(const struct replicated_record *const *records, size_t count,
			const char *node, struct buf *out)
{
	buf_add_str(out, FILTER_RULES_DELETE);
	if (count == 0)
		return;
	buf_add_str(out, "table " FILTER_TABLE " {\nchain arriving {\niifname \"" CNI_BRIDGE
			 "\" drop\n}\nchain leaving {\n}\n");
	add_hook(out, "input", "jump arriving");
	add_hook(out, "forward", "jump leaving");
	add_hook(out, "output", "meta skuid != 0 jump leaving");
	buf_add_str(out, "}\n");
	for (size_t i = 0; i < count; i++) {
		const struct replicated_record *r = records[i];

		COPIES_FOR(c, r) {
			if (strcmp(c->node, node) != 0) {
				add_rule(out, "leaving", "daddr", c->address, c->port, "drop");
			} else if (strcmp(r->writer, node) != 0) {
				add_rule(out, "arriving", "saddr", r->writer_address, c->port,
					 transport_is_tunnel(c) ? "iifname \"" WG_DEVICE "\" " ADMIT
								: ADMIT);
			} else {
				add_rule(out, "leaving", "daddr", FILTER_OWN_ADDRESS, c->port,
					 "drop");
				add_rule(out, "arriving", "daddr", FILTER_OWN_ADDRESS, c->port,
					 "iif lo " ADMIT);
			}
		}
	}
	buf_add_str(out, "add rule " FILTER_TABLE " arriving drop\n");
}
