/* SPDX-License-Identifier: Apache-2.0 */
/* Connects two connections: input of each is written to the other, with back-pressure, and both
 * close together. Loop's thread. */
#ifndef NET_CONN_SPLICE_H
#define NET_CONN_SPLICE_H

#include "net/conn/conn.h"

/* Pairs of one owner. */
struct splices {
	struct list all;
	/* Called once for each pair when it is closed, with its data. */
	void (*ended)(struct splices *s, void *data);
};
/* Takes ownership of both. a NULL: it was already closed, and b is closed too. The rests are
 * input that was already read. */
void splice_begin(struct splices *s, struct conn *a, struct conn *b, struct bytes rest_a,
		  struct bytes rest_b, void *data);
/* Aborts all pairs; on_end is still called for each. */
void splice_abort_all(struct splices *s);
void splice_abort(struct splices *s, const void *data); /* The same for those with this data. */

#endif
