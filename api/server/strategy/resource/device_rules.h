/* SPDX-License-Identifier: Apache-2.0 */
/* Validation that the kinds of resource.k8s.io share. Like rules.h. */
#ifndef API_SERVER_STRATEGY_RESOURCE_DEVICE_RULES_H
#define API_SERVER_STRATEGY_RESOURCE_DEVICE_RULES_H

#include "api/server/strategy/rules.h"

/* ---- resource_claim.c ---- */

/* Reports a list with too many items and returns false. */
bool check_count(struct field_errors *e, const struct field_path *p, const struct value *list,
		 size_t max);
/* Validates the names of a list's items. */
void check_names_once(struct field_errors *e, const struct field_path *p, const struct value *list);
/* Name of an attribute or capacity: "model" or "gpu.example.com/model". Returns true if it has a
 * domain. */
bool check_qualified_name(struct field_errors *e, const struct field_path *p, struct bytes name);
/* Reference to a request of a claim: "request" or "request/alternative". */
void check_request_name(struct field_errors *e, const struct field_path *p, struct bytes name,
			const struct value *requests);
void check_request_names(struct field_errors *e, const struct field_path *p,
			 const struct value *names, const struct value *requests);
void check_device_configuration(struct field_errors *e, const struct field_path *p,
				const struct value *v);

/* ---- resource_slice.c ---- */

void check_pool_name(struct field_errors *e, const struct field_path *p, const struct value *name);
void check_device_taint(struct field_errors *e, const struct field_path *p, const struct value *v);
/* Validates bindingConditions and bindingFailureConditions of v. */
void check_binding_conditions(struct field_errors *e, const struct field_path *p,
			      const struct value *v);

/* ---- resource_claim_status.c ---- */

struct api_request;
/* Removes the status of devices that this write deallocates. */
void prepare_claim_status(struct api_request *r);
void validate_claim_status(const struct value *object, const struct value *old,
			   struct field_errors *e);

#endif
