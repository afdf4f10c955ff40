/* SPDX-License-Identifier: Apache-2.0 */
/* step: writes and reads digests, and refuses those that are not valid. */
#include "agent/runtime/image/jobs/fields.h"

#include "agent/runtime/image/image_ref.h"

void fields_digest_or_empty(struct fields *f, char digest[IMAGE_DIGEST_MAX])
{
	const char *text = digest;

	fields_text(f, &text);
	if (f->out != NULL)
		return;
	f->failed |= text[0] != '\0' && !image_digest_valid(text);
	strcpy(digest, f->failed ? "" : text);
}

void fields_digest(struct fields *f, char digest[IMAGE_DIGEST_MAX])
{
	fields_digest_or_empty(f, digest);
	f->failed |= digest[0] == '\0';
}
