/* SPDX-License-Identifier: Apache-2.0 */
/* The result of a drill. */
#ifndef LAB_DRILL_REPORT_H
#define LAB_DRILL_REPORT_H

#include "lab/drill/samples.h"

/* How a client reaches the web servers. */
enum entry { ENTRY_NODE_PORT, ENTRY_INGRESS, ENTRY_BALANCER, ENTRY_COUNT };

/* Where connections lead that only wait. */
enum wait_target { WAIT_PODS, WAIT_API, WAIT_COUNT };

struct drill_row {
	const char *part, *fault;
	const char *machine;  /* "" = none. */
	const char *towards;  /* The peers of a partial partition; NULL = all. */
	const char *workload; /* The kind of the one that had to be whole. */
	bool of_leader;
	bool is_calm;   /* There was no fault, and too few writes to measure a pause. */
	bool is_silent; /* The machines did not answer at all, so their connections must be reset. */
	struct sample_figures writes, requests[ENTRY_COUNT];
	bool has_client[ENTRY_COUNT];
	bool is_serving; /* All requests succeeded again while the fault lasted. */
	struct wait_figures waits[WAIT_COUNT];
	/* WHOLE: the API took a write, and the application had all its pods on machines that run. NOT_WHOLE: the drill did
	 * not wait longer. */
	enum { DRILL_NOT_WHOLE, DRILL_WHOLE, DRILL_NO_MAJORITY } wholeness;
	uint64_t whole_ms;
	size_t replaced; /* Pods. */
	size_t lost;     /* Acknowledged writes. */
	/* Of a pod that was connected to the failing leader. UNDECIDED: the drill did not wait longer. */
	enum { DRILL_LEASE_NONE, DRILL_LEASE_UNDECIDED, DRILL_LEASE_KEPT, DRILL_LEASE_LOST } lease;
};

/* "master-1 (leader) towards nodes" */
const char *drill_row_machines(struct arena *a, const struct drill_row *r);
/* Append to `out`. Pure. */
void drill_report_table(const struct drill_row *rows, size_t count, struct buf *out);
void drill_report_json(const struct drill_row *rows, size_t count, struct buf *out);
bool drill_has_failed(const struct drill_row *rows, size_t count);

#endif
