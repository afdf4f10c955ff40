/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: names and addresses of a cluster of `tripod lab up`, computed from the directory's name and the
 * number of nodes.
 *
 *   this machine            fabric namespace             a namespace a node
 *   tpXXXXXX-h  ---veth---  br0  ---veth---  eth0 of master-1 (.11), master-2 (.12) ...
 *   (.1)                                     eth0 of agent-1 (.101) ...
 *                                            eth0 of hollow (.201): all hollow nodes
 *                                            eth0 of witness (.19)
 *
 * The virtual IP is .10. Networks come from 198.18.0.0/15, which RFC 2544 reserves for tests. The
 * /24 of a cluster is chosen by a hash of its directory; if the machine already uses it, the next
 * free one is taken. IPv6 addresses end with the same number, in a /64 of 2001:2::/48, which RFC 5180 reserves
 * for tests; with both families there are two virtual IPs.
 *
 * A master that runs pods has two entries, one for each daemon, with the same machine, namespace and addresses.
 */
#ifndef CLI_LAB_DIRECTORY_TOPOLOGY_H
#define CLI_LAB_DIRECTORY_TOPOLOGY_H

#include "daemon/config/config.h"

#define TOPOLOGY_MASTERS_MAX CLUSTER_FILE_MASTERS_MAX
#define TOPOLOGY_AGENTS_MAX  100
#define TOPOLOGY_NODES_MAX   (2 * TOPOLOGY_MASTERS_MAX + TOPOLOGY_AGENTS_MAX + 2)
#define TOPOLOGY_HOLLOW_MAX  10000
#define TOPOLOGY_NETWORKS    512
#define TOPOLOGY_HOST_PORT   "host" /* The end of this machine's veth in the fabric. */
#define TOPOLOGY_SOURCES     "bridge tripod_sources" /* A table of nftables in the fabric. */

enum topology_family { TOPOLOGY_IPV4, TOPOLOGY_IPV6, TOPOLOGY_DUAL };

struct topology_node {
	char name[24];    /* Of the daemon and its files: "master-1", "master-1-agent", "agent-2" */
	char machine[24]; /* Also the name of its member and Node: "master-1", "agent-2" */
	char netns[40];   /* "tp1a2b3c-master-1" */
	char fabric_if[16]; /* The veth's end in the fabric: "m1", "a12". */
	char link_address
		[18]; /* Of eth0. It outlasts a power cut, as that of a real machine does. */
	char address[40];
	char other_address[40]; /* TOPOLOGY_DUAL: the IPv6 address; else "". */
	bool master;            /* It runs `tripod master`, as the witness does. */
};

struct topology {
	char tag[9];      /* "tp1a2b3c": from the directory. */
	char fabric[40];  /* Namespace: "tp1a2b3c-fabric" */
	char host_if[16]; /* "tp1a2b3c-h" */
	unsigned network; /* 0..511: 198.18.0.0/24 .. 198.19.255.0/24 */
	enum topology_family family;
	char prefix[24];    /* "198.18.7" */
	char prefix_v6[24]; /* "2001:2:0:1007" */
	char virtual_ip[40];
	char other_virtual_ip[40]; /* TOPOLOGY_DUAL: the IPv6 address; else "". */
	struct topology_node nodes[TOPOLOGY_NODES_MAX]; /* Masters, agents, hollow, witness. */
	size_t node_count, master_count;
	size_t agent_count;  /* With those of the masters, which come first. */
	size_t hollow_count; /* Nodes in the hollow process; 0 = no such process. */
	bool has_witness, masters_run_pods;
};

/* The preferred one of the 512 networks, from the directory's absolute path. */
unsigned topology_network_wanted(const char *dir);
struct topology_size {
	size_t masters, agents, hollow; /* agents: without those of masters. */
	enum topology_family family;
	bool witness, masters_run_pods;
};
/* "ipv4", "ipv6", "dual". Returns false for another text. */
bool topology_family_parse(const char *text, enum topology_family *ret);
const char *topology_family_name(enum topology_family family);
void topology_fill(struct topology *t, const char *dir, unsigned network,
		   struct topology_size size);
/* The agent on the machine of `n`, which may be `n` itself; NULL if there is none. */
const struct topology_node *topology_find_agent(const struct topology *t,
						const struct topology_node *n);

/*
 * Commands for `ip -batch`, in order. The fabric first, then a node: namespaces, the bridge, veths,
 * addresses, routes.
 */
void topology_fabric_commands(const struct topology *t, struct buf *out_root,
			      struct buf *out_fabric);
/* Root: makes namespace and veth; fabric: joins the bridge; node: address, route, lo and, for a
 * master, the virtual IP on lo. */
void topology_node_commands(const struct topology *t, const struct topology_node *n,
			    struct buf *out_root, struct buf *out_fabric, struct buf *out_node);
/*
 * Commands of nftables for the fabric. A machine may send from its own address, and from those of the network that belong
 * to nobody: the virtual IP and load balancers' addresses. Clouds admit these only if they are assigned to the machine.
 */
void topology_source_check(const struct topology *t, struct buf *out);

#endif
