/* SPDX-License-Identifier: Apache-2.0 */
/* The content of gateway.lua. */
#ifndef AGENT_NETWORK_INGRESS_GATEWAY_LUA_H
#define AGENT_NETWORK_INGRESS_GATEWAY_LUA_H

#include "base/mem.h"

extern const struct bytes ingress_gateway_lua;

#endif
