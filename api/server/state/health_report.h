/* SPDX-License-Identifier: Apache-2.0 */
/* How the API servers of this process reach the findings of master/health. Any thread with RCU. */
#ifndef API_SERVER_STATE_HEALTH_REPORT_H
#define API_SERVER_STATE_HEALTH_REPORT_H

#include "base/mem.h"

#define HEALTH_FACTS_PATH   "/ui/facts"
#define HEALTH_OBJECTS_PATH "/ui/object-findings"

enum health_document {
	HEALTH_FINDINGS,    /* The last report, as JSON. */
	HEALTH_EXAMINATION, /* The same after new probes; "{}" means: ask again. */
	HEALTH_FACTS,       /* What only this master knows, as JSON. */
	HEALTH_METRICS,
};
/* A user who asks for findings about objects. Resources are written as "pods/log" or "jobs.batch". */
struct health_reader {
	const char *ns;              /* "": all, or none. */
	const char *resource, *name; /* Of one object; both "": all objects. */
	bool is_administrator;
	bool wants_probes; /* Asks for new ones, and will wait for them. */
	/* In `ns`. Must not wait. */
	bool (*may)(struct health_reader *r, const char *verb, const char *resource,
		    const char *name);
};
struct health_source {
	/* Must not wait for a judgement. */
	void (*write)(struct health_source *source, enum health_document document, struct buf *out);
	bool (*write_for)(struct health_source *source, struct health_reader *r, struct buf *out);
};
/* While no server runs. NULL: there is none. */
void health_report_set_source(struct health_source *source);
/* False: there is no source. */
bool health_report_write(enum health_document document, struct buf *out);
/* False: there is no source, or the user may read none of these objects. */
bool health_report_write_for(struct health_reader *r, struct buf *out);

#endif
