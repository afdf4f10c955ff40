/* SPDX-License-Identifier: Apache-2.0 */
/* Where the logs of a pod are, also after the setting podLogs has changed. Blocks briefly. */
#ifndef AGENT_POD_LOG_PLACE_H
#define AGENT_POD_LOG_PLACE_H

#include "base/mem.h"

/*
 * Makes `logs` the directory of a pod's logs: a new one, or a link to the one that the pod has
 * already. earlier: where an agent that kept no note would have put it; may be NULL.
 */
struct err *log_place_open(const char *pod_dir, const char *logs, const char *earlier) MUST_CHECK;
/* Removes the logs, wherever they are. Idempotent. */
struct err *log_place_remove(const char *pod_dir, const char *logs) MUST_CHECK;

#endif
