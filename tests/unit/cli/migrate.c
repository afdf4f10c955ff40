/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots of etcd, and the decisions about single objects of an import. */
#include <unistd.h>

#include "cli/migrate/migrant.h"
#include "cli/migrate/snapshot.h"
#include "tests/lib/test.h"

static void write_snapshot(struct spool *s, size_t count, size_t value_len)
{
	scoped_free char *value = mem_alloc(value_len);
	struct snapshot_writer w = { 0 };

	CHECK_OK(spool_create(s, test_dir()));
	w.bolt.fd = s->fd;
	for (size_t i = 0; i < count; i++) {
		scoped_free char *key = mem_printf("/%06zu", i);
		const struct database_row row = { .key = BYTES_STR(key),
						  .value = BYTES(value, value_len),
						  .revision = (int64_t)(2 + i / 3) };

		memset(value, (int)i, value_len);
		CHECK_OK(snapshot_put(&w, &row));
	}
	CHECK_OK(snapshot_finish(&w, (int64_t)count + 2));
	bolt_writer_deinit(&w.bolt);
}

TEST(migrate, snapshots_with_trees_of_each_height_are_read_back)
{
	static const size_t counts[] = { 0, 1, 3, 200, 201, 450 };

	for (size_t i = 0; i < ARRAY_SIZE(counts); i++) {
		scoped_free const struct spool_entry **entries = NULL;
		struct spool s = { .fd = -1 };
		scoped_buf value = { 0 };

		write_snapshot(&s, counts[i], 3000);
		CHECK_OK(snapshot_read(&s, SNAPSHOT_HASH_REQUIRED));
		CHECK_INT(s.entries.count, counts[i]);
		entries = spool_sorted(&s);
		for (size_t j = 0; j < counts[i]; j++) {
			CHECK_OK(buf_read_at(&value, s.fd, entries[j]->at, entries[j]->len));
			CHECK(value.len == 3000 && value.data[0] == (uint8_t)j &&
			      value.data[2999] == (uint8_t)j);
		}
		spool_deinit(&s);
	}
}

TEST(migrate, a_truncated_snapshot_is_refused_even_without_a_checksum)
{
	struct spool s = { .fd = -1 };

	write_snapshot(&s, 10, 1000);
	for (off_t size = lseek(s.fd, 0, SEEK_END) - 64; size > 0; size -= 32) {
		CHECK(ftruncate(s.fd, size) == 0);
		CHECK_ERR(snapshot_read(&s, SNAPSHOT_HASH_OPTIONAL), ERR_CORRUPT);
	}
	spool_deinit(&s);
}

TEST(migrate, keys_give_names_and_say_what_stays_behind)
{
	static const struct {
		const char *key, *name;
		enum finding why;
	} rows[] = {
		{ "minions/a", "nodes/a", FINDING_OF_NODES },
		{ "longhorn.io/nodes/n/a", "nodes.longhorn.io/n/a", FINDING_NONE },
		{ "events/n/a", "events/n/a", FINDING_NONE },
		{ "services/specs/default/kubernetes", "services/default/kubernetes",
		  FINDING_OF_CONTROL_PLANE },
		{ "services/endpoints/default/kubernetes-2", "endpoints/default/kubernetes-2",
		  FINDING_NONE },
		{ "secrets/kube-system/a.node-password.k3s",
		  "secrets/kube-system/a.node-password.k3s", FINDING_OF_NODES },
		{ "daemonsets/kube-flannel/kube-flannel-ds",
		  "daemonsets.apps/kube-flannel/kube-flannel-ds", FINDING_ADD_ON },
		{ "daemonsets/kube-system/svclb-traefik-1",
		  "daemonsets.apps/kube-system/svclb-traefik-1", FINDING_ADD_ON },
		{ "secrets/kube-system/tripod-backup", "secrets/kube-system/tripod-backup",
		  FINDING_OF_CONTROL_PLANE },
		{ "deployments/mine/coredns", "deployments.apps/mine/coredns", FINDING_NONE },
	};
	scoped_arena a = { 0 };
	struct migrant m;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK(migrant_init(&m, &a, arena_printf(&a, "/registry/%s", rows[i].key)));
		CHECK_STR(m.name, rows[i].name);
		CHECK_INT(migrant_omitted_name(m.name), rows[i].why);
	}
	CHECK(!migrant_init(&m, &a, "/registry/health"));
	CHECK(!migrant_init(&m, &a, "/bootstrap/abc"));
}

/* The tables write ' for ". */
static char *with_quotes(struct arena *a, const char *text)
{
	char *copy = arena_strdup(a, text);

	for (char *c = strchr(copy, '\''); c != NULL; c = strchr(c, '\''))
		*c = '"';
	return copy;
}

#define GLOBAL(version, kind)                                                                      \
	"{'apiVersion':'" version "','kind':'" kind "','metadata':{'name':'a','uid':'u'"
#define LOCAL(version, kind) GLOBAL(version, kind) ",'namespace':'n'"

