/* SPDX-License-Identifier: Apache-2.0 */
/* Audit policies (audit.k8s.io/v1): what the audit log records of a request. */
#ifndef API_SERVER_AUDIT_POLICY_H
#define API_SERVER_AUDIT_POLICY_H

#include "api/server/request.h"

enum audit_level { AUDIT_NONE, AUDIT_METADATA, AUDIT_REQUEST, AUDIT_REQUEST_RESPONSE };
const char *audit_level_name(enum audit_level level);

enum audit_stage {
	AUDIT_RECEIVED = 1, /* The request is authenticated. */
	AUDIT_STARTED = 2,  /* A watch or stream has sent its response header. */
	AUDIT_COMPLETE = 4,
	AUDIT_PANIC = 8, /* Does not occur here; policies may name it. */
};
const char *audit_stage_name(enum audit_stage stage);

struct audit_choice {
	enum audit_level level;
	unsigned omitted; /* Stages. */
	bool omit_managed_fields;
};

/* Checks a policy, as a tree. BAD_REQUEST: names the field. */
struct err *audit_policy_check(const struct value *policy) MUST_CHECK;
/* Of a valid policy: a list of strings about names that no request has, such as the group "core". */
struct value audit_policy_warnings(struct arena *a, const struct value *policy);
/* The first rule that matches decides; without one, nothing is recorded. */
struct audit_choice audit_policy_choose(const struct value *policy, const struct user *u,
					const struct attributes *at);

#endif
