/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated cluster: three masters, hollow nodes and a user in one virtual world, each a process
 * on a machine of its own.
 *
 * A master runs the production code of `tripod master`: store, authentication and RBAC, the initial
 * objects, the API server with its listener, and master/control/control.c with all its loops. A node runs that
 * of `tripod agent` with "hollow". They communicate by HTTP/2 and gRPC over virtual connections
 * (stream.h). Not covered: TLS and sockets, the protocol of peer links (replaced by net.h),
 * service-account tokens, the etcd port, and everything that a node with a container runtime does.
 */
#ifndef TESTS_SIM_CLUSTER_H
#define TESTS_SIM_CLUSTER_H

#include "daemon/control_clock.h"
#include "master/control/control.h"
#include "tests/sim/cluster_rules.h"
#include "tests/sim/fs.h"
#include "tests/sim/net.h"
#include "tests/sim/stream.h"

#define CLUSTER_MASTERS 3

struct cluster;

/* ---- processes (cluster_process.c) ---- */

#define PROCESS_LOOPS_MAX 8

struct process {
	const char *name;
	struct stream_host *host;
	struct loop *loops[PROCESS_LOOPS_MAX];
	size_t loop_count;
	bool up;
};
void process_init(struct process *p, const char *name, const char *ip);
/* Until process_started, every loop_new in production code returns a loop of this process. */
void process_start(struct process *p, struct world *w);
void process_started(struct process *p);
/* Kills the process; its memory is not freed. silent: its machine is down too. */
void process_kill(struct process *p, bool silent);
/* Stops all its threads for a while, as a virtual machine that is moved. */
void process_pause(struct process *p, uint64_t ms);
/* After each step of the world, when there are no readers: frees memory that the store's trees
 * have released. */
void process_free_garbage(void);

/* ---- masters (cluster_master.c) ---- */

struct cluster_master {
	struct cluster *cluster;
	struct process process;
	int index;
	struct config keys;
	char vfs[32], dir[32], address[32], api_url[64];
	struct sim_fs *fs;
	struct store *store;
	struct loop *store_loop, *api_loop;
	struct api_auth *auth;
	struct session_table *sessions;
	struct bootstrap *bootstrap;
	struct control *control;
	struct api_server *api;
	struct tls *tls;
	bool bootstrapped;
	struct store_watch *watch; /* On all keys, for the rules. */
	int64_t revision;          /* The watch may have new events. */
	uint64_t back_ms;          /* While down: when it starts again. */
};
void master_init(struct cluster *c, int index);
void master_start(struct cluster_master *m);
void master_crash(struct cluster_master *m, enum sim_crash how, uint64_t down_ms);
/* Cuts it off from the other masters; with `all` also from nodes and user. */
void master_cut(struct cluster_master *m, bool all, bool cut);
/* Each write to its disk takes up to this time, until it starts again; 0 = the usual time. */
void master_slow_disk(struct cluster_master *m, uint32_t ms);
bool master_leads(const struct cluster_master *m); /* Whether it considers itself the leader. */
/* Reads the changes applied since the last call. */
void master_look(struct cluster_master *m);

/* ---- nodes (cluster_node.c) ---- */

struct agent;
struct cluster_node {
	struct cluster *cluster;
	struct process process;
	char name[32], ip[32];
	const char *zone; /* "" = none */
	struct config_agent keys;
	struct control_clock clock;
	struct agent *agent;
	struct node_pods *pods; /* NULL unless the cluster has machines. */
	struct tls *tls;
};
void node_init(struct cluster *c, int index);
void node_start(struct cluster_node *n);
void node_crash(struct cluster_node *n, bool power);
/* Cuts it off from all masters and nodes. It continues to run. */
void node_cut(struct cluster_node *n, bool cut);

/* ---- the user (cluster_user.c) ---- */

struct cluster_user {
	struct cluster *cluster;
	struct process process;
	struct tls *tls;
	struct list requests; /* Requests, sent one after the other. */
	bool busy;
	int at; /* The master to which requests are sent. */
};
void user_init(struct cluster *c);
/* Repeated until a master answers, as a user of kubectl would. A POST of an existing object and
 * a DELETE of a missing one count as successful; any other error fails the run. */
void user_ask(struct cluster *c, const char *method, const char *path, const char *body);
/* The same for an object that may be gone. */
void user_ask_if_there(struct cluster *c, const char *method, const char *path, const char *body);
bool user_is_idle(const struct cluster *c);

/* ---- the run (cluster.c) ---- */

enum cluster_sabotage {
	CLUSTER_SABOTAGE_NONE,
	CLUSTER_SABOTAGE_NO_FENCES, /* Sabotage: writes of a deposed leader are applied. */
	/* Sabotage: a leader acts before it has seen all writes of older terms. */
	CLUSTER_SABOTAGE_NO_BARRIER,
};

struct cluster_options {
	uint64_t seed;
	bool trace;
	enum cluster_sabotage sabotage;
};

struct cluster_shape {
	size_t nodes;
	uint32_t node_grace_ms; /* 0 = 50 s, as in production. */
	/* Nodes run the model of cluster_pods.h, and masters probe them (fastFailover). */
	bool has_machines;
	const char *(*zone)(size_t node); /* NULL: the nodes are in no zone. */
};

struct cluster {
	struct cluster_options options;
	struct cluster_shape shape;
	struct world *w;
	struct rng rng;
	/* Short logs, small windows and little history, to force snapshots and restarted
	 * watches. */
	bool small;
	struct sim_net *net;
	struct cluster_master masters[CLUSTER_MASTERS];
	struct cluster_node *nodes; /* shape.nodes */
	struct cluster_user user;
	struct rules rules;
	int64_t revision; /* Time of the newest change checked by the rules. */
	uint64_t steps;
	uint64_t trace_hash;
	char failure[768]; /* "" = none */
};

/* Starts all processes; none has run yet. */
struct cluster *cluster_new(const struct cluster_options *o, const struct cluster_shape *shape);
uint64_t cluster_ms(const struct cluster *c);
void cluster_step(struct cluster *c);
void cluster_run(struct cluster *c, uint64_t ms);
/* Runs until `missing` returns NULL. If it does not within `ms`, its last result is the failure. */
void cluster_until(struct cluster *c, uint64_t ms, const char *(*missing)(struct cluster *c));
/* Conditions for cluster_until. The user has received all answers. */
const char *cluster_not_asked(struct cluster *c);
const char *cluster_not_ready(struct cluster *c); /* Masters and nodes are ready. */
/* All of that, and every workload is complete. */
const char *cluster_not_converged(struct cluster *c);
/* The leader of the highest term; NULL = none. */
struct cluster_master *cluster_leader(struct cluster *c);
/* Deletes a namespace and checks that none of its objects remain. */
void cluster_delete_namespace(struct cluster *c, const char *ns);

void cluster_trace(struct cluster *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
void cluster_fail(struct cluster *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
bool cluster_failed(const struct cluster *c);

extern enum cluster_sabotage cluster_sabotage; /* The cluster of this process. */

#endif
