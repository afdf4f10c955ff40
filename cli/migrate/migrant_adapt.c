/* SPDX-License-Identifier: Apache-2.0 */
/* step: changes to imported objects, and warnings about them; one function for a kind. */
#include <fnmatch.h>

#include "api/machinery/kubelet/sysctls.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/helm_chart.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_guards.h"
#include "cli/migrate/migrant.h"

#define POLICY_NOTE "tripod.io/policy-before-import"

bool migrant_drop_finalizers(struct migrant *m, const char *prefix)
{
	struct value *finalizers = value_path(&m->value, "metadata.finalizers");
	size_t count = value_count(finalizers);

	for (size_t i = count; i-- > 0;) {
		if (bytes_has_prefix(value_bytes(value_at(finalizers, i)), BYTES_STR(prefix)))
			value_remove_at(finalizers, i);
	}
	return value_count(finalizers) < count;
}

/* ---- pods ---- */

static void check_volume_type(struct migrant *m, struct findings *f, const struct value *source)
{
	static const char *const types[] = {
		"awsElasticBlockStore",
		"azureDisk",
		"azureFile",
		"cephfs",
		"cinder",
		"flocker",
		"gcePersistentDisk",
		"gitRepo",
		"glusterfs",
		"photonPersistentDisk",
		"portworxVolume",
		"quobyte",
		"rbd",
		"scaleIO",
		"storageos",
		"vsphereVolume",
	};

	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		if (value_get_key(source, BYTES_STR(types[i])) != NULL)
			findings_add(f, FINDING_VOLUME_TYPE, m->name, types[i]);
	}
}

/* What agent/pod/admit.c and the runtime refuse. */
static const char *find_missing_feature(const struct value *spec)
{
	if (value_is(value_path(spec, "os.name"), "windows"))
		return "Windows";
	return NULL;
}

static const char *find_placement(struct arena *a, const struct value *spec)
{
	const struct value *selector = value_get(spec, "nodeSelector");

	if (!value_empty(value_get(spec, "nodeName")))
		return arena_printf(a, "node %s", value_get_cstr(a, spec, "nodeName"));
	for (size_t i = 0; i < value_member_count(selector); i++) {
		struct bytes label = member_key(value_member_at(selector, i));

		if (!bytes_eq_str(label, "kubernetes.io/os") &&
		    !bytes_eq_str(label, "kubernetes.io/arch"))
			return arena_printf(a, "label %s", arena_text(a, label));
	}
	if (value_path(spec,
		       "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution") !=
	    NULL)
		return "nodeAffinity";
	return NULL;
}

/* k3s allows those for forwarding without being asked, so its users may not know that they are unsafe. */
static void check_sysctls(struct migrant *m, struct findings *f, const struct value *spec)
{
	scoped_buf names = { 0 };

	VALUE_FOR(item, value_path(spec, "securityContext.sysctls")) {
		const struct bytes name = value_get_bytes(item, "name");

		if (!sysctl_is_safe(name))
			buf_printf(&names, "%s%.*s", names.len > 0 ? ", " : "", BYTES_ARGS(name));
	}
	if (names.len > 0)
		findings_add(f, FINDING_SYSCTL, m->name, arena_text(m->a, buf_bytes(&names)));
}

static void check_images(struct migrant *m, struct findings *f, const struct value *containers)
{
	VALUE_FOR(container, containers) {
		if (value_is(value_get(container, "imagePullPolicy"), "Never"))
			findings_add(f, FINDING_LOCAL_IMAGE, m->name,
				     value_get_cstr(m->a, container, "image"));
	}
}

/* Such as the socket of a runtime, or the directory in which CSI drivers register with k0s' kubelet. */
static void check_host_path(struct migrant *m, struct findings *f, const char *path)
{
	static const char *const patterns[] = {
		"/run/containerd",
		"/run/k[03]s",
		"/var/run/containerd",
		"/var/run/k[03]s",
		"/etc/rancher",
		"/var/lib/containerd",
		"/var/lib/k0s",
		"/var/lib/rancher/*/agent",
		"/var/lib/rancher/*/data",
		"/var/lib/rancher/*/server",
	};

	for (size_t i = 0; i < ARRAY_SIZE(patterns); i++) {
		if (fnmatch(patterns[i], path, FNM_PATHNAME | FNM_LEADING_DIR) == 0)
			findings_add(f, FINDING_HOST_PATH, m->name, path);
	}
}

