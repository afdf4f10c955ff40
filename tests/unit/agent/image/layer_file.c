/* SPDX-License-Identifier: Apache-2.0 */
/* See layer_file.h. */
#include "tests/unit/agent/image/layer_file.h"

#include <fcntl.h>
#include <unistd.h>

#include "agent/runtime/image/image_library.h"
#include "tests/lib/test.h"

static const struct archive_library *lib;

char *path_in_test_dir(const char *name)
{
	return mem_printf("%s/%s", test_dir(), name);
}

void layer_file_write(const char *file, const struct layer_entry *entries, size_t count)
{
	struct archive_entry *e;
	struct archive *tar;
	int fd = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	CHECK(fd >= 0);
	CHECK_OK(archive_library_load(&lib));
	tar = lib->archive_write_new();
	lib->archive_write_set_format_ustar(tar);
	CHECK_INT(lib->archive_write_open_fd(tar, fd), ARCHIVE_OK);
	e = lib->archive_entry_new();
	for (size_t i = 0; i < count; i++) {
		size_t len = entries[i].size > 0       ? entries[i].size
			     : entries[i].text != NULL ? strlen(entries[i].text)
						       : 0;

		lib->archive_entry_clear(e);
		lib->archive_entry_set_pathname(e, entries[i].path);
		lib->archive_entry_set_filetype(e, entries[i].type);
		lib->archive_entry_set_perm(e, 0640);
		lib->archive_entry_set_uid(e, entries[i].owner);
		lib->archive_entry_set_gid(e, entries[i].owner);
		lib->archive_entry_set_size(e, (int64_t)len);
		if (entries[i].type == 0)
			lib->archive_entry_set_hardlink(e, entries[i].target);
		else if (entries[i].target != NULL)
			lib->archive_entry_set_symlink(e, entries[i].target);
		CHECK_INT(lib->archive_write_header(tar, e), ARCHIVE_OK);
		if (len > 0)
			CHECK(lib->archive_write_data(tar, entries[i].text, len) == (ssize_t)len);
	}
	lib->archive_entry_free(e);
	CHECK_INT(lib->archive_write_close(tar), ARCHIVE_OK);
	lib->archive_write_free(tar);
	close(fd);
	archive_library_release(&lib);
}
