/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the gRPC service tripod.v1.State (proto/tripod/state.proto): its table of methods, and
 * Backup. The others are in the files state_*.c.
 */
#include "api/server/server_impl.h"
#include "api/server/state/backup_report.h"
#include "api/server/state/rest_call.h"
#include "api/server/state/state_call.h"
#include "base/os/system_clock.h"
#include "proto/out/tripod/state.desc.h"

static void handle_backup(struct grpc_call *call, const ProtobufCMessage *message)
{
	const struct api_server *s = call->user;
	Tripod__V1__BackupResponse reply = TRIPOD__V1__BACKUP_RESPONSE__INIT;

	if (!s->config.unlimited) {
		grpc_finish(call, err_new(ERR_FORBIDDEN,
					  "only the local socket of a master has this method"));
	} else if (!backup_report_get(system_wall_ms()).on) {
		grpc_finish(call, err_new(ERR_CONFLICT, "backups are off on this master"));
	} else {
		reply.request = backup_request_add();
		grpc_reply(call, &reply.base);
	}
}

static const struct grpc_method methods[] = {
	{
		.path = "/tripod.v1.State/Backup",
		.request = &tripod__v1__backup_request__descriptor,
		.response = &tripod__v1__backup_response__descriptor,
		.on_message = handle_backup,
	},
	{
		.path = "/tripod.v1.State/Status",
		.request = &tripod__v1__status_request__descriptor,
		.response = &tripod__v1__cluster_status__descriptor,
		.on_message = state_status,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/WatchStatus",
		.request = &tripod__v1__status_request__descriptor,
		.response = &tripod__v1__cluster_status__descriptor,
		.on_message = state_watch_status,
		.on_writable = state_watch_status_writable,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/Get",
		.request = &tripod__v1__get_request__descriptor,
		.response = &tripod__v1__object__descriptor,
		.on_message = state_get,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/List",
		.request = &tripod__v1__list_request__descriptor,
		.response = &tripod__v1__list_response__descriptor,
		.on_message = state_list,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/Watch",
		.request = &tripod__v1__watch_request__descriptor,
		.response = &tripod__v1__watch_event__descriptor,
		.on_message = state_watch,
		.on_writable = state_watch_writable,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/Apply",
		.request = &tripod__v1__apply_request__descriptor,
		.response = &tripod__v1__apply_response__descriptor,
		.on_message = state_apply_object,
		.on_done = rest_call_done,
	},
	{
		.path = "/tripod.v1.State/Delete",
		.request = &tripod__v1__delete_request__descriptor,
		.response = &tripod__v1__delete_response__descriptor,
		.on_message = state_delete_object,
		.on_done = rest_call_done,
	},
	{
		.path = "/tripod.v1.State/ListResources",
		.request = &tripod__v1__list_resources_request__descriptor,
		.response = &tripod__v1__list_resources_response__descriptor,
		.on_message = state_list_resources,
		.on_done = rest_call_done,
	},
	{
		.path = "/tripod.v1.State/GetAt",
		.request = &tripod__v1__get_at_request__descriptor,
		.response = &tripod__v1__object__descriptor,
		.on_message = state_get_at,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/ListAt",
		.request = &tripod__v1__list_at_request__descriptor,
		.response = &tripod__v1__list_response__descriptor,
		.on_message = state_list_at,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/History",
		.request = &tripod__v1__history_request__descriptor,
		.response = &tripod__v1__history_response__descriptor,
		.on_message = state_history,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/Undo",
		.request = &tripod__v1__undo_request__descriptor,
		.response = &tripod__v1__undo_step__descriptor,
		.on_message = state_undo,
		.on_done = state_call_done,
	},
	{
		.path = "/tripod.v1.State/Forget",
		.request = &tripod__v1__forget_request__descriptor,
		.response = &tripod__v1__forget_response__descriptor,
		.on_message = state_forget,
		.on_done = state_call_done,
	},
};

const struct grpc_service api_state_service = {
	.name = "tripod.v1.State",
	.methods = methods,
	.method_count = ARRAY_SIZE(methods),
	.file_descriptor_set = tripod_state_desc,
	.file_descriptor_set_len = TRIPOD_STATE_DESC_LEN,
};
