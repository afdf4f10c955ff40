/* SPDX-License-Identifier: Apache-2.0 */
/* What the content of objects lets a node read and write (Kubernetes: api/v1/pod, admission/noderestriction). */
#include "api/machinery/tripod/wireguard_key.h"
#include "api/server/auth/authz_node.h"
#include "net/tls/pki.h"
#include "tests/unit/tables.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

static struct arena a;

static void print_ref(void *out, enum node_object type, struct bytes name)
{
	buf_printf(out, "%c:%.*s ", type, (int)name.len, name.data);
}

static void print_secret(void *out, struct bytes ns, struct bytes name)
{
	buf_printf(out, "%.*s/%.*s ", (int)ns.len, ns.data, (int)name.len, name.data);
}

#define ENV(source)       "[{env: [{}, {valueFrom: {" source ": {name: x}}}]}]"
#define VOLUME(source)    "volumes: [{emptyDir: {}}, {name: v, " source "}]"
#define PROJECTED(source) VOLUME("projected: {sources: [{downwardAPI: {}}, {" source "}]}")

/* The spec of a pod, its references by enum node_object, and why it cannot be a mirror pod. */
static const char *const specs[][3] = {
	{ VOLUME("hostPath: {path: /}"), "", NULL },
	{ PROJECTED("downwardAPI: {}"), "", NULL },
	{ "serviceAccountName: x", "a:x ", "reference serviceaccounts" },
	{ "imagePullSecrets: [{name: x}, {name: z}]", "s:x s:z ", "reference secrets" },
	{ "containers: " ENV("secretKeyRef"), "s:x ", "reference secrets" },
	{ "initContainers: " ENV("configMapKeyRef"), "c:x ", "reference configmaps" },
	{ "ephemeralContainers: " ENV("secretKeyRef"), "s:x ", "reference secrets" },
	{ "containers: [{envFrom: [{secretRef: {name: x}}, {configMapRef: {name: z}}]}]",
	  "s:x c:z ", "reference secrets" },
	{ VOLUME("secret: {secretName: x}"), "s:x ", "reference secrets" },
	{ VOLUME("csi: {nodePublishSecretRef: {name: x}}"), "s:x ", "reference secrets" },
	{ VOLUME("configMap: {name: x}"), "c:x ", "reference configmaps" },
	{ VOLUME("persistentVolumeClaim: {claimName: x}"), "p:x ",
	  "reference persistentvolumeclaims" },
	{ VOLUME("ephemeral: {}"), "p:pod-v ", "(via ephemeral volumes)" },
	{ VOLUME("csi: {driver: d}"), "", "reference csidrivers" },
	{ VOLUME("glusterfs: {endpoints: e}"), "", "reference endpoints" },
	{ PROJECTED("secret: {name: x}"), "s:x ", "reference secrets" },
	{ PROJECTED("configMap: {name: x}"), "c:x ", "reference configmaps" },
	{ PROJECTED("serviceAccountToken: {}"), "", "reference serviceaccounts" },
	{ PROJECTED("clusterTrustBundle: {}"), "", "reference clustertrustbundles" },
	{ PROJECTED("podCertificate: {}"), "", "reference podcertificates" },
	{ "resourceClaims: [{name: c, resourceClaimName: x}]", "r:x ", "reference resourceclaims" },
	{ "resourceClaims: [{name: c, resourceClaimTemplateName: t}]", "r:made ",
	  "reference resourceclaims" },
};

#define OWNER "apiVersion: v1, kind: Node, name: n1, uid: u, controller: true"
#define MIRROR(owner)                                                                              \
	"metadata: {name: pod, annotations: {kubernetes.io/config.mirror: m}, "                    \
	"ownerReferences: [{" owner "}]}"

TEST(authz_node_refs, a_pod_refers_to_what_it_names)
{
	scoped_buf out = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(specs); i++) {
		buf_reset(&out);
		node_refs_of_pod(
			YAML(&a,
			     "{metadata: {name: pod}, spec: {%s}, status: {"
			     "extendedResourceClaimStatus: {resourceClaimName: e}, "
			     "resourceClaimStatuses: [{name: b, resourceClaimName: other}, "
			     "{name: c, resourceClaimName: made}]}}",
			     specs[i][0]),
			print_ref, &out);
		CHECK_STR(arena_text(&a, buf_bytes(&out)), arena_printf(&a, "%sr:e ", specs[i][1]));
	}
}

