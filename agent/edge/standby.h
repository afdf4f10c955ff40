/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A standby supervises one process on the path of requests from the end of an agent until the next one
 * knows the cluster. This is the agent's side: it saves state and sockets for its own standby, and gets
 * the sockets of the previous agent's. See docs/internals/agent/standby.md. One loop's thread.
 */
#ifndef AGENT_EDGE_STANDBY_H
#define AGENT_EDGE_STANDBY_H

#include "base/ip.h"
#include "daemon/config/config_agent.h"
#include "net/loop/loop.h"

#define STANDBY_COMMAND     "__standby" /* ROLE SOCKET-FILE LOG-FORMAT */
#define STANDBY_NAME        "tripod-standby"
#define STANDBY_SUFFIX      ".standby" /* Of the socket file. Its removal ends the standby. */
#define STANDBY_PROXY       "proxy"    /* The other roles are those of edge/. */
#define STANDBY_SOCKETS_MAX 250        /* The kernel passes 253 descriptors at once. */

struct standby;
/*
 * Blocks until the previous agent's standby has answered, if there is one. Borrows `keys`; `role` is static.
 * Returns NULL, which all functions accept, if the agent has no port: a standby could not notice its return.
 */
struct standby *standby_new(struct loop *loop, const struct config_agent *keys, const char *dir,
			    const char *role);
/* Activates this agent's standby. */
void standby_free(struct standby *s);

/* Whether the previous agent's standby still serves. It ends with the first standby_save or _clear. */
bool standby_is_serving(const struct standby *s);
/* Whether its process still exists, which may be finishing what it has begun. */
bool standby_has_previous(const struct standby *s);
/* Returns a copy of its socket of this type and address, or -1. ip NULL: its Unix socket. */
int standby_copy_socket(const struct standby *s, int type, const struct ip *ip, uint16_t port);

/*
 * Replaces what this agent's standby will get. The state stays in memory, and only the same program file
 * reads it. A failure is logged and leaves no standby, since an outdated one could admit a removed user.
 */
void standby_save(struct standby *s, struct bytes state, const int *sockets, size_t count);
/* Extends the saved state. Returns false if there is none, or it is lost. */
bool standby_append(struct standby *s, struct bytes state);
/* There is nothing to serve: ends both standbys. */
void standby_clear(struct standby *s);

/* For commands: removes a socket file, and blocks until its standby has noticed that, or for 5 s. */
void standby_remove(const char *path);

/* What the process of a standby has received. Valid until it exits. */
struct standby_input {
	struct loop *loop;
	const char *role, *dir;
	struct bytes state;
	const int *sockets;
	size_t socket_count;
};

#endif
