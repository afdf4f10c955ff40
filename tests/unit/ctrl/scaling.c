/* SPDX-License-Identifier: Apache-2.0 */
/* Controllers that read the scale of a target: autoscalers, and budgets of custom kinds. */
#include "api/machinery/timestamp.h"
#include "base/limits.h"
#include "ctrl/core/queue_metrics.h"
#include "tests/unit/ctrl/objects.h"
#include "tests/unit/ctrl/world.h"

#define AUTOSCALER(name, target, metrics)                                                          \
	"{\"apiVersion\":\"autoscaling/v2\",\"kind\":\"HorizontalPodAutoscaler\","                 \
	"\"metadata\":{\"name\":\"" name                                                           \
	"\",\"namespace\":\"n\"},\"spec\":{\"scaleTargetRef\":{\"apiVersion\":\"apps/v1\","        \
	"\"kind\":\"" target                                                                       \
	"\",\"name\":\"d\"},\"minReplicas\":2,\"maxReplicas\":4,\"metrics\":[" metrics "]}}"
#define CPU                                                                                        \
	"{\"type\":\"Resource\",\"resource\":{\"name\":\"cpu\",\"target\":{\"type\":"              \
	"\"Utilization\",\"averageUtilization\":50}}}"

static const char *get_scale_result(struct world *w, const char *path)
{
	return world_field(w, "horizontalpodautoscalers.autoscaling", "n", "h", path);
}

TEST(horizontal_pod_autoscaler, keeps_replicas_within_limits)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, AUTOSCALER("h", "Nothing", CPU));
	world_run(&w, 1000);
	CHECK(strstr(get_scale_result(&w, "status.conditions"),
		     "no matches for kind \\\"Nothing\\\" in group \\\"apps\\\"") != NULL);
	fake_client_put(&w.client,
			"{\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\","
			"\"metadata\":{\"name\":\"d\",\"namespace\":\"n\"},\"spec\":{"
			"\"replicas\":1," SELECTOR "," TEMPLATE("\"a\":\"b\"", "i") "}}");
	fake_client_put(&w.client, AUTOSCALER("h", "Deployment", CPU));
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "deployments.apps", "n", "d", "spec.replicas"), "2");
	CHECK_STR(get_scale_result(&w, "status.desiredReplicas"), "2");
	CHECK(strstr(world_events(&w), "1 SuccessfulRescale: New size: 2; reason: Current number "
				       "of replicas below Spec.MinReplicas") != NULL);
	/* Between the limits metrics decide, and there are none. */
	world_run(&w, 16000);
	CHECK(strstr(get_scale_result(&w, "status.conditions"), "\"FailedGetResourceMetric\"") !=
	      NULL);
	CHECK_STR(get_scale_result(&w, "status.currentMetrics"), "[{}]");
	CHECK(strstr(world_events(&w),
		     "1 FailedComputeMetricsReplicas: invalid metrics (1 invalid out of 1), first "
		     "error is: failed to get cpu resource metric value: failed to get cpu "
		     "utilization: ") != NULL);
	/* Two autoscalers would revert each other. */
	fake_client_put(&w.client, AUTOSCALER("g", "Deployment", CPU));
	world_run(&w, 16000);
	CHECK(strstr(get_scale_result(&w, "status.conditions"),
		     "pods by selector a=b are controlled by multiple HPAs: [n/g n/h]") != NULL);
	world_deinit(&w);
}

#define THINGS                                                                                     \
	"{\"apiVersion\":\"apiextensions.k8s.io/v1\",\"kind\":\"CustomResourceDefinition\","       \
	"\"metadata\":{\"name\":\"things.example.com\"},\"spec\":{\"group\":\"example.com\","      \
	"\"scope\":\"Namespaced\",\"names\":{\"plural\":\"things\",\"kind\":\"Thing\"},"           \
	"\"versions\":[{\"name\":\"v1\",\"served\":true,\"storage\":true,\"subresources\":{"       \
	"\"scale\":{\"specReplicasPath\":\".spec.replicas\",\"statusReplicasPath\":"               \
	"\".status.replicas\"}}}]},\"status\":{\"acceptedNames\":{\"plural\":\"things\",\"kind\":" \
	"\"Thing\"},\"conditions\":[{\"type\":\"Established\",\"status\":\"True\"}]}}"
#define SCALE(replicas)                                                                            \
	"{\"metadata\":{\"name\":\"t\",\"namespace\":\"n\",\"uid\":\"u-t\"},\"spec\":{"            \
	"\"replicas\":" replicas "},\"status\":{\"selector\":\"a=b\"}}"
#define SCALE_BY_NAME                                                                              \
	"{\"metadata\":{\"name\":\"t\",\"namespace\":\"n\",\"uid\":\"u-t\"},\"spec\":{"            \
	"\"replicas\":2},\"status\":{\"selector\":\"a=NAME\"}}"

