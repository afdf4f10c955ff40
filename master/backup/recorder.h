/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the series of one master from its database. Blocks; one thread at a time. */
#ifndef MASTER_BACKUP_RECORDER_H
#define MASTER_BACKUP_RECORDER_H

#include "master/backup/scrub.h"
#include "master/backup/series.h"
#include "master/backup/settings.h"
#include "store/idle/renewals.h"

/* The caller sets files.config, files.config_path, vault and deadline_ms, and zeroes the rest. */
struct recorder {
	struct backup_files files;
	const _Atomic uint64_t *deadline_ms; /* As for s3_new, but not NULL. */
	struct vault *vault;
	struct series previous, current, next;
	struct backup_scrub scrub; /* Of `current`. */
	/* Of `next`. When a round has set it, the caller has it written while further rounds run. */
	struct series_full *full;
	uint64_t full_begun_ms;
	int64_t noted_ms; /* When the open series were last noted for a restart; 0: that is due. */
	int64_t noted_revision;
	/* After a full backup has failed: */
	uint64_t retry_ms;
	char failure[256];
};
/* Not while `full` is being written. */
void recorder_deinit(struct recorder *r);
/* The series by which changes reach the bucket or the node first. */
const struct series *recorder_oldest(const struct recorder *r);

struct recorder_round {
	const struct backup_settings *settings;
	int64_t settings_revision; /* Another one begins a new series. */
	int64_t request;           /* So does another number of a request for a full backup. */
	int64_t request_revision;  /* That backup must contain it. */
	uint64_t member;
	uint32_t lineage;
	bool sole;         /* No other master records while this one restarts. */
	bool last;         /* Records that nothing else has changed, and begins no series. */
	bool full_written; /* series_full_write has returned. The round clears it. */
	bool has_target;   /* The files are copied to a bucket or a node. */
	bool copying;      /* A full backup is on its way there, so one by the interval can wait. */
	struct backup_file copied; /* The target has this series. */
	struct store_idle_periods idle_periods;
	struct database_backlog *backlog; /* The round takes it; NULL if the store is closed. */
	const struct backup_sample *samples;
	size_t count;
	size_t used; /* Out, also after an error: the samples after these belong to the next round. */
};
struct err *recorder_run(struct recorder *r, struct recorder_round *round) MUST_CHECK;

#endif