static void check_pod_spec(struct migrant *m, struct findings *f, const struct value *spec)
{
	const struct value *owner = value_get(metadata_controller(&m->value), "apiVersion");
	const char *feature = find_missing_feature(spec), *placement = find_placement(m->a, spec);
	const struct value *volumes = value_get(spec, "volumes");

	if (value_is(owner, "apps/v1") || value_is(owner, "batch/v1"))
		return; /* It is reported for the owner. */
	if (feature != NULL)
		findings_add(f, FINDING_POD_FEATURE, m->name, feature);
	if (placement != NULL)
		findings_add(f, FINDING_PLACEMENT, m->name, placement);
	check_sysctls(m, f, spec);
	check_images(m, f, value_get(spec, "initContainers"));
	check_images(m, f, value_get(spec, "containers"));
	VALUE_FOR(volume, volumes) {
		check_volume_type(m, f, volume);
		check_host_path(m, f, value_cstr(m->a, value_path(volume, "hostPath.path")));
	}
}

/* A binding leaves no managed field. So a pod with one was made for its node, and for no other. */
static bool names_its_node(const struct value *pod)
{
	static const char field[] = "\"f:nodeName\"";
	const struct value *entries = value_path(pod, "metadata.managedFields");
	scoped_buf text = { 0 };

	if (entries == NULL)
		return false;
	json_write(&text, entries);
	return memmem(text.data, text.len, field, strlen(field)) != NULL;
}

/*
 * Pods are kept, not made again by their controllers: they may own claims, and the pods of a webhook
 * could not be created while that webhook is down.
 */
static void adapt_pod(struct migrant *m, struct findings *f)
{
	const struct value *phase = value_path(&m->value, "status.phase");
	bool finished = value_is(phase, "Succeeded") || value_is(phase, "Failed");
	struct value *spec = value_get(&m->value, "spec"), status = value_object();
	bool bound = !value_empty(value_get(spec, "nodeName"));

	if (bound && (finished || !names_its_node(&m->value))) {
		value_remove(spec, "nodeName");
		findings_add(f, FINDING_UNBOUND, m->name, NULL);
	}
	if (finished)
		return;
	check_pod_spec(m, f, spec);
	if (!bound)
		return;
	value_remove(spec, "ephemeralContainers");
	value_set_str(m->a, &status, "phase", "Pending");
	value_take(m->a, &status, value_get(&m->value, "status"), "qosClass");
	value_take(m->a, &status, value_get(&m->value, "status"), "resourceClaimStatuses");
	value_set(m->a, &m->value, "status", status);
}

static void check_workload(struct migrant *m, struct findings *f)
{
	check_pod_spec(m, f, value_path(&m->value, "spec.template.spec"));
}

static void check_cron_job(struct migrant *m, struct findings *f)
{
	check_pod_spec(m, f, value_path(&m->value, "spec.jobTemplate.spec.template.spec"));
}

/* ---- storage ---- */

/* Two clusters now refer to the same data, and the source may still need it. */
static void retain_data(struct migrant *m, struct findings *f, struct value *policy)
{
	struct value *meta = value_get(&m->value, "metadata");

	if (!value_is(policy, "Delete") && !value_is(policy, "Recycle"))
		return;
	value_set(m->a, value_need_object(m->a, meta, "annotations"), POLICY_NOTE, *policy);
	*policy = value_str("Retain");
	findings_add(f, FINDING_RETAINED, m->name, NULL);
}

static void adapt_volume(struct migrant *m, struct findings *f)
{
	const struct value *spec = value_get(&m->value, "spec");
	const struct value *path = value_path(spec, "local.path");

	if (path == NULL)
		path = value_path(spec, "hostPath.path");
	if (path != NULL)
		findings_add(f, FINDING_LOCAL_DATA, m->name, value_cstr(m->a, path));
	check_volume_type(m, f, spec);
	retain_data(m, f, value_get(spec, "persistentVolumeReclaimPolicy"));
}

/* [fields: unchecked] */
static void adapt_snapshot_content(struct migrant *m, struct findings *f)
{
	retain_data(m, f, value_path(&m->value, "spec.deletionPolicy"));
}

static void adapt_claim(struct migrant *m, struct findings *f)
{
	if (value_empty(value_path(&m->value, "spec.volumeName")))
		value_remove(metadata_annotations(&m->value), "volume.kubernetes.io/selected-node");
}

static void check_storage_class(struct migrant *m, struct findings *f)
{
	if (value_is(metadata_annotation(&m->value, "storageclass.kubernetes.io/is-default-class"),
		     "true"))
		findings_add(f, FINDING_DEFAULT_CLASS, m->name, NULL);
}

/* ---- others ---- */

/* The controller for tokens fills in what is missing. */
static void adapt_secret(struct migrant *m, struct findings *f)
{
	if (!value_is(value_get(&m->value, "type"), "kubernetes.io/service-account-token"))
		return;
	value_remove(value_get(&m->value, "data"), "token");
	value_remove(value_get(&m->value, "data"), "ca.crt");
	value_remove(&m->value, "immutable");
	findings_add(f, FINDING_NEW_TOKEN, m->name, NULL);
}

