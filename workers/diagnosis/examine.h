/* SPDX-License-Identifier: Apache-2.0 */
/* The process that an agent starts for a request of `tripod doctor`. */
#ifndef WORKERS_DIAGNOSIS_EXAMINE_H
#define WORKERS_DIAGNOSIS_EXAMINE_H

#include "api/machinery/value.h"

/* Reads the input of agent/server/diagnosis.c, and prints the answer or an error. */
int examine_main(char **args);
/* After check_load: adds the facts that need no running agent, and all findings of `c`. */
struct check;
void examine_files(struct arena *a, struct check *c, bool with_logs, struct value *facts);

/* probes.c: runs all probes at once, for a few seconds. *ret has a result for each. */
struct err *examine_run_probes(struct arena *a, const struct value *input,
			       struct value *ret) MUST_CHECK;
int64_t examine_read_mtu(const char *device); /* 0: there is no such device. */

#endif
