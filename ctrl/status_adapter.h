/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads stored statuses that have only a message, which any release or another program may have
 * written. So these texts must not change. Pure.
 */
#ifndef CTRL_STATUS_ADAPTER_H
#define CTRL_STATUS_ADAPTER_H

#include "api/machinery/tripod/replicated.h"
#include "api/machinery/value.h"

#define RECYCLER_FAILED_PREFIX "Recycle failed: "
#define SNAPSHOT_ERROR_PREFIX  REPLICATED_DRIVER ": "

/* Of the status of a PersistentVolume. */
bool status_blames_recycler(const struct value *status);
/* Of status.error of a snapshot, which may be NULL. */
bool snapshot_error_is_foreign(const struct value *error);
/* Of the terminated state of a container that has run helm. */
bool status_tells_of_reinstall(const struct value *terminated);

#endif
