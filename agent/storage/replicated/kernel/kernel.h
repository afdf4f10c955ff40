/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The kernel's objects of a replicated volume. Their names tell an agent all that it needs to know:
 *
 *   writer:  tripod-volume-ID (top device), tripod-snapshot-ID-NUMBER -> md_tripodID
 *            md_tripodID (RAID 1) -> tripod-ID-EPOCH-SESSION (gates) -> checksum layer
 *            tripod-integrity-ID-SESSION (checksum layer, if any) -> NVMe hosts or loop devices
 *            nqn.2026-01.io.tripod:ID.own-SESSION (NVMe target) -> file or loop device
 *   holder:  nqn.2026-01.io.tripod:ID-SESSION (NVMe target) -> file or loop device
 *
 * The checksums of a copy have a target of their own, with ".checksums" before the session.
 * Only the functions that say so never wait for a disk or a gate. The others are for job processes.
 */
#ifndef AGENT_STORAGE_REPLICATED_KERNEL_KERNEL_H
#define AGENT_STORAGE_REPLICATED_KERNEL_KERNEL_H

#include <limits.h>

#include "agent/storage/replicated/checksum_layout.h"
#include "agent/storage/replicated/step.h"

#define VOLUME_NAME_MAX     63
#define TOP_PREFIX          "tripod-volume-"
#define SNAPSHOT_PREFIX     "tripod-snapshot-"
#define INTEGRITY_PREFIX    "tripod-integrity-"
#define SNAPSHOT_ORIGIN     "snapshot-origin"
#define PIECE_BYTES         REPLICATED_BYTES_STEP
#define MOUNTED_WITHOUT_TOP "an earlier release has mounted the volume: stop its pods once"
#define LOOP_WARNING        "the copy on this node gets a slower loop device: "

/*
 * Has a directory for each node, with a file for each volume that may have devices. A job holds a lock
 * on the byte of its lane, by which the next agent knows that it still runs.
 */
#define REPLICATED_RUN_DIR "/run/tripod-replicated"

/* What a job process reads from its standard input. It is the same program as its agent. */
struct job_request {
	struct volume_job job;
	char volume[VOLUME_NAME_MAX + 1];
	char uid[40];     /* Of the record. The writer names it to the holders. */
	struct ip source; /* This node's address. */
	char storage[PATH_MAX], node_dir[PATH_MAX];
	uint64_t storage_threshold, node_threshold; /* Of eviction on their disks, in bytes. */
	bool makes_directory;
	/* For LANE_MOUNT. fs_type "" = a raw device. */
	char staging[PATH_MAX], target[PATH_MAX], fs_type[16], options[4096];
	bool is_read_only;
	bool is_blank;  /* As in the record. */
	bool is_plain;  /* It has DEFAULT_CLASS_PLAIN_ATTRIBUTE. */
	bool is_filled; /* The record has a dataTime. */
	/* For JOB_FILL. number and session are of the source's current copy on this node; 0 = none. */
	struct {
		char volume[VOLUME_NAME_MAX + 1];
		int64_t number, session;
	} fill;
};

struct kernel_volume {
	struct arena *a;
	const char *id, *array;            /* 16 hex digits; "md_tripodID" */
	const struct job_request *request; /* NULL in the agent. */
	struct buf *warning;               /* For the agent's log, if the job succeeds. */
};

enum copy_part { PART_DATA, PART_CHECKSUMS, COPY_PARTS };
/* Makes a part of the job's copy a device of this node. */
typedef struct err *copy_attach_fn(const struct kernel_volume *k, enum copy_part part,
				   const char **ret_device);

/* ---- sysfs.c ---- */
struct kernel_volume kernel_volume_of(struct arena *a, const char *name);
struct kernel_volume kernel_volume_with_id(struct arena *a, const char *id);
const char *sysfs_read(struct arena *a, const char *dir, const char *file); /* "" after an error. */
int64_t sysfs_number(struct arena *a, const char *dir, const char *file);
struct err *sysfs_write(const char *dir, const char *file, const char *fmt, ...)
	PRINTF_LIKE(3, 4) MUST_CHECK;
/* For a loop that waits for the kernel's own threads or udev. Pauses; false after 10 s. */
bool kernel_wait(unsigned *rounds);
/* The first module that this kernel neither has nor can load; NULL = none. Never waits. */
const char *kernel_missing_module(void);
struct err *kernel_load_module(const char *name) MUST_CHECK;
struct err *kernel_load_modules(void) MUST_CHECK;

