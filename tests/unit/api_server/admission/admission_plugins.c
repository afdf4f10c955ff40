/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tables of cases for admission plugins: an object in YAML, the stored
 * objects, and the expected error, warning or annotation. The store is a table of objects; the
 * plugins are the real ones.
 */
#include <stdarg.h>
#include <stdio.h>

#include "api/machinery/codec/yaml.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission.h"
#include "api/server/admission/quota_usage.h"
#include "api/server/admission_settings.h"
#include "api/server/audit/record.h"
#include "tests/lib/test.h"

static struct admission_settings own;

struct stored {
	const char *key; /* Keys below /registry/. */
	const char *gvk;
	const char *yaml;
};

static const struct stored *stored;
static size_t stored_count;

static struct value read_yaml(struct arena *a, const char *gvk, const char *yaml)
{
	const char *space = strchr(gvk, ' ');
	struct type t = schema_type_gvk(BYTES(gvk, (size_t)(space - gvk)), BYTES_STR(space + 1));
	struct bytes json;
	struct value v;

	CHECK(t.message != NULL);
	CHECK_OK(yaml_to_json(a, BYTES_STR(yaml), &json));
	CHECK_OK(codec_json_read(a, t, json, NULL, &v));
	return v;
}

/* ---- functions that the plugins call ---- */

bool admission_is(const struct admission *ad, enum operation operation, const char *group,
		  const char *resource)
{
	const struct attributes *at = &ad->r->at;

	return ad->operation == operation && at->subresource[0] == '\0' &&
	       strcmp(at->group, group) == 0 && strcmp(at->resource, resource) == 0;
}

/* The keys of the test's objects omit the root. */
static const char *below_root(const char *key)
{
	CHECK(bytes_has_prefix(BYTES_STR(key), BYTES_STR(KEYS_ROOT)));
	return key + strlen(KEYS_ROOT);
}

struct err *admission_lookup(struct admission *ad, struct value *ret, const char *key_fmt, ...)
{
	char key[256];
	va_list args;

	va_start(args, key_fmt);
	vsnprintf(key, sizeof(key), key_fmt, args);
	va_end(args);
	for (size_t i = 0; i < stored_count; i++) {
		if (strcmp(stored[i].key, below_root(key)) == 0) {
			*ret = read_yaml(ad->r->a, stored[i].gvk, stored[i].yaml);
			return NULL;
		}
	}
	*ret = value_null();
	return NULL;
}

struct err *admission_lookup_metadata(struct admission *ad, struct value *ret, const char *key_fmt,
				      ...)
{
	struct value object;
	char key[256];
	va_list args;

	va_start(args, key_fmt);
	vsnprintf(key, sizeof(key), key_fmt, args);
	va_end(args);
	TRY(admission_lookup(ad, &object, "%s", key));
	*ret = object.type == VALUE_NULL ? object
					 : *value_need_object(ad->r->a, &object, "metadata");
	return NULL;
}

struct err *admission_each(struct admission *ad, const char *prefix,
			   bool (*visit)(void *data, const char *key, int64_t revision,
					 struct value *object),
			   void *data)
{
	prefix = below_root(prefix);
	for (size_t i = 0; i < stored_count; i++) {
		struct value v;

		if (strncmp(stored[i].key, prefix, strlen(prefix)) != 0)
			continue;
		v = read_yaml(ad->r->a, stored[i].gvk, stored[i].yaml);
		if (!visit(data, stored[i].key, 1, &v))
			break;
	}
	return NULL;
}

struct err *admission_forbid(struct admission *ad, const char *why_fmt, ...)
{
	struct err *e;
	va_list args;

	va_start(args, why_fmt);
	e = err_newv(ERR_FORBIDDEN, why_fmt, args);
	va_end(args);
	return e;
}

/* Needed to link the allocation of services, but not called. */
bool api_key_exists(struct api_request *r, const char *key)
{
	test_fail(__FILE__, __LINE__, "a plugin looked for the key %s", key);
}

int64_t api_now_s(const struct api_request *r)
{
	return 1767225600;
}

const char *api_now_text(struct api_request *r)
{
	return "2026-01-01T00:00:00Z";
}

static char said[4096]; /* Returns the warnings, one on each line. */

void request_warn(struct api_request *r, const char *fmt, ...)
{
	size_t len = strlen(said);
	va_list args;

	va_start(args, fmt);
	len += (size_t)vsnprintf(said + len, sizeof(said) - len, fmt, args);
	va_end(args);
	snprintf(said + len, sizeof(said) - len, "\n");
}

static char annotated[4096]; /* "key=value", one on each line. */

enum audit_level audit_request_level(const struct api_request *r)
{
	return AUDIT_METADATA;
}

void audit_annotate(struct api_request *r, const char *key, const char *value)
{
	size_t len = strlen(annotated);

	snprintf(annotated + len, sizeof(annotated) - len, "%s=%s\n", strchr(key, '/') + 1, value);
}

/* ---- cases ---- */

struct admission_case {
	const char *gvk, *group, *resource, *old, *object;
	const char *refusal; /* "": admitted. */
	const char *warnings;
};

static void run(struct arena *a, struct api_request *r, const struct admission_case *c,
		struct err *(*plugin)(struct admission *ad), struct err **ret)
{
	struct admission ad = { .r = r,
				.operation = c->old == NULL ? OPERATION_CREATE : OPERATION_UPDATE };

	*r = (struct api_request){ .a = a, .schema = &schema_builtin };
	commit_init(&r->commit);
	r->at = (struct attributes){ .is_resource = true,
				     .subresource = "",
				     .group = c->group,
				     .version = "v1",
				     .name = "p",
				     .ns = "d",
				     .resource = c->resource,
				     .verb = c->old == NULL ? "create" : "update" };
	if (strchr(c->resource, '/') != NULL) {
		r->at.resource = arena_strndup(a, c->resource, strcspn(c->resource, "/"));
		r->at.subresource = strchr(c->resource, '/') + 1;
	}
	r->object = read_yaml(a, c->gvk, c->object);
	if (strcmp(c->resource, "namespaces") == 0)
		r->at.name = "d";
	if (c->old != NULL)
		r->old = read_yaml(a, c->gvk, c->old);
	said[0] = annotated[0] = '\0';
	*ret = plugin(&ad);
}

