/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The seats and queues of one priority level. Pure: times are arguments.
 *
 * A request that finds no seat joins the shortest of the few queues that the hash of its flow selects
 * (shuffle sharding). Queues get equal amounts of work, which is seats times microseconds (start-time
 * fair queuing). A queue exists only while it has requests.
 */
#ifndef API_SERVER_FAIRNESS_SEATS_H
#define API_SERVER_FAIRNESS_SEATS_H

#include "base/heap.h"
#include "base/list.h"
#include "base/map.h"

#define SEATS_HAND_MAX 15   /* More would need more than the 60 bits that validation allows. */
#define SEATS_GUESS_US 3000 /* The duration of a request, until it is known. */

struct seats_config {
	enum { SEATS_EXEMPT, SEATS_REJECT, SEATS_QUEUE } type;
	uint32_t queues, hand_size, queue_length;
};

struct seats_queue {
	uint32_t index;
	uint32_t waiting, waiting_seats, running, running_seats;
	struct list claims;    /* Those that wait, the oldest first. */
	int64_t work;          /* Virtual time at which the next one starts. */
	struct heap_node node; /* In seats.due while claims wait. */
};

struct seats {
	struct seats_config config; /* Like `limit`, may change at any time. */
	uint32_t limit;
	uint32_t used, spare_used; /* The second is part of the first. */
	uint32_t running, waiting, waiting_seats;
	struct list claims; /* Those that run, the oldest first. */
	struct map queues;  /* By index. */
	struct heap due;
	int64_t work; /* Virtual time. */
};

/* Of one request. Zeroed, with `width` set. */
struct seats_claim {
	uint32_t width; /* Seats; at least 1. */
	enum { CLAIM_NONE, CLAIM_WAITING, CLAIM_SEATED, CLAIM_SPARE } state;
	struct list link;
	struct seats_queue *queue; /* NULL: it has not waited. */
	int64_t arrival_work;
	uint64_t start_us;
};

void seats_init(struct seats *s);
void seats_deinit(struct seats *s); /* After all claims have left. */

/* Seats the claim if there is room and nobody waits. */
bool seats_take(struct seats *s, struct seats_claim *c, uint64_t now_us);
/* A level with queues keeps a tenth of its seats from them. Seats the claim on one of those. */
bool seats_take_spare(struct seats *s, struct seats_claim *c, uint64_t now_us);
/* For SEATS_QUEUE. False: the queue is full. */
bool seats_enqueue(struct seats *s, struct seats_claim *c, uint64_t flow_hash);
/* Seats the waiting claim whose turn it is. NULL: there is none, or no room for it. */
struct seats_claim *seats_dispatch(struct seats *s, uint64_t now_us);
void seats_leave(struct seats *s, struct seats_claim *c, uint64_t now_us); /* In any state. */

/* Fills `ret` with config->hand_size different indexes of queues. */
void seats_deal(const struct seats_config *config, uint64_t flow_hash,
		uint32_t ret[SEATS_HAND_MAX]);

#endif
