/* SPDX-License-Identifier: Apache-2.0 */
/* Conversion webhooks: the request, and validation of the response. */
#include "api/machinery/codec/json.h"
#include "api/machinery/status.h"
#include "api/server/webhook/conversion.h"
#include "tests/lib/test.h"

#define META(more) "\"metadata\":{\"name\":\"a\",\"uid\":\"1\"" more "}"
#define V2         "{\"apiVersion\":\"x.io/v2\",\"kind\":\"Cup\""

static struct value parse(struct arena *a, const char *json)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(json), &v));
	return v;
}

/* Returns that many cups in version v1. */
static struct conversion_review question(struct arena *a, size_t count)
{
	struct value *originals = arena_alloc(a, count * sizeof(*originals));

	for (size_t i = 0; i < count; i++)
		originals[i] = parse(a, "{\"apiVersion\":\"x.io/v1\",\"kind\":\"Cup\"," META(
						",\"generation\":3,\"labels\":{\"l\":\"1\"}") "}");
	return (struct conversion_review){ .review = "v1",
					   .uid = "u",
					   .api_version = "x.io/v2",
					   .originals = originals,
					   .count = count };
}

TEST(conversion, requests_contain_the_objects_and_the_version)
{
	struct conversion_review q;
	scoped_buf out = { 0 };
	scoped_arena a = { 0 };

	q = question(&a, 2);
	conversion_review_write(&q, BYTES_STR("{},{}"), &out);
	buf_add_byte(&out, 0);
	CHECK_STR((const char *)out.data,
		  "{\"kind\":\"ConversionReview\",\"apiVersion\":\"apiextensions.k8s.io/v1\","
		  "\"request\":{\"uid\":\"u\",\"desiredAPIVersion\":\"x.io/v2\","
		  "\"objects\":[{},{}]}}");
}

#define WEBHOOK         "conversion webhook for x.io/v1, Kind=Cup "
#define LIST            "conversion webhook for x.io/v1, Kind=CupList "
#define REVIEW          "\"kind\":\"ConversionReview\",\"apiVersion\":\"apiextensions.k8s.io/v1\""
#define OK              "\"uid\":\"u\",\"result\":{\"status\":\"Success\"}"
#define ANSWER(objects) "{" REVIEW ",\"response\":{" OK ",\"convertedObjects\":[" objects "]}}"

TEST(conversion, responses_are_validated)
{
	static const struct {
		size_t count;
		const char *json, *want; /* Returns the error or the first object. */
	} cases[] = {
		/* Only labels and annotations may differ. */
		{ 1,
		  ANSWER(V2 "," META(",\"generation\":9,\"labels\":{\"l\":\"2\"}") ",\"size\":1}"),
		  V2 "," META(",\"generation\":3,\"labels\":{\"l\":\"2\"}") ",\"size\":1}" },
		{ 1, ANSWER(V2 "," META("") "}"), V2 "," META(",\"generation\":3") "}" },
		{ 1, "it works",
		  WEBHOOK "failed: couldn't get version/kind; json parse error: json: cannot "
			  "unmarshal string into Go value of type struct { APIVersion string "
			  "\"json:\\\"apiVersion,omitempty\\\"\"; Kind string "
			  "\"json:\\\"kind,omitempty\\\"\" }" },
		{ 1, "{}",
		  WEBHOOK "failed: expected webhook response of apiextensions.k8s.io/v1, "
			  "Kind=ConversionReview, got /, Kind=" },
		{ 1, "{" REVIEW "}", WEBHOOK "failed: no response provided" },
		{ 1, "{" REVIEW ",\"response\":{\"uid\":\"x\"}}",
		  WEBHOOK "failed: expected response.uid=\"u\", got \"x\"" },
		{ 1, "{" REVIEW ",\"response\":{\"uid\":\"u\"}}",
		  WEBHOOK "failed: response.result.status was '', not 'Success'" },
		{ 1,
		  "{" REVIEW ",\"response\":{\"uid\":\"u\",\"result\":{\"status\":\"Failed\","
		  "\"message\":\"no handle\"}}}",
		  WEBHOOK "failed: no handle" },
		{ 1, ANSWER(""), WEBHOOK "returned 0 objects, expected 1" },
		{ 1, "{" REVIEW ",\"response\":{" OK ",\"convertedObjects\":{\"a\":{}}}}",
		  WEBHOOK "failed: response.convertedObjects is not a list" },
		{ 2, ANSWER("{},{},{}"), LIST "returned 3 objects, expected 2" },
		{ 1, ANSWER("{\"apiVersion\":\"x.io/v1\"}"),
		  WEBHOOK "returned invalid object at index 0: invalid groupVersion (expected "
			  "x.io/v2, received x.io/v1)" },
		{ 1, ANSWER("{\"apiVersion\":\"x.io/v2\",\"kind\":\"Mug\"}"),
		  WEBHOOK "returned invalid object at index 0: invalid kind (expected Cup, "
			  "received Mug)" },
		{ 1, ANSWER(V2 ",\"metadata\":{\"name\":\"b\"}}"),
		  WEBHOOK "returned invalid object: must have the same name: a != b" },
		{ 1, ANSWER(V2 ",\"metadata\":{\"name\":\"a\"}}"),
		  WEBHOOK "returned invalid object: must have the same UID: 1 != " },
		{ 2, ANSWER(V2 "," META("") "}," V2 "}"),
		  LIST "returned invalid converted object at index 1: must have the same name: a "
		       "!= " },
		{ 1, ANSWER(V2 "," META(",\"labels\":[]") "}"),
		  WEBHOOK "returned invalid metadata: invalid metadata.labels of type "
			  "[]interface {} in converted object" },
		{ 2, ANSWER(V2 "," META(",\"annotations\":{\"b\":true}") "}," V2 "}"),
		  LIST "returned invalid metadata in object at index 0: metadata.annotations[b] "
		       "must be a string, but is bool in converted object" },
		{ 1, ANSWER("1"),
		  WEBHOOK "returned invalid object at index 0: invalid groupVersion (expected "
			  "x.io/v2, received )" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct conversion_review q;
		struct value converted[2];
		scoped_buf text = { 0 };
		struct err *e;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		q = question(&a, cases[i].count);
		e = conversion_review_read(&a, &q, BYTES_STR(cases[i].json), converted);
		if (e == NULL)
			json_write(&text, &converted[0]);
		else
			buf_add_str(&text, e->message);
		buf_add_byte(&text, 0);
		CHECK_STR((const char *)text.data, cases[i].want);
		if (e != NULL)
			CHECK_INT(status_http(e), 500);
		err_free(e);
	}
}
