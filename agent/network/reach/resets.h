/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resets the TCP connections to lost peers, also those that only wait. Their clients may be in pods, on
 * this machine, or outside. One loop's thread.
 */
#ifndef AGENT_NETWORK_REACH_RESETS_H
#define AGENT_NETWORK_REACH_RESETS_H

#include "agent/network/proxy/conntrack.h"
#include "net/loop/loop.h"

struct resets_config {
	struct loop *loop;
	struct worker *worker; /* Borrowed. */
	/* Whether the connection must end. Asked again before each step, so that the first answer of a
	 * peer saves the remaining ones. Not called after resets_close. */
	bool (*is_doomed)(void *data, const struct tracked_connection *c);
	void *data;
};

struct resets;
struct resets *resets_open(const struct resets_config *config);
/* Calls closed(data) later, after freeing r. */
void resets_close(struct resets *r, void (*closed)(void *data), void *data);

/* Replaces the addresses of lost peers, sorted and disjoint, and looks for their connections. */
void resets_start(struct resets *r, const struct cidr *lost, size_t count);
/* For each REPORT_CLIENT. */
void resets_note_segment(struct resets *r, const struct segment *s);

#endif
