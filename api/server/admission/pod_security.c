/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: PodSecurity. Labels of the namespace select the Pod Security Standards that are enforced
 * for its pods, and those that only cause warnings or audit annotations, also for objects with a pod template. Validates
 * these labels, and warns of existing pods that violate a stricter level.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission/optional.h"
#include "api/server/admission_settings.h"
#include "api/server/admission/pod_security_checks.h"
#include "api/server/audit/record.h"
#include "api/server/strategy/rules.h"
#include "base/cause/cause.h"
#include "base/limits.h"

#define PREFIX            "pod-security.kubernetes.io/"
#define EXISTING_PODS_MAX 3000

struct policy {
	enum pod_security_level level;
	int minor;        /* -1 = latest */
	const char *text; /* "baseline:latest" */
};

/* ---- labels ---- */

static const char *const levels[] = { "privileged", "baseline", "restricted", NULL };

/* Parses "latest" or "v1.<n>", n without leading zeros. */
static bool read_version(struct bytes t, int *ret_minor)
{
	int n = 0;

	*ret_minor = -1;
	if (bytes_eq_str(t, "latest"))
		return true;
	if (!bytes_has_prefix(t, BYTES_STR("v1.")) || t.len < 4 || t.len > 7 ||
	    (t.data[3] == '0' && t.len > 4))
		return false;
	for (size_t i = 3; i < t.len; i++) {
		if (t.data[i] < '0' || t.data[i] > '9')
			return false;
		n = n * 10 + (t.data[i] - '0');
	}
	*ret_minor = n;
	return true;
}

struct err *pod_security_check_defaults(const struct value *defaults)
{
	for (EACH(i, defaults)) {
		const struct member *m = value_member_at(defaults, i);
		const struct bytes text = value_bytes(&m->value);
		const bool is_version = memchr(m->key, '-', m->key_len) != NULL;
		int minor;

		if (text.len > 0 &&
		    !(is_version ? read_version(text, &minor) : text_in(text, levels)))
			return err_new(ERR_BAD_REQUEST, "defaults.%.*s: must be %s",
				       (int)m->key_len, m->key,
				       is_version ? "latest or v1.x"
						  : "one of privileged, baseline, restricted");
	}
	return NULL;
}

/* For namespaces without labels. The cluster's configuration, replaces the master's. [fields: unchecked] */
static struct policy default_policy(struct arena *a, const char *mode)
{
	scoped_setup *setup = admission_setup_get();
	const struct value *configuration = admission_configuration(setup, "PodSecurity");
	struct policy policy = { .level = POD_SECURITY_PRIVILEGED, .minor = -1 };
	const struct admission_settings *s = admission_settings;
	const char *level = strcmp(mode, "enforce") == 0 ? s->enforce
			    : strcmp(mode, "audit") == 0 ? s->audit
							 : s->warn;

	if (configuration != NULL) {
		const struct value *defaults = value_get(configuration, "defaults");

		level = value_get_cstr(a, defaults, mode);
		read_version(value_get_bytes(defaults, arena_printf(a, "%s-version", mode)),
			     &policy.minor);
	}
	for (size_t i = 0; level != NULL && levels[i] != NULL; i++) {
		if (strcmp(level, levels[i]) == 0)
			policy.level = (enum pod_security_level)i;
	}
	return policy;
}

/* `list` is a member of the exemptions. [fields: unchecked] */
static bool is_exempt(const char *list, const char *name)
{
	const struct admission_settings *s = admission_settings;
	scoped_setup *setup = admission_setup_get();
	const struct value *configuration = admission_configuration(setup, "PodSecurity");

	if (configuration != NULL)
		return value_list_has(value_get(value_get(configuration, "exemptions"), list),
				      BYTES_STR(name));
	for (size_t i = 0; i < s->exempt_count; i++) {
		if (strcmp(list, "namespaces") == 0 && strcmp(s->exempt[i], name) == 0)
			return true;
	}
	return false;
}

static bool has_exempt_class(struct arena *a, const struct value *pod)
{
	const struct value *name = value_path(pod, "spec.runtimeClassName");

	return name != NULL && is_exempt("runtimeClasses", value_cstr(a, name));
}

