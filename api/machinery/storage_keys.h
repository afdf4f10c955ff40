/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keys of API objects in the store: "/registry/<prefix>/<namespace>/<name>", as kube-apiserver writes
 * them. These constants are for code that knows its kind:
 *
 *   arena_printf(a, KEYS_SERVICES "%s/%s", ns, name)
 *
 * Code for any kind uses kind_storage_key() of schema.h. A unit test checks that both agree.
 */
#ifndef API_MACHINERY_STORAGE_KEYS_H
#define API_MACHINERY_STORAGE_KEYS_H

#define KEYS_ROOT "/registry/"

#define KEYS_API_SERVICES            KEYS_ROOT "apiregistration.k8s.io/apiservices/"
#define KEYS_BGP_PEERS               KEYS_ROOT "bgppeers/"
#define KEYS_CLAIMS                  KEYS_ROOT "persistentvolumeclaims/"
#define KEYS_CLUSTER_ROLES           KEYS_ROOT "clusterroles/"
#define KEYS_CLUSTER_ROLE_BINDINGS   KEYS_ROOT "clusterrolebindings/"
#define KEYS_CONFIG_MAPS             KEYS_ROOT "configmaps/"
#define KEYS_CRDS                    KEYS_ROOT "apiextensions.k8s.io/customresourcedefinitions/"
#define KEYS_DISRUPTION_BUDGETS      KEYS_ROOT "poddisruptionbudgets/"
#define KEYS_ENDPOINT_SLICES         KEYS_ROOT "endpointslices/"
#define KEYS_INGRESSES               KEYS_ROOT "ingress/"
#define KEYS_INGRESS_CLASSES         KEYS_ROOT "ingressclasses/"
#define KEYS_KEPT_VOLUMES            KEYS_ROOT "keptvolumes/"
#define KEYS_IP_ADDRESSES            KEYS_ROOT "ipaddresses/"
#define KEYS_LIMIT_RANGES            KEYS_ROOT "limitranges/"
#define KEYS_MUTATING_BINDINGS       KEYS_ROOT "mutatingadmissionpolicybindings/"
#define KEYS_MUTATING_POLICIES       KEYS_ROOT "mutatingadmissionpolicies/"
#define KEYS_MUTATING_WEBHOOKS       KEYS_ROOT "mutatingwebhookconfigurations/"
#define KEYS_NAMESPACES              KEYS_ROOT "namespaces/"
#define KEYS_NODES                   KEYS_ROOT "minions/"
#define KEYS_PODS                    KEYS_ROOT "pods/"
#define KEYS_PRIORITY_CLASSES        KEYS_ROOT "priorityclasses/"
#define KEYS_PRIORITY_LEVELS         KEYS_ROOT "prioritylevelconfigurations/"
#define KEYS_REPLICATED_VOLUMES      KEYS_ROOT "replicatedvolumes/"
#define KEYS_REPLICATION_CONTROLLERS KEYS_ROOT "controllers/"
#define KEYS_CSI_DRIVERS             KEYS_ROOT "csidrivers/"
#define KEYS_RESOURCE_QUOTAS         KEYS_ROOT "resourcequotas/"
#define KEYS_RESOURCE_SLICES         KEYS_ROOT "resourceslices/"
#define KEYS_ROLES                   KEYS_ROOT "roles/"
#define KEYS_ROLE_BINDINGS           KEYS_ROOT "rolebindings/"
#define KEYS_RUNTIME_CLASSES         KEYS_ROOT "runtimeclasses/"
#define KEYS_SECRETS                 KEYS_ROOT "secrets/"
#define KEYS_SERVICES                KEYS_ROOT "services/specs/"
#define KEYS_SERVICE_ACCOUNTS        KEYS_ROOT "serviceaccounts/"
#define KEYS_SERVICE_CIDRS           KEYS_ROOT "servicecidrs/"
#define KEYS_STORAGE_CLASSES         KEYS_ROOT "storageclasses/"
#define KEYS_VALIDATING_BINDINGS     KEYS_ROOT "validatingadmissionpolicybindings/"
#define KEYS_VALIDATING_POLICIES     KEYS_ROOT "validatingadmissionpolicies/"
#define KEYS_VALIDATING_WEBHOOKS     KEYS_ROOT "validatingwebhookconfigurations/"
#define KEYS_VOLUMES                 KEYS_ROOT "persistentvolumes/"
#define KEYS_VOLUME_ATTACHMENTS      KEYS_ROOT "volumeattachments/"

/* The end of the range of all pods. */
#define KEYS_PODS_END KEYS_ROOT "pods0"
/* One key for each allocated node port. */
#define KEYS_NODE_PORTS KEYS_ROOT "ranges/servicenodeports/"

#endif
