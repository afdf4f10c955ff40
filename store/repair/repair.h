/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The repair of a member whose store does not open because it is damaged: its files are set aside, and
 * it joins again under a new Raft id (docs/internals/store/damage.md).
 */
#ifndef STORE_REPAIR_REPAIR_H
#define STORE_REPAIR_REPAIR_H

#include "store/raft/raft_conf.h"
#include "store/raft/transport.h"
#include "store/repair/judge.h"
#include "store/store.h"
#include "store/wal/disk.h"

/* While this file exists, the store does not open. It has the reason. */
#define STORE_DAMAGE_FILE "damaged"
/* While this empty file exists, the log may lack acknowledged entries. */
#define STORE_DOUBT_FILE "log-in-doubt"
/* Has the Raft id of a master that differs, so that a restart without it does not end the dispute. */
#define STORE_DISPUTE_FILE "disputed"
/* Beside STORE_DOUBT_FILE, this empty file says that no torn write explains the doubt. */
#define STORE_LOST_FILE "log-lost"
/* Empty files for enum standing, and for ORIGIN_UNVERIFIED. */
#define STORE_RETIRED_FILE    "retired"
#define STORE_CONTESTED_FILE  "contested"
#define STORE_DIVERGED_FILE   "diverged"
#define STORE_UNVERIFIED_FILE "unverified"
/* See terms.h. */
#define STORE_TERMS_FILE "terms"
/* The state that a process had in memory when it found its database damaged. */
#define STORE_REBUILT_FILE "state.db.rebuilt"
/* Of the files that were set aside; a number, a dot and the former name follow. */
#define STORE_ASIDE_PREFIX "damaged-"
/* Of unfinished copies of the database, which a start deletes. No user would name a backup like this. */
#define STORE_TEMPORARY_PREFIX "tripod-temporary-"
/* A disk that keeps failing must not be filled with copies. */
#define STORE_REPAIRS_MAX 10

/* ---- damaged_files.c: all calls block ---- */

bool store_owns_file(const char *name); /* In a data directory. */
struct err *damage_note(struct disk *disk, const char *reason) MUST_CHECK;
struct err *damage_check_note(struct disk *disk) MUST_CHECK; /* CORRUPT, with the noted reason. */
/* The repairs whose files are still there. */
struct err *damage_count_repairs(struct disk *disk, uint32_t *ret) MUST_CHECK;
/* Leaves the directory of a member that joins. After a crash in between, the store is still damaged. */
struct err *damage_set_aside(struct disk *disk, const char *cluster, uint64_t new_raft_id,
			     const char *reason) MUST_CHECK;

/* Sets only the database aside, for STORE_REBUILT_FILE. After a crash in between, it is called again. */
struct err *damage_replace_database(struct disk *disk, const char *reason) MUST_CHECK;

/* ---- rebuild.c ---- */

/* For a store that is damaged: an only member continues with STORE_REBUILT_FILE, if that exists. */
struct err *rebuild_install(struct disk *disk, const char *dir, const char *damage,
			    bool *ret_installed) MUST_CHECK;

/* ---- majority_probe.c ---- */

struct probed_peer {
	char name[CONF_NAME_MAX];
	struct log_end log_end; /* Term 0: its log is empty, or it has not said. */
};

/* Finds out whether the other members have a leader with a majority, and so all committed entries. */
struct majority_probe {
	const struct store_config *config; /* Borrowed during the start; its loop runs the probe. */
	struct transport *transport;       /* Not yet started. The caller frees it after done(). */
	uint64_t raft_id;                  /* Of no member. */
	void (*done)(struct majority_probe *probe);
	uint64_t wait_ms; /* 0 = 10 s, or longer if the peers may be a majority. */
	bool found;       /* Out, like the peers that have connected. The rest is the probe's. */
	struct probed_peer peers[CONF_MEMBERS_MAX];
	size_t peer_count;
	struct loop *loop;
	struct loop_timer timer;
	uint64_t until_ms;
};
struct err *majority_probe_start(struct majority_probe *probe) MUST_CHECK;

/* ---- store/store_open.c ---- */

/* Runs a probe for a member that is stopped, and whose directory the caller has locked. Blocks. */
struct err *store_probe_peers(struct store_config config, uint64_t wait_ms,
			      struct majority_probe *ret) MUST_CHECK;

#endif
