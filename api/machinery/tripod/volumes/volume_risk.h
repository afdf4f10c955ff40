/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a claim would lose with one machine, and with the whole site. `tripod volumes`, `tripod doctor`
 * and the dashboard all show this one judgement. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_VOLUMES_VOLUME_RISK_H
#define API_MACHINERY_TRIPOD_VOLUMES_VOLUME_RISK_H

#include "api/machinery/tripod/replicated.h"

/* Lists of objects, which the index borrows. NULL: that list was not read. */
struct volume_lists {
	const struct value *volumes, *records, *classes, *nodes;
};
struct volume_index {
	struct value volumes, records, classes, nodes; /* By name, and nodes also by host name. */
	size_t node_count;
	bool knows_nodes;
	int64_t now_s;
};
struct volume_index volume_index_make(struct arena *a, struct volume_lists lists, int64_t now_s);

/* From the mildest to the worst. */
enum volume_fate {
	FATE_UNKNOWN, /* The claim has no data yet, or it is on storage that Tripod does not see. */
	FATE_NOTHING,
	FATE_SINCE_BACKUP,
	FATE_EVERYTHING,
};

enum volume_reach { REACH_WORKS, REACH_DOWN, REACH_GONE }; /* The last: its Node is deleted. */
struct volume_place {
	const char *node;
	enum volume_reach reach;
};

struct volume_risk {
	const struct value *claim;
	struct volume_place copies[REPLICATED_COPIES_MAX]; /* Those that have every write. */
	size_t copy_count, working_count;
	bool is_replicated;
	int64_t backup_age_s;       /* Negative: there is no backup. */
	struct volume_place backup; /* Its node is NULL if the backup is outside of the cluster. */
	bool is_backup_consistent, is_backup_damaged;
	bool is_backup_in_directory; /* Its disk or NAS may outlast the node that serves it. */
	int64_t restored_age_s; /* Of the backup that a restore takes, which prefers a consistent one. */
	const char *backup_obstacle; /* Why the last attempt has saved nothing, or "". */
	bool has_backup_elsewhere;   /* Than on `machine`, if perhaps on a node that is down. */
	const char *machine;         /* The one on which the data depends; NULL = none. */
	enum volume_fate with_machine, with_site;
	bool is_declined; /* Its owner wants no backups. */
	/*
	 * One machine would take everything, another could help, no first backup is awaited, the last
	 * attempt has not found the volume empty, and the owner has chosen no directory that has one.
	 */
	bool is_neglected;
};
struct volume_risk volume_risk_assess(struct arena *a, const struct volume_index *index,
				      const struct value *claim);

/* "it has no backup", or "its last backup is 3h old, on m2". */
const char *volume_risk_describe_backup(struct arena *a, const struct volume_risk *r);
/* For a volume of one node that is down or gone: where it is, and its backup. Otherwise NULL. */
const char *volume_risk_describe_outage(struct arena *a, const struct volume_risk *r);
/*
 * For people `copies`, `backup`, `lostWithMachine` and `lostWithSite`, each "" if it is unknown. For
 * programs `machine`, `machineFate`, `siteFate`, `declined` and perhaps `backupAgeSeconds`.
 */
struct value volume_risk_row(struct arena *a, const struct volume_risk *r);
/* Such rows with `namespace` and `claim`, the worst first. Without the declined and the unknown. */
struct value volume_risk_list(struct arena *a, const struct volume_index *index,
			      const struct value *claims);

/* The Unix time of the claim's last backup; 0 = none. `status` is its VOLUME_BACKUP_STATUS_NOTE. */
int64_t volume_risk_last_backup_s(const struct value *claim, const struct value *status);

#endif
