/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a simulated node: the components of agent/main.c for one hollow node. Nothing outlives its
 * process; the next one gets its pods from the masters.
 */
#include <stdio.h>

#include "agent/agent.h"
#include "tests/sim/cluster_pods.h"

/* Small, so that a few pods of the scenarios fill a node. */
static const struct node_facts facts = { .machine_id = "sim",
					 .system_uuid = "sim",
					 .boot_id = "sim",
					 .kernel_version = "6.1.0",
					 .os_image = "simulated",
					 .architecture = "amd64",
					 .cpus = 2,
					 .memory_bytes = UINT64_C(8) << 30,
					 .storage_bytes = UINT64_C(100) << 30,
					 .pods = 110 };

void node_init(struct cluster *c, int index)
{
	struct cluster_node *n = &c->nodes[index];
	char user[64];

	n->cluster = c;
	snprintf(n->name, sizeof(n->name), "node-%d", index + 1);
	snprintf(n->ip, sizeof(n->ip), "10.1.%d.%d", index / 250, index % 250 + 1);
	n->zone = c->shape.zone != NULL ? c->shape.zone((size_t)index) : "";
	n->keys = (struct config_agent){ .address = n->ip,
					 .hollow = 1,
					 .labels = { { "topology.kubernetes.io/zone", n->zone } },
					 .label_count = n->zone[0] != '\0' };
	snprintf(user, sizeof(user), "system:node:%s", n->name);
	process_init(&n->process, n->name, n->ip);
	n->tls = stream_identity(user, "system:nodes", "h2");
	if (c->shape.has_machines)
		n->pods = node_pods_new(n);
}

void node_start(struct cluster_node *n)
{
	struct cluster *c = n->cluster;
	struct address *masters = mem_zalloc(CLUSTER_MASTERS * sizeof(*masters));
	struct agent_config config = { .clock = &n->clock.clock,
				       .name = n->name,
				       .keys = &n->keys,
				       .version = "0.3.0",
				       .kubernetes_version = "v1.36.0",
				       .tls = n->tls,
				       .masters = masters,
				       .master_count = CLUSTER_MASTERS,
				       .facts = &facts };
	struct err *e;

	for (int i = 0; i < CLUSTER_MASTERS; i++)
		snprintf(masters[i].text, sizeof(masters[i].text), "%s", c->masters[i].address);
	process_start(&n->process, c->w);
	config.loop = loop_new("agent");
	control_clock_init(&n->clock, config.loop);
	e = agent_open(&config, &n->agent);
	process_started(&n->process);
	cluster_trace(c, "%s starts", n->name);
	if (e != NULL)
		cluster_fail(c, "%s cannot start: %s", n->name, e->message);
	err_free(e);
}

void node_crash(struct cluster_node *n, bool power)
{
	if (!n->process.up)
		return;
	cluster_trace(n->cluster, "%s %s", n->name, power ? "loses power" : "has its agent killed");
	process_kill(&n->process, power);
	if (n->pods != NULL && power)
		node_pods_lose_power(n->pods);
}

void node_cut(struct cluster_node *n, bool cut)
{
	cluster_trace(n->cluster, "%s is %s", n->name, cut ? "cut off" : "connected again");
	for (int i = 0; i < CLUSTER_MASTERS; i++)
		stream_cut(n->process.host, n->cluster->masters[i].process.host, cut);
	for (size_t i = 0; n->pods != NULL && i < n->cluster->shape.nodes; i++)
		stream_cut(n->process.host, n->cluster->nodes[i].process.host, cut);
}
