/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One gRPC call to a plugin's Unix socket, on a connection of its own, so that a restarted
 * plugin needs no special care. The loop's thread.
 */
#ifndef AGENT_STORAGE_CSI_CSI_CALL_H
#define AGENT_STORAGE_CSI_CSI_CALL_H

#include "net/grpc/grpc.h"

struct csi_call {
	/* Set by the caller. */
	const char *socket;  /* "/var/lib/kubelet/plugins/x/csi.sock"; borrowed for the start. */
	const char *method;  /* "/csi.v1.Node/NodeGetInfo"; borrowed until done. */
	uint64_t timeout_ms; /* 0 = two minutes. */
	/*
	 * Exactly once, never inside csi_call_start. The answer and the error are borrowed for the
	 * call; e NULL = success.
	 */
	void (*done)(struct csi_call *call, struct bytes answer, const struct err *e);
	/* For a stream of responses, which has no timeout and an empty answer. NULL: a unary call. */
	void (*on_message)(struct csi_call *call, struct bytes message);
	/* Private. */
	struct list link; /* In the list of csi_call_start. */
	struct grpc_client *client;
	struct loop_later later;
	struct buf answer;
	size_t answer_count;
	struct err *error;
	uint64_t work_owner;
	bool ended;
};
/* The request is copied. The call is in the list `running` until its end. */
void csi_call_start(struct loop *loop, struct list *running, struct csi_call *call,
		    const ProtobufCMessage *request);
void csi_call_cancel(struct csi_call *call); /* It ends soon, with CANCELED. */
/* The same for all calls of the list. */
void csi_calls_cancel(struct list *running);

#endif