TEST(horizontal_pod_autoscaler, scales_custom_kinds)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, THINGS);
	w.client.custom_scale = SCALE("1");
	fake_client_put(&w.client,
			"{\"apiVersion\":\"autoscaling/v2\",\"kind\":\"HorizontalPodAutoscaler\","
			"\"metadata\":{\"name\":\"h\",\"namespace\":\"n\"},\"spec\":{"
			"\"scaleTargetRef\":{\"apiVersion\":\"example.com/v1\",\"kind\":\"Thing\","
			"\"name\":\"t\"},\"minReplicas\":2,\"maxReplicas\":4}}");
	world_run(&w, 1000);
	CHECK_STR(get_scale_result(&w, "status.desiredReplicas"), "2");
	CHECK(strstr((const char *)w.client.transcript.data, "update things/scale n/t\n") != NULL);
	world_deinit(&w);
}

TEST(disruption, reads_the_scale_of_custom_kinds)
{
	struct world w;

	world_start(&w);
	fake_client_put(&w.client, THINGS);
	w.client.custom_scale = SCALE("3");
	fake_client_put(
		&w.client,
		"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"p\","
		"\"namespace\":\"n\",\"labels\":{\"a\":\"b\"},\"ownerReferences\":[{"
		"\"apiVersion\":\"example.com/v1\",\"kind\":\"Thing\",\"name\":\"t\",\"uid\":"
		"\"u-t\",\"controller\":true}]},\"spec\":{\"containers\":[{\"name\":\"c\","
		"\"image\":\"i\"}]}}");
	fake_client_put(
		&w.client,
		"{\"apiVersion\":\"policy/v1\",\"kind\":\"PodDisruptionBudget\",\"metadata\":{"
		"\"name\":\"b\",\"namespace\":\"n\"},\"spec\":{\"maxUnavailable\":1,"
		"\"selector\":{\"matchLabels\":{\"a\":\"b\"}}}}");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "poddisruptionbudgets.policy", "n", "b", "status.expectedPods"),
		  "3");
	CHECK_STR(world_field(&w, "poddisruptionbudgets.policy", "n", "b", "status.desiredHealthy"),
		  "2");
	/* Deleted. */
	w.client.custom_scale = NULL;
	fake_client_change(&w.client, "pods", "n", "p",
			   "{\"metadata\":{\"labels\":{\"c\":\"d\"}}}");
	world_run(&w, 1000);
	CHECK(strstr(world_field(&w, "poddisruptionbudgets.policy", "n", "b", "status.conditions"),
		     "found no controllers for pod \\\"p\\\"") != NULL);
	world_deinit(&w);
}

TEST(disruption, follows_the_scale_of_a_set_that_an_operator_owns)
{
	struct world w;

	world_start(&w);
	world_put(&w, "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'o','namespace':'n'"
		      ",'uid':'u-o'}}");
	world_put(&w, WORKLOAD("StatefulSet", "s", "'replicas':3,"));
	world_change(&w, "statefulsets.apps", "s",
		     "{'metadata':{'ownerReferences':[{'apiVersion':'v1','kind':'ConfigMap','name':"
		     "'o','uid':'u-o','controller':true}]}}");
	world_put(&w, "{'apiVersion':'policy/"
		      "v1','kind':'PodDisruptionBudget','metadata':{'name':'b','namespace':'n'},"
		      "'spec':{'maxUnavailable':1,'selector':{'matchLabels':{'a':'b'}}}}");
	world_run(&w, 1000);
	/* Its first pod is not ready, so no pod changes. */
	world_change(&w, "statefulsets.apps", "s", "{'spec':{'replicas':5}}");
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "poddisruptionbudgets.policy", "n", "b", "status.expectedPods"),
		  "5");
	world_deinit(&w);
}

#define CPU_VALUE                                                                                  \
	"{\"type\":\"Resource\",\"resource\":{\"name\":\"cpu\",\"target\":{\"type\":"              \
	"\"AverageValue\",\"averageValue\":\"200m\"}}}"

/* Sets the usage of all pods of the deployment, now. */
static void set_usage_of(struct world *w, const char *prefix, const char *label, const char *cpu)
{
	char now[TIMESTAMP_TEXT_MAX];

	timestamp_format(&(struct timestamp){ clock_wall_ms(&w->clock.clock) / 1000, 0 }, false,
			 now);
	for (int i = 1; i <= 2; i++)
		fake_client_put(&w->client,
				arena_printf(&w->arena,
					     "{\"apiVersion\":\"metrics.k8s.io/v1beta1\",\"kind\":"
					     "\"PodMetrics\",\"metadata\":{\"name\":\"%s%d\","
					     "\"namespace\":\"n\",\"labels\":{\"a\":\"%s\"}},"
					     "\"timestamp\":\"%s\",\"window\":\"10s\","
					     "\"containers\":[{\"name\":\"c\",\"usage\":{"
					     "\"cpu\":\"%s\"}}]}",
					     prefix, i, label, now, cpu));
}

static void set_usage(struct world *w, const char *cpu)
{
	set_usage_of(w, "p", "b", cpu);
}

static void put_two_pods(struct world *w, const char *prefix, const char *label)
{
	for (int i = 1; i <= 2; i++)
		fake_client_put(
			&w->client,
			arena_printf(&w->arena,
				     "{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{"
				     "\"name\":\"%s%d\",\"namespace\":\"n\",\"labels\":{"
				     "\"a\":\"%s\"}},\"spec\":{\"containers\":[{"
				     "\"name\":\"c\",\"image\":\"i\"}]},\"status\":{\"phase\":"
				     "\"Running\",\"startTime\":\"2020-01-01T00:00:00Z\","
				     "\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\","
				     "\"lastTransitionTime\":\"2020-01-01T00:00:00Z\"}]}}",
				     prefix, i, label));
}

