/* SPDX-License-Identifier: Apache-2.0 */
/* The texts that restic 0.14 and later print and read. Pure. */
#ifndef WORKERS_VOLUME_TASK_RESTIC_ADAPTER_H
#define WORKERS_VOLUME_TASK_RESTIC_ADAPTER_H

#include "api/machinery/value.h"

#define RESTIC_ID_LEN 8 /* Hexadecimal digits of the short ID of a snapshot. */
bool restic_is_id(struct bytes text);

#define RESTIC_VERSION(major, minor) (1000 * (major) + (minor))
/* From the output of `version`; 0 if it has none. */
int restic_parse_version(struct bytes text);

enum restic_end {
	RESTIC_DONE,
	RESTIC_INCOMPLETE, /* A snapshot was saved without some files. */
	RESTIC_LOCKED,
	RESTIC_DAMAGED, /* `check` has found errors, or the repository cannot be opened. */
	RESTIC_FAILED,
};
enum restic_end restic_classify(int status, struct bytes errors);
/* Adds a line for --exclude-file that matches this path, and possibly others. */
void restic_add_pattern(struct buf *patterns, const char *path);

/* From the output of `snapshots`: an object with the list of tags for each ID. */
struct err *restic_parse_snapshots(struct arena *a, struct bytes text,
				   struct value *ret) MUST_CHECK;

struct restic_summary {
	const char *id;
	int64_t bytes;
};
/* From the output of `backup`. */
struct err *restic_parse_summary(struct arena *a, struct bytes text,
				 struct restic_summary *ret) MUST_CHECK;
/*
 * Reads the standard error of an incomplete `backup`. False: it names no file, or one that was not
 * simply deleted. *ret_unexplained lists the paths for which it gives no cause.
 */
bool restic_missed_only_deleted(struct arena *a, struct bytes text, struct value *ret_unexplained);

#endif