static void check_case(const struct admission_case *c, struct err *(*plugin)(struct admission *ad))
{
	struct api_request r;
	scoped_arena a = { 0 };
	struct err *e = NULL;
	const char *got;

	run(&a, &r, c, plugin, &e);
	got = e == NULL ? "" : e->message;
	if (strcmp(got, c->refusal) != 0)
		test_fail(__FILE__, __LINE__, "%s\n  got  %s\n  want %s", c->object, got,
			  c->refusal);
	if (strcmp(said, c->warnings != NULL ? c->warnings : "") != 0)
		test_fail(__FILE__, __LINE__, "%s\n  warned %s\n  want   %s", c->object, said,
			  c->warnings);
	err_free(e);
}

#define CHECK_CASES(cases, around, plugin)                                                         \
	do {                                                                                       \
		stored = (around);                                                                 \
		stored_count = ARRAY_SIZE(around);                                                 \
		for (size_t i_ = 0; i_ < ARRAY_SIZE(cases); i_++)                                  \
			check_case(&(cases)[i_], plugin);                                          \
	} while (0)

#define POD             "v1 Pod", "", "pods", NULL
#define CONTAINER(rest) "{metadata: {name: p}, spec: {containers: [{name: c, " rest "}]}}"

/* ---- LimitRanger ---- */

TEST(admission_limit_ranger, defaults_are_set_and_recorded_in_an_annotation)
{
	static const struct stored around[] = {
		{ "limitranges/d/a", "v1 LimitRange",
		  "{spec: {limits: [{type: Container, default: {memory: 64Mi, cpu: 200m}, "
		  "defaultRequest: {cpu: 50m}}]}}" },
		{ "limitranges/other/a", "v1 LimitRange",
		  "{spec: {limits: [{type: Container, default: {ephemeral-storage: 1Gi}}]}}" },
	};
	const struct admission_case c = { POD,
					  "{spec: {containers: [{name: c, resources: {limits: "
					  "{cpu: 1}}}], initContainers: [{name: i}]}}",
					  "", NULL };
	struct api_request r;
	scoped_arena a = { 0 };
	struct err *e = NULL;
	const struct value *main, *note;

	stored = around;
	stored_count = ARRAY_SIZE(around);
	run(&a, &r, &c, limit_ranger_mutate, &e);
	CHECK_OK(e);
	main = value_at(value_path(&r.object, "spec.containers"), 0);
	CHECK(value_is(value_path(main, "resources.limits.cpu"), "1"));
	CHECK(value_is(value_path(main, "resources.limits.memory"), "64Mi"));
	CHECK(value_is(value_path(main, "resources.requests.cpu"), "50m"));
	CHECK_INT(value_count(value_path(main, "resources.limits")), 2);
	note = value_get(value_path(&r.object, "metadata.annotations"),
			 "kubernetes.io/limit-ranger");
	CHECK_STR(value_cstr(&a, note),
		  "LimitRanger plugin set: cpu request for container c; memory limit for container "
		  "c; "
		  "cpu request for init container i; cpu, memory limit for init container i");
}

TEST(admission_limit_ranger, all_violations_are_reported_together)
{
	static const struct stored around[] = {
		{ "limitranges/d/a", "v1 LimitRange",
		  "{spec: {limits: [{type: Container, min: {cpu: 100m}, max: {cpu: 1}, "
		  "maxLimitRequestRatio: {cpu: 4}}, "
		  "{type: Pod, max: {memory: 1Gi}}, {type: PersistentVolumeClaim, min: {storage: "
		  "1Gi}, max: {storage: 2Gi}}]}}" },
	};
	static const struct admission_case cases[] = {
		{ POD,
		  CONTAINER("resources: {requests: {cpu: 250m}, limits: {cpu: 1, memory: 1Gi}}"),
		  "", NULL },
		{ POD,
		  CONTAINER("resources: {requests: {cpu: 200m}, limits: {cpu: 1, memory: 1Gi}}"),
		  "cpu max limit to request ratio per Container is 4, but provided ratio is "
		  "5.000000",
		  NULL },
		{ POD,
		  CONTAINER("resources: {requests: {cpu: 50m}, limits: {cpu: 60m, memory: 1Gi}}"),
		  "minimum cpu usage per Container is 100m, but request is 50m", NULL },
		{ POD, CONTAINER("resources: {requests: {cpu: 1}, limits: {cpu: 2, memory: 2Gi}}"),
		  "[maximum cpu usage per Container is 1, but limit is 2, maximum memory usage per "
		  "Pod is 1Gi, but limit is 2Gi]",
		  NULL },
		{ POD, CONTAINER("image: i"),
		  "[minimum cpu usage per Container is 100m.  No request is specified, maximum cpu "
		  "usage per Container is 1.  No limit is "
		  "specified, cpu max limit to request ratio per Container is 4, but no request is "
		  "specified or request is 0, maximum memory "
		  "usage per Pod is 1Gi.  No limit is specified]",
		  NULL },
		{ "v1 PersistentVolumeClaim", "", "persistentvolumeclaims", NULL,
		  "{spec: {resources: {requests: {storage: 500Mi}}}}",
		  "minimum storage usage per PersistentVolumeClaim is 1Gi, but request is 500Mi",
		  NULL },
		{ "v1 PersistentVolumeClaim", "", "persistentvolumeclaims", NULL,
		  "{spec: {resources: {requests: {storage: 3Gi}}}}",
		  "maximum storage usage per PersistentVolumeClaim is 2Gi, but request is 3Gi",
		  NULL },
		/* Updates of pods do not change resources. */
		{ "v1 Pod", "", "pods", CONTAINER("image: i"), CONTAINER("image: j"), "", NULL },
	};

	CHECK_CASES(cases, around, limit_ranger_validate);
}