static void put_ready_pods(struct world *w)
{
	put_two_pods(w, "p", "b");
}

TEST(horizontal_pod_autoscaler, follows_the_load)
{
	struct world w;

	world_start(&w);
	w.client.custom_scale = SCALE("2");
	fake_client_put(&w.client, THINGS);
	put_ready_pods(&w);
	set_usage(&w, "300m");
	fake_client_put(
		&w.client,
		"{\"apiVersion\":\"autoscaling/v2\",\"kind\":\"HorizontalPodAutoscaler\","
		"\"metadata\":{\"name\":\"h\",\"namespace\":\"n\"},\"spec\":{"
		"\"scaleTargetRef\":{\"apiVersion\":\"example.com/v1\",\"kind\":\"Thing\","
		"\"name\":\"t\"},\"minReplicas\":1,\"maxReplicas\":9,\"metrics\":[" CPU_VALUE
		"]}}");
	world_run(&w, 1000);
	CHECK_STR(get_scale_result(&w, "status.desiredReplicas"), "3");
	CHECK(strstr(world_events(&w), "1 SuccessfulRescale: New size: 3; reason: cpu resource "
				       "above target") != NULL);
	CHECK_STR(get_scale_result(&w, "status.currentMetrics"),
		  "[{\"type\":\"Resource\",\"resource\":{\"name\":\"cpu\",\"current\":{"
		  "\"averageValue\":\"300m\"}}}]");
	/* Without load it shrinks, but not before five minutes have passed. */
	w.client.custom_scale = SCALE("3");
	set_usage(&w, "10m");
	world_run(&w, 200 * 1000);
	CHECK(strstr(get_scale_result(&w, "status.conditions"), "ScaleDownStabilized") != NULL);
	CHECK_STR(get_scale_result(&w, "status.desiredReplicas"), "3");
	world_run(&w, 400 * 1000);
	CHECK(strstr(world_events(&w), "New size: 1; reason: All metrics below target") != NULL);
	world_deinit(&w);
}

/*
 * Runs autoscalers whose targets have two pods each, for four periods beside other pods. Returns
 * how many objects the controller visited.
 */
static int64_t visit_objects(int autoscalers, int others)
{
	const struct metric *visited = &queue_metrics_for("horizontal-pod-autoscaler")->visited;
	int64_t before;
	struct world w;

	world_start(&w);
	w.client.custom_scale = SCALE_BY_NAME;
	fake_client_put(&w.client, THINGS);
	for (int i = 0; i < autoscalers; i++) {
		const char *target = arena_printf(&w.arena, "t%d", i),
			   *prefix = arena_printf(&w.arena, "t%d-", i);

		put_two_pods(&w, prefix, target);
		set_usage_of(&w, prefix, target, "200m");
	}
	for (int i = 0; i < others; i++)
		fake_client_put(
			&w.client,
			arena_printf(&w.arena,
				     "{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{"
				     "\"name\":\"other%d\",\"namespace\":\"n\",\"labels\":{"
				     "\"a\":\"%d\"}},\"spec\":{\"containers\":[{\"name\":"
				     "\"c\",\"image\":\"i\"}]}}",
				     i, i));
	for (int i = 0; i < autoscalers; i++)
		fake_client_put(
			&w.client,
			arena_printf(&w.arena,
				     "{\"apiVersion\":\"autoscaling/v2\",\"kind\":"
				     "\"HorizontalPodAutoscaler\",\"metadata\":{\"name\":"
				     "\"h%d\",\"namespace\":\"n\"},\"spec\":{"
				     "\"scaleTargetRef\":{\"apiVersion\":\"example.com/v1\","
				     "\"kind\":\"Thing\",\"name\":\"t%d\"},\"minReplicas\":1,"
				     "\"maxReplicas\":9,\"metrics\":[" CPU_VALUE "]}}",
				     i, i));
	world_run(&w, 5000);
	before = visited->value;
	world_run(&w, 60 * 1000);
	/* They found both pods and their metrics. */
	for (int i = 0; i < autoscalers; i++)
		CHECK_STR(world_field(&w, "horizontalpodautoscalers.autoscaling", "n",
				      arena_printf(&w.arena, "h%d", i), "status.currentMetrics"),
			  "[{\"type\":\"Resource\",\"resource\":{\"name\":\"cpu\",\"current\":{"
			  "\"averageValue\":\"200m\"}}}]");
	world_deinit(&w);
	return visited->value - before;
}

TEST(horizontal_pod_autoscaler, costs_only_the_pods_of_its_target)
{
	int64_t few = visit_objects(3, 10), many = visit_objects(20, 10);

	/* Four passes over its pods. */
	CHECK(few >= 3 * 4 * 2);
	CHECK_INT(visit_objects(3, 300), few);
	CHECK_INT(visit_objects(20, 300), many);
	CHECK_INT(visit_objects(40, 10), 2 * many);
}

/* ---- metrics of other servers ---- */

