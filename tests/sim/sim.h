/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated run: members with the production code of store/, on a virtual clock, simulated disks
 * and a simulated network, with clients, watchers, lease users and faults. The cluster has three
 * members, or grows and shrinks (membership.c). Everything is derived from the seed.
 */
#ifndef TESTS_SIM_SIM_H
#define TESTS_SIM_SIM_H

#include "store/repair/repair.h"
#include "store/store_internal.h"
#include "tests/sim/fs.h"
#include "tests/sim/history.h"
#include "tests/sim/net.h"

#define SIM_MEMBERS             3 /* Unless the membership changes. */
#define SIM_CLIENTS_MAX         8
#define SIM_WATCHERS_MAX        8
#define SIM_LEASES_MAX          3
#define SIM_KEYS_MAX            16
#define SIM_WITNESS_DISTANCE_MS 50 /* One way. */

struct sim;

struct sim_options {
	uint64_t seed;
	uint32_t seconds; /* Virtual seconds with requests and faults; recovery follows. */
	bool trace;
	bool quiet;         /* No faults. */
	bool membership;    /* Members join and leave; the run lasts until they are done. */
	bool witness;       /* One of the members is a distant witness. */
	bool idle;          /* Clients pause, so that only the renewals of electors remain. */
	bool encryption;    /* It is turned on and off, and its key changes. */
	bool disasters;     /* They follow the random faults. */
	uint32_t bad_disks; /* So many members get damaged files. */
	enum sim_sabotage sabotage;
	bool stale_reads;         /* Sabotage: serializable reads are recorded as linearizable. */
	bool forget_acknowledged; /* Sabotage: a client's lost write is recorded as acknowledged. */
	bool never_extend;        /* Sabotage: forgotten renewals leave the old record. */
	bool all_renew;           /* Sabotage: a change of the holder counts as a renewal. */
};

/* ---- members (member.c) ---- */

struct sim_member {
	struct sim *sim;
	int index;
	uint64_t retired_id; /* The last Raft id that it has taken for retired. */
	const char *name;
	char vfs[32];
	char dir[32];
	struct sim_fs *fs;
	struct loop *loop; /* The store's loop of this process. */
	struct loop *api;  /* The loop for client calls of this process. */
	struct store *store;
	uint32_t incarnation;
	uint64_t raft_id; /* Of its directory; 0 = it has none. */
	unsigned peers;   /* Its configured members, a bit for each index. 0 = not installed. */
	bool join_only;
	bool held; /* It is not started again after its end. */
	bool up;
	bool fault_excused;          /* A disk fault was injected: the process may end itself. */
	bool has_bad_disk;           /* The same, until the end of the run. */
	bool differs;                /* Its hash was changed, and is still wrong. */
	struct majority_probe probe; /* With a transport: it runs, in place of the damaged store. */
	bool dying;
	bool closing; /* Shutting down, until its process has ended. */
	uint64_t down_ms;
	uint64_t back_at_ms; /* While down: when it starts again. */
	struct list calls;   /* Requests that this process has not answered. */
	struct list watches;
	uint64_t applied; /* Newest index whose state hash was compared. */
	uint64_t term_seen;
	uint64_t outdated_idle, outdated_steps; /* Its steps when it first saw a later term. */
};
extern const char *const sim_member_names[SIM_MEMBERS_MAX];
void sim_member_init(struct sim *s, int index);
void sim_member_deinit(struct sim_member *m);
void sim_member_start(struct sim_member *m);
void sim_member_crash(struct sim_member *m, enum sim_crash how, uint64_t down_ms);
/* Cuts the power and empties the disk. */
void sim_member_wipe(struct sim_member *m, uint64_t down_ms);
/* Orderly shutdown; all requests must be answered. */
void sim_member_stop(struct sim_member *m, uint64_t down_ms);
bool sim_member_serves(const struct sim_member *m); /* Running and not shutting down. */
/* To be called after each step: checks state hash and leaders. */
void sim_member_look(struct sim_member *m);

/* ---- requests on a member (call.c) ---- */

/* A request: posted to the member's api loop, submitted and answered there, or dropped with its
 * process. */
struct sim_call {
	struct loop_post post;
	struct list link;
	struct sim_member *member;
	uint32_t incarnation;
	void (*submit)(struct sim_call *c);
	void (*lost)(struct sim_call *c); /* The process has ended. Frees. */
};
void sim_call_start(struct sim_call *c, struct sim_member *m);
void sim_call_ended(struct sim_call *c);

/* ---- clients (client.c), watchers (watcher.c), lease users (lease.c) ---- */

struct sim_clients;
struct sim_clients *sim_clients_new(struct sim *s);
void sim_clients_free(struct sim_clients *c);
size_t sim_clients_pending(const struct sim_clients *c);
struct sim_watchers;
struct sim_watchers *sim_watchers_new(struct sim *s);
void sim_watchers_free(struct sim_watchers *w);
bool sim_watchers_reached(const struct sim_watchers *w, int64_t revision);
void sim_watchers_check(struct sim_watchers *w);
void sim_watchers_lost(struct sim_member *m); /* The member's process has ended. */
struct sim_leases;
struct sim_leases *sim_leases_new(struct sim *s);
void sim_leases_free(struct sim_leases *l);
bool sim_leases_settled(const struct sim_leases *l);
void sim_leases_check(struct sim_leases *l);
struct sim_faults;
struct sim_faults *sim_faults_new(struct sim *s);
void sim_faults_free(struct sim_faults *f);
void sim_faults_begin(struct sim_faults *f); /* With a witness they wait for this call. */
void sim_faults_heal(struct sim_faults *f);

