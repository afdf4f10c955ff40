/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: each user of a local volume has the file <pod's directory>/volumes/used-<hash of its path>. It is
 * written after the group was set, so a change that was interrupted is repeated.
 */
#include "agent/storage/volume/volume_share.h"

#include <errno.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/volume/volume_holder.h"
#include "agent/storage/volume/volume_host.h"
#include "base/map.h"

/* Hashes of the volumes that a thread is joining. Not flock, which containers can hold too. */
static struct map joining;
static pthread_mutex_t joining_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t joined = PTHREAD_COND_INITIALIZER;

static void lock_volume(uint64_t hash)
{
	pthread_mutex_lock(&joining_lock);
	while (map_get_u64(&joining, hash) != NULL)
		pthread_cond_wait(&joined, &joining_lock);
	map_set_u64(&joining, hash, &joining);
	pthread_mutex_unlock(&joining_lock);
}

static void unlock_volume(uint64_t hash)
{
	pthread_mutex_lock(&joining_lock);
	map_remove_u64(&joining, hash);
	pthread_cond_broadcast(&joined);
	pthread_mutex_unlock(&joining_lock);
}

static struct err *set_group_and_mark(const struct volume_share *s, const char *mark,
				      int64_t *ret_kept)
{
	bool is_used = false;
	struct stat st;

	TRY(volume_mark_find(s->pod_dir, mark, &is_used));
	if (!is_used)
		TRY(host_set_group(s->path, s->group, s->root_only));
	else if (stat(s->path, &st) != 0)
		return err_errno(errno, "cannot inspect %s", s->path);
	else if (st.st_gid != s->group)
		*ret_kept = st.st_gid;
	return volume_mark_write(s->pod_dir, mark);
}

struct err *volume_share_join(const struct volume_share *s, int64_t *ret_kept)
{
	scoped_free char *source = realpath(s->source, NULL);
	const uint64_t hash = volume_path_hash(source != NULL ? source : s->source);
	scoped_free char *mark = mem_printf("used-%016llx", (unsigned long long)hash);
	struct err *e;

	*ret_kept = -1;
	if (s->group < 0)
		return volume_mark_write(s->pod_dir, mark);
	lock_volume(hash);
	e = set_group_and_mark(s, mark, ret_kept);
	unlock_volume(hash);
	return e;
}