/* NULL: there is none. */
static const char *find_exemption(struct api_request *r, const struct value *pod)
{
	if (is_exempt("namespaces", r->at.ns))
		return "namespace";
	if (is_exempt("usernames", r->user.name))
		return "user";
	return has_exempt_class(r->a, pod) ? "runtimeClass" : NULL;
}

static void read_policy(struct arena *a, const struct value *labels, const char *mode,
			struct policy *ret, struct field_errors *e)
{
	const char *key = arena_printf(a, PREFIX "%s", mode),
		   *version_key = arena_printf(a, PREFIX "%s-version", mode);
	const struct value *level = value_get(labels, key),
			   *version = value_get(labels, version_key);

	*ret = default_policy(a, mode);
	for (size_t i = 0; level != NULL && levels[i] != NULL; i++) {
		if (value_is(level, levels[i]))
			ret->level = (enum pod_security_level)i;
	}
	if (level != NULL && !text_in(value_bytes(level), levels)) {
		if (e != NULL)
			bad_value(e, KEY(ROOT("metadata.labels"), BYTES_STR(key)), level,
				  "must be one of privileged, baseline, restricted");
		/* As in Kubernetes, an invalid level is treated as restricted for enforcement. */
		ret->level = strcmp(mode, "enforce") == 0 ? POD_SECURITY_RESTRICTED
							  : POD_SECURITY_PRIVILEGED;
	}
	if (version != NULL && !read_version(value_bytes(version), &ret->minor) && e != NULL)
		bad_value(e, KEY(ROOT("metadata.labels"), BYTES_STR(version_key)), version,
			  "must be \"latest\" or \"v1.x\"");
}

enum { ENFORCE, AUDIT, WARN, MODES };
static const char *const modes[MODES] = { "enforce", "audit", "warn" };

static void read_policies(struct arena *a, const struct value *labels, struct policy ret[MODES],
			  struct field_errors *e)
{
	for (size_t i = 0; i < MODES; i++)
		read_policy(a, labels, modes[i], &ret[i], e);
	/* So a Deployment whose pods will be refused causes a warning. */
	if (value_get(labels, PREFIX "warn") == NULL &&
	    text_in(value_get_bytes(labels, PREFIX "enforce"), levels) &&
	    ret[ENFORCE].level > ret[WARN].level) {
		ret[WARN].level = ret[ENFORCE].level;
		if (value_get(labels, PREFIX "warn-version") == NULL)
			ret[WARN].minor = ret[ENFORCE].minor;
	}
	for (size_t i = 0; i < MODES; i++)
		ret[i].text = arena_printf(
			a, "%s:%s", levels[ret[i].level],
			ret[i].minor < 0 ? "latest" : arena_printf(a, "v1.%d", ret[i].minor));
}

/* ---- namespaces ---- */

/* The pods of a namespace that violate a policy, grouped by their reasons. */
struct existing_pods {
	bool is_cut; /* Further pods were not checked. */
	struct arena *arena;
	const struct policy *policy;
	struct {
		const char *reasons, *pod;
		size_t count;
	} groups[32];
	size_t group_count, pods;
};

static bool visit_pod(void *data, const char *key, int64_t revision, struct value *pod)
{
	struct existing_pods *existing = data;
	struct pod_security_findings found = { .arena = existing->arena };
	const char *name = metadata_name(existing->arena, pod);

	/* Large pods must not prevent a stricter level, as an error of admission_each would. */
	existing->is_cut = existing->pods == EXISTING_PODS_MAX ||
			   existing->arena->used > (size_t)LIMIT_ADMISSION_BYTES / 2;
	if (existing->is_cut)
		return false;
	if (has_exempt_class(existing->arena, pod))
		return true;
	existing->pods++;
	pod_security_check(existing->policy->level, existing->policy->minor,
			   value_get(pod, "metadata"), value_get(pod, "spec"), &found);
	if (found.reasons[0] == '\0')
		return true;
	for (size_t i = 0; i < existing->group_count; i++) {
		if (strcmp(existing->groups[i].reasons, found.reasons) == 0) {
			existing->groups[i].count++;
			return true;
		}
	}
	if (existing->group_count < ARRAY_SIZE(existing->groups)) {
		existing->groups[existing->group_count].reasons = found.reasons;
		existing->groups[existing->group_count].pod = name;
		existing->groups[existing->group_count++].count = 1;
	}
	return true;
}

