/* SPDX-License-Identifier: Apache-2.0 */
/* Files of static pods, and their mirror pods. */
#include "agent/pod/static/static_pods.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define POD                                                                                        \
	"apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec:\n  containers:\n  - {name: a, "   \
	"image: busybox}\n"

static struct value read_pod(struct arena *a, const char *text, const char *path)
{
	struct value pod = value_null();
	struct bytes stored;
	struct type t;

	CHECK_OK(static_pod_read(a, BYTES_STR(text), path, "Node-1", &stored));
	CHECK_OK(codec_storage_read(a, stored, &t, &pod));
	return pod;
}

TEST(static_pod_read, makes_the_pod_that_kubelet_makes)
{
	struct value pod, again, other, mirror;
	scoped_arena a = { 0 };
	scoped_buf json = { 0 };

	pod = read_pod(&a, POD, "web.yaml");
	CHECK(value_is(value_path(&pod, "metadata.name"), "web-node-1"));
	CHECK(value_is(value_path(&pod, "metadata.namespace"), "default"));
	CHECK(value_is(value_path(&pod, "spec.nodeName"), "Node-1"));
	CHECK(value_is(value_path(&pod, "spec.restartPolicy"), "Always"));
	CHECK(value_is(value_get(value_at(value_path(&pod, "spec.tolerations"), 0), "effect"),
		       "NoExecute"));
	/* The uid depends on content and file. */
	again = read_pod(&a, POD, "web.yaml");
	other = read_pod(&a, POD "# changed\n", "web.yaml");
	CHECK(value_equal(&a, &pod, &again));
	CHECK(!value_equal(&a, value_path(&pod, "metadata.uid"),
			   value_path(&other, "metadata.uid")));

	static_pod_mirror(&a, &pod, "Node-1", "node-uid", &json);
	CHECK_OK(json_parse(&a, buf_bytes(&json), &mirror));
	CHECK_STR(static_pod_mirror_hash(&a, &mirror),
		  value_cstr(&a, value_path(&pod, "metadata.uid")));
	CHECK(static_pod_mirror_hash(&a, &pod) == NULL);
	CHECK(value_path(&mirror, "metadata.uid") == NULL);
	CHECK(value_is(
		value_get(value_at(value_path(&mirror, "metadata.ownerReferences"), 0), "uid"),
		"node-uid"));
}

TEST(static_pod_read, refuses_what_the_api_would_refuse)
{
	static const struct {
		const char *text, *message;
	} cases[] = {
		{ "", "is not a Pod of version v1" },
		{ "apiVersion: apps/v1\nkind: Deployment\n", "is not a Pod of version v1" },
		{ POD "---\n" POD, "has more than one object" },
		{ "{apiVersion: v1, kind: Pod, metadata: {name: web}}",
		  "spec.containers: is missing" },
		{ "{apiVersion: v1, kind: Pod, metadata: {name: ../x}, spec: {containers: [{name: "
		  "a, image: b}]}}",
		  "metadata.name: must be a name such as \"web-1\"" },
		{ "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: "
		  "../a, image: b}]}}",
		  "spec.containers[0].name: must be a DNS label such as \"web-1\"" },
		{ "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: "
		  "a, image: b}, {name: a, image: b}]}}",
		  "spec.containers[1].name: is not unique" },
		{ POD "  volumes:\n  - {name: v, secret: {secretName: s}}\n",
		  "spec.volumes[0].secret: a static pod cannot refer to objects of the API" },
		{ POD "  volumes:\n  - {name: v, projected: {sources: [{downwardAPI: {}}, {secret: "
		      "{name: s}}]}}\n",
		  "spec.volumes[0].projected: a static pod cannot refer to objects of the API" },
		{ POD
		  "  initContainers: [{name: i, image: b, envFrom: [{secretRef: {name: s}}]}]\n",
		  "spec.initContainers[0].envFrom: a static pod cannot refer to objects of the "
		  "API" },
		{ POD "  initContainers: [{name: i, image: b, volumeMounts: [{name: v, mountPath: "
		      "/v}]}]\n",
		  "spec.initContainers[0].volumeMounts[0]: needs a mountPath and the name of a "
		  "volume" },
		{ "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: "
		  "a, image: b}], initContainers: [{name: a, image: b}]}}",
		  "spec.initContainers[0].name: is not unique" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct bytes stored;
		struct err *e;

		arena_init(&a, 0);
		e = static_pod_read(&a, BYTES_STR(cases[i].text), "web.yaml", "node-1", &stored);
		CHECK(e != NULL);
		CHECK_STR(e->message, cases[i].message);
		err_free(e);
	}
}
