/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The metadata of a ReplicatedVolume that begins with the data of another one: a snapshot, a clone or a
 * restored volume (docs/internals/ctrl/snapshot-api.md).
 */
#ifndef API_MACHINERY_TRIPOD_FILLED_VOLUME_H
#define API_MACHINERY_TRIPOD_FILLED_VOLUME_H

/* The uid of its VolumeSnapshot, or that of its claim until the claim is bound. */
#define FILL_OWNER_LABEL "tripod.io/made-for"
/* Repeats spec.source, so that a source finds its targets, and is removed together with it. */
#define FILL_SOURCE_LABEL "tripod.io/fill-source"
/* "ext4", "xfs" or FILL_CONTENT_BLOCK. */
#define FILL_CONTENT_NOTE  "tripod.io/content"
#define FILL_CONTENT_BLOCK "block"

/* Only of snapshots. Namespace and StorageClass select the quotas against which it counts. */
#define SNAPSHOT_NAMESPACE_LABEL    "tripod.io/snapshot-namespace"
#define SNAPSHOT_NAME_NOTE          "tripod.io/snapshot-name"
#define SNAPSHOT_STORAGE_CLASS_NOTE "tripod.io/storage-class"

#endif
