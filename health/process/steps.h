/* SPDX-License-Identifier: Apache-2.0 */
/* What the process of a judgement computes. Pure. */
#ifndef HEALTH_PROCESS_STEPS_H
#define HEALTH_PROCESS_STEPS_H

#include "health/process/judgement.h"

/* May replace lists in the facts. */
struct value judgement_step(struct arena *a, enum judgement_step step, struct value *facts);
/* Reads the result of JUDGEMENT_FINDINGS. False: it is malformed. */
bool judgement_read_findings(struct arena *a, const struct value *result, struct findings *ret);

#endif
