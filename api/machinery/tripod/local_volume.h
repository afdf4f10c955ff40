/* SPDX-License-Identifier: Apache-2.0 */
/* PersistentVolumes of any class that only one node can use. Pure. */
#ifndef API_MACHINERY_TRIPOD_LOCAL_VOLUME_H
#define API_MACHINERY_TRIPOD_LOCAL_VOLUME_H

#include "api/machinery/value.h"

/* "NAMESPACE/CLAIM", if the removal of this node takes the data of the volume away; or NULL. */
const char *local_volume_find_loss(struct arena *a, const char *node, const struct value *volume);

#endif
