/* SPDX-License-Identifier: Apache-2.0 */
/* Findings as metrics, on which the rules of dist/monitoring are written. Pure. */
#ifndef MASTER_HEALTH_METRIC_H
#define MASTER_HEALTH_METRIC_H

#include "health/finding.h"

#define HEALTH_SERIES_OF_A_CHECK 50 /* Further findings are only counted. */

/* A master without a majority knows nothing current about the cluster, and writes only its own. */
void health_metric_write(const struct findings *list, bool has_majority, struct buf *out);

#endif
