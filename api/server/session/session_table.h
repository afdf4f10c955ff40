/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Nodes that have a session with this process, with the data of their heartbeats: one table for all
 * API loops. Any thread.
 */
#ifndef API_SERVER_SESSION_SESSION_TABLE_H
#define API_SERVER_SESSION_SESSION_TABLE_H

#include "api/server/session/barrier.h"
#include "api/server/session/master_presence.h"
#include "net/loop/loop.h"
#include "proto/out/tripod/agent.pb-c.h"

struct session_entry {
	struct list link;
	const char *name, *address, *version; /* Borrowed from the session. */
	int64_t certificate_expires_s;
	bool ready;
	uint32_t pods;
	uint64_t ca;              /* The CA file that the node uses (Heartbeat). */
	uint64_t settings_digest; /* These two: see Heartbeat. */
	char *settings_note;      /* Belongs to the table; NULL: none. */
	bool beaten;              /* A heartbeat came since the last session_table_take_beaten. */
	bool heard;               /* A heartbeat has ever come. */
	uint64_t heard_ms;        /* When the last one came; monotonic. */
	bool is_stalled;          /* By the last heartbeat. */
	bool overdue;             /* session_table_take_overdue has returned it since. */
	struct barrier_node barrier;
	uint64_t trial_rank; /* The agents with the highest are asked for trials. */
	bool is_trial_due;
	/* The session's loop, on which the next ones are called. NULL: they are never called. */
	struct loop *loop;
	void (*send_masters)(struct session_entry *e);
	void (*send_probe)(struct session_entry *e, const Tripod__V1__Probe *probe);
	void (*send_barrier)(struct session_entry *e, const Tripod__V1__Barrier *m);
	void (*ask_for_trials)(struct session_entry *e);
};

/* Intervals of heartbeats and Lease renewals, derived from the time after which a silent node is
 * considered lost. Kubernetes' 50 s result in kubelet's Lease of 40 s, renewed every 10 s. */
struct session_pace {
	uint32_t beat_ms, renew_ms, lease_s;
};

struct session_table;
struct fitness_table;
struct probe_reports;
struct tunnels;
struct usage_table;
struct session_table *session_table_new(uint32_t node_grace_ms); /* 0 = 50 s. */
/* Must be empty; NULL is allowed. */
void session_table_free(struct session_table *t);
/* Allows sessions: the bootstrap objects (bootstrap.h) exist, including the role of nodes. Before,
 * every watch of an agent would be refused. */
void session_table_admit(struct session_table *t);
bool session_table_admits(struct session_table *t);
void session_table_set_grace(struct session_table *t,
			     uint32_t node_grace_ms); /* Before it admits. */
/* The text of ClusterView.settings. Borrowed until the table is freed. */
void session_table_set_settings(struct session_table *t, const char *json);
/* Returns the digest; 0: there are none. */
uint64_t session_table_settings(struct session_table *t, const char **ret_json);
void session_table_report_settings(struct session_table *t, struct session_entry *e,
				   uint64_t digest, const char *note);
void session_table_add(struct session_table *t, struct session_entry *e);
void session_table_remove(struct session_table *t, struct session_entry *e);
void session_table_report(struct session_table *t, struct session_entry *e, bool ready,
			  uint32_t pods, uint64_t ca, uint64_t now_ms);
/* Heartbeat.stalled, before session_table_report. Such a heartbeat renews no Lease. */
void session_table_note_stalled(struct session_table *t, struct session_entry *e, bool is_stalled,
				uint64_t now_ms);
/* Names of some nodes that have sent such a heartbeat lately, in the arena. */
const char **session_table_stalled(struct session_table *t, uint64_t now_ms, struct arena *a,
				   size_t *ret_count);
/*
 * If `digest` is new, every session soon sends the list of masters. An agent that learned of a new
 * master only with its next heartbeat would be cut off if its own master died before that.
 */