#define PROVIDER(name, group)                                                                      \
	"{\"apiVersion\":\"apiregistration.k8s.io/v1\",\"kind\":\"APIService\",\"metadata\":{"     \
	"\"name\":\"" name "." group "\"},\"spec\":{\"group\":\"" group "\",\"version\":\"" name   \
	"\"}}"
#define METRIC(type, member, name, rest)                                                           \
	"{\"type\":\"" type "\",\"" member "\":{\"metric\":{\"name\":\"" name "\"}," rest "}}"
#define VALUES(...)          "{\"kind\":\"MetricValueList\",\"items\":[" __VA_ARGS__ "]}"
#define VALUE_OF(pod, value) "{\"describedObject\":{\"name\":\"" pod "\"},\"value\":\"" value "\"}"
#define AVERAGE(value)       "\"target\":{\"type\":\"AverageValue\",\"averageValue\":\"" value "\"}"
#define WHOLE(value)         "\"target\":{\"type\":\"Value\",\"value\":\"" value "\"}"
#define ABOUT                                                                                      \
	"\"describedObject\":{\"apiVersion\":\"networking.k8s.io/v1\",\"kind\":\"Ingress\","       \
	"\"name\":\"web\"},"

/* With two ready pods. */
static const struct {
	const char *metric, *path, *answer;
	const char *replicas, *status, *event;
} provided[] = {
	/* The average of the pods: 200 / 100 * 2. */
	{ METRIC("Pods", "pods", "rate", AVERAGE("100")),
	  "custom.metrics.k8s.io/v1beta2 n/pods/*/rate labelSelector=a%3Db",
	  VALUES(VALUE_OF("p1", "300") "," VALUE_OF("p2", "100")), "4",
	  "[{\"type\":\"Pods\",\"pods\":{\"metric\":{\"name\":\"rate\"},\"current\":{"
	  "\"averageValue\":\"200\"}}}]",
	  "New size: 4; reason: pods metric rate above target" },
	/* A pod without a value counts as zero when scaling up: 400 / 2 / 100 * 2. */
	{ METRIC("Pods", "pods", "rate", AVERAGE("100")), NULL, VALUES(VALUE_OF("p1", "400")), "4",
	  "[{\"type\":\"Pods\",\"pods\":{\"metric\":{\"name\":\"rate\"},\"current\":{"
	  "\"averageValue\":\"400\"}}}]",
	  "New size: 4; reason: pods metric rate above target" },
	{ METRIC("Object", "object", "hits", ABOUT WHOLE("10")),
	  "custom.metrics.k8s.io/v1beta2 n/ingresses.networking.k8s.io/web/hits ",
	  VALUES(VALUE_OF("web", "20")), "4",
	  "[{\"type\":\"Object\",\"object\":{\"metric\":{\"name\":\"hits\"},\"current\":{"
	  "\"value\":\"20\"},\"describedObject\":{\"kind\":\"Ingress\",\"name\":\"web\","
	  "\"apiVersion\":\"networking.k8s.io/v1\"}}}]",
	  "New size: 4; reason: Ingress metric hits above target" },
	/* The type selects the target, if there are both. */
	{ METRIC("Object", "object", "hits",
		 ABOUT "\"target\":{\"type\":\"Value\",\"value\":\"20\",\"averageValue\":\"1\"}"),
	  NULL, VALUES(VALUE_OF("web", "20")), "2",
	  "[{\"type\":\"Object\",\"object\":{\"metric\":{\"name\":\"hits\"},\"current\":{"
	  "\"value\":\"20\"},\"describedObject\":{\"kind\":\"Ingress\",\"name\":\"web\","
	  "\"apiVersion\":\"networking.k8s.io/v1\"}}}]",
	  "" },
	/* Rounded up: 25 / 10. */
	{ METRIC("Object", "object", "hits", ABOUT AVERAGE("10")), NULL,
	  VALUES(VALUE_OF("web", "25")), "3",
	  "[{\"type\":\"Object\",\"object\":{\"metric\":{\"name\":\"hits\"},\"current\":{"
	  "\"averageValue\":\"12500m\"},\"describedObject\":{\"kind\":\"Ingress\",\"name\":"
	  "\"web\",\"apiVersion\":\"networking.k8s.io/v1\"}}}]",
	  "New size: 3; reason: external metric hits(nil) above target" },
	/* The sum of all values. */
	{ METRIC("External", "external", "queue", AVERAGE("10")),
	  "external.metrics.k8s.io/v1beta1 n/queue// ",
	  VALUES("{\"value\":\"31\"},{\"value\":\"8\"}"), "4",
	  "[{\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"queue\"},\"current\":{"
	  "\"averageValue\":\"19500m\"}}}]",
	  "New size: 4; reason: external metric queue(nil) above target" },
	/* A double would round this value up to 2^63 thousandths. */
	{ METRIC("External", "external", "queue", AVERAGE("10")), NULL,
	  VALUES("{\"value\":\"9223372036854775806m\"}"), "4",
	  "[{\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"queue\"},\"current\":{"
	  "\"averageValue\":\"4611686018427387903m\"}}}]",
	  "New size: 4" },
	/* Within the tolerance. */
	{ METRIC("External", "external", "queue", WHOLE("100")), NULL,
	  VALUES("{\"value\":\"109\"}"), "2",
	  "[{\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"queue\"},\"current\":{"
	  "\"value\":\"109\"}}}]",
	  "" },
	{ METRIC("External", "external", "queue", WHOLE("100")), NULL, VALUES(""), "2", "[{}]",
	  "unable to get external metric n/queue/nil: no metrics returned from external metrics "
	  "API" },
	{ METRIC("Object", "object", "hits", ABOUT WHOLE("10")), NULL, "{\"items\":{\"a\":1}}", "2",
	  "[{}]", "no metrics returned from custom metrics API" },
	{ METRIC("Object", "object", "hits",
		 "\"describedObject\":{\"apiVersion\":\"x.com/"
		 "v1\",\"kind\":\"Nope\",\"name\":\"n\"}," WHOLE("10")),
	  NULL, VALUES(VALUE_OF("n", "20")), "2", "[{}]",
	  "unable to map kind Nope.x.com to resource: no matches for kind \"Nope\" in group "
	  "\"x.com\"" },
};

