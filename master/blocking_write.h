/* SPDX-License-Identifier: Apache-2.0 */
/* Writes to the store from a thread that has no loop and may wait. */
#ifndef MASTER_BLOCKING_WRITE_H
#define MASTER_BLOCKING_WRITE_H

#include "store/store.h"

/*
 * `loop` runs on another thread, and gets the store's answer. A transaction whose comparisons fail is no
 * error.
 */
struct err *blocking_write(struct store *store, struct loop *loop,
			   const Tripod__Log__Command *command) MUST_CHECK;

#endif
