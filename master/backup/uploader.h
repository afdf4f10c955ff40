/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the files of one master to the target, and deletes expired ones there. Blocks. */
#ifndef MASTER_BACKUP_UPLOADER_H
#define MASTER_BACKUP_UPLOADER_H

#include "master/backup/catalog.h"
#include "master/backup/settings.h"

#define UPLOAD_NODE_NAME_BYTES 254

struct upload_node {
	char name[UPLOAD_NODE_NAME_BYTES], address[128];
	int64_t created; /* The revision that created its Node, which identifies it. 0: no node. */
};

enum upload_goal {
	UPLOAD_CHANGES, /* Of the series, if the target has its full backup. */
	UPLOAD_SERIES,  /* With its full backup, and with what is appended meanwhile. */
	UPLOAD_BACKLOG, /* Some seconds' worth of all other series, and then of deletions. */
	UPLOAD_LEAVE,   /* Deletes this master's series from a former node, and expired ones. */
};
struct upload_order {
	enum upload_goal goal;
	struct backup_file head;   /* The last file of an open series. */
	int64_t settings_revision; /* Other settings may name another bucket. */
	uint64_t members[8];       /* The cluster's Raft ids, and 0. */
	struct upload_node node;   /* The target; without one, that of the settings. */
	struct upload_node host;   /* Serves the directory of the settings. */
	bool is_short_of_room;     /* The backlog only deletes. */
	bool reached;              /* Out: nothing is left to do for this goal. */
};

/* One for each thread. The caller sets the first three members, and zeroes the rest. */
struct uploader {
	const char *data_dir;
	const _Atomic uint64_t *deadline_ms; /* As for s3_new. */
	struct tls *tls;                     /* As for node_store_new. */
	struct upload_order last;
	struct backup_file unverified; /* Its upload or reading back has failed. */
};
/* UPLOAD_CHANGES makes no request if the last order has reached the same file. */
struct err *uploader_run(struct uploader *u, const struct backup_settings *settings,
			 struct upload_order *order) MUST_CHECK;

#endif
