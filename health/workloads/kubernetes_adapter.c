/* SPDX-License-Identifier: Apache-2.0 */
/* step: matches only the fixed parts of these formats, which no name can imitate. */
#include "health/workloads/kubernetes_adapter.h"

const char *kubernetes_failed_probe(struct bytes message)
{
	static const char *const kinds[][2] = {
		{ "Liveness probe failed", "livenessProbe" },
		{ "Readiness probe ", "readinessProbe" },
		{ "Startup probe failed", "startupProbe" },
	};
	const struct bytes combined = BYTES_STR("(combined from similar events): ");

	if (bytes_has_prefix(message, combined))
		message = BYTES(message.data + combined.len, message.len - combined.len);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (bytes_has_prefix(message, BYTES_STR(kinds[i][0])))
			return kinds[i][1];
	return NULL;
}

static const char *read_quoted(struct arena *a, const char *message, const char *words)
{
	const char *at = strstr(message, words);

	if (at == NULL)
		return "";
	at += strlen(words);
	return arena_strndup(a, at, strcspn(at, "\""));
}

struct denied_request kubernetes_read_denial(struct arena *a, const char *message)
{
	return (struct denied_request){ read_quoted(a, message, " resource \""),
					read_quoted(a, message, " in API group \""),
					read_quoted(a, message, " in the namespace \"") };
}
