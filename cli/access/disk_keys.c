/* SPDX-License-Identifier: Apache-2.0 */
/* step: see disk_keys.h. */
#include "cli/access/disk_keys.h"

#include "api/machinery/metadata.h"

#define MASTER_LABEL "node-role.kubernetes.io/control-plane"

const char *const disk_role_names[] = { [DISK_UNKNOWN] = "",
					[DISK_NODE] = "node",
					[DISK_WITNESS] = "witness",
					[DISK_MASTER] = "master" };

const char *const disk_key_commands[] = {
	[DISK_RECOVERY_KEY] = "backup configure --new-key",
	[DISK_PEER_CA] = "certs rotate-ca --ca peer --force",
	[DISK_API_CA] = "certs rotate-ca --force",
	[DISK_ETCD_CA] = "certs rotate-ca --ca etcd --force",
	[DISK_FRONT_PROXY_CA] = "certs rotate-ca --ca front-proxy --force",
	[DISK_TOKEN_KEY] = "certs rotate-service-account-key",
	[DISK_EARLIER_TOKEN_KEYS] = "certs drop-service-account-keys --force",
	[DISK_ENCRYPTION_KEY] = "encryption rotate",
};

/* After a recovery or a restore, only the label of its Node tells that a machine was a master. */
enum disk_role disk_find_role(const Tripod__V1__Machine *m, const struct value *node)
{
	if ((m->member[0] != '\0' && !m->witness) || metadata_label(node, MASTER_LABEL) != NULL)
		return DISK_MASTER;
	if (m->witness)
		return DISK_WITNESS;
	return node->type == VALUE_NULL ? DISK_UNKNOWN : DISK_NODE;
}

/* A node has only its own certificate, which its removal ends. */
bool disk_has_key(enum disk_role role, enum disk_key key)
{
	return role == DISK_WITNESS ? key == DISK_PEER_CA : role != DISK_NODE;
}