/* ---- PodSecurity ---- */

#define NS(labels)   "{metadata: {name: d, labels: {" labels "}}}"
#define ENFORCE      "pod-security.kubernetes.io/enforce"
#define SECURE(rest) CONTAINER("securityContext: {" rest "}")
#define V            "violates PodSecurity \"baseline:latest\": "

TEST(admission_pod_security, baseline_violations_have_the_reasons_of_kubernetes)
{
	static const struct stored around[] = {
		{ "namespaces/d", "v1 Namespace",
		  NS(ENFORCE ": baseline, pod-security.kubernetes.io/warn: baseline") },
	};
	static const struct admission_case cases[] = {
		{ POD, SECURE(""), "", NULL },
		{ POD, SECURE("privileged: true"),
		  V "privileged (container \"c\" must not set securityContext.privileged=true)",
		  NULL },
		{ POD, SECURE("capabilities: {add: [SYS_ADMIN, CHOWN]}"),
		  V "non-default capabilities (container \"c\" must not include \"SYS_ADMIN\" in "
		    "securityContext.capabilities.add)",
		  NULL },
		{ POD, "{spec: {hostPID: true, hostNetwork: true, containers: [{name: c}]}}",
		  V "host namespaces (hostNetwork=true, hostPID=true)", NULL },
		{ POD,
		  "{spec: {volumes: [{name: h, hostPath: {path: /}}, {name: k, hostPath: {path: "
		  "/}}], containers: [{name: c}]}}",
		  V "hostPath volumes (volumes \"h\", \"k\")", NULL },
		{ POD, SECURE("seLinuxOptions: {type: odd_t}, seccompProfile: {type: Unconfined}"),
		  V "seLinuxOptions (container \"c\" set forbidden securityContext.seLinuxOptions: "
		    "type \"odd_t\"), seccompProfile (container "
		    "\"c\" must not set securityContext.seccompProfile.type to \"Unconfined\")",
		  NULL },
		{ POD,
		  CONTAINER("ports: [{containerPort: 1, hostPort: 90}, {containerPort: 2, "
			    "hostPort: 80}]"),
		  V "hostPort (container \"c\" uses hostPorts 80, 90)", NULL },
		{ POD,
		  "{spec: {securityContext: {sysctls: [{name: a.b, value: x}, {name: "
		  "net.ipv4.tcp_rmem, value: x}]}, containers: [{name: c}]}}",
		  V "forbidden sysctls (a.b)", NULL },
		{ POD, CONTAINER("livenessProbe: {httpGet: {port: 1, host: h}}"),
		  V "probe or lifecycle host (container \"c\" uses probe or lifecycle host \"h\")",
		  NULL },
		{ POD, SECURE("appArmorProfile: {type: Unconfined}"),
		  V "forbidden AppArmor profile (container \"c\" must not set AppArmor profile "
		    "type to \"Unconfined\")",
		  NULL },
		{ POD,
		  "{metadata: {annotations: {container.apparmor.security.beta.kubernetes.io/c: "
		  "unconfined}}, spec: {securityContext: {appArmorProfile: {type: Unconfined}}, "
		  "containers: [{name: c}]}}",
		  V "forbidden AppArmor profiles (pod and annotation must not set AppArmor profile "
		    "type to \"Unconfined\", "
		    "\"container.apparmor.security.beta.kubernetes.io/c=\"unconfined\"\")",
		  NULL },
		/* Objects with a pod template only cause warnings. */
		{ "apps/v1 Deployment", "apps", "deployments", NULL,
		  "{spec: {template: {spec: {hostIPC: true, containers: [{name: c}]}}}}", "",
		  "would violate PodSecurity \"baseline:latest\": host namespaces "
		  "(hostIPC=true)\n" },
		/* Updates that change no relevant field are skipped. */
		{ "v1 Pod", "", "pods", SECURE("privileged: true"), SECURE("privileged: true"), "",
		  NULL },
	};

	CHECK_CASES(cases, around, pod_security_validate);
}

TEST(admission_pod_security, windows_pods_are_exempt_since_1_25)
{
	static const struct stored old[] = {
		{ "namespaces/d", "v1 Namespace",
		  NS("pod-security.kubernetes.io/warn: restricted, "
		     "pod-security.kubernetes.io/warn-version: v1.24") },
	};
	static const struct stored today[] = {
		{ "namespaces/d", "v1 Namespace",
		  NS("pod-security.kubernetes.io/warn: restricted") },
	};
	static const char pod[] = "{spec: {os: {name: windows}, securityContext: {runAsNonRoot: "
				  "true}, containers: [{name: c}]}}";
	static const struct admission_case then[] = {
		{ POD, pod, "",
		  "would violate PodSecurity \"restricted:v1.24\": allowPrivilegeEscalation != "
		  "false (container \"c\" must set "
		  "securityContext.allowPrivilegeEscalation=false), unrestricted capabilities "
		  "(container \"c\" must set "
		  "securityContext.capabilities.drop=[\"ALL\"]), seccompProfile (pod or container "
		  "\"c\" must set securityContext.seccompProfile.type to \"RuntimeDefault\" or "
		  "\"Localhost\")\n" },
	};
	static const struct admission_case now[] = { { POD, pod, "", NULL } };

	CHECK_CASES(then, old, pod_security_validate);
	CHECK_CASES(now, today, pod_security_validate);
}