/* Pods are visited in the order of their names, which the warnings keep within each group. */
static struct err *warn_about_pods(struct admission *ad, const struct policy *policy)
{
	struct api_request *r = ad->r;
	struct existing_pods existing = { .arena = r->a, .policy = policy };

	TRY(admission_each(ad, arena_printf(r->a, KEYS_PODS "%s/", r->at.name), visit_pod,
			   &existing));
	if (existing.is_cut)
		request_warn(r,
			     "new PodSecurity enforce level only checked against the first %d "
			     "existing pods",
			     (int)existing.pods);
	if (existing.group_count > 0)
		request_warn(r,
			     "existing pods in namespace \"%s\" violate the new PodSecurity "
			     "enforce level \"%s\"",
			     r->at.name, policy->text);
	for (size_t i = 0; i < existing.group_count; i++) {
		size_t others = existing.groups[i].count - 1;

		if (others == 0)
			request_warn(r, "%s: %s", existing.groups[i].pod,
				     existing.groups[i].reasons);
		else if (others == 1)
			request_warn(r, "%s (and 1 other pod): %s", existing.groups[i].pod,
				     existing.groups[i].reasons);
		else
			request_warn(r, "%s (and %zu other pods): %s", existing.groups[i].pod,
				     others, existing.groups[i].reasons);
	}
	return NULL;
}

static void warn_of_exemption(struct api_request *r, const char *name, const struct value *labels,
			      const struct policy policies[MODES])
{
	const char *ignored = "";
	bool differs = false;

	for (size_t i = 0; i < MODES; i++) {
		const struct policy *p = &policies[i], usual = default_policy(r->a, modes[i]);

		differs = differs || p->level != usual.level || p->minor != usual.minor;
		if (p->level != POD_SECURITY_PRIVILEGED &&
		    (value_get(labels, arena_printf(r->a, PREFIX "%s", modes[i])) != NULL ||
		     value_get(labels, arena_printf(r->a, PREFIX "%s-version", modes[i])) != NULL))
			ignored = arena_printf(r->a, "%s%s%s=%s", ignored,
					       ignored[0] != '\0' ? ", " : "", modes[i], p->text);
	}
	if (differs && ignored[0] != '\0')
		request_warn(r,
			     "namespace \"%s\" is exempt from Pod Security, and the policy (%s) "
			     "will be ignored",
			     name, ignored);
}

static struct err *check_namespace(struct admission *ad)
{
	struct api_request *r = ad->r;
	const struct value *labels = metadata_labels(&r->object);
	const char *name = metadata_name(r->a, &r->object);
	struct field_errors errors = { .arena = r->a }, old_errors = { .arena = r->a };
	struct policy policies[MODES], old_policies[MODES];
	bool stricter;

	read_policies(r->a, labels, policies, &errors);
	read_policies(r->a, metadata_labels(&r->old), old_policies, &old_errors);
	/* Existing invalid labels are accepted, but no further ones. */
	if (errors.count > 0 &&
	    (old_errors.count == 0 ||
	     strcmp(field_errors_text(&errors), field_errors_text(&old_errors)) != 0))
		return status_invalid("", "Namespace", name, &errors);
	stricter = policies[ENFORCE].level != POD_SECURITY_PRIVILEGED &&
		   (policies[ENFORCE].level > old_policies[ENFORCE].level ||
		    policies[ENFORCE].minor != old_policies[ENFORCE].minor);
	if (is_exempt("namespaces", name) && (stricter || ad->operation == OPERATION_CREATE))
		warn_of_exemption(r, name, labels, policies);
	else if (stricter && ad->operation == OPERATION_UPDATE)
		return warn_about_pods(ad, &policies[ENFORCE]);
	return NULL;
}

/* ---- pods and objects with a pod template ---- */

static const struct {
	const char *group, *resource;
	const char *template_path; /* Path of the pod template; "": the object itself. */
} pod_holders[] = {
	{ "", "pods", "" },
	{ "", "replicationcontrollers", "spec.template" },
	{ "", "podtemplates", "template" },
	{ "apps", "replicasets", "spec.template" },
	{ "apps", "deployments", "spec.template" },
	{ "apps", "statefulsets", "spec.template" },
	{ "apps", "daemonsets", "spec.template" },
	{ "batch", "jobs", "spec.template" },
	{ "batch", "cronjobs", "spec.jobTemplate.spec.template" },
};

