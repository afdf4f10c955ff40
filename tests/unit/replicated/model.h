/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Machines with one replicated volume, as far as the protocol depends on them: disks with a volatile
 * cache, connections that never come back, gates, and an array that ignores a failed flush like md.
 * A disk may also stall, have bad blocks, and read or write the wrong place. A copy may have checksums.
 */
#ifndef TESTS_UNIT_REPLICATED_MODEL_H
#define TESTS_UNIT_REPLICATED_MODEL_H

#include "agent/storage/replicated/step.h"
#include "base/rand.h"

#define MACHINES    4
#define CHUNKS      6
#define USED_CHUNKS 5 /* The pod leaves the others alone. */

/* A chunk holds the number of the write that changed it last, or a negative one for wrong data. */
struct model_disk {
	int64_t number, bytes; /* 0: the machine has no copy. */
	int cached[CHUNKS], durable[CHUNKS];
	unsigned bits;
	int64_t stamp;
	bool has_checksums;
	unsigned mismatched; /* Chunks that have changed behind their checksums. */
	int summed[CHUNKS];  /* What those checksums are of. */
	bool is_empty;       /* It has never joined an array. */
	/* The data map, which is read chunk by chunk. */
	int64_t map_request;
	unsigned map;
	int mapped;
	/* Sets of chunks. A write heals an unreadable one, unless it is also worn. */
	unsigned unreadable, worn, unwritable;
	bool retries_reads; /* It gives no answer for an unreadable chunk, instead of an error. */
	bool misdirects_read, misdirects_write; /* The next one. */
};

/* The array works on one request at a time, which each member gets at a time of its own. */
struct model_request {
	enum { IDLE, SET_BIT, WRITE, FLUSH, CLEAR_BITS, COPY, READ, READ_FOR_COPY } phase;
	int64_t source; /* The session that is read. */
	int chunk, value;
	bool syncs, is_stored, is_of_pod;
	bool is_late; /* It began after the array of a later epoch. */
};

struct model_path {
	int machine;
	bool is_broken, is_done;
	bool is_awaited;   /* By a comparison. */
	bool is_in_flight; /* The request is past the gate, at a stalled disk. */
};

struct model_machine {
	bool has_pod, is_stalled;
	int late_chunk,
		late_value; /* A write that the stalled disk has yet to make; value 0 = none. */
	struct model_disk disk;
	struct volume_facts facts;
	struct model_path paths[REPLICATED_COPIES_MAX]; /* Of facts.gates. */
	struct model_request request;
	unsigned bits, to_copy;
	int scanned, compared; /* Chunks. */
	int64_t differing;
};

/* Each leaves out a part of the design, to show that the checks would notice. */
enum flaw {
	FLAW_NONE,
	FLAW_NO_GATE,
	FLAW_NO_KILL,
	FLAW_NO_FLUSH,
	FLAW_NO_OWN_BITS,
	FLAW_NO_SHARED_BITS,
	FLAW_NO_REVOCATION,
	FLAW_NO_DRAIN,
	FLAW_OLD_MAP,
	FLAW_NO_ABORT,
	FLAW_NO_REWRITE,
	FLAW_NO_SCAN,
	FLAW_NO_CHECKSUMS,
	FLAW_NO_MENDING,
	FLAW_NO_STAMPS,
	FLAWS
};

struct model {
	struct rng rng;
	enum flaw flaw;
	struct model_machine machines[MACHINES];
	bool is_cut[MACHINES][MACHINES];
	int writes, synced[CHUNKS]; /* The last writes that a pod has seen synced. */
	int64_t newest_epoch;       /* Of an array that has started. */
	int syncs, kills, wrong_reads;
	bool makes_old_copies; /* Without checksums. */
	unsigned copied;       /* Chunks. */
	/* Chunks in which md has copied wrong data, or that a repair has overwritten. */
	unsigned spoiled;
	const char *violation;
};

void model_tick(struct model *w, int machine, bool pod_writes);
/* False: the job waits for a gate. The last byte of an address is the number of its machine. */
bool model_run_job(struct model *w, int machine, const struct volume_job *job,
		   struct job_result *ret);
void model_reset_comparison(struct model_machine *m);
void model_fail_disk(struct model *w, int machine); /* It loses its cache and all connections. */
bool model_takes_writes(const struct model_machine *m);
void model_corrupt(struct model *w, struct model_disk *d, int chunk);
void model_flip_bit(struct model *w, struct model_disk *d, int chunk);
void model_cut_power(struct model *w, int machine);

#endif
