/* SPDX-License-Identifier: Apache-2.0 */
/* The part of ingress_routes_make that concerns TLS. Pure. */
#ifndef AGENT_NETWORK_INGRESS_ROUTES_CERTIFICATES_H
#define AGENT_NETWORK_INGRESS_ROUTES_CERTIFICATES_H

#include "agent/network/ingress/hosts.h"
#include "agent/network/ingress/routes.h"

/* Also sets has_tls of the hosts that get a certificate. */
void ingress_routes_choose_certificates(const struct ingress_row *const *rows, size_t count,
					const struct ingress_hosts *hosts,
					const struct ingress_secrets *secrets,
					struct ingress_problems *problems,
					struct ingress_routes *routes);

#endif
