/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handlers of Maintenance.Snapshot, for the table in store/etcd/etcd_maintenance.c.
 */
#ifndef STORE_ETCD_ETCD_SNAPSHOT_H
#define STORE_ETCD_ETCD_SNAPSHOT_H

#include "net/grpc/grpc.h"

void etcd_snapshot_on_message(struct grpc_call *call, const ProtobufCMessage *message);
void etcd_snapshot_on_writable(struct grpc_call *call);
void etcd_snapshot_on_done(struct grpc_call *call);

#endif
