/* SPDX-License-Identifier: Apache-2.0 */
/* Admission plugins, and parts of them, that only act if the cluster's setting says so. */
#ifndef API_SERVER_ADMISSION_OPTIONAL_H
#define API_SERVER_ADMISSION_OPTIONAL_H

#include "api/server/admission.h"
#include "api/server/admission/setup.h"

/* A create or an update of the resource itself. */
static inline bool admission_writes(const struct admission *ad, const char *group,
				    const char *resource)
{
	return admission_is(ad, OPERATION_CREATE, group, resource) ||
	       admission_is(ad, OPERATION_UPDATE, group, resource);
}

/* Where a plugin of Kubernetes returns an error that is no Status, clients get 500 without a reason. */
#define ADMISSION_PLAIN_ERROR(...) status_new(ERR_INTERNAL, 500, "", 0, __VA_ARGS__)

struct err *always_deny_admit(struct admission *ad) MUST_CHECK;
struct err *anti_affinity_validate(struct admission *ad) MUST_CHECK;
struct err *external_ips_validate(struct admission *ad) MUST_CHECK;
struct err *namespace_exists_validate(struct admission *ad) MUST_CHECK;
struct err *pull_images_admit(struct admission *ad) MUST_CHECK;
struct err *image_policy_validate(struct admission *ad) MUST_CHECK;
struct err *toleration_restriction_mutate(struct admission *ad) MUST_CHECK;
struct err *toleration_restriction_validate(struct admission *ad) MUST_CHECK;
struct err *extended_tolerations_mutate(struct admission *ad) MUST_CHECK;
struct err *owner_references_validate(struct admission *ad) MUST_CHECK;

struct err *pod_node_selector_admit(struct admission *ad) MUST_CHECK;
/* Of "a=b,c=d"; NULL has no labels. The result is in the arena. */
struct err *pod_node_selector_parse(struct arena *a, const struct value *text,
				    struct value *ret) MUST_CHECK;

/* NamespaceAutoProvision refuses with an error for which namespace_provision_is_due() holds. */
struct err *namespace_provision_mutate(struct admission *ad) MUST_CHECK;
bool namespace_provision_is_due(const struct err *e);
/* Creates the request's namespace. `done` takes ownership of e; the caller keeps r until then. */
void namespace_provision_begin(struct api_request *r, void (*done)(void *data, struct err *e),
			       void *data);

/* EventRateLimit. `limits` is the checked list of the configuration, and is borrowed. Any thread. */
struct event_limits *event_limits_new(const struct value *limits);
void event_limits_free(struct event_limits *l);
/* Takes a token from each bucket of r->object. TOO_MANY_REQUESTS names those that are empty. */
struct err *event_limits_take(struct event_limits *l, struct api_request *r,
			      uint64_t now_ms) MUST_CHECK;
/* For an admitted write, once: plugins of the table run again in each of its rounds. */
struct err *event_rate_charge(struct api_request *r) MUST_CHECK;

/* limitedResources of ResourceQuota, for a write that increases the object's usage to `usage`. */
struct amounts;
struct err *quota_require_cover(struct admission *ad, const struct value *limited,
				const struct amounts *usage) MUST_CHECK;

/* Adds a list of objects in the arena of `s` to its static ones. binding_kind: NULL for webhooks. */
struct err *static_manifests_add(struct admission_setup *s, const struct value *objects,
				 const char *kind, const char *binding_kind) MUST_CHECK;

/* Checks `defaults` of a PodSecurityConfiguration. */
struct err *pod_security_check_defaults(const struct value *defaults) MUST_CHECK;

/* What an admission webhook gets as credentials, in the arena. Zeroed: none. */
struct webhook_credentials;
void webhook_credentials_find(struct arena *a, bool mutating, const struct value *client_config,
			      struct webhook_credentials *ret);

#endif
