/* SPDX-License-Identifier: Apache-2.0 */
/* Which findings a user gets, and in which words. Pure but for the questions to the reader. */
#ifndef MASTER_HEALTH_READER_STEP_H
#define MASTER_HEALTH_READER_STEP_H

#include "api/server/state/health_report.h"
#include "health/finding.h"

#define READER_FINDINGS_MAX 200

/* Whether the user may read the object, or else list some kind that is judged. */
bool reader_is_admitted(struct arena *a, struct health_reader *r);
/* For an admitted user. Borrows the texts. */
struct findings reader_select(struct arena *a, struct health_reader *r, const struct findings *all);
void reader_note_gap(struct arena *a, struct findings *shown); /* Says that some may be missing. */

#endif
