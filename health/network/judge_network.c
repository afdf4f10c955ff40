/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings from the probes between pods. [fields: unchecked]
 *
 * Each pair of nodes gets its worst fault. The node with most pairs of one fault is named and its
 * pairs are removed, until none is left.
 */
#include "api/machinery/tripod/diagnosis.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "base/ip.h"
#include "health/network/judge_firewall.h"
#include "health/network/pod_paths.h"

#define LOST_MAX  (DIAGNOSIS_ECHOES / 10)
#define USUAL_MTU 1500

enum symptom {
	PROBED = 1,
	NO_HOST = 2,
	NO_TCP = 4,
	NO_UDP = 8,
	NO_LARGE = 16,
	LOSES = 32,
	LAGS = 64
};
enum fault {
	FAULT_NONE,
	FAULT_NAT,
	FAULT_HOST,
	FAULT_PODS,
	FAULT_TCP,
	FAULT_UDP,
	FAULT_LOSS,
	FAULT_MTU,
	FAULT_DELAY,
	FAULTS
};
static const struct {
	enum check_id check;
	const char *text, *advice; /* Without advice, that depends on the pod network. */
} faults[FAULTS] = {
	[FAULT_NAT] = { CHECK_PodsBehindNAT, "pods behind NAT are not connected to those on",
			"set podNetwork to wireguard, or keep pods that need each other on one "
			"side" },
	[FAULT_HOST] = { CHECK_MachinesCutOff, "neither the machine nor its pods reach",
			 "check routes, firewalls and switches between the machines" },
	[FAULT_PODS] = { CHECK_PodsCutOff,
			 "the machines reach each other, but pods do not reach those on" },
	[FAULT_TCP] = { CHECK_PodsCutOff,
			"UDP passes, but TCP does not, between its pods and those on" },
	[FAULT_UDP] = { CHECK_PodsCutOff,
			"TCP passes, but UDP does not, between its pods and those on" },
	[FAULT_LOSS] = { CHECK_PacketsLost,
			 "more than a tenth of the packets are lost between its pods and those on",
			 "check the link for errors and overload ('ip -s link', 'tc -s qdisc'), "
			 "and for a duplicate address" },
	[FAULT_DELAY] = { CHECK_NetworkSlow,
			  "a round trip is slow, 300 ms or more, between its pods and those on",
			  "check the link for overload ('tc -s qdisc')" },
	[FAULT_MTU] = { CHECK_LargePacketsLost,
			"small packets pass, but large ones are lost between its pods and those on",
			"give the machines' interfaces one MTU that the network carries, then "
			"restart the agents and their pods" },
};

struct mesh {
	struct judge *j;
	const struct value *machines;
	size_t count;
	uint8_t *symptoms, *faults; /* Symmetric matrices. */
};

static const char *name_machine(const struct mesh *m, size_t i)
{
	return judge_text(m->j, value_at(m->machines, i), "name");
}

static unsigned read_symptom(const struct value *probe)
{
	const struct value *type = value_get(probe, "type");
	/* A node that does not know a peer has no route to its pods either. */
	const bool failed =
		judge_probe_failed(probe) || value_is(value_get(probe, "result"), "foreign");

	if (value_is(type, "host"))
		return failed && !value_is(value_get(probe, "result"), "refused") ? NO_HOST : 0;
	if (value_is(type, "tcp") && failed)
		return PROBED | NO_TCP;
	if (value_is(type, "tcp"))
		return PROBED | (judge_number(probe, "tripMs") >= HEALTH_TRIP_MS ? LAGS : 0);
	if (value_is(type, "echo") && failed)
		return NO_UDP;
	if (value_is(type, "echo"))
		return judge_number(probe, "lost") > LOST_MAX ? LOSES : 0;
	return value_is(type, "large") && failed ? NO_LARGE : 0;
}

static bool is_behind_nat(const struct mesh *m, size_t i)
{
	return node_uses_tunnel(judge_find(m->j, "nodes", "", name_machine(m, i))) &&
	       !value_is(value_path(value_at(m->machines, i), "network.podNetwork"), "wireguard");
}