TEST(admission_pod_security, restricted_checks_replace_baseline_checks)
{
	static const struct stored around[] = {
		{ "namespaces/d", "v1 Namespace",
		  NS("pod-security.kubernetes.io/warn: restricted") },
	};
	static const struct admission_case cases[] = {
		{ POD,
		  "{spec: {volumes: [{name: h, hostPath: {path: /}}], containers: [{name: c}]}}",
		  "",
		  "would violate PodSecurity \"restricted:latest\": allowPrivilegeEscalation != "
		  "false (container \"c\" must set "
		  "securityContext.allowPrivilegeEscalation=false), unrestricted capabilities "
		  "(container \"c\" must set "
		  "securityContext.capabilities.drop=[\"ALL\"]), restricted volume types (volume "
		  "\"h\" uses restricted volume type \"hostPath\"), "
		  "runAsNonRoot != true (pod or container \"c\" must set "
		  "securityContext.runAsNonRoot=true), seccompProfile (pod or container "
		  "\"c\" must set securityContext.seccompProfile.type to \"RuntimeDefault\" or "
		  "\"Localhost\")\n" },
		{ POD,
		  "{spec: {securityContext: {runAsNonRoot: true, seccompProfile: {type: "
		  "RuntimeDefault}}, containers: [{name: c, securityContext: "
		  "{allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]}}",
		  "", NULL },
		/* Violations of the baseline are listed first. */
		{ POD,
		  "{spec: {hostNetwork: true, securityContext: {runAsNonRoot: true, "
		  "seccompProfile: {type: RuntimeDefault}}, containers: [{name: c, "
		  "securityContext: {privileged: true, capabilities: {drop: [ALL]}}}]}}",
		  "",
		  "would violate PodSecurity \"restricted:latest\": host namespaces "
		  "(hostNetwork=true), privileged (container \"c\" must not set "
		  "securityContext.privileged=true), allowPrivilegeEscalation != false (container "
		  "\"c\" must set securityContext.allowPrivilegeEscalation=false)\n" },
		{ POD,
		  "{spec: {securityContext: {runAsNonRoot: false, runAsUser: 0, seccompProfile: "
		  "{type: Localhost}}, containers: [{name: c, "
		  "securityContext: {runAsNonRoot: false, allowPrivilegeEscalation: false, "
		  "capabilities: {drop: [ALL], add: [CHOWN]}}}]}}",
		  "",
		  "would violate PodSecurity \"restricted:latest\": unrestricted capabilities "
		  "(container \"c\" must not include \"CHOWN\" in "
		  "securityContext.capabilities.add), runAsNonRoot != true (pod and container "
		  "\"c\" must not set "
		  "securityContext.runAsNonRoot=false), runAsUser=0 (pod must not set "
		  "runAsUser=0)\n" },
	};

	CHECK_CASES(cases, around, pod_security_validate);
}

TEST(admission_pod_security, old_versions_keep_their_checks)
{
	static const struct stored around[] = {
		{ "namespaces/d", "v1 Namespace",
		  NS(ENFORCE ": baseline, " ENFORCE "-version: v1.26") },
	};
	static const struct admission_case cases[] = {
		{ POD, CONTAINER("livenessProbe: {httpGet: {port: 1, host: h}}"), "", NULL },
		{ POD, SECURE("privileged: true"),
		  "violates PodSecurity \"baseline:v1.26\": privileged (container \"c\" must not "
		  "set securityContext.privileged=true)",
		  NULL },
	};

	CHECK_CASES(cases, around, pod_security_validate);
}

TEST(admission_pod_security, settings_apply_to_namespaces_without_a_label)
{
	static const struct stored around[] = { { "namespaces/d", "v1 Namespace", NS("") } };
	static const struct admission_case refused[] = {
		{ POD, SECURE("privileged: true"),
		  "violates PodSecurity \"baseline:latest\": privileged (container \"c\" must not "
		  "set securityContext.privileged=true)",
		  NULL },
	};
	static const struct admission_case admitted[] = {
		{ POD, SECURE("privileged: true"), "", NULL },
	};

	CHECK_CASES(admitted, around, pod_security_validate);
	own.enforce = "baseline";
	admission_settings = &own;
	CHECK_CASES(refused, around, pod_security_validate);
	own.exempt[own.exempt_count++] = "d";
	CHECK_CASES(admitted, around, pod_security_validate);
}

#define HOST_PID "host namespaces (hostPID=true)"

TEST(admission_pod_security, audit_annotates_and_warn_follows_enforce)
{
	static const struct stored audited[] = {
		{ "namespaces/d", "v1 Namespace", NS("pod-security.kubernetes.io/audit: baseline") }
	};
	static const struct stored enforced[] = { { "namespaces/d", "v1 Namespace",
						    NS(ENFORCE ": baseline, " ENFORCE
							       "-version: v1.30") } };
	static const struct admission_case pod[] = { { POD, "{spec: {hostPID: true}}", "", NULL } };
	static const struct admission_case deployment[] = {
		{ "apps/v1 Deployment", "apps", "deployments", NULL,
		  "{spec: {template: {spec: {hostPID: true}}}}", "",
		  "would violate PodSecurity \"baseline:v1.30\": " HOST_PID "\n" },
	};
	static const struct admission_case exempt[] = {
		{ "v1 Namespace", "", "namespaces", NS(""), NS(ENFORCE ": baseline"), "",
		  "namespace \"d\" is exempt from Pod Security, and the policy "
		  "(enforce=baseline:latest) will be ignored\n" },
	};

	CHECK_CASES(pod, audited, pod_security_validate);
	CHECK_STR(annotated, "enforce-policy=privileged:latest\naudit-violations=would violate "
			     "PodSecurity \"baseline:latest\": " HOST_PID "\n");
	CHECK_CASES(deployment, enforced, pod_security_validate);
	CHECK_STR(annotated, "");
	own.exempt[own.exempt_count++] = "d";
	admission_settings = &own;
	CHECK_CASES(exempt, enforced, pod_security_validate);
	CHECK_CASES(pod, enforced, pod_security_validate);
	CHECK_STR(annotated, "exempt=namespace\n");
}

