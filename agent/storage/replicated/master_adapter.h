/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the answers of masters from those of releases without replicated volumes. Pure. */
#ifndef AGENT_STORAGE_REPLICATED_MASTER_ADAPTER_H
#define AGENT_STORAGE_REPLICATED_MASTER_ADAPTER_H

#include "base/err.h"

/* Whether the error, which may be NULL, proves that this volume has no record. */
bool replicated_record_is_gone(const struct err *e, const char *name);

#endif
