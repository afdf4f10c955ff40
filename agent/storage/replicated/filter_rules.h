/* SPDX-License-Identifier: Apache-2.0 */
/* The nftables table that lets only the kernel of a volume's writer connect to its copies. Pure. */
#ifndef AGENT_STORAGE_REPLICATED_FILTER_RULES_H
#define AGENT_STORAGE_REPLICATED_FILTER_RULES_H

#include "api/machinery/tripod/replicated.h"

#define FILTER_OWN_ADDRESS  "127.0.0.1" /* Where a writer without nvme-loop reaches its copy. */
#define FILTER_TABLE        "inet tripod_replicated"
#define FILTER_RULES_DELETE "add table " FILTER_TABLE "\ndelete table " FILTER_TABLE "\n"

/* One transaction that replaces the table. Without records it only deletes the table. */
void filter_rules_write(const struct replicated_record *const *records, size_t count,
			const char *node, struct buf *out);

#endif
