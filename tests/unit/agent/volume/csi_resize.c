/* SPDX-License-Identifier: Apache-2.0 */
/* When a node expands a CSI volume, and what the claim shows afterwards. */
#include "agent/storage/csi/csi_resize.h"

#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

static struct value parse_text(struct arena *a, const char *text)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(text), &v));
	return v;
}

#define CLAIM(mode, status) "{\"spec\":{\"accessModes\":[\"" mode "\"]},\"status\":{" status "}}"
#define SHOWS(size)         "\"capacity\":{\"storage\":\"" size "\"}"
#define ALLOCATED           ",\"allocatedResources\":{\"storage\":\"2Gi\"}"
#define RESIZE(status)      ALLOCATED ",\"allocatedResourceStatuses\":{\"storage\":\"" status "\"}"

TEST(csi_resize, follows_the_status_of_the_claim)
{
	static const struct {
		const char *claim, *wanted, *known;
		enum csi_resize result;
	} cases[] = {
		{ CLAIM("ReadWriteOnce", SHOWS("1Gi")), "1Gi", "1Gi", CSI_RESIZE_NONE },
		{ CLAIM("ReadWriteOnce", SHOWS("1Gi") RESIZE("NodeResizePending")), "2Gi", "1Gi",
		  CSI_RESIZE_FIRST },
		{ CLAIM("ReadWriteOnce", SHOWS("1Gi") RESIZE("NodeResizeInProgress")), "2Gi", "1Gi",
		  CSI_RESIZE_FIRST },
		/* The controller is not ready, or has to try another size. */
		{ CLAIM("ReadWriteOnce", SHOWS("1Gi") RESIZE("ControllerResizeInProgress")), "2Gi",
		  "1Gi", CSI_RESIZE_NONE },
		{ CLAIM("ReadWriteOnce", SHOWS("1Gi") RESIZE("NodeResizeInfeasible")), "2Gi", "1Gi",
		  CSI_RESIZE_NONE },
		{ CLAIM("ReadWriteOnce", SHOWS("1Gi") ALLOCATED), "2Gi", "1Gi", CSI_RESIZE_NONE },
		/* An old external-resizer. */
		{ CLAIM("ReadWriteOnce", SHOWS("1Gi")), "2Gi", "1Gi", CSI_RESIZE_OLD },
		/* Another node was first. */
		{ CLAIM("ReadWriteMany", SHOWS("2Gi") ALLOCATED), "2Gi", "1Gi",
		  CSI_RESIZE_ANOTHER },
		{ CLAIM("ReadWriteOnce", SHOWS("2Gi") ALLOCATED), "2Gi", "1Gi", CSI_RESIZE_NONE },
		{ CLAIM("ReadWriteMany", SHOWS("2Gi") ALLOCATED), "2Gi", "2Gi", CSI_RESIZE_NONE },
		{ "{\"metadata\":{\"annotations\":{\"volume.kubernetes.io/"
		  "node-expansion-not-required\":\"true\"}},"
		  "\"spec\":{\"accessModes\":[\"ReadWriteMany\"]},\"status\":{" SHOWS("2Gi")
			  ALLOCATED "}}",
		  "2Gi", "1Gi", CSI_RESIZE_NONE },
	};
	struct arena a;

	arena_init(&a, 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value claim = parse_text(&a, cases[i].claim);
		struct quantity wanted, known;

		CHECK_OK(quantity_parse(BYTES_STR(cases[i].wanted), &wanted));
		CHECK_OK(quantity_parse(BYTES_STR(cases[i].known), &known));
		if (csi_resize_decide(&claim, &wanted, &known) != cases[i].result)
			test_fail(__FILE__, __LINE__, "case %zu", i);
	}
	arena_deinit(&a);
}

static const char *text_of(struct arena *a, struct value v)
{
	scoped_buf text = { 0 };

	json_write(&text, &v);
	return arena_strndup(a, (const char *)text.data, text.len);
}

TEST(csi_resize, patches_keep_other_conditions)
{
	struct value claim, capacity = value_str("2Gi");
	struct arena a;

	arena_init(&a, 0);
	claim = parse_text(&a, "{\"status\":{\"conditions\":[{\"type\":\"Mine\"},{\"type\":"
			       "\"FileSystemResizePending\"},{\"type\":\"NodeResizeError\"}]}}");
	CHECK_STR(text_of(&a, csi_resize_finished(&a, &claim, &capacity)),
		  "{\"status\":{\"capacity\":{\"storage\":\"2Gi\"},\"allocatedResourceStatuses\":{"
		  "\"storage\":null},\"conditions\":[{\"type\":\"Mine\"}]}}");
	CHECK_STR(
		text_of(&a, csi_resize_failed(&a, &claim, "too large", true, 0)),
		"{\"status\":{\"allocatedResourceStatuses\":{\"storage\":\"NodeResizeInfeasible\"},"
		"\"conditions\":[{\"type\":\"Mine\"},{\"type\":\"FileSystemResizePending\"},{"
		"\"type\":\"NodeResizeError\",\"status\":\"True\",\"lastTransitionTime\":"
		"\"1970-01-01T00:00:00Z\",\"message\":\"failed to expand pvc with too large\"}]}}");
	arena_deinit(&a);
}