static void adapt_service(struct migrant *m, struct findings *f)
{
	struct value *spec = value_get(&m->value, "spec");
	const char *address = value_get_cstr(m->a, spec, "clusterIP");

	/* Last written before dual stack: kube-apiserver completes such a Service when it reads. */
	if (address[0] != '\0' && value_empty(value_get(spec, "clusterIPs")))
		value_append(m->a, value_need_list(m->a, spec, "clusterIPs"), value_str(address));
	if (address[0] != '\0' && value_empty(value_get(spec, "ipFamilies"))) {
		value_append(m->a, value_need_list(m->a, spec, "ipFamilies"),
			     value_str(strchr(address, ':') != NULL ? "IPv6" : "IPv4"));
		value_set_str(m->a, spec, "ipFamilyPolicy", "SingleStack");
	}
	/* Of the source's cloud controller. One in this cluster adds it again. */
	migrant_drop_finalizers(m, "service.kubernetes.io/load-balancer-cleanup");
	migrant_drop_finalizers(m, "svccontroller.k3s.cattle.io/"); /* Of earlier ServiceLBs. */
	if (value_is(value_get(spec, "type"), "LoadBalancer"))
		findings_add(f, FINDING_LOAD_BALANCER, m->name, NULL);
}

static void check_ingress_class(struct migrant *m, struct findings *f)
{
	if (value_is(metadata_annotation(&m->value, "ingressclass.kubernetes.io/is-default-class"),
		     "true") &&
	    !value_is(value_path(&m->value, "spec.controller"), INGRESS_CONTROLLER))
		findings_add(f, FINDING_DEFAULT_INGRESS, m->name, NULL);
}

static void adapt_ingress(struct migrant *m, struct findings *f)
{
	struct bytes name = ingress_class_name(&m->value);

	ingress_guards_mark(m->a, &m->value);
	if (!ingress_class_is_ours(name, NULL))
		findings_add(f, FINDING_INGRESS_CLASS, m->name,
			     name.len > 0 ? arena_text(m->a, name) : "no class");
}

static void check_webhooks(struct migrant *m, struct findings *f)
{
	VALUE_FOR(webhook, value_get(&m->value, "webhooks")) {
		if (!value_is(value_get(webhook, "failurePolicy"), "Ignore")) {
			findings_add(f, FINDING_WEBHOOK, m->name, NULL);
			return;
		}
	}
}

static struct value *need_annotations(struct migrant *m)
{
	return value_need_object(m->a, value_need_object(m->a, &m->value, "metadata"),
				 "annotations");
}

static void adapt_definition(struct migrant *m, struct findings *f)
{
	/* The controller replaces a schema of this revision, and then manages the charts. */
	if (strcmp(m->path, HELM_CHARTS "." HELM_GROUP) == 0 ||
	    strcmp(m->path, HELM_CONFIGS "." HELM_GROUP) == 0)
		value_set_str(m->a, need_annotations(m), HELM_DEFINITION, "0");
	if (value_is(value_path(&m->value, "spec.conversion.strategy"), "Webhook"))
		findings_add(f, FINDING_WEBHOOK, m->name, "conversion");
}

static void check_api_service(struct migrant *m, struct findings *f)
{
	findings_add(f, FINDING_AGGREGATED, m->name, NULL);
}

static void check_role(struct migrant *m, struct findings *f)
{
	if (migrant_is_default(m) &&
	    value_is(metadata_annotation(&m->value, "rbac.authorization.kubernetes.io/autoupdate"),
		     "false"))
		findings_add(f, FINDING_FIXED_ROLE, m->name, NULL);
}

static void check_binding(struct migrant *m, struct findings *f)
{
	check_role(m, f);
	if (migrant_is_default(m))
		return;
	VALUE_FOR(subject, value_get(&m->value, "subjects")) {
		const struct value *name = value_get(subject, "name");

		if (value_is(name, "system:nodes") || value_is(name, "system:bootstrappers")) {
			findings_add(f, FINDING_NODE_RIGHTS, m->name,
				     value_cstr(m->a, value_path(&m->value, "roleRef.name")));
			return;
		}
	}
}

/* Their controllers are part of the k3s server. A finalizer would block the deletion of a namespace. */
static void adapt_k3s(struct migrant *m, struct findings *f)
{
	migrant_drop_finalizers(m, "wrangler.cattle.io/");
	findings_add(f, FINDING_K3S, m->name, NULL);
}

static void adapt_k0s_chart(struct migrant *m, struct findings *f)
{
	migrant_drop_finalizers(m, "helm.k0sproject.io/");
	findings_add(f, FINDING_K0S, m->name, NULL);
}

