/* SPDX-License-Identifier: Apache-2.0 */
/* The writes of Kubernetes that an idle store keeps in memory (docs/internals/store/idle.md). Pure. */
#ifndef MASTER_RENEWALS_H
#define MASTER_RENEWALS_H

#include "store/idle/renewals.h"

struct store_renewals master_renewals(bool in_memory);

#endif
