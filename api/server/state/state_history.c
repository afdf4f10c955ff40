/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tripod.v1.State/History, Undo and Forget, on api/server/history.
 */
#include "api/server/history/past.h"
#include "api/server/state/state_call.h"

static void send_message(struct api_request *r, const ProtobufCMessage *message)
{
	grpc_send(container_of(r, struct state_call, r)->call, message);
}

static void end_call(struct api_request *r, struct err *e)
{
	state_call_fail(container_of(r, struct state_call, r), e);
}

static const struct past_output output = { send_message, end_call };

void state_history(struct grpc_call *call, const ProtobufCMessage *message)
{
	past_list_changes(&state_call_attach(call)->r, (const Tripod__V1__HistoryRequest *)message,
			  &output);
}

void state_undo(struct grpc_call *call, const ProtobufCMessage *message)
{
	past_undo(&state_call_attach(call)->r, (const Tripod__V1__UndoRequest *)message, &output);
}

void state_forget(struct grpc_call *call, const ProtobufCMessage *message)
{
	past_forget(&state_call_attach(call)->r, (const Tripod__V1__ForgetRequest *)message,
		    &output);
}
