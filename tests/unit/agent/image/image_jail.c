/* SPDX-License-Identifier: Apache-2.0 */
/* workers/image: what a process can do in each jail, and what happens without one. Needs root. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/os/jail.h"
#include "workers/image/jobs.h"
#include "agent/runtime/image/image_archive.h"
#include "agent/runtime/image/image_documents.h"
#include "agent/runtime/image/image_library.h"
#include "agent/runtime/image/image_registry.h"
#include "agent/runtime/image/image_unpack.h"
#include "base/os/file.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/image/layer_file.h"
#include "tests/unit/root.h"

/* For all tests of this program. glibc passes the arguments of main to constructors. */
__attribute__((constructor)) static void dispatch_jobs(int argc, char **argv)
{
	if (argc == 2 && strcmp(argv[0], JOB_PROGRAM) == 0)
		image_job_main(argv + 1);
}

static void check_unwritable(const char *path)
{
	CHECK(open(path, O_WRONLY) < 0 && open(path, O_RDWR) < 0);
	CHECK(open(path, O_RDONLY | O_TRUNC) < 0 && truncate(path, 0) != 0);
	CHECK(fchmodat(AT_FDCWD, path, 0, 0) != 0 && fchownat(AT_FDCWD, path, 1, 1, 0) != 0);
	CHECK(utimensat(AT_FDCWD, path, NULL, 0) != 0 && lsetxattr(path, "user.a", "b", 1, 0) != 0);
	CHECK(linkat(AT_FDCWD, path, AT_FDCWD, "link", 0) != 0);
	CHECK(renameat(AT_FDCWD, path, AT_FDCWD, "moved") != 0 && unlinkat(AT_FDCWD, path, 0) != 0);
}

/* With these arguments an allowed call would fail with another error. */
static void check_filtered_calls(void)
{
	static const long calls[] = {
		SYS_chroot,     SYS_pivot_root, SYS_mount,  SYS_umount2, SYS_open_tree,
		SYS_fsopen,     SYS_unshare,    SYS_setns,  SYS_openat2, SYS_open_by_handle_at,
		SYS_execve,     SYS_execveat,   SYS_clone3, SYS_ptrace,  SYS_process_vm_writev,
		SYS_pidfd_open, SYS_tgkill,     SYS_ioctl,  SYS_bpf,     SYS_io_uring_setup,
		SYS_fchmod,     SYS_fchown,     SYS_capset, SYS_prctl,   SYS_vmsplice
	};
	int pair[2];

	for (size_t i = 0; i < ARRAY_SIZE(calls); i++)
		CHECK(syscall(calls[i], -1L, -1L, -1L, -1L, -1L, -1L) < 0 && errno == ENOSYS);
	CHECK(kill(getpid(), 0) != 0);
	CHECK(socket(AF_UNIX, SOCK_STREAM, 0) < 0 && socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) != 0);
}

static void check_own_directory(void)
{
	CHECK(symlinkat("..", AT_FDCWD, "up") == 0);
	check_unwritable("up/outside");
	CHECK(fchownat(AT_FDCWD, "/new", 7, 7, 0) == 0);
	CHECK(lsetxattr("/", "trusted.overlay.opaque", "y", 1, 0) == 0);
	/* The numbers of /dev/null. */
	CHECK(mknodat(AT_FDCWD, "device", S_IFCHR | 0666, makedev(1, 3)) == 0);
	CHECK(open("device", O_WRONLY) < 0 && open("device", O_WRONLY | O_CREAT, 0600) < 0);
	CHECK(open("device", O_WRONLY | O_CREAT | O_EXCL, 0600) < 0);
	CHECK(open("device", O_WRONLY | O_DIRECTORY) < 0);
	CHECK(write(open("device", O_WRONLY | O_PATH), "x", 1) < 0);
}

static void check_inside(enum jail jail, const char *outside)
{
	CHECK(chdir("own") == 0);
	CHECK_OK(jail_enter(jail));
	check_unwritable(outside);
	check_unwritable("../outside");
	check_filtered_calls();
	CHECK(open("../secret", O_RDONLY) < 0);
	CHECK_INT(open("../outside", O_RDONLY) >= 0, jail == JAIL_NETWORK);
	CHECK_INT(socket(AF_INET, SOCK_STREAM, 0) >= 0, jail == JAIL_NETWORK);
	CHECK_INT(open("../new", O_WRONLY | O_CREAT | O_EXCL, 0600) >= 0, jail == JAIL_DIRECTORY);
	if (jail == JAIL_DIRECTORY)
		check_own_directory();
}

