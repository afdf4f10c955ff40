/* SPDX-License-Identifier: Apache-2.0 */
/* The object of each finding, and what those who read only its namespace may learn. Pure. */
#ifndef HEALTH_ATTRIBUTION_H
#define HEALTH_ATTRIBUTION_H

#include "health/judge.h"

const char *health_list_resource(struct arena *a,
				 const struct health_list *list); /* "jobs.batch" */
/* Sets `resource` and `workload` of a finding that has just been added. */
void judge_attribute(const struct judge *j, struct finding *f);
/* The same for all findings about finalizers, whose objects may be of any kind. */
void judge_attribute_deletions(struct judge *j);

/* Sets `of_namespace` and `of_objects` of all findings. (wording.c) */
void judge_add_wordings(struct judge *j);
/* Runs only the judges of objects. What `effort` has spent counts against them. (judge.c) */
struct findings judge_namespace_alone(struct arena *a, const struct value *facts,
				      struct judge_effort *effort);

#endif
