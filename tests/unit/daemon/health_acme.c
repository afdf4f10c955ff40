/* SPDX-License-Identifier: Apache-2.0 */
/* Findings from the status of the controller of ACME. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "health/health.h"
#include "tests/lib/test.h"

#define NAME(rest) "names: {a.test: {" rest "}}"

/* The time is 1000 s. */
static const char *judge_status(struct arena *a, const char *yaml)
{
	struct value status, facts;
	struct findings found;
	const char *text;

	CHECK_OK(yaml_parse(a, BYTES_STR(yaml), &status));
	text = arena_printf(a,
			    "{nowMs: 1000000, status: {hasLeader: true}, objects: {acme: [{data: "
			    "{status.json: '%s'}}]}}",
			    arena_json_text(a, &status));
	CHECK_OK(yaml_parse(a, BYTES_STR(text), &facts));
	json_numbers(&facts);
	found = health_judge(a, &facts);
	for (size_t i = 0; i < found.count; i++)
		if (strcmp(found.items[i].subject, "ACME") == 0)
			return finding_key(a, &found.items[i]);
	return "";
}

TEST(health_acme, failures_and_overdue_renewals_are_found)
{
	static const char *const rows[][2] = {
		{ NAME("used: true, attempts: 1"), "" },
		{ NAME("used: true, error: e"), "CertificateNotIssued a.test" },
		{ NAME("used: false, error: e"), "" },
		{ NAME("used: true, beginsS: 400, endsS: 1300"), "" },
		{ NAME("used: true, beginsS: 400, endsS: 1300, error: e"),
		  "CertificateNotRenewed a.test" },
		{ NAME("used: true, beginsS: 300, endsS: 1200"), "CertificateNotRenewed a.test" },
		{ "refused: {Ingress a/web: why}", "CertificateNotIssued a/web" },
		{ "invalid: why", "CertificateNotRenewed kube-system/tripod-acme" },
		{ "[7]", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_STR(judge_status(&a, rows[i][0]), rows[i][1]);
}