static enum fault find_fault(const struct mesh *m, size_t from, size_t to)
{
	const unsigned s = m->symptoms[from * m->count + to];

	if ((s & LOSES) != 0) /* Then any other probe may fail by chance. */
		return FAULT_LOSS;
	if ((s & (NO_TCP | NO_UDP | NO_LARGE)) == 0)
		return (s & LAGS) != 0 ? FAULT_DELAY : FAULT_NONE;
	if ((s & (NO_TCP | NO_UDP)) == 0)
		return FAULT_MTU;
	if ((s & NO_HOST) != 0 && (is_behind_nat(m, from) || is_behind_nat(m, to)))
		return FAULT_NAT;
	if ((s & NO_TCP) == 0 || (s & NO_UDP) == 0)
		return (s & NO_TCP) != 0 ? FAULT_TCP : FAULT_UDP;
	return (s & NO_HOST) != 0 ? FAULT_HOST : FAULT_PODS;
}

static void fill_mesh(struct mesh *m)
{
	struct value places = value_object();

	for (size_t i = 0; i < m->count; i++)
		if (!judge_is_blamed(m->j, "node", name_machine(m, i)))
			value_set(m->j->a, &places, name_machine(m, i), value_int((int64_t)i));
	for (size_t i = 0; i < value_member_count(&places); i++) {
		const size_t from = (size_t)value_integer(&value_member_at(&places, i)->value);

		VALUE_FOR(probe, value_get(value_at(m->machines, from), "probes")) {
			const struct value *place =
				value_get_key(&places, value_get_bytes(probe, "target"));
			const size_t to = (size_t)value_integer(place);

			if (place != NULL) {
				m->symptoms[from * m->count + to] |= (uint8_t)read_symptom(probe);
				m->symptoms[to * m->count + from] =
					m->symptoms[from * m->count + to];
			}
		}
	}
	for (size_t from = 0; from < m->count; from++)
		for (size_t to = 0; to < m->count; to++)
			m->faults[from * m->count + to] = (uint8_t)find_fault(m, from, to);
}

/* A probe to another node that has not left by the interface at which that node's packets arrive. */
static const struct value *find_other_way_back(const struct judge *j, const struct value *machine)
{
	VALUE_FOR(probe, value_get(machine, "probes"))
		if (value_is(value_get(probe, "type"), "host") &&
		    judge_find(j, "nodes", "", judge_text(j, probe, "target")) != NULL &&
		    value_get(probe, "device") != NULL &&
		    !value_same_text(probe, machine, "device") &&
		    !bytes_has_prefix(value_get_bytes(probe, "device"), BYTES_STR("tripod-")))
			return probe;
	return NULL;
}

const char *judge_suspect_firewall(const struct judge *j, const struct value *machine,
				   const char *advice)
{
	const char *name = judge_text(j, machine, "name");
	const struct value *detour = find_other_way_back(j, machine);
	const char *known = judge_quote_firewall(j, machine, "pods");

	if (detour != NULL && value_true(value_get(machine, "checksReversePath")))
		return arena_printf(
			j->a,
			"%s has its address on %s, but answers %s through %s, so its strict "
			"rp_filter drops their packets: correct the route ('ip route get "
			"%s'), or set rp_filter to 2",
			name, judge_text(j, machine, "device"), judge_text(j, detour, "target"),
			judge_text(j, detour, "device"), judge_text(j, detour, "address"));
	if (known != NULL)
		return known;
	if (!value_empty(value_get(machine, "firewalls")))
		return arena_printf(
			j->a, "on %s, %s drops what no rule admits; %s", name,
			judge_text(j, value_at(value_get(machine, "firewalls"), 0), "name"),
			advice);
	if (value_empty(value_get(machine, "filters")))
		return advice;
	return arena_printf(j->a,
			    "look at the firewall of %s, which drops packets in the nftables table "
			    "%s; otherwise %s",
			    name, health_join_names(j->a, value_get(machine, "filters")), advice);
}

