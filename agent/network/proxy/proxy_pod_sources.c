/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: lets HAProxy see the address of a pod that connects through the Service of Ingresses or of a Gateway.
 *
 * The endpoints of these Services are the addresses of nodes, to which VXLAN needs masquerading. A list of allowed
 * sources would then take the pod for its node. So the connection stays on this node if that is an endpoint.
 * Otherwise it goes to another node's tunnel address, which belongs to the pod network.
 */
#include "agent/network/proxy/proxy_impl.h"

/* Anybody can write the endpoints of a Service that has the label of Gateways, so they are checked against the Node. */
static void move_to_tunnel(const struct node_rows *nodes, struct backend *b)
{
	const struct node_row *node = node_rows_get(nodes, b->node);
	struct cidr pods;
	struct ip address;

	if (node == NULL ||
	    !ip_parse(BYTES_STR(node->addresses[ip_is_v6(&b->address)]), &address) ||
	    !ip_eq(&address, &b->address))
		return;
	for (size_t i = 0; i < node->cidr_count; i++)
		if (cidr_parse_network(BYTES_STR(node->cidrs[i]), &pods) &&
		    pods.ip.len == address.len)
			b->address = pods.ip;
}

/* Traffic to a tunnel address tests the node's pod network, not its own address. As always, one backend remains. */
static void drop_avoided(const struct services *s, struct backends *b)
{
	size_t kept = 0;

	for (size_t i = 0; i < b->cluster_count; i++)
		if (!services_is_avoided(s, &b->cluster[i].address))
			b->cluster[kept++] = b->cluster[i];
	if (kept > 0)
		b->cluster_count = kept;
}

void proxy_keep_pod_sources(const struct services *s, const struct service *row,
			    const struct service_port *port, const struct proxy_config *config,
			    struct backends *b)
{
	if (!row->spec->of_ingress && port->proxy_port == 0)
		return;
	if (b->local_count > 0) {
		b->cluster = b->local;
		b->cluster_count = b->local_count;
		return;
	}
	if (!config->masquerade_to_nodes)
		return;
	for (size_t i = 0; i < b->cluster_count; i++)
		if (row->spec->of_ingress || b->cluster[i].port == port->proxy_port)
			move_to_tunnel(config->nodes, &b->cluster[i]);
	drop_avoided(s, b);
}
