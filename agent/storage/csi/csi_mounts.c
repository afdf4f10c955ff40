/* SPDX-License-Identifier: Apache-2.0 */
/* io: the records of CSI volumes, and the order of operations on one volume. */
#include "agent/storage/csi/csi_mounts.h"

#include <errno.h>
#include <unistd.h>

#define LOG_COMPONENT "csi"
#include "agent/storage/csi/csi_mounted.h"
#include "base/array.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/os/directory.h"

#define RECORD_MAX 8192

struct turns {
	char *volume;
	struct list waiting;
};

/* ---- turns ---- */

bool csi_turn_take(struct csi_mounts *m, struct csi_turn *t, const char *volume)
{
	struct turns *all = map_get(&m->turns, BYTES_STR(volume));

	t->volume = mem_strdup(volume);
	if (all != NULL) {
		list_push_back(&all->waiting, &t->link);
		return false;
	}
	all = NEW(struct turns);
	all->volume = mem_strdup(volume);
	list_init(&all->waiting);
	map_set(&m->turns, BYTES_STR(all->volume), all);
	t->has = true;
	return true;
}

void csi_turn_end(struct csi_mounts *m, struct csi_turn *t)
{
	struct turns *all = t->has ? map_get(&m->turns, BYTES_STR(t->volume)) : NULL;
	struct csi_turn *next;

	free(t->volume);
	t->volume = NULL;
	t->has = false;
	if (all == NULL)
		return;
	if (list_empty(&all->waiting)) {
		map_remove(&m->turns, BYTES_STR(all->volume));
		free(all->volume);
		free(all);
		return;
	}
	next = container_of(list_pop_front(&all->waiting), struct csi_turn, link);
	next->has = true;
	next->granted(next);
}

/* ---- records ---- */

struct records {
	struct arena *a;
	struct csi_volume *items;
	size_t count, cap;
};

static void read_record(struct records *r, const char *directory)
{
	scoped_free char *path = mem_printf("%s/vol_data.json", directory);
	scoped_buf text = { 0 };
	struct csi_volume v;
	struct err *e = file_read(path, RECORD_MAX, &text);

	if (e == NULL)
		e = csi_record_read(r->a, BYTES(arena_dup(r->a, text.data, text.len), text.len),
				    &v);
	if (e != NULL) {
		if (e->code != ERR_NOT_FOUND)
			log_warn("cannot read the record of a CSI volume", LOG_ERR(e));
		err_free(e);
		return;
	}
	ARENA_GROW(r->a, r->items, r->count, r->cap);
	r->items[r->count++] = v;
}

static void read_below(struct records *r, const char *directory)
{
	scoped_dir *dir = opendir(directory);

	DIR_FOR(d, dir) {
		scoped_free char *path = mem_printf("%s/%s", directory, d->d_name);

		if (d->d_name[0] != '.')
			read_record(r, path);
	}
}

static void read_pod(struct records *r, const char *kubelet, const char *pod)
{
	scoped_free char *directory =
		mem_printf("%s/pods/%s/volumes/kubernetes.io~csi", kubelet, pod);

	read_below(r, directory);
}

size_t csi_records_read_below(struct arena *a, const char *directory, struct csi_volume **ret)
{
	struct records r = { .a = a };

	read_below(&r, directory);
	*ret = r.items;
	return r.count;
}

size_t csi_records_read(struct arena *a, const char *kubelet, const char *pod,
			struct csi_volume **ret)
{
	scoped_free char *directory = mem_printf("%s/pods", kubelet);
	struct records r = { .a = a };
	scoped_dir *dir = NULL;

	if (pod != NULL) {
		read_pod(&r, kubelet, pod);
	} else {
		dir = opendir(directory);
		DIR_FOR(d, dir)
			if (d->d_name[0] != '.')
				read_pod(&r, kubelet, d->d_name);
	}
	*ret = r.items;
	return r.count;
}

struct err *csi_record_save(const struct csi_mounts *m, const char *directory,
			    const struct csi_volume *v, bool durably)
{
	scoped_free char *path = mem_printf("%s/vol_data.json", directory);
	scoped_buf text = { 0 };

	TRY(dir_make(directory, 0750));
	csi_record_write(&text, v, m->config.node);
	return (durably ? file_replace_durably : file_replace)(path, buf_bytes(&text), 0600);
}

struct err *csi_record_link(const char *from, const char *directory)
{
	scoped_arena a = { 0 };
	const char *path = arena_printf(&a, "%s/vol_data.json", directory);

	TRY(dir_make(directory, 0750));
	if ((unlink(path) != 0 && errno != ENOENT) ||
	    link(arena_printf(&a, "%s/vol_data.json", from), path) != 0)
		return err_errno(errno, "cannot keep the record of %s in %s", from, directory);
	return NULL;
}

struct err *csi_record_remove(const char *directory)
{
	scoped_free char *path = mem_printf("%s/vol_data.json", directory);