/* Tunnels need their UDP ports. */
static const char *advise_between_nodes(const struct judge *j, const struct value *machine,
					const char *advice)
{
	const char *closed = judge_quote_firewall(j, machine, "udp");

	if (closed == NULL || find_other_way_back(j, machine) != NULL ||
	    judge_quote_firewall(j, machine, "pods") != NULL)
		return judge_suspect_firewall(j, machine, advice);
	return closed;
}

/* A failed probe to other pods that leaves by neither the node's interface nor one of Tripod. */
static const struct value *find_detour(const struct value *machine)
{
	VALUE_FOR(probe, value_get(machine, "probes"))
		if (value_is(value_get(probe, "type"), "echo") && judge_probe_failed(probe) &&
		    value_get(probe, "device") != NULL &&
		    !value_same_text(probe, machine, "device") &&
		    !bytes_has_prefix(value_get_bytes(probe, "device"), BYTES_STR("tripod-")))
			return probe;
	return NULL;
}

static const char *advise_mtu(const struct judge *j, const struct value *machine)
{
	const char *advice =
		arena_printf(j->a, "%s; %s has %lld", faults[FAULT_MTU].advice,
			     judge_text(j, machine, "name"), judge_number(machine, "mtu"));
	long long excess = 0;

	VALUE_FOR(probe, value_get(machine, "probes"))
		excess = max(excess, judge_number(probe, "excess"));
	return excess == 0
		       ? advice
		       : arena_printf(j->a, "%s, and packets of its pods are %lld bytes too large",
				      advice, excess);
}

/* Agents of an earlier release report only the second. */
static const struct value *find_mode(const struct value *machine)
{
	return value_path(machine, "network.podNetworkInUse")
		       ?: value_path(machine, "network.podNetwork");
}

/* A cause that the interfaces of the machine and another one show; NULL: none. */
static const char *compare_links(const struct mesh *m, const struct value *machine,
				 const struct value *peers)
{
	const struct judge *j = m->j;
	const struct value *other =
		judge_find_named(m->machines, value_cstr(j->a, value_at(peers, 0)));
	struct cidr own, theirs;

	if (value_get(machine, "deviceHardware") != NULL &&
	    value_same_text(machine, other, "deviceHardware"))
		return "both have the same MAC address, as cloned machines do: give one another";
	if (!cidr_parse(value_bytes(value_at(value_get(machine, "subnets"), 0)), &own) ||
	    !cidr_parse(value_bytes(value_at(value_get(other, "subnets"), 0)), &theirs))
		return NULL;
	if (cidr_has(&own, &theirs.ip) != cidr_has(&theirs, &own.ip))
		return arena_printf(j->a, "their netmasks differ (%s and %s): correct one",
				    arena_cidr_text(j->a, &own), arena_cidr_text(j->a, &theirs));
	if (!cidr_has(&own, &theirs.ip) && value_is(find_mode(machine), "host-gw"))
		return "they are in different subnets, which host-gw does not connect: set "
		       "podNetwork to auto or vxlan";
	return NULL;
}

static const char *advise(const struct mesh *m, enum fault fault, const struct value *machine)
{
	const struct value *mode = find_mode(machine), *detour = find_detour(machine);
	const char *advice = faults[fault].advice;

	if (fault == FAULT_NAT || fault == FAULT_DELAY)
		return advice;
	if (fault == FAULT_MTU)
		return advise_mtu(m->j, machine);
	if (detour != NULL && fault <= FAULT_PODS)
		return arena_printf(
			m->j->a,
			"%s sends packets for other pods to the interface %s: exclude the range of "
			"pods from that route or VPN; see 'ip route get %s'",
			judge_text(m->j, machine, "name"), judge_text(m->j, detour, "device"),
			judge_text(m->j, detour, "address"));
	if (value_is(mode, "wireguard") && fault <= FAULT_PODS)
		advice = "open 8474/UDP (WireGuard) between the machines";
	else if ((value_is(mode, "vxlan") || value_is(mode, "auto")) && fault == FAULT_PODS)
		advice = "open 8472/UDP (VXLAN) between the machines, and check 'ip route' and 'ip "
			 "rule'";
	else if (advice == NULL)
		advice = "check 'ip route' and 'ip rule'; if the network drops packets with the "
			 "addresses of pods, set podNetwork to auto or vxlan";
	return advise_between_nodes(m->j, machine, advice);
}

