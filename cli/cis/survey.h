/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `tripod check --security`: the controls of the CIS Kubernetes Benchmark (controls.tbl). A control is met
 * if its function finds no fault. If that returns an error, the result is unknown.
 */
#ifndef CLI_CIS_SURVEY_H
#define CLI_CIS_SURVEY_H

#include "cli/check/check.h"
#include "daemon/client/request.h"

/* Prints the results. *ret_status is 1 if a control is unmet or unknown. */
struct err *survey_run(struct check *machine, bool json, int *ret_status) MUST_CHECK;

enum survey_result { SURVEY_MET, SURVEY_UNMET, SURVEY_REVIEW, SURVEY_INAPPLICABLE, SURVEY_UNKNOWN };

struct survey {
	const struct check *machine;
	struct arena *a;
	struct value answers; /* Of the API, by path. */
	struct err *outage;   /* The master has not answered, and is not asked again. */
	/* Of the current control. */
	const char *subject;
	int64_t number;
	const char *evidence, *inapplicable; /* NULL: none. */
	struct value faults;
};

/* What was found is the evidence if it is `good`, and otherwise a fault. */
void survey_judge(struct survey *s, bool good, const char *fmt, ...) PRINTF_LIKE(3, 4);
#define survey_note(s, ...)  survey_judge(s, true, __VA_ARGS__)
#define survey_fault(s, ...) survey_judge(s, false, __VA_ARGS__)

/* At this master's local socket, a POST if there is a body. */
struct err *survey_request(struct survey *s, const char *path, const struct value *body,
			   struct arena *a, struct value *ret) MUST_CHECK;
/* A dotted field of the answer, which is kept. *ret NULL: absent. */
struct err *survey_get(struct survey *s, const char *path, const char *field,
		       const struct value **ret) MUST_CHECK;
/* The document of a setting; NULL: not set. One that this master cannot use is an error. */
struct err *survey_setting(struct survey *s, const char *name, const struct value **ret) MUST_CHECK;
/* A configuration key from the settings, or else from the master's file; NULL: neither has it. */
struct err *survey_key(struct survey *s, const char *name, const struct value **ret) MUST_CHECK;
/* Does the admission plugin run on this master? *ret_configuration is null if it has none. */
struct err *survey_plugin(struct survey *s, const char *name, bool *ret_on,
			  struct value *ret_configuration) MUST_CHECK;
/* "namespace/name" or "name". */
const char *survey_name(struct arena *a, const struct value *object);

/* controls.tbl says what subject and number mean to each. */
typedef struct err *examine_fn(struct survey *s);
/* files.c */
examine_fn examine_mode, examine_owner, examine_present, examine_data_owner, examine_own_ca,
	examine_renewal, examine_root_ca;
/* ports.c */
examine_fn examine_trusted, examine_mutual, examine_ciphers, examine_anonymous, examine_node_access,
	examine_closed, examine_profiling;
/* settings.c */
examine_fn examine_plugin, examine_static_tokens, examine_login, examine_extension,
	examine_encryption, examine_audit_file, examine_audit_policy, examine_ended_pods,
	examine_node_name, examine_pids, examine_seccomp, examine_network;
/* access.c */
examine_fn examine_authorizer, examine_grants, examine_wildcards, examine_default_accounts;
/* Does the pod fail the check of Pod Security that the subject names? (pod_security_adapter.c) */
bool survey_violates_standard(const struct survey *s, struct arena *a, const struct value *pod);
/* workloads.c */
examine_fn examine_level, examine_standard, examine_mounted_tokens, examine_secret_variables,
	examine_isolation, examine_namespaces, examine_default_namespace;

#endif
