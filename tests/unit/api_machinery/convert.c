/* SPDX-License-Identifier: Apache-2.0 */
/* Conversions: examples, and lossless round trips. */
#include "api/machinery/convert.h"
#include "api/machinery/metadata.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/api_machinery/sample.h"

static void check_conversion(enum k8s_message from, const char *given, enum k8s_message to,
			     const char *want)
{
	scoped_buf out = { 0 };
	scoped_arena a = { 0 };
	struct value v;

	CHECK_OK(codec_json_read(&a, type_builtin(from), BYTES_STR(given), NULL, &v));
	CHECK_OK(convert_value(&a, type_builtin(from), type_builtin(to), &v));
	codec_json_write(type_builtin(to), &v, &(struct codec_json_options){ .no_type_meta = true },
			 &out);
	buf_add_byte(&out, 0);
	CHECK_STR((const char *)out.data, want);
}

TEST(convert, events_convert_between_groups)
{
	check_conversion(K8S_CORE_V1_EVENT,
			 "{\"involvedObject\":{\"name\":\"p\"},\"reason\":\"R\",\"message\":\"m\","
			 "\"count\":3,"
			 "\"source\":{\"component\":\"c\"}}",
			 K8S_EVENTS_V1_EVENT,
			 "{\"metadata\":{},\"eventTime\":null,\"reason\":\"R\",\"regarding\":{"
			 "\"name\":\"p\"},"
			 "\"note\":\"m\",\"deprecatedSource\":{\"component\":\"c\"},"
			 "\"deprecatedFirstTimestamp\":null,\"deprecatedLastTimestamp\":null,"
			 "\"deprecatedCount\":3}");
}

TEST(convert, autoscaling_v1_has_the_cpu_target)
{
	check_conversion(
		K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER,
		"{\"spec\":{\"maxReplicas\":3,\"metrics\":[{\"type\":\"Resource\",\"resource\":{"
		"\"name\":\"cpu\",\"target\":{\"type\":\"Utilization\","
		"\"averageUtilization\":50}}}]}}",
		K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER,
		"{\"metadata\":{},\"spec\":{\"scaleTargetRef\":{\"kind\":\"\",\"name\":\"\"},"
		"\"maxReplicas\":3,\"targetCPUUtilizationPercentage\":50},"
		"\"status\":{\"currentReplicas\":0,\"desiredReplicas\":0}}");
}

static void round_trip(enum k8s_message from, enum k8s_message by, const char *json)
{
	struct type t = type_builtin(from);
	scoped_buf before = { 0 };
	scoped_buf after = { 0 };
	scoped_arena a = { 0 };
	struct value v;

	CHECK_OK(codec_json_read(&a, t, BYTES_STR(json), NULL, &v));
	codec_json_write(t, &v, NULL, &before);
	CHECK_OK(convert_value(&a, t, type_builtin(by), &v));
	CHECK_OK(convert_value(&a, type_builtin(by), t, &v));
	codec_json_write(t, &v, NULL, &after);
	buf_add_byte(&before, 0);
	buf_add_byte(&after, 0);
	CHECK_STR((const char *)after.data, (const char *)before.data);
}

