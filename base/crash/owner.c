/* SPDX-License-Identifier: Apache-2.0 */
/* The table of owners. A master has no owners, and never takes the lock. */
#include "base/crash/owner.h"

#include <pthread.h>
#include <stdatomic.h>

#include "base/map.h"

static struct {
	pthread_mutex_t lock;
	struct map owners; /* id -> struct work_owner */
	_Atomic uint64_t last_id;
} all = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* ---- owners ---- */

void work_owner_add(struct work_owner *o)
{
	o->id = ++all.last_id;
	pthread_mutex_lock(&all.lock);
	map_set_u64(&all.owners, o->id, o);
	pthread_mutex_unlock(&all.lock);
}

void work_owner_remove(struct work_owner *o)
{
	work_forget(o);
	pthread_mutex_lock(&all.lock);
	map_remove_u64(&all.owners, o->id);
	pthread_mutex_unlock(&all.lock);
}

void work_owner_describe(const struct work *w, struct work_name *ret)
{
	const struct work_owner *o = w->subject;

	o->describe(o, ret);
}

uint64_t work_owner_current(void)
{
	const struct work *w = work_thread.current;

	if (w == NULL || w->describe != work_owner_describe)
		return 0;
	return ((const struct work_owner *)w->subject)->id;
}

struct work *work_owner_begin(struct work *w, uint64_t id)
{
	const struct work_owner *o;

	if (id == 0)
		return NULL;
	pthread_mutex_lock(&all.lock);
	o = map_get_u64(&all.owners, id);
	pthread_mutex_unlock(&all.lock);
	if (o == NULL)
		return NULL;
	*w = (struct work){ o->actor, work_owner_describe, o };
	return work_begin(w);
}

void work_owner_end(struct work *const *w)
{
	if (*w != NULL)
		work_end(w);
}

/* ---- jobs without an owner ---- */

static void describe_nothing(const struct work *w, struct work_name *ret)
{
}

static __thread struct work shared_job = { .describe = describe_nothing, .is_essential = true };

void work_set_shared_job(const char *actor)
{
	shared_job.actor = actor;
}

const struct work *work_to_blame(uint64_t serial)
{
	const struct work *w = work_since(serial);

	return w == NULL && shared_job.actor != NULL ? &shared_job : w;
}
