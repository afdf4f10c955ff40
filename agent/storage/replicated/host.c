/* SPDX-License-Identifier: Apache-2.0 */
/* io: what `tripod check`, `tripod reset` and the agent need to know of the machine. */
#include <ctype.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "agent/network/nft.h"
#include "agent/storage/replicated/filter_rules.h"
#include "agent/storage/replicated/replicated_impl.h"
#include "api/machinery/space/disks.h"
#include "api/machinery/tripod/volumes/replicated_closed.h"
#include "base/os/directory.h"
#include "base/os/kernel_module.h"

const char *replicated_obstacle(struct arena *a, bool is_behind_nat, const char *pod_network,
				const char *kubelet_dir)
{
	const char *module;

	/* Only the initial network namespace has this file. */
	if (access("/proc/sys/net/core/netdev_max_backlog", F_OK) != 0)
		return "the kernel serves NVMe/TCP only outside of network namespaces";
	if ((module = kernel_missing_module()) != NULL)
		return arena_printf(a,
				    "the kernel lacks the module %s (on Ubuntu, install "
				    "linux-modules-extra-$(uname -r))",
				    module);
	if (is_behind_nat && strcmp(pod_network ?: "", "wireguard") != 0)
		return "a node behind NAT needs podNetwork wireguard";
	return kubelet_dir[0] == '\0' ? "kubeletDir is empty" : NULL;
}

const char *replicated_missing_protection(void)
{
	if (!kernel_module_is_available(CLOSED_FOR_WIREGUARD))
		return CLOSED_FOR_WIREGUARD;
	return kernel_module_is_available(CLOSED_FOR_INTEGRITY) ? NULL : CLOSED_FOR_INTEGRITY;
}

/* VOLUME.NUMBER, also as a draft. */
static bool is_name_of_copy(const char *name)
{
	const char *dot = strrchr(name, '.');

	return dot != NULL && (isdigit((unsigned char)dot[1]) || strcmp(dot, STORAGE_DRAFT) == 0);
}

uint64_t replicated_unallocated_bytes(const char *directory)
{
	scoped_dir *dir = opendir(directory);
	uint64_t sum = 0;
	struct stat st;

	DIR_FOR(d, dir)
		if (is_name_of_copy(d->d_name) && fstatat(dirfd(dir), d->d_name, &st, 0) == 0 &&
		    S_ISREG(st.st_mode))
			sum += (uint64_t)max(
				min((int64_t)st.st_size, LAYOUT_DATA_AT + REPLICATED_BYTES_MAX) -
					(int64_t)st.st_blocks * S_BLKSIZE,
				0);
	return sum;
}

int64_t replicated_directory_bytes(const char *directory, uint64_t threshold_bytes)
{
	struct disk_space disk = { 0 };
	struct space_account account;

	(void)disk_space_read(directory, &disk);
	account = space_account_of(&disk, SPACE_BYTES);
	account.threshold = threshold_bytes;
	return (int64_t)account.available - (int64_t)replicated_unallocated_bytes(directory) -
	       (int64_t)space_find_levels(&account).copies;
}

/* As after a power cut: the other copies may be out of reach, and no agent would notice a wait. */
static struct err *remove_volume(const char *name)
{
	scoped_free struct job_request *request = NEW(struct job_request);
	struct session_set *all = &request->job.members;
	scoped_arena a = { 0 };
	struct kernel_volume k = kernel_volume_of(&a, name);
	struct volume_facts facts;

	k.request = request;
	TRY(array_observe(&k, &facts));
	for (size_t i = 0; i < facts.gate_count; i++)
		all->items[all->count++] = facts.gates[i].session;
	TRY(gates_fail(&k, all));
	for (size_t i = 0; facts.array >= ARRAY_IDLE && i < facts.gate_count; i++) {
		*all = (struct session_set){ 1, { facts.gates[i].session } };
		err_free(array_eject(&k)); /* The kernel keeps the last member. */
		TRY(array_mark_active(&k));
	}
	TRY(array_stop(&k));
	return fabric_unexport(&k);
}

struct err *replicated_remove_devices(const char *node)
{
	scoped_free char *path = mem_printf(REPLICATED_RUN_DIR "/%s", node);
	scoped_dir *dir = opendir(path);
	struct nft *nft;
	struct err *e;

	if (dir == NULL)
		return NULL;
	DIR_FOR(d, dir)
		if (d->d_name[0] != '.')
			TRY(err_wrap(remove_volume(d->d_name), "volume %s", d->d_name));
	nft = nft_new(NULL);
	e = nft_now(nft, BYTES_STR(FILTER_RULES_DELETE));
	nft_free(nft);
	return e ?: disk_remove(path);
}
