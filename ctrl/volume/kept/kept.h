/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kept volumes, as a part of the controllers that delete the built-in volumes. One key thus keeps,
 * returns and erases a volume, and these never overlap. Pure.
 */
#ifndef CTRL_VOLUME_KEPT_KEPT_H
#define CTRL_VOLUME_KEPT_KEPT_H

#include "api/machinery/tripod/kept_volume.h"
#include "ctrl/volume/provisioner.h"

/* With the result of such an operation, a rerun finds the state KEPT_PURGED again. */
#define KEPT_ERASE_TAG "erase"

enum kept_state {
	KEPT_NONE,     /* The volume is not kept, and is not going to be. */
	KEPT_CHANGING, /* The run ends with what is planned. */
	KEPT_WAITING,  /* For an undo, or for its end. */
	KEPT_RETURNED, /* A volume uses the data again. The caller calls kept_forget. */
	KEPT_PURGED,   /* The caller erases the data, and then calls kept_forget. */
};
/* The PersistentVolume of the key, or else the one in its KeptVolume; NULL = none. */
struct value *kept_read_volume(struct reconcile *rc);
/* is_reclaimed: the PersistentVolume exists, and its policy now demands the deletion of its data. */
enum kept_state kept_reconcile(struct reconcile *rc, bool is_reclaimed);
/*
 * "the PersistentVolume NAME" or "the pod NAMESPACE/NAME" that names this directory or CSI handle, or
 * a part of it; NULL = none. The key's own volume does not count. Reads all pods.
 */
const char *kept_find_user(struct reconcile *rc, const char *data);
/* Deletes the KeptVolume without its data. */
void kept_forget(struct reconcile *rc);
/* Enqueues the kept volume that a claim names. */
enqueue_fn kept_enqueue_of_claim;
/* Enqueues the kept volume whose data a PersistentVolume names. */
enqueue_fn kept_enqueue_of_volume;

#endif
