/* SPDX-License-Identifier: Apache-2.0 */
/* io: name and addresses of this machine. The kernel's addresses and routes decide; no packet is sent. */
#include <ctype.h>
#include <errno.h>
#include <ifaddrs.h>
#include <limits.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <net/route.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cause/cause.h"
#include "base/encoding.h"
#include "base/os/file.h"
#include "base/ip.h"
#include "daemon/own_address.h"

#define FILE_BYTES_MAX ((size_t)16 << 20)
/* Ranks after all metrics. A VPN may have routes for both halves of all addresses. */
#define RANK_PARTIAL_ROUTE (UINT64_MAX - 1)
#define RANK_NO_ROUTE      UINT64_MAX
#define LISTED_MAX         8

const char *own_host_name(struct arena *a)
{
	char name[HOST_NAME_MAX + 1] = "";

	gethostname(name, sizeof(name) - 1);
	for (char *c = name; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	return arena_strdup(a, name);
}

/* ---- the kernel's tables ---- */

/* An address that other machines may use. */
struct own {
	const char *text;
	char interface[IF_NAMESIZE + 1];
	struct own *next;
};

bool own_interface_is_for_pods(const char *name)
{
	return strcmp(name, "cni0") == 0 || strncmp(name, "tripod-", strlen("tripod-")) == 0;
}

static void add_own(struct arena *a, struct own **list, const char *interface, const struct ip *ip)
{
	struct own *o;

	if (own_interface_is_for_pods(interface))
		return;
	o = ARENA_NEW(a, struct own);
	o->text = arena_ip_text(a, ip);
	snprintf(o->interface, sizeof(o->interface), "%s", interface);
	while (*list != NULL)
		list = &(*list)->next;
	*list = o;
}

static struct err *list_v4(struct arena *a, struct own **ret)
{
	struct ifaddrs *list = NULL;

	if (getifaddrs(&list) != 0)
		return err_errno(errno, "cannot read the addresses of this machine");
	for (const struct ifaddrs *i = list; i != NULL; i = i->ifa_next) {
		struct ip ip;

		if (ip_from_socket(i->ifa_addr, &ip) && !ip_is_v6(&ip) &&
		    (i->ifa_flags & IFF_LOOPBACK) == 0 && (i->ifa_flags & IFF_UP) != 0)
			add_own(a, ret, i->ifa_name, &ip);
	}
	freeifaddrs(list);
	return NULL;
}

static const char *next_line(const char *line)
{
	line += strcspn(line, "\n");
	return line + (*line == '\n');
}

/* Lasting global addresses. */
static void list_v6(struct arena *a, struct own **ret)
{
	char name[IF_NAMESIZE + 1], digits[33];
	unsigned scope, flags;

	/* Address, interface index, prefix length, scope, flags, name. */
	for (const char *line = file_read_text(a, "/proc/net/if_inet6", FILE_BYTES_MAX);
	     line[0] != '\0'; line = next_line(line)) {
		struct ip ip = { .len = 16 };

		if (sscanf(line, "%32s %*x %*x %x %x %16s", digits, &scope, &flags, name) != 4 ||
		    scope != 0 ||
		    (flags & (IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_DADFAILED)) != 0 ||
		    strcmp(name, "lo") == 0 || strlen(digits) != 32)
			continue;
		for (size_t i = 0; i < ip.len; i++)
			ip.bytes[i] = (uint8_t)(hex_digit_value((uint8_t)digits[2 * i]) << 4 |
						hex_digit_value((uint8_t)digits[2 * i + 1]));
		add_own(a, ret, name, &ip);
	}
}

static struct err *list_addresses(struct arena *a, bool v6, struct own **ret)
{
	*ret = NULL;
	if (!v6)
		return list_v4(a, ret);
	list_v6(a, ret);
	return NULL;
}

/* Interface, destination, gateway, flags, two counters, metric, mask. */
static uint64_t rank_v4_route(const char *line, const char *interface)
{
	unsigned destination, metric, mask;
	char name[IF_NAMESIZE + 1];

	if (sscanf(line, "%16s %x %*s %*s %*s %*s %u %x", name, &destination, &metric, &mask) !=
		    4 ||
	    destination != 0 || strcmp(name, interface) != 0)
		return RANK_NO_ROUTE;
	return mask == 0 ? metric : RANK_PARTIAL_ROUTE;
}

/* Destination and source with their prefix lengths, gateway, metric, two counters, flags, interface. */
static uint64_t rank_v6_route(const char *line, const char *interface)
{
	unsigned prefix, metric, flags;
	char name[IF_NAMESIZE + 1];

	if (sscanf(line, "%*s %x %*s %*s %*s %x %*s %*s %x %16s", &prefix, &metric, &flags, name) !=
		    4 ||
	    prefix != 0 || (flags & RTF_REJECT) != 0 || strcmp(name, interface) != 0)
		return RANK_NO_ROUTE;
	return metric;
}

/* The lowest metric of the default routes through the interface. */
static uint64_t rank_interface(const char *routes, bool v6, const char *interface)
{
	uint64_t best = RANK_NO_ROUTE;

	for (const char *line = routes; line[0] != '\0'; line = next_line(line)) {
		const uint64_t rank = (v6 ? rank_v6_route : rank_v4_route)(line, interface);

		best = min(best, rank);
	}
	return best;
}

/* ---- choices ---- */

struct err *own_address_towards(struct arena *a, const struct address *to, const char **ret)
{
	struct sockaddr_storage peer, own = { 0 };
	socklen_t peer_len, len = sizeof(own);
	scoped_fd fd = -1;
	struct ip ip;

	if (!ip_parse(BYTES_STR(arena_host(a, to->text)), &ip))
		return err_new(ERR_BAD_REQUEST, "'%s' is not an address", to->text);
	peer_len = ip_to_socket(&ip, 1, &peer);
	/* Connecting a datagram socket only selects the route. */
	fd = socket(peer.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || connect(fd, (const struct sockaddr *)&peer, peer_len) != 0 ||
	    getsockname(fd, (struct sockaddr *)&own, &len) != 0)
		return err_errno(errno, "no route to '%s'", to->text);
	ip_from_socket((const struct sockaddr *)&own, &ip);
	*ret = arena_ip_text(a, &ip);
	return NULL;
}

static struct err *ask_for_address(enum err_code code, const char *has)
{
	return err_new(
		code,
		"this machine has %s: choose the one at which the others reach it with --address",
		has);
}

static const char *describe_addresses(struct arena *a, const struct own *o)
{
	scoped_buf text = { 0 };

	for (size_t i = 0; o != NULL && i < LISTED_MAX; i++, o = o->next)
		buf_printf(&text, "%s on %s%s", o->text, o->interface, o->next != NULL ? ", " : "");
	return arena_printf(a, "several addresses (%.*s%s)", BYTES_ARGS(text),
			    o != NULL ? "..." : "");
}

struct err *own_address_find(struct arena *a, bool v6, const char **ret)
{
	const char *routes =
		file_read_text(a, v6 ? "/proc/net/ipv6_route" : "/proc/net/route", FILE_BYTES_MAX);
	uint64_t best = RANK_NO_ROUTE;
	size_t best_count = 0;
	struct own *list;

	TRY(list_addresses(a, v6, &list));
	if (list == NULL)
		return ask_for_address(ERR_NOT_FOUND,
				       v6 ? "no lasting global IPv6 address" : "no IPv4 address");
	for (const struct own *o = list; o != NULL; o = o->next) {
		const uint64_t rank = rank_interface(routes, v6, o->interface);

		if (rank > best)
			continue;
		best_count = rank == best ? best_count + 1 : 1;
		best = rank;
		*ret = o->text;
	}
	return best_count == 1 ? NULL
			       : ask_for_address(ERR_BAD_REQUEST, describe_addresses(a, list));
}

const char *own_address_other(struct arena *a, const char *address)
{
	bool v6 = host_is_v6(address);
	struct own *same, *other;
	struct err *e = list_addresses(a, v6, &same);

	if (e == NULL)
		e = list_addresses(a, !v6, &other);
	if (e != NULL) {
		err_free(e);
		return NULL;
	}
	while (same != NULL && strcmp(same->text, address) != 0)
		same = same->next;
	while (same != NULL && other != NULL && strcmp(same->interface, other->interface) != 0)
		other = other->next;
	return same == NULL || other == NULL ? NULL : other->text;
}

struct err *own_address_interface(const char *address, char ret[IF_NAMESIZE])
{
	struct ifaddrs *list = NULL;

	if (getifaddrs(&list) != 0)
		return err_errno(errno, "cannot read the addresses of this machine");
	ret[0] = '\0';
	for (const struct ifaddrs *i = list; i != NULL && ret[0] == '\0'; i = i->ifa_next) {
		char text[IP_TEXT_MAX];
		struct ip ip;

		if (ip_from_socket(i->ifa_addr, &ip) && strcmp(ip_text(&ip, text), address) == 0)
			snprintf(ret, IF_NAMESIZE, "%s", i->ifa_name);
	}
	freeifaddrs(list);
	return ret[0] != '\0' ? NULL
			      : err_because(CAUSE(MachineAddressLost),
					    err_new(ERR_NOT_FOUND,
						    "this machine has no address '%s'", address));
}

struct err *own_address_check(struct arena *a, const char **address)
{
	char text[MACHINE_ADDRESS_MAX], interface[IF_NAMESIZE];
	struct err *e = machine_address_parse(*address, text);

	if (e == NULL)
		e = own_address_interface(text, interface);
	if (e != NULL)
		return err_wrap(e, "option '--address'");
	*address = arena_strdup(a, text);
	return NULL;
}

/* ---- addresses that change ---- */

bool own_address_exists(const char *address)
{
	char interface[IF_NAMESIZE];
	scoped_err struct err *e = own_address_interface(address, interface);

	return e == NULL;
}

const char *own_address_other_again(struct arena *a, const char *address, const char *before)
{
	const char *now =
		before == NULL || own_address_exists(before) ? NULL : own_address_other(a, address);

	return now != NULL ? now : before;
}

const char *own_interface_address(struct arena *a, const char *interface, bool v6)
{
	const char *found = NULL;
	struct own *list;

	err_free(list_addresses(a, v6, &list));
	for (const struct own *o = list; o != NULL; o = o->next) {
		struct ip ip;

		/* DHCP clients take a link-local address while no server answers. */
		if (strcmp(o->interface, interface) != 0 || !ip_parse(BYTES_STR(o->text), &ip) ||
		    !ip_is_global_unicast(&ip))
			continue;
		if (found != NULL)
			return NULL;
		found = o->text;
	}
	return found;
}

const char *own_interface_hardware(struct arena *a, const char *interface)
{
	scoped_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq request = { 0 };
	const uint8_t *mac = (const uint8_t *)request.ifr_hwaddr.sa_data;

	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", interface);
	if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &request) != 0 ||
	    request.ifr_hwaddr.sa_family != ARPHRD_ETHER)
		return NULL;
	return arena_printf(a, "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3],
			    mac[4], mac[5]);
}

