/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the table tripod_wireguard. Packets are checked as they are on the wire when they arrive, and
 * before masquerading when they leave.
 *
 * After a boot the sets `own` and `nodes` are empty until a master answers. Any address may then be
 * that of a node, so no packet of a pod leaves.
 */
#include "agent/network/wireguard/wg_rules.h"

#include "agent/network/pod/cni.h"
#include "agent/network/proxy/proxy.h"

#define TABLE             "tripod_wireguard"
#define INSIDE            "{ \"" WG_DEVICE "\", \"" CNI_BRIDGE "\", \"lo\" }"
#define CHAIN(name, hook) "chain " name " {\ntype filter hook " hook "; policy accept;\n"
#define ARRIVING          CHAIN("arriving", "prerouting priority raw")
#define LEAVING           CHAIN("leaving", "postrouting priority srcnat - 10")
#define RELAYING          CHAIN("relaying", "forward priority filter - 5")

static void write_set(const char *name, bool v6, bool intervals, const struct cidr *items,
		      size_t count, struct buf *out)
{
	char text[CIDR_TEXT_MAX];
	size_t written = 0;

	buf_printf(out, "set %s { type %s;%s", name, v6 ? "ipv6_addr" : "ipv4_addr",
		   intervals ? " flags interval;" : "");
	for (size_t i = 0; i < count; i++)
		if (items[i].ip.len == (v6 ? 16 : 4))
			buf_printf(out, "%s%s", written++ == 0 ? " elements = { " : ", ",
				   cidr_text_short(&items[i], text));
	buf_add_str(out, written > 0 ? " }; }\n" : " }\n");
}

/* The set `own` stands for pods that CNI plugins of the user have put on other interfaces. */
static void write_chains(const char *ip, const char *device, struct buf *out)
{
	buf_add_str(out, ARRIVING "iifname " INSIDE " accept\n");
	buf_printf(out, "%s saddr @own iifname != \"%s\" accept\n", ip, device);
	buf_printf(out, "%s saddr @pods counter drop\n", ip);
	buf_printf(out, "%s daddr @pods %s saddr @nodes counter drop\n}\n", ip, ip);
	buf_add_str(out, LEAVING "oifname " INSIDE " accept\n");
	buf_printf(out, "%s daddr @own oifname != \"%s\" accept\n", ip, device);
	buf_printf(out, "%s daddr @pods counter drop\n", ip);
	buf_printf(out, "%s saddr != @pods accept\n", ip);
	buf_printf(out, "%s daddr @nodes counter drop\n", ip);
	buf_printf(out, "ct status dnat accept\n%s saddr != @own counter drop\n}\n", ip);
	/* For other firewalls: see firewall.h. */
	buf_add_str(out, RELAYING "iifname \"" WG_DEVICE "\" oifname \"" WG_DEVICE
				  "\" ct mark set ct mark or " PROXY_MARK_ADMITTED "\n}\n");
}

void wg_rules_delete(bool v6, struct buf *out)
{
	const char *ip = v6 ? "ip6" : "ip";

	buf_printf(out, "add table %s " TABLE "\ndelete table %s " TABLE "\n", ip, ip);
}

static void write_table(const struct wg_site *site, const struct wg_mesh *mesh, bool v6,
			struct buf *out)
{
	const char *ip = v6 ? "ip6" : "ip";

	if (mesh != NULL) {
		wg_rules_delete(v6, out);
		buf_printf(out, "table %s " TABLE " {\n", ip);
		write_set("pods", v6, true, mesh->pods.items, mesh->pods.count, out);
		write_set("own", v6, true, &mesh->own[v6], 1, out);
		write_set("nodes", v6, false, mesh->addresses.items, mesh->addresses.count, out);
	} else {
		buf_printf(out, "add table %s " TABLE "\nflush table %s " TABLE "\n", ip, ip);
		buf_printf(out, "table %s " TABLE " {\n", ip);
		write_set("pods", v6, true, &site->ranges[v6], 1, out);
		write_set("own", v6, true, NULL, 0, out);
		write_set("nodes", v6, false, NULL, 0, out);
	}
	write_chains(ip, site->device, out);
	buf_add_str(out, "}\n");
}

static void write_range_guard(const char *interface, const char *ip, const char *range,
			      struct buf *out)
{
	buf_printf(out, "%s { \"" WG_DEVICE "\", \"lo\" } accept\n", interface);
	buf_printf(out, "%s saddr %s counter drop\n", ip, range);
	buf_printf(out, "%s daddr %s counter drop\n}\n", ip, range);
}

/* Without pods, one end of each packet is in the range of copies. Nothing is forwarded. */
static void write_table_for_copies(bool v6, struct buf *out)
{
	const struct cidr copies = wg_copy_range(v6);
	const char *ip = v6 ? "ip6" : "ip";
	char range[CIDR_TEXT_MAX];

	cidr_text_short(&copies, range);
	wg_rules_delete(v6, out);
	buf_printf(out, "table %s " TABLE " {\n" ARRIVING, ip);
	write_range_guard("iifname", ip, range, out);
	/* Another service proxy lets any Service take such an address. */
	buf_printf(out, LEAVING "ct status dnat ct original %s daddr %s counter drop\n", ip, range);
	write_range_guard("oifname", ip, range, out);
	buf_add_str(out, RELAYING "iifname \"" WG_DEVICE "\" drop\n");
	buf_add_str(out, "oifname \"" WG_DEVICE "\" drop\n}\n}\n");
}

void wg_rules_write(const struct wg_site *site, const struct wg_mesh *mesh, struct buf *out)
{
	if (!wg_carries_pods(site))
		write_table_for_copies(ip_is_v6(&site->copies), out);
	for (size_t v6 = 0; v6 < 2 && wg_carries_pods(site); v6++)
		if (site->links[v6].ip.len != 0)
			write_table(site, mesh, v6, out);
}
