/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: finds the target of a proxied request (ResourceLocation in registry/core/pod/strategy.go
 * and registry/core/service/storage).
 *
 *   nodes/proxy                       the node's agent
 *   pods/log, exec, attach ...        the agent of the pod's node
 *   pods/proxy, services/proxy        a pod, through that agent
 */
#include <stdlib.h>

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "api/server/hold.h"
#include "api/server/proxy/node_proxy.h"
#include "api/server/verbs/verbs.h"

/* ---- pods ---- */

static int64_t first_port(const struct value *pod)
{
	VALUE_FOR(container, value_path(pod, "spec.containers")) {
		const struct value *ports = value_get(container, "ports");

		if (value_count(ports) > 0)
			return value_integer(value_get(value_at(ports, 0), "containerPort"));
	}
	return 0;
}

static struct err *find_pod(struct api_request *r, const struct proxied *id,
			    struct proxy_target *ret)
{
	char *end = (char *)id->port;
	struct value pod;
	int64_t port;

	TRY(api_look_up(r, "pods", r->at.ns, id->name, &pod));
	if (value_empty(value_path(&pod, "status.podIP")) ||
	    value_empty(value_path(&pod, "spec.nodeName")))
		return err_new(ERR_BAD_REQUEST, "address not allowed");
	port = id->port[0] == '\0' ? first_port(&pod) : strtol(id->port, &end, 10);
	if (id->port[0] == '\0' && port == 0)
		port = ret->tls ? 443 : 80;
	if (*end != '\0' || port < 1 || port > 65535)
		return err_new(ERR_UNAVAILABLE,
			       "error trying to reach service: dial tcp: address %s: invalid port",
			       id->port);
	ret->pod = (struct endpoint){ .pod = id->name,
				      .ns = r->at.ns,
				      .node = value_cstr(r->a, value_path(&pod, "spec.nodeName")),
				      .port = (uint16_t)port };
	return NULL;
}

/* ---- services ---- */

/* A port number is looked up in the service; a port name is used in EndpointSlices directly. */
static struct err *find_service(struct api_request *r, const struct proxied *id,
				struct proxy_target *ret)
{
	struct endpoint_search search = {
		.ns = r->at.ns, .service = id->name, .port = id->port, .only_pods = true
	};
	struct value service;
	char *end;
	int64_t number = strtol(id->port, &end, 10);

	TRY(api_look_up(r, "services", r->at.ns, id->name, &service));
	if (id->port[0] != '\0' && *end == '\0')
		TRY(endpoint_port_name(r->a, &service, number, &search.port));
	return endpoint_find(r, &search, &ret->pod);
}

/* ---- nodes ---- */

struct err *proxy_target_of_node(struct arena *a, const struct value *node,
				 struct proxy_target *ret)
{
	TRY(node_location_of(a, node, &ret->host, &ret->port));
	ret->tunnel_of = node_uses_tunnel(node) ? metadata_name(a, node) : NULL;
	if (ret->tunnel_of != NULL && node_tunnel_verifies_name(ret->tunnel_of))
		ret->host = ret->tunnel_of;
	return NULL;
}

/* "agent-1:10250": only the agent's own port is allowed. */
static struct err *find_agent(struct api_request *r, const char *id, struct proxy_target *ret)
{
	struct proxied wanted;
	struct value node;

	if (!node_location_split(r->a, id, &wanted))
		return err_new(ERR_BAD_REQUEST, "invalid node request %s",
			       go_quoted(r->a, BYTES_STR(id)));
	TRY(api_look_up(r, "nodes", NULL, wanted.name, &node));
	TRY(proxy_target_of_node(r->a, &node, ret));
	if (wanted.port[0] != '\0' &&
	    strcmp(wanted.port, arena_printf(r->a, "%u", (unsigned)ret->port)) != 0)
		return err_new(ERR_UNIMPLEMENTED,
			       "nodes/proxy only serves the port of the node's agent (%u)",
			       (unsigned)ret->port);
	return NULL;
}

/* ---- dispatch ---- */

static struct err *find_pod_or_service(struct api_request *r, struct proxy_target *ret)
{
	bool is_pod = strcmp(r->at.resource, "pods") == 0;
	struct proxied id;

	if (!node_location_split(r->a, r->at.name, &id))
		return err_new(ERR_BAD_REQUEST, "invalid %s request %s", is_pod ? "pod" : "service",
			       go_quoted(r->a, BYTES_STR(r->at.name)));
	ret->tls = strcmp(id.scheme, "https") == 0;
	return is_pod ? find_pod(r, &id, ret) : find_service(r, &id, ret);
}

struct err *proxy_target_find(struct api_request *r, struct proxy_target *ret)
{
	const char *node_name = r->at.name;
	struct value pod;

	*ret = (struct proxy_target){ 0 };
	/* The nodes are still those of the original cluster, and trust this one's certificate. */
	if (hold_read(api_store(r->server)) != HOLD_NONE)
		return err_new(ERR_CONFLICT, "the cluster is held, and reaches no node or pod: see "
					     "'tripod cluster release'");
	if (strcmp(r->at.subresource, "proxy") == 0) {
		struct bytes all = r->x->path;
		size_t before = node_location_prefix(all, r->at.ns[0] != '\0');

		ret->path = node_location_path(r->a, BYTES(all.data + before, all.len - before));
		if (strcmp(r->at.resource, "nodes") != 0)
			return find_pod_or_service(r, ret);
	} else {
		TRY(api_look_up(r, "pods", r->at.ns, r->at.name, &pod));
		TRY(node_location_pod(r->a, &pod, r->at.subresource, &r->query, &node_name,
				      &ret->path));
		if (node_name[0] == '\0')
			return NULL;
	}
	return find_agent(r, node_name, ret);
}
