/* SPDX-License-Identifier: Apache-2.0 */
/* The tables of owners and of their operations. A master has no owners, and never takes the lock. */
#include "base/crash/owner.h"

#include <pthread.h>
#include <stdatomic.h>

#include "base/map.h"

static struct {
	pthread_mutex_t lock;
	struct map owners;     /* id -> struct work_owner */
	struct map operations; /* address -> uint64_t, the id */
	_Atomic uint64_t last_id;
} all = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void *set_entry(struct map *m, uint64_t key, void *value)
{
	void *old;

	pthread_mutex_lock(&all.lock);
	old = value != NULL ? map_set_u64(m, key, value) : map_remove_u64(m, key);
	pthread_mutex_unlock(&all.lock);
	return old;
}

/* ---- owners ---- */

void work_owner_add(struct work_owner *o)
{
	o->id = ++all.last_id;
	set_entry(&all.owners, o->id, o);
}

void work_owner_remove(struct work_owner *o)
{
	work_forget(o);
	set_entry(&all.owners, o->id, NULL);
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

/* ---- operations ---- */

void work_owner_bind(const void *operation, uint64_t id)
{
	uint64_t *copy;

	if (id == 0)
		return;
	copy = NEW(uint64_t);
	*copy = id;
	free(set_entry(&all.operations, (uintptr_t)operation, copy));
}

uint64_t work_owner_take(const void *operation)
{
	scoped_free uint64_t *id =
		all.last_id != 0 ? set_entry(&all.operations, (uintptr_t)operation, NULL) : NULL;

	return id != NULL ? *id : 0;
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