TEST(authz_node_refs, a_volume_refers_to_the_secrets_that_nodes_need)
{
	static const char *const rows[][2] = {
		{ "azureFile: {secretName: x}", "claim/x " },
		{ "azureFile: {secretName: x, secretNamespace: own}", "own/x " },
		{ "rbd: {secretRef: {name: x}}", "claim/x " },
		{ "csi: {nodeStageSecretRef: {name: x, namespace: own}}", "own/x " },
		{ "csi: {controllerPublishSecretRef: {name: x, namespace: own}}", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf out = { 0 };

		node_secrets_of_volume(
			YAML(&a, "{spec: {claimRef: {namespace: claim}, %s}}", rows[i][0]),
			print_secret, &out);
		CHECK_STR(arena_text(&a, buf_bytes(&out)), rows[i][1]);
	}
}

/* ---- NodeRestriction ---- */

#define KEY(letter)                                                                                \
	"annotations: {" WG_KEY_NOTE ": " letter "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=}"

static void open_cluster(struct fixture *f)
{
	static const char *const objects[] = {
		"v1, kind: Node, metadata: {name: n1, uid: u, " KEY("B") "}",
		"v1, kind: Node, metadata: {name: n2, " KEY("C") "}",
		"v1, kind: Node, metadata: {name: n3}",
		"v1, kind: ConfigMap, metadata: {name: c, namespace: a, " KEY("D") "}",
		"v1, kind: Pod, metadata: {name: other, namespace: a, uid: u}, spec: {nodeName: "
		"n2}",
		"v1, kind: Pod, metadata: {name: own, namespace: a, uid: u}, spec: {nodeName: n1, "
		"volumes: [{name: e, ephemeral: {}}, {persistentVolumeClaim: {claimName: c}}]}",
		"v1, kind: PersistentVolumeClaim, metadata: {name: own-e, namespace: a}, spec: "
		"{volumeName: e}",
		"v1, kind: PersistentVolume, metadata: {name: e}, spec: {csi: {driver: d}}",
		"storage.k8s.io/v1, kind: CSIDriver, metadata: {name: d}, spec: {tokenRequests: "
		"[{audience: disk}]}",
	};

	fixture_open(f);
	for (size_t i = 0; i < ARRAY_SIZE(objects); i++)
		fake_put(f, table_json(&a, YAML(&a, "{apiVersion: %s}", objects[i])));
	fixture_open_auth(f, NULL);
}

/* Without `old` it creates, and without `object` it deletes. */
struct write {
	const char *group, *resource, *name, *object, *old, *refusal;
};

static void check_write(struct fixture *f, size_t row, struct write w)
{
	struct admission ad = { .r = request_of(f, "system:node:n1",
						(const char *[]){ "system:nodes", NULL }),
				.operation = OPERATION_CREATE };

	if (w.old != NULL)
		ad.operation = w.object != NULL ? OPERATION_UPDATE : OPERATION_DELETE;
	ad.r->at = attributes_of(&a, "", w.group, w.resource, "a", w.name);
	ad.r->object = *YAML(&a, "{%s}", w.object ?: "");
	ad.r->old = *YAML(&a, "{%s}", w.old ?: "");
	CHECK_REFUSAL(row, node_restriction_admit(&ad), w.refusal);
}

TEST(authz_node_restriction, a_mirror_pod_refers_to_no_other_object)
{
	struct fixture f;

	open_cluster(&f);
	for (size_t i = 0; i < ARRAY_SIZE(specs); i++) {
		const char *pod =
			arena_printf(&a, MIRROR(OWNER) ", spec: {nodeName: n1, %s}", specs[i][0]);

		check_write(&f, i, (struct write){ "", "pods", "", pod, NULL, specs[i][2] });
	}
	fixture_close(&f);
}

#define HERE           "spec: {nodeName: n1}"
#define NEW_POD(owner) "", "pods", "", MIRROR(owner) ", " HERE, NULL
#define NODE           "", "nodes", "n1"
#define LABELS(labels) "metadata: {labels: {" labels "}}"
#define CLAIM          "", "persistentvolumeclaims/status", "c"
#define SLICE          "resource.k8s.io", "resourceslices", "s"
#define TOKEN(pod, audiences)                                                                      \
	"", "serviceaccounts/token", "s",                                                          \
		"spec: {boundObjectRef: {apiVersion: v1, kind: Pod, " pod                          \
		"}, audiences: [" audiences "]}",                                                  \
		NULL

TEST(authz_node_restriction, a_node_changes_only_what_a_kubelet_reports)
{
	static const struct write rows[] = {
		{ NEW_POD(OWNER "}, {" OWNER), "a single owner" },
		{ NEW_POD(OWNER ", blockOwnerDeletion: true"), "blockOwnerDeletion" },
		{ NEW_POD("apiVersion: v2, kind: Node, name: n1"), "an owner reference" },
		{ NEW_POD("apiVersion: v1, kind: Pod, name: n1"), "an owner reference" },
		{ NEW_POD("apiVersion: v1, kind: Node, name: n2"), "an owner reference" },
		{ "", "pods", "", "metadata: {generateName: g-}", NULL, "\"g-\" is forbidden" },
		{ "", "pods/status", "own", HERE, NULL, "unexpected operation" },
		{ "", "pods/status", "own", "status: {resourceClaimStatuses: [{}]}", HERE,
		  "resource claim" },
		{ "", "pods/binding", "own", "", NULL, "unexpected pod subresource" },
		{ "", "pods/eviction", "own", "" },
		{ "", "pods/eviction", "", "metadata: {name: own}" },
		{ "", "pods/eviction", "", "", NULL, "could not determine" },
		{ "", "pods/eviction", "own", "", "", "unexpected operation" },
		{ "", "pods/eviction", "other", "", NULL, "can only evict" },
		{ "", "pods/eviction", "none", "", NULL, "not found" },
		{ NODE,
		  LABELS("a: b, xk8s.io/a: b, kubernetes.io/os: b, x.node.kubernetes.io/a: b") },
		{ NODE, LABELS("x.kubernetes.io/a: b, k8s.io/a: b"), NULL,
		  "labels: k8s.io/a, x.kubernetes.io/a" },
		{ NODE, LABELS("k8s.io/a: b"), LABELS("k8s.io/a: b") },
		{ NODE, LABELS("k8s.io/a: c"), LABELS("k8s.io/a: b"), "modify labels" },
		{ NODE, "", LABELS("node-restriction.kubernetes.io/a: ''"), "modify labels" },
		{ NODE, "spec: {configSource: {a: b}}", NULL, "configSource" },
		{ NODE, "spec: {configSource: {a: b}}", "", "configSource" },
		{ NODE, "", "spec: {configSource: {a: b}}" },
		{ NODE, "metadata: {" KEY("B") "}", "" },
		{ NODE, "metadata: {" KEY("C") "}", "", "belongs to node \"n2\"" },
		{ NODE, "metadata: {" KEY("C") "}", "metadata: {" KEY("C") "}" },
		{ NODE, "metadata: {" KEY("D") "}", "" },
		{ CLAIM, "metadata: {resourceVersion: '2', managedFields: [{}]}", "" },
		{ CLAIM, "status: {capacity: {storage: 2}}", "status: {conditions: [{}]}" },
		{ CLAIM, "status: {phase: Lost}", "", "fields other than" },
		{ CLAIM, "", NULL, "unexpected operation" },
		{ "", "persistentvolumeclaims", "c", "", "", "only update PVC status" },
		{ TOKEN("name: own, uid: u", "disk") },
		{ TOKEN("name: own, uid: u", "vault"), "not found in pod spec" },
		{ TOKEN("name: own, uid: u", "disk, disk"), "0 or 1 audiences" },
		{ TOKEN("name: own, uid: old", ""), "does not match" },
		{ TOKEN("name: own", ""), "without a uid" },
		{ TOKEN("uid: u", ""), "not bound to a pod" },
		{ TOKEN("name: none, uid: u", ""), "\"none\" not found" },
		{ TOKEN("name: other, uid: u", ""), "different node" },
		{ "", "serviceaccounts/token", "s",
		  "spec: {boundObjectRef: {apiVersion: v1, kind: Secret, name: own}}", NULL,
		  "not bound to a pod" },
		{ SLICE, HERE },
		{ SLICE, NULL, HERE },
		{ SLICE, "", NULL, "can only create" },
		{ SLICE, NULL, "", "can only delete" },
		{ "storage.k8s.io", "csinodes", "", "metadata: {name: n1}" },
		{ "storage.k8s.io", "csinodes", "n2", "", "", "same name" },
	};
	struct fixture f;

	open_cluster(&f);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		check_write(&f, i, rows[i]);
	fixture_close(&f);
}

TEST(authz_node_restriction, a_node_requests_kubelet_certificates_only_for_its_name)
{
	static const char *const rows[][3] = {
		{ "kubelet-serving", "system:node:n1" },
		{ "kubelet-serving", "system:node:n2", "CN=system:node:n1" },
		{ "kubelet-serving", NULL, "unable to parse" },
		{ "kube-apiserver-client-kubelet", "n1", "CN=system:node:n1" },
		{ "kube-apiserver-client", "n1" },
	};
	struct fixture f;

	fixture_open(&f);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct write w = { "certificates.k8s.io", "certificatesigningrequests", "",
				   .refusal = rows[i][2] };
		scoped_buf pem = { 0 };
		struct value request;

		if (rows[i][1] != NULL)
			CHECK_OK(pki_create_request(&(struct pki_request){ rows[i][1] },
						    arena_printf(&a, "%s/%zu.key", test_dir(), i),
						    &pem));
		request = value_str(arena_text(&a, buf_bytes(&pem)));
		w.object = arena_printf(&a, "spec: {signerName: kubernetes.io/%s, request: %s}",
					rows[i][0], table_json(&a, &request));
		check_write(&f, i, w);
	}
	fixture_close(&f);
}