TEST(admission_pod_security, stricter_namespace_labels_warn_of_existing_pods)
{
	static const struct stored around[] = {
		{ "pods/d/a", "v1 Pod",
		  "{metadata: {name: a}, spec: {hostPID: true, containers: [{name: c}]}}" },
		{ "pods/d/b", "v1 Pod", "{metadata: {name: b}, spec: {containers: [{name: c}]}}" },
		{ "pods/d/e", "v1 Pod",
		  "{metadata: {name: e}, spec: {hostIPC: true, containers: [{name: c}]}}" },
	};
	static const struct admission_case cases[] = {
		{ "v1 Namespace", "", "namespaces", NULL, NS(ENFORCE ": severe"),
		  "Namespace \"d\" is invalid: metadata.labels[" ENFORCE
		  "]: Invalid value: \"severe\": must be one of privileged, baseline, "
		  "restricted",
		  NULL },
		{ "v1 Namespace", "", "namespaces", NS(""),
		  NS("pod-security.kubernetes.io/audit-version: v9"),
		  "Namespace \"d\" is invalid: "
		  "metadata.labels[pod-security.kubernetes.io/audit-version]: Invalid value: "
		  "\"v9\": must be \"latest\" "
		  "or \"v1.x\"",
		  NULL },
		{ "v1 Namespace", "", "namespaces", NS(ENFORCE ": severe"),
		  NS(ENFORCE ": severe, x: z"), "", NULL },
		{ "v1 Namespace", "", "namespaces", NS(ENFORCE ": severe"), NS(ENFORCE ": strict"),
		  "Namespace \"d\" is invalid: metadata.labels[" ENFORCE
		  "]: Invalid value: \"strict\": must be one of privileged, baseline, restricted",
		  NULL },
		{ "v1 Namespace", "", "namespaces", NS(""), NS(ENFORCE ": baseline"), "",
		  "existing pods in namespace \"d\" violate the new PodSecurity enforce level "
		  "\"baseline:latest\"\n"
		  "a (and 1 other pod): host namespaces\n" },
		{ "v1 Namespace", "", "namespaces", NS(ENFORCE ": restricted"),
		  NS(ENFORCE ": baseline"), "", NULL },
	};

	CHECK_CASES(cases, around, pod_security_validate);
}

/* ---- ResourceQuota ---- */

#define NEEDS(requests, limits)                                                                    \
	CONTAINER("resources: {requests: {" requests "}, limits: {" limits "}}")

TEST(admission_resource_quota, counted_resources_must_be_specified_and_within_the_quota)
{
	static const struct stored around[] = {
		{ "resourcequotas/d/q", "v1 ResourceQuota",
		  "{metadata: {name: q}, spec: {hard: {pods: 2, requests.cpu: 500m, limits.memory: "
		  "100Mi}}, status: {hard: {pods: 2, "
		  "requests.cpu: 500m, limits.memory: 100Mi}, used: {pods: 1, requests.cpu: 300m, "
		  "limits.memory: 50Mi}}}" },
		{ "resourcequotas/other/q", "v1 ResourceQuota",
		  "{metadata: {name: q}, spec: {hard: {pods: 0}}, status: {hard: {pods: 0}, used: "
		  "{pods: 0}}}" },
	};
	static const struct admission_case cases[] = {
		{ POD, CONTAINER("image: i"),
		  "failed quota: q: must specify limits.memory for: c; requests.cpu for: c", NULL },
		{ POD, NEEDS("cpu: 300m", "memory: 60Mi"),
		  "exceeded quota: q, requested: limits.memory=60Mi,requests.cpu=300m, used: "
		  "limits.memory=50Mi,requests.cpu=300m, limited: "
		  "limits.memory=100Mi,requests.cpu=500m",
		  NULL },
		{ POD, NEEDS("cpu: 200m", "memory: 50Mi"), "", NULL },
		/* Updates do not count pods again. */
		{ "v1 Pod", "", "pods", CONTAINER("image: i"), CONTAINER("image: j"), "", NULL },
		{ "v1 ConfigMap", "", "configmaps", NULL, "{metadata: {name: m}}", "", NULL },
	};

	CHECK_CASES(cases, around, resource_quota_validate);
}

TEST(admission_resource_quota, services_claims_and_custom_kinds_are_counted)
{
	static const struct stored around[] = {
		{ "resourcequotas/d/q", "v1 ResourceQuota",
		  "{metadata: {name: q}, spec: {hard: {services.nodeports: 1, "
		  "count/deployments.apps: 0, requests.storage: 5Gi, "
		  "gold.storageclass.storage.k8s.io/requests.storage: 1Gi}}, status: {hard: "
		  "{services.nodeports: 1, count/deployments.apps: 0, "
		  "requests.storage: 5Gi, gold.storageclass.storage.k8s.io/requests.storage: 1Gi}, "
		  "used: {services.nodeports: 0, "
		  "count/deployments.apps: 0, requests.storage: 0, "
		  "gold.storageclass.storage.k8s.io/requests.storage: 0}}}" },
	};
	static const struct admission_case cases[] = {
		{ "v1 Service", "", "services", NULL,
		  "{spec: {type: NodePort, ports: [{port: 1}, {port: 2}]}}",
		  "exceeded quota: q, requested: services.nodeports=2, used: services.nodeports=0, "
		  "limited: services.nodeports=1",
		  NULL },
		{ "v1 Service", "", "services",
		  "{spec: {type: ClusterIP, ports: [{port: 1}, {port: 2}]}}",
		  "{spec: {type: NodePort, ports: [{port: 1}, {port: 2}]}}",
		  "exceeded quota: q, requested: services.nodeports=2, used: services.nodeports=0, "
		  "limited: services.nodeports=1",
		  NULL },
		{ "v1 Service", "", "services", NULL,
		  "{spec: {type: ClusterIP, ports: [{port: 1}]}}", "", NULL },
		{ "apps/v1 Deployment", "apps", "deployments", NULL, "{metadata: {name: p}}",
		  "exceeded quota: q, requested: count/deployments.apps=1, used: "
		  "count/deployments.apps=0, limited: count/deployments.apps=0",
		  NULL },
		{ "v1 PersistentVolumeClaim", "", "persistentvolumeclaims", NULL,
		  "{spec: {storageClassName: gold, resources: {requests: {storage: 2Gi}}}}",
		  "exceeded quota: q, requested: "
		  "gold.storageclass.storage.k8s.io/requests.storage=2Gi, used: "
		  "gold.storageclass.storage.k8s.io/requests.storage=0, limited: "
		  "gold.storageclass.storage.k8s.io/requests.storage=1Gi",
		  NULL },
	};

	CHECK_CASES(cases, around, resource_quota_validate);
}