/* How much a machine stands out as the cause of a fault. */
static long long weigh_suspicion(const struct value *machine, enum fault fault)
{
	if (fault == FAULT_MTU)
		return llabs(judge_number(machine, "mtu") - USUAL_MTU);
	if (find_detour(machine) != NULL)
		return INT32_MAX;
	return (long long)value_count(value_get(machine, "filters"));
}

/* The node with most pairs of this fault; among equals, one that stands out. `count`: none. */
static size_t find_suspect(const struct mesh *m, enum fault fault)
{
	size_t best = m->count, most = 0;
	long long best_hint = 0;

	for (size_t i = 0; i < m->count; i++) {
		const long long hint = weigh_suspicion(value_at(m->machines, i), fault);
		size_t pairs = 0;

		for (size_t k = 0; k < m->count; k++)
			pairs += m->faults[i * m->count + k] == fault;
		if (pairs == 0 || (fault == FAULT_NAT && !is_behind_nat(m, i)))
			continue;
		if (pairs > most || (pairs == most && hint > best_hint)) {
			best = i;
			most = pairs;
			best_hint = hint;
		}
	}
	return best;
}

static bool is_everywhere(const struct mesh *m, enum fault fault)
{
	size_t cells = 0;

	for (size_t i = 0; i < m->count * m->count; i++) {
		if ((m->symptoms[i] & PROBED) != 0 && m->faults[i] != fault)
			return false;
		cells += m->symptoms[i] & PROBED;
	}
	return cells > 2 && fault != FAULT_NAT;
}

/* Removes the pairs of a node that have this fault, and returns its peers in them. */
static struct value take_peers(struct mesh *m, size_t i, enum fault fault)
{
	struct value peers = value_list();

	for (size_t k = 0; k < m->count; k++) {
		if (find_fault(m, i, k) != fault)
			continue;
		m->faults[i * m->count + k] = m->faults[k * m->count + i] = FAULT_NONE;
		value_append(m->j->a, &peers, value_str(name_machine(m, k)));
	}
	return peers;
}

static const char *name_peers(const struct mesh *m, size_t i, const struct value *peers)
{
	size_t probed = 0;

	for (size_t k = 0; k < m->count; k++)
		probed += m->symptoms[i * m->count + k] & PROBED;
	if (peers->len == probed && probed > 1)
		return "any other node";
	return health_join_names(m->j->a, peers);
}

static void judge_fault(struct mesh *m, enum fault fault)
{
	const bool is_general = is_everywhere(m, fault);
	const bool is_mild = fault == FAULT_NAT || fault == FAULT_DELAY;
	struct finding f = { faults[fault].check, is_mild ? FINDING_WARNING : FINDING_ERROR };

	for (size_t i; (i = find_suspect(m, fault)) < m->count;) {
		f.where = is_general ? FINDING_EVERY_NODE : name_machine(m, i);
		f.peers = take_peers(m, i, fault);
		f.text = arena_printf(m->j->a, "%s %s", faults[fault].text,
				      name_peers(m, i, &f.peers));
		f.advice = NULL;
		if (!is_mild && fault != FAULT_MTU)
			f.advice = compare_links(m, value_at(m->machines, i), &f.peers);
		if (f.advice == NULL)
			f.advice = advise(m, fault, value_at(m->machines, i));
		judge_add(m->j, f);
		for (size_t k = 0; k < m->count && fault != FAULT_DELAY; k++)
			if (k == i || is_general)
				judge_blame(m->j, "network of", name_machine(m, k));
	}
}

void judge_network(struct judge *j)
{
	const struct value *machines = value_get(j->facts, "machines");
	const size_t n = value_count(machines);
	struct mesh mesh = { j, machines, n, arena_zalloc(j->a, n * n), arena_zalloc(j->a, n * n) };

	fill_mesh(&mesh);
	for (enum fault fault = FAULT_NAT; fault < FAULTS; fault++)
		judge_fault(&mesh, fault);
	pod_paths_judge(j);
}