/* k3s runs every chart as cluster-admin. */
static void keep_helm_role(struct migrant *m)
{
	value_set_str(m->a, need_annotations(m), HELM_ROLE,
		      helm_role_name(helm_role_of(&m->value) ?: HELM_CLUSTER_ADMIN));
}

static void adapt_chart_config(struct migrant *m, struct findings *f)
{
	migrant_drop_finalizers(m, "wrangler.cattle.io/");
	keep_helm_role(m);
	findings_add(f, FINDING_HELM_CHART, m->name, helm_role_name(helm_role_of(&m->value)));
}

/* A chart that no controller of the source has run does not begin to run here. [fields: unchecked] */
static void adapt_chart(struct migrant *m, struct findings *f)
{
	const bool ran =
		migrant_drop_finalizers(m, "wrangler.cattle.io/") ||
		(helm_role_of(&m->value) != HELM_NO_ROLE && !helm_chart_is_foreign(&m->value));
	const char *json, *problem, *file;
	const struct value *chart;
	struct value *status;

	keep_helm_role(m);
	json = arena_json_text(m->a, &m->value);
	chart = helm_object_read(m->a, BYTES_STR(json));
	problem = helm_chart_problem(m->a, chart);
	if (bytes_has_prefix(BYTES_STR(m->path), BYTES_STR("kube-system/rke2-")))
		problem = "a part of RKE2";
	if (!ran || metadata_annotation(&m->value, HELM_UNMANAGED) != NULL)
		problem = "not managed in the source";
	if (problem != NULL) {
		value_remove(need_annotations(m), HELM_ROLE);
		if (value_empty(need_annotations(m)))
			value_remove(value_get(&m->value, "metadata"), "annotations");
		findings_add(f, FINDING_K3S, m->name, problem);
		return;
	}
	value_set_str(m->a, need_annotations(m), HELM_MANAGED_BY, HELM_MANAGER);
	status = value_set(m->a, &m->value, "status", value_object());
	value_set_str(m->a, status, "adoptedHash", HELM_IMPORTED);
	file = helm_static_path(m->a, value_get(chart, "spec"));
	if (file != NULL)
		findings_add(f, FINDING_STATIC_CHART, m->name, file);
	findings_add(f, FINDING_HELM_CHART, m->name, helm_role_name(helm_role_of(&m->value)));
}

static const struct {
	const char *resource;
	void (*adapt)(struct migrant *m, struct findings *f);
} kinds[] = {
	{ "pods", adapt_pod },
	{ "replicationcontrollers", check_workload },
	{ "replicasets.apps", check_workload },
	{ "deployments.apps", check_workload },
	{ "statefulsets.apps", check_workload },
	{ "daemonsets.apps", check_workload },
	{ "jobs.batch", check_workload },
	{ "cronjobs.batch", check_cron_job },
	{ "persistentvolumes", adapt_volume },
	{ "persistentvolumeclaims", adapt_claim },
	{ "storageclasses.storage.k8s.io", check_storage_class },
	{ "volumesnapshotcontents.snapshot.storage.k8s.io", adapt_snapshot_content },
	{ "volumegroupsnapshotcontents.groupsnapshot.storage.k8s.io", adapt_snapshot_content },
	{ "secrets", adapt_secret },
	{ "services", adapt_service },
	{ "ingresses.networking.k8s.io", adapt_ingress },
	{ "ingressclasses.networking.k8s.io", check_ingress_class },
	{ "mutatingwebhookconfigurations.admissionregistration.k8s.io", check_webhooks },
	{ "validatingwebhookconfigurations.admissionregistration.k8s.io", check_webhooks },
	{ "customresourcedefinitions.apiextensions.k8s.io", adapt_definition },
	{ "apiservices.apiregistration.k8s.io", check_api_service },
	{ "clusterroles.rbac.authorization.k8s.io", check_role },
	{ "clusterrolebindings.rbac.authorization.k8s.io", check_binding },
	{ "helmcharts.helm.cattle.io", adapt_chart },
	{ "helmchartconfigs.helm.cattle.io", adapt_chart_config },
	{ "charts.helm.k0sproject.io", adapt_k0s_chart },
	{ "addons.k3s.cattle.io", adapt_k3s },
	{ "etcdsnapshotfiles.k3s.cattle.io", adapt_k3s },
};

void migrant_adapt(struct migrant *m, struct findings *f)
{
	if (m->dropped != NULL)
		findings_add(f, FINDING_UNKNOWN_FIELD, m->name, m->dropped);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		if (migrant_is(m, kinds[i].resource))
			kinds[i].adapt(m, f);
	}
}
