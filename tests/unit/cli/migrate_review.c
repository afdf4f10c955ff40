/* SPDX-License-Identifier: Apache-2.0 */
/* What the report of an import says about behaviour that will differ. The texts write ' for ". */
#include "cli/migrate/review.h"
#include "tests/lib/test.h"

#define ROUTER "'traefik.ingress.kubernetes.io/router."

struct sample {
	const char *prefix, *version, *kind, *ns, *name;
};

static const struct sample node = { "minions", "v1", "Node", "", "a" };
static const struct sample pod = { "pods/n", "v1", "Pod", "n", "a" };
static const struct sample service = { "services/specs/n", "v1", "Service", "n", "a" };
static const struct sample ingress = { "ingress/n", "networking.k8s.io/v1", "Ingress", "n", "a" };

static struct findings found;

/* Sets `found`. Both texts are members, each after a comma. */
static void review(const struct sample *s, const char *metadata, const char *rest)
{
	scoped_arena a = { 0 };
	char *json = arena_printf(&a,
				  "{'apiVersion':'%s','kind':'%s','metadata':{'uid':'u','namespace'"
				  ":'%s','name':'%s'%s}%s}",
				  s->version, s->kind, s->ns, s->name, metadata, rest);
	struct migrant m;

	for (char *c = strchr(json, '\''); c != NULL; c = strchr(c, '\''))
		*c = '"';
	findings_deinit(&found);
	found = (struct findings){ 0 };
	CHECK(migrant_init(&m, &a, arena_printf(&a, "/registry/%s/%s", s->prefix, s->name)));
	CHECK_OK(migrant_decode(&m, BYTES_STR(json)));
	migrant_adapt(&m, &found);
	if (migrant_is(&m, "nodes"))
		review_node(&m, &found);
	else
		review_traffic(&m, &found);
}

/* All that follows the first name below the finding, and so further lines too. */
static void check_detail(enum finding what, const char *want)
{
	scoped_arena a = { 0 };
	const char *lines = arena_text(&a, bytes_trim(buf_bytes(&found.lines[what]), "\n"));
	const char *colon = strstr(lines, ": ");

	CHECK_STR(colon != NULL ? colon + 2 : lines, want);
}

TEST(migrate_review, labels_and_taints_that_do_not_return_are_named)
{
	review(&node,
	       ",'labels':{'kubernetes.io/os':'linux','node-role.kubernetes.io/"
	       "control-plane':'true'}",
	       ",'spec':{'taints':[{'key':'node.kubernetes.io/"
	       "not-ready'},{'key':'gpu','value':'1','effect':'NoSchedule'}]}");
	check_detail(FINDING_NODE_LABEL, "node-role.kubernetes.io/control-plane=true");
	check_detail(FINDING_NODE_TAINT, "gpu=1:NoSchedule");
	CHECK_INT(found.counts[FINDING_EVICTION], 0);
}

TEST(migrate_review, a_node_of_k3s_shows_its_options_without_values)
{
	const struct sample dotted = { "minions", "v1", "Node", "", "a.lan" };

	review(&node,
	       ",'annotations':{'flannel.alpha.coreos.com/backend-type':'wireguard',"
	       "'k3s.io/node-args':'[\\'agent\\',\\'--token\\',\\'a\\',\\'--vpn-auth=b\\']'}",
	       "");
	check_detail(FINDING_K3S_OPTIONS, "--token --vpn-auth");
	check_detail(FINDING_POD_NETWORK, "wireguard");
	CHECK_INT(found.counts[FINDING_EVICTION], 1);
	CHECK_INT(found.counts[FINDING_NODE_NAME], 0);
	review(&dotted, ",'annotations':{'k3s.io/node-args':'{\\'a\\':1}'}", "");
	CHECK_INT(found.counts[FINDING_NODE_NAME], 1);
}

TEST(migrate_review, pods_that_need_files_of_the_source_are_named)
{
	review(&pod, "",
	       ",'spec':{'containers':[{'image':'a'},{'image':'b','imagePullPolicy':'Never'}],'"
	       "volumes':["
	       "{'hostPath':{'path':'/run/k3s/containerd'}},{'hostPath':{'path':'/var/lib/rancher/"
	       "k3s/storage/data'}}]}");
	check_detail(FINDING_LOCAL_IMAGE, "b");
	check_detail(FINDING_HOST_PATH, "/run/k3s/containerd");
}

TEST(migrate_review, rights_of_all_nodes_are_named_or_stay_behind)
{
	const struct sample binding = { "clusterrolebindings", "rbac.authorization.k8s.io/v1",
					"ClusterRoleBinding", "", "a" };

	review(&binding, "", ",'roleRef':{'name':'edit'},'subjects':[{'name':'system:nodes'}]");
	check_detail(FINDING_NODE_RIGHTS, "edit");
	review(&binding, "", ",'roleRef':{'name':'edit'},'subjects':[{'name':'team'}]");
	check_detail(FINDING_NODE_RIGHTS, "");
	CHECK_INT(migrant_omitted_name(
			  "clusterrolebindings.rbac.authorization.k8s.io/system:nodes:autopilot"),
		  FINDING_OF_CONTROL_PLANE);
}

