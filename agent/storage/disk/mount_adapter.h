/* SPDX-License-Identifier: Apache-2.0 */
/* What the messages of mount and mount.nfs mean. Pure. */
#ifndef AGENT_STORAGE_DISK_MOUNT_ADAPTER_H
#define AGENT_STORAGE_DISK_MOUNT_ADAPTER_H

#include "base/err.h"

const struct cause *disk_export_cause(const char *message); /* NULL: it is not known. */

#endif