	if (unlink(path) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove the record in %s", directory);
	rmdir(directory);
	return NULL;
}

bool csi_has_users(const struct csi_mounts *m, const struct csi_volume *v, bool but_own)
{
	struct csi_volume *all = NULL;
	scoped_arena a = { 0 };
	size_t count = csi_records_read(&a, m->config.kubelet, NULL, &all);

	for (size_t i = 0; i < count; i++)
		if (strcmp(all[i].driver, v->driver) == 0 &&
		    strcmp(all[i].handle, v->handle) == 0 &&
		    (!but_own || strcmp(all[i].pod, v->pod) != 0 ||
		     strcmp(all[i].name, v->name) != 0))
			return true;
	return false;
}

/* ---- volumes in use ---- */

struct use {
	char *volume;  /* Unique name. */
	size_t mounts; /* In progress. */
	struct csi_staging staging;
};

static struct use *find_use(const struct csi_mounts *m, const struct csi_volume *v)
{
	scoped_arena a = { 0 };
	const char *name = csi_volume_unique_name(&a, v);

	return map_get(&m->in_use, BYTES_STR(name));
}

static struct use *need_use(struct csi_mounts *m, const struct csi_volume *v)
{
	struct use *u = find_use(m, v);
	scoped_arena a = { 0 };

	if (u != NULL)
		return u;
	u = NEW(struct use);
	u->volume = mem_strdup(csi_volume_unique_name(&a, v));
	map_set(&m->in_use, BYTES_STR(u->volume), u);
	return u;
}

static void free_use(struct csi_mounts *m, struct use *u)
{
	map_remove(&m->in_use, BYTES_STR(u->volume));
	free(u->volume);
	free(u);
}

void csi_use_begin(struct csi_mounts *m, const struct csi_volume *v)
{
	size_t before = m->in_use.count;

	need_use(m, v)->mounts++;
	if (m->in_use.count != before && m->config.on_change != NULL)
		m->config.on_change(m->config.data);
}

void csi_use_end(struct csi_mounts *m, const struct csi_volume *v, bool is_mounted)
{
	find_use(m, v)->mounts--;
	if (!is_mounted)
		csi_use_check(m, v);
}

struct csi_staging *csi_use_staging(struct csi_mounts *m, const struct csi_volume *v)
{
	struct use *u = find_use(m, v);

	return u != NULL ? &u->staging : NULL;
}

void csi_use_check(struct csi_mounts *m, const struct csi_volume *v)
{
	struct use *u = find_use(m, v);

	if (u == NULL || u->mounts > 0 || m->stopping || csi_unstage_is_pending(m, u->volume) ||
	    csi_has_users(m, v, false))
		return;
	free_use(m, u);
	if (m->config.on_change != NULL)
		m->config.on_change(m->config.data);
}

void csi_mounts_in_use(const struct csi_mounts *m, struct arena *a, struct value *list)
{
	struct bytes key;
	size_t pos = 0;
	void *use;

	while (map_next(&m->in_use, &pos, &key, &use))
		value_append(a, list, value_str(arena_text(a, key)));
}

static void add_uses(struct csi_mounts *m, const struct csi_volume *volumes, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!volumes[i].inlined)
			need_use(m, &volumes[i]);
}

/* ---- open and close ---- */

struct csi_mounts *csi_mounts_open(const struct csi_mounts_config *config)
{
	struct csi_mounts *m = NEW(struct csi_mounts);
	struct csi_volume *volumes;
	scoped_arena a = { 0 };
	size_t count;

	m->config = *config;
	list_init(&m->running);
	list_init(&m->orphans);
	if (config->clock != NULL)
		m->events = events_open(config->client, config->clock, "kubelet", config->node);
	csi_mounted_open(m);
	count = csi_records_read(&a, config->kubelet, NULL, &volumes);
	add_uses(m, volumes, count);
	count = csi_records_read_below(
		&a, arena_printf(&a, "%s/" CSI_UNSTAGE_DIRECTORY, config->kubelet), &volumes);
	add_uses(m, volumes, count);
	csi_unstages_open(m, volumes, count);
	return m;
}

void csi_mounts_stop(struct csi_mounts *m)
{
	m->stopping = true;
	csi_calls_cancel(&m->running);
}

static void on_close(struct loop_post *post)
{
	struct csi_mounts *m = container_of(post, struct csi_mounts, close_post);
	const struct closing closing = m->closing;

	ASSERT(m->turns.count == 0);
	MAP_FOR(void, use, &m->in_use)
		free_use(m, use);
	map_deinit(&m->in_use);
	map_deinit(&m->turns);
	events_close(m->events);
	free(m);
	closing_end(closing);
}

void csi_mounts_try_close(struct csi_mounts *m)
{
	if (m->closing.has_begun && m->close_post.fn == NULL && !csi_mounted_busy(m) &&
	    list_empty(&m->orphans) && list_empty(&m->unstages))
		loop_post(m->config.loop, &m->close_post, on_close);
}

void csi_mounts_close(struct csi_mounts *m, void (*closed)(void *data), void *data)
{
	csi_mounts_stop(m);
	csi_mounted_close(m);
	csi_orphans_close(m);
	csi_unstages_close(m);
	closing_begin(&m->closing, closed, data);
	csi_mounts_try_close(m);
}
