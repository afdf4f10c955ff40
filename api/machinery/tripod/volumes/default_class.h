/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The class whose volumes are replicated where that is possible, and otherwise local
 * (docs/internals/agent/default-class.md). Pure.
 */
#ifndef API_MACHINERY_TRIPOD_VOLUMES_DEFAULT_CLASS_H
#define API_MACHINERY_TRIPOD_VOLUMES_DEFAULT_CLASS_H

#include "api/machinery/tripod/local_path.h"

#define DEFAULT_CLASS "replicated-or-local"
/* Annotation of a claim: why it gets a local volume although it has not asked for one. */
#define DEFAULT_CLASS_LOCAL_NOTE "tripod.io/local-because"
/* Annotation of the namespace kube-system: the class is not created again. */
#define DEFAULT_CLASS_CREATED_NOTE "tripod.io/default-class"
/*
 * Attribute of a replicated volume that stands in for a local one: it begins as an empty directory that
 * every user can write to, and fsGroup does not apply.
 */
#define DEFAULT_CLASS_PLAIN_ATTRIBUTE "plainDirectory"

static inline bool default_class_is(const struct value *storage_class)
{
	return bytes_eq_str(metadata_name_bytes(storage_class), DEFAULT_CLASS) &&
	       local_path_serves(storage_class);
}

/* Volumes that were made for the former default class still suit a claim without a class. */
static inline bool volume_class_suits(struct bytes of_volume, struct bytes of_claim)
{
	return bytes_eq(of_volume, of_claim) ||
	       (bytes_eq_str(of_claim, DEFAULT_CLASS) && bytes_eq_str(of_volume, LOCAL_PATH_CLASS));
}

#endif
