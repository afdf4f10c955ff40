/* SPDX-License-Identifier: Apache-2.0 */
/* Errors of autoscalers about custom and external metrics. Pure. */
#ifndef CTRL_AUTOSCALING_NO_METRICS_H
#define CTRL_AUTOSCALING_NO_METRICS_H

#include "api/machinery/value.h"

/* Why a metric has no value. */
struct no_metrics {
	const char *reason;
	const char *why;  /* Text for the condition and its event, */
	const char *full; /* and for the summary of all metrics. */
};

/*
 * `metric` is an element of spec.metrics of an autoscaler in this namespace; not for types Resource and
 * ContainerResource. why: the error; NULL: no server provides the API. fetched: the metric has a value, which cannot be used.
 */
struct no_metrics no_metrics_of(struct arena *a, const char *ns, const struct value *metric,
				const char *why, bool fetched);

#endif
