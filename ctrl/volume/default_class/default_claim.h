/* SPDX-License-Identifier: Apache-2.0 */
/* The claims of the default class, as a part of the provisioner of replicated volumes. Pure. */
#ifndef CTRL_VOLUME_DEFAULT_CLASS_DEFAULT_CLAIM_H
#define CTRL_VOLUME_DEFAULT_CLASS_DEFAULT_CLAIM_H

#include "ctrl/volume/provisioner.h"

/*
 * For such a claim without a usable volume. `record` is its ReplicatedVolume, or NULL. False: it gets no
 * replicated volume at present, and the plan has what follows from that.
 */
bool default_claim_wants_copies(struct provision *p, const struct value *record);

#endif
