/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the findings of health into those of step.h. Pure. */
#ifndef MASTER_ALERTS_FINDINGS_H
#define MASTER_ALERTS_FINDINGS_H

#include "api/server/settings/alerts.h"
#include "health/finding.h"

/*
 * Those with an alert that this master sends, or else the leader.
 * Of several with one key, the first counts.
 */
struct value alert_findings_select(struct arena *a, const struct findings *all, bool are_own,
				   const struct alert_settings *settings);
/* For a leader that has not probed yet: adds the alerts of a record that only probes can end. */
void alert_findings_assume(struct arena *a, const struct value *record, struct value *findings);
/* Adds the alerts of a record about what has not been judged, which must not count as resolved. */
void alert_findings_hold(struct arena *a, const struct value *record, const struct findings *all,
			 struct value *findings);

#endif
