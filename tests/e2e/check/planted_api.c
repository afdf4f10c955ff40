/* SPDX-License-Identifier: Apache-2.0 */
/* The places of planted.c in the API server, whose types conflict with those of the scheduler. */
#include "api/server/dashboard/dashboard.h"
#include "api/server/verbs/verbs.h"
#include "net/grpc/grpc_server.h"
#include "tests/e2e/check/planted.h"

WRAPPED(api_admit_validate);
struct err *__wrap_api_admit_validate(struct admission *ad)
{
	meet_fault("admission", mark_of(&ad->r->object));
	return __real_api_admit_validate(ad);
}

WRAPPED(grpc_unpack);
struct err *__wrap_grpc_unpack(struct arena *a, const ProtobufCMessageDescriptor *type,
			       bool is_recursive, struct bytes packed, ProtobufCMessage **ret)
{
	meet_fault("call", packed);
	return __real_grpc_unpack(a, type, is_recursive, packed, ret);
}

WRAPPED(dashboard_serve);
bool __wrap_dashboard_serve(struct api_server *s, struct http_exchange *x)
{
	meet_fault("dashboard", x->path);
	return __real_dashboard_serve(s, x);
}

WRAPPED(decode_stored);
struct err *__wrap_decode_stored(struct api_request *r, struct bytes stored, struct value *ret)
{
	meet_fault("decoder", stored);
	return __real_decode_stored(r, stored, ret);
}
