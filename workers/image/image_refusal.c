/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the body of an error response.
 *
 *   {"errors": [{"code": "DENIED", "message": "..."}]}   OCI distribution-spec, "Error Codes"
 *   {"details": "..."}                                   Docker Hub's token server
 *   {"error_description": "..."}                         RFC 6749, 5.2
 *
 * Other bodies are not shown. The text goes into events, and an image name can lead to any server
 * that the node reaches. [fields: unchecked]
 */
#include "workers/image/image_refusal.h"

#include "api/machinery/codec/json.h"

static void add_text(char out[IMAGE_REFUSAL_MAX], const char *separator, const struct value *v)
{
	const struct bytes text = value_bytes(v);
	size_t len = strlen(out);

	if (text.len == 0 || len + strlen(separator) >= IMAGE_REFUSAL_MAX)
		return;
	if (len > 0)
		len = (size_t)(stpcpy(out + len, separator) - out);
	for (size_t i = 0; i < text.len && len + 1 < IMAGE_REFUSAL_MAX; i++)
		out[len++] = text.data[i] < ' '   ? ' '
			     : text.data[i] > '~' ? '?'
						  : (char)text.data[i];
	out[len] = '\0';
}

void image_refusal_parse(struct bytes body, char ret[IMAGE_REFUSAL_MAX])
{
	scoped_arena a = { 0 };
	scoped_err struct err *e = NULL;
	const struct value *errors;
	struct value root;

	ret[0] = '\0';
	if (body.len == 0)
		return;
	e = json_parse(&a, body, &root);
	if (e != NULL)
		return;
	errors = value_get(&root, "errors");
	VALUE_FOR(error, errors) {
		add_text(ret, "; ", value_get(error, "code"));
		add_text(ret, ": ", value_get(error, "message"));
	}
	add_text(ret, "; ", value_get(&root, "details"));
	add_text(ret, "; ", value_get(&root, "error_description"));
}