TEST(convert, round_trips_lose_nothing)
{
	round_trip(K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER,
		   K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER,
		   "{\"metadata\":{\"name\":\"h\",\"annotations\":{\"x\":\"y\"}},\"spec\":{"
		   "\"maxReplicas\":3,\"metrics\":["
		   "{\"type\":\"Resource\",\"resource\":{\"name\":\"memory\",\"target\":{\"type\":"
		   "\"AverageValue\",\"averageValue\":\"1Gi\"}}},"
		   "{\"type\":\"Pods\",\"pods\":{\"metric\":{\"name\":\"q\",\"selector\":{"
		   "\"matchLabels\":{\"a\":\"b\"}}},\"target\":{"
		   "\"type\":\"AverageValue\",\"averageValue\":\"5\"}}},"
		   "{\"type\":\"Object\",\"object\":{\"describedObject\":{\"kind\":\"Service\","
		   "\"name\":\"s\"},\"target\":{\"type\":\"Value\","
		   "\"value\":\"7\"},\"metric\":{\"name\":\"r\"}}},"
		   "{\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"e\"},\"target\":{"
		   "\"type\":\"Value\",\"value\":\"9\"}}},"
		   "{\"type\":\"ContainerResource\",\"containerResource\":{\"name\":\"cpu\","
		   "\"target\":{\"type\":\"Utilization\","
		   "\"averageUtilization\":20},\"container\":\"c\"}},"
		   "{\"type\":\"Resource\",\"resource\":{\"name\":\"cpu\",\"target\":{\"type\":"
		   "\"Utilization\",\"averageUtilization\":50}}}],"
		   "\"behavior\":{\"scaleUp\":{\"stabilizationWindowSeconds\":5}}},\"status\":{"
		   "\"currentReplicas\":1,\"desiredReplicas\":2,"
		   "\"currentMetrics\":[{\"type\":\"Resource\",\"resource\":{\"name\":\"cpu\","
		   "\"current\":{\"averageUtilization\":3,"
		   "\"averageValue\":\"4m\"}}}],\"conditions\":[{\"type\":\"AbleToScale\","
		   "\"status\":\"True\"}]}}");
	round_trip(K8S_EVENTS_V1_EVENT, K8S_CORE_V1_EVENT,
		   "{\"metadata\":{\"name\":\"e\"},\"eventTime\":\"2026-01-02T03:04:05.000001Z\","
		   "\"reportingController\":\"c\",\"reportingInstance\":\"i\","
		   "\"action\":\"a\",\"reason\":\"r\",\"regarding\":{\"kind\":\"Pod\"},\"related\":"
		   "{\"kind\":\"Node\"},\"note\":\"n\",\"type\":\"Normal\","
		   "\"series\":{\"count\":2,\"lastObservedTime\":\"2026-01-02T03:04:05.000001Z\"},"
		   "\"deprecatedCount\":1}");
}

TEST(convert, annotations_with_too_many_values_are_not_parsed)
{
	static const char *const names[] = { AUTOSCALER_METRICS, AUTOSCALER_BEHAVIOR,
					     AUTOSCALER_CURRENT_METRICS, AUTOSCALER_CONDITIONS };
	const struct type v1 = type_builtin(K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER),
			  v2 = type_builtin(K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER);
	scoped_buf list = { 0 };

	buf_add_str(&list, "[{}");
	for (int i = 1; i < LIMIT_OBJECT_VALUES; i++)
		buf_add_str(&list, ",{}");
	buf_add_byte(&list, ']');
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		scoped_arena a = { 0 };
		struct value v = value_object(), *meta = value_need_object(&a, &v, "metadata");
		scoped_err struct err *e = NULL;

		value_set(&a, value_need_object(&a, meta, "annotations"), names[i],
			  value_text(buf_bytes(&list)));
		convert_there_and_back(&a, v1, v2, &v);
		CHECK(metadata_annotation(&v, names[i]) != NULL);
		e = convert_value(&a, v1, v2, &v);
		CHECK(e != NULL && e->code == ERR_TOO_LARGE);
		CHECK(a.used < (size_t)64 * 1024);
	}
}

TEST(convert, unrelated_types_are_rejected)
{
	scoped_arena a = { 0 };
	struct value v = value_object();

	CHECK_OK(convert_value(&a, type_builtin(K8S_CORE_V1_POD), type_builtin(K8S_CORE_V1_POD),
			       &v));
	CHECK_ERR(convert_value(&a, type_builtin(K8S_CORE_V1_POD), type_builtin(K8S_CORE_V1_NODE),
				&v),
		  ERR_UNIMPLEMENTED);
}
