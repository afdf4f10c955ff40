/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: the judges are above the API server, so it calls them through the source that the master sets. */
#include "api/server/state/health_report.h"

static struct health_source *current;

void health_report_set_source(struct health_source *source)
{
	current = source;
}

bool health_report_write(enum health_document document, struct buf *out)
{
	if (current != NULL)
		current->write(current, document, out);
	return current != NULL;
}

bool health_report_write_for(struct health_reader *r, struct buf *out)
{
	return current != NULL && current->write_for(current, r, out);
}
