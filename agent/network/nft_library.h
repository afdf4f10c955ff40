/* SPDX-License-Identifier: Apache-2.0 */
/* Calls libnftables, which may crash or exit. Only for the process of nft_child.h. */
#ifndef AGENT_NETWORK_NFT_LIBRARY_H
#define AGENT_NETWORK_NFT_LIBRARY_H

#include "base/mem.h"

/* The existing tables that commands see. */
enum nft_scope {
	NFT_SCOPE_OWN, /* Those whose names begin with "tripod". */
	NFT_SCOPE_ALL,
};

/* Runs one transaction. Appends its terse output, or else its error message and returns false. */
bool nft_library_run(const char *commands, enum nft_scope scope, struct buf *out);

#endif
