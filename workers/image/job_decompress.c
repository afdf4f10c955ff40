/* SPDX-License-Identifier: Apache-2.0 */
/* io: decompresses a layer with gzip or zstd. Any other content passes unchanged. */
#include "base/os/jail.h"
#include "workers/image/jobs.h"
#include "agent/runtime/image/image_library.h"
#include "base/os/file.h"

static struct err *copy_content(const struct archive_library *lib, struct archive *raw)
{
	struct archive_entry *entry;
	const void *data;
	la_int64_t offset;
	size_t len;
	int rc = lib->archive_read_open_fd(raw, JOB_FD(0), CHANNEL_CHUNK_BYTES);

	if (rc == ARCHIVE_OK)
		rc = lib->archive_read_next_header(raw, &entry);
	while (rc == ARCHIVE_OK &&
	       (rc = lib->archive_read_data_block(raw, &data, &len, &offset)) == ARCHIVE_OK)
		TRY(fd_write(JOB_FD(1), BYTES(data, len)));
	if (rc != ARCHIVE_EOF)
		return err_new(ERR_BAD_REQUEST, "cannot decompress the layer: %s",
			       lib->archive_error_string(raw) ?: "unknown error");
	return NULL;
}

struct err *job_decompress(struct channel *c, struct buf *result)
{
	const struct archive_library *lib;
	struct archive *raw;
	struct err *e;

	TRY(archive_library_load(&lib));
	TRY(jail_enter(JAIL_STREAMS));
	raw = lib->archive_read_new();
	lib->archive_read_support_filter_gzip(raw);
	lib->archive_read_support_filter_zstd(raw);
	lib->archive_read_support_format_raw(raw);
	lib->archive_read_support_format_empty(raw);
	e = copy_content(lib, raw);
	lib->archive_read_free(raw);
	return e;
}
