/* SPDX-License-Identifier: Apache-2.0 */
/* The texts of HAProxy's Lua scripts. local.mk generates their definitions. */
#ifndef AGENT_NETWORK_INGRESS_SCRIPTS_H
#define AGENT_NETWORK_INGRESS_SCRIPTS_H

#include "base/mem.h"

extern const struct bytes ingress_auth_lua;
extern const struct bytes ingress_body_lua;
extern const struct bytes ingress_buckets_lua;
extern const struct bytes ingress_gateway_lua;
extern const struct bytes ingress_once_lua;
extern const struct bytes ingress_request_lua;
extern const struct bytes ingress_guards_lua;
extern const struct bytes ingress_guards_auth_lua;
extern const struct bytes ingress_guards_headers_lua;
extern const struct bytes ingress_targets_lua;

#endif
