/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Proves with a real pod that this node can run pods (docs/internals/cli/test-pod.md). Commands of the
 * machine ask at a Unix socket, and rollouts through /diagnosis. The loop's thread.
 */
#ifndef AGENT_POD_TEST_POD_TEST_POD_H
#define AGENT_POD_TEST_POD_TEST_POD_H

#include "agent/pod/pod.h"

struct network;
struct test_pod;
/* Borrows both. Removes the test pod that an earlier process has left. */
struct test_pod *test_pod_open(struct pods *pods, const struct network *network);
void test_pod_close(struct test_pod *t, void (*closed)(void *data), void *data);

/*
 * For a caller that asks again and again: starts a run if one is due, and gives the report of the last
 * one. Returns false if none has ended lately; the report then says what the present run waits for.
 */
bool test_pod_poll(struct test_pod *t, struct arena *a, struct value *ret);

#endif
