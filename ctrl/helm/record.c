/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: changes helm's record of a revision, for which helm has no command. The key "release" of the
 * Secret or ConfigMap is JSON, in gzip, in base64. A label repeats the status. [fields: unchecked]
 */
#define ZLIB_CONST
#include <zlib.h>

#include "api/machinery/codec/json.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "ctrl/helm/helm.h"

#define GZIP_WINDOW_BITS (MAX_WBITS + 16)
#define PACKED_BYTES_MAX (HELM_SECRET_BYTES_MAX / 4 * 3)

static bool decode_release(struct arena *a, struct bytes text, struct value *ret)
{
	scoped_free uint8_t *packed = mem_alloc(BASE64_DECODED_MAX(text.len));
	scoped_free uint8_t *json = mem_alloc(LIMIT_HELM_RELEASE_BYTES);
	z_stream z = { .next_in = packed, .next_out = json, .avail_out = LIMIT_HELM_RELEASE_BYTES };
	scoped_err struct err *e = NULL;
	size_t len;
	int status;

	if (!base64_decode(text, packed, &len))
		return false;
	z.avail_in = (uInt)len;
	ASSERT(inflateInit2(&z, GZIP_WINDOW_BITS) == Z_OK);
	status = inflate(&z, Z_FINISH);
	inflateEnd(&z);
	if (status != Z_STREAM_END)
		return false;
	e = json_check_values(BYTES(json, z.total_out))
		    ?: json_parse(a, BYTES(json, z.total_out), ret);
	return e == NULL;
}

static bool encode_release(const struct value *release, struct buf *out)
{
	scoped_free uint8_t *packed = mem_alloc(PACKED_BYTES_MAX);
	z_stream z = { .next_out = packed, .avail_out = PACKED_BYTES_MAX };
	scoped_buf json = { 0 };
	int status;

	json_write(&json, release);
	z.next_in = json.data;
	z.avail_in = (uInt)json.len;
	ASSERT(deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_WINDOW_BITS, MAX_MEM_LEVEL,
			    Z_DEFAULT_STRATEGY) == Z_OK);
	status = deflate(&z, Z_FINISH);
	deflateEnd(&z);
	buf_add_base64(out, BYTES(packed, z.total_out));
	return status == Z_STREAM_END;
}

bool helm_record_mark_failed(struct arena *a, struct value *record)
{
	struct value *stored = value_path(record, "data.release"), release, text, *info;
	scoped_arena scratch = { 0 };
	scoped_buf out = { 0 };

	if (stored == NULL || !decode_release(&scratch, value_bytes(stored), &release))
		return false;
	info = value_get(&release, "info");
	if (info == NULL || info->type != VALUE_OBJECT)
		return false;
	value_set_str(&scratch, info, "status", "failed");
	value_set_str(&scratch, info, "description", HELM_INTERRUPTED);
	if (!encode_release(&release, &out))
		return false;
	text = value_str(arena_text(a, buf_bytes(&out)));
	text.type = stored->type;
	*stored = text;
	value_set_str(a, metadata_labels(record), "status", "failed");
	return true;
}
