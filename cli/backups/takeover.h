/* SPDX-License-Identifier: Apache-2.0 */
/* How a restored or recovered store follows the original cluster, whose machines may still run. */
#ifndef CLI_BACKUPS_TAKEOVER_H
#define CLI_BACKUPS_TAKEOVER_H

#include "cli/backups/review.h"

struct takeover {
	enum {
		TAKEOVER_LATER, /* The cluster is held (api/server/hold.h), and counts as a copy. */
		TAKEOVER_NOW,   /* It is the primary one. */
		TAKEOVER_RECOVERY, /* It is the original itself. */
	} when;
	struct restore_review review;
	const char *node; /* The name under which the machine is to run pods; NULL = none. */
};
/* For backup_member.review; `data` is a struct takeover. Runs its review first. */
struct err *takeover_prepare(void *data, const char *database) MUST_CHECK;
/* Prints the next step for TAKEOVER_LATER. */
void takeover_explain_hold(void);

#endif
