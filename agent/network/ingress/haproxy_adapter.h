/* SPDX-License-Identifier: Apache-2.0 */
/* What the output of the program haproxy means. Pure. */
#ifndef AGENT_NETWORK_INGRESS_HAPROXY_ADAPTER_H
#define AGENT_NETWORK_INGRESS_HAPROXY_ADAPTER_H

#include "base/err.h"
#include "base/mem.h"

/* Its first alert, or else its output, without the parts that differ each time: "[ALERT] (123) : ". */
struct err *haproxy_output_error(enum err_code code, struct bytes output);
/* Whether a new process could not get the listening sockets of the old one. */
bool haproxy_output_lacks_sockets(struct bytes output);

#endif
