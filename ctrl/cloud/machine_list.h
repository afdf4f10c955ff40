/* SPDX-License-Identifier: Apache-2.0 */
/* Machines as the providers describe them in JSON. Pure. */
#ifndef CTRL_CLOUD_MACHINE_LIST_H
#define CTRL_CLOUD_MACHINE_LIST_H

#include "ctrl/cloud/cloud.h"

#define STATIC_PREFIX "static://"
#define LINODE_PREFIX "linode://"

/* The file of the provider "static" (docs/internals/ctrl/clouds.md). The texts are in the arena. */
struct err *static_machines_read(struct arena *a, const struct value *file,
				 struct cloud_machines *ret) MUST_CHECK;
/* Appends the machines of a page of Linode's instances to `list`, as structs. */
void linode_machines_read(struct arena *a, const struct value *page, struct buf *list);

#endif