static const struct {
	const char *key, *json;
	enum finding finding;
	const char *has, *lacks;
} adaptations[] = {
	{ "pods/n/a",
	  LOCAL("v1",
		"Pod") "},'spec':{'nodeName':'old'},'status':{'phase':'Running','podIP':'old'}}",
	  FINDING_UNBOUND, "'Pending'", "old" },
	{ "pods/n/a",
	  LOCAL("v1", "Pod") "},'spec':{'nodeName':'old'},'status':{'phase':'Succeeded'}}",
	  FINDING_UNBOUND, "'Succeeded'", "old" },
	{ "pods/n/a",
	  LOCAL("v1", "Pod") ",'managedFields':[{'fieldsV1':{'f:spec':{'f:nodeName':{}}}}]},'spec':"
			     "{'nodeName':'old'},'status':{'phase':'Running'}}",
	  FINDING_PLACEMENT, "'old'", "Running" },
	{ "pods/n/a", LOCAL("v1", "Pod") "},'spec':{'future':1}}", FINDING_UNKNOWN_FIELD,
	  "'ClusterFirst'", "future" },
	{ "pods/n/a",
	  LOCAL("v1", "Pod") ",'resourceVersion':'77'},'spec':{'volumes':[{'rbd':{}}]}}",
	  FINDING_VOLUME_TYPE, "rbd", "77" },
	{ "services/specs/n/a",
	  LOCAL("v1", "Service") ",'finalizers':['service.kubernetes.io/"
				 "load-balancer-cleanup']},'spec':{'type':'LoadBalancer','"
				 "clusterIP':'fd00::5'}}",
	  FINDING_LOAD_BALANCER, "['IPv6']", "cleanup" },
	{ "services/specs/n/a",
	  LOCAL("v1", "Service") ",'finalizers':['svccontroller.k3s.cattle.io/daemonset','a/b']},"
				 "'spec':{'type':'LoadBalancer'}}",
	  FINDING_LOAD_BALANCER, "a/b", "k3s" },
	{ "ingress/n/a",
	  LOCAL("networking.k8s.io/v1", "Ingress") "},'spec':{'ingressClassName':'traefik'}}",
	  FINDING_INGRESS_CLASS, "traefik", "tripod" },
	{ "ingressclasses/a",
	  GLOBAL("networking.k8s.io/v1",
		 "IngressClass") ",'annotations':{'ingressclass.kubernetes.io/"
				 "is-default-class':'true'}},'spec':{'controller':'a/b'}}",
	  FINDING_DEFAULT_INGRESS, "a/b", "tripod" },
	{ "persistentvolumes/a",
	  GLOBAL("v1", "PersistentVolume") "},'spec':{'local':{'path':'/"
					   "d'},'persistentVolumeReclaimPolicy':'Delete'}}",
	  FINDING_LOCAL_DATA, "import':'Delete'", "Policy':'Delete'" },
	{ "snapshot.storage.k8s.io/volumesnapshotcontents/a",
	  GLOBAL("snapshot.storage.k8s.io/v1",
		 "VolumeSnapshotContent") "},'spec':{'deletionPolicy':'Delete'}}",
	  FINDING_RETAINED, "'Retain'", "Policy':'Delete'" },
	{ "helm.cattle.io/helmcharts/n/a",
	  LOCAL("helm.cattle.io/v1", "HelmChart") ",'finalizers':['wrangler.cattle.io/x','a/b']}}",
	  FINDING_K3S, "a/b", "wrangler" },
	{ "helm.cattle.io/helmcharts/n/a",
	  LOCAL("helm.cattle.io/v1", "HelmChart") ",'resourceVersion':'77'}}", FINDING_K3S,
	  "HelmChart", "77" },
	{ "helm.cattle.io/helmcharts/n/a",
	  LOCAL("helm.cattle.io/v1", "HelmChart") ",'finalizers':['wrangler.cattle.io/"
						  "x']},'spec':{'chart':'oci://r/a'}}",
	  FINDING_HELM_CHART, "helm-role':'cluster-admin'", "wrangler" },
	{ "helm.cattle.io/helmcharts/n/a",
	  LOCAL("helm.cattle.io/v1",
		"HelmChart") ",'annotations':{'tripod.io/helm-role':'edit'}},'spec':{'chart':'oci:/"
			     "/r/a'}}",
	  FINDING_HELM_CHART, "helm-role':'edit'", "admin" },
	{ "helm.cattle.io/helmcharts/n/a",
	  LOCAL("helm.cattle.io/v1", "HelmChart") "},'spec':{'chart':'oci://r/a'}}", FINDING_K3S,
	  "oci", "helm-role" },
	{ "apiextensions.k8s.io/customresourcedefinitions/a",
	  GLOBAL("apiextensions.k8s.io/v1beta1",
		 "CustomResourceDefinition") "},'spec':{'versions':[{'name':'v1'}],'"
					     "additionalPrinterColumns':[{'JSONPath':'.a'}],'"
					     "conversion':{'strategy':'Webhook','"
					     "webhookClientConfig':{}}}}",
	  FINDING_WEBHOOK, "'jsonPath':'.a'", "v1beta1" },
};

