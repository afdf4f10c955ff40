/* SPDX-License-Identifier: Apache-2.0 */
/* LimitRanger, PodSecurity, ResourceQuota. */
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"
#include "tests/unit/api_server/strategy/strategy_world.h"

static void begin(struct admission *ad, struct api_request *r, struct arena *a, const char *gvk,
		  const char *old, const char *object)
{
	const struct strategy_case c = { gvk, old, object, "", NULL };

	strategy_begin(r, &c, a);
	commit_init(&r->commit);
	*ad = (struct admission){ .r = r,
				  .operation = old == NULL ? OPERATION_CREATE : OPERATION_UPDATE };
}

/* Returns the message after "forbidden: " or "is invalid: ", or "" if the object is admitted. */
static const char *refusal(struct arena *a, struct err *e)
{
	const char *text = "", *at;

	if (e == NULL)
		return text;
	text = arena_strdup(a, e->message);
	err_free(e);
	at = strstr(text, " is forbidden: ");
	if (at != NULL)
		return at + strlen(" is forbidden: ");
	at = strstr(text, " is invalid: ");
	return at != NULL ? at + strlen(" is invalid: ") : text;
}

static const char *json(struct arena *a, const struct value *v)
{
	scoped_buf out = { 0 };

	if (v == NULL)
		return "";
	json_write(&out, v);
	return arena_strndup(a, (const char *)out.data, out.len);
}

/* ---- LimitRanger ---- */

TEST(strategy_admission, limit_ranges_set_default_requests_and_limits)
{
	static const struct {
		const char *resources, *want, *note;
	} cases[] = {
		{ "{}",
		  "{\"limits\":{\"cpu\":\"200m\",\"memory\":\"64Mi\"},\"requests\":{\"cpu\":"
		  "\"50m\",\"memory\":\"64Mi\"}}",
		  "LimitRanger plugin set: cpu, memory request for container c; cpu, memory limit "
		  "for container c" },
		{ "{limits: {cpu: 1}}",
		  "{\"limits\":{\"cpu\":\"1\",\"memory\":\"64Mi\"},\"requests\":{\"cpu\":\"1\","
		  "\"memory\":\"64Mi\"}}",
		  "LimitRanger plugin set: memory request for container c; memory limit for "
		  "container c" },
		{ "{requests: {memory: 10Mi}}",
		  "{\"requests\":{\"memory\":\"10Mi\",\"cpu\":\"50m\"},\"limits\":{\"cpu\":"
		  "\"200m\",\"memory\":\"64Mi\"}}",
		  "LimitRanger plugin set: cpu request for container c; cpu, memory limit for "
		  "container c" },
	};

	world_put("limitranges/d/lr", "v1 LimitRange",
		  "{metadata: {name: lr}, spec: {limits: [{type: Container, default: {cpu: 200m, "
		  "memory: 64Mi}, defaultRequest: {cpu: 50m, memory: 64Mi}}]}}");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct admission ad;
		struct api_request r;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		begin(&ad, &r, &a, "v1 Pod", NULL,
		      arena_printf(&a, "{spec: {containers: [{name: c, image: i, resources: %s}]}}",
				   cases[i].resources));
		CHECK_OK(limit_ranger_mutate(&ad));
		CHECK_STR(json(&a, value_get(value_at(value_path(&r.object, "spec.containers"), 0),
					     "resources")),
			  cases[i].want);
		CHECK_STR(value_cstr(&a, value_get(value_path(&r.object, "metadata.annotations"),
						   "kubernetes.io/limit-ranger")),
			  cases[i].note);
	}
}

