/* SPDX-License-Identifier: Apache-2.0 */
/* The space of a file system, and its excess over a threshold. */
#include "base/os/disk_space.h"

#include <errno.h>
#include <fcntl.h>

#include "base/os/file.h"
#include "tests/lib/test.h"

TEST(disk_space, a_path_and_its_descriptor_have_the_same_disk)
{
	scoped_fd fd = open(test_dir(), O_RDONLY | O_CLOEXEC);
	struct disk_space by_path, by_fd;

	CHECK(disk_space_read(test_dir(), &by_path));
	CHECK(disk_space_read_fd(fd, &by_fd));
	CHECK(by_path.capacity == by_fd.capacity);
	CHECK(by_path.available + by_path.used <= by_path.capacity);
	CHECK(!by_path.is_read_only);
}

TEST(disk_space, a_failure_changes_nothing)
{
	struct disk_space s = { .capacity = 7 };

	CHECK(!disk_space_read("", &s));
	CHECK_INT(errno, ENOENT);
	CHECK(!disk_space_read_fd(-1, &s));
	CHECK_INT(s.capacity, 7);
}