/* ---- devices.c ---- */
uint8_t *device_new_piece(struct arena *a); /* PIECE_BYTES, aligned for direct I/O. */
bool device_is_zeros(const uint8_t *data, size_t len);
/* The device lasts as long as *ret_fd, or anything else has it open. */
struct err *device_attach_loop(struct arena *a, int file, const char **ret_device,
			       int *ret_fd) MUST_CHECK;
/* Reads or durably writes whole blocks of a device, past the page cache. */
struct err *device_transfer(const char *path, bool writes, int64_t at, uint8_t *data,
			    size_t len) MUST_CHECK;
struct err *device_flush(const char *path) MUST_CHECK;
struct err *device_measure(const char *path, dev_t *ret_number, int64_t *ret_bytes) MUST_CHECK;
/* Pauses before a piece is transferred. *due_us is 0 at first. */
void device_limit_rate(int64_t bytes_per_s, uint64_t *due_us);
/* A `number` is such a text, "7:0". These three never wait. */
const char *device_number_text(struct arena *a, dev_t number);
struct err *device_find(struct arena *a, const char *number, const char **ret_path) MUST_CHECK;
int64_t device_bytes(struct arena *a, const char *number);
struct err *device_await_bytes(struct arena *a, const char *number, int64_t bytes) MUST_CHECK;

/* ---- checksum_file.c ---- */
/* Zeros for a file that is not complete. */
struct err *checksum_file_read_header(const char *path, struct checksum_header *ret) MUST_CHECK;
/* Adds the checksums of zeros in space that is allocated and erased, and then writes the header. */
struct err *checksum_file_extend(struct arena *a, const char *path, struct checksum_header old,
				 int64_t bytes) MUST_CHECK;
/* Makes them valid for a new copy, whose data is zeros. */
struct err *checksum_file_begin(struct arena *a, const char *path, const char *copy) MUST_CHECK;

/* ---- storage.c ---- */

#define STORAGE_DRAFT     ".new"       /* Ends the name of a copy that is not complete. */
#define STORAGE_CHECKSUMS ".checksums" /* Ends the name of its checksums. */
enum storage_kind { STORAGE_NONE, STORAGE_DIRECTORY, STORAGE_DISK, STORAGE_GROUP };
enum storage_kind storage_kind_of(const char *storage); /* Pure. */
struct err *storage_measure_group(const struct kernel_volume *k, int64_t *ret_bytes) MUST_CHECK;
struct err *storage_prepare(const struct kernel_volume *k, int64_t *ret_bytes) MUST_CHECK;
/* As `stamp` in the record. */
struct err *storage_read_stamp(const struct kernel_volume *k, int64_t *ret_stamp) MUST_CHECK;
struct err *storage_delete(const struct kernel_volume *k) MUST_CHECK;
const char *storage_path(const struct kernel_volume *k); /* Of the file or logical volume. */
/* NOT_FOUND unless the copy has a complete file of checksums that was made for it. */
struct err *storage_require_checksums(const struct kernel_volume *k) MUST_CHECK;
/* The file, if the NVMe target can use it without a loop device; else NULL. */
const char *storage_direct_file(const struct kernel_volume *k, enum copy_part part);
/* A loop device. It lasts as long as this process, or anything else has it open. */
copy_attach_fn storage_attach MUST_CHECK;

/* ---- fabric.c ---- */
/* As volume_facts.exported_session. Never waits, unless JOB_EXPORT of the volume runs. */
int64_t fabric_exported(const struct kernel_volume *k, const char *address, int64_t port);
bool fabric_exports_checksums(const struct kernel_volume *k); /* The same. */
struct err *fabric_export_checksums(const struct kernel_volume *k) MUST_CHECK;
struct err *fabric_export(const struct kernel_volume *k) MUST_CHECK;
struct err *fabric_unexport(const struct kernel_volume *k) MUST_CHECK;
copy_attach_fn fabric_connect MUST_CHECK;
bool fabric_has_own(const struct kernel_volume *k); /* An export for this node and the session. */
/* `path`: one of the disks in struct gate. A loop device counts as connected. Never waits. */
bool fabric_is_connected(const struct kernel_volume *k, const char *path);
bool fabric_is_loop(const struct kernel_volume *k, const char *path); /* The same. */
struct err *fabric_abort(const struct kernel_volume *k) MUST_CHECK;
struct err *fabric_rescan(const struct kernel_volume *k) MUST_CHECK;
struct err *fabric_disconnect_others(const struct kernel_volume *k,
				     const struct session_set *kept) MUST_CHECK;

