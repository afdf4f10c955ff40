/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz driver: the log of a pod or daemon, a table of sockets, a backend's answer to a probe, and the
 * findings that the process for health checks returns. */
#include "api/machinery/codec/json.h"
#include "daemon/client/terminal.h"
#include "health/nodes/daemon_log_adapter.h"
#include "health/finding.h"
#include "health/process/coverage.h"
#include "health/process/steps.h"
#include "health/examine/protocol.h"
#include "health/examine/sockets.h"
#include "health/workloads/kubernetes_adapter.h"
#include "tests/fuzz/fuzz.h"

static void read_findings(struct arena *a, struct bytes json)
{
	struct findings found, earlier;
	struct finding_places places = { 1 };
	struct value result;
	scoped_err struct err *e = json_parse(a, json, &result);

	if (e != NULL)
		return;
	json_numbers(&result);
	if (!judgement_read_findings(a, &result, &found))
		return;
	earlier = health_findings_copy(a, &found);
	coverage_keep_findings(a, &earlier, &found);
	ASSERT(found.count == earlier.count);
	for (size_t i = 0; i < found.count; i++) {
		(void)finding_take_place(a, &places, &found.items[i]);
		(void)finding_concerns(&found.items[i], "agent-1");
		(void)finding_summary(a, &found.items[i]);
	}
	result = findings_report(a, &found);
	(void)arena_json_text(a, &result);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_free char *text = mem_text(BYTES(data, size));
	struct value sockets = value_list();
	struct findings found = { 0 };
	enum protocol_stage first = PROTOCOL_TRYING_TLS, last = PROTOCOL_TRYING_HTTP;
	scoped_arena a = { 0 };

	read_findings(&a, BYTES(data, size));
	(void)kubernetes_failed_probe(BYTES(data, size));
	ASSERT(strstr(text, kubernetes_read_denial(&a, text).resource) != NULL);
	(void)sockets_parse(&a, BYTES(data, size), size % 2 == 0, &sockets);
	ASSERT(sockets.len <= SOCKETS_MAX);
	health_findings_add(&a, &found, (struct finding){ .text = "", .detail = text });
	ASSERT(strstr(text, daemon_log_find_end(&a, text).message) != NULL);
	ASSERT(strstr(text, daemon_log_find_obstacle(&a, text).message) != NULL);
	ASSERT(protocol_step(&first, BYTES(data, size)) != NULL || first == PROTOCOL_TRYING_HTTP);
	ASSERT(protocol_step(&last, BYTES(data, size)) != NULL);
	return 0;
}
