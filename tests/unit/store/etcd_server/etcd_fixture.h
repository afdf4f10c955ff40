/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An etcd API server with a store of one member, and a client, on one loop that the test runs.
 */
#ifndef TESTS_UNIT_STORE_ETCD_FIXTURE_H
#define TESTS_UNIT_STORE_ETCD_FIXTURE_H

#include "store/etcd/etcd_server.h"
#include "tests/lib/etcd_client.h"
#include "tests/lib/test.h"
#include "tests/unit/store/etcd_single.h"

struct fixture {
	struct loop *loop;
	struct store *store;
	struct etcd_server *server;
	struct etcd_pool *pool;
	struct arena arena; /* Answers are allocated here. */
	bool server_closed;
};
void fixture_open(struct fixture *f, const struct etcd_server_config *config);
/* The client requests an error when there is no leader. */
void fixture_open_needs_leader(struct fixture *f);
void fixture_close(struct fixture *f);
/* To close the server before fixture_close; the test waits for server_closed. */
void fixture_close_server(struct fixture *f);
/* Runs the loop until *what is true. */
void fixture_wait(struct fixture *f, const bool *what);

/* A complete unary call. NULL if it failed; status and text have the reason. */
struct fixture_answer {
	int status;
	char text[256];
	ProtobufCMessage *message;
};
struct fixture_answer fixture_call(struct fixture *f, const char *path,
				   const ProtobufCMessage *request,
				   const ProtobufCMessageDescriptor *answer);
/* Returns the revision. */
int64_t fixture_put(struct fixture *f, const char *key, const char *value);

/* A watch stream that collects its answers. */
struct fixture_watch {
	struct fixture *f;
	struct grpc_client_call *call;
	Etcdserverpb__WatchResponse *answers[4096];
	size_t count;
	size_t wanted;
	bool enough, done;
	int status;
	char text[256];
};
void fixture_watch_open(struct fixture *f, struct fixture_watch *w);
void fixture_watch_create(struct fixture_watch *w, const char *key, const char *range_end,
			  int64_t start_revision,
			  void (*more)(Etcdserverpb__WatchCreateRequest *request));
void fixture_watch_cancel(struct fixture_watch *w, int64_t id);
void fixture_watch_progress(struct fixture_watch *w);
/* Waits until there are so many answers in total. */
void fixture_watch_wait(struct fixture_watch *w, size_t count);
void fixture_watch_close(struct fixture_watch *w);

#define DATA(text) ((ProtobufCBinaryData){ .data = (uint8_t *)(text), .len = strlen(text) })

#endif
