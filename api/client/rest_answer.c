/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads protobuf responses of the REST API: errors, the metadata of objects, and frames of a
 * watch.
 *
 * Responses are checked like all external input. After a malformed frame (CORRUPT) the caller
 * starts the watch again.
 */
#include <stdio.h>

#include "api/client/rest.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/status.h"
#include "api/machinery/cause/causes.h"
#include "proto/out/k8s_numbers.h"

static struct err corrupt = ERR_STATIC(ERR_CORRUPT, "malformed response of the API server");

/* The reason is more specific than the HTTP status: 409 is AlreadyExists or Conflict. */
static enum err_code find_error_code(int status, struct bytes reason)
{
	enum err_code by_status = status >= 500 ? ERR_UNAVAILABLE : ERR_BAD_REQUEST;

	for (int c = ERR_CODE_COUNT - 1; c > ERR_OK; c--) {
		if (err_code_http((enum err_code)c) == status)
			by_status = (enum err_code)c;
	}
	for (int c = ERR_OK + 1; c < ERR_CODE_COUNT; c++) {
		if (err_code_http((enum err_code)c) == status &&
		    bytes_eq_str(reason, err_code_reason((enum err_code)c)))
			return (enum err_code)c;
	}
	return by_status;
}

/*
 * Status is served as "v1", although its message is in meta/v1, so only the kind is compared. For
 * custom kinds it is JSON.
 */
static struct err *read_status(struct arena *a, struct bytes body, struct value *ret)
{
	struct codec_envelope envelope;

	if (!codec_is_envelope(body)) {
		TRY(codec_json_read(a, type_builtin(K8S_META_V1_STATUS), body, NULL, ret));
		return value_is(value_get(ret, "kind"), "Status") ? NULL : &corrupt;
	}
	TRY(codec_envelope_open(body, &envelope));
	if (!bytes_eq_str(envelope.kind, "Status"))
		return &corrupt;
	return codec_protobuf_read(a, type_builtin(K8S_META_V1_STATUS), envelope.raw, false, ret);
}

/* " (get queue.external.metrics.k8s.io)"; "" for a discovery, which has no resource. */
static const char *describe_call(struct arena *a, const struct client_call *call)
{
	static const struct {
		const char *verb, *method;
	} methods[] = {
		{ "create", "post" },
		{ "update", "put" },
		{ "patch", "patch" },
		{ "delete", "delete" },
		{ "deletecollection", "delete" },
	};
	const struct client_target *t = &call->target;
	const char *method = "get";

	if (!rest_is_set(t->resource))
		return "";
	for (size_t i = 0; i < ARRAY_SIZE(methods); i++) {
		if (strcmp(methods[i].verb, call->verb) == 0)
			method = methods[i].method;
	}
	return arena_printf(a, " (%s %s%s%s%s%s)", method, t->resource,
			    rest_is_set(t->group) ? "." : "", rest_is_set(t->group) ? t->group : "",
			    rest_is_set(t->name) ? " " : "", rest_is_set(t->name) ? t->name : "");
}

struct err *rest_error(struct arena *a, int status, struct bytes body,
		       const struct client_call *call, const char **ret_reason,
		       int64_t *ret_retry_after_s)
{
	struct value v;
	struct err *e = read_status(a, body, &v);
	struct value *seconds;

	*ret_reason = "";
	if (e != NULL) {
		err_free(e);
		return err_new(find_error_code(status, BYTES(NULL, 0)), "%s%s",
			       status_explain(a, status, body),
			       call == NULL ? "" : describe_call(a, call));
	}
	if (status == 0)
		status = (int)value_integer(value_get(&v, "code"));
	*ret_reason = value_get_cstr(a, &v, "reason");
	seconds = value_path(&v, "details.retryAfterSeconds");
	if (seconds != NULL)
		*ret_retry_after_s = value_integer(seconds);
	e = err_new(find_error_code(status, BYTES_STR(*ret_reason)), "%s",
		    value_get_cstr(a, &v, "message"));
	return err_because(cause_of_status(&v), e);
}

struct err *rest_frame(struct bytes in, size_t frame_max, struct bytes *ret_frame,
		       size_t *ret_taken, bool *ret_whole)
{
	size_t len;

	*ret_whole = false;
	if (in.len < 4)
		return NULL;
	len = (size_t)in.data[0] << 24 | (size_t)in.data[1] << 16 | (size_t)in.data[2] << 8 |
	      in.data[3];
	if (len > frame_max)
		return err_new(ERR_TOO_LARGE, "watch frame of %zu bytes exceeds the limit of %zu",
			       len, frame_max);
	if (in.len - 4 < len)
		return NULL;
	*ret_frame = BYTES(in.data + 4, len);
	*ret_taken = 4 + len;
	*ret_whole = true;
	return NULL;
}

struct err *rest_event_read(struct bytes frame, struct rest_event *ret)
{
	static const char *const names[] = { "ADDED", "MODIFIED", "DELETED", "BOOKMARK", "ERROR" };
	struct wire w = wire_open(frame), raw;
	struct bytes object = BYTES(NULL, 0);
	struct wire_field f = { 0 }, inner = { 0 };
	int type = -1;

	while (wire_next(&w, &f)) {
		if (f.type != WIRE_BYTES)
			continue;
		for (int i = 0;
		     f.number == NUMBER_OF(WatchEvent, type) && i < (int)ARRAY_SIZE(names); i++) {
			if (bytes_eq_str(f.payload, names[i]))
				type = i;
		}
		if (f.number != NUMBER_OF(WatchEvent, object))
			continue;
		raw = wire_open(f.payload); /* RawExtension */
		while (wire_next(&raw, &inner)) {
			if (inner.number == NUMBER_OF(RawExtension, raw) &&
			    inner.type == WIRE_BYTES)
				object = inner.payload;
		}
		if (wire_bad(&raw))
			return &corrupt;
	}
	if (wire_bad(&w) || type < 0)
		return &corrupt;
	ret->type = (enum rest_event_type)type;
	ret->object = object;
	return NULL;
}
