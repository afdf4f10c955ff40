/* SPDX-License-Identifier: Apache-2.0 */
/* The requests for the backups of the cluster, and who may make them (docs/internals/store/backup.md). */
#ifndef AGENT_STORAGE_BACKUPS_CLUSTER_H
#define AGENT_STORAGE_BACKUPS_CLUSTER_H

#include "daemon/backups/rest.h"

/* Both take the components of the path after BACKUP_STORE_PATH. Pure. */
bool cluster_backups_are_meant(const char *const *parts, size_t count);
/* `sha256` and `prefix` are the parameters of the query, or "". */
struct err *cluster_backups_parse_request(struct arena *a, const char *method,
					  const char *const *parts, size_t count,
					  const char *sha256, const char *prefix,
					  struct rest_request *ret) MUST_CHECK;
/* May a client make it that has only the token of a recovery key? Pure. */
bool cluster_backups_reader_may(const struct rest_request *r);
/* Have the masters admitted this token? Looks up one name in a small directory. */
bool cluster_backups_have_reader(const char *root, struct bytes token);

#endif
