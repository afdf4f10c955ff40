/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a cluster has without anybody's choice: the record below CLUSTER_DEFAULTS_KEY, and some objects.
 * A new cluster gets them with its first write, and an older one from migration.h.
 */
#ifndef MASTER_SETTINGS_DEFAULTS_H
#define MASTER_SETTINGS_DEFAULTS_H

#include "daemon/config/config.h"

/* The record that this master would write. `recorded` is the one that the cluster has, or NULL. */
struct value defaults_record(struct arena *a, const struct config *file,
			     const struct value *recorded);
/* Whether the cluster with this record has had the migration, or has never needed it. */
bool defaults_are_current(const struct value *recorded);
/* The lowest layer of daemon/config/layers.h, in a cluster with this record. */
struct value defaults_layer(struct arena *a, const struct config *file,
			    const struct value *recorded);

/* These add objects to a list, each as a line of JSON. */
void defaults_add_ingress_class(struct arena *a, struct value *objects);
/* Adds nothing if the file turns backups off. Reads files of `pki`. */
struct err *defaults_add_backups(struct arena *a, const struct config *file,
				 struct value *objects) MUST_CHECK;

#endif
