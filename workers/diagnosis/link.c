/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the node's surroundings: its subnets, hardware addresses and resolvers, and who answers for an
 * address on its link. Whatever cannot be read or sent is left out. [fields: unchecked]
 *
 * The questions are the ARP probes of RFC 5227, section 2.1.1. They have no sender's address, so they
 * change no host's cache, and they never leave the link.
 */
#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <unistd.h>

#include "agent/network/dns/resolv_conf.h"
#include "agent/network/keys.h"
#include "agent/node/preflight/preflight.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "daemon/config/config.h"
#include "workers/diagnosis/examine.h"
#include "daemon/own_address.h"

#define RESOLVED_CONF    "/run/systemd/resolve/resolv.conf"
#define RESOLV_BYTES     (64 << 10)
#define ROUTES_BYTES     (1 << 20)
#define SYSCTL_BYTES     64
#define RP_FILTER_STRICT 1
#define ROUTES_MAX       256
#define SERVERS_MAX      3
#define SEARCHES_MAX     6
#define ARP_ROUNDS       2
#define ARP_ROUND_MS     150
#define OWNERS_MAX       4

/* Of /proc/net/route. */
enum { ROUTE_DEVICE, ROUTE_TO, ROUTE_MASK = 7, ROUTE_COLUMNS };

/* ---- resolvers ---- */

static struct bytes read_resolv_conf(struct arena *a, const struct config_agent *agent)
{
	const char *path = network_keys_resolv_conf(agent);
	const char *text = file_read_text(a, path, RESOLV_BYTES);
	const char *behind = file_read_text(a, RESOLVED_CONF, RESOLV_BYTES);

	return BYTES_STR(resolv_conf_is_stub(BYTES_STR(text)) && behind[0] != '\0' ? behind : text);
}

struct value examine_list_resolvers(struct arena *a, const struct config_agent *agent)
{
	const char *servers[SERVERS_MAX];
	const size_t count =
		resolv_conf_nameservers(a, read_resolv_conf(a, agent), servers, SERVERS_MAX);
	struct value list = value_list();

	for (size_t i = 0; i < count; i++)
		value_append(a, &list, value_str(servers[i]));
	return list;
}

static struct value list_searches(struct arena *a, const struct config_agent *agent)
{
	char *rest = resolv_conf_line(a, read_resolv_conf(a, agent), "search");
	struct value list = value_list();

	for (const char *domain; list.len < SEARCHES_MAX && (domain = strsep(&rest, " ")) != NULL;)
		if (domain[0] != '\0' && domain[0] != '.')
			value_append(a, &list, value_str(domain));
	return list;
}

/* ---- interfaces ---- */

static const char *format_hardware(struct arena *a, const uint8_t *b)
{
	return arena_printf(a, "%02x:%02x:%02x:%02x:%02x:%02x", b[0], b[1], b[2], b[3], b[4], b[5]);
}

/* Returns those of all interfaces but the pods', and sets *ret_link to that of `device`. */
static struct value list_hardware(struct arena *a, const char *device, struct sockaddr_ll *ret_link)
{
	struct value list = value_list();
	struct ifaddrs *all;

	if (getifaddrs(&all) != 0)
		return list;
	for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
		const struct sockaddr_ll *link = (const void *)i->ifa_addr;
		const bool is_wanted = strcmp(i->ifa_name, device) == 0;

		if (link == NULL || link->sll_family != AF_PACKET ||
		    link->sll_hatype != ARPHRD_ETHER ||
		    (!is_wanted && strncmp(i->ifa_name, "veth", 4) == 0))
			continue;
		value_append(a, &list, value_str(format_hardware(a, link->sll_addr)));
		if (is_wanted)
			*ret_link = *link;
	}
	freeifaddrs(all);
	return list;
}

/* The interface with the node's address; "": there is none. */
static const char *find_device(struct arena *a, const struct config_agent *agent)
{
	for (const struct preflight_address *p = preflight_list_addresses(a); p != NULL;
	     p = p->next)
		if (strcmp(arena_ip_text(a, &p->cidr.ip), agent->address) == 0)
			return p->device;
	return "";
}

static struct value list_subnets(struct arena *a, const char *device)
{
	struct value list = value_list();

	for (const struct preflight_address *p = preflight_list_addresses(a); p != NULL;
	     p = p->next)
		if (strcmp(p->device, device) == 0)
			value_append(a, &list, value_str(arena_cidr_text(a, &p->cidr)));
	return list;
}

/* The IPv4 routes of the main table, without those of Tripod's own interfaces. */
static struct value list_routes(struct arena *a)
{
	char *rest = arena_strdup(a, file_read_text(a, "/proc/net/route", ROUTES_BYTES));
	struct value list = value_list();

	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const char *columns[ROUTE_COLUMNS] = { 0 };
		struct cidr to;
		uint32_t address;

