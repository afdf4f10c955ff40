/* SPDX-License-Identifier: Apache-2.0 */
/* Custom resources share one strategy, which uses the definition of the request. */
#ifndef API_SERVER_STRATEGY_APIEXTENSIONS_CUSTOM_RESOURCE_H
#define API_SERVER_STRATEGY_APIEXTENSIONS_CUSTOM_RESOURCE_H

#include "api/machinery/custom/structural.h"
#include "api/machinery/field_path.h"
#include "api/server/request.h"

/* Validates r->object and, if r->old is set, the change. */
void custom_resource_validate(struct api_request *r, struct field_errors *errors);
/* Adds the error that CEL rules were not checked because of the other errors. */
void custom_resource_skip_rules(struct field_errors *e);
/* Checks that apiVersion and kind of r->object match the request. Must run before the object is
 * converted to that version. */
void custom_resource_check_kind(struct api_request *r, struct field_errors *errors);
/* Checks kind and metadata of embedded objects (x-kubernetes-embedded-resource) within the value,
 * not of the value itself. */
void custom_resource_check_embedded(struct field_errors *e, const struct structural *s,
				    const struct field_path *p, const struct value *v);

#endif