/* ---- gate.c ---- */
struct gate {
	struct gate_facts facts;
	const char *name, *device; /* "tripod-ID-7-8", "dm-3" */
	const char *path; /* The device below it, "7:0": the checksum layer, or else the disk. */
	const char *
		disks[COPY_PARTS]; /* In the same form. NULL: the copy is used without checksums. */
	dev_t number;
	int64_t bytes;
};
struct gates {
	size_t count;
	struct gate items[REPLICATED_COPIES_MAX];
};
#define GATES_FOR(g, all)                                                                          \
	for (__typeof__ (&(all)->items[0])(g) = (all)->items; (g) < (all)->items + (all)->count;   \
	     (g)++)
/* These four never wait. Leaves facts.member at MEMBER_NONE. */
struct err *gate_find(const struct kernel_volume *k, int64_t session, struct gate *ret) MUST_CHECK;
struct err *gates_list(const struct kernel_volume *k, struct gates *ret) MUST_CHECK;
void gate_observe_requests(const struct kernel_volume *k, struct gate *g);
struct err *gates_fail(const struct kernel_volume *k,
		       const struct session_set *sessions) MUST_CHECK;
/* The device below the gate, which verifies checksums; NULL = none works. */
const char *gate_disk(const struct kernel_volume *k, const struct gate *g);
/* The same without verification, for what the holder writes itself. */
const char *gate_raw_disk(const struct kernel_volume *k, const struct gate *g);
/* device_transfer through the gate. Only a wrong checksum or a failing gate gives an error. */
struct err *gate_transfer(const struct kernel_volume *k, const struct gate *g, bool writes,
			  int64_t at, void *data, size_t len) MUST_CHECK;
struct err *gate_redirect(const struct kernel_volume *k, const struct gate *g, const char *path,
			  int64_t bytes) MUST_CHECK;
struct err *gate_create(const struct kernel_volume *k, const char *device) MUST_CHECK;
struct err *gate_hold(const struct kernel_volume *k, const struct gate *g) MUST_CHECK;
struct err *gate_grow(const struct kernel_volume *k, const struct gate *g,
		      int64_t bytes) MUST_CHECK;
struct err *gates_remove_others(const struct kernel_volume *k,
				const struct session_set *kept) MUST_CHECK;

/* ---- integrity.c ---- */
/* Sets `disks` and the facts about checksums. Never waits. */
struct err *integrity_observe(const struct kernel_volume *k, struct gate *g) MUST_CHECK;
/* Replaces *device, the disk of the job's copy, by a layer above it if that copy has valid checksums. */
struct err *integrity_open(const struct kernel_volume *k, copy_attach_fn *attach,
			   const char **device) MUST_CHECK;
struct err *integrity_add(const struct kernel_volume *k) MUST_CHECK; /* Below a gate in use. */
struct err *integrity_grow(const struct kernel_volume *k, const struct gate *g) MUST_CHECK;
struct err *integrity_remove(const struct kernel_volume *k, int64_t session) MUST_CHECK;
struct err *integrity_remove_others(const struct kernel_volume *k,
				    const struct session_set *kept) MUST_CHECK;
/* As of the last flush. `at` counts the first megabyte. */
struct err *integrity_read_checksum(const struct kernel_volume *k, const struct gate *g, int64_t at,
				    uint8_t ret[CHECKSUM_BYTES]) MUST_CHECK;