		for (size_t i = 0; i < ROUTE_COLUMNS; i++)
			columns[i] = strsep(&line, "\t");
		if (columns[ROUTE_MASK] == NULL || strcmp(columns[ROUTE_DEVICE], "Iface") == 0 ||
		    own_interface_is_for_pods(columns[ROUTE_DEVICE]))
			continue;
		/* The kernel prints the bytes as a number of this machine. */
		address = (uint32_t)strtoul(columns[ROUTE_TO], NULL, 16);
		to.bits = (uint8_t)__builtin_popcount(
			(uint32_t)strtoul(columns[ROUTE_MASK], NULL, 16));
		if (ip_from_bytes(BYTES(&address, sizeof(address)), &to.ip) &&
		    list.len < ROUTES_MAX)
			value_append(a, &list,
				     OBJECT_OF(a, { "to", value_str(arena_cidr_text(a, &to)) },
					       { "device", value_str(columns[ROUTE_DEVICE]) }));
	}
	return list;
}

static int read_rp_filter(struct arena *a, const char *device)
{
	return atoi(file_read_text(
		a, arena_printf(a, "/proc/sys/net/ipv4/conf/%s/rp_filter", device), SYSCTL_BYTES));
}

void examine_link(struct arena *a, const struct config_agent *agent, struct value *facts)
{
	const char *resolv_conf = network_keys_resolv_conf(agent);
	const char *device = find_device(a, agent);
	struct sockaddr_ll link = { 0 };

	value_set(a, facts, "resolvers", examine_list_resolvers(a, agent));
	value_set_str(a, facts, "resolvConf", arena_strdup(a, resolv_conf));
	value_set(a, facts, "lacksResolvConf", value_bool(access(resolv_conf, F_OK) != 0));
	value_set(a, facts, "searches", list_searches(a, agent));
	value_set(a, facts, "routes", list_routes(a));
	if (device[0] == '\0')
		return;
	value_set_str(a, facts, "device", device);
	value_set(a, facts, "mtu", value_int(examine_read_mtu(device)));
	value_set(a, facts, "checksReversePath",
		  value_bool(max(read_rp_filter(a, "all"), read_rp_filter(a, device)) ==
			     RP_FILTER_STRICT));
	value_set(a, facts, "subnets", list_subnets(a, device));
	value_set(a, facts, "hardware", list_hardware(a, device, &link));
	if (link.sll_ifindex != 0)
		value_set_str(a, facts, "deviceHardware", format_hardware(a, link.sll_addr));
}

/* ---- ARP ---- */

static bool is_on_link(const struct value *subnets, const struct value *probe, struct ip *ret)
{
	struct cidr subnet;

	if (!value_is(value_get(probe, "type"), "arp") ||
	    !ip_parse(value_get_bytes(probe, "address"), ret) || ip_is_v6(ret) ||
	    !ip_is_global_unicast(ret))
		return false;
	VALUE_FOR(text, subnets)
		if (cidr_parse(value_bytes(text), &subnet) && cidr_has(&subnet, ret))
			return true;
	return false;
}

static void send_question(int fd, const struct sockaddr_ll *link, const struct ip *ip)
{
	struct ether_arp packet = { .ea_hdr = { htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, 4,
						htons(ARPOP_REQUEST) } };
	struct sockaddr_ll to = { AF_PACKET, htons(ETH_P_ARP), link->sll_ifindex,
				  .sll_halen = ETH_ALEN };

	memset(to.sll_addr, 0xff, ETH_ALEN);
	memcpy(packet.arp_sha, link->sll_addr, ETH_ALEN);
	memcpy(packet.arp_tpa, ip->bytes, 4);
	(void)sendto(fd, &packet, sizeof(packet), 0, (struct sockaddr *)&to, sizeof(to));
}

static void read_answers(struct arena *a, int fd, struct value *owners)
{
	const uint64_t end_ms = system_monotonic_ms() + ARP_ROUND_MS;

	for (uint64_t now_ms; (now_ms = system_monotonic_ms()) < end_ms;) {
		char address[IP_TEXT_MAX];
		struct ether_arp packet;
		struct value *list;
		const char *owner;
		struct ip ip;

		(void)poll(&(struct pollfd){ fd, POLLIN }, 1, (int)(end_ms - now_ms));
		if (recv(fd, &packet, sizeof(packet), 0) != sizeof(packet) ||
		    packet.arp_op != htons(ARPOP_REPLY) ||
		    !ip_from_bytes(BYTES(packet.arp_spa, 4), &ip))
			continue;
		list = value_get(owners, ip_text(&ip, address));
		if (list == NULL || list->len == OWNERS_MAX)
			continue;
		owner = format_hardware(a, packet.arp_sha);
		if (!value_list_has(list, BYTES_STR(owner)))
			value_append(a, list, value_str(owner));
	}
}

struct value examine_find_owners(struct arena *a, const struct config_agent *agent,
				 const struct value *probes)
{
	const char *device = find_device(a, agent);
	const struct value subnets = list_subnets(a, device);
	struct value owners = value_object();
	struct sockaddr_ll link = { 0 };
	scoped_fd fd = -1;
	struct ip ip;

	(void)list_hardware(a, device, &link);
	link.sll_protocol = htons(ETH_P_ARP);
	if (link.sll_ifindex != 0)
		fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0 || bind(fd, (struct sockaddr *)&link, sizeof(link)) != 0)
		return owners;
	for (int round = 0; round < ARP_ROUNDS; round++) {
		VALUE_FOR(probe, probes) {
			if (!is_on_link(&subnets, probe, &ip))
				continue;
			(void)value_need_list(a, &owners, arena_ip_text(a, &ip));
			send_question(fd, &link, &ip);
		}
		if (owners.len > 0)
			read_answers(a, fd, &owners);
	}
	return owners;
}
