/* SPDX-License-Identifier: Apache-2.0 */
/* step: decodes answers. */
#include "api/client/client.h"
#include "api/machinery/codec/codec.h"

struct err *client_answer_read(struct arena *a, const struct client_answer *answer,
			       struct value *ret)
{
	struct type type;

	if (answer->err != NULL)
		return err_copy(answer->err);
	return codec_storage_read(
		a, BYTES(arena_dup(a, answer->body.data, answer->body.len), answer->body.len),
		&type, ret);
}
