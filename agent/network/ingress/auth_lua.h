/* SPDX-License-Identifier: Apache-2.0 */
/* The content of auth.lua. */
#ifndef AGENT_NETWORK_INGRESS_AUTH_LUA_H
#define AGENT_NETWORK_INGRESS_AUTH_LUA_H

#include "base/mem.h"

extern const struct bytes ingress_auth_lua;

#endif
