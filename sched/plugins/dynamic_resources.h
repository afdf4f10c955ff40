/* SPDX-License-Identifier: Apache-2.0 */
/* DynamicResources: what the cycle needs beyond the table of plugins. All require c->devices. */
#ifndef SCHED_PLUGINS_DYNAMIC_RESOURCES_H
#define SCHED_PLUGINS_DYNAMIC_RESOURCES_H

#include "sched/cycle.h"

/* Does a DeviceClass provide this resource of the pod, on nodes that do not have it themselves? */
bool sched_devices_provide(const struct cycle *c, const struct symbol *resource);
/* Completes the decision and returns true if the pod cannot be scheduled whatever the nodes are. */
bool sched_devices_veto(struct cycle *c, struct decision *d);
/* PostFilter: may choose a claim to give up. Returns its part of the message. */
const char *sched_devices_post_filter(struct cycle *c, struct decision *d);
/* Reserve: chooses the devices on d->node. */
void sched_devices_choose(struct cycle *c, uint64_t random, struct decision *d);
void sched_devices_end(struct cycle *c);

#endif
