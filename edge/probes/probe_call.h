/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the request of an HTTP or gRPC probe, or of an HTTP hook, once. Loop's thread. */
#ifndef EDGE_PROBES_PROBE_CALL_H
#define EDGE_PROBES_PROBE_CALL_H

#include "edge/link/messages.h"
#include "net/loop/loop.h"

struct probe_call;
/* Called exactly once, never inside the functions below. The call and the reason are then freed. */
typedef void probe_done_fn(void *data, enum edge_verdict verdict, const struct cause *cause,
			   const char *reason);
/* The probe is borrowed until `done`. */
struct probe_call *probe_call_start(struct loop *loop, const struct edge_probe *probe,
				    probe_done_fn *done, void *data);
void probe_call_cancel(struct probe_call *c);

#endif
