/* SPDX-License-Identifier: Apache-2.0 */
/* step: which objects of a source stay behind. docs/reference/migration.md lists the same for users. */
#include <fnmatch.h>

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/api_names.h"
#include "api/machinery/tripod/fencing.h"
#include "api/server/settings/secret.h"
#include "cli/migrate/migrant.h"
#include "master/backup/settings.h"
#include "master/keys/cluster_keys.h"
#include "master/manifests/manifest.h"

#define LEASES "leases.coordination.k8s.io/"

static const char *const of_nodes[] = {
	"nodes",
	"csinodes.storage.k8s.io",
	"csistoragecapacities.storage.k8s.io",
	"volumeattachments.storage.k8s.io",
	"replicatedvolumes.tripod.io",
	"keptvolumes.tripod.io",
	"resourceslices.resource.k8s.io",
	"podcertificaterequests.certificates.k8s.io",
	(LEASES "kube-node-lease"),
	(LEASES "kube-system/" FENCING_LEASE_PREFIX "*"),
	"secrets/kube-system/*.node-password.*",
	NULL,
};

static const char *const of_control_plane[] = {
	"ranges",
	"masterleases",
	"peerserverleases",
	"services/default/kubernetes",
	"endpoints/default/kubernetes",
	"endpointslices.discovery.k8s.io/default/kubernetes",
	"servicecidrs.networking.k8s.io/kubernetes",
	"priorityclasses.scheduling.k8s.io/system-*",
	"clustertrustbundles.certificates.k8s.io/kubernetes.io:kube-apiserver-serving:*",
	"configmaps/kube-public/cluster-info",
	"configmaps/kube-system/extension-apiserver-authentication",
	"configmaps/kube-system/kube-apiserver-legacy-service-account-token-tracking",
	"configmaps/kube-system/kubeadm-config",
	"configmaps/kube-system/kubelet-config",
	("configmaps/kube-system/" API_NAMES_CONFIG_MAP),
	("configmaps/kube-system/" BACKUP_REMINDER),
	(LEASES "kube-system/apiserver-*"),
	(LEASES "kube-system/kube-controller-manager"),
	(LEASES "kube-system/kube-scheduler"),
	(LEASES "kube-system/tripod-*"),
	"secrets/kube-system/kubeadm-certs",
	"secrets/kube-system/k3s-serving",
	"secrets/kube-system/rke2-serving",
	"secrets/kube-system/tripod-acme-order-*",
	"secrets/kube-system/tripod-acme-table*",
	"secrets/kube-system/tripod-gateway-*",
	"secrets/kube-system/tripod-guards-*",
	("secrets/kube-system/" CLUSTER_KEYS_SECRET),
	("secrets/kube-system/" BACKUP_SECRET),
	("secrets/kube-system/" SETTINGS_SECRET),
	/* For its upgrades, k0s lets every node change all workloads. */
	"clusterrolebindings.rbac.authorization.k8s.io/system:nodes:autopilot",
	/* With these two, credentials for the source would become valid here. */
	"secrets/kube-system/bootstrap-token-*",
	"certificatesigningrequests.certificates.k8s.io",
	NULL,
};

/* Their roles and ConfigMaps do no harm, and show how they were set up. */
static const char *const add_ons[] = {
	"services/kube-system/kube-dns",
	"endpoints/kube-system/kube-dns",
	"services/kube-system/rke2-coredns-*",
	"endpoints/kube-system/rke2-coredns-*",
	"deployments.apps/kube-system/coredns",
	"deployments.apps/kube-system/*dns-autoscaler",
	"deployments.apps/kube-system/konnectivity-agent*",
	"deployments.apps/kube-system/kube-dns",
	"deployments.apps/kube-system/rke2-coredns-*",
	"daemonsets.apps/kube-system/konnectivity-agent",
	"daemonsets.apps/kube-system/kube-proxy",
	"daemonsets.apps/kube-system/node*local*dns",
	"daemonsets.apps/kube-system/svclb-*",
	NULL,
};

