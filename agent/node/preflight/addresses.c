/* SPDX-License-Identifier: Apache-2.0 */
/* step: compares the addresses of a machine with the ranges of pods and Services. */
#include "agent/network/pod/cni.h"
#include "agent/network/pod/routes.h"
#include "agent/network/wireguard/wg_mesh.h"
#include "agent/node/preflight/preflight.h"

/* Nodes get their parts of the pod range in order. This prefix holds the first 256 of them. */
#define FIRST_NODES_BITS    16
#define FIRST_NODES_BITS_V6 56

void preflight_read_pod_ranges(const struct value *node, struct cidr ret[2])
{
	const struct value *list = value_path(node, "spec.podCIDRs");

	ret[0] = ret[1] = (struct cidr){ 0 };
	for (size_t i = 0; i < min(value_count(list), (size_t)2); i++)
		cidr_parse_network(value_bytes(value_at(list, i)), &ret[i]);
}

static const struct cidr *find_v4(const struct cidr ranges[2])
{
	for (size_t i = 0; i < 2; i++) {
		if (ranges[i].ip.len == 4)
			return &ranges[i];
	}
	return NULL;
}

static bool is_gateway(const struct cidr *address, const struct cidr *pods)
{
	struct ip gateway = cidr_first(pods);

	ip_next(&gateway);
	return ip_eq(&address->ip, &gateway) && address->bits == pods->bits;
}

/* The CNI plugin `bridge` adds no second IPv4 address to a bridge. It does add IPv6 addresses. */
struct preflight_result preflight_judge_bridge(struct arena *a, const struct preflight_node *n,
					       const struct preflight_address *list)
{
	const struct preflight_result usable = { PREFLIGHT_PASSED,
						 "no other network uses " CNI_BRIDGE, NULL };
	const struct cidr *own = find_v4(n->pods), *range = own ?: find_v4(n->cluster_pods);
	const struct cidr *foreign = NULL;

	if (!n->own_bridge || range == NULL)
		return (struct preflight_result){ .verdict = PREFLIGHT_NOT_NEEDED };
	for (const struct preflight_address *i = list; i != NULL; i = i->next) {
		if (strcmp(i->device, CNI_BRIDGE) != 0 || ip_is_v6(&i->cidr.ip))
			continue;
		if (own != NULL ? is_gateway(&i->cidr, own) : cidr_contains(range, &i->cidr))
			return usable;
		foreign = &i->cidr;
	}
	if (foreign == NULL)
		return usable;
	return (struct preflight_result){
		PREFLIGHT_FAILED,
		arena_printf(a,
			     "the bridge " CNI_BRIDGE " has the address %s of another pod network, "
			     "and is needed for %s",
			     arena_cidr_text(a, foreign), arena_cidr_text(a, range)),
		"stop the cluster that made the bridge and its pods, then run 'ip link "
		"delete " CNI_BRIDGE "'"
	};
}

static const struct cidr *find_range(const struct cidr ranges[2], const struct ip *ip)
{
	for (size_t i = 0; i < 2; i++) {
		if (ranges[i].ip.len != 0 && cidr_has(&ranges[i], ip))
			return &ranges[i];
	}
	return NULL;
}

static bool is_for_first_nodes(struct cidr range, const struct ip *ip)
{
	range.bits =
		max(range.bits, (uint8_t)(ip_is_v6(ip) ? FIRST_NODES_BITS_V6 : FIRST_NODES_BITS));
	return cidr_has(&range, ip);
}

/* These have addresses of the ranges by design. */
static bool is_own_device(const char *name)
{
	return strcmp(name, "lo") == 0 || strcmp(name, CNI_BRIDGE) == 0 ||
	       strcmp(name, ROUTES_VXLAN) == 0 || strcmp(name, WG_DEVICE) == 0;
}

/* The cluster needs only the node's own address. It merely hides the network of another one. */
static struct preflight_result judge_address(struct arena *a, const struct preflight_node *n,
					     const struct preflight_address *address)
{
	const struct ip *ip = &address->cidr.ip;
	const struct cidr *pods = NULL, *range;
	bool fails = ip_eq(ip, &n->addresses[0]) || ip_eq(ip, &n->addresses[1]);

	if (n->own_bridge)
		pods = find_range(n->pods, ip) ?: find_range(n->cluster_pods, ip);
	range = pods == NULL && n->own_proxy ? find_range(n->services, ip) : pods;
	if (range == NULL || is_own_device(address->device))
		return (struct preflight_result){ .verdict = PREFLIGHT_PASSED };
	if (pods != NULL && !is_for_first_nodes(*pods, ip))
		fails = false;
	return (struct preflight_result){
		fails ? PREFLIGHT_FAILED : PREFLIGHT_DOUBTFUL,
		arena_printf(a, "the range %s of %s contains the address %s of %s",
			     arena_cidr_text(a, range), pods != NULL ? "pods" : "Services",
			     arena_ip_text(a, ip), address->device),
		arena_printf(
			a,
			"move %s to another network, or create the cluster with another --%s-cidr",
			address->device, pods != NULL ? "pod" : "service")
	};
}

struct preflight_result preflight_judge_ranges(struct arena *a, const struct preflight_node *n,
					       const struct preflight_address *list)
{
	struct preflight_result worst = { PREFLIGHT_PASSED, "contain no address of this machine",
					  NULL };

	if (!n->own_bridge && !n->own_proxy)
		return (struct preflight_result){ .verdict = PREFLIGHT_NOT_NEEDED };
	for (const struct preflight_address *i = list; i != NULL; i = i->next) {
		const struct preflight_result r = judge_address(a, n, i);

		if (r.verdict > worst.verdict)
			worst = r;
	}
	return worst;
}