TEST(horizontal_pod_autoscaler, follows_metrics_of_other_servers)
{
	for (size_t i = 0; i < ARRAY_SIZE(provided); i++) {
		struct world w;

		world_start(&w);
		w.client.custom_scale =
			"{\"metadata\":{\"name\":\"t\",\"namespace\":\"n\",\"uid\":\"u-t\"},"
			"\"spec\":{"
			"\"replicas\":2},\"status\":{\"replicas\":2,\"selector\":\"a=b\"}}";
		w.client.metrics = provided[i].answer;
		fake_client_put(&w.client, THINGS);
		fake_client_put(&w.client, PROVIDER("v1beta1", "custom.metrics.k8s.io"));
		fake_client_put(&w.client, PROVIDER("v1beta2", "custom.metrics.k8s.io"));
		fake_client_put(&w.client, PROVIDER("v1beta1", "external.metrics.k8s.io"));
		put_ready_pods(&w);
		fake_client_put(
			&w.client,
			arena_printf(&w.arena,
				     "{\"apiVersion\":\"autoscaling/v2\",\"kind\":"
				     "\"HorizontalPodAutoscaler\",\"metadata\":{\"name\":\"h\","
				     "\"namespace\":\"n\"},\"spec\":{\"scaleTargetRef\":{"
				     "\"apiVersion\":\"example.com/v1\",\"kind\":\"Thing\","
				     "\"name\":\"t\"},\"minReplicas\":1,\"maxReplicas\":9,"
				     "\"metrics\":[%s]}}",
				     provided[i].metric));
		world_run(&w, 1000);
		CHECK_STR(get_scale_result(&w, "status.currentMetrics"), provided[i].status);
		if (provided[i].status[2] != '}')
			CHECK_STR(get_scale_result(&w, "status.desiredReplicas"),
				  provided[i].replicas);
		CHECK(strstr(world_events(&w), provided[i].event) != NULL);
		if (provided[i].path != NULL)
			CHECK_STR(w.client.metrics_path, provided[i].path);
		world_deinit(&w);
	}
}

TEST(horizontal_pod_autoscaler, many_do_not_ask_a_server_all_at_once)
{
	struct world w;

	world_start(&w);
	w.client.custom_scale = SCALE_BY_NAME;
	w.client.metrics = VALUES("{\"value\":\"20\"}");
	fake_client_put(&w.client, THINGS);
	fake_client_put(&w.client, PROVIDER("v1beta1", "external.metrics.k8s.io"));
	put_ready_pods(&w);
	for (int i = 0; i < 5 * LIMIT_AUTOSCALER_RUNS; i++)
		fake_client_put(
			&w.client,
			arena_printf(&w.arena,
				     "{\"apiVersion\":\"autoscaling/v2\",\"kind\":"
				     "\"HorizontalPodAutoscaler\",\"metadata\":{\"name\":"
				     "\"h%d\",\"namespace\":\"n\"},\"spec\":{"
				     "\"scaleTargetRef\":{\"apiVersion\":\"example.com/v1\","
				     "\"kind\":\"Thing\",\"name\":\"t%d\"},\"maxReplicas\":9,"
				     "\"metrics\":[" METRIC("External", "external", "queue",
							    AVERAGE("10")) "]}}",
				     i, i));
	world_run(&w, 5000);
	CHECK_INT(w.client.metrics_at_once, LIMIT_AUTOSCALER_RUNS);
	for (int i = 0; i < 5 * LIMIT_AUTOSCALER_RUNS; i++)
		CHECK_STR(world_field(&w, "horizontalpodautoscalers.autoscaling", "n",
				      arena_printf(&w.arena, "h%d", i), "status.currentMetrics"),
			  "[{\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"queue\"},"
			  "\"current\":{\"averageValue\":\"20\"}}}]");
	world_deinit(&w);
}

