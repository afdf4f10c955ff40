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

TEST(disk_space, the_excess_is_what_lies_above_the_threshold)
{
	static const struct {
		uint64_t capacity, available;
		unsigned percent;
		uint64_t excess;
	} cases[] = {
		{ 1000, 150, 85, 0 },  { 1000, 149, 85, 1 },
		{ 1050, 0, 50, 525 },  { 1000, 0, 100, 0 },
		{ 1000, 999, 0, 1 },   { 0, 0, 85, 0 },
		{ 1000, 2000, 85, 0 }, { UINT64_C(1) << 63, UINT64_C(1) << 62, 50, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct disk_space s = { cases[i].capacity, cases[i].available };

		CHECK_INT(disk_space_excess(&s, cases[i].percent), cases[i].excess);
	}
}
