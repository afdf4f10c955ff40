/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ways in which a request waits, besides flow_run and fairness_admit. Each calls back as work of the
 * request (request_work.h), which the caller keeps alive. tests/tidy refuses the plain ones in their place.
 */
#ifndef API_SERVER_REQUEST_WAIT_H
#define API_SERVER_REQUEST_WAIT_H

#include "api/server/request.h"

struct request_barrier {
	struct store_barrier plain;
	struct api_request *r;
	void (*done)(struct request_barrier *b, const struct err *e, int64_t revision);
};
/* Waits until this master has the revision; 0: all that is committed. */
void request_await_revision(struct api_request *r, struct request_barrier *b, int64_t revision,
			    void (*done)(struct request_barrier *b, const struct err *e,
					 int64_t revision));

struct request_timer {
	struct loop_timer plain; /* To start and stop it. */
	struct api_request *r;
	void (*fn)(struct request_timer *t);
};
void request_timer_init(struct request_timer *t, struct api_request *r,
			void (*fn)(struct request_timer *t));

struct request_later {
	struct loop_later plain; /* To cancel it. */
	struct api_request *r;
	void (*fn)(struct request_later *l);
};
void request_later(struct api_request *r, struct request_later *l,
		   void (*fn)(struct request_later *l));

struct request_task {
	struct loop_job plain;
	struct api_request *r;
	void (*work)(struct request_task *job);
	void (*done)(struct request_task *job);
};
void request_task_submit(struct api_request *r, struct request_task *job,
			 void (*work)(struct request_task *job),
			 void (*done)(struct request_task *job));

#endif
