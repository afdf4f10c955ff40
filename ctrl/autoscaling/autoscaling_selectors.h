/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The selectors of the targets of all HorizontalPodAutoscalers, as last read from their scales. They are
 * the shared state of the controller.
 */
#ifndef CTRL_AUTOSCALING_AUTOSCALING_SELECTORS_H
#define CTRL_AUTOSCALING_AUTOSCALING_SELECTORS_H

#include "api/machinery/selector.h"
#include "ctrl/core/controller.h"

/* For the autoscaler of the key. An empty or invalid selector removes it. */
void autoscaling_selectors_set(struct reconcile *rc, const char *selector);
/* Returns an object whose keys are the autoscalers that select one of these Pods; they end with NUL. */
struct value autoscaling_selectors_find(struct reconcile *rc, const struct selector *pods);
void autoscaling_selectors_free(void *shared);

#endif
