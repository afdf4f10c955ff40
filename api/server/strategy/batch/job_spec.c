/* SPDX-License-Identifier: Apache-2.0 */
/* step: validation of JobSpec, for Jobs and templates of CronJobs. */
#include "api/server/strategy/batch/job_rules.h"
#include "api/server/strategy/core/pod_rules.h"

#define PARALLELISM_MAX 100000 /* Maximum for indexed Jobs. */
/* Maximum with backoffLimitPerIndex and more than 100000 completions. */
#define LIMITED_PER_INDEX 10000

bool job_is_indexed(const struct value *spec)
{
	return value_is(value_get(spec, "completionMode"), "Indexed");
}

static void check_managed_by(struct field_errors *e, const struct field_path *p,
			     const struct value *spec)
{
	struct bytes t = value_get_bytes(spec, "managedBy");
	const struct field_path *at = IN(p, "managedBy");

	if (value_get(spec, "managedBy") == NULL)
		return;
	if (t.len == 0)
		bad_required(e, at, "");
	else
		check_text(e, at, t, FORMAT_DOMAIN_PREFIXED_PATH);
	if (t.len > 63)
		bad_too_long(e, at, 63);
}

static void check_most(struct field_errors *e, const struct field_path *p, const struct value *spec,
		       const char *name, int64_t max, const char *tail)
{
	const struct value *n = value_get(spec, name);

	if (n != NULL && value_integer(n) > max)
		bad_value(e, IN(p, name), n, "must be less than or equal to %lld%s", (long long)max,
			  tail);
}

static void check_indexed(struct field_errors *e, const struct field_path *p,
			  const struct value *spec)
{
	static const char tail[] =
		" when completions are above 100000 and used with backoff limit per index";
	const struct value *completions = value_get(spec, "completions"),
			   *failed = value_get(spec, "maxFailedIndexes");

	if (completions == NULL)
		bad_required(e, IN(p, "completions"), "when completion mode is Indexed");
	check_most(e, p, spec, "parallelism", PARALLELISM_MAX, " when completion mode is Indexed");
	if (completions != NULL && failed != NULL &&
	    value_integer(failed) > value_integer(completions))
		bad_value(e, IN(p, "maxFailedIndexes"), failed,
			  "must be less than or equal to completions");
	check_most(e, p, spec, "maxFailedIndexes", PARALLELISM_MAX, "");
	if (value_integer(completions) <= PARALLELISM_MAX ||
	    value_get(spec, "backoffLimitPerIndex") == NULL)
		return;
	if (failed == NULL)
		bad_required(e, IN(p, "maxFailedIndexes"),
			     "must be specified when completions is above 100000");
	check_most(e, p, spec, "parallelism", LIMITED_PER_INDEX, tail);
	check_most(e, p, spec, "maxFailedIndexes", LIMITED_PER_INDEX, tail);
}

static void check_numbers(struct field_errors *e, const struct field_path *p,
			  const struct value *spec)
{
	static const char *const numbers[] = { "parallelism",
					       "completions",
					       "activeDeadlineSeconds",
					       "backoffLimit",
					       "ttlSecondsAfterFinished",
					       "backoffLimitPerIndex",
					       "maxFailedIndexes" };

	for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
		check_not_negative(e, p, spec, numbers[i]);
	if (value_get(spec, "maxFailedIndexes") != NULL &&
	    value_get(spec, "backoffLimitPerIndex") == NULL)
		bad_required(e, IN(p, "backoffLimitPerIndex"),
			     "when maxFailedIndexes is specified");
}

static void check_mode_rules(struct field_errors *e, const struct field_path *p,
			     const struct value *spec)
{
	static const char *const modes[] = { "NonIndexed", "Indexed", NULL };
	static const char *const indexed_only[] = { "backoffLimitPerIndex", "maxFailedIndexes" };
	const struct value *mode = value_get(spec, "completionMode");

	if (mode != NULL && !text_in(value_bytes(mode), modes)) {
		bad_unsupported(e, IN(p, "completionMode"), mode, modes);
		return;
	}
	if (job_is_indexed(spec)) {
		check_indexed(e, p, spec);
		return;
	}
	for (size_t i = 0; i < ARRAY_SIZE(indexed_only); i++) {
		if (value_get(spec, indexed_only[i]) != NULL)
			bad_value(e, IN(p, indexed_only[i]), value_get(spec, indexed_only[i]),
				  "requires indexed completion mode");
	}
}

static void check_restart_policy(struct field_errors *e, const struct field_path *p,
				 const struct value *spec)
{
	static const char *const policies[] = { "OnFailure", "Never", NULL };
	const struct value *policy = value_path(spec, "template.spec.restartPolicy");
	const struct field_path *at = IN(p, "template.spec.restartPolicy");

	if (value_empty(policy) || value_is(policy, "Always"))
		bad_required(e, at, "valid values: \"OnFailure\", \"Never\"");
	else if (!text_in(value_bytes(policy), policies))
		bad_unsupported(e, at, policy, policies);
	else if (value_get(spec, "podFailurePolicy") != NULL && !value_is(policy, "Never"))
		bad_value(e, at, policy,
			  "only \"Never\" is supported when podFailurePolicy is specified");
}

void check_job_spec(struct field_errors *e, const struct field_path *p, const struct value *spec,
		    const struct value *old_spec)
{
	static const char *const failed[] = { "Failed", NULL };
	static const char *const both[] = { "Failed", "TerminatingOrFailed", NULL };
	const struct value *replacement = value_get(spec, "podReplacementPolicy"),
			   *success = value_get(spec, "successPolicy");
	bool failure_policy = value_get(spec, "podFailurePolicy") != NULL;

	check_numbers(e, p, spec);
	check_managed_by(e, p, spec);
	check_mode_rules(e, p, spec);
	if (failure_policy)
		check_pod_failure_policy(e, IN(p, "podFailurePolicy"), spec);
	if (success != NULL) {
		if (job_is_indexed(spec))
			check_success_policy(e, IN(p, "successPolicy"), spec);
		else
			bad_object(e, IN(p, "successPolicy"), K8S_BATCH_V1_SUCCESS_POLICY, true,
				   success, "requires indexed completion mode");
	}
	if (replacement != NULL &&
	    !text_in(value_bytes(replacement), failure_policy ? failed : both))
		bad_unsupported(e, IN(p, "podReplacementPolicy"), replacement,
				failure_policy ? failed : both);
	check_pod_template(e, IN(p, "template"), value_get(spec, "template"),
			   value_get(old_spec, "template"));
	check_restart_policy(e, p, spec);
}