TEST(admission_resource_quota, updates_that_enter_a_scope_count_in_full)
{
	static const struct stored around[] = {
		{ "resourcequotas/d/ends", "v1 ResourceQuota",
		  "{metadata: {name: ends}, spec: {hard: {pods: 1}, scopeSelector: "
		  "{matchExpressions: [{scopeName: Terminating, operator: Exists}]}}, "
		  "status: {hard: {pods: 1}, used: {pods: 1}}}" },
		{ "resourcequotas/d/gold", "v1 ResourceQuota",
		  "{metadata: {name: gold}, spec: {hard: {requests.storage: 5Gi}, scopeSelector: "
		  "{matchExpressions: [{scopeName: VolumeAttributesClass, operator: In, values: "
		  "[gold]}]}}, status: {hard: {requests.storage: 5Gi}, used: "
		  "{requests.storage: 4Gi}}}" },
	};
#define CLAIM(class, size)                                                                         \
	"{spec: {volumeAttributesClassName: " class ", resources: {requests: {storage: " size "}}" \
						    "}}"
	static const struct admission_case cases[] = {
		{ POD, "{spec: {containers: [{name: c}]}}", "", NULL },
		{ POD, "{spec: {activeDeadlineSeconds: 5, containers: [{name: c}]}}",
		  "exceeded quota: ends, requested: pods=1, used: pods=1, limited: pods=1", NULL },
		{ "v1 Pod", "", "pods", "{spec: {containers: [{name: c}]}}",
		  "{spec: {activeDeadlineSeconds: 5, containers: [{name: c}]}}",
		  "exceeded quota: ends, requested: pods=1, used: pods=1, limited: pods=1", NULL },
		{ "v1 Pod", "", "pods",
		  "{spec: {activeDeadlineSeconds: 6, containers: [{name: c}]}}",
		  "{spec: {activeDeadlineSeconds: 5, containers: [{name: c}]}}", "", NULL },
		{ "v1 PersistentVolumeClaim", "", "persistentvolumeclaims", CLAIM("iron", "2Gi"),
		  CLAIM("gold", "2Gi"),
		  "exceeded quota: gold, requested: requests.storage=2Gi, used: "
		  "requests.storage=4Gi, limited: requests.storage=5Gi",
		  NULL },
		{ "v1 PersistentVolumeClaim", "", "persistentvolumeclaims", CLAIM("gold", "2Gi"),
		  CLAIM("gold", "3Gi"), "", NULL },
		{ "v1 PersistentVolumeClaim", "", "persistentvolumeclaims", CLAIM("gold", "2Gi"),
		  CLAIM("iron", "3Gi"), "", NULL },
	};
#undef CLAIM

	CHECK_CASES(cases, around, resource_quota_validate);
}

TEST(admission_resource_quota, usage_is_updated_in_the_transaction)
{
	static const struct stored around[] = {
		{ "resourcequotas/d/best", "v1 ResourceQuota",
		  "{metadata: {name: best}, spec: {hard: {pods: 9}, scopes: [BestEffort]}, status: "
		  "{hard: {pods: 9}, used: {pods: 1}}}" },
		{ "resourcequotas/d/q", "v1 ResourceQuota",
		  "{metadata: {name: q}, spec: {hard: {pods: 9}, scopes: [NotBestEffort]}, status: "
		  "{hard: {pods: 9}, used: {pods: 4}}}" },
	};
	const struct admission_case c = { POD, NEEDS("cpu: 1", "cpu: 1"), "", NULL };
	struct api_request r;
	scoped_arena a = { 0 };
	struct err *e = NULL;
	struct type t;
	struct value written;
	const Tripod__Log__Put *put;

	stored = around;
	stored_count = ARRAY_SIZE(around);
	run(&a, &r, &c, resource_quota_validate, &e);
	CHECK_OK(e);
	CHECK_INT(r.commit.txn.n_compare, 1);
	CHECK_INT(r.commit.txn.n_success, 1);
	CHECK_INT(r.commit.txn.compare[0]->number, 1);
	put = r.commit.txn.success[0]->put;
	CHECK(bytes_eq(BYTES(put->key.data, put->key.len), BYTES_STR("resourcequotas/d/q")));
	CHECK_OK(codec_storage_read(&a, BYTES(put->value.data, put->value.len), &t, &written));
	CHECK(value_is(value_path(&written, "status.used.pods"), "5"));
	CHECK(value_is(
		value_get(value_at(value_path(&written, "metadata.managedFields"), 0), "manager"),
		"kube-apiserver"));
}

/* ---- pod-level resources ---- */

TEST(admission_pod_level, limit_ranges_and_quotas_use_them)
{
	static const struct stored around[] = {
		{ "limitranges/d/a", "v1 LimitRange",
		  "{spec: {limits: [{type: Pod, max: {cpu: 2}}]}}" },
		{ "resourcequotas/d/q", "v1 ResourceQuota",
		  "{metadata: {name: q}, spec: {hard: {limits.cpu: 4}}, status: {hard: "
		  "{limits.cpu: 4}, used: {limits.cpu: 0}}}" },
	};
	static const struct admission_case ranged[] = {
		{ POD, "{spec: {resources: {limits: {cpu: 2}}, containers: [{name: c}]}}", "",
		  NULL },
		{ POD,
		  "{spec: {resources: {limits: {cpu: 8}}, containers: [{name: c, resources: "
		  "{limits: {cpu: 1}}}]}}",
		  "maximum cpu usage per Pod is 2, but limit is 8", NULL },
	};
	static const struct admission_case counted[] = {
		{ POD, "{spec: {resources: {limits: {cpu: 2}}, containers: [{name: c}]}}", "",
		  NULL },
		{ POD, "{spec: {resources: {limits: {cpu: 8}}, containers: [{name: c}]}}",
		  "exceeded quota: q, requested: limits.cpu=8, used: limits.cpu=0, limited: "
		  "limits.cpu=4",
		  NULL },
	};

	CHECK_CASES(ranged, around, limit_ranger_validate);
	CHECK_CASES(counted, around, resource_quota_validate);
}

