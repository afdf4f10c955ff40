/* SPDX-License-Identifier: Apache-2.0 */
/* What the parts of the load generator share: its options, its result, and the CPU time and memory
 * of the servers under load. */
#ifndef TESTS_BENCH_LOAD_H
#define TESTS_BENCH_LOAD_H

#include "tests/lib/etcd_client.h"
#include "tests/lib/histogram.h"

struct load_options {
	struct etcd_options server;
	const char *mode;
	uint32_t clients; /* Requests at a time. */
	uint32_t connections;
	uint32_t seconds; /* Of measuring. */
	uint32_t warmup_ms;
	uint64_t count; /* fill: keys to write. */
	uint32_t keys;  /* Key space of put, get, mixed. */
	uint32_t value_bytes;
	uint32_t read_percent; /* mixed */
	bool serializable;
	uint32_t watchers, groups, rate, watches_per_stream; /* watch */
	uint32_t attempt_ms;                                 /* gap: time-out of one attempt. */
	int pids[16]; /* Servers whose CPU time and memory are read. */
	size_t pid_count;
};

struct load {
	const struct load_options *options;
	struct loop *loop;
	struct etcd_pool *pool;
	struct histogram latency;
	uint64_t operations, errors;
	char first_error[256];
	bool measuring;
	uint64_t begin_us, end_us;
	double server_cpu, client_cpu; /* Seconds, while measuring. */
	char *value;                   /* value_bytes of filler. */
	void (*finished)(struct load *l);
};

/* A run starts at once and calls l->finished when no request is pending any more. Results are in
 * *l; `print` may print more. */
void load_unary_run(struct load *l); /* put, get, mixed, fill */
void load_watch_run(struct load *l);
void load_watch_print(void);
void load_gap_run(struct load *l);
void load_gap_print(void);
bool load_gap_failed(void); /* An acknowledged write is missing or has another value. */
/* After the loop: memory of a run goes back. Without a run they do nothing. */
void load_unary_end(void);
void load_watch_end(void);
void load_gap_end(void);

void load_error(struct load *l, int status, const struct err *e);
/* Begins and ends measuring: clocks and CPU times. */
void load_measure_begin(struct load *l);
void load_measure_end(struct load *l);

/* Seconds of CPU that the servers used since they began, and their resident memory in KiB,
 * together. */
double load_servers_cpu(const struct load_options *o);
uint64_t load_servers_rss_kib(const struct load_options *o);

#endif
