/* SPDX-License-Identifier: Apache-2.0 */
/* Adds the objects of a source to the store of a cluster. Blocks. */
#ifndef CLI_MIGRATE_MERGE_H
#define CLI_MIGRATE_MERGE_H

#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/cluster_network.h"
#include "cli/migrate/migrant.h"
#include "cli/migrate/spool.h"
#include "store/database/database_edit.h"

#define MERGE_ROOT_CA "kube-root-ca.crt"
/* The target must have it. */
#define MERGE_ROOT_CA_KEY KEYS_CONFIG_MAPS "kube-system/" MERGE_ROOT_CA

enum merge_mode { MERGE_REPORT, MERGE_WRITE };

struct merge {
	const struct spool *source;
	struct database_edit *target; /* NULL, for a report: there is no cluster yet. */
	enum merge_mode mode;
	const struct cluster_network *network;
	bool keeps_network_plugin;
	int64_t quota_bytes;
	struct exclusions *exclusions;
	/* Out: */
	struct findings *findings;
	size_t imported;
	int64_t store_bytes;
};
/* Does not commit. The caller must not either if a finding blocks. */
struct err *merge_run(struct merge *g) MUST_CHECK;

/* For merge_service.c. */
struct err *merge_put(struct merge *g, const char *key, struct bytes value) MUST_CHECK;
/* Reserves the addresses and node ports of a Service. */
struct err *merge_service(struct merge *g, const struct migrant *service) MUST_CHECK;

#endif