/* ---- resizes ---- */

#define RESIZE(node, spec)                                                                         \
	"v1 Pod", "", "pods/resize",                                                               \
		"{metadata: {generation: 1}, spec: {nodeName: " node                               \
		", initContainers: [{name: i}]}}",                                                 \
		"{metadata: {generation: 2}, spec: {nodeName: " node ", " spec "}}"
#define WANTS(requests) "containers: [{name: c, resources: {requests: {" requests "}}}]"

TEST(admission_pod_resize, the_node_must_be_able_to_do_it)
{
	static const struct stored around[] = {
		{ "minions/a", "v1 Node",
		  "{status: {allocatable: {cpu: 2, memory: 1Ki}, declaredFeatures: "
		  "[InPlacePodVerticalScalingInitContainers]}}" },
		{ "minions/w", "v1 Node", "{metadata: {labels: {kubernetes.io/os: windows}}}" },
	};
	static const struct admission_case sizes[] = {
		{ RESIZE("a", WANTS("cpu: 2, memory: 1Ki")), "", NULL },
		{ RESIZE("''", WANTS("cpu: 9")), "", NULL },
		{ RESIZE("a", WANTS("cpu: 2001m, memory: 2Ki")),
		  "node didn't have enough allocatable resources: cpu, requested: 2001, "
		  "allocatable: 2000; memory, requested: 2048, allocatable: 1024",
		  NULL },
		{ RESIZE("w", WANTS("")),
		  "pod resize is only supported on linux nodes, node \"w\" is \"windows\"", NULL },
		{ RESIZE("b", WANTS("")), "node \"b\" not found", NULL },
	};
	static const struct admission_case features[] = {
		{ RESIZE("w", WANTS("cpu: 1")), "", NULL },
		{ RESIZE("a", "initContainers: [{name: i, resources: {requests: {cpu: 1}}}]"), "",
		  NULL },
		{ RESIZE("w", "initContainers: [{name: i, resources: {requests: {cpu: 1}}}]"),
		  "pod update requires features InPlacePodVerticalScalingInitContainers which are "
		  "not available on node \"w\"",
		  NULL },
		{ RESIZE("a", "resources: {requests: {cpu: 1}}"),
		  "pod update requires features InPlacePodLevelResourcesVerticalScaling which are "
		  "not available on node \"a\"",
		  NULL },
	};

	CHECK_CASES(sizes, around, pod_resize_validate);
	CHECK_CASES(features, around, declared_features_validate);
}

/* ---- ServiceAccount ---- */

#define OF(account, spec) "{spec: {serviceAccountName: " account ", " spec "}}"
#define MIRROR(spec)      "{metadata: {annotations: {kubernetes.io/config.mirror: x}}, spec: {" spec "}}"
#define FROM(secret)      "[{name: c, envFrom: [{secretRef: {name: " secret "}}]}]"
#define NOT_ITS           " is not allowed because service account strict does not reference that "

TEST(admission_service_account, pods_are_limited_to_the_secrets_that_they_may_have)
{
	static const struct stored around[] = {
		{ "serviceaccounts/d/lax", "v1 ServiceAccount", "{}" },
		{ "serviceaccounts/d/strict", "v1 ServiceAccount",
		  "{metadata: {annotations: {kubernetes.io/enforce-mountable-secrets: 'true'}}, "
		  "secrets: [{name: own}]}" },
	};
	static const struct admission_case cases[] = {
		{ POD, OF("lax", "containers: " FROM("other")), "", NULL },
		{ POD, OF("strict", "containers: " FROM("own")), "", NULL },
		{ POD, OF("none", ""),
		  "error looking up service account d/none: serviceaccount \"none\" not found",
		  NULL },
		{ POD, OF("strict", "volumes: [{secret: {secretName: other}}]"),
		  "volume with secret.secretName=\"other\"" NOT_ITS "secret", NULL },
		{ POD,
		  OF("strict", "initContainers: [{name: i, env: [{name: A, valueFrom: "
			       "{secretKeyRef: {name: other}}}]}]"),
		  "init container i with envVar A referencing secret.secretName=\"other\"" NOT_ITS
		  "secret",
		  NULL },
		{ POD, OF("strict", "imagePullSecrets: [{name: own}]"),
		  "imagePullSecrets[0].name=\"own\"" NOT_ITS "imagePullSecret", NULL },
		{ "v1 Pod", "", "pods/ephemeralcontainers", "{}",
		  OF("strict", "ephemeralContainers: " FROM("other")),
		  "ephemeral container c with envFrom referencing "
		  "secret.secretName=\"other\"" NOT_ITS "secret",
		  NULL },
		{ POD, MIRROR("volumes: [{name: v, emptyDir: {}}]"), "", NULL },
		{ POD, MIRROR("containers: " FROM("own")), "a mirror pod may not reference secrets",
		  NULL },
		{ POD, MIRROR("volumes: [{csi: {nodePublishSecretRef: {name: s}}}]"),
		  "a mirror pod may not reference secrets", NULL },
		{ POD,
		  MIRROR("volumes: [{projected: {sources: [{serviceAccountToken: {path: t}}]}}]"),
		  "a mirror pod may not use ServiceAccountToken volume projections", NULL },
	};

	CHECK_CASES(cases, around, service_account_validate);
}

/* ---- storage classes ---- */

