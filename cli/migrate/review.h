/* SPDX-License-Identifier: Apache-2.0 */
/* Reports where Tripod's built-in parts behave differently from those of a source. Pure. */
#ifndef CLI_MIGRATE_REVIEW_H
#define CLI_MIGRATE_REVIEW_H

#include "cli/migrate/migrant.h"

void review_node(const struct migrant *m, struct findings *f);
/* Ingress and DNS. For an object of any kind, after migrant_adapt. */
void review_traffic(const struct migrant *m, struct findings *f);

#endif
