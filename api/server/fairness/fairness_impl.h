/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the wiring files of api/server/fairness. */
#ifndef API_SERVER_FAIRNESS_FAIRNESS_IMPL_H
#define API_SERVER_FAIRNESS_FAIRNESS_IMPL_H

#include "api/server/fairness/borrowing.h"
#include "api/server/fairness/estimates.h"
#include "api/server/fairness/fairness.h"
#include "api/server/fairness/rules.h"
#include "api/server/fairness/seats.h"
#include "api/server/fairness/series.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"

/* Outlives changes of its object, and its deletion while requests use it. */
struct level {
	struct list link; /* In fairness.levels. */
	unsigned refs;    /* Configurations. */
	char *name, *uid;
	bool deleted;
	struct seats seats;
	struct borrower borrower;
	struct rejections rejections;
	struct series *series;
	uint64_t dispatched, rejected, timed_out, cancelled;
};

struct flow_schema {
	const char *name;
	struct bytes uid;
	int64_t precedence;
	struct fairness_rules rules;
	struct level *level;
	struct series *series; /* NULL until its first request. */
};

/* The stored objects at one time. */
struct fairness_config {
	unsigned refs; /* The server while it is the latest, and tickets. */
	struct arena arena;
	struct flow_schema *schemas; /* In the order of matching, without dangling ones. */
	size_t schema_count;
	struct flow_schema *catch_all; /* May be NULL. */
	struct level **levels;
	size_t level_count;
};

struct fairness {
	struct loop *loop;
	struct store *store;
	struct fairness_config *config;
	int64_t revision;                   /* Of the store when it was compared last, */
	uint64_t schema_state, level_state; /* and the prefix_state of both kinds. */
	uint64_t compare_ms, period_end_ms; /* When these are due. */
	struct list levels;
	struct loop_timer dispatch; /* Started only while requests wait. */
};

/* A request from its classification until it gives its seats back. */
struct ticket {
	struct flow_seat seat;
	struct api_request *r;
	struct fairness_config *config;
	struct flow_schema *schema;
	struct seats_claim claim;
	bool is_watch;
	uint64_t arrival_us;
	struct request_timer deadline; /* While it waits. */
	void (*admitted)(struct api_request *r, struct err *e);
};

/* config.c */
/* Replaces f->config if the stored objects have changed, and then returns true. */
bool fairness_config_update(struct fairness *f);
void fairness_config_unref(struct fairness_config *c); /* NULL is fine. */
/* Computes the limits of all levels anew. */
void fairness_divide_seats(struct fairness *f);

#endif