TEST(image_jail, no_process_writes_outside_its_directory)
{
	static const enum jail jails[] = { JAIL_STREAMS, JAIL_NETWORK, JAIL_DIRECTORY };
	scoped_free char *outside = path_in_test_dir("outside");
	scoped_arena a = { 0 };

	test_need_root();
	/* The modes let everyone write, so only the jail prevents it. */
	CHECK(chdir(test_dir()) == 0 && chmod(".", 0777) == 0);
	CHECK_OK(dir_make("own", 0777));
	CHECK_OK(file_write(outside, BYTES_STR("kept"), 0666));
	CHECK_OK(file_write("secret", BYTES_STR("key"), 0660));
	for (size_t i = 0; i < ARRAY_SIZE(jails); i++) {
		int status = -1, pid = fork();

		if (pid == 0) {
			check_inside(jails[i], outside);
			_exit(0);
		}
		CHECK(waitpid(pid, &status, 0) == pid);
		CHECK_INT(status, 0);
		CHECK_STR(file_read_text(&a, outside, 100), "kept");
		CHECK(access("new", F_OK) != 0);
	}
	CHECK(access("own/new", F_OK) == 0);
}

/* Like a kernel without seccomp, for this process and its children. */
static void refuse_further_filters(void)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_seccomp, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EINVAL),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	const struct sock_fprog program = { ARRAY_SIZE(code), code };

	CHECK(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0);
}

static void check_refused(struct err *e)
{
	CHECK(e != NULL && strstr(e->message, "cannot confine the parser of images") != NULL);
	CHECK_ERR(e, ERR_IO);
}

static void store_text(const char *text, char ret_digest[IMAGE_DIGEST_MAX])
{
	struct image_writer *w;

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(image_blobs_open("store"));
	CHECK_OK(image_writer_open("store", &w));
	CHECK_OK(image_writer_add(w, text, strlen(text)));
	CHECK_OK(image_writer_commit(w, NULL, -1, ret_digest));
}

TEST(image_jail, nothing_is_parsed_without_confinement)
{
	struct image_endpoint endpoint = { .url = "", .repository = "" };
	struct image_pull pull = { .ref = &(struct image_ref){ .name = "" },
				   .auths = &(struct image_auths){ 0 },
				   .route = &(struct image_route){ .endpoints = &endpoint,
								   .count = 1 } };
	scoped_fd blob = -1, directory = -1;
	struct image_archive_entry *entries;
	char digest[IMAGE_DIGEST_MAX];
	struct registry *registry;
	scoped_arena a = { 0 };
	size_t count;

	test_need_root();
	store_text("{}", digest);
	layer_file_write("layer.tar", &(struct layer_entry){ "file", AE_IFREG }, 1);
	blob = open("layer.tar", O_RDONLY);
	directory = open("store/tmp", O_RDONLY);
	refuse_further_filters();
	check_refused(registry_open(&pull, &registry));
	check_refused(image_document_read(&a, "store", digest, &(struct image_document){ 0 }));
	check_refused(image_config_read(&a, "store", digest, &(struct image_config){ 0 }));
	check_refused(image_archive_import(&a, "layer.tar", "store", NULL, &entries, &count));
	check_refused(image_unpack(&(struct image_unpack){ blob, directory }));
	CHECK(rmdir("store/tmp") == 0);
}

TEST(image_documents, the_cache_is_repaired_and_then_needs_no_process)
{
	char digest[IMAGE_DIGEST_MAX];
	scoped_arena a = { 0 };
	struct image_config c;

	test_need_root();
	store_text("{\"config\":{\"User\":\"someone\"}}", digest);
	CHECK_OK(image_config_read(&a, "store", digest, &c));
	CHECK_ERR(image_document_read(&a, "store", digest, &(struct image_document){ 0 }),
		  ERR_BAD_REQUEST);
	CHECK(truncate(arena_printf(&a, "store/parsed/%s", digest + strlen("sha256:")), 20) == 0);
	CHECK_OK(image_config_read(&a, "store", digest, &c));
	refuse_further_filters();
	CHECK_OK(image_config_read(&a, "store", digest, &c));
	CHECK_STR(c.user, "someone");
}
