/* SPDX-License-Identifier: Apache-2.0 */
/* Request options and the decoding of bodies. Pure. */
#ifndef API_SERVER_OPTIONS_H
#define API_SERVER_OPTIONS_H

#include "api/server/query.h"
#include "api/server/request.h"

/* Fills r->options from the query. Errors BAD_REQUEST or INVALID with Kubernetes' messages. */
struct err *options_read(struct api_request *r, const struct query *q) MUST_CHECK;
/* Reads DeleteOptions from the body; they take precedence over the query. */
struct err *options_read_delete_body(struct api_request *r) MUST_CHECK;
/* Adds decoded DeleteOptions, which may be NULL, to r->options. */
struct err *options_take_delete(struct api_request *r, const struct value *body) MUST_CHECK;

/* Before the defaults of a built-in r->object: they turn each empty item, two bytes of a request, into
 * hundreds. TOO_LARGE. (decode.c) */
struct err *api_check_size(const struct api_request *r, struct type t) MUST_CHECK;
/* Decodes the body as an object of type t, by its content type; strict as
 * r->options.field_validation says. (decode.c) */
struct err *api_decode_body(struct api_request *r, struct type t, struct value *ret) MUST_CHECK;
/* Go name of the kind's internal type: "core.ConfigMap". */
const char *api_internal_name(struct arena *a, struct type t);
/* Why an object of the given kind and version is not a t, as Go's message in the arena. NULL: it is
 * one, possibly of another version. */
const char *api_type_problem(struct arena *a, struct type t, struct bytes api_version,
			     struct bytes kind);
/* The same for a JSON text, such as a patched object. The tree borrows from the text. */
struct err *api_decode_json(struct api_request *r, struct type t, struct bytes json,
			    struct value *ret) MUST_CHECK;

#define OPTION_DELETE_UNREADABLE "ignoreStoreReadErrorWithClusterBreakingPotential"

#endif
