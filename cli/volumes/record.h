/* SPDX-License-Identifier: Apache-2.0 */
/* The ReplicatedVolume of a claim, for `tripod volumes salvage` and `repair`. All calls block. */
#ifndef CLI_VOLUMES_RECORD_H
#define CLI_VOLUMES_RECORD_H

#include "api/machinery/tripod/replicated.h"
#include "cli/volumes/volumes.h"

#define REPLICATED_VOLUMES "/apis/tripod.io/v1/replicatedvolumes"
#define PERSISTENT_VOLUMES "/api/v1/persistentvolumes"

/* The claim's PersistentVolume, which must be a replicated one. */
struct err *claim_record_find(const struct claim_call *c, struct value *ret) MUST_CHECK;
struct err *claim_record_read(const struct claim_call *c, const char *volume,
			      struct replicated_record *ret) MUST_CHECK;
/* Reads, changes and writes the status, and begins again after a conflict. */
struct err *claim_record_change(const struct claim_call *c, const char *volume,
				struct err *(*change)(struct replicated_record *r,
						      const void *data),
				const void *data) MUST_CHECK;
/* A current copy on a working node; NULL = none. */
const struct volume_copy *claim_record_source(const struct replicated_record *r);

#endif