TEST(strategy_admission, limit_ranges_enforce_minimum_and_maximum)
{
	static const struct {
		const char *gvk, *object, *want;
	} cases[] = {
		{ "v1 Pod",
		  "{spec: {containers: [{name: c, image: i, resources: {requests: {cpu: 1}, "
		  "limits: {cpu: 1}}}]}}",
		  "" },
		{ "v1 Pod",
		  "{spec: {containers: [{name: c, image: i, resources: {requests: {cpu: 50m}, "
		  "limits: {cpu: 3}}}]}}",
		  "[minimum cpu usage per Container is 100m, but request is 50m, maximum cpu usage "
		  "per Container is 2, but limit is 3, cpu max limit to "
		  "request ratio per Container is 4, but provided ratio is 60.000000]" },
		{ "v1 Pod", "{spec: {containers: [{name: c, image: i}]}}",
		  "[minimum cpu usage per Container is 100m.  No request is specified, maximum cpu "
		  "usage per Container is 2.  No limit is specified, cpu "
		  "max limit to request ratio per Container is 4, but no request is specified or "
		  "request is 0, maximum cpu usage per Pod is 3.  No limit is specified]" },
		{ "v1 Pod",
		  "{spec: {containers: [{name: c, image: i, resources: {limits: {cpu: 2}}}, {name: "
		  "e, image: i, resources: {limits: {cpu: 2}}}]}}",
		  "maximum cpu usage per Pod is 3, but limit is 4" },
		{ "v1 PersistentVolumeClaim", "{spec: {resources: {requests: {storage: 1Gi}}}}",
		  "minimum storage usage per PersistentVolumeClaim is 2Gi, but request is 1Gi" },
		{ "v1 PersistentVolumeClaim", "{spec: {resources: {requests: {storage: 9Gi}}}}",
		  "maximum storage usage per PersistentVolumeClaim is 8Gi, but request is 9Gi" },
		{ "v1 ConfigMap", "{}", "" },
	};

	world_put(
		"limitranges/d/lr", "v1 LimitRange",
		"{metadata: {name: lr}, spec: {limits: [{type: Container, min: {cpu: 100m}, max: "
		"{cpu: 2}, maxLimitRequestRatio: {cpu: 4}}, {type: Pod, max: {cpu: "
		"3}}, {type: PersistentVolumeClaim, min: {storage: 2Gi}, max: {storage: 8Gi}}]}}");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct admission ad;
		struct api_request r;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		begin(&ad, &r, &a, cases[i].gvk, NULL, cases[i].object);
		CHECK_STR(refusal(&a, limit_ranger_validate(&ad)), cases[i].want);
	}
}

/* ---- PodSecurity ---- */

