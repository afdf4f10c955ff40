/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts between versions of built-in kinds: autoscaling/v1 and v2 HorizontalPodAutoscaler,
 * core/v1 and events.k8s.io/v1 Event. Works on canonical trees in place. Fields that a version
 * lacks are kept in annotations, as in Kubernetes, so that a round trip loses nothing.
 */
#ifndef API_MACHINERY_CONVERT_H
#define API_MACHINERY_CONVERT_H

#include "api/machinery/codec/codec.h"

/* The annotations of autoscaling/v1 for the spec and the status of v2. */
#define AUTOSCALER_METRICS         "autoscaling.alpha.kubernetes.io/metrics"
#define AUTOSCALER_BEHAVIOR        "autoscaling.alpha.kubernetes.io/behavior"
#define AUTOSCALER_CURRENT_METRICS "autoscaling.alpha.kubernetes.io/current-metrics"
#define AUTOSCALER_CONDITIONS      "autoscaling.alpha.kubernetes.io/conditions"
void convert_drop_annotations(struct value *autoscaler);
/* ERR_TOO_LARGE: their JSON has more values than an object may have. Parses nothing. */
struct err *convert_check_annotations(const struct value *autoscaler) MUST_CHECK;

/*
 * Does nothing for equal types. ERR_UNIMPLEMENTED: no such conversion. ERR_TOO_LARGE: the object
 * was converted without its annotations, which fail the check above.
 */
struct err *convert_value(struct arena *a, struct type from, struct type to,
			  struct value *v) MUST_CHECK;
/* Leaves of an object of type t what a reader gets if it is stored as `stored`. */
void convert_there_and_back(struct arena *a, struct type t, struct type stored, struct value *v);

#endif
