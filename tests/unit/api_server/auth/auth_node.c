/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node authorizer with objects in the store, NodeRestriction by a table, and both used by
 * several threads while the store changes.
 */
#include <pthread.h>

#include "api/server/auth/authz_node.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

static const char pod_1[] =
	"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"p1\",\"namespace\":\"a\","
	"\"uid\":\"u1\"},\"spec\":{\"nodeName\":\"n1\","
	"\"serviceAccountName\":\"sa\",\"imagePullSecrets\":[{\"name\":\"pull\"}],"
	"\"containers\":[{\"name\":\"c\",\"env\":[{\"name\":\"E\",\"valueFrom\":{\"secretKeyRef\":{"
	"\"name\":\"env-secret\",\"key\":\"k\"}}}],"
	"\"envFrom\":[{\"configMapRef\":{\"name\":\"env-map\"}}]}],\"initContainers\":[{\"name\":"
	"\"i\",\"envFrom\":[{\"secretRef\":{\"name\":\"init-secret\"}}]}],"
	"\"volumes\":[{\"name\":\"s\",\"secret\":{\"secretName\":\"vol-secret\"}},{\"name\":\"m\","
	"\"configMap\":{\"name\":\"vol-map\"}},"
	"{\"name\":\"pr\",\"projected\":{\"sources\":[{\"secret\":{\"name\":\"proj-secret\"}},{"
	"\"configMap\":{\"name\":\"proj-map\"}},{\"serviceAccountToken\":{\"path\":\"t\"}},"
	"{\"serviceAccountToken\":{\"path\":\"v\",\"audience\":\"vault\"}}]}},"
	"{\"name\":\"c\",\"persistentVolumeClaim\":{\"claimName\":\"claim\"}},{\"name\":\"e\","
	"\"ephemeral\":{\"volumeClaimTemplate\":{\"spec\":{}}}}],"
	"\"resourceClaims\":[{\"name\":\"r\",\"resourceClaimName\":\"rc\"},{\"name\":\"g\","
	"\"resourceClaimTemplateName\":\"t\"}]},"
	"\"status\":{\"resourceClaimStatuses\":[{\"name\":\"g\",\"resourceClaimName\":\"rc-made\"}]"
	"}}";
static const char pod_2[] =
	"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"p2\",\"namespace\":\"a\","
	"\"uid\":\"u2\"},\"spec\":{\"nodeName\":\"n2\","
	"\"containers\":[],\"volumes\":[{\"name\":\"s\",\"secret\":{\"secretName\":\"other\"}}]}}";
static const char unbound[] =
	"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"p3\",\"namespace\":\"a\","
	"\"uid\":\"u3\"},\"spec\":{\"containers\":[],"
	"\"volumes\":[{\"name\":\"s\",\"secret\":{\"secretName\":\"pending\"}}]}}";
static const char mirror[] =
	"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"m\",\"namespace\":\"a\","
	"\"annotations\":{\"kubernetes.io/config.mirror\":\"x\"}},"
	"\"spec\":{\"nodeName\":\"n1\",\"containers\":[],\"volumes\":[{\"name\":\"s\",\"secret\":{"
	"\"secretName\":\"sneaky\"}}]}}";
