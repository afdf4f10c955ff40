/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Expands one volume on this node, if its claim requires that:
 *
 *   claim, PersistentVolume -> secret -> status NodeResizeInProgress -> NodeExpandVolume -> status
 *
 * The caller has the turn of the volume. Volumes without a driver take the same steps, with a function
 * in the place of NodeExpandVolume. The loop's thread.
 */
#ifndef AGENT_STORAGE_CSI_CSI_EXPAND_H
#define AGENT_STORAGE_CSI_CSI_EXPAND_H

#include "agent/storage/csi/csi_call.h"
#include "agent/storage/csi/csi_volume.h"
#include "api/client/client.h"
#include "api/machinery/quantity.h"

struct csi_mounts;
struct csi_expand {
	/* Set by the caller; borrowed until done. */
	const struct csi_volume *volume;
	const struct value *spec; /* Of the PersistentVolume. */
	const char *path; /* Where the volume is: published, or staged and not yet published. */
	/* A former attempt has failed, and the driver has certainly ended it. */
	bool failed;
	/* Owns e. Not inside csi_expand_begin. */
	void (*done)(struct csi_expand *x, struct err *e);
	/* Size of the volume on this node; 0 = what the claim shows. Also a result. */
	struct quantity size;
	bool is_requested; /* Result: the claim was read, and may need an expansion. */
	bool expanded;     /* Result: NodeExpandVolume has succeeded. */
	bool is_refused;   /* Result: the driver does not expand a volume in use. */
	/* Private. */
	struct csi_mounts *all; /* NULL: there is no driver, but ... */
	struct err *(*grow)(struct csi_expand *x);
	struct client *client;
	struct loop *loop;
	struct worker *worker; /* Its own, since `grow` may take minutes. */
	struct loop_job job;
	struct arena arena;
	struct value claim, object;
	const struct value *capacity; /* Of the PersistentVolume. */
	int decision;
	struct csi_entries secrets;
	struct csi_call call;
	struct client_call api;
	struct buf body;
	struct err *error;
};
void csi_expand_begin(struct csi_mounts *m, struct csi_expand *x);
/* Of x->volume only the name is used. grow runs in a job; NULL = only the claim changes. */
void csi_expand_begin_local(struct loop *loop, struct client *client, struct csi_expand *x,
			    struct err *(*grow)(struct csi_expand *x));

#endif
