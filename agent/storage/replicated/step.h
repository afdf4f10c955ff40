/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a node does next for one replicated volume, as the holder of a copy and as the writer. The
 * input is the record, the kernel's state, and what the agent remembers of its own jobs. An agent may
 * lose that memory at any time. See docs/internals/agent/replication.md. Pure.
 */
#ifndef AGENT_STORAGE_REPLICATED_STEP_H
#define AGENT_STORAGE_REPLICATED_STEP_H

#include "api/machinery/tripod/replicated.h"
#include "base/ip.h"

/* ---- the kernel's state ---- */

enum gate_state {
	GATE_OPEN,
	GATE_HOLDING, /* The copy has failed. Requests wait, so the array does not notice. */
	GATE_FAILING, /* Requests fail, so the array continues without the copy. */
};
enum member_state {
	MEMBER_NONE,
	MEMBER_SPARE, /* Known to the array, which does not write to it. */
	MEMBER_SYNCING,
	MEMBER_IN_SYNC,
	MEMBER_BLOCKED, /* Faulty, and the array's writes wait until that is acknowledged. */
	MEMBER_FAULTY,
};
enum { READS, WRITES, DIRECTIONS }; /* A flush counts as a write. */
/* The device between the array and one copy. */
struct gate_facts {
	int64_t epoch, session;
	enum gate_state state;
	enum member_state member;
	int64_t pending[DIRECTIONS], completed[DIRECTIONS]; /* Requests. */
	bool is_connected;      /* The copy's machine answers, whatever its disk does. */
	bool is_half_connected; /* Of the connections to data and checksums, only one is left. */
	bool is_loop; /* By nvme-loop or a loop device, whose requests cannot be aborted. */
	bool has_checksums;
	bool is_recalculating; /* The kernel computes outdated checksums, and verifies only some reads. */
	int64_t bad_reads; /* Grows whenever a read finds a bad block. */
};

enum array_state {
	ARRAY_ABSENT,
	ARRAY_INACTIVE, /* An assembly or a stop has not ended. */
	ARRAY_IDLE,
	ARRAY_FROZEN,     /* Its members are being changed. */
	ARRAY_RESYNCING,  /* It makes the current copies equal where writes were interrupted. */
	ARRAY_RECOVERING, /* It copies to a stale one. */
};

#define EXPORT_BROKEN (-1)
struct volume_facts {
	int64_t exported_session; /* 0 = none. EXPORT_BROKEN: incomplete, or at another address. */
	bool exports_checksums;
	enum array_state array;
	bool is_write_pending; /* The array waits for the keeper of its metadata. */
	int64_t bytes, slots, percent;
	bool awaits_scan; /* The array copies only as far as JOB_SCAN has read. */
	int64_t scanned_ahead_bytes;
	bool is_top_outdated; /* JOB_UPDATE_TOP has something to do. */
	size_t gate_count;
	struct gate_facts gates[REPLICATED_COPIES_MAX];
};

static inline bool facts_have_devices(const struct volume_facts *f)
{
	return f->array != ARRAY_ABSENT || f->gate_count > 0;
}

static inline bool facts_are_recalculating(const struct volume_facts *f)
{
	for (size_t i = 0; i < f->gate_count; i++)
		if (f->gates[i].is_recalculating)
			return true;
	return false;
}

/* ---- jobs ---- */

/* The jobs of a lane run one after the other. A job may wait for a gate as long as that holds. */
enum lane {
	LANE_STORAGE,
	LANE_EXPORT,
	LANE_ARRAY,
	LANE_EJECT,
	LANE_MOUNT,
	LANE_ABORT,
	LANE_TOP,
	LANE_MAP,
	LANE_COMPARE,
	LANES
};

