/* SPDX-License-Identifier: Apache-2.0 */
/* What agents, commands and masters agree on about the test pod; see docs/internals/cli/test-pod.md. */
#ifndef API_MACHINERY_TRIPOD_TEST_POD_H
#define API_MACHINERY_TRIPOD_TEST_POD_H

#define TEST_POD_IMAGE           "tripod.invalid/test-pod:builtin"
#define TEST_POD_COMMAND         "__test-pod"
#define TEST_POD_EXIT_NO_SERVICE 3

/* It has the form of a static pod's uid, which the API server never assigns. */
#define TEST_POD_UID "00000000000000000000000000007e57"

/* In the agent's directory. POST to the path starts a run unless one is active; GET only reports. */
#define TEST_POD_SOCKET "check.sock"
#define TEST_POD_PATH   "/testPod"

#define TEST_POD_LIMIT_MS 180000 /* Of a run, without the removal of its pod. */

/* A report has `text`, `advice`, the name of its `cause` if that is known, and one of these as `outcome`. */
#define TEST_POD_RUNNING     "Running"
#define TEST_POD_PASSED      "Passed"
#define TEST_POD_NOT_STARTED "NotStarted" /* No other pod would start either. */
#define TEST_POD_NO_SERVICE  "NoService"
#define TEST_POD_FAILED      "Failed" /* For a cause that other pods may not have. */

#endif