static bool same_images(const struct value *pod, const struct value *old)
{
	static const char *const lists[] = { "containers", "initContainers",
					     "ephemeralContainers" };

	for (size_t list = 0; list < ARRAY_SIZE(lists); list++) {
		const struct value *x = value_get(value_get(pod, "spec"), lists[list]),
				   *y = value_get(value_get(old, "spec"), lists[list]);

		if (value_count(x) != value_count(y))
			return false;
		for (EACH(i, x)) {
			if (!bytes_eq(value_get_bytes(value_at(x, i), "image"),
				      value_get_bytes(value_at(y, i), "image")))
				return false;
		}
	}
	return true;
}

static bool is_relevant(const struct admission *ad, bool is_pod)
{
	const char *sub = ad->r->at.subresource;

	if (ad->operation != OPERATION_CREATE && ad->operation != OPERATION_UPDATE)
		return false;
	if (sub[0] != '\0' && !(is_pod && strcmp(sub, "ephemeralcontainers") == 0))
		return false;
	return !is_pod || ad->operation == OPERATION_CREATE ||
	       !same_images(&ad->r->object, &ad->r->old);
}

/* NULL: there is none. */
static const char *find_violations(struct arena *a, const struct policy *p,
				   const struct value *holder)
{
	struct pod_security_findings found = { .arena = a };

	pod_security_check(p->level, p->minor, value_get(holder, "metadata"),
			   value_get(holder, "spec"), &found);
	return found.details[0] == '\0'
		       ? NULL
		       : arena_printf(a, "PodSecurity \"%s\": %s", p->text, found.details);
}

static struct err *check_pods(struct admission *ad, const struct value *holder, bool is_pod)
{
	struct api_request *r = ad->r;
	struct field_errors errors = { .arena = r->a };
	struct policy policies[MODES];
	const char *exemption = find_exemption(r, holder), *found;
	struct value ns;

	if (exemption != NULL) {
		audit_annotate(r, PREFIX "exempt", exemption);
		return NULL;
	}
	TRY(admission_lookup(ad, &ns, KEYS_NAMESPACES "%s", r->at.ns));
	if (ns.type == VALUE_NULL)
		return NULL;
	read_policies(r->a, metadata_labels(&ns), policies, &errors);
	if (errors.count > 0)
		audit_annotate(r, PREFIX "error",
			       arena_printf(r->a, "Failed to parse policy: %s",
					    field_errors_text(&errors)));
	if (is_pod)
		audit_annotate(r, PREFIX "enforce-policy", policies[ENFORCE].text);
	found = audit_request_level(r) == AUDIT_NONE
			? NULL
			: find_violations(r->a, &policies[AUDIT], holder);
	if (found != NULL)
		audit_annotate(r, PREFIX "audit-violations",
			       arena_printf(r->a, "would violate %s", found));
	found = is_pod ? find_violations(r->a, &policies[ENFORCE], holder) : NULL;
	if (found != NULL)
		return err_because(CAUSE(PodSecurityViolated),
				   admission_forbid(ad, "violates %s", found));
	if (is_pod && strcmp(policies[WARN].text, policies[ENFORCE].text) == 0)
		return NULL;
	found = find_violations(r->a, &policies[WARN], holder);
	if (found != NULL)
		request_warn(r, "would violate %s", found);
	return NULL;
}

struct err *pod_security_validate(struct admission *ad)
{
	struct api_request *r = ad->r;

	if (admission_is(ad, OPERATION_CREATE, "", "namespaces") ||
	    admission_is(ad, OPERATION_UPDATE, "", "namespaces"))
		return check_namespace(ad);
	for (size_t i = 0; i < ARRAY_SIZE(pod_holders); i++) {
		bool is_pod = pod_holders[i].template_path[0] == '\0';

		if (strcmp(pod_holders[i].group, r->at.group) != 0 ||
		    strcmp(pod_holders[i].resource, r->at.resource) != 0 ||
		    !is_relevant(ad, is_pod))
			continue;
		return check_pods(ad,
				  is_pod ? &r->object
					 : value_path(&r->object, pod_holders[i].template_path),
				  is_pod);
	}
	return NULL;
}