/* ---- damaged files (damage.c) ---- */

struct sim_damage *sim_damage_begin(struct sim *s); /* For free(), after sim_damage_end. */
void sim_damage_end(struct sim_damage *d);

/* ---- lost, copied and rolled-back machines (disaster.c); both run steps ---- */

void sim_disasters_run(struct sim *s);  /* Those that must lose no write. */
void sim_disasters_fork(struct sim *s); /* Loses writes, so it follows all other checks. */

/* ---- changes of membership (membership.c) ---- */

struct sim_membership;
struct sim_membership *sim_membership_new(struct sim *s);
void sim_membership_free(struct sim_membership *c);
void sim_membership_look(struct sim_membership *c); /* To be called after each step. */
bool sim_membership_done(const struct sim_membership *c);

/* ---- two masters and a witness (witness.c) ---- */

void sim_witness_check_times(struct sim *s); /* Runs steps; before the random faults. */
void sim_witness_look(struct sim *s);        /* To be called after each step. */

/* ---- idle periods (rest.c), and clients that elect leaders (elector.c) ---- */

void sim_idle_configure(struct sim_member *m); /* After each start. */
bool sim_idle_pauses_clients(const struct sim *s);
void sim_idle_look(struct sim_member *m);
void sim_idle_check_silence(struct sim *s);           /* Runs steps; after the faults. */
struct sim_electors *sim_electors_new(struct sim *s); /* For free(). */

/* The value of a lock. */
struct sim_record {
	uint64_t stamp; /* Unique for each write, like the time of a renewal. */
	uint64_t holder, transitions;
};
struct sim_record sim_record_read(struct bytes value); /* Holder 0: it is none. */
void sim_record_write(struct sim_record r, struct buf *out);

/* ---- encryption at rest (encryption.c) ---- */

struct sim_encryption *sim_encryption_new(struct sim *s);
void sim_encryption_free(struct sim_encryption *x);
void sim_encryption_configure(struct sim_member *m, struct store_config *config); /* A master. */
void sim_encryption_check(struct sim *s); /* Runs steps; after the members have converged. */

/* ---- the run (sim.c) ---- */

struct sim {
	struct sim_options options;
	struct world *w;
	struct rng rng;
	struct sim_net *net;
	struct sim_member members[SIM_MEMBERS_MAX];
	size_t member_count;
	struct history history;
	struct sim_clients *clients;
	struct sim_watchers *watchers;
	struct sim_leases *leases;
	struct sim_faults *faults;
	struct sim_damage *damage;         /* NULL without options.bad_disks. */
	struct sim_electors *electors;     /* NULL without options.rest. */
	struct sim_encryption *encryption; /* NULL without options.encryption. */
	struct sim_membership *membership; /* NULL: it does not change. */
	struct sim_member *witness;        /* NULL: there is none. */
	bool witness_disk_failed;          /* So it may have removed entries that a master needs. */
	uint64_t tick;
	uint64_t trace_hash;
	uint64_t next_value;
	bool stopping;        /* No new requests are sent. */
	bool has_rolled_back; /* So a master may need entries that the witness has rightly removed. */
	bool has_forked; /* Members have two histories, to which no invariant of Raft applies. */
	bool only_renewals;
	bool compacts;
	bool small; /* Short logs and small windows, which cause snapshots and slow watchers. */
	uint64_t fault_gap_ms;
	size_t key_count;
	uint64_t *leaders; /* Indexed by term: Raft id of the leader. */
	size_t leader_cap;
	uint64_t *hashes; /* Indexed by applied index: state hash, 0 = not seen. */
	size_t hash_cap;
	struct {
		uint64_t ops, ok, refused, unknown, crashes, stops, power_losses, wipes, partitions,
			fatals, elections, hash_matches, disk_faults, events, fired, restarts,
			witness_terms, renewals, renewals_at_idle, renewals_forgotten, takeovers,
			damages, repairs;
	} counts;
};

struct sim_result {
	bool passed;
	char why[768];
	char summary[512];
	uint64_t trace_hash;
};
void sim_run(const struct sim_options *o, struct sim_result *ret);

uint64_t sim_ms(const struct sim *s);
void sim_run_until(struct sim *s, uint64_t ms); /* Or until the run has failed. */
uint64_t sim_tick(struct sim *s);
void sim_fail(struct sim *s, const char *fmt, ...) PRINTF_LIKE(2, 3);
bool sim_failed(const struct sim *s);
/* A line of the trace: hashed, and printed with --trace. */
void sim_trace(struct sim *s, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct sim_member *sim_member_pick(struct sim *s); /* A running master, or NULL. */

/* Whether exactly the members in `set` (a bit for each index) are voters, and each of them is ready
 * and knows that. */
bool sim_voters_are(struct sim *s, unsigned set);

/* Encoding of keys and values. */
#define SIM_KEY_LEASE (UINT64_C(1) << 32)
size_t sim_key_write(uint64_t key, char *out, size_t size);
uint64_t sim_key_read(struct bytes key);
uint64_t sim_value_read(struct bytes value);

#endif