static const struct {
	const char *metric, *want;
} missing[] = {
	{ "{\"type\":\"Pods\",\"pods\":{\"metric\":{\"name\":\"m\"},\"target\":{\"type\":"
	  "\"AverageValue\",\"averageValue\":\"1\"}}}",
	  "failed to get pods metric value: unable to get metric m: unable to fetch metrics from "
	  "custom metrics API: no custom metrics API (custom.metrics.k8s.io) registered" },
	{ "{\"type\":\"Object\",\"object\":{\"describedObject\":{\"kind\":\"Service\",\"name\":"
	  "\"s\"},\"metric\":{\"name\":\"m\"},\"target\":{\"type\":\"Value\",\"value\":\"1\"}}}",
	  "failed to get object metric value: unable to get metric m: Service on n s/unable to "
	  "fetch metrics from custom metrics API" },
	{ "{\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"m\",\"selector\":{"
	  "\"matchLabels\":{\"q\":\"r\"}}},\"target\":{\"type\":\"AverageValue\","
	  "\"averageValue\":\"1\"}}}",
	  "failed to get m external metric value: failed to get m external metric: unable to get "
	  "external metric n/m/&LabelSelector{MatchLabels:map[string]string{q: r,},"
	  "MatchExpressions:[]LabelSelectorRequirement{},}: unable to fetch metrics" },
	{ "{\"type\":\"ContainerResource\",\"containerResource\":{\"name\":\"memory\","
	  "\"container\":\"c\",\"target\":{\"type\":\"AverageValue\",\"averageValue\":\"1\"}}}",
	  "failed to get c container metric value: failed to get memory usage: unable to get "
	  "metrics for resource memory" },
};

TEST(horizontal_pod_autoscaler, reports_missing_metrics)
{
	for (size_t i = 0; i < ARRAY_SIZE(missing); i++) {
		struct world w;

		world_start(&w);
		fake_client_put(&w.client,
				"{\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\","
				"\"metadata\":{\"name\":\"d\",\"namespace\":\"n\"},\"spec\":{"
				"\"replicas\":2," SELECTOR "," TEMPLATE("\"a\":\"b\"", "i") "}}");
		fake_client_put(&w.client,
				arena_printf(&w.arena, AUTOSCALER("h", "Deployment", "%s"),
					     missing[i].metric));
		world_run(&w, 1000);
		CHECK(strstr(world_events(&w), missing[i].want) != NULL);
		world_deinit(&w);
	}
}

TEST(horizontal_pod_autoscaler, writes_a_status_only_when_it_changes)
{
	struct world w;
	size_t written;

	world_start(&w);
	w.client.custom_scale = SCALE("2");
	fake_client_put(&w.client, THINGS);
	put_ready_pods(&w);
	fake_client_put(&w.client,
			"{\"apiVersion\":\"autoscaling/v2\",\"kind\":\"HorizontalPodAutoscaler\","
			"\"metadata\":{\"name\":\"h\",\"namespace\":\"n\"},\"spec\":{"
			"\"scaleTargetRef\":{\"apiVersion\":\"example.com/v1\",\"kind\":\"Thing\","
			"\"name\":\"t\"},\"maxReplicas\":9,\"metrics\":[" CPU "]}}");
	world_run(&w, 20 * 1000);
	/* There are no metrics. */
	CHECK(strstr(get_scale_result(&w, "status.conditions"), "FailedGetResourceMetric") != NULL);
	written = w.client.transcript.len;
	buf_add_byte(&w.client.transcript, '\0');
	CHECK(strstr((char *)w.client.transcript.data, "horizontalpodautoscalers/status") != NULL);
	w.client.transcript.len = written;
	world_run(&w, 60 * 1000);
	buf_add_byte(&w.client.transcript, '\0');
	CHECK(strstr((char *)w.client.transcript.data + written, "horizontalpodautoscalers") ==
	      NULL);
	world_deinit(&w);
}

/* ---- which pods and requests count ---- */

#define HALF_OF(type, member, name)                                                                \
	"{'type':'" type "','" member "':{" name                                                   \
	",'target':{'type':'Utilization','averageUtilization':50}}}"
#define MEMORY                     HALF_OF("Resource", "resource", "'name':'memory'")
#define REQUESTS(name, list, more) "{'name':'" name "','resources':{'requests':{" list "}}" more "}"
#define USES(name, list)           "{'name':'" name "','usage':{" list "}}"

static void put_measured_pod(struct world *w, const char *name, const char *spec, const char *ready,
			     const char *usage)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s','namespace':'n','labels'"
		  ":{'a':'b'}},"
		  "'spec':{%s},'status':{'phase':'Running','startTime':'2020-01-01T00:00:00Z','"
		  "conditions':[{"
		  "'type':'Ready','status':'%s','lastTransitionTime':'2020-01-01T00:00:00Z'}]}}",
		  name, spec, ready);
	world_put(w,
		  "{'apiVersion':'metrics.k8s.io/"
		  "v1beta1','kind':'PodMetrics','metadata':{'name':'%s',"
		  "'namespace':'n','labels':{'a':'b'}},'timestamp':'2025-01-01T00:00:00Z','window':"
		  "'10s','containers':[%s]}",
		  name, usage);
}

static void put_autoscaler(struct world *w, const char *name, const char *meta, const char *version,
			   const char *metric)
{
	w->client.custom_scale = SCALE("2");
	fake_client_put(&w->client, THINGS);
	world_put(w,
		  "{'apiVersion':'autoscaling/"
		  "v2','kind':'HorizontalPodAutoscaler','metadata':{'name':'%s',"
		  "'namespace':'n'%s},'spec':{'scaleTargetRef':{'apiVersion':'example.com/"
		  "%s','kind':'Thing','name':'t'},"
		  "'minReplicas':1,'maxReplicas':9,'metrics':[%s]}}",
		  name, meta, version, metric);
}

