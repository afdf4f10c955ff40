/* SPDX-License-Identifier: Apache-2.0 */
/* The directories that the master's systemd unit protects. */
#include "base/os/file.h"
#include "cli/check/check.h"
#include "tests/lib/test.h"

#define SHIPPED "ReadWritePaths=-/etc/tripod -/proc/sys\nProtectHome=yes\nProtectSystem=full\n"
#define BIND    "ProtectHome=tmpfs and BindPaths"

TEST(check_unit, names_the_settings_that_a_data_directory_needs)
{
	static const struct {
		const char *properties, *dir, *lacks;
	} table[] = {
		{ SHIPPED, "/var/lib/tripod/master", "" },
		{ SHIPPED, "/homes/master", "" },
		{ SHIPPED, "/home/tripod/master", BIND },
		{ SHIPPED, "/usr/tripod/master", "ReadWritePaths" },
		{ SHIPPED, "/etc/tripod/data/master", "" },
		{ SHIPPED "BindPaths=/home/t:/home/t:rbind\n", "/home/t/master", BIND },
		{ "ProtectHome=tmpfs\nBindPaths=/a:/a\nBindPaths=/home/t:/home/t:rbind\n",
		  "/home/t/master", "" },
		{ "ProtectHome=tmpfs\nBindPaths=/home/t:/home/t:rbind\n", "/home/two/master",
		  BIND },
		{ "ProtectHome=read-only\n", "/root/master", "ReadWritePaths" },
		{ "ProtectHome=no\nProtectSystem=full\n", "/home/tripod/master", "" },
		{ "", "/home/tripod/master", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		CHECK_STR(check_unit_lacks(&a, table[i].properties, table[i].dir) ?: "",
			  table[i].lacks);
}

TEST(check_unit, finds_a_disk_that_nobody_waits_for)
{
	static const struct {
		const char *properties, *dir, *mount;
	} table[] = {
		{ "RequiresMountsFor=/var/lib/tripod/master\n", "/late/tripod/master", "/late" },
		{ "RequiresMountsFor=/opt /late/tripod\n", "/late/tripod/master", NULL },
		{ "", "/early/tripod", NULL },
		{ "", "/later", NULL },
	};
	scoped_arena a = { 0 };
	const char *fstab = arena_printf(&a, "%s/fstab", test_dir());

	CHECK_OK(file_replace_durably(
		fstab, BYTES_STR("a / ext4 nofail\nb /late ext4 rw,nofail\nc /early ext4 rw\n"),
		0600));
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const char *mount =
			check_unit_unawaited(&a, fstab, table[i].properties, table[i].dir);

		CHECK_STR(mount != NULL ? mount : "", table[i].mount != NULL ? table[i].mount : "");
	}
}
