/* SPDX-License-Identifier: Apache-2.0 */
/* The accounts of the nodes' file systems, as `tripod doctor` shows them. */
#ifndef CLI_DOCTOR_SPACE_H
#define CLI_DOCTOR_SPACE_H

#include "api/machinery/value.h"

/* A list, the fullest first. */
struct value doctor_list_space(struct arena *a, const struct value *facts);
/* On standard error, since scripts take each line of the output for a finding. */
void doctor_print_space(struct arena *a, const struct value *list);

#endif
