/* SPDX-License-Identifier: Apache-2.0 */
/* Functions shared by the files of Service. Pure, except for allocation. */
#ifndef API_SERVER_STRATEGY_CORE_SERVICE_H
#define API_SERVER_STRATEGY_CORE_SERVICE_H

#include "api/server/request.h"
#include "api/server/strategy/rules.h"

#define SERVICE_NONE         "None"
#define SERVICE_DRY_RUN_PORT 32769 /* Placeholder for a node port in the response to a dry run. */

bool service_is(const struct value *spec, const char *type);
bool service_is_headless(const struct value *spec);
bool service_needs_cluster_ip(const struct value *spec);
bool service_needs_node_ports(const struct value *spec);
bool service_needs_health_check_port(const struct value *spec);
/* Returns true if the service has external traffic and thus an externalTrafficPolicy. */
bool service_is_external(const struct value *spec);

/* Copies allocated values from the old spec if the client omitted them, and drops fields that do
 * not apply to the type. old: NULL on creation. (service_prepare.c) */
void service_prepare(struct arena *a, struct value *spec, const struct value *old);

/* Adds the IP families and their policy that the client omitted, and reports contradictions, also
 * to the families of the cluster. Once per round: a second call would take the added families for
 * the client's. old: NULL on creation. (service_families.c) */
void service_complete_families(struct field_errors *e, struct value *spec, const struct value *old);

/* All but the rules of ObjectMeta. */
void check_service(struct field_errors *e, const struct value *object);
void validate_service(const struct value *object, struct field_errors *e); /* service_rules.c */
void validate_service_update(const struct value *object, const struct value *old,
			     struct field_errors *e); /* service_update.c */
void validate_service_status(const struct value *object, const struct value *old,
			     struct field_errors *e); /* service_update.c */
void check_load_balancer_status(struct field_errors *e, const struct value *object, bool with_mode);
/* service_rules.c */
void check_cluster_ips(struct field_errors *e, const struct value *spec);
/* service_rules.c */
void check_load_balancer_class(struct field_errors *e, const struct value *spec);

/* Adds the allocation of IP addresses and node ports of r->object, compared with r->old, to its
 * transaction. (service_alloc.c) */
struct err *service_allocate(struct api_request *r, unsigned attempt,
			     struct field_errors *errors) MUST_CHECK;
struct err *service_release(struct api_request *r) MUST_CHECK;

#endif
