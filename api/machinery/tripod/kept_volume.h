/* SPDX-License-Identifier: Apache-2.0 */
/* What controllers, undo and agents share about the kept volumes of deleted claims. Pure. */
#ifndef API_MACHINERY_TRIPOD_KEPT_VOLUME_H
#define API_MACHINERY_TRIPOD_KEPT_VOLUME_H

#include "api/machinery/metadata.h"

/* While a KeptVolume has this finalizer, its deletion erases the data. */
#define KEPT_VOLUME_FINALIZER "tripod.io/kept-data"
/* Of a StorageClass: "false" has its volumes erased at once. */
#define KEPT_VOLUME_CLASS_NOTE "tripod.io/keep-deleted"
/* Of a Node: it needs the room that its kept volumes of this type take (space/disks.h). */
#define KEPT_LOCAL_PATH_ROOM_NOTE "tripod.io/local-path-needs-room"
#define KEPT_REPLICATED_ROOM_NOTE "tripod.io/replicated-needs-room"
/* Of a Node: the part of its space for copies that kept volumes take. */
#define KEPT_BYTES_NOTE "tripod.io/replicated-kept"
/* Of a Node: the classes whose disk is below the level of the warning, with commas. */
#define KEPT_LOW_SPACE_NOTE "tripod.io/low-space"
/* The phase of the ReplicatedVolume. */
#define KEPT_PHASE "Kept"

/* Whether a cluster with a history keeps this PersistentVolume. Its class may be NULL. */
bool kept_volume_applies(const struct value *volume, const struct value *storage_class);
/*
 * Why a restored claim in the Namespace `ns` gets its KeptVolume only with the consent of someone who
 * may change the KeptVolume. NULL: it needs none.
 */
const char *kept_volume_obstacle(const struct value *kept, const struct value *claim,
				 const struct value *ns);

#endif