void session_table_note_masters(struct session_table *t, uint64_t digest);
/* The resource usage of all nodes of the cluster (usage.h); belongs to the table. */
struct usage_table *session_table_usage(const struct session_table *t);
/* The tunnels of nodes (tunnels.h); belong to the table. */
struct tunnels *session_table_tunnels(const struct session_table *t);
/*
 * Whether agents should stay with this master; `ready` as in struct store_status. Contact with the
 * leader is missing during every election. If thousands of agents left then, each with a new TLS
 * handshake, they would need longer than the election. So they leave after one heartbeat interval
 * without contact, and after 5 s at the latest.
 */
bool session_table_keeps(struct session_table *t, bool ready, uint64_t now_ms);
struct session_pace session_table_pace(const struct session_table *t);
/*
 * The interval of heartbeats for the session that was added last. It is shorter than the pace for the
 * first sessions, whose agents then leave a paused master early. Thousands that did so would overload
 * the next master. `members`: of the store.
 */
uint32_t session_table_choose_beat_ms(struct session_table *t, size_t members);

/* Appends the report of this master's sessions. `masters`: their number in the cluster. */
void session_table_pack_load(struct session_table *t, const char *master, uint32_t masters,
			     bool is_interim, struct buf *out);
/* Takes in a report of another master: its sessions, or the usage of a node. PROTOCOL: it is
 * malformed. */
struct err *session_table_receive(struct session_table *t, struct bytes report,
				  uint64_t now_ms) MUST_CHECK;
/* Of this master; its reports then say so. */
void session_table_set_stopping(struct session_table *t);
bool session_table_is_stopping(struct session_table *t);
/* Of another master. One that is unknown may report at the slowest pace. */
struct master_presence session_table_presence(struct session_table *t, const char *master,
					      uint64_t now_ms);
/* The master to which an agent that has sent a heartbeat is to move; "" for none. */
void session_table_take_move(struct session_table *t, uint64_t now_ms,
			     char ret_master[SESSION_BALANCE_NAME_MAX]);

/* Names of nodes with a heartbeat since the last call, in the arena. */
const char **session_table_take_beaten(struct session_table *t, struct arena *a, size_t *ret_count);
/* Calls on_first(data) on this loop soon after a session's first heartbeat, once for several that
 * come together. There is one watcher; loop NULL removes it, on its loop's thread: no call
 * afterwards. */
void session_table_watch(struct session_table *t, struct loop *loop, void (*on_first)(void *data),
			 void *data);

/* ---- trials (docs/internals/master/fitness.md) ---- */

struct fitness_table *
session_table_fitness(const struct session_table *t); /* Belongs to the table. */
/*
 * Asks up to FITNESS_AGENTS agents to try the masters, and returns their number. A calm round asks only
 * the one that has waited longest, which then takes part in the next full rounds. So do new sessions.
 */
size_t session_table_ask_for_trials(struct session_table *t, bool is_calm);

/* ---- observers (docs/internals/ctrl/failover.md) ---- */

/*
 * Passes a probe to the agent of its node and to a few others, chosen by `random`, as far as they have sessions
 * here. Returns whether that node has sent a heartbeat while the leader had no answer.
 */
bool session_table_probe(struct session_table *t, const Tripod__V1__Probe *probe, uint64_t random,
			 uint64_t now_ms);
/* Names of at most `max` nodes whose heartbeat is late, in the arena. Each is returned once. */
char **session_table_take_overdue(struct session_table *t, uint64_t now_ms, size_t max,
				  struct arena *a, size_t *ret_count);
/* Reports about probes, of agents and of other masters; belongs to the table. */
struct probe_reports *session_table_probe_reports(const struct session_table *t);

/* ---- the barrier (barrier.h) ---- */

/* Takes in an agent's message, and sends it what is due. On the session's loop. */
void session_table_report_barrier(struct session_table *t, struct session_entry *e,
				  const Tripod__V1__Barrier *m);
/* Sends what follows for other agents and masters. After that call, session_table_receive and session_table_remove. */
struct store;
void session_table_advance_barrier(struct session_table *t, struct store *store, uint64_t now_ms);

/* Copies all entries into the arena. */
struct session_entry *session_table_copy(struct session_table *t, struct arena *a,
					 size_t *ret_count);

#endif