enum job_type {
	JOB_NONE,
	/* LANE_STORAGE */
	JOB_MEASURE, /* Finds the free bytes of a volume group. */
	JOB_PREPARE, /* Creates or finds the copy `number`, and grows it to `bytes`. */
	JOB_STAMP,   /* Reads the stamp of the copy `number`. */
	JOB_DELETE,
	/* LANE_EXPORT */
	JOB_EXPORT_CHECKSUMS, /* Adds them to the export for `session`. */
	JOB_EXPORT, /* Ends all exports, then exports the copy for `session` unless that is 0. */
	/* LANE_ARRAY */
	JOB_CONNECT,  /* Makes the gate of `session`. */
	JOB_ASSEMBLE, /* Starts the array with `members` in sync. */
	JOB_ARRANGE,  /* Removes other gates than `members`, sets slots and size, adds `members`. */
	JOB_FLUSH,    /* Makes `members` durable, and stamps them for an array of `slots`. */
	JOB_SCAN,     /* Reads what the array copies next, and then lets it copy that. */
	JOB_ADD_CHECKSUMS, /* Puts a checksum layer below the gate of `session`. */
	JOB_STOP,          /* Unmounts, and removes array and gates. */
	/* LANE_EJECT */
	JOB_EJECT, /* Tells the array that `members` are faulty, and that this is recorded. */
	/* LANE_MOUNT */
	JOB_STAGE,
	JOB_PUBLISH,
	JOB_UNMOUNT,
	JOB_EXPAND,
	JOB_REPAIR, /* Overwrites unreadable blocks, and repairs the file system. */
	JOB_FILL,   /* Writes the data of a snapshot of the source to the array. */
	/* LANE_ABORT */
	JOB_ABORT, /* Ends the connections of `members`, which fails the requests under way. */
	/* LANE_TOP */
	JOB_UPDATE_TOP, /* Adapts the top device to the array and its snapshots, and resumes it. */
	/* LANE_MAP */
	JOB_MAP, /* Writes the data map of the copy `number` for `map_request`. */
	/* LANE_COMPARE */
	JOB_COMPARE, /* Reads `members`, and rewrites their bad blocks. */
	JOB_TYPES
};

struct session_set {
	size_t count;
	int64_t items[REPLICATED_COPIES_MAX];
};
static inline bool session_set_has(const struct session_set *s, int64_t session)
{
	for (size_t i = 0; i < s->count; i++)
		if (s->items[i] == session)
			return true;
	return false;
}

enum copy_origin { ORIGIN_EXISTING, ORIGIN_NEW_CURRENT, ORIGIN_NEW_FILLED, ORIGIN_NEW_STALE };

/* Has no pointers, since another process gets its bytes. */
struct volume_job {
	enum job_type type;
	int64_t epoch, session, number, bytes, slots, bytes_per_s, map_request;
	enum copy_origin origin;
	struct ip address; /* Of the export; none = the copy is on this node. */
	uint16_t port;
	struct session_set members;
	struct session_set rewritten; /* These members get all chunks when they are added. */
	struct session_set
		mapped;        /* These get only the chunks of the data map, if they are empty. */
	int64_t local_session; /* The member that serves reads; 0 = all do. */
	bool skips_checksums;
};

struct job_result {
	const char *error; /* NULL = success. */
	/*
	 * Also after an error. JOB_PREPARE: the size, 0 or COPY_BYTES_LOST. JOB_SCAN: the end of an
	 * unreadable block, or 0. JOB_FILL: the Unix time of the snapshot. JOB_STAMP: as in the record.
	 * JOB_COMPARE: the size of the blocks that differ, or that no member can read.
	 */
	int64_t bytes;
	const char *warning; /* NULL = none. JOB_REPAIR: what it has done. */
};

/* ---- the step ---- */

struct job_retry {
	uint64_t at_ms, delay_ms;
};

struct gate_progress {
	int64_t session, completed[DIRECTIONS];
	/* Requests have been pending, and none has ended; 0 = not. */
	uint64_t since_ms[DIRECTIONS];
};

struct checksum_memory {
	/* In the order of facts->gates. */
	struct gate_damage {
		int64_t session, bad_reads;
		int64_t found_s; /* When bad_reads last grew; 0 = it has not. */
	} damage[REPLICATED_COPIES_MAX];
	bool is_comparison_due; /* Until the record says so. */
	bool is_avoided;       /* The last copy has failed while its checksums were recalculated. */
	int64_t added_session; /* Of the last JOB_ADD_CHECKSUMS that has succeeded. */
	size_t turn;
	uint64_t report_ms; /* The record gets no news before this time. */
};