static const char *const network_plugins[] = {
	"deployments.apps/kube-system/antrea-controller",
	"deployments.apps/kube-system/calico-*",
	"deployments.apps/calico-system",
	"deployments.apps/*/cilium-operator",
	"deployments.apps/*/tigera-operator",
	"daemonsets.apps/kube-system/antrea-agent",
	"daemonsets.apps/kube-system/aws-node",
	"daemonsets.apps/kube-system/*canal",
	"daemonsets.apps/kube-system/kindnet",
	"daemonsets.apps/kube-system/kube-router",
	"daemonsets.apps/kube-system/weave-net",
	"daemonsets.apps/*/calico-node",
	"daemonsets.apps/*/cilium",
	"daemonsets.apps/*/cilium-envoy",
	"daemonsets.apps/*/kube-flannel*",
	NULL,
};

static bool matches_any(const char *const *patterns, const char *name)
{
	for (; *patterns != NULL; patterns++) {
		if (**patterns == *name &&
		    fnmatch(*patterns, name, FNM_PATHNAME | FNM_LEADING_DIR) == 0)
			return true;
	}
	return false;
}

bool migrant_is_network_plugin(const char *name)
{
	return matches_any(network_plugins, name);
}

enum finding migrant_omitted_name(const char *name)
{
	if (matches_any(of_nodes, name))
		return FINDING_OF_NODES;
	if (matches_any(of_control_plane, name))
		return FINDING_OF_CONTROL_PLANE;
	if (matches_any(add_ons, name) || migrant_is_network_plugin(name))
		return FINDING_ADD_ON;
	return FINDING_NONE;
}

static bool is_of_control_plane(const struct migrant *m)
{
	const struct value *v = &m->value;

	if (migrant_is(m, "apiservices.apiregistration.k8s.io"))
		return value_path(v, "spec.service") == NULL;
	if (migrant_is(m, "ipaddresses.networking.k8s.io")) /* Made again with their Services. */
		return value_is(metadata_label(v, "ipaddress.kubernetes.io/managed-by"),
				"ipallocator.k8s.io");
	/* A master would delete the objects of a manifest whose record it finds without its file. */
	if (migrant_is(m, "configmaps"))
		return metadata_label(v, MANIFEST_LABEL) != NULL;
	/* k3s' installer of a chart loads it from k3s' own API server. */
	if (migrant_is(m, "jobs.batch"))
		return metadata_label(v, "helmcharts.helm.cattle.io/chart") != NULL;
	return strcmp(type_group(m->type), "flowcontrol.apiserver.k8s.io") == 0 &&
	       value_is(metadata_annotation(v, "apf.kubernetes.io/autoupdate-spec"), "true");
}

enum finding migrant_omitted_content(const struct migrant *m)
{
	if (migrant_is(m, "pods") &&
	    (metadata_annotation(&m->value, "kubernetes.io/config.mirror") != NULL ||
	     value_is(value_get(metadata_controller(&m->value), "kind"), "DaemonSet")))
		return FINDING_OF_NODES;
	/* The namespace of k3s' ServiceLB is a setting. */
	if (migrant_is(m, "daemonsets.apps") &&
	    metadata_label(&m->value, "svccontroller.k3s.cattle.io/nodeselector") != NULL)
		return FINDING_ADD_ON;
	return m->kind != NULL && is_of_control_plane(m) ? FINDING_OF_CONTROL_PLANE : FINDING_NONE;
}

bool migrant_is_default(const struct migrant *m)
{
	static const char *const names[] = { "namespaces/default",
					     "namespaces/kube-node-lease",
					     "namespaces/kube-public",
					     "namespaces/kube-system",
					     "serviceaccounts/*/default",
					     "configmaps/*/kube-root-ca.crt",
					     NULL };

	return matches_any(names, m->name) ||
	       value_is(metadata_label(&m->value, "kubernetes.io/bootstrapping"), "rbac-defaults");
}

bool migrant_is_derived(const struct migrant *m)
{
	static const char *const resources[] = { "pods",
						 "replicasets.apps",
						 "controllerrevisions.apps",
						 "jobs.batch",
						 "endpointslices.discovery.k8s.io",
						 NULL };

	return matches_any(resources, m->resource) && metadata_controller(&m->value) != NULL;
}
