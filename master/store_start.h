/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the store of a master or witness, which may be damaged (docs/internals/store/damage.md). */
#ifndef MASTER_STORE_START_H
#define MASTER_STORE_START_H

#include "store/store.h"

/*
 * As store_open_or_repair; later damage restarts the process. An error names the newest good backup in
 * the data directory, and the process must exit after it.
 */
struct err *master_store_open(struct store_config config, const char *pki,
			      struct store **ret) MUST_CHECK;

#endif