/* Zeroed at first. */
struct volume_memory {
	int64_t prepared_number, prepared_bytes, deleted_number;
	uint64_t prepared_ms;
	int64_t stamp;        /* Of a JOB_STAMP, until a record has it; 0 = none. */
	uint64_t shutdown_ms; /* Since when the machine shuts down; 0 = not. */
	int64_t taken_epoch;  /* This agent has asked for it, and not stopped its array since. */
	enum { WRITER_WORKING, WRITER_STOPPING } writer;
	uint64_t awaiting_ms; /* Since when an assembly waits for further copies; 0 = not. */
	int64_t own_session; /* JOB_EXPORT has ended for this node's array, perhaps without export. */
	struct gate_progress progress[REPLICATED_COPIES_MAX]; /* In the order of facts->gates. */
	size_t connect_turn;
	struct session_set flushed;
	int64_t flushed_slots;
	struct job_retry retries[JOB_TYPES];
	struct job_retry rejoin; /* Slows down copies and arrays that fail again and again. */
	char problems[LANE_ARRAY + 1][REPLICATED_PROBLEM_MAX + 1];
	char mount_problem[REPLICATED_PROBLEM_MAX + 1];
	int64_t unreadable_end;                         /* The result of the last JOB_SCAN. */
	char repair_result[REPLICATED_PROBLEM_MAX + 1]; /* Until the record has it. */
	bool is_requested;              /* For a pod, after any formatting has ended. */
	int64_t map_answer;             /* The request of the last JOB_MAP that has ended. */
	uint64_t map_ms;                /* Since when this writer waits for a data map; 0 = not. */
	int64_t filled_epoch, filled_s; /* Of the last JOB_FILL that has succeeded. */
	/* The result of a JOB_COMPARE, until the record has it. No members = none. */
	struct session_set compared;
	int64_t differing_bytes;
	struct checksum_memory checksums;
};

struct volume_view {
	const struct replicated_record
		*record;                  /* Not older than any that an earlier step has seen. */
	const struct volume_facts *facts; /* Read after `is_busy`. */
	const char *node, *address;
	const char *copy_address; /* Where it serves its copy; NULL = at `address`. */
	int64_t outdated_session; /* To be ended once all copies work; 0 = none. */
	bool is_busy[LANES];
	bool may_write;   /* No call for the record is in progress. */
	bool is_in_use;   /* A pod has the volume, or waits for it. */
	bool is_filtered; /* The packet filter has the rules for this record. */
	bool is_shutting_down;
	bool may_read_source; /* The volume record->source runs on this node, and can be read now. */
	int64_t free_port;    /* 0 = none. */
	uint64_t now_ms;      /* Monotonic, above 0. */
	int64_t wall_s;
};

/* To be carried out in this order, up to the first failure. */
struct volume_effects {
	bool kills_pods;
	struct session_set failed_gates; /* All of them hold before the first one fails. */
	bool marks_active;
	bool cancels[JOB_TYPES]; /* Such a job is killed if it runs. */
	struct volume_job jobs[LANES];
	/* Written if it differs and may_write is set, on the condition that the record is unchanged. */
	struct replicated_record record;
	bool is_usable; /* The array may be mounted. */
};

void volume_step(const struct volume_view *v, struct volume_memory *m, struct volume_effects *ret);
void volume_job_ended(struct volume_memory *m, const struct volume_job *job,
		      const struct job_result *result, uint64_t now_ms);
/* False: this job of LANE_MOUNT must wait, since no pod gets a volume that is blank, unfilled or to be repaired. */
bool volume_request_mount(struct volume_memory *m, const struct replicated_record *r,
			  enum job_type type);
enum lane job_lane(enum job_type type);

/* ---- between step.c, writer_step.c and checksum_step.c ---- */

struct volume_turn {
	const struct volume_view *view;
	struct volume_memory *memory;
	struct volume_effects *effects;
};
/* False: its lane is taken, or such a job has failed a moment ago. */
bool turn_start_job(const struct volume_turn *t, struct volume_job job);
/* Earlier sessions of this node's copy have ended, and its own array may connect. */
bool turn_serves_itself(const struct volume_turn *t, int64_t session);
void writer_step(const struct volume_turn *t);
/* A current copy that gets every write. */
bool writer_has_source(const struct volume_view *v, const struct volume_copy *c);
const struct gate_facts *writer_gate_of(const struct volume_view *v, const struct volume_copy *c);
/* Sets what a job needs to reach this copy. False: its address is invalid. */
bool writer_address_job(const struct volume_view *v, const struct volume_copy *c,
			struct volume_job *job);

void checksums_watch(const struct volume_turn *t);
/* For an array that has nothing else to do. True: this is not done, and worth waiting for. */
bool checksums_add(const struct volume_turn *t);
bool checksums_allow_assembly(const struct volume_turn *t);
bool checksums_allow_join(const struct volume_turn *t);
void checksums_note_loss(const struct volume_turn *t); /* Of all copies. */

#endif