#define CLAIM "v1 PersistentVolumeClaim", "", "persistentvolumeclaims"
#define OLD_CLAIM(size)                                                                            \
	"{metadata: {annotations: {volume.beta.kubernetes.io/storage-class: a}}, "                 \
	"spec: {resources: {requests: {storage: " size "}}}, status: {phase: Bound}}"

TEST(admission_storage, beta_annotations_still_count)
{
	static const struct stored around[] = {
		{ "storageclasses/a", "storage.k8s.io/v1 StorageClass",
		  "{metadata: {name: a, annotations: "
		  "{storageclass.beta.kubernetes.io/is-default-class: 'true'}}, "
		  "allowVolumeExpansion: true}" },
	};
	static const struct admission_case grown[] = { { CLAIM, OLD_CLAIM("1Gi"), OLD_CLAIM("2Gi"),
							 "", NULL } };
	const struct admission_case plain = { CLAIM, NULL, "{}", "", NULL };
	struct api_request r;
	scoped_arena a = { 0 };
	struct err *e = NULL;

	CHECK_CASES(grown, around, claim_resize_validate);
	run(&a, &r, &plain, default_storage_class_mutate, &e);
	CHECK_OK(e);
	CHECK(value_is(value_path(&r.object, "spec.storageClassName"), "a"));
}

TEST(admission_resource_quota, a_claim_counts_with_what_was_allocated_for_it)
{
	scoped_arena a = { 0 };
	struct amounts used = { .arena = &a };
	struct value claim;

	arena_init(&a, 0);
	claim = read_yaml(&a, "v1 PersistentVolumeClaim",
			  "{spec: {resources: {requests: {storage: 2}}}, status: "
			  "{allocatedResources: {storage: 9}}}");
	quota_usage(&used, "", "persistentvolumeclaims", &claim, 0);
	CHECK_INT(quantity_value(amounts_find(&used, BYTES_STR("requests.storage"))), 9);
}

#define RESIZED(status)                                                                            \
	"spec: {containers: [{name: c, resources: {requests: {cpu: 2}, limits: {cpu: 4}}}]}, "     \
	"status: {" status "}"
#define RUNS_WITH(cpu)                                                                             \
	"containerStatuses: [{name: c, resources: {requests: {cpu: " cpu "}, limits: {cpu: 5}}}]"
#define DELETED(time)                                                                              \
	"metadata: {deletionTimestamp: '2025-12-31T" time "Z', deletionGracePeriodSeconds: 30}, "

TEST(admission_resource_quota, a_pod_counts_with_what_it_may_still_hold)
{
	static const struct {
		const char *pod;
		int64_t requests, limits; /* 0: not counted. */
	} cases[] = {
		{ RESIZED(""), 2, 4 },
		{ RESIZED(RUNS_WITH("3")), 3, 5 },
		{ RESIZED(RUNS_WITH("1")), 2, 5 },
		{ RESIZED("containerStatuses: [{name: c, resources: {}, allocatedResources: {cpu: "
			  "6}}]"),
		  6, 4 },
		{ RESIZED(RUNS_WITH(
			  "1") ", conditions: [{type: PodResizePending, reason: Infeasible}]"),
		  1, 5 },
		{ DELETED("23:59:30") RESIZED(""), 2, 4 },
		{ DELETED("23:59:29") RESIZED(""), 0, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct amounts used = { .arena = &a };
		struct value pod, before;

		arena_init(&a, 0);
		pod = read_yaml(&a, "v1 Pod", arena_printf(&a, "{%s}", cases[i].pod));
		before = value_copy(&a, &pod);
		quota_usage(&used, "", "pods", &pod, api_now_s(NULL));
		CHECK(value_equal(&a, &pod, &before));
		CHECK_INT(quantity_value(amounts_need(&used, BYTES_STR("requests.cpu"))),
			  cases[i].requests);
		CHECK_INT(quantity_value(amounts_need(&used, BYTES_STR("limits.cpu"))),
			  cases[i].limits);
		CHECK_INT(quantity_value(amounts_need(&used, BYTES_STR("count/pods"))), 1);
	}
}

TEST(admission_limit_ranger, a_resize_gets_the_defaults)
{
	static const struct stored range = {
		"limitranges/d/l", "v1 LimitRange",
		"{spec: {limits: [{type: Container, default: {memory: 1Gi}}]}}"
	};
	static const struct admission_case c = { "v1 Pod", "", "pods/resize", CONTAINER("image: i"),
						 CONTAINER("image: i") };
	struct api_request r;
	scoped_arena a = { 0 };
	struct err *e;

	stored = &range;
	stored_count = 1;
	run(&a, &r, &c, limit_ranger_mutate, &e);
	CHECK_OK(e);
	CHECK(value_is(value_path(value_at(value_path(&r.object, "spec.containers"), 0),
				  "resources.limits.memory"),
		       "1Gi"));
}

TEST(admission_limit_ranger, defaults_times_containers_are_limited)
{
	scoped_buf defaults = { 0 }, containers = { 0 };
	struct stored range = { "limitranges/d/l", "v1 LimitRange", NULL };
	struct admission_case c = { "v1 Pod", "", "pods" };
	struct api_request r;
	scoped_arena a = { 0 };
	struct err *e;

	for (int i = 0; i < 1000; i++) {
		buf_printf(&defaults, "a.b/r%d: 1, ", i);
		buf_printf(&containers, "{name: c%d}, ", i);
	}
	range.yaml = arena_printf(&a, "{spec: {limits: [{type: Container, default: {%s}}]}}",
				  arena_text(&a, buf_bytes(&defaults)));
	c.object = arena_printf(&a, "{spec: {containers: [%s]}}",
				arena_text(&a, buf_bytes(&containers)));
	stored = &range;
	stored_count = 1;
	run(&a, &r, &c, limit_ranger_mutate, &e);
	CHECK_ERR(e, ERR_TOO_LARGE);
	CHECK(a.used < (size_t)32 << 20);
}
