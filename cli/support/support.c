/* SPDX-License-Identifier: Apache-2.0 */
/* io: `tripod support` writes what allowed.h leaves of the facts of `tripod doctor` to an archive. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/runtime/image/image_library.h"
#include "api/machinery/codec/json.h"
#include "base/os/system_clock.h"
#include "cli/doctor/collect.h"
#include "cli/grammar/grammar.h"
#include "daemon/client/terminal.h"
#include "health/health.h"
#include "daemon/version.h"
#include "workers/diagnosis/allowed.h"

static bool write_file(const struct archive_library *lib, struct archive *tar,
		       const struct member *file)
{
	scoped_free char *path = mem_printf("tripod-support/%.*s", BYTES_ARGS(member_key(file)));
	struct archive_entry *entry = lib->archive_entry_new();
	struct bytes content = value_bytes(&file->value);
	scoped_buf compact = { 0 }, indented = { 0 };
	bool is_written;

	if (file->value.type != VALUE_STRING) {
		json_write(&compact, &file->value);
		json_indent(&(struct json_indent){ 0 }, buf_bytes(&compact), &indented);
		buf_add_byte(&indented, '\n');
		content = buf_bytes(&indented);
	}
	lib->archive_entry_set_pathname(entry, path);
	lib->archive_entry_set_filetype(entry, AE_IFREG);
	lib->archive_entry_set_perm(entry, 0600);
	lib->archive_entry_set_mtime(entry, system_wall_s(), 0);
	lib->archive_entry_set_size(entry, (int64_t)content.len);
	is_written =
		lib->archive_write_header(tar, entry) == ARCHIVE_OK &&
		lib->archive_write_data(tar, content.data, content.len) == (ssize_t)content.len;
	lib->archive_entry_free(entry);
	return is_written;
}

static struct err *write_archive(int fd, const struct value *files)
{
	scoped_archive_library *lib = NULL;
	struct err *e = NULL;
	struct archive *tar;
	bool is_good;

	TRY(archive_library_load(&lib));
	tar = lib->archive_write_new();
	is_good = lib->archive_write_set_format_gnutar(tar) == ARCHIVE_OK &&
		  lib->archive_write_add_filter_gzip(tar) == ARCHIVE_OK &&
		  lib->archive_write_open_fd(tar, fd) == ARCHIVE_OK;
	for (size_t i = 0; i < value_member_count(files) && is_good; i++)
		is_good = write_file(lib, tar, value_member_at(files, i));
	if (!is_good || lib->archive_write_close(tar) != ARCHIVE_OK)
		e = err_new(ERR_IO, "cannot write the archive: %s", lib->archive_error_string(tar));
	lib->archive_write_free(tar);
	return e;
}

/* Who types `support status` expects to read something. */
static struct err *check_file_name(const char *path)
{
	for (const struct command *c = commands; c->name != NULL; c++) {
		if (c->run != run_support && strcmp(command_last_word(c), path) == 0)
			return err_new(ERR_BAD_REQUEST,
				       "'%s' is no subcommand here; for an archive of that name, "
				       "write './%s'",
				       path, path);
	}
	return NULL;
}

struct err *run_support(struct call *call)
{
	const char *path = call->arguments[0];
	struct value facts, report, files;
	struct findings found;
	scoped_fd fd = -1;
	struct err *e;

	if (access(path, F_OK) == 0) /* Before the long part. */
		return err_errno(EEXIST, "cannot create '%s'", path);
	TRY(check_file_name(path));
	e = doctor_collect(call, true, &facts, &found);
	if (e != NULL &&
	    (value_get(&facts, "local") == NULL || value_get(&facts, "objects") != NULL))
		return e;
	if (e != NULL)
		progress("the archive describes only this machine: %s", e->message);
	err_free(e);
	report = findings_report(call->a, &found);
	files = allowed_files(call->a, &facts, &report);
	value_set_str(call->a, &files, "version", arena_printf(call->a, "%s\n", tripod_version));
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return err_errno(errno, "cannot create '%s'", path);
	e = write_archive(fd, &files);
	if (e != NULL)
		unlink(path);
	else
		printf("Wrote %s. It has the names and addresses of machines and objects.\n", path);
	return e;
}
