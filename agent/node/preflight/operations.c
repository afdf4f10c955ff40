/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see operations.h.
 *
 * Rules go into a network namespace that ends with the test. The array is in memory and has a constant
 * name, so a test removes the array that a killed one has left.
 */
#include "agent/node/preflight/operations.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/network/nft.h"
#include "agent/node/preflight/preflight.h"
#include "agent/runtime/apparmor/apparmor.h"
#include "agent/storage/disk/remove.h"
#include "agent/storage/replicated/kernel/kernel.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define MD_PARAMETERS "/sys/module/md_mod/parameters"
#define MEMBER_BYTES  (1 << 20)
#define MODPROBE_MS   60000

/* ---- nftables ---- */

/* One for each module that proxy_rules.c and reach_rules.c need. */
static const struct {
	const char *module, *chain;
} samples[] = {
	{ "nft_chain_nat", "type nat hook output priority 0" },
	{ "nft_ct", "ct state new" },
	{ "nft_fib_ipv4", "fib daddr type local" },
	{ "nft_limit", "limit rate 1/second" },
	{ "nft_log", "log group 1" },
	{ "nft_masq", "masquerade fully-random" },
	{ "nft_nat", "dnat to 127.0.0.1" },
	{ "nft_numgen", "meta mark set numgen random mod 2" },
	{ "nft_reject_ipv4", "reject" },
};

static struct err *add_samples(struct nft *nft)
{
	scoped_buf missing = { 0 };

	TRY(nft_now(nft, BYTES_STR("add table ip tripod_preflight")));
	for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
		scoped_free char *text =
			mem_printf("table ip tripod_preflight { chain %s { %s; }; }",
				   samples[i].module, samples[i].chain);
		scoped_err struct err *e = nft_now(nft, BYTES_STR(text));

		if (e != NULL)
			buf_printf(&missing, " %s", samples[i].module);
	}
	if (missing.len == 0)
		return NULL;
	return err_new(ERR_UNIMPLEMENTED, "the kernel refuses rules of Services that need:%.*s",
		       BYTES_ARGS(buf_bytes(&missing)));
}

struct err *preflight_try_nftables(void)
{
	scoped_fd home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	struct nft *nft;
	struct err *e;

	/* Root of a user namespace may be able to leave, but not to return. */
	if (home < 0 || setns(home, CLONE_NEWNET) != 0 || unshare(CLONE_NEWNET) != 0)
		return err_errno(errno, "cannot create a network namespace");
	nft = nft_new(NULL);
	e = add_samples(nft);
	nft_free(nft);
	if (setns(home, CLONE_NEWNET) != 0)
		fatal(err_errno(errno, "cannot return to the network namespace of the machine"));
	return e;
}

/* ---- AppArmor ---- */

struct err *preflight_try_apparmor(void)
{
	char dir[] = "/run/" PREFLIGHT_PREFIX "XXXXXX";
	scoped_err struct err *e = NULL;

	if (!apparmor_has_default())
		return NULL;
	if (mkdtemp(dir) == NULL)
		return err_errno(errno, "cannot create a directory in /run");
	e = apparmor_provide(APPARMOR_DEFAULT_PROFILE, dir);
	err_free(disk_remove(dir));
	return e == NULL ? NULL : err_new(ERR_UNIMPLEMENTED, "%s", e->message);
}

/* ---- RAID 1 ---- */

/* Some kernels offer the bitmap's files only while the array runs. */
static struct err *run_array(const struct kernel_volume *k, const char *device)
{
	const char *md = arena_printf(k->a, "/sys/block/%s/md", k->array);
	const char *member = arena_printf(k->a, "%s/dev-%s", md, strrchr(device, '/') + 1);
	int64_t bytes;
	dev_t number;

	TRY(device_measure(device, &number, &bytes));
	TRY(sysfs_write(MD_PARAMETERS, "new_array", "%s", k->array));
	TRY(sysfs_write(md, "metadata_version", "none"));
	TRY(sysfs_write(md, "level", "raid1"));
	TRY(sysfs_write(md, "raid_disks", "1")); /* mdadm would report a degraded array. */
	TRY(sysfs_write(md, "component_size", "%lld", (long long)bytes / 1024));
	TRY(sysfs_write(md, "resync_start", "none"));
	TRY(sysfs_write(md, "new_dev", "%u:%u", major(number), minor(number)));
	TRY(sysfs_write(member, "size", "%lld", (long long)bytes / 1024));
	TRY(sysfs_write(member, "slot", "0"));
	TRY(sysfs_write(md, "array_state", "active"));
	if (sysfs_read(k->a, md, "bitmap/location")[0] != '\0')
		return NULL;
	return err_new(ERR_UNIMPLEMENTED, "the kernel cannot add a bitmap to an array; update it");
}

struct err *preflight_try_array(void)
{
	static const char *const modprobe[] = { "modprobe", "-a", "raid1", "loop", "dm-mod", NULL };
	scoped_fd file = memfd_create("preflight", MFD_CLOEXEC);
	scoped_fd lock = -1;
	scoped_fd loop = -1;
	scoped_arena a = { 0 };
	/* No volume has a name with a slash. */
	const struct kernel_volume k = kernel_volume_of(&a, "/preflight");
	const char *device;
	struct err *e;

	if (file < 0 || ftruncate(file, MEMBER_BYTES) != 0)
		return err_errno(errno, "cannot create a file in memory");
	err_free(program_check(modprobe, MODPROBE_MS)); /* They may be built in. */
	lock = open(MD_PARAMETERS "/new_array", O_WRONLY | O_CLOEXEC);
	if (lock < 0 || flock(lock, LOCK_EX) != 0)
		return err_errno(errno, "cannot lock " MD_PARAMETERS "/new_array");
	TRY(array_stop(&k));
	TRY(device_attach_loop(&a, file, &device, &loop));
	e = run_array(&k, device);
	return err_keep_first(e, array_stop(&k));
}