/* ---- array.c ---- */
/* These two never wait. Sets all but exported_session. */
struct err *array_observe(const struct kernel_volume *k, struct volume_facts *ret) MUST_CHECK;
struct err *array_mark_active(const struct kernel_volume *k) MUST_CHECK;
struct err *array_assemble(const struct kernel_volume *k) MUST_CHECK;
struct err *array_arrange(const struct kernel_volume *k) MUST_CHECK;
struct err *array_flush(const struct kernel_volume *k) MUST_CHECK;
struct err *array_tune(const struct kernel_volume *k) MUST_CHECK;
struct err *array_eject(const struct kernel_volume *k) MUST_CHECK;
struct err *array_stop(const struct kernel_volume *k) MUST_CHECK;
/* Completes an expansion, if necessary. Each holder of the top device's lock begins with this. */
struct err *array_restore_bitmap(const struct kernel_volume *k) MUST_CHECK;
struct err *array_list_members(const struct kernel_volume *k, struct gates *ret) MUST_CHECK;
/* The gates of the job's members. */
struct err *array_list_wanted(const struct kernel_volume *k, struct gates *ret) MUST_CHECK;
/* The first chunk that the array has neither copied nor may copy. */
int64_t array_copy_limit(const struct kernel_volume *k);
struct err *array_raise_copy_limit(const struct kernel_volume *k, int64_t chunk) MUST_CHECK;

/* ---- top.c ---- */
/* These three never wait. Without a top device, top_find returns the path of the array. */
const char *top_name(const struct kernel_volume *k);
struct err *top_observe(const struct kernel_volume *k, struct volume_facts *facts) MUST_CHECK;
struct err *top_find(const struct kernel_volume *k, const char **ret_device) MUST_CHECK;
/* Creates it first. PRECONDITION: the array itself is mounted. */
struct err *top_need(const struct kernel_volume *k, const char **ret_device) MUST_CHECK;
/* The caller closes *ret_fd, also after an error. */
struct err *top_lock(const struct kernel_volume *k, int *ret_fd) MUST_CHECK;
/* The same, and holds all requests of pods until top_update_locked, or until the lock is released. */
struct err *top_pause(const struct kernel_volume *k, int *ret_fd) MUST_CHECK;
/* Resumes it with the right target and size, and removes an abandoned snapshot. */
struct err *top_update(const struct kernel_volume *k) MUST_CHECK;
struct err *top_update_locked(const struct kernel_volume *k) MUST_CHECK;
struct err *top_remove(const struct kernel_volume *k) MUST_CHECK; /* With snapshots and mounts. */

/* ---- snapshot.c, besides snapshot.h ---- */
struct block_snapshot;
/* block_snapshot_prepare with the directories of the request. */
struct err *snapshot_prepare_in_job(const struct kernel_volume *k, const char *device,
				    struct block_snapshot *ret) MUST_CHECK;

/* ---- data_map.c ---- */
struct err *data_map_write(const struct kernel_volume *k) MUST_CHECK; /* On a holder. */
/* The answer of one of these members to the job's request; NULL = none. */
uint8_t *data_map_read(const struct kernel_volume *k, const struct gates *sources,
		       struct layout_stamp current);
/* On the writer, without reading data: at least all chunks that were written so far. */
const uint8_t *data_map_estimate(const struct kernel_volume *k);

/* ---- fill.c ---- */
struct fill_side {
	int fd;
	const uint8_t *map; /* Other chunks are zeros. */
};
struct err *fill_copy_data(const struct fill_side *from, const struct fill_side *to, int64_t bytes,
			   int64_t bytes_per_s) MUST_CHECK;
/* The snapshot lasts until the process exits. */
struct err *fill_volume(const struct kernel_volume *k, int64_t *ret_time_s) MUST_CHECK;

/* ---- blocks.c ---- */
struct err *blocks_scan(const struct kernel_volume *k, int64_t *ret_unreadable_end) MUST_CHECK;
/* Does nothing with several current copies. Nothing else may write to the array. */
struct err *blocks_overwrite_unreadable(const struct kernel_volume *k,
					int64_t *ret_count) MUST_CHECK;

/* ---- compare.c ---- */
struct err *compare_copies(const struct kernel_volume *k, int64_t *ret_differing_bytes) MUST_CHECK;

/* ---- repair.c ---- */
struct err *repair_volume(const struct kernel_volume *k) MUST_CHECK;

/* ---- mounts.c ---- */
struct err *mounts_stage(const struct kernel_volume *k) MUST_CHECK;
struct err *mounts_publish(const struct kernel_volume *k) MUST_CHECK;
struct err *mounts_exist(const struct kernel_volume *k, bool *ret) MUST_CHECK;
struct err *mounts_sync(const struct kernel_volume *k) MUST_CHECK;
struct err *mounts_require_none(const struct kernel_volume *k) MUST_CHECK;
struct err *mounts_remove(const struct kernel_volume *k) MUST_CHECK;
struct err *mounts_remove_all(const struct kernel_volume *k) MUST_CHECK;

#endif