TEST(horizontal_pod_autoscaler, a_pod_whose_container_has_no_metrics_counts_as_idle)
{
	const char *spec =
		"'containers':[" REQUESTS("app", "'cpu':'100m'", "") ",{'name':'proxy'}]";
	struct world w;

	world_start(&w);
	put_measured_pod(&w, "p1", spec, "True", USES("app", "'cpu':'150m'"));
	put_measured_pod(&w, "p2", spec, "True", USES("proxy", "'cpu':'900m'"));
	put_autoscaler(&w, "h", "", "v1",
		       HALF_OF("ContainerResource", "containerResource",
			       "'name':'cpu','container':'app'"));
	world_run(&w, 1000);
	CHECK_STR(get_scale_result(&w, "status.desiredReplicas"), "3");
	world_deinit(&w);
}

TEST(horizontal_pod_autoscaler, with_pod_level_requests_it_uses_what_the_scheduler_reserves)
{
#define CPU_OF_POD "'resources':{'requests':{'cpu':'1'}},"
	static const struct {
		const char *spec, *status;
	} rows[] = {
		{ CPU_OF_POD "'containers':[" REQUESTS("a", "'memory':'100'", "") "," REQUESTS(
			  "b", "'memory':'300'", "") ",{'name':'c'}]",
		  "\"averageUtilization\":25" },
		{ CPU_OF_POD "'containers':[{'name':'a'}],'initContainers':[" REQUESTS(
			  "s", "'memory':'200'",
			  ",'restartPolicy':'Always'") "," REQUESTS("i", "'memory':'800'", "") "]",
		  "\"averageUtilization\":10" },
		{ "'resources':{'requests':{'memory':'150'}},'overhead':{'memory':'50'},'"
		  "containers':[" REQUESTS("a", "'memory':'10'", "") "]",
		  "\"averageUtilization\":50" },
		{ CPU_OF_POD "'containers':[{'name':'a'}]",
		  "missing pod-level request for memory" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct world w;

		world_start(&w);
		put_measured_pod(&w, "p", rows[i].spec, "True", USES("a", "'memory':'100'"));
		put_autoscaler(&w, "h", "", "v1", MEMORY);
		world_run(&w, 1000);
		CHECK(strstr(get_scale_result(&w, "status"), rows[i].status) != NULL);
		world_deinit(&w);
	}
}

TEST(horizontal_pod_autoscaler, the_cpu_of_a_pod_with_unknown_readiness_counts)
{
	struct world w;

	world_start(&w);
	put_measured_pod(&w, "p", "'containers':[{'name':'a'}]", "Unknown",
			 USES("a", "'cpu':'600m'"));
	put_autoscaler(&w, "h", "", "v1", CPU_VALUE);
	world_run(&w, 1000);
	CHECK_STR(get_scale_result(&w, "status.desiredReplicas"), "3");
	world_deinit(&w);
}

TEST(horizontal_pod_autoscaler, works_while_a_finalizer_holds_it)
{
	struct world w;

	world_start(&w);
	put_ready_pods(&w);
	set_usage(&w, "300m");
	put_autoscaler(&w, "h",
		       ",'deletionTimestamp':'2026-01-01T00:00:00Z','finalizers':['x.io/y']", "v1",
		       CPU_VALUE);
	world_run(&w, 1000);
	CHECK_STR(get_scale_result(&w, "status.desiredReplicas"), "3");
	world_deinit(&w);
}

TEST(horizontal_pod_autoscaler, two_that_name_one_target_by_different_versions_conflict)
{
	struct world w;

	world_start(&w);
	put_ready_pods(&w);
	put_autoscaler(&w, "h", "", "v1", CPU_VALUE);
	put_autoscaler(&w, "g", "", "v1beta1", CPU_VALUE);
	world_run(&w, 1000);
	CHECK(strstr(get_scale_result(&w, "status.conditions"), "AmbiguousSelector") != NULL);
	world_deinit(&w);
}

static void put_scaled(struct world *w, const char *name, const char *selector, const char *labels)
{
	world_put(w,
		  "{'apiVersion':'apps/v1','kind':'ReplicaSet','metadata':{'name':'%s',"
		  "'namespace':'n'},'spec':{'replicas':2,'selector':{'matchLabels':{%s}},"
		  "'template':{'metadata':{'labels':{%s}},'spec':{'containers':[{'name':'c'}]}}}}",
		  name, selector, labels);
	world_put(w,
		  "{'apiVersion':'autoscaling/v2','kind':'HorizontalPodAutoscaler','metadata':{"
		  "'name':'%s','namespace':'n'},'spec':{'scaleTargetRef':{'apiVersion':'apps/v1',"
		  "'kind':'ReplicaSet','name':'%s'},'maxReplicas':4,'metrics':[" CPU "]}}",
		  name, name);
}

static bool is_ambiguous(struct world *w, const char *name)
{
	return strstr(world_field(w, "horizontalpodautoscalers.autoscaling", "n", name,
				  "status.conditions"),
		      "AmbiguousSelector") != NULL;
}

TEST(horizontal_pod_autoscaler, two_whose_selectors_share_a_pod_conflict)
{
	struct world w;

	world_start(&w);
	put_scaled(&w, "all", "'app':'web'", "'app':'web'");
	put_scaled(&w, "canary", "'app':'web','track':'canary'", "'app':'web','track':'canary'");
	put_scaled(&w, "other", "'app':'db','track':'canary'", "'app':'db','track':'canary'");
	world_run(&w, 16000);
	CHECK(is_ambiguous(&w, "all") && is_ambiguous(&w, "canary") && !is_ambiguous(&w, "other"));
	fake_client_remove(&w.client, "horizontalpodautoscalers.autoscaling", "n", "all");
	world_run(&w, 16000);
	CHECK(!is_ambiguous(&w, "canary"));
	world_deinit(&w);
}

static void put_aggregated_things(struct world *w)
{
	world_put(w, "{'apiVersion':'apiregistration.k8s.io/v1','kind':'APIService','metadata':{"
		     "'name':'v1.x.io'},'spec':{'group':'x.io','version':'v1',"
		     "'service':{'name':'s','namespace':'n'}}}");
	w->client.resources = "{\"resources\":[{\"name\":\"things\",\"kind\":\"Thing\"},"
			      "{\"name\":\"things/scale\",\"kind\":\"Scale\"}]}";
}

TEST(horizontal_pod_autoscaler, scales_kinds_of_aggregated_apis)
{
	struct world w;

	world_start(&w);
	put_aggregated_things(&w);
	w.client.custom_scale = SCALE("1");
	world_put(&w,
		  "{'apiVersion':'autoscaling/v2','kind':'HorizontalPodAutoscaler','metadata':{"
		  "'name':'h','namespace':'n'},'spec':{'scaleTargetRef':{'apiVersion':'x.io/v1',"
		  "'kind':'Thing','name':'t'},'minReplicas':2,'maxReplicas':4,'metrics':[" CPU
		  "]}}");
	world_run(&w, 1000);
	CHECK(strstr((const char *)w.client.transcript.data, "update things/scale n/t\n") != NULL);
	w.client.custom_scale = SCALE("2");
	world_run(&w, 16000);
	CHECK(strstr(get_scale_result(&w, "status.conditions"), "FailedGetResourceMetric") != NULL);
	w.client.resources = NULL;
	world_run(&w, 16000);
	CHECK(strstr(get_scale_result(&w, "status.conditions"), "FailedGetScale") != NULL);
	world_deinit(&w);
}

static void put_budget_of_a_thing(struct world *w)
{
	put_aggregated_things(w);
	w->client.custom_scale = SCALE("3");
	world_put(w, "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n',"
		     "'labels':{'a':'b'},'ownerReferences':[{'apiVersion':'x.io/v1','kind':'Thing',"
		     "'name':'t','uid':'u-t','controller':true}]}}");
	world_put(w,
		  "{'apiVersion':'policy/v1','kind':'PodDisruptionBudget','metadata':{'name':'b',"
		  "'namespace':'n'},'spec':{'maxUnavailable':1,'selector':{'matchLabels':{'a':'b'}}"
		  "}}");
}

TEST(disruption, reads_the_scale_of_kinds_of_aggregated_apis)
{
	struct world w;

	world_start(&w);
	put_budget_of_a_thing(&w);
	world_run(&w, 1000);
	CHECK_STR(world_field(&w, "poddisruptionbudgets.policy", "n", "b", "status.expectedPods"),
		  "3");
	world_deinit(&w);
}

TEST(horizontal_pod_autoscaler, starts_only_a_target_that_it_has_scaled_to_zero)
{
	static const char autoscalers[] = "horizontalpodautoscalers.autoscaling";
	struct world w;

	world_start(&w);
	w.client.metrics = VALUES("{\"value\":\"0\"}");
	fake_client_put(&w.client, PROVIDER("v1beta1", "external.metrics.k8s.io"));
	world_put(&w, "{'apiVersion':'apps/"
		      "v1','kind':'ReplicaSet','metadata':{'name':'d','namespace':'n'},'spec':{'"
		      "replicas':2,'selector':{'matchLabels':{'a':'b'}},'template':{'metadata':{'"
		      "labels':{'a':'b'}}}}}");
	fake_client_put(&w.client,
			AUTOSCALER("h", "ReplicaSet",
				   METRIC("External", "external", "queue", AVERAGE("10"))));
	world_change(&w, autoscalers, "h", "{'spec':{'minReplicas':0}}");
	world_run(&w, 400000);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "d", "spec.replicas"), "0");
	w.client.metrics = VALUES("{\"value\":\"30\"}");
	world_run(&w, 60000);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "d", "spec.replicas"), "3");
	CHECK_STR(world_field(&w, autoscalers, "n", "h", "status.observedGeneration"),
		  world_field(&w, autoscalers, "n", "h", "metadata.generation"));
	world_change(&w, "replicasets.apps", "d", "{'spec':{'replicas':0}}");
	world_run(&w, 60000);
	CHECK_STR(world_field(&w, "replicasets.apps", "n", "d", "spec.replicas"), "0");
	world_deinit(&w);
}
