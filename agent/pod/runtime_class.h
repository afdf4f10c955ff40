/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the handler of a pod's RuntimeClass. */
#ifndef AGENT_POD_RUNTIME_CLASS_H
#define AGENT_POD_RUNTIME_CLASS_H

#include "agent/pod/pods_impl.h"

struct runtime_class_request {
	struct pod_worker *worker;
	struct arena *arena;
	void (*done)(struct runtime_class_request *r, struct err *e);
	struct client_call call;
};
void runtime_class_fetch(struct runtime_class_request *r);
/* "" for a pod without a class; NULL: it has not been fetched. */
const char *runtime_class_handler(struct arena *a, const struct pod_worker *w);
bool runtime_class_has_recursive_read_only(const struct pod_worker *w);

#endif
