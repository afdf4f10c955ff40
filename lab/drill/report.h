/* SPDX-License-Identifier: Apache-2.0 */
/* The result of a drill. */
#ifndef LAB_DRILL_REPORT_H
#define LAB_DRILL_REPORT_H

#include "lab/drill/samples.h"

/* How a client reaches the web servers. */
enum entry { ENTRY_NODE_PORT, ENTRY_INGRESS, ENTRY_BALANCER, ENTRY_COUNT };

struct drill_row {
	const char *fault, *machine;
	const char *workload; /* The kind of the one that had to be whole. */
	bool of_leader;
	struct sample_figures writes, requests[ENTRY_COUNT];
	bool has_client[ENTRY_COUNT];
	/* Until the API took a write and the application had all its pods on machines that run. */
	uint64_t whole_ms;
	bool is_whole; /* False: the drill did not wait longer. */
	size_t lost;   /* Acknowledged writes. */
	/* Of a pod that was connected to the failing leader. UNDECIDED: the drill did not wait longer. */
	enum { DRILL_LEASE_NONE, DRILL_LEASE_UNDECIDED, DRILL_LEASE_KEPT, DRILL_LEASE_LOST } lease;
};

/* Append to `out`. Pure. */
void drill_report_table(const struct drill_row *rows, size_t count, struct buf *out);
void drill_report_json(const struct drill_row *rows, size_t count, struct buf *out);
bool drill_has_failed(const struct drill_row *rows, size_t count);

#endif
