/* SPDX-License-Identifier: Apache-2.0 */
/* Which keys of the cluster lie on a machine's disk, and the commands that replace them. Pure. */
#ifndef CLI_ACCESS_DISK_KEYS_H
#define CLI_ACCESS_DISK_KEYS_H

#include "api/machinery/value.h"
#include "proto/out/tripod/orders.pb-c.h"

enum disk_role { DISK_UNKNOWN, DISK_NODE, DISK_WITNESS, DISK_MASTER };
extern const char *const disk_role_names[DISK_MASTER + 1]; /* As for the option --role. */
/* `node` is its Node, or null. */
enum disk_role disk_find_role(const Tripod__V1__Machine *m, const struct value *node);

/* In the order of their replacement. */
enum disk_key {
	DISK_RECOVERY_KEY, /* First, since the backups that follow have the other new keys. */
	DISK_PEER_CA,      /* Its key seals the other CAs in the store. */
	DISK_API_CA,
	DISK_ETCD_CA,
	DISK_FRONT_PROXY_CA,
	DISK_TOKEN_KEY,
	DISK_EARLIER_TOKEN_KEYS,
	DISK_ENCRYPTION_KEY,
	DISK_KEYS
};
extern const char *const disk_key_commands[DISK_KEYS]; /* Without "tripod". */
bool disk_has_key(enum disk_role role, enum disk_key key);

#endif
