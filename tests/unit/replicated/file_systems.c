/* SPDX-License-Identifier: Apache-2.0 */
/* What the kernel and the programs of ext4 and XFS make of one wrong bit. */
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "tests/lib/test.h"
#include "tests/unit/root.h"

struct damage {
	const char *name;
	const char *offset; /* An arithmetic expression of the shell, for the file `clean`. */
	enum copy_verdict verdict;
};

static void run_shell(const char *command)
{
	if (system(command) != 0)
		test_fail(__FILE__, __LINE__, "%s", command);
}

/* Makes `clean`, and `crashed` with a journal to replay and a deleted file that was still open. */
static bool make_images(const char *format)
{
	test_need_root();
	CHECK(chdir(test_dir()) == 0 && setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin", 1) == 0);
	CHECK(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	if (system(format) != 0 || system("mkdir v && mount -o loop clean v") != 0) {
		printf("SKIP replicated_file_system: cannot mount the result of %s\n", format);
		return false;
	}
	run_shell(
		"echo rows >v/table && exec 3>v/open && echo x >&3 && rm v/open && sync -f v && "
		"cp --sparse=always clean crashed && exec 3>&- && umount v && fallocate -d clean");
	return true;
}

static enum copy_verdict judge_image(const char *path, const char *type)
{
	scoped_fd file = open(path, O_RDWR | O_CLOEXEC);
	enum copy_verdict verdict = VERDICT_NONE;
	scoped_buf findings = { 0 };
	scoped_arena a = { 0 };
	const char *device = "";
	scoped_err struct err *e = NULL;
	scoped_fd loop = -1;

	CHECK_OK(device_attach_loop(&a, file, &device, &loop));
	e = file_system_judge(device, type, &findings, &verdict);
	if (e != NULL)
		return VERDICT_UNKNOWN;
	CHECK(verdict == VERDICT_DAMAGED || !file_system_is_refused(device, type));
	CHECK((findings.len > 0) == (verdict == VERDICT_DAMAGED));
	return verdict;
}

/* Leaves the last damage in the file `bad`. */
static void try_damages(const char *type, const struct damage *cases, size_t count)
{
	CHECK_INT(judge_image("crashed", type), VERDICT_SOUND);
	for (const struct damage *d = cases; d < cases + count; d++) {
		scoped_free char *flip = mem_printf(
			"exec 2>log; at=$((%s)) && cp clean bad && "
			"printf \\\\$(printf %%o $(($(od -An -tu1 -j $at -N 1 bad) ^ 16))) | "
			"dd of=bad bs=1 seek=$at conv=notrunc",
			d->offset);

		run_shell(flip);
		if (judge_image("bad", type) != d->verdict)
			test_fail(__FILE__, __LINE__, "%s", d->name);
	}
}

#define EXT4_AT(what)   "$(dumpe2fs clean | sed -n 's/.*" what " at \\([0-9]*\\).*/\\1/p') * 4096"
#define EXT4_DATA(file) "$(debugfs -R 'bmap " file " 0' clean) * 4096"

TEST(replicated_file_system, ext4_notices_a_wrong_bit_only_in_its_metadata)
{
	static const struct damage cases[] = {
		{ "file", EXT4_DATA("table"), VERDICT_SOUND },
		{ "signature", "1080", VERDICT_DAMAGED },
		{ "label", "1159", VERDICT_DAMAGED },
		{ "group descriptor", "4096 + 30", VERDICT_DAMAGED },
		{ "block bitmap", EXT4_AT("Block bitmap") " + 400", VERDICT_DAMAGED },
		{ "inode bitmap", EXT4_AT("Inode bitmap") " + 10", VERDICT_DAMAGED },
		{ "directory", EXT4_DATA("/") " + 53", VERDICT_DAMAGED },
		{ "journal", EXT4_DATA("<8>") " + 26", VERDICT_DAMAGED },
		{ "time of an inode", EXT4_AT("Inode table") " + 11 * 256 + 8", VERDICT_DAMAGED },
		{ "extent", EXT4_AT("Inode table") " + 11 * 256 + 61", VERDICT_DAMAGED },
	};

	if (!make_images(
		    "truncate -s 16M clean && mkfs.ext4 -q -b 4096 -I 256 -O ^orphan_file clean"))
		return;
	try_damages("ext4", cases, ARRAY_SIZE(cases));
	run_shell("debugfs -w -R 'feature FEATURE_C20' clean >log 2>&1");
	CHECK_INT(judge_image("clean", "ext4"), VERDICT_UNKNOWN);
}

TEST(replicated_file_system, an_error_that_ext4_has_recorded_in_all_copies_is_no_damage)
{
	if (!make_images("truncate -s 16M clean && mkfs.ext4 -q -b 4096 -O ^orphan_file clean"))
		return;
	for (int i = 0; i < 4; i++) {
		scoped_free char *fail =
			mem_printf("cp clean used && tune2fs -O %sorphan_file used >log && "
				   "mount -o loop,errors=%s used v && rmdir v/lost+found && "
				   "exec 3>v/open && echo x >&3 && rm v/open && sync -f v && "
				   "name=$(basename $(findmnt -no SOURCE v)) && "
				   "echo test >/sys/fs/ext4/$name/trigger_fs_error && "
				   "until dumpe2fs -h used 2>&1 | grep -q 'with errors'; "
				   "do sync -f v 2>log || :; done && "
				   "cp used crashed && exec 3>&- && umount v && cp crashed bad && "
				   "printf R | dd of=bad bs=1 seek=1159 conv=notrunc status=none",
				   i / 2 == 0 ? "^" : "", i % 2 == 0 ? "continue" : "remount-ro");

		run_shell(fail);
		CHECK_INT(judge_image("crashed", "ext4"), VERDICT_SOUND);
		CHECK_INT(judge_image("bad", "ext4"), VERDICT_DAMAGED);
	}
}

static bool has_errors_after_a_read(const char *path)
{
	scoped_fd file = open(path, O_RDWR | O_CLOEXEC);
	scoped_arena a = { 0 };
	const char *device = "";
	scoped_fd loop = -1;
	bool has_errors;

	CHECK_OK(device_attach_loop(&a, file, &device, &loop));
	CHECK(mount(device, "v", "xfs", 0, NULL) == 0);
	(void)!access("v/table", F_OK);
	has_errors = file_system_has_xfs_errors(&a, device);
	CHECK(umount("v") == 0);
	return has_errors;
}

#define XFS_AT(commands)                                                                           \
	"$(xfs_db -r " commands " -c stack clean | sed -n 's/.*byte offset \\([0-9]*\\).*/\\1/p')"

TEST(replicated_file_system, xfs_notices_a_wrong_bit_only_in_its_metadata)
{
	static const struct damage cases[] = {
		{ "file", XFS_AT("-c 'path /table' -c 'dblock 0'"), VERDICT_SOUND },
		{ "label", "110", VERDICT_DAMAGED },
		{ "free space", XFS_AT("-c 'agf 1' -c 'addr bnoroot'") " + 200", VERDICT_DAMAGED },
		{ "time of an inode", XFS_AT("-c 'path /table'") " + 38", VERDICT_DAMAGED },
	};

	if (!make_images("truncate -s 300M clean && mkfs.xfs -q -s size=4096 clean"))
		return;
	try_damages("xfs", cases, ARRAY_SIZE(cases));
	run_shell("cp clean newer && xfs_db -x -c 'sb 0' -c 'write -d features_compat 256' newer "
		  ">log");
	CHECK_INT(judge_image("newer", "xfs"), VERDICT_UNKNOWN);
	CHECK(has_errors_after_a_read("bad"));
	CHECK(!has_errors_after_a_read("clean"));
}