/* The subnet with the address, on the interface that has `own`; its `ip` is that address. */
static bool find_network(const char *own, const char *address, struct cidr *ret)
{
	char interface[IF_NAMESIZE];
	scoped_err struct err *e = own_address_interface(own, interface);
	struct ifaddrs *list = NULL;
	bool found = false;
	struct ip ip;

	if (e != NULL || !ip_parse(BYTES_STR(address), &ip) || getifaddrs(&list) != 0)
		return false;
	for (const struct ifaddrs *i = list; i != NULL && !found; i = i->ifa_next) {
		struct cidr network = { 0 };
		struct ip mask;

		if (strcmp(i->ifa_name, interface) != 0 ||
		    !ip_from_socket(i->ifa_addr, &network.ip) ||
		    !ip_from_socket(i->ifa_netmask, &mask))
			continue;
		for (size_t j = 0; j < mask.len; j++)
			network.bits += (uint8_t)__builtin_popcount(mask.bytes[j]);
		found = cidr_has(&network, &ip);
		*ret = (struct cidr){ ip, network.bits };
	}
	freeifaddrs(list);
	return found;
}

bool own_network_has(const char *own, const char *address)
{
	struct cidr network;

	return find_network(own, address, &network);
}

struct err *own_network_check_host(const char *own, const char *address)
{
	struct ip ip, first, last;
	struct cidr network;

	if (!ip_parse(BYTES_STR(address), &ip) ||
	    !(ip_is_global_unicast(&ip) || own_network_has(own, address)))
		return err_new(ERR_BAD_REQUEST,
			       "%s is not a unicast address that other machines can reach",
			       address);
	/* A subnet of two addresses reserves neither (RFC 3021, RFC 6164). */
	if (!find_network(own, address, &network) || network.bits + 1u >= ip_bits(&ip))
		return NULL;
	first = cidr_first(&network);
	last = cidr_last(&network);
	if (ip_eq(&ip, &first) || (!ip_is_v6(&ip) && ip_eq(&ip, &last)))
		return err_new(ERR_BAD_REQUEST, "%s is the %s address of its /%u subnet", address,
			       ip_eq(&ip, &first) ? "network" : "broadcast", network.bits);
	return NULL;
}
