/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files that implement gateway_routes.h. */
#ifndef AGENT_NETWORK_INGRESS_GATEWAY_ROUTES_IMPL_H
#define AGENT_NETWORK_INGRESS_GATEWAY_ROUTES_IMPL_H

#include "agent/network/ingress/gateway_routes.h"

struct gateway_listener {
	const struct value *gateway, *record;
	struct gateway_port *port;
	enum ingress_listening protocol;
	const char *host;
	const char *digest; /* Of its id. */
	/* Hosts of routes that are several labels below its wildcard. */
	const char **deep_hosts;
	size_t deep_host_count;
};

struct gateway_port {
	const struct value *record;
	struct ingress_port *served;
	struct gateway_listener **listeners;
	size_t listener_count;
};

/* The hostname of a listener or of a route, on one port. */
struct gateway_host {
	const char *key; /* "*.example|61000-80" */
	const char *name;
	struct gateway_listener *listener;
	size_t number;
	bool has_patterns;
	const struct gateway_route *oldest; /* Of its routes; NULL: it has none. */
	/* The route with the earliest date, by which it competes with Ingresses. */
	const struct gateway_route *earliest;
	int64_t since_s;
	size_t first_match, match_count; /* In the sorted list of all. */
	const char *digest;              /* Of its entries, once they are written. */
};

struct gateway_maker {
	struct arena *a;
	const struct gateway_rows *rows;
	const struct gateway_node *node;
	const char *problem;
	struct map listeners; /* By id. */
	struct map hosts;     /* By key. */
	struct map ceded;     /* The keys of hosts that Ingresses serve at a shared port. */
	struct map pem_names; /* Names of Secrets -> the name of their file. */
	struct map pool_names;
	struct ingress_pool_quota quota;
	struct buf records; /* gateway-records.map */
	struct map record_keys;
	struct flow_pool authority_bytes; /* By namespace. */
	struct ingress_routes *routes;
	struct ingress_pool *pools;
	size_t pool_count;
};

/* ---- gateway_routes.c ---- */

void gateway_add_file(struct gateway_maker *m, const char *name, struct bytes content,
		      enum ingress_file_kind kind);
const char *gateway_host_key(struct arena *a, const struct gateway_port *port, const char *name);
/* The most specific host that covers the name; NULL = none. Accepts the name NULL. */
struct gateway_host *gateway_find_host(struct gateway_maker *m, const struct gateway_port *port,
				       const char *name);

/* ---- gateway_records.c ---- */

struct gateway_rule {
	const char *key;    /* Of its record. */
	const char *object; /* "HTTPRoute/ns/name" */
	const char *pool;   /* All its requests go there unchanged; NULL = they need gateway.lua. */
};
struct gateway_rule gateway_write_rule(struct gateway_maker *m, const struct gateway_listener *l,
				       const struct value *route, const struct value *rule);
/* Returns the key of the record. next: that of the match to try after this one; NULL = none. *ret_has_conditions:
 * it has others than a literal path. */
const char *gateway_write_match(struct gateway_maker *m, const struct value *match,
				const char *rule, const char *next, bool *ret_has_conditions);

/* ---- gateway_sharing.c ---- */

/* Decides whether the port is also served at a port of Ingress, and which hosts Ingresses get there. Call it when
 * all routes are attached. */
void gateway_share_port(struct gateway_maker *m, struct gateway_port *port);
/* Whether a rule could pass requests to the namespace of a guarded Ingress that is not served. Reports that. */
bool gateway_bypasses_ingress(struct gateway_maker *m, const struct gateway_host *host,
			      const struct gateway_route *route, const struct value *rule);
/* Replaces the certificates of a shared port for the hosts of Ingresses. */
void gateway_share_certificates(struct gateway_maker *m, const struct gateway_port *port,
				struct certificate_list *list, const char **fallback);

/* ---- gateway_certificates.c ---- */

/* These return the file with a Secret of the table, or with a list of them; NULL: none is valid. */
const char *gateway_client_identity_file(struct gateway_maker *m, const struct value *name);
const char *gateway_authorities_file(struct gateway_maker *m, const char *ns,
				     const struct value *names);
/* Writes the list of the certificates of a port. */
void gateway_write_certificates(struct gateway_maker *m, const struct gateway_port *port);

#endif
