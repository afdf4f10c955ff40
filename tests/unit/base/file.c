/* SPDX-License-Identifier: Apache-2.0 */
/* base/os/file.h. */
#include "base/os/file.h"

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/lib/test.h"

static char *in_dir(const char *name)
{
	return mem_printf("%s/%s", test_dir(), name);
}

static int mode_of(const char *path)
{
	struct stat st;

	CHECK(stat(path, &st) == 0);
	return (int)(st.st_mode & 07777);
}

static bool holds(const char *path, const char *text)
{
	scoped_buf got = { 0 };

	CHECK_OK(file_read(path, 100, &got));
	return bytes_eq_str(buf_bytes(&got), text);
}

static int files_in(const char *path)
{
	DIR *d = opendir(path);
	int n = -2; /* "." and ".." */

	CHECK(d != NULL);
	while (readdir(d) != NULL)
		n++;
	closedir(d);
	return n;
}

TEST(file, a_read_appends_the_whole_file_or_fails_above_the_limit)
{
	scoped_free char *path = in_dir("a");
	scoped_buf out = { 0 };

	buf_add_str(&out, "before ");
	CHECK_OK(file_write(path, BYTES_STR("12345"), 0600));
	CHECK_OK(file_read(path, 5, &out));
	CHECK(bytes_eq_str(buf_bytes(&out), "before 12345"));
	CHECK_ERR(file_read(path, 4, &out), ERR_TOO_LARGE);
	CHECK_ERR(file_read("/nowhere/a", 4, &out), ERR_NOT_FOUND);
}

TEST(file, a_file_without_a_size_is_read_to_its_end)
{
	scoped_buf out = { 0 };

	CHECK_OK(file_read("/proc/self/status", 65536, &out));
	CHECK(bytes_has_prefix(buf_bytes(&out), BYTES_STR("Name:")));
}

TEST(file, modes_do_not_depend_on_the_umask)
{
	scoped_free char *file = in_dir("file");
	scoped_free char *directory = in_dir("x/y");

	umask(077);
	CHECK_OK(file_write(file, BYTES_STR(""), 0644));
	CHECK_OK(dir_make(directory, 0751));
	CHECK_INT(mode_of(file), 0644);
	CHECK_INT(mode_of(directory), 0751);
	umask(0);
	CHECK_OK(file_replace(file, BYTES_STR("secret"), 0600));
	CHECK_INT(mode_of(file), 0600);
	CHECK_OK(dir_make(directory, 0700)); /* The file exists. */
	CHECK_INT(mode_of(directory), 0751);
}

TEST(file, a_replacement_leaves_no_temporary_file)
{
	scoped_free char *file = in_dir("file");
	scoped_free char *directory = in_dir("directory");

	CHECK_OK(file_replace(file, BYTES_STR("one"), 0600));
	CHECK_OK(file_replace_durably(file, BYTES_STR("two"), 0600));
	CHECK(holds(file, "two"));
	CHECK_INT(files_in(test_dir()), 1);
	CHECK_OK(dir_make(directory, 0755));
	CHECK_ERR(file_replace(directory, BYTES_STR("three"), 0600), ERR_IO);
	CHECK_INT(files_in(test_dir()), 2);
}

TEST(file, a_durable_write_is_in_place)
{
	scoped_free char *file = in_dir("file");
	scoped_free char *other_name = in_dir("link");

	CHECK_OK(file_write_durably(file, BYTES_STR("longer"), 0600));
	CHECK(link(file, other_name) == 0);
	CHECK_OK(file_write_durably(file, BYTES_STR("short"), 0600));
	CHECK(holds(other_name, "short"));
	CHECK_INT(files_in(test_dir()), 2);
}

TEST(file, a_file_cannot_become_a_directory)
{
	scoped_free char *file = in_dir("file");
	scoped_free char *below = in_dir("file/directory");

	CHECK_OK(file_write(file, BYTES_STR(""), 0600));
	CHECK_ERR(dir_make(file, 0755), ERR_BAD_REQUEST);
	CHECK_ERR(dir_make(below, 0755), ERR_IO);
}

TEST(file, the_longest_name_can_be_replaced)
{
	scoped_free char *path = mem_printf("%s/%0255d", test_dir(), 0);
	scoped_buf text = { 0 };

	CHECK_OK(file_replace_durably(path, BYTES_STR("old"), 0600));
	CHECK_OK(file_replace(path, BYTES_STR("new"), 0600));
	CHECK_OK(file_read(path, 10, &text));
	CHECK(bytes_eq_str(buf_bytes(&text), "new"));
}