/* ---- the authorizer ---- */

static void put_object(struct node_graph *g, const char *key, const char *yaml)
{
	node_graph_put(g, BYTES_STR(key), table_store(&a, yaml));
}

/* The verbs that the node n1 may use, by the authorizer or because it serves Ingress. */
static const char *list_verbs(struct node_graph *g, const char *group, const char *resource,
			      const char *ns, const char *name)
{
	static const char *const verbs[] = { "get",    "list",  "watch",  "create",
					     "update", "patch", "delete", "deletecollection" };
	const char *text = "", *reason;

	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
		struct attributes at = attributes_of(&a, verbs[i], group, resource, ns, name);

		if (node_decide(g, &(struct rbac_rules){ 0 }, "n1", &at, &a, &reason) ==
			    DECISION_ALLOW ||
		    node_may_serve(g, &at))
			text = arena_printf(&a, "%s %s", text, verbs[i]);
	}
	return text + (text[0] == ' ');
}

#define READ       "get list watch"
#define NGINX      "nginx.ingress.kubernetes.io/"
#define PEER(spec) "{apiVersion: tripod.io/v1, kind: BGPPeer, spec: {" spec "}}"

TEST(authz_node, each_resource_has_its_verbs_and_no_others)
{
	static const char *const rows[][5] = {
		{ "", "secrets", "a", "x", READ },
		{ "", "secrets", "b", "x", "" },
		{ "", "secrets/status", "a", "x", "" },
		{ "", "configmaps", "a", "x", "" },
		{ "", "persistentvolumeclaims", "a", "x", "get" },
		{ "", "persistentvolumeclaims/status", "a", "x", "update patch" },
		{ "", "persistentvolumeclaims/other", "a", "x", "" },
		{ "", "serviceaccounts", "a", "x", "get" },
		{ "", "serviceaccounts/token", "a", "x", "create" },
		{ "", "serviceaccounts/token", "a", "", "" },
		{ "", "nodes", "", "n1", READ " create update patch" },
		{ "", "nodes", "", "n2", "create update patch" },
		{ "", "nodes/status", "", "n1", "update patch" },
		{ "", "nodes/proxy", "", "n1", "" },
		{ "", "pods", "a", "p", READ " create delete" },
		{ "", "pods", "a", "q", "create delete" },
		{ "", "pods/status", "a", "p", "update patch" },
		{ "", "pods/eviction", "a", "p", "create" },
		{ "", "pods/exec", "a", "p", "" },
		{ "coordination.k8s.io", "leases", "kube-node-lease", "n1",
		  "get create update patch delete" },
		{ "coordination.k8s.io", "leases", "kube-node-lease", "n2", "create" },
		{ "coordination.k8s.io", "leases", "a", "n1", "" },
		{ "storage.k8s.io", "csinodes", "", "n1", "get create update patch delete" },
		{ "storage.k8s.io", "csinodes", "", "n2", "create" },
		{ "storage.k8s.io", "csinodes/other", "", "n1", "" },
		{ "resource.k8s.io", "resourceslices", "", "x", "create" },
		{ "resource.k8s.io", "resourceslices/other", "", "x", "" },
		{ "", "secrets", "web", "tls", READ },
		{ "", "secrets", "web", "users", READ },
		{ "", "secrets", "web", "clients", READ },
		{ "", "configmaps", "web", "headers", READ },
		{ "", "secrets", "web", "headers", "" },
		{ "", "secrets/status", "web", "tls", "" },
		{ "", "services", "web", "tls", "" },
		{ "example.org", "secrets", "web", "tls", "" },
		{ "", "configmaps", "kube-system", "tripod-dns", READ },
		{ "", "configmaps", "a", "tripod-dns", "" },
		{ "", "secrets", "kube-system", "tripod-dns", "" },
		{ "", "secrets", "kube-system", "tripod-registries", "get" },
		{ "", "secrets", "a", "tripod-registries", "" },
	};
	struct node_graph *g = node_graph_new();

	put_object(g, "/registry/pods/a/p",
		   "{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: a}, spec: {"
		   "nodeName: n1, serviceAccountName: x, imagePullSecrets: [{name: x}], "
		   "volumes: [{persistentVolumeClaim: {claimName: x}}]}}");
	put_object(g, "/registry/ingress/web/i",
		   "{apiVersion: networking.k8s.io/v1, kind: Ingress, "
		   "spec: {ingressClassName: tripod, tls: [{secretName: tls}]}, "
		   "metadata: {namespace: web, annotations: {" NGINX "auth-type: basic, " NGINX
		   "auth-secret: users, " NGINX "auth-tls-secret: web/clients, " NGINX
		   "custom-headers: web/headers}}}");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *got = list_verbs(g, rows[i][0], rows[i][1], rows[i][2], rows[i][3]);

		if (strcmp(got, rows[i][4]) != 0)
			test_fail(__FILE__, __LINE__, "row %zu: %s", i, got);
	}
	node_graph_free(g);
}

TEST(authz_node_ingress, a_password_is_readable_while_a_bgp_peer_names_it)
{
	static const char peer[] = PEER("passwordSecret: {namespace: a, name: x}");
	struct node_graph *g = node_graph_new();

	put_object(g, "/peers/1", peer);
	put_object(g, "/peers/2", peer);
	node_graph_remove(g, BYTES_STR("/peers/1"));
	node_graph_clear(g, BYTES_STR("/others/"));
	CHECK_STR(list_verbs(g, "", "secrets", "a", "x"), READ);
	put_object(g, "/peers/2", PEER(""));
	CHECK_STR(list_verbs(g, "", "secrets", "a", "x"), "");
	put_object(g, "/peers/2", peer);
	node_graph_clear(g, BYTES_STR("/peers/"));
	CHECK_STR(list_verbs(g, "", "secrets", "a", "x"), "");
	node_graph_free(g);
}
