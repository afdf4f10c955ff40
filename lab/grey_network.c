/* SPDX-License-Identifier: Apache-2.0 */
/* io: each machine with such a fault has a table of nftables in the fabric. Neither side is told of a loss. */
#include "lab/grey_network.h"

#include "cli/host/host.h"

#define TABLE "bridge tripod_fault_%s"

/* `own` and `other`: "iifname" or "oifname", for the port of the machine and those of its peers. */
static void write_rule(const struct topology_node *n, const struct grey_loss *loss, const char *own,
		       const char *other, struct buf *out)
{
	buf_printf(out, "add rule " TABLE " forward %s %s", n->fabric_if, own, n->fabric_if);
	if (loss->ports != NULL)
		buf_printf(out, " %s { %s }", other, loss->ports);
	if (loss->above_bytes != 0)
		buf_printf(out, " meta length > %u", loss->above_bytes);
	if (loss->percent != 0)
		buf_printf(out, " numgen random mod 100 < %u", loss->percent);
	buf_add_str(out, " drop\n");
}

static struct err *send_single_packets(const char *netns, const char *device)
{
	scoped_buf commands = { 0 };

	buf_printf(&commands, "link set %s gso_max_segs 1\n", device);
	return host_ip(netns, &commands);
}

/* A veth passes many segments of TCP as one frame, which the switch would judge as one large packet. */
static struct err *split_frames(const struct topology *t)
{
	for (size_t i = 0; i < t->node_count; i++)
		if (host_netns_exists(t->nodes[i].netns))
			TRY(send_single_packets(t->nodes[i].netns, "eth0"));
	return send_single_packets(NULL, t->host_if);
}

struct err *grey_network_add(const struct topology *t, const struct topology_node *n,
			     const struct grey_loss *loss)
{
	scoped_buf commands = { 0 };

	if (loss->above_bytes != 0 || loss->percent != 0)
		TRY(split_frames(t));
	buf_printf(&commands,
		   "table " TABLE " { chain forward { type filter hook forward priority 0; }; }\n",
		   n->fabric_if);
	if (loss->to_machine)
		write_rule(n, loss, "oifname", "iifname", &commands);
	if (loss->from_machine)
		write_rule(n, loss, "iifname", "oifname", &commands);
	return host_nft(t->fabric, &commands);
}

struct err *grey_network_end(const struct topology *t, const struct topology_node *n)
{
	scoped_buf commands = { 0 };

	buf_printf(&commands, "add table " TABLE "\ndelete table " TABLE "\n", n->fabric_if,
		   n->fabric_if);
	return host_nft(t->fabric, &commands);
}
