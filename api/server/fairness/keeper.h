/* SPDX-License-Identifier: Apache-2.0 */
/* Applies upkeep.h to the store whenever one of its objects changes. The loop's thread. */
#ifndef API_SERVER_FAIRNESS_KEEPER_H
#define API_SERVER_FAIRNESS_KEEPER_H

#include "store/store.h"

struct fairness_keeper;
struct fairness_keeper *fairness_keeper_new(struct loop *loop, struct store *store);
void fairness_keeper_free(struct fairness_keeper *k); /* Before the store closes. NULL is fine. */

#endif
