/* SPDX-License-Identifier: Apache-2.0 */
/* What a restore changes in the restored state, or warns of, before a master starts with it. */
#ifndef CLI_BACKUPS_REVIEW_H
#define CLI_BACKUPS_REVIEW_H

#include "cli/backups/revocations.h"

struct restore_review {
	const char *pki;             /* Of a master that is restored in place; otherwise NULL. */
	const struct source *source; /* Needed with `pki`. It has no series for a snapshot. */
	const struct value *encrypt_secrets; /* Of the master's file; NULL: it lacks the key. */
	const struct vault *vault;           /* That of the backup_member. */
	const char *snapshot; /* The file of `tripod backup save FILE`; NULL for a series. */
	struct later_revocations later;
	int64_t revision;  /* Result: that of the store after the review. */
	size_t unverified; /* Result: claims that got VOLUME_UNVERIFIED_LABEL. */
};
/* For backup_member.review; `data` is a struct restore_review. Prints what it finds. */
struct err *restore_review_run(void *data, const char *database) MUST_CHECK;
/* The same, but it only reads the values, and prints nothing. It needs only `pki`. */
struct err *restore_review_check(void *data, const char *database) MUST_CHECK;
/* Prints the step that such claims need, if there are any. */
void restore_review_advise(size_t unverified);

#endif
