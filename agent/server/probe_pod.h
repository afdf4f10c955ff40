/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A network namespace that is connected like that of a pod, but has no process and no API object.
 * Probes of `tripod doctor` start and end there. It is removed a minute after its last use,
 * unless that has asked for up to half an hour with `keep_ms`.
 */
#ifndef AGENT_SERVER_PROBE_POD_H
#define AGENT_SERVER_PROBE_POD_H

#include "agent/server/server_impl.h"

/*
 * Creates or keeps the pod. False: it is not connected yet, so call again. Otherwise *ret gets
 * `addresses` or `problem`, or neither if this node can have no such pod. *ret_netns is borrowed
 * for this turn; -1 = none.
 */
bool probe_pod_use(struct agent_server *s, struct arena *a, int64_t keep_ms, struct value *ret,
		   int *ret_netns);

#endif
