/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Slices that have the labels of a controller and a Service, but not the owner, as after the restore
 * of a backup. Nodes find slices by label, and would send traffic to their addresses forever. Pure.
 */
#ifndef CTRL_ENDPOINTS_ENDPOINT_SLICE_STRAY_H
#define CTRL_ENDPOINTS_ENDPOINT_SLICE_STRAY_H

#include "ctrl/core/controller.h"

/* `manager` is the value of the label managed-by; `owner` has the name of the Service. */
void stray_slices_delete(struct reconcile *rc, const char *manager, const struct cache_row *owner);
/* Enqueues the name of the Service if the slice has no controller. row may be NULL. */
void stray_slice_enqueue(struct enqueue *e, const char *manager, const struct cache_row *row);

#endif