TEST(strategy_admission, pod_security_rejects_violations_of_the_standard)
{
	static const struct {
		const char *level, *context, *rest, *want;
	} cases[] = {
		{ "baseline", "{}", "", "" },
		{ "privileged", "{privileged: true}", "", "" },
		{ "baseline", "{privileged: true}", "",
		  "privileged (container \"c\" must not set securityContext.privileged=true)" },
		{ "baseline", "{capabilities: {add: [SYS_ADMIN, CHOWN]}}", "",
		  "non-default capabilities (container \"c\" must not include \"SYS_ADMIN\" in "
		  "securityContext.capabilities.add)" },
		{ "baseline", "{}", "hostNetwork: true, hostPID: true, ",
		  "host namespaces (hostNetwork=true, hostPID=true)" },
		{ "baseline", "{}", "volumes: [{name: h, hostPath: {path: /}}], ",
		  "hostPath volumes (volume \"h\")" },
		{ "baseline", "{seLinuxOptions: {type: odd_t}, seccompProfile: {type: Unconfined}}",
		  "",
		  "seLinuxOptions (container \"c\" set forbidden securityContext.seLinuxOptions: "
		  "type \"odd_t\"), seccompProfile (container \"c\" must not set "
		  "securityContext.seccompProfile.type to \"Unconfined\")" },
		{ "restricted", "{}", "",
		  "allowPrivilegeEscalation != false (container \"c\" must set "
		  "securityContext.allowPrivilegeEscalation=false), unrestricted capabilities "
		  "(container \"c\" must set securityContext.capabilities.drop=[\"ALL\"]), "
		  "runAsNonRoot != true (pod or container \"c\" must set "
		  "securityContext.runAsNonRoot=true), seccompProfile (pod or container \"c\" must "
		  "set securityContext.seccompProfile.type to "
		  "\"RuntimeDefault\" or \"Localhost\")" },
		{ "restricted",
		  "{allowPrivilegeEscalation: false, runAsNonRoot: true, capabilities: {drop: "
		  "[ALL]}, seccompProfile: {type: RuntimeDefault}}",
		  "", "" },
		{ "restricted",
		  "{allowPrivilegeEscalation: false, runAsNonRoot: true, runAsUser: 0, "
		  "capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}",
		  "volumes: [{name: h, nfs: {server: s, path: /}}], ",
		  "restricted volume types (volume \"h\" uses restricted volume type \"nfs\"), "
		  "runAsUser=0 (container \"c\" must not set runAsUser=0)" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct admission ad;
		struct api_request r;
		const char *want, *pod, *deployment;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		world_clear();
		world_put("namespaces/d", "v1 Namespace",
			  arena_printf(&a,
				       "{metadata: {labels: {pod-security.kubernetes.io/enforce: "
				       "%s, pod-security.kubernetes.io/warn: %s}}}",
				       cases[i].level, cases[i].level));
		pod = arena_printf(
			&a, "{spec: {%scontainers: [{name: c, image: i, securityContext: %s}]}}",
			cases[i].rest, cases[i].context);
		begin(&ad, &r, &a, "v1 Pod", NULL, pod);
		want = cases[i].want[0] == '\0'
			       ? ""
			       : arena_printf(&a, "violates PodSecurity \"%s:latest\": %s",
					      cases[i].level, cases[i].want);
		CHECK_STR(refusal(&a, pod_security_validate(&ad)), want);
		/* Objects with a pod template only cause warnings. */
		deployment = arena_printf(&a, "{spec: {template: %s}}", pod);
		begin(&ad, &r, &a, "apps/v1 Deployment", NULL, deployment);
		CHECK_STR(refusal(&a, pod_security_validate(&ad)), "");
		want = cases[i].want[0] == '\0'
			       ? ""
			       : arena_printf(&a, "would violate PodSecurity \"%s:latest\": %s",
					      cases[i].level, cases[i].want);
		CHECK_STR(world_warnings(&a, &r), want);
	}
}

TEST(strategy_admission, pod_security_labels_are_validated)
{
	static const struct {
		const char *old, *object, *want, *warnings;
	} cases[] = {
		{ "{}", "{metadata: {labels: {pod-security.kubernetes.io/enforce: severe}}}",
		  "metadata.labels[pod-security.kubernetes.io/enforce]: Invalid value: \"severe\": "
		  "must be one of privileged, baseline, restricted",
		  "" },
		{ "{}", "{metadata: {labels: {pod-security.kubernetes.io/audit-version: v9}}}",
		  "metadata.labels[pod-security.kubernetes.io/audit-version]: Invalid value: "
		  "\"v9\": must be \"latest\" or \"v1.x\"",
		  "" },
		{ "{}",
		  "{metadata: {labels: {pod-security.kubernetes.io/enforce: baseline, "
		  "pod-security.kubernetes.io/enforce-version: v1.30}}}",
		  "",
		  "existing pods in namespace \"a\" violate the new PodSecurity enforce level "
		  "\"baseline:v1.30\" | p (and 1 other pod): host namespaces" },
		{ "{metadata: {labels: {pod-security.kubernetes.io/enforce: baseline}}}", "{}", "",
		  "" },
	};

	world_put("pods/a/p", "v1 Pod", "{metadata: {name: p}, spec: {hostPID: true}}");
	world_put("pods/a/q", "v1 Pod", "{metadata: {name: q}, spec: {hostIPC: true}}");
	world_put("pods/a/r", "v1 Pod", "{metadata: {name: r}, spec: {}}");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct admission ad;
		struct api_request r;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		begin(&ad, &r, &a, "v1 Namespace", cases[i].old, cases[i].object);
		CHECK_STR(refusal(&a, pod_security_validate(&ad)), cases[i].want);
		CHECK_STR(world_warnings(&a, &r), cases[i].warnings);
	}
}

/* ---- ResourceQuota ---- */

#define QUOTA "v1 ResourceQuota"

