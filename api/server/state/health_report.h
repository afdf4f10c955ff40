/* SPDX-License-Identifier: Apache-2.0 */
/* How the API servers of this process reach the findings of master/health. Any thread with RCU. */
#ifndef API_SERVER_STATE_HEALTH_REPORT_H
#define API_SERVER_STATE_HEALTH_REPORT_H

#include "base/mem.h"

#define HEALTH_FACTS_PATH "/ui/facts"

enum health_document {
	HEALTH_FINDINGS,    /* The last report, as JSON. */
	HEALTH_EXAMINATION, /* The same after new probes; "{}" means: ask again. */
	HEALTH_FACTS,       /* What only this master knows, as JSON. */
	HEALTH_METRICS,
};
struct health_source {
	/* Must not wait for a judgement. */
	void (*write)(struct health_source *source, enum health_document document, struct buf *out);
};
/* While no server runs. NULL: there is none. */
void health_report_set_source(struct health_source *source);
/* False: there is no source. */
bool health_report_write(enum health_document document, struct buf *out);

#endif
