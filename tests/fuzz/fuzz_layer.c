/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: the tar of a layer. It is unpacked in this process, whose root is a small tmpfs meanwhile;
 * that needs the user root. Checksums of headers are corrected first. No descriptor stays open.
 */
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/os/jail.h"
#include "workers/image/jobs.h"
#include "agent/runtime/image/jobs/messages.h"
#include "tests/fuzz/fuzz.h"

#define PLACE        "/dev/shm" /* Covered only in our own mount namespace. */
#define OWN_FDS_FROM 64
enum { BLOCK = 512, SUM_AT = 148, SUM_BYTES = 8, MAGIC_AT = 257 };

/* ---- in place of the agent ---- */

__typeof__(jail_enter) __wrap_jail_enter;
__typeof__(channel_send) __wrap_channel_send;
__typeof__(channel_expect) __wrap_channel_expect;

struct err *__wrap_jail_enter(enum jail jail)
{
	ASSERT(chroot(".") == 0 && chdir("/") == 0);
	return NULL;
}

/* Lower layers have only the link "lib". */
struct err *__wrap_channel_send(struct channel *c, enum channel_type type, struct bytes body)
{
	struct image_lower lower = { .link = bytes_eq_str(body, "lib") ? "../usr/lib" : "" };

	buf_reset(&c->body);
	message_lower(&(struct fields){ .out = &c->body }, &lower);
	return NULL;
}

struct err *__wrap_channel_expect(struct channel *c, enum channel_type type)
{
	return NULL;
}

/* ---- the driver ---- */

static void correct_sum(uint8_t *header)
{
	unsigned sum = 0;

	memset(header + SUM_AT, ' ', SUM_BYTES);
	for (size_t i = 0; i < BLOCK; i++)
		sum += header[i];
	snprintf((char *)header + SUM_AT, SUM_BYTES, "%06o", sum & 0777777);
}

static int move_fd(int fd, int to)
{
	ASSERT(dup2(fd, to) == to);
	if (fd != to)
		close(fd);
	return to;
}

static int count_fds(void)
{
	int count = 0;

	for (int fd = 0; fd < OWN_FDS_FROM; fd++)
		count += fcntl(fd, F_GETFD) >= 0;
	return count;
}

static void extract_tar(struct bytes tar)
{
	scoped_fd root = move_fd(open("/", O_PATH), OWN_FDS_FROM);
	scoped_fd here = move_fd(open(".", O_PATH), OWN_FDS_FROM + 1);
	scoped_fd in = move_fd(memfd_create("tar", 0), JOB_FD(0));
	struct channel channel = { .fd = -1 };
	scoped_buf result = { 0 };
	int fds;

	ASSERT(pwrite(in, tar.data, tar.len, 0) == (ssize_t)tar.len);
	ASSERT(mount("fuzz", PLACE, "tmpfs", MS_NODEV | MS_NOSUID, "size=16m,nr_inodes=4k") == 0);
	move_fd(open(PLACE, O_RDONLY), JOB_FD(1));
	fds = count_fds();
	err_free(job_extract(&channel, &result));
	ASSERT(count_fds() == fds - 1);
	ASSERT(fchdir(root) == 0 && chroot(".") == 0 && fchdir(here) == 0);
	ASSERT(umount2(PLACE, MNT_DETACH) == 0);
	buf_deinit(&channel.body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static bool isolated;
	scoped_buf tar = { 0 };

	if (!isolated)
		ASSERT(unshare(CLONE_NEWNS) == 0 &&
		       mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	isolated = true;
	if (size == 0)
		return 0;
	buf_add(&tar, data, size);
	for (size_t at = 0; at + BLOCK <= size; at += BLOCK) {
		if (memcmp(data + at + MAGIC_AT, "ustar", strlen("ustar")) == 0)
			correct_sum(tar.data + at);
	}
	extract_tar(buf_bytes(&tar));
	return 0;
}