TEST(strategy_admission, quotas_count_usage_and_reject_excess)
{
	static const struct {
		const char *gvk, *object, *want, *commit;
	} cases[] = {
		{ "v1 Pod", "{spec: {containers: [{name: c, image: i}]}}",
		  "failed quota: q: must specify limits.memory for: c; requests.cpu for: c", "" },
		{ "v1 Pod",
		  "{spec: {containers: [{name: c, image: i, resources: {requests: {cpu: 200m}, "
		  "limits: {memory: 50Mi}}}]}}",
		  "", "mod resourcequotas/d/q 1 | put resourcequotas/d/q" },
		{ "v1 Pod",
		  "{spec: {containers: [{name: c, image: i, resources: {requests: {cpu: 300m}, "
		  "limits: {memory: 60Mi}}}]}}",
		  "exceeded quota: q, requested: limits.memory=60Mi,requests.cpu=300m, used: "
		  "limits.memory=50Mi,requests.cpu=300m, limited: "
		  "limits.memory=100Mi,requests.cpu=500m",
		  "" },
		{ "v1 ConfigMap", "{}",
		  "exceeded quota: q, requested: configmaps=1, used: configmaps=1, limited: "
		  "configmaps=1",
		  "" },
		{ "v1 Secret", "{}", "", "" },
		{ "apps/v1 Deployment", "{}",
		  "exceeded quota: q, requested: count/deployments.apps=1, used: "
		  "count/deployments.apps=0, limited: "
		  "count/deployments.apps=0",
		  "" },
	};

	world_put("resourcequotas/d/q", QUOTA,
		  "{metadata: {name: q}, spec: {hard: {pods: 2, requests.cpu: 500m, limits.memory: "
		  "100Mi, configmaps: 1, count/deployments.apps: 0}}, status: {hard: "
		  "{pods: 2, requests.cpu: 500m, limits.memory: 100Mi, configmaps: 1, "
		  "count/deployments.apps: 0}, used: {pods: 1, requests.cpu: 300m, "
		  "limits.memory: 50Mi, configmaps: 1, count/deployments.apps: 0}}}");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct admission ad;
		struct api_request r;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		begin(&ad, &r, &a, cases[i].gvk, NULL, cases[i].object);
		CHECK_STR(refusal(&a, resource_quota_validate(&ad)), cases[i].want);
		CHECK_STR(world_commit(&a, &r), cases[i].commit);
	}
}

TEST(strategy_admission, missing_quota_usage_is_calculated)
{
	static const char *const want[] = {
		"", "exceeded quota: q, requested: pods=1, used: pods=2, limited: pods=2"
	};
	struct admission ad;
	struct api_request r;
	scoped_arena a = { 0 };

	world_put("resourcequotas/d/q", QUOTA, "{metadata: {name: q}, spec: {hard: {pods: 2}}}");
	world_put("pods/d/x", "v1 Pod",
		  "{metadata: {name: x}, spec: {containers: [{name: c, image: i}]}}");
	world_put("pods/d/done", "v1 Pod", "{metadata: {name: done}, status: {phase: Succeeded}}");
	world_put("pods/other/y", "v1 Pod", "{metadata: {name: y}}");
	begin(&ad, &r, &a, "v1 Pod", NULL, "{spec: {containers: [{name: c, image: i}]}}");
	CHECK_STR(refusal(&a, resource_quota_validate(&ad)), want[0]);
	world_put("pods/d/z", "v1 Pod", "{metadata: {name: z}}");
	begin(&ad, &r, &a, "v1 Pod", NULL, "{spec: {containers: [{name: c, image: i}]}}");
	CHECK_STR(refusal(&a, resource_quota_validate(&ad)), want[1]);
}

TEST(strategy_admission, quota_scopes_select_pods)
{
	static const struct {
		const char *spec, *pod, *want;
	} cases[] = {
		{ "scopes: [BestEffort]", "",
		  "exceeded quota: q, requested: pods=1, used: pods=0, limited: pods=0" },
		{ "scopes: [NotBestEffort]", "", "" },
		{ "scopes: [Terminating]", "activeDeadlineSeconds: 5, ",
		  "exceeded quota: q, requested: pods=1, used: pods=0, limited: pods=0" },
		{ "scopes: [NotTerminating]", "activeDeadlineSeconds: 5, ", "" },
		{ "scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, "
		  "values: [high]}]}",
		  "priorityClassName: high, ",
		  "exceeded quota: q, requested: pods=1, used: pods=0, limited: pods=0" },
		{ "scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, "
		  "values: [high]}]}",
		  "priorityClassName: low, ", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct admission ad;
		struct api_request r;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		world_clear();
		world_put("resourcequotas/d/q", QUOTA,
			  arena_printf(&a,
				       "{metadata: {name: q}, spec: {hard: {pods: 0}, %s}, status: "
				       "{hard: {pods: 0}, used: {pods: 0}}}",
				       cases[i].spec));
		begin(&ad, &r, &a, "v1 Pod", NULL,
		      arena_printf(&a, "{spec: {%scontainers: [{name: c, image: i}]}}",
				   cases[i].pod));
		CHECK_STR(refusal(&a, resource_quota_validate(&ad)), cases[i].want);
	}
}
