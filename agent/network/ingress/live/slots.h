/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The backends and servers of a running HAProxy. Pure.
 *
 * HAProxy cannot add a backend at run time, so it starts with spare ones. Backends have numbers for names, and
 * INGRESS_POOLS_FILE leads from a pool to its backend. Servers are added when a backend has too few. They are
 * never deleted, but disabled and given another address later. Open connections continue in all these cases.
 */
#ifndef AGENT_NETWORK_INGRESS_LIVE_SLOTS_H
#define AGENT_NETWORK_INGRESS_LIVE_SLOTS_H

#include "agent/network/ingress/live/maps.h"
#include "agent/network/ingress/routes.h"
#include "edge/services/services.h"

#define INGRESS_POOLS_FILE "pools.map"
/* Each backend of HTTP has a copy with this suffix and the same servers, for unsafe methods (config.c). */
#define INGRESS_ONCE_SUFFIX "-once"
/* An option of the copy's servers, if they speak HTTP/1. */
#define INGRESS_NO_IDLE_CONNECTIONS "pool-max-conn 0"

/*
 * A directive of the backends whose sockets may be aborted (stranded.h). It binds nothing, but HAProxy then sets
 * IP_BIND_ADDRESS_NO_PORT, which the kernel's list of sockets shows. HAProxy 2.6 cannot set a packet mark there.
 */
#define INGRESS_REPEATABLE_MARK "source 0.0.0.0"

struct ingress_slot {
	struct ip address; /* len 0: disabled. */
	uint16_t port;
};

enum ingress_backend_state {
	INGRESS_BACKEND_SPARE,
	INGRESS_BACKEND_USED,
	INGRESS_BACKEND_RETIRED, /* No rule has its pool any more, but requests under way may. */
};

struct ingress_backend_kind;
struct ingress_backend_slots {
	struct ingress_backend_kind *kind;
	struct ingress_backend_slots *next_spare; /* Of the same kind. */
	enum ingress_backend_state state;
	/* Its name, service and port are on the heap, and NULL in a spare backend. The rest never changes. */
	struct ingress_pool pool;
	uint64_t retired_until_ms;
	struct ingress_slot *slots;
	size_t count, cap;
};

/* Zeroed: none. */
struct ingress_slots {
	struct arena arena;
	struct ingress_backend_slots *backends; /* The first is "b0". */
	size_t backend_count, added_servers;
	struct map kinds;
	struct live_map pools;        /* INGRESS_POOLS_FILE */
	struct ingress_filter filter; /* That of the first routes. */
};

/*
 * Before version 3.2, HAProxy reuses a connection of a server even after the server's address has changed.
 * It compares addresses only if the server's port is an offset ("+8080") from the destination port of the
 * request. So pools use offsets from the port 0, unless they reuse no connections anyway or must tell pods the
 * real port.
 */
bool ingress_pool_uses_offsets(const struct ingress_pool *pool);
bool ingress_pool_speaks_h2(const struct ingress_pool *pool);
/* What follows the name of the server with this index, in a directive or a command. */
void ingress_slots_write_server(const struct ingress_backend_slots *b, size_t index,
				struct buf *out);

/* Assigns the backends for a new HAProxy process. The pools of `previous`, the process that it replaces,
 * remain as retired ones. */
void ingress_slots_make(struct ingress_slots *s, const struct ingress_routes *routes,
			const struct ingress_slots *previous, const struct services *services,
			uint64_t now_ms);
void ingress_slots_deinit(struct ingress_slots *s);
/* Whether all pools and endpoints of the routes fit without a new process. */
bool ingress_slots_are_enough(struct ingress_slots *s, const struct ingress_routes *routes,
			      const struct services *services);
/* Gives the pools their backends, which must be enough, and retires all others. */
void ingress_slots_assign(struct ingress_slots *s, const struct ingress_routes *routes,
			  uint64_t now_ms);
/* Appends the commands that give HAProxy the assigned pools with their current endpoints, and assumes that
 * they succeed. */
void ingress_slots_update(struct ingress_slots *s, const struct services *services, uint64_t now_ms,
			  struct ingress_commands *out);
/* When ingress_slots_update can make a retired backend a spare one; UINT64_MAX = never. */
uint64_t ingress_slots_due_ms(const struct ingress_slots *s);

#endif
