/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A store of one member without log and network, for tests of the code above store/store.h.
 * Requests are applied to the real state at the end of the loop iteration. It uses the caller's
 * loop; one at a time.
 */
#ifndef TESTS_UNIT_STORE_ETCD_SINGLE_H
#define TESTS_UNIT_STORE_ETCD_SINGLE_H

#include "store/store.h"

struct store *single_open(struct loop *loop, const char *dir);
/* No request may be pending. */
void single_close(struct store *s, void (*closed)(void *data), void *data);
/* While it is set, requests wait; clearing it answers them all in order. */
void single_hold(struct store *s, bool hold);
/* Contact with the leader. Without it requests fail and watches end, as on a real member. */
void single_set_ready(struct store *s, bool ready);
/* A member that has not yet received the store from the others. */
void single_set_empty(struct store *s, bool empty);
/* store_revision reports this one, as if later writes were published just after it returns. 0 ends that. */
void single_report_revision(struct store *s, int64_t revision);
/* Called with the file of each snapshot, before the caller gets it. */
void single_spoil_snapshots(struct store *s, void (*spoil)(const char *path));

#endif
