/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Carries reports about probes (tripod.v1.MasterReport) from the threads that receive them to the loop that watches
 * the machines of nodes. Like broadcasts they may be lost: without a reader, and if it is far behind. Any thread.
 */
#ifndef API_SERVER_SESSION_PROBE_REPORTS_H
#define API_SERVER_SESSION_PROBE_REPORTS_H

#include "net/loop/loop.h"
#include "proto/out/tripod/agent.pb-c.h"

struct probe_reports;
struct probe_reports *probe_reports_new(void);
void probe_reports_free(struct probe_reports *r);

/* Copies a packed report. */
void probe_reports_add(struct probe_reports *r, struct bytes packed);
/* Passes a report to the reader of this master, and to those of the others. */
struct store;
void probe_reports_publish(struct probe_reports *r, struct store *store,
			   const Tripod__V1__MasterReport *m);

/* Sets the one reader. Loop NULL removes it, on its loop's thread: no call afterwards. */
void probe_reports_watch(struct probe_reports *r, struct loop *loop,
			 void (*on_report)(void *data, const Tripod__V1__MasterReport *m),
			 void *data);

#endif
