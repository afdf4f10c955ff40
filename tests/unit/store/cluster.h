/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cluster in one process: real stores in real directories, with virtual loops and a network in
 * memory. For tests/unit/store.
 */
#ifndef TESTS_UNIT_STORE_CLUSTER_H
#define TESTS_UNIT_STORE_CLUSTER_H

#include "proto/out/tripod/peer.pb-c.h"
#include "store/store_internal.h"
#include "tests/lib/test.h"

#define NODES_MAX 5

struct cluster;
struct node {
	struct cluster *cluster;
	size_t number;
	char name[16];
	char dir[160];
	struct loop *loop;
	struct memory_transport *transport;
	struct store *store; /* NULL: not running */
	struct err *failed;
	bool witness;   /* Set before its first start. */
	bool disk_full; /* New blocks cannot be allocated, and the free space is reported as 0. */
};
struct cluster {
	struct world *world;
	size_t count;
	struct node nodes[NODES_MAX];
	struct store_peer_config peers[NODES_MAX];
	bool cut[NODES_MAX][NODES_MAX]; /* [from][to]: messages are lost. */
	bool alone[NODES_MAX];          /* By cluster_cut. */
	uint32_t drop_per_mille;
	struct list packets;
	uint64_t files_sent;
	uint64_t messages, message_bytes;
	int64_t quota_bytes;
	uint32_t segment_bytes;
	uint32_t log_entries_max;
	int64_t compact_age_ms;
	struct vault *vault;
};

void cluster_init(struct cluster *c, size_t count);
void cluster_start(struct cluster *c, size_t number);
struct err *cluster_try_start(struct cluster *c, size_t number) MUST_CHECK;
void cluster_start_all(struct cluster *c);
void cluster_kill(struct cluster *c, size_t number); /* A crash. */
/* Orderly shutdown; runs the world until the store is closed. */
void cluster_close(struct cluster *c, size_t number);
void cluster_wipe(struct cluster *c, size_t number);
/* Both directions to all other members. */
void cluster_cut(struct cluster *c, size_t number, bool cut);
void cluster_end(struct cluster *c);
/* Creates a new transport for this member. */
struct transport *cluster_transport(struct cluster *c, size_t number);
void cluster_run(struct cluster *c, uint64_t ms);
/* Runs until a leader is ready and all other running, connected members know it; returns its
 * number. */
size_t cluster_leader(struct cluster *c, uint64_t within_ms);
bool cluster_ready(struct cluster *c, size_t number);

/* Runs until *flag is true; fails after a virtual minute. */
void cluster_until(struct cluster *c, const bool *flag);
/* A single request that is run to completion; returns the error's code or ERR_OK. */
enum err_code cluster_put(struct cluster *c, size_t number, const char *key, const char *value);
enum err_code cluster_get(struct cluster *c, size_t number, const char *key, char *value,
			  size_t size);
/* Concurrent puts; returns how many failed. */
size_t cluster_put_many(struct cluster *c, size_t number, const char *prefix, size_t first,
			size_t n, size_t value_bytes);
enum err_code cluster_command(struct cluster *c, size_t number, const Tripod__Log__Command *command,
			      uint64_t timeout_ms);
/* Every running member has applied the same entries and has the same state. */
void cluster_check_equal(struct cluster *c);

#endif
