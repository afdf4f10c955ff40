/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A state in a directory of the test, on a virtual loop, which receives entries as if Raft had
 * committed them.
 */
#ifndef TESTS_STATE_FIXTURE_H
#define TESTS_STATE_FIXTURE_H

#include "store/state.h"
#include "tests/lib/test.h"

#define FIXTURE_MEMBER  UINT64_C(0xa1)
#define FIXTURE_SESSION UINT64_C(3)

struct fixture_result {
	bool given;
	uint64_t sequence;
	enum err_code code; /* ERR_OK = applied. */
	const char *text;   /* "" */
	/* Deep copy; key-values are references, valid until the next command. */
	struct store_result r;
};

struct fixture {
	struct world *world;
	struct loop *loop;
	struct state *state;
	const char *dir;
	int64_t window_bytes;
	int64_t quota_bytes;
	struct store_timeline_config timeline;
	struct vault *vault;
	uint64_t term;
	uint64_t sequence;
	struct arena arena; /* Commands and results of the test; freed by fixture_forget. */
	struct store_kv *held[65536];
	size_t held_count;
	struct fixture_result last;
	size_t results;
	int fatals;
	int historys;
	/* The log, for replay: packed entries by index, from 1. */
	struct blob **log;
	size_t log_count;
};

void fixture_open(struct fixture *f, uint64_t seed, const char *dir);
void fixture_reopen(struct fixture *f); /* Stops, closes and reopens. */
void fixture_crash(struct fixture *f);  /* Kills the loop, reopens and replays the log. */
void fixture_close(struct fixture *f);
void fixture_run(struct fixture *f, uint64_t ms);
void fixture_forget(struct fixture *f);
/* Installs a snapshot and waits for the result: an error code, or FATAL once *fatals > 0. */
#define FIXTURE_FATAL (-1)
int fixture_install(struct world *world, struct state *state, const char *path, const int *fatals);
/* Packs, applies and publishes one command of this process (or, with id false, without request
 * id) and returns its result. */
struct fixture_result *fixture_command(struct fixture *f, Tripod__Log__Command *c, bool id);
/* A packed entry; published. */
void fixture_apply(struct fixture *f, const uint8_t *p, size_t len);

/* Constructors; everything is allocated in the fixture's arena. Keys are text. */
Tripod__Log__Op *op_put(struct fixture *f, const char *key, const char *value);
Tripod__Log__Op *op_put_lease(struct fixture *f, const char *key, const char *value, int64_t lease);
Tripod__Log__Op *op_delete(struct fixture *f, const char *key, const char *end);
Tripod__Log__Op *op_range(struct fixture *f, const char *key, const char *end);
Tripod__Log__Op *op_txn(struct fixture *f, Tripod__Log__Txn *txn);
Tripod__Log__Txn *txn_new(struct fixture *f);
Tripod__Log__Txn *txn_then(struct fixture *f, Tripod__Log__Txn *t, Tripod__Log__Op *op);
Tripod__Log__Txn *txn_else(struct fixture *f, Tripod__Log__Txn *t, Tripod__Log__Op *op);
Tripod__Log__Compare *txn_if(struct fixture *f, Tripod__Log__Txn *t, const char *key, int target,
			     int result, int64_t number);
ProtobufCBinaryData data_of(struct fixture *f, const char *s); /* "\1" represents a zero byte. */

struct fixture_result *do_txn(struct fixture *f, Tripod__Log__Txn *t);
struct fixture_result *do_op(struct fixture *f, Tripod__Log__Op *op);
struct fixture_result *do_put(struct fixture *f, const char *key, const char *value);
struct fixture_result *do_delete(struct fixture *f, const char *key, const char *end);
struct fixture_result *do_grant(struct fixture *f, int64_t id, int64_t ttl);
struct fixture_result *do_revoke(struct fixture *f, int64_t id);
struct fixture_result *do_compact(struct fixture *f, int64_t revision);

/* "k=v@mod/create/version k2=..." for a range at the newest revision, or at an old one from
 * the database. */
char *show_range(struct fixture *f, Tripod__Log__Range *r);
char *show_now(struct fixture *f, const char *key, const char *end);
char *show_at(struct fixture *f, const char *key, const char *end, int64_t revision);
char *show_kvs(struct fixture *f, struct store_kv **kvs, size_t count);

#endif
