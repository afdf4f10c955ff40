/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the masters want a node to do for certificates by ACME: serve them, redirect to them, and answer
 * challenges. They say it by the entry "acme" of Secrets in the table of Gateways. Pure.
 */
#ifndef AGENT_NETWORK_INGRESS_ACME_H
#define AGENT_NETWORK_INGRESS_ACME_H

#include "agent/network/ingress/gateway_rows.h"
#include "agent/network/ingress/routes.h"
#include "api/machinery/tripod/acme.h"

#define INGRESS_ACME_FILE "acme.map"

/*
 * The setting that says which namespaces may use certificates for which domains. NULL: the table
 * lacks it, so no certificate from ACME is used.
 */
const struct acme_settings *ingress_acme_read_rights(struct arena *a,
						     const struct gateway_rows *rows);

struct ingress_issued {
	struct ingress_file file;
	const struct acme_settings *rights;
};

/* In an arena, except for the maps. Refers to the rows. */
struct ingress_acme {
	struct map issued;            /* Host of Ingresses -> struct ingress_issued. */
	struct certificate_list uses; /* For all hosts, in a constant order. */
	struct map redirected;        /* A set of hosts. */
	const struct acme_settings *rights;
	struct ingress_file **files;
	size_t file_count;
	struct bytes entries; /* Of acme.map. */
};
void ingress_acme_read(struct arena *a, const struct gateway_rows *rows, struct ingress_acme *ret);
void ingress_acme_deinit(struct ingress_acme *acme);
/* Sets routes->has_acme if there is anything to do, and adds files only if that is set. */
void ingress_acme_add_files(struct arena *a, const struct ingress_acme *acme,
			    struct ingress_routes *routes);
/* Appends rules to a frontend that has set txn.name and txn.path. on_port: the condition of plain HTTP at the
 * port which clients know as 80. Challenges are answered on all ports, since CAs follow redirects. */
void ingress_acme_write_rules(const char *on_port, struct buf *out);

#endif
