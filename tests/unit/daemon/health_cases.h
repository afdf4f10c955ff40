/* SPDX-License-Identifier: Apache-2.0 */
/* Facts in YAML, and the findings that they must give. It is 01:00 on 1970-01-01. */
#ifndef TESTS_UNIT_DAEMON_HEALTH_CASES_H
#define TESTS_UNIT_DAEMON_HEALTH_CASES_H

#include "api/machinery/value.h"

#define OLD        "'1970-01-01T00:00:00Z'"
#define LATELY     "'1970-01-01T00:55:00Z'"
#define NEW_TIME   "'1970-01-01T00:59:50Z'" /* Within the grace period. */
#define OBJECTS(o) "objects: {" o "}"
#define META(time) "metadata: {namespace: s, name: x, uid: x, creationTimestamp: " time "}, "
#define IS(t, s)   "status: {conditions: [{type: " t ", status: '" s "'}]}"

struct health_case {
	const char *facts;
	const char *findings; /* "error node a; effect pod s/x; skipped files m" */
	const char *words;    /* The report has them; NULL: any. */
};
void health_cases_check(const struct health_case *cases, size_t count);
/* Adds a line for each finding that would show a reader words from facts that are not for them. */
void health_check_secrecy(const struct value *facts, struct buf *wrong);

struct value health_case_parse(struct arena *a, const char *members);
/* The findings as above, or the whole report if it lacks the words. */
const char *health_case_summarize(struct arena *a, struct value facts, const char *words);

#endif
