/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the wiring of replicated volumes. */
#ifndef AGENT_STORAGE_REPLICATED_REPLICATED_IMPL_H
#define AGENT_STORAGE_REPLICATED_REPLICATED_IMPL_H

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/replicated.h"
#include "agent/storage/replicated/transport.h"
#include "base/closing.h"
#include "base/map.h"
#include "net/loop/loop_process.h"

/* ---- process.c ---- */

struct job_process {
	enum { PROCESS_IDLE, PROCESS_RUNNING, PROCESS_INHERITED } state;
	struct volume_job job;
	struct loop_process process;
	void (*done)(struct job_process *p, const struct job_result *result);
	void *data;
};
struct err *job_process_start(struct job_process *p, struct loop *loop, const char *lock,
			      const struct job_request *request) MUST_CHECK;
bool job_process_is_busy(struct job_process *p, const char *lock, enum lane lane);
void job_process_abandon(struct job_process *p); /* The job continues; done is not called. */

/* ---- volume.c ---- */

struct replicated_volume {
	struct replicated *all;
	char *name, *lock;
	/* Only answers to calls set the record, one call at a time, so it never goes back in time. */
	enum { RECORD_UNKNOWN, RECORD_KNOWN } knowledge;
	enum { CALL_NONE, CALL_READING, CALL_WRITING } calling;
	bool is_outdated;
	struct job_retry call_retry;
	struct arena arena;
	struct value object;
	struct replicated_record record;
	int64_t revision, port;
	struct client_call call;
	struct buf body;
	struct volume_memory memory;
	struct transport_memory transport;
	struct job_process lanes[LANES];
	struct loop_timer tick;
	/* Of the last step. */
	bool has_devices; /* An array, a gate or an export. */
	bool is_recalculating;
	int64_t usable_bytes; /* 0: the array cannot be mounted. */
	size_t driver_calls;
};
/* Finds or adds it. NULL: no volume has such a name. */
struct replicated_volume *replicated_volume_need(struct replicated *r, const char *name);
void replicated_volume_wake(struct replicated_volume *v);
void replicated_volume_free(struct replicated_volume *v);

/* ---- replicated.c ---- */

struct replicated {
	struct replicated_config config;
	enum { NODE_WORKING, NODE_SHUTTING_DOWN, NODE_CLOSING } state;
	char *storage, *run_dir, *selector;
	char address[IP_TEXT_MAX];
	char tunnel_address[IP_TEXT_MAX]; /* "" = there is no choice; see transport.h. */
	bool has_wireguard;
	const char *missing_module; /* Without which the node takes no new copies; NULL = none. */
	struct client_watch watch;
	bool is_listed; /* The watch has named all volumes. */
	struct map volumes;
	size_t preparing; /* Jobs of LANE_STORAGE. */
	struct port_filter *filter;
	struct replicated_driver *driver;
	/* The free space of a volume group. */
	struct job_process measure;
	struct loop_timer measure_timer;
	int64_t group_bytes;
	/* Quiescing and closing. */
	struct loop_timer end_timer;
	uint64_t end_ms;
	void (*quiesced)(void *data);
	void *quiesced_data;
	struct closing closing;
};
/* With the members that all jobs need. Owned by the caller. */
struct job_request *replicated_new_request(const struct replicated *r, const struct volume_job *job,
					   const char *volume);
void replicated_space_changed(struct replicated *r);
void replicated_records_changed(struct replicated *r);
void replicated_wake_all(struct replicated *r);

/* ---- filter.c ---- */

void port_filter_update(struct replicated *r);
bool port_filter_is_current(const struct replicated *r);
bool port_filter_try_close(struct replicated *r); /* False: not yet. The rules stay. */

/* ---- driver.c ---- */

void replicated_driver_continue(struct replicated_volume *v);
bool replicated_driver_try_close(struct replicated *r);

#endif
