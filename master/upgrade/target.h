/* SPDX-License-Identifier: Apache-2.0 */
/* Rules for the release to which a cluster is upgraded. Pure. */
#ifndef MASTER_UPGRADE_TARGET_H
#define MASTER_UPGRADE_TARGET_H

#include "base/mem.h"
#include "proto/out/tripod/orders.pb-c.h"

/* Its bounds, and that its names are safe in paths and on terminals. NULL is refused. */
struct err *upgrade_check_target(const Tripod__V1__UpgradeTarget *target) MUST_CHECK;
/* Are they too far apart to work together? False if either is no version. */
bool upgrade_is_distant(const char *from, const char *to);
/*
 * May a machine go from one release to a different one? Both names begin with the version. Builds of one
 * version are ordered by the commit times in their names.
 */
struct err *upgrade_check_versions(const char *from, const char *to,
				   bool allow_downgrade) MUST_CHECK;

#endif
