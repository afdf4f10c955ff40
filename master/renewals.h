/* SPDX-License-Identifier: Apache-2.0 */
/* The writes of Kubernetes that a store at rest keeps in memory (docs/internals/rest.md). Pure. */
#ifndef MASTER_RENEWALS_H
#define MASTER_RENEWALS_H

#include "store/rest/renewals.h"

struct store_renewals master_renewals(bool in_memory);

#endif
