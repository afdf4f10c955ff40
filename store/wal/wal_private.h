/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the write-ahead log, for store/wal/wal*.c only.
 */
#ifndef STORE_WAL_WAL_PRIVATE_H
#define STORE_WAL_WAL_PRIVATE_H

#include "store/wal/wal.h"

/* Maximum size of a write between two syncs, which limits the torn end. */
#define WAL_BATCH_BYTES (4u * 1024 * 1024)
#define WAL_SPARES      2 /* One for the next roll, one in reserve for a full disk. */
/* A new segment is filled in slices of this size, between batches. */
#define WAL_FILL_BYTES (1024u * 1024)

struct wal_segment {
	uint64_t number;
	uint32_t salt;
	struct disk_file *file;
};

struct wal_spare {
	struct disk_file *file;
	uint32_t id;
	bool zeroed; /* By this process. */
	char name[32];
};

/* Position of an entry on disk, and the entry itself while it is in memory. */
struct wal_slot {
	uint64_t term;
	struct blob *data;
	uint32_t len;
	uint32_t offset;
	uint32_t segment; /* Number. */
	uint8_t kind;
	bool cached;
};

enum wal_op_kind { WAL_OP_RECORD, WAL_OP_RENAME, WAL_OP_RECYCLE, WAL_OP_UNLINK };
struct wal_op {
	enum wal_op_kind kind;
	uint8_t record;
	uint32_t offset;
	/* RECORD: the segment; RECYCLE, UNLINK: owned by the op, because records queued before
	 * point to it. */
	struct wal_segment *segment;
	uint64_t index;
	uint64_t term;
	struct blob *data;      /* RECORD: a reference. */
	struct wal_spare spare; /* RENAME: name of the spare; RECYCLE: new name of the segment. */
};

struct wal_batch {
	struct wal_op *ops;
	size_t count;
	size_t cap;
};

struct wal_scrub {
	struct loop_job job;
	const struct wal_segment *segment; /* NULL: the job does not run. */
	size_t offset, len;
	bool from_device;
	struct err *error;
};

struct wal {
	struct wal_config config;
	struct disk *disk;
	uint32_t segment_bytes;

	/* Slots of first .. first + count - 1, a ring. */
	struct wal_slot *slots;
	size_t slot_cap;
	size_t slot_head;
	uint64_t first;
	size_t count;
	uint64_t next; /* Expected index while the log is empty; 0 = any. */
	uint64_t cache_first;
	size_t cached_bytes;
	uint64_t released;
	uint64_t written;
	uint64_t committed;
	bool was_cut; /* See wal_end_is_lost. */
	bool has_end; /* The scan at start has found the END of the last write. */

	/* Segments segment_base .. segment_base + segment_count - 1; the last one is written to. */
	struct wal_segment **segments;
	size_t segment_count;
	size_t segment_cap;
	uint64_t segment_base;
	uint32_t offset;   /* Offset of the next record in the last segment. */
	uint32_t limit;    /* Size of the last segment. */
	bool sealed;       /* From the scan at start: the last segment ends with a SEAL. */
	bool sizes_differ; /* The segment size has changed: old files are not reused. */
	/* While the log is empty: segments before this one are not needed. */
	uint64_t empty_segment;
	uint64_t erase_before; /* Segments before this one are deleted instead of recycled. */

	struct wal_spare spares[WAL_SPARES];
	size_t spare_count;
	size_t spares_coming; /* Number of spares being recycled or created. */
	uint32_t spare_next_id;
	bool space_short; /* Create spares until all are there. */
	bool fill_held;   /* The disk was full at the last attempt: wait for wal_space_check. */

	/* The writer: */
	struct worker *worker;
	struct wal_batch collecting;
	struct wal_batch writing;
	struct loop_job write_job;
	bool busy;
	uint64_t busy_from_ms;
	uint64_t write_last;       /* Last index that the current write makes durable. */
	uint64_t write_committed;  /* For the END of the current batch. */
	uint64_t stored_committed; /* In the last END; owned by the writer's thread. */
	struct err *write_error;
	uint64_t last_syncs_us[2]; /* Only for write_job. */
	struct buf buffer;         /* Owned by the writer's thread: */
	uint32_t batch;            /* Number of the last batch; owned by the writer's thread. */

	/* A spare being created (wal_writer.c): */
	struct loop_job fill_job;
	bool filling;
	struct wal_spare fill_spare;
	uint32_t fill_done;
	struct err *fill_error;

	struct wal_scrub scrub;
	bool failed;
	bool stopping;
};

void wal_fail(struct wal *w, struct err *e);

/* wal_index.c: entries in memory. */
struct wal_slot *wal_slot(const struct wal *w, uint64_t index);
void wal_slot_push(struct wal *w, uint64_t index, const struct wal_slot *slot);
void wal_slots_truncate(struct wal *w, uint64_t index); /* Drops index and what follows. */
void wal_slots_remove_prefix(struct wal *w, uint64_t first);
void wal_cache_evict(struct wal *w);
void wal_index_deinit(struct wal *w);

/* wal_writer.c: the writer's thread, and creation of spares. */
void wal_write_start(struct wal *w);
struct err *wal_write_batch(struct wal *w); /* The actual write; blocks. */
void wal_batch_deinit(struct wal_batch *b);
void wal_batch_finish(struct wal *w, struct wal_batch *b);
struct wal_op *wal_op_add(struct wal *w);
void wal_fill_start(struct wal *w);
bool wal_spares_zero(struct wal *w); /* Begins to zero one that was used. True: all are zeroed. */
struct err *wal_spare_make(struct wal *w, struct wal_spare *ret); /* At once; blocks. */
void wal_spare_add(struct wal *w, const struct wal_spare *spare);

/* wal_scan.c: reading the segments at start. */
struct err *wal_scan(struct wal *w) MUST_CHECK;

struct wal_segment *wal_segment_add(struct wal *w, uint64_t number, struct disk_file *file);
void wal_segment_name(char name[32], uint64_t number);

#endif
