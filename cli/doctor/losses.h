/* SPDX-License-Identifier: Apache-2.0 */
/* What claims would lose with a machine or the site, as `tripod doctor` shows it. */
#ifndef CLI_DOCTOR_LOSSES_H
#define CLI_DOCTOR_LOSSES_H

#include "api/machinery/value.h"

/* The result of volume_risk_list. */
struct value doctor_list_losses(struct arena *a, const struct value *facts);
/* On standard error, since scripts take each line of the output for a finding. */
void doctor_print_losses(struct arena *a, const struct value *list);

#endif
