/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The write-ahead log: Raft entries in order, on disk in segments, the newest also in memory.
 *
 * It belongs to the store's loop. Appending takes effect in memory at once. wal_flush passes
 * everything appended so far to the writer's thread, which makes one write and one fdatasync for
 * it; meanwhile the next batch accumulates. on_written reports how far the log is durable. A disk
 * error is final: on_fatal is called, then nothing more is written.
 *
 * Entries are shared blobs: wal_append takes references, wal_get returns one. An empty entry has
 * data NULL.
 */
#ifndef STORE_WAL_WAL_H
#define STORE_WAL_WAL_H

#include "net/loop/loop.h"
#include "store/wal/disk.h"
#include "store/wal/wal_record.h"

struct log_entry {
	uint64_t term;
	uint8_t kind; /* enum wal_kind, COMMAND to CHANGE. */
	struct blob *data;
};

struct wal_config {
	struct disk *disk;
	struct loop *loop;
	uint64_t raft_id;
	uint32_t segment_bytes; /* 0 = from the size of the disk: 4 to 16 MiB. At least 64 KiB. */
	/* Limit for entries in memory beyond those not yet written or applied. 0 = 8 MiB. */
	size_t cache_bytes;
	/* The state has this entry durably, so the log may lose damaged ones before it. 0 = none. */
	uint64_t applied;
	bool clean; /* The last entry at an orderly close (wal_meta.h). */
	uint64_t clean_segment;
	uint32_t clean_offset;
	/* Everything up to index, with the current terms, is on disk. Called on the loop, never
	 * inside a call. */
	void (*on_written)(void *data, uint64_t index);
	void (*on_fatal)(void *data, struct err *e); /* Owns e. */
	void (*on_idle)(void *data);                 /* Nothing is pending any more; may be NULL. */
	void *data;
};

struct wal;
/*
 * Reads the segments and ensures that their contents are on disk: wal_written equals wal_last. The
 * torn end of the last write is cut off. A gap or damage before it is ERR_CORRUPT: acknowledged
 * entries may be lost, and this directory must not be used again with its Raft id. Blocks.
 */
struct err *wal_open(const struct wal_config *config, struct wal **ret) MUST_CHECK;
/* After wal_open: the last write was torn, or acknowledged entries are missing; nothing tells which. */
bool wal_end_is_doubtful(const struct wal *w);
/* Such a log is missing, or its file is cut short. A torn write does neither. */
bool wal_end_is_lost(const struct wal *w);
/* The commit index is stored with the next write. After wal_open it is that of the last write, or 0. */
void wal_commit(struct wal *w, uint64_t index);
uint64_t wal_committed(const struct wal *w);
/* The member that wrote the log, without the metadata; 0: no segment tells. Blocks. */
struct err *wal_find_raft_id(struct disk *disk, uint64_t *ret) MUST_CHECK;
/* Creates no more segments ahead; to be called before wal_idle and wal_close. */
void wal_stop(struct wal *w);
/* Frees the log. Nothing may be pending (wal_idle). After an orderly close wal_meta records the
 * end of the log. */
void wal_close(struct wal *w, uint64_t *ret_segment, uint32_t *ret_offset);
void wal_kill(struct wal *w); /* Frees memory only (the loop is dead). */

bool wal_is_new(const struct wal *w);    /* No entry and no reset says where the log continues. */
uint64_t wal_first(const struct wal *w); /* First entry in the log; wal_last + 1 if it is empty. */
uint64_t wal_last(const struct wal *w);
uint64_t wal_term(const struct wal *w, uint64_t index); /* 0 if it is not in the log. */
uint8_t wal_kind(const struct wal *w, uint64_t index);
uint64_t wal_written(const struct wal *w); /* Newest index given to on_written, or read at open. */
/* The log relative to a state that ends with this entry: */
enum wal_place {
	WAL_GOES_ON, /* It has the next entry, or ends with the same one. */
	WAL_OLDER,   /* It ends before that entry, or has other entries. */
	WAL_GAP,     /* It begins later: entries are missing. */
};
enum wal_place wal_place(const struct wal *w, uint64_t index, uint64_t term);
/* The entry, from memory or disk (blocks for one read). The index must be in the log. The caller
 * unrefs ret->data. */
struct err *wal_get(struct wal *w, uint64_t index, struct log_entry *ret) MUST_CHECK;

/* Appends at index. With index <= wal_last, that entry and all later ones are replaced.
 * Otherwise index must be wal_last + 1, or the log empty. */
void wal_append(struct wal *w, uint64_t index, const struct log_entry *entries, size_t n);
/* Empties the log, which then continues at index + 1, after a snapshot. */
void wal_reset(struct wal *w, uint64_t index);
void wal_flush(struct wal *w);
uint64_t wal_stalled_ms(const struct wal *w); /* Duration of the current write so far. */
bool wal_idle(const struct wal *w);           /* Nothing is being written or waits for it. */

/*
 * Begins to verify about so many bytes of written entries on disk, unless that is still going on.
 * Returns the first entry that is left. wal_scrub_error later has what was found; the caller owns it.
 */
uint64_t wal_scrub(struct wal *w, uint64_t from, uint32_t bytes, bool from_device);
struct err *wal_scrub_error(struct wal *w) MUST_CHECK;

/* Entries up to index were applied and may leave memory. */
void wal_release(struct wal *w, uint64_t index);
/* To be called once a second: drops a sixteenth of the cached entries, oldest first, so that an
 * idle log frees its memory. */
void wal_cache_decay(struct wal *w);
/* Entries before `first` are no longer needed: their segments are recycled. */
void wal_remove_prefix(struct wal *w, uint64_t first);
/*
 * Gets rid of all bytes written so far, which recycling would keep. Each is called until it is true. After the
 * first, entries go to files that were zeroed. The second tells that wal_remove_prefix has deleted the others.
 */
bool wal_erase_begin(struct wal *w);
bool wal_erase_end(struct wal *w);
/* Approximate bytes on disk from this entry to the end. */
uint64_t wal_bytes(const struct wal *w, uint64_t from);

/* Whether n entries with `bytes` bytes in total can be appended. False if no prepared segment is
 * left. */
bool wal_fits(const struct wal *w, size_t bytes, size_t n);
/* The disk had no space for the next segment. wal_space_check tries again. */
bool wal_short(const struct wal *w);
void wal_space_check(struct wal *w);
/* LIMIT_LOG_ENTRY_BYTES, or less with small segments. */
uint32_t wal_entry_bytes_max(const struct wal *w);

#endif
