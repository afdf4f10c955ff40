/* SPDX-License-Identifier: Apache-2.0 */
/* Which backup of a claim a restore takes if none is named. Pure. */
#ifndef CLI_VOLUMES_CHOICE_H
#define CLI_VOLUMES_CHOICE_H

#include "api/machinery/value.h"

bool backups_share_moment(const struct value *one, const struct value *other);
/*
 * `backups` is a result of backups_list with the siblings, and `newest` the position of the claim's
 * last backup. Returns the newest one whose whole moment is consistent, or else the newest consistent
 * one, or else that last one. It never goes back to an unrelated claim that had the same name.
 */
const struct value *backups_choose(const struct value *backups, size_t newest);

#endif