TEST(migrate, service_lb_stays_behind_in_any_namespace)
{
	scoped_arena a = { 0 };
	const char *head = LOCAL("apps/v1", "DaemonSet");
	const char *text =
		with_quotes(&a, arena_printf(&a, "%s,'labels':{'%s':'false'}}}", head,
					     "svccontroller.k3s.cattle.io/nodeselector"));
	struct migrant m;

	CHECK(migrant_init(&m, &a, "/registry/daemonsets/n/a"));
	CHECK_OK(migrant_decode(&m, BYTES_STR(text)));
	CHECK_INT(migrant_omitted_content(&m), FINDING_ADD_ON);
}

TEST(migrate, objects_are_adapted_and_reported)
{
	for (size_t i = 0; i < ARRAY_SIZE(adaptations); i++) {
		scoped_buf stored = { 0 }, json = { 0 };
		struct findings f = { 0 };
		scoped_arena a = { 0 };
		struct migrant m;
		const char *text = with_quotes(&a, adaptations[i].json);

		CHECK(migrant_init(&m, &a, arena_printf(&a, "/registry/%s", adaptations[i].key)));
		CHECK_OK(migrant_decode(&m, BYTES_STR(text)));
		migrant_adapt(&m, &f);
		CHECK_INT(f.counts[adaptations[i].finding], 1);
		findings_deinit(&f);
		migrant_encode(&m, &stored);
		CHECK_OK(codec_storage_read(&a, buf_bytes(&stored), &m.type, &m.value));
		codec_json_write(m.type, &m.value, NULL, &json);
		text = arena_text(&a, buf_bytes(&json));
		CHECK(strstr(text, with_quotes(&a, adaptations[i].has)) != NULL);
		CHECK(strstr(text, with_quotes(&a, adaptations[i].lacks)) == NULL);
	}
}

TEST(migrate, only_unsafe_sysctls_are_reported)
{
	static const char json[] =
		LOCAL("apps/v1",
		      "Deployment") "},'spec':{'template':{'spec':{'securityContext':{'sysctls':[{'"
				    "name':'net.ipv4.ip_forward'},{'name':'net/ipv4/"
				    "tcp_rmem'},{'name':'net.ipv6.conf.all.forwarding'}]}}}}}";
	struct findings f = { 0 };
	scoped_arena a = { 0 };
	struct migrant m;

	CHECK(migrant_init(&m, &a, "/registry/deployments/n/a"));
	CHECK_OK(migrant_decode(&m, BYTES_STR(with_quotes(&a, json))));
	migrant_adapt(&m, &f);
	CHECK_INT(f.counts[FINDING_SYSCTL], 1);
	CHECK(strstr(arena_text(&a, buf_bytes(&f.lines[FINDING_SYSCTL])),
		     "net.ipv4.ip_forward, net.ipv6.conf.all.forwarding") != NULL);
	findings_deinit(&f);
}

TEST(migrate, values_that_cannot_be_used_name_the_cause)
{
	static const char *const rows[][2] = {
		{ "k8s:enc:kms:v2:name:x", "it is encrypted" },
		{ "\xd9\xd9\xf7", "it is stored as CBOR" },
		{ LOCAL("batch/v1beta1", "CronJob") "}}",
		  "it is stored as CronJob of batch/v1beta1" },
		{ LOCAL("batch/v1", "Job") "}}", "it is stored as Job of batch/v1" },
		{ GLOBAL("batch/v1", "CronJob") "}}", "its name is not that of its key" },
		{ "[]", "it has no apiVersion or kind" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_err struct err *e = NULL;
		scoped_arena a = { 0 };
		const char *text = with_quotes(&a, rows[i][0]);
		struct migrant m;

		CHECK(migrant_init(&m, &a, "/registry/cronjobs/n/a"));
		e = migrant_decode(&m, BYTES_STR(text));
		CHECK_STR(e != NULL ? e->message : "", rows[i][1]);
	}
}

TEST(migrate, a_beta_is_read_and_its_unknown_protobuf_field_is_named)
{
	scoped_arena a = { 0 };
	scoped_buf stored = { 0 };
	struct migrant m;

	codec_envelope_write("admissionregistration.k8s.io/v1beta1", "MutatingAdmissionPolicy",
			     BYTES_STR("\x0a\x09\x0a\x01x\x2a\x01u\x98\x06\x01"), &stored);
	CHECK(migrant_init(&m, &a, "/registry/mutatingadmissionpolicies/x"));
	CHECK_OK(migrant_decode(&m, buf_bytes(&stored)));
	CHECK_STR(m.dropped, "field 99 of ObjectMeta");
}

TEST(migrate, names_in_the_report_cannot_control_the_terminal)
{
	struct findings f = { 0 };

	findings_add(&f, FINDING_EXISTS, "a\033[2J\n", NULL);
	CHECK(bytes_eq_str(bytes_trim(buf_bytes(&f.lines[FINDING_EXISTS]), " \n"), "a%1B[2J%0A"));
	findings_deinit(&f);
}
