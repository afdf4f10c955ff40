/* SPDX-License-Identifier: Apache-2.0 */
/* Advice on a machine's firewall, for a connection whose port is known. */
#ifndef HEALTH_NETWORK_JUDGE_FIREWALL_H
#define HEALTH_NETWORK_JUDGE_FIREWALL_H

#include "health/judge.h"

/* The warning of `tripod check` about "pods" or "udp", with its commands; NULL: there is none. */
const char *judge_quote_firewall(const struct judge *j, const struct value *machine,
				 const char *what);
/* The same for a TCP port of Tripod that no rule opens. */
const char *judge_quote_closed_port(const struct judge *j, const struct value *machine,
				    long long port);
/* How to admit the machine's own pods to any TCP port; NULL: no firewall closes its input. */
const char *judge_advise_own_port(const struct judge *j, const struct value *machine,
				  long long port);

#endif
