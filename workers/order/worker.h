/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The process of root that carries out the orders for this machine (docs/internals/master/orders.md). It
 * outlives the daemons. All calls block.
 */
#ifndef WORKERS_ORDER_WORKER_H
#define WORKERS_ORDER_WORKER_H

#include "base/mem.h"
#include "proto/out/tripod/orders.pb-c.h"

struct order_worker {
	struct arena *a;    /* Lasts as long as the order. */
	const char *config; /* The file of the daemon that has got the order. */
	bool member;        /* That is the master or witness. */
	/* TAKEN, with the last message that was reported: a power cut repeats an action. */
	Tripod__V1__Order *order;
	Tripod__V1__OrderProgress progress; /* Likewise. */
	size_t master;                      /* Private: the one that has answered last. */
};

/*
 * An action of the table in worker.c. An error makes the order FAILED. Otherwise it is DONE, unless
 * the action has set another final state. Its message and progress are reported too.
 */
typedef struct err *order_action(struct order_worker *w);

/* Stores a message in the open order, in one attempt. NOT_FOUND: the order was withdrawn. */
struct err *order_report(struct order_worker *w, const char *message) MUST_CHECK;
/* The same, and tells a later worker that the restart or reboot was asked for. */
struct err *order_report_request(struct order_worker *w, const char *message) MUST_CHECK;
/* Calls a method of tripod.v1.Maintenance, whose reply has the type of the request. */
struct err *order_call(struct order_worker *w, const char *method, const ProtobufCMessage *request,
		       struct arena *a, void *ret) MUST_CHECK;

int order_worker_main(char **args); /* "master" or "agent", and the daemon's file. */

#endif