static const char volume[] =
	"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":{\"name\":\"pv\"},"
	"\"spec\":{\"claimRef\":{\"namespace\":\"a\",\"name\":\"claim\"},"
	"\"csi\":{\"driver\":\"d\",\"volumeHandle\":\"h\",\"nodeStageSecretRef\":{\"name\":"
	"\"stage\",\"namespace\":\"csi\"},"
	"\"controllerPublishSecretRef\":{\"name\":\"controller\",\"namespace\":\"csi\"}}}}";
static const char claim[] = "{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\","
			    "\"metadata\":{\"name\":\"claim\","
			    "\"namespace\":\"a\"},\"spec\":{\"volumeName\":\"pv\"}}";
static const char driver[] = "{\"apiVersion\":\"storage.k8s.io/"
			     "v1\",\"kind\":\"CSIDriver\",\"metadata\":{\"name\":\"d\"},"
			     "\"spec\":{\"tokenRequests\":[{\"audience\":\"disk\"}]}}";
static const char other_volume[] =
	"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":{\"name\":\"pv2\"},"
	"\"spec\":{\"claimRef\":{\"namespace\":\"b\",\"name\":\"claim\"}}}";
static const char attachment[] =
	"{\"apiVersion\":\"storage.k8s.io/"
	"v1\",\"kind\":\"VolumeAttachment\",\"metadata\":{\"name\":\"va\"},\"spec\":{\"attacher\":"
	"\"x\",\"nodeName\":\"n1\",\"source\":{}}}";
static const char slice_1[] =
	"{\"apiVersion\":\"resource.k8s.io/"
	"v1\",\"kind\":\"ResourceSlice\",\"metadata\":{\"name\":\"rs\"},\"spec\":{\"driver\":\"d\","
	"\"nodeName\":\"n1\",\"pool\":{\"name\":\"p\",\"generation\":0,\"resourceSliceCount\":1}}}";
static const char node_1[] =
	"{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{\"name\":\"n1\",\"uid\":\"u-n1\"}}";

static void open_nodes(struct fixture *f)
{
	static const char *const objects[] = { pod_1,  pod_2,        unbound,    mirror,
					       volume, other_volume, attachment, slice_1,
					       node_1, claim,        driver };

	fixture_open(f);
	for (size_t i = 0; i < ARRAY_SIZE(objects); i++)
		fake_put(f, objects[i]);
	fixture_open_auth(f, NULL);
}

static const char *const nodes_group[] = { "system:nodes", "system:authenticated", NULL };

static const struct {
	const char *verb, *group, *resource, *ns, *name, *selector;
	bool allowed;
	const char *reason;
} cases[] = {
	{ "get", "", "secrets", "a", "vol-secret", "", true, "" },
	{ "get", "", "secrets", "a", "env-secret", "", true, "" },
	{ "get", "", "secrets", "a", "init-secret", "", true, "" },
	{ "get", "", "secrets", "a", "proj-secret", "", true, "" },
	{ "get", "", "secrets", "a", "pull", "", true, "" },
	{ "watch", "", "secrets", "a", "vol-secret", "", true, "" },
	{ "get", "", "secrets", "csi", "stage", "", true, "" },
	{ "get", "", "secrets", "csi", "controller", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "get", "", "secrets", "a", "other", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "get", "", "secrets", "b", "vol-secret", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "get", "", "secrets", "a", "pending", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "get", "", "secrets", "a", "sneaky", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "get", "", "secrets", "a", "vol-map", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "list", "", "secrets", "a", "", "", false, "No Object name found" },
	{ "list", "", "secrets", "", "", "", false,
	  "can only read namespaced object of this type" },
	{ "delete", "", "secrets", "a", "vol-secret", "", false,
	  "can only read resources of this type" },
	{ "get", "", "configmaps", "a", "vol-map", "", true, "" },
	{ "get", "", "configmaps", "a", "env-map", "", true, "" },
	{ "get", "", "configmaps", "a", "proj-map", "", true, "" },
	{ "get", "", "configmaps", "a", "vol-secret", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "get", "", "persistentvolumeclaims", "a", "claim", "", true, "" },
	{ "get", "", "persistentvolumeclaims", "a", "p1-e", "", true, "" },
	{ "list", "", "persistentvolumeclaims", "a", "", "", false,
	  "can only get individual resources of this type" },
	{ "patch", "", "persistentvolumeclaims/status", "a", "claim", "", true, "" },
	{ "get", "", "persistentvolumes", "", "pv", "", true, "" },
	{ "get", "", "persistentvolumes", "", "pv2", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "get", "resource.k8s.io", "resourceclaims", "a", "rc", "", true, "" },
	{ "get", "resource.k8s.io", "resourceclaims", "a", "rc-made", "", true, "" },
	{ "get", "resource.k8s.io", "resourceclaims", "a", "t", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "get", "storage.k8s.io", "volumeattachments", "", "va", "", true, "" },
	{ "get", "resource.k8s.io", "resourceslices", "", "rs", "", true, "" },
	{ "list", "resource.k8s.io", "resourceslices", "", "", "spec.nodeName=n1", true, "" },
	{ "list", "resource.k8s.io", "resourceslices", "", "", "", false,
	  "can only list/watch/deletecollection resourceslices with nodeName field selector" },
	{ "create", "", "serviceaccounts/token", "a", "sa", "", true, "" },
	{ "create", "", "serviceaccounts/token", "a", "default", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "create", "", "serviceaccounts", "a", "sa", "", false,
	  "can only create token subresource of serviceaccount" },
	{ "update", "coordination.k8s.io", "leases", "kube-node-lease", "n1", "", true, "" },
	{ "update", "coordination.k8s.io", "leases", "kube-node-lease", "n2", "", false,
	  "can only access node lease with the same name as the requesting node" },
	{ "create", "coordination.k8s.io", "leases", "kube-node-lease", "", "", true, "" },
	{ "get", "coordination.k8s.io", "leases", "kube-system", "n1", "", false,
	  "can only access leases in the \"kube-node-lease\" system namespace" },
	{ "patch", "coordination.k8s.io", "leases", "kube-system", "tripod-fencing-n1", "", true,
	  "" },
	{ "patch", "coordination.k8s.io", "leases", "kube-system", "tripod-fencing-n2", "", false,
	  "can only access leases in the \"kube-node-lease\" system namespace" },
	{ "create", "coordination.k8s.io", "leases", "kube-system", "", "", true, "" },
	{ "create", "coordination.k8s.io", "leases", "a", "", "", false,
	  "can only access leases in the \"kube-node-lease\" system namespace" },
	{ "list", "coordination.k8s.io", "leases", "kube-node-lease", "", "", false,
	  "can only get, create, update, patch, or delete a node lease" },
	{ "get", "storage.k8s.io", "csinodes", "", "n1", "", true, "" },
	{ "get", "storage.k8s.io", "csinodes", "", "n2", "", false,
	  "can only access CSINode with the same name as the requesting node" },
	{ "get", "", "nodes", "", "n1", "", true, "" },
	{ "list", "", "nodes", "", "", "", false,
	  "node 'n1' cannot read all nodes, only its own Node object" },
	{ "get", "", "nodes", "", "n2", "", false,
	  "node 'n1' cannot read 'n2', only its own Node object" },
	{ "patch", "", "nodes/status", "", "n1", "", true, "" },
	{ "delete", "", "nodes", "", "n1", "", false, "" },
	{ "list", "", "pods", "", "", "spec.nodeName=n1", true, "" },
	{ "list", "", "pods", "", "", "status.phase!=Failed,spec.nodeName==n1", true, "" },
	{ "list", "", "pods", "", "", "spec.nodeName=n2", false,
	  "can only list/watch pods with spec.nodeName field selector" },
	{ "list", "", "pods", "", "", "spec.nodeName!=n1", false,
	  "can only list/watch pods with spec.nodeName field selector" },
	{ "list", "", "pods", "", "", "metadata.name=a\\,spec.nodeName=n1", false,
	  "can only list/watch pods with spec.nodeName field selector" },
	{ "list", "", "pods", "", "", "spec.nodeName=n12", false,
	  "can only list/watch pods with spec.nodeName field selector" },
	{ "get", "", "pods", "a", "p1", "", true, "" },
	{ "get", "", "pods", "a", "p2", "", false,
	  "no relationship found between node 'n1' and this object" },
	{ "patch", "", "pods/status", "a", "p1", "", true, "" },
	{ "create", "", "pods/eviction", "a", "p1", "", true, "" },
	{ "update", "", "pods", "a", "p1", "", false, "" },
	{ "list", "", "services", "", "", "", true, "" },
	{ "create", "", "events", "a", "", "", true, "" },
	{ "create", "authentication.k8s.io", "tokenreviews", "", "", "", true, "" },
	{ "list", "apps", "deployments", "a", "", "", false, "" },
};

TEST(authz_node, allows_objects_that_its_pods_refer_to)
{
	struct fixture f;

	open_nodes(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct api_request *r = request_of(&f, "system:node:n1", nodes_group);
		struct attributes at = attributes_of(&f.arena, cases[i].verb, cases[i].group,
						     cases[i].resource, cases[i].ns, cases[i].name);
		const char *reason;
		bool allowed;

		at.field_selector = cases[i].selector;
		allowed = api_authorize(&f.server, &r->user, &at, &f.arena, &reason) ==
			  DECISION_ALLOW;
		if (allowed != cases[i].allowed || strcmp(reason, cases[i].reason) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: %s %s %s: %d \"%s\"", i,
				  cases[i].verb, cases[i].resource, cases[i].name, allowed, reason);
	}
	fixture_close(&f);
}

static bool may_get(struct fixture *f, const char *user, const char *const *groups,
		    const char *resource, const char *name)
{
	const struct api_request *r = request_of(f, user, groups);
	const struct attributes at = attributes_of(&f->arena, "get", "", resource, "a", name);

	return api_authorize(&f->server, &r->user, &at, &f->arena, NULL) == DECISION_ALLOW;
}

TEST(authz_node, follows_pods_in_the_store)
{
	static const char *const others[] = { "system:authenticated", NULL };
	struct fixture f;

	open_nodes(&f);
	CHECK(may_get(&f, "system:node:n2", nodes_group, "secrets", "other"));
	/* A node must also be in the group system:nodes. */
	CHECK(!may_get(&f, "system:node:n2", others, "secrets", "other"));
	CHECK(!may_get(&f, "n2", nodes_group, "secrets", "other"));
	CHECK(!may_get(&f, "system:node:", nodes_group, "secrets", "other"));
	fake_delete(&f, "/registry/pods/a/p2");
	fixture_settle(&f);
	CHECK(!may_get(&f, "system:node:n2", nodes_group, "secrets", "other"));
	fake_put(&f, "{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"p3\","
		     "\"namespace\":\"a\"},\"spec\":{\"nodeName\":\"n2\",\"containers\":[],"
		     "\"volumes\":[{\"name\":\"s\",\"secret\":{\"secretName\":\"pending\"}}]}}");
	fixture_settle(&f);
	CHECK(may_get(&f, "system:node:n2", nodes_group, "secrets", "pending"));
	fake_delete(&f, "/registry/persistentvolumes/pv");
	fixture_settle(&f);
	CHECK(may_get(&f, "system:node:n1", nodes_group, "persistentvolumeclaims", "claim"));
	CHECK(!may_get(&f, "system:node:n1", nodes_group, "persistentvolumes", "pv"));
	fake_cancel_watches(&f);
	fixture_settle(&f);
	CHECK(may_get(&f, "system:node:n2", nodes_group, "secrets", "pending"));
	fixture_close(&f);
}

#define INGRESS(name, class, secret)                                                               \
	"{\"apiVersion\":\"networking.k8s.io/v1\",\"kind\":\"Ingress\",\"metadata\":{\"name\":"    \
	"\"" name                                                                                  \
	"\",\"namespace\":\"a\"},\"spec\":{\"ingressClassName\":\"" class "\",\"tls\":[{"          \
									  "\"secretName\":"        \
									  "\"" secret "\"}]}}"
/* Names a Secret and a ConfigMap in annotations. */
#define INGRESS_WITH_NOTES(secret, config_map)                                                     \
	"{\"apiVersion\":\"networking.k8s.io/v1\",\"kind\":\"Ingress\",\"metadata\":{\"name\":"    \
	"\"c\",\"namespace\":\"a\",\"annotations\":{"                                              \
	"\"nginx.ingress.kubernetes.io/auth-tls-secret\":\"" secret "\","                          \
	"\"nginx.ingress.kubernetes.io/custom-headers\":\"" config_map                             \
	"\"}},\"spec\":{\"ingressClassName\":\"tripod\"}}"
#define CLASS(name, controller)                                                                    \
	"{\"apiVersion\":\"networking.k8s.io/v1\",\"kind\":\"IngressClass\",\"metadata\":{"        \
	"\"name\":\"" name "\"},\"spec\":{\"controller\":\"" controller "\"}}"

TEST(authz_node, agents_may_read_passwords_of_bgp_peers)
{
	static const char *const agents[] = { "system:nodes", "tripod:agents", NULL };
	static const char node[] = "system:node:n9";
	struct fixture f;

	open_nodes(&f);
	CHECK(!may_get(&f, node, agents, "secrets", "router"));
	fake_put(&f, "{\"apiVersion\":\"tripod.io/"
		     "v1\",\"kind\":\"BGPPeer\",\"metadata\":{\"name\":\"r\"},"
		     "\"spec\":{\"passwordSecret\":{\"namespace\":\"a\",\"name\":\"router\"}}}");
	fixture_settle(&f);
	CHECK(may_get(&f, node, agents, "secrets", "router"));
	CHECK(!may_get(&f, node, agents, "secrets", "other"));
	CHECK(!may_get(&f, node, nodes_group, "secrets", "router"));
	fake_delete(&f, "/registry/bgppeers/r");
	fixture_settle(&f);
	CHECK(!may_get(&f, node, agents, "secrets", "router"));
	fixture_close(&f);
}

TEST(authz_node, agents_may_read_secrets_of_ingresses)
{
	static const char *const agents[] = { "system:nodes", "tripod:agents", NULL };
	static const char node[] = "system:node:n9"; /* This node has no pods. */
	struct fixture f;

	open_nodes(&f);
	CHECK(!may_get(&f, node, agents, "secrets", "cert"));
	fake_put(&f, INGRESS("i", "tripod", "cert"));
	fake_put(&f, INGRESS("j", "edge", "edge-cert"));
	fake_put(&f, INGRESS("k", "nginx", "nginx-cert"));
	fixture_settle(&f);
	CHECK(may_get(&f, node, agents, "secrets", "cert"));
	CHECK(!may_get(&f, node, agents, "secrets", "other"));
	CHECK(!may_get(&f, node, agents, "configmaps", "cert"));
	/* A kubelet does not serve Ingress. */
	CHECK(!may_get(&f, node, nodes_group, "secrets", "cert"));
	CHECK(!may_get(&f, node, agents, "secrets", "nginx-cert"));
	/* The class may be created later, and several Ingresses may use the Secret. */
	CHECK(!may_get(&f, node, agents, "secrets", "edge-cert"));
	fake_put(&f, CLASS("edge", "tripod.io/ingress"));
	fake_put(&f, INGRESS("l", "edge", "cert"));
	fixture_settle(&f);
	CHECK(may_get(&f, node, agents, "secrets", "edge-cert"));
	CHECK(!may_get(&f, node, agents, "secrets", "client-cas"));
	fake_put(&f, INGRESS_WITH_NOTES("a/client-cas", "headers"));
	fake_put(&f, INGRESS("i", "tripod", "next"));
	fixture_settle(&f);
	CHECK(may_get(&f, node, agents, "secrets", "client-cas"));
	CHECK(may_get(&f, node, agents, "configmaps", "headers"));
	CHECK(!may_get(&f, node, agents, "secrets", "headers"));
	CHECK(may_get(&f, node, agents, "secrets", "next"));
	CHECK(may_get(&f, node, agents, "secrets", "cert"));
	fake_delete(&f, "/registry/ingress/a/l");
	fixture_settle(&f);
	CHECK(!may_get(&f, node, agents, "secrets", "cert"));
	fake_delete(&f, "/registry/ingressclasses/edge");
	fixture_settle(&f);
	CHECK(!may_get(&f, node, agents, "secrets", "edge-cert"));
	fake_put(&f, CLASS("tripod", "other.example/ingress"));
	fixture_settle(&f);
	CHECK(!may_get(&f, node, agents, "secrets", "next"));
	fixture_close(&f);
}

static bool may_read(struct fixture *f, const char *const *groups, const char *verb,
		     const char *resource, const char *selector, bool *ret_outline)
{
	struct api_request *r = request_of(f, "system:node:n1", groups);
	struct err *e;

	r->at = attributes_of(r->a, verb, "", resource, "", "");
	r->at.field_selector = selector;
	e = api_check_authorized(r);
	*ret_outline = r->shape == SHAPE_OUTLINE;
	err_free(e);
	return e == NULL;
}

TEST(authz_node, agents_read_outlines_of_all_pods_and_kubelets_only_their_own)
{
	static const char *const agents[] = { "system:nodes", "tripod:agents", NULL };
	/* The previous release allowed it by this role. */
	static const char role[] =
		"{\"apiVersion\":\"rbac.authorization.k8s.io/v1\",\"kind\":\"ClusterRole\","
		"\"metadata\":{\"name\":\"net\"},\"rules\":[{\"apiGroups\":[\"\"],"
		"\"resources\":[\"pods\",\"secrets\"],\"verbs\":[\"get\",\"list\",\"watch\"]}]}";
	static const char binding[] =
		"{\"apiVersion\":\"rbac.authorization.k8s.io/v1\",\"kind\":\"ClusterRoleBinding\","
		"\"metadata\":{\"name\":\"net\"},\"roleRef\":{\"apiGroup\":"
		"\"rbac.authorization.k8s.io\",\"kind\":\"ClusterRole\",\"name\":\"net\"},"
		"\"subjects\":[{\"apiGroup\":\"rbac.authorization.k8s.io\",\"kind\":\"Group\","
		"\"name\":\"tripod:agents\"}]}";
	struct fixture f;
	bool outline;

	open_nodes(&f);
	fake_put(&f, role);
	fake_put(&f, binding);
	fixture_settle(&f);
	CHECK(may_read(&f, agents, "watch", "pods", "spec.nodeName=n1", &outline) && !outline);
	CHECK(may_read(&f, agents, "watch", "pods", "", &outline) && outline);
	CHECK(may_read(&f, agents, "list", "pods", "spec.nodeName=n2", &outline) && outline);
	CHECK(!may_read(&f, agents, "get", "pods", "", &outline));
	CHECK(!may_read(&f, agents, "list", "secrets", "", &outline));
	CHECK(may_read(&f, agents, "watch", "services", "", &outline) && !outline);
	CHECK(may_read(&f, nodes_group, "watch", "pods", "spec.nodeName=n1", &outline) && !outline);
	CHECK(!may_read(&f, nodes_group, "watch", "pods", "", &outline));
	fixture_close(&f);
}

TEST(authz_node, an_outline_has_what_network_policies_need)
{
	static const char json[] =
		"{\"metadata\":{\"name\":\"p\",\"namespace\":\"a\",\"uid\":\"u\",\"labels\":{"
		"\"app\":"
		"\"web\"},\"annotations\":{\"secret\":\"x\"}},\"spec\":{\"volumes\":[{\"name\":"
		"\"v\"}],"
		"\"containers\":[{\"name\":\"c\",\"image\":\"i\",\"args\":[\"--password=x\"],"
		"\"ports\":[{"
		"\"name\":\"http\",\"containerPort\":80}],\"env\":[{\"name\":\"A\",\"value\":\"x\"}"
		"]}],"
		"\"nodeName\":\"n2\",\"hostNetwork\":true,\"initContainers\":[{\"name\":\"s\","
		"\"image\":"
		"\"i\",\"restartPolicy\":\"Always\"}]},\"status\":{\"phase\":\"Running\","
		"\"message\":"
		"\"x\",\"podIP\":\"10.0.0.1\",\"podIPs\":[{\"ip\":\"10.0.0.1\"}]}}";
	static const char want[] =
		"{\"metadata\":{\"name\":\"p\",\"namespace\":\"a\",\"uid\":\"u\",\"labels\":{"
		"\"app\":"
		"\"web\"}},\"spec\":{\"containers\":[{\"name\":\"c\",\"ports\":[{\"name\":\"http\","
		"\"containerPort\":80}]}],\"nodeName\":\"n2\",\"hostNetwork\":true,"
		"\"initContainers\":[{"
		"\"name\":\"s\",\"restartPolicy\":\"Always\"}]},\"status\":{\"phase\":\"Running\","
		"\"podIP\":\"10.0.0.1\",\"podIPs\":[{\"ip\":\"10.0.0.1\"}]}}";
	struct type t = type_builtin(K8S_CORE_V1_POD);
	scoped_buf stored = { 0 };
	scoped_buf outline = { 0 };
	scoped_buf got_json = { 0 };
	scoped_buf want_json = { 0 };
	struct value pod, got, expected;
	scoped_arena a = { 0 };

	pod = parse_json(&a, json);
	expected = parse_json(&a, want);
	CHECK_OK(codec_normalize(&a, t, &pod, NULL));
	CHECK_OK(codec_normalize(&a, t, &expected, NULL));
	codec_protobuf_write(t, &pod, &stored);
	node_pod_outline(buf_bytes(&stored), &outline);
	CHECK_OK(codec_protobuf_read(&a, t, buf_bytes(&outline), false, &got));
	codec_json_write(t, &got, NULL, &got_json);
	codec_json_write(t, &expected, NULL, &want_json);
	CHECK(bytes_eq(buf_bytes(&got_json), buf_bytes(&want_json)));
}

/* ---- NodeRestriction ---- */

#define MIRROR_META "\"annotations\":{\"kubernetes.io/config.mirror\":\"x\"}"
#define OWNER(uid, more)                                                                           \
	"\"ownerReferences\":[{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"name\":\"n1\",\"uid\":"   \
	"\"" uid "\"" more "}]"

static const struct {
	enum operation operation;
	const char *group, *resource, *ns, *name, *object, *old;
	const char *error; /* NULL = admitted. */
} admissions[] = {
	{ OPERATION_CREATE, "", "pods", "a", "",
	  "{\"metadata\":{\"name\":\"x\"},\"spec\":{\"nodeName\":\"n1\"}}", NULL,
	  "pods \"x\" is forbidden: pod does not have \"kubernetes.io/config.mirror\" annotation, "
	  "node \"n1\" can only create mirror pods" },
	{ OPERATION_CREATE, "", "pods", "a", "",
	  "{\"metadata\":{\"name\":\"x\"," MIRROR_META
	  "," OWNER("u-n1", ",\"controller\":true") "},\"spec\":{\"nodeName\":\"n1\"}}",
	  NULL, NULL },
	{ OPERATION_CREATE, "", "pods", "a", "",
	  "{\"metadata\":{\"name\":\"x\"," MIRROR_META
	  "," OWNER("u-n1", "") "},\"spec\":{\"nodeName\":\"n1\"}}",
	  NULL,
	  "pods \"x\" is forbidden: node \"n1\" can only create pods with a controller owner "
	  "reference set to itself" },
	{ OPERATION_CREATE, "", "pods", "a", "",
	  "{\"metadata\":{\"name\":\"x\"," MIRROR_META
	  "," OWNER("old", ",\"controller\":true") "},\"spec\":{\"nodeName\":\"n1\"}}",
	  NULL, "pods \"x\" is forbidden: node n1 UID mismatch: expected old got u-n1" },
	{ OPERATION_CREATE, "", "pods", "a", "",
	  "{\"metadata\":{\"name\":\"x\"," MIRROR_META "},\"spec\":{\"nodeName\":\"n1\"}}", NULL,
	  "pods \"x\" is forbidden: node \"n1\" can only create pods with an owner reference set "
	  "to itself" },
	{ OPERATION_CREATE, "", "pods", "a", "",
	  "{\"metadata\":{\"name\":\"x\"," MIRROR_META "},\"spec\":{\"nodeName\":\"n2\"}}", NULL,
	  "pods \"x\" is forbidden: node \"n1\" can only create pods with spec.nodeName set to "
	  "itself" },
	{ OPERATION_CREATE, "", "pods", "a", "",
	  "{\"metadata\":{\"name\":\"x\"," MIRROR_META
	  "," OWNER("u-n1", ",\"controller\":true") "},\"spec\":{\"nodeName\":\"n1\",\"volumes\":[{"
						    "\"secret\":{\"secretName\":\"s\"}}]}}",
	  NULL, "pods \"x\" is forbidden: node \"n1\" can not create pods that reference secrets" },
	{ OPERATION_DELETE, "", "pods", "a", "p1", NULL, "{\"spec\":{\"nodeName\":\"n1\"}}", NULL },
	{ OPERATION_DELETE, "", "pods", "a", "p2", NULL, "{\"spec\":{\"nodeName\":\"n2\"}}",
	  "pods \"p2\" is forbidden: node \"n1\" can only delete pods with spec.nodeName set to "
	  "itself" },
	{ OPERATION_UPDATE, "", "pods", "a", "p1", "{}", "{\"spec\":{\"nodeName\":\"n1\"}}",
	  "pods \"p1\" is forbidden: unexpected operation \"UPDATE\", node \"n1\" can only create "
	  "and delete mirror pods" },
	{ OPERATION_UPDATE, "", "pods/status", "a", "p1",
	  "{\"metadata\":{\"labels\":{\"a\":\"1\"}},\"spec\":{\"nodeName\":\"n1\"},\"status\":{"
	  "\"phase\":\"Running\"}}",
	  "{\"metadata\":{\"labels\":{\"a\":\"1\"}},\"spec\":{\"nodeName\":\"n1\"}}", NULL },
	{ OPERATION_UPDATE, "", "pods/status", "a", "p1",
	  "{\"metadata\":{\"labels\":{\"a\":\"2\"}},\"spec\":{\"nodeName\":\"n1\"}}",
	  "{\"metadata\":{\"labels\":{\"a\":\"1\"}},\"spec\":{\"nodeName\":\"n1\"}}",
	  "pods \"p1\" is forbidden: node \"n1\" cannot update labels through pod status" },
	{ OPERATION_UPDATE, "", "pods/status", "a", "p2", "{}", "{\"spec\":{\"nodeName\":\"n2\"}}",
	  "pods \"p2\" is forbidden: node \"n1\" can only update pod status for pods with "
	  "spec.nodeName set to itself" },
	{ OPERATION_CREATE, "", "pods/eviction", "a", "p1", "{}", NULL, NULL },
	{ OPERATION_DELETE, "", "pods/eviction", "a", "p1", "{}", NULL, NULL },
	{ OPERATION_CREATE, "", "pods/eviction", "a", "p2", "{}", NULL,
	  "pods \"p2\" is forbidden: node n1 can only evict pods with spec.nodeName set to "
	  "itself" },
	{ OPERATION_CREATE, "", "pods/eviction", "a", "none", "{}", NULL,
	  "pods \"none\" not found" },
	{ OPERATION_CREATE, "", "pods/binding", "a", "p1", "{}", NULL,
	  "pods \"p1\" is forbidden: unexpected pod subresource \"binding\", only 'status' and "
	  "'eviction' are allowed" },
	{ OPERATION_CREATE, "", "nodes", "", "",
	  "{\"metadata\":{\"name\":\"n1\",\"labels\":{\"kubernetes.io/"
	  "hostname\":\"h\",\"x.kubelet.kubernetes.io/a\":\"b\",\"mine\":\"1\"}}}",
	  NULL, NULL },
	{ OPERATION_CREATE, "", "nodes", "", "",
	  "{\"metadata\":{\"name\":\"n1\",\"labels\":{\"node-restriction.kubernetes.io/"
	  "a\":\"b\",\"foo.k8s.io/x\":\"1\"}}}",
	  NULL,
	  "nodes \"n1\" is forbidden: node \"n1\" is not allowed to set the following labels: "
	  "foo.k8s.io/x, node-restriction.kubernetes.io/a" },
	{ OPERATION_CREATE, "", "nodes", "", "", "{\"metadata\":{\"name\":\"n2\"}}", NULL,
	  "nodes \"n2\" is forbidden: node \"n1\" is not allowed to modify node \"n2\"" },
	{ OPERATION_UPDATE, "", "nodes", "", "n1",
	  "{\"metadata\":{\"name\":\"n1\",\"labels\":{\"node-role.kubernetes.io/x\":\"\"}}}",
	  "{\"metadata\":{\"name\":\"n1\"}}",
	  "nodes \"n1\" is forbidden: is not allowed to modify labels: node-role.kubernetes.io/x" },
	{ OPERATION_UPDATE, "", "nodes", "", "n1",
	  "{\"metadata\":{\"name\":\"n1\"},\"spec\":{\"taints\":[]}}",
	  "{\"metadata\":{\"name\":\"n1\"},\"spec\":{\"taints\":[{\"key\":\"a\"}]}}",
	  "nodes \"n1\" is forbidden: node \"n1\" is not allowed to modify taints" },
	{ OPERATION_UPDATE, "", "nodes", "", "n1",
	  "{\"metadata\":{\"name\":\"n1\",\"ownerReferences\":[{\"apiVersion\":\"v1\",\"kind\":"
	  "\"Node\",\"name\":\"none\",\"uid\":\"none\"}]}}",
	  "{\"metadata\":{\"name\":\"n1\"}}",
	  "nodes \"n1\" is forbidden: node \"n1\" is not allowed to modify ownerReferences" },
	{ OPERATION_UPDATE, "", "nodes/status", "", "n1",
	  "{\"metadata\":{\"name\":\"n1\"},\"status\":{}}", "{\"metadata\":{\"name\":\"n1\"}}",
	  NULL },
	{ OPERATION_CREATE, "coordination.k8s.io", "leases", "kube-node-lease", "",
	  "{\"metadata\":{\"name\":\"n1\"}}", NULL, NULL },
	{ OPERATION_CREATE, "coordination.k8s.io", "leases", "kube-node-lease", "",
	  "{\"metadata\":{\"name\":\"n2\"}}", NULL,
	  "leases.coordination.k8s.io \"n2\" is forbidden: can only access node lease with the "
	  "same name as the requesting node" },
	{ OPERATION_CREATE, "coordination.k8s.io", "leases", "kube-system", "",
	  "{\"metadata\":{\"name\":\"tripod-fencing-n1\"}}", NULL, NULL },
	{ OPERATION_CREATE, "coordination.k8s.io", "leases", "kube-system", "",
	  "{\"metadata\":{\"name\":\"kube-scheduler\"}}", NULL,
	  "leases.coordination.k8s.io \"kube-scheduler\" is forbidden: can only access leases in "
	  "the "
	  "\"kube-node-lease\" system namespace" },
	{ OPERATION_CREATE, "storage.k8s.io", "csinodes", "", "",
	  "{\"metadata\":{\"name\":\"n2\"}}", NULL,
	  "csinodes.storage.k8s.io \"n2\" is forbidden: can only access CSINode with the same name "
	  "as the requesting node" },
	{ OPERATION_UPDATE, "", "persistentvolumeclaims/status", "a", "claim",
	  "{\"status\":{\"capacity\":{\"storage\":\"2\"},\"phase\":\"Bound\"}}",
	  "{\"status\":{\"phase\":\"Bound\"}}", NULL },
	{ OPERATION_UPDATE, "", "persistentvolumeclaims/status", "a", "claim",
	  "{\"status\":{\"phase\":\"Lost\"}}", "{\"status\":{\"phase\":\"Bound\"}}",
	  "persistentvolumeclaims \"claim\" is forbidden: node \"n1\" is not allowed to update "
	  "fields other than status.quantity and status.conditions" },
	{ OPERATION_CREATE, "", "serviceaccounts/token", "a", "sa", "{\"spec\":{}}", NULL,
	  "serviceaccounts \"sa\" is forbidden: node requested token not bound to a pod" },
	{ OPERATION_CREATE, "", "serviceaccounts/token", "a", "sa",
	  "{\"spec\":{\"boundObjectRef\":{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"name\":\"p1\"}}"
	  "}",
	  NULL,
	  "serviceaccounts \"sa\" is forbidden: node requested token with a pod binding without a "
	  "uid" },
	{ OPERATION_CREATE, "", "serviceaccounts/token", "a", "sa",
	  "{\"spec\":{\"audiences\":[\"vault\"],\"boundObjectRef\":{\"apiVersion\":\"v1\",\"kind\":"
	  "\"Pod\",\"name\":\"p1\",\"uid\":\"u1\"}}}",
	  NULL, NULL },
	/* The driver of its claim asks for it. */
	{ OPERATION_CREATE, "", "serviceaccounts/token", "a", "sa",
	  "{\"spec\":{\"audiences\":[\"disk\"],\"boundObjectRef\":{\"apiVersion\":\"v1\",\"kind\":"
	  "\"Pod\",\"name\":\"p1\",\"uid\":\"u1\"}}}",
	  NULL, NULL },
	{ OPERATION_CREATE, "", "serviceaccounts/token", "a", "sa",
	  "{\"spec\":{\"audiences\":[\"other\"],\"boundObjectRef\":{\"apiVersion\":\"v1\",\"kind\":"
	  "\"Pod\",\"name\":\"p1\",\"uid\":\"u1\"}}}",
	  NULL,
	  "serviceaccounts \"sa\" is forbidden: audience \"other\" not found in pod spec volume" },
	{ OPERATION_CREATE, "", "serviceaccounts/token", "a", "sa",
	  "{\"spec\":{\"boundObjectRef\":{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"name\":\"p2\","
	  "\"uid\":\"u2\"}}}",
	  NULL,
	  "serviceaccounts \"sa\" is forbidden: node requested token bound to a pod scheduled on a "
	  "different node" },
	{ OPERATION_CREATE, "", "configmaps", "a", "", "{\"metadata\":{\"name\":\"x\"}}", NULL,
	  NULL },
};

TEST(authz_node_restriction, restricts_a_node_to_its_own_objects)
{
	struct fixture f;

	open_nodes(&f);
	for (size_t i = 0; i < ARRAY_SIZE(admissions); i++) {
		struct api_request *r = request_of(&f, "system:node:n1", nodes_group);
		struct admission ad = { r, admissions[i].operation };
		struct err *e;

		r->at = attributes_of(&f.arena, "any", admissions[i].group, admissions[i].resource,
				      admissions[i].ns, admissions[i].name);
		if (admissions[i].object != NULL)
			r->object = parse_json(&f.arena, admissions[i].object);
		if (admissions[i].old != NULL)
			r->old = parse_json(&f.arena, admissions[i].old);
		e = node_restriction_admit(&ad);
		if (admissions[i].error == NULL
			    ? e != NULL
			    : e == NULL || strcmp(e->message, admissions[i].error) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i,
				  e == NULL ? "admitted" : e->message);
		err_free(e);
		/* Users that are not nodes are not restricted. */
		r->user = request_of(&f, "ann", NULL)->user;
		CHECK_OK(node_restriction_admit(&ad));
	}
	fixture_close(&f);
}

static const char *make_node_with_key(struct fixture *f, const char *name, const char *key_end)
{
	return arena_printf(&f->arena,
			    "{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{\"name\":\"%"
			    "s\",\"annotations\":{\"tripod.io/wireguard-key\":\"%041d%s=\"}}}",
			    name, 0, key_end);
}

TEST(authz_node_restriction, a_node_cannot_publish_the_wireguard_key_of_another)
{
	static const struct {
		const char *before, *after;
		bool admitted;
	} keys[] = {
		{ "1A", "3A", true },
		{ "1A", "2A", false },
		{ "1A", "2B", false }, /* Another spelling of the same key. */
		{ "2A", "2A", true },  /* A stored copy blocks neither node. */
	};
	struct fixture f;

	open_nodes(&f);
	fake_put(&f, make_node_with_key(&f, "owner", "2A"));
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		struct api_request *r = request_of(&f, "system:node:n1", nodes_group);
		scoped_err struct err *e = NULL;

		r->at = attributes_of(&f.arena, "patch", "", "nodes", "", "n1");
		r->old = parse_json(&f.arena, make_node_with_key(&f, "n1", keys[i].before));
		r->object = parse_json(&f.arena, make_node_with_key(&f, "n1", keys[i].after));
		e = node_restriction_admit(&(struct admission){ r, OPERATION_UPDATE });
		CHECK_INT(e == NULL, keys[i].admitted);
	}
	fixture_close(&f);
}

/* ---- threads ---- */

struct reader {
	struct fixture *f;
	pthread_t thread;
	size_t allowed, requests;
};

static void *read_on(void *data)
{
	struct reader *reader = data;
	static const char *groups[] = { "system:nodes", "devs" };
	const struct user node = { .name = "system:node:n1",
				   .uid = "",
				   .groups = groups,
				   .group_count = 2,
				   .extra = value_null() };

	static const struct token_ref none = { false, "", "" };
	const struct token_claims claims = { .issuer = "",
					     .id = "",
					     .ns = "devs",
					     .subject = "",
					     .service_account = none,
					     .pod = none,
					     .secret = none,
					     .node = none };

	for (size_t i = 0; i < 2000; i++) {
		struct token_keys *keys = auth_keys(reader->f->auth);
		struct token_claims found;
		struct attributes at;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		at = attributes_of(&a, "get", "", i % 2 == 0 ? "secrets" : "services", "a",
				   "vol-secret");
		reader->allowed +=
			api_authorize(&reader->f->server, &node, &at, &a, NULL) == DECISION_ALLOW;
		reader->requests++;
		if (token_cache_find(auth_token_cache(reader->f->auth), keys, BYTES(&i, sizeof(i)),
				     &a, &found))
			CHECK_STR(found.ns, claims.ns);
		else
			token_cache_add(auth_token_cache(reader->f->auth), keys,
					BYTES(&i, sizeof(i)), &claims);
		token_keys_unref(keys);
	}
	return NULL;
}

TEST(auth, can_be_used_by_threads_while_it_changes)
{
	struct reader readers[3] = { 0 };
	struct fixture f;

	open_nodes(&f);
	for (size_t i = 0; i < ARRAY_SIZE(readers); i++) {
		readers[i].f = &f;
		CHECK(pthread_create(&readers[i].thread, NULL, read_on, &readers[i]) == 0);
	}
	for (size_t i = 0; i < 60; i++) {
		fake_put(&f, i % 2 == 0 ? unbound : pod_2);
		fake_put(&f, arena_printf(&f.arena,
					  "{\"apiVersion\":\"rbac.authorization.k8s.io/"
					  "v1\",\"kind\":\"ClusterRole\",\"metadata\":{\"name\":"
					  "\"r%zu\"},\"rules\":[]}",
					  i));
		fixture_settle(&f);
		if (i % 10 == 0)
			CHECK_OK(auth_reload(f.auth));
	}
	for (size_t i = 0; i < ARRAY_SIZE(readers); i++) {
		CHECK(pthread_join(readers[i].thread, NULL) == 0);
		CHECK_INT(readers[i].allowed, readers[i].requests);
	}
	fixture_close(&f);
}

TEST(auth_node, an_undecodable_object_is_not_absent)
{
	struct fixture f;
	struct value *v;

	fixture_open(&f);
	fixture_open_auth(&f, NULL);
	CHECK_OK(auth_object_read(f.auth, &f.arena, "", "configmaps", "n", "c", &v));
	CHECK(v == NULL);
	fake_put_bytes(&f, "/registry/configmaps/n/c", BYTES_STR("damaged"));
	CHECK_ERR(auth_object_read(f.auth, &f.arena, "", "configmaps", "n", "c", &v),
		  ERR_BAD_REQUEST);
	fixture_close(&f);
}
