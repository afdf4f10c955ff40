/* SPDX-License-Identifier: Apache-2.0 */
/* Metrics of gRPC methods, with the names of go-grpc-prometheus. One set for each method, never freed. */
#ifndef NET_GRPC_GRPC_METRICS_H
#define NET_GRPC_GRPC_METRICS_H

#include "net/grpc/grpc.h"

struct grpc_metrics;
/* Any thread. NULL for the services of our own agents: one that disconnects is no failed request. */
struct grpc_metrics *grpc_metrics_for(const struct grpc_method *method);
/* Accept NULL. */
void grpc_metrics_begin(struct grpc_metrics *m);
void grpc_metrics_end(struct grpc_metrics *m, int status, uint64_t us);

#endif
