/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads the state of a node's proxy. A node that reports nothing counts as healthy. */
#include "api/machinery/tripod/proxy_health.h"

#include "api/machinery/metadata.h"

#define NOTE_BYTES_MAX ((size_t)8192) /* Bounds the work that one node can cause. */

const char *proxy_health_read(struct arena *a, const struct value *node)
{
	const struct bytes note = value_bytes(metadata_annotation(node, PROXY_HEALTH_NOTE));

	return arena_text(a, BYTES(note.data, min(note.len, NOTE_BYTES_MAX)));
}

bool proxy_health_is_down(const char *health)
{
	return strcmp(health, PROXY_HEALTH_DOWN) == 0;
}

bool proxy_health_has_port(const char *health, uint16_t port)
{
	char *rest;

	for (unsigned long closed = strtoul(health, &rest, 10); closed != 0;
	     closed = strtoul(rest, &rest, 10)) {
		if (closed == port)
			return false;
	}
	return !proxy_health_is_down(health);
}