TEST(migrate_review, a_chart_of_k0s_is_named)
{
	const struct sample chart = { "helm.k0sproject.io/charts/n", "helm.k0sproject.io/v1beta1",
				      "Chart", "n", "a" };

	review(&chart, "", "");
	CHECK_INT(found.counts[FINDING_K0S], 1);
}

TEST(migrate_review, guards_that_would_close_or_cover_less_are_named)
{
	static const char paths[] =
		",'spec':{'rules':[{'http':{'paths':[{'path':'/','pathType':'Prefix'},"
		"{'path':'/a','pathType':'Prefix'},{'path':'/"
		"b','pathType':'ImplementationSpecific'}]}}]}";

	review(&ingress, ",'annotations':{" ROUTER "middlewares':'n-a@kubernetescrd, sso@file'}",
	       paths);
	check_detail(FINDING_GUARDED_PREFIX, "/a");
	check_detail(FINDING_ROUTE_CLOSED, "sso@file");
	review(&ingress, ",'annotations':{" ROUTER "priority':'5'," ROUTER "tls.options':'a'}", "");
	CHECK_INT(found.counts[FINDING_ROUTE_DIFFERS], 1);
	review(&ingress, "", paths);
	check_detail(FINDING_GUARDED_PREFIX, "");
	review(&service, ",'annotations':{'traefik.ingress.kubernetes.io/service.middlewares':'a'}",
	       "");
	CHECK_INT(found.counts[FINDING_ROUTE_CLOSED], 1);
}

TEST(migrate_review, middlewares_are_judged_without_other_objects)
{
	static const struct {
		const char *spec;
		size_t faults, warnings;
	} rows[] = {
		{ "'basicAuth':{'secret':'a'}", 0, 0 },
		{ "'forwardAuth':{'address':'http://login'}", 0, 0 },
		{ "'rateLimit':{'average':5}", 0, 0 },
		{ "'ipAllowList':{'sourceRange':['10.0.0.0/8']}", 0, 0 },
		{ "'headers':{'stsSeconds':5}", 0, 0 },
		{ "'redirectRegex':{'regex':'a','replacement':'b'}", 0, 0 },
		{ "'chain':{'middlewares':[{'name':'a'},{'name':'n-b@kubernetescrd'}]}", 0, 0 },
		{ "'chain':{'middlewares':[{'name':'a'},{'name':'b@file'}]}", 1, 0 },
		{ "'forwardAuth':{'address':'https://login','tls':{'caSecret':'a'}}", 1, 0 },
		{ "'forwardAuth':{'address':'http://a','authResponseHeadersRegex':'('}", 1, 0 },
		{ "'plugin':{'a':{}}", 1, 0 },
		{ "", 1, 0 },
		{ "'compress':{}", 0, 1 },
	};
	const struct sample middleware = { "traefik.io/middlewares/n", "traefik.io/v1alpha1",
					   "Middleware", "n", "a" };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_free char *spec = mem_printf(",'spec':{%s}", rows[i].spec);

		review(&middleware, "", spec);
		CHECK_INT(found.counts[FINDING_ROUTE_CLOSED], rows[i].faults);
		CHECK_INT(found.counts[FINDING_ROUTE_DIFFERS], rows[i].warnings);
	}
}

TEST(migrate_review, what_only_traefik_reads_is_named)
{
	const struct sample route = { "traefik.io/ingressroutes/n", "traefik.io/v1alpha1",
				      "IngressRoute", "n", "a" };
	const struct sample traefik = { "deployments/n", "apps/v1", "Deployment", "n", "a" };

	review(&route, "", "");
	CHECK_INT(found.counts[FINDING_TRAEFIK_ONLY], 1);
	review(&traefik, "",
	       ",'spec':{'template':{'spec':{'containers':[{'args':["
	       "'--entryPoints.web.address=:80','--entryPoints.web.http.middlewares=a']}]}}}");
	check_detail(FINDING_TRAEFIK_ONLY, "--entryPoints.web.http.middlewares=a");
}

TEST(migrate_review, only_changed_lines_of_a_corefile_are_named)
{
	const struct sample map = { "configmaps/kube-system", "v1", "ConfigMap", "kube-system",
				    "coredns" };

	review(&map, "",
	       ",'data':{'Corefile':'. {\\n cache\\n forward . /etc/resolv.conf\\n}\\n"
	       "lan {\\n forward . 192.0.2.1 {\\n}}'}");
	check_detail(FINDING_COREFILE, "forward . 192.0.2.1");
	review(&map, "", ",'data':{'Corefile':'forward . /etc/resolv.conf 192.0.2.1 # private'}");
	check_detail(FINDING_COREFILE, "forward . /etc/resolv.conf 192.0.2.1");
	review(&map, "", ",'data':{'Corefile':'rewrite edns0 local set 0xffee token'}");
	check_detail(FINDING_COREFILE, "rewrite edns0");
}
