/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a disk in memory with the failure modes of a real one.
 *
 * A file consists of sparse pages and a list of changes since the last sync; each change has the
 * old and the new bytes. A sync clears the list. A power loss undoes the whole list, newest first,
 * which gives the durable state, and then repeats the changes that the seed lets survive: none,
 * all, a prefix, or any subset, with each sector (512 bytes) of a write separately. So both "the
 * end is missing" and "a later write survived an earlier one" occur.
 *
 * Errors for the code above: no space (ERR_NO_SPACE), a failing device (ERR_IO), a process that has
 * ended (ERR_CLOSED).
 */
#include "tests/sim/fs.h"

#include <errno.h>
#include <stdio.h>

#define PAGE   4096
#define SECTOR 512

struct change {
	uint64_t offset; /* Write: its offset. Resize: the new size. */
	size_t len;
	uint8_t *before; /* Replaced bytes of a write, as far as the file had them. */
	uint8_t *after;  /* NULL: a resize */
	uint64_t size_before;
	bool dropped;    /* Its sync failed: it is only in the cache, whatever is synced later. */
	uint8_t **pages; /* The pages removed by a resize to a smaller size. */
	size_t page_count;
};
struct sim_file {
	struct sim_fs *fs;
	struct sim_file *next;
	char *path; /* NULL: unlinked */
	uint32_t refs;
	uint8_t **pages; /* NULL = zeros. */
	size_t page_count;
	uint64_t size;
	uint64_t charged; /* Bytes of the disk's capacity used by the file. */
	struct change *changes;
	size_t count;
	size_t cap;
	struct change *synced; /* Sabotage: the changes of the last sync. */
	size_t synced_count;
	void *slot;
};
struct sim_fs {
	struct rng rng;
	struct sim_file *files; /* Sorted by name, so that runs of one seed are equal. */
	int64_t capacity;
	int64_t filled;
	int64_t used;
	uint32_t fail_in, misread_in;
	uint64_t syncs;
	bool dead;
	bool drop_failed;
	enum sim_sabotage sabotage;
};

static struct err dead = ERR_STATIC(ERR_CLOSED, "the simulated process has ended");

struct sim_fs *sim_fs_new(uint64_t seed, int64_t capacity)
{
	struct sim_fs *fs = NEW(struct sim_fs);

	rng_seed(&fs->rng, seed);
	fs->capacity = capacity;
	return fs;
}

struct rng *sim_fs_rng(struct sim_fs *fs)
{
	return &fs->rng;
}

bool sim_fs_dead(const struct sim_fs *fs)
{
	return fs->dead;
}

uint64_t sim_fs_syncs(const struct sim_fs *fs)
{
	return fs->syncs;
}

int64_t sim_fs_used(const struct sim_fs *fs)
{
	return fs->used + fs->filled;
}

/* Misses a text that spans pages. */
const char *sim_fs_search(struct sim_fs *fs, struct bytes text)
{
	for (const struct sim_file *f = fs->files; f != NULL; f = f->next) {
		for (size_t i = 0; i < f->page_count; i++) {
			if (f->pages[i] != NULL &&
			    memmem(f->pages[i], PAGE, text.data, text.len) != NULL)
				return f->path;
		}
	}
	return NULL;
}

void sim_fs_break(struct sim_fs *fs, uint32_t operations)
{
	fs->fail_in = operations;
}

void sim_fs_misread(struct sim_fs *fs, uint32_t reads)
{
	fs->misread_in = reads;
}

void sim_fs_drop_failed(struct sim_fs *fs)
{
	fs->drop_failed = true;
}

void sim_fs_sabotage(struct sim_fs *fs, enum sim_sabotage how)
{
	fs->sabotage = how;
}

void sim_fs_fill(struct sim_fs *fs, int64_t free_bytes)
{
	int64_t left = fs->capacity - fs->used;

	fs->filled = left > free_bytes ? left - free_bytes : 0;
}

/* ---- contents ---- */

static void change_deinit(struct change *c)
{
	free(c->before);
	free(c->after);
	for (size_t i = 0; i < c->page_count; i++)
		free(c->pages[i]);
	free(c->pages);
}

static void changes_free(struct change *changes, size_t count)
{
	for (size_t i = 0; i < count; i++)
		change_deinit(&changes[i]);
	free(changes);
}

static struct change *change_add(struct sim_file *f)
{
	if (f->count == f->cap) {
		f->cap = f->cap == 0 ? 16 : f->cap * 2;
		f->changes = mem_realloc(f->changes, f->cap * sizeof(f->changes[0]));
	}
	f->changes[f->count] = (struct change){ .size_before = f->size };
	return &f->changes[f->count++];
}

static void pages_cover(struct sim_file *f, uint64_t size)
{
	size_t need = (size_t)((size + PAGE - 1) / PAGE);

	if (need <= f->page_count)
		return;
	f->pages = mem_realloc(f->pages, need * sizeof(f->pages[0]));
	memset(f->pages + f->page_count, 0, (need - f->page_count) * sizeof(f->pages[0]));
	f->page_count = need;
}

/* Writes bytes, and extends the file if necessary. */
static void write_bytes(struct sim_file *f, uint64_t offset, const uint8_t *p, size_t len)
{
	pages_cover(f, offset + len);
	for (size_t done = 0; done < len;) {
		size_t page = (size_t)((offset + done) / PAGE);
		size_t at = (size_t)((offset + done) % PAGE);
		size_t part = min(len - done, PAGE - at);

		if (f->pages[page] == NULL)
			f->pages[page] = mem_zalloc(PAGE);
		memcpy(f->pages[page] + at, p + done, part);
		done += part;
	}
	f->size = max(f->size, offset + len);
}

static void read_bytes(const struct sim_file *f, uint64_t offset, uint8_t *p, size_t len)
{
	for (size_t done = 0; done < len;) {
		size_t page = (size_t)((offset + done) / PAGE);
		size_t at = (size_t)((offset + done) % PAGE);
		size_t part = min(len - done, PAGE - at);

		if (page < f->page_count && f->pages[page] != NULL)
			memcpy(p + done, f->pages[page] + at, part);
		else
			memset(p + done, 0, part);
		done += part;
	}
}

/* Moves pages beyond the new end to `c`, or frees them if it is NULL. */
static void resize_file(struct sim_file *f, uint64_t size, struct change *c)
{
	size_t keep = (size_t)((size + PAGE - 1) / PAGE);

	if (size < f->size && size % PAGE != 0 && f->pages[keep - 1] != NULL) {
		uint8_t *page = f->pages[keep - 1];

		if (c != NULL) {
			c->before = mem_alloc(PAGE);
			memcpy(c->before, page, PAGE);
		}
		memset(page + size % PAGE, 0, PAGE - size % PAGE);
	}
	if (keep < f->page_count) {
		size_t gone = f->page_count - keep;

		if (c != NULL) {
			c->pages = mem_alloc(gone * sizeof(c->pages[0]));
			memcpy(c->pages, f->pages + keep, gone * sizeof(c->pages[0]));
			c->page_count = gone;
		} else {
			for (size_t i = keep; i < f->page_count; i++)
				free(f->pages[i]);
		}
		f->page_count = keep;
	}
	pages_cover(f, size);
	f->size = size;
}

static void undo_change(struct sim_file *f, struct change *c)
{
	size_t keep;

	if (c->after != NULL) {
		write_bytes(f, c->offset, c->before, c->len);
		resize_file(f, c->size_before, NULL);
		return;
	}
	resize_file(f, min(c->offset, c->size_before), NULL);
	keep = f->page_count;
	pages_cover(f, c->size_before);
	for (size_t i = 0; i < c->page_count; i++) {
		f->pages[keep + i] = c->pages[i];
		c->pages[i] = NULL;
	}
	if (c->before != NULL)
		write_bytes(f, c->offset / PAGE * PAGE, c->before,
			    (size_t)min(PAGE, c->size_before - c->offset / PAGE * PAGE));
	f->size = c->size_before;
}

static void redo_change(struct sim_file *f, const struct change *c, struct rng *rng, bool torn)
{
	if (c->after == NULL) {
		resize_file(f, c->offset, NULL);
		return;
	}
	if (!torn) {
		write_bytes(f, c->offset, c->after, c->len);
		return;
	}
	for (size_t at = 0; at < c->len;) {
		size_t part = min(c->len - at, SECTOR - (size_t)((c->offset + at) % SECTOR));

		if (rng_chance(rng, 500))
			write_bytes(f, c->offset + at, c->after + at, part);
		at += part;
	}
}

/* Decides which changes since the last sync survive. */
static void lose_power(struct sim_file *f, enum sim_sabotage sabotage)
{
	struct rng *rng = &f->fs->rng;
	uint64_t mood = rng_below(rng, 100);
	size_t kept = 0;

	for (size_t i = f->count; i-- > 0;)
		undo_change(f, &f->changes[i]);
	if (sabotage == SIM_SABOTAGE_LOSE_SYNCED) {
		for (size_t i = f->synced_count; i-- > 0;)
			undo_change(f, &f->synced[i]);
		mood = 0;
	}
	if (mood < 25)
		kept = 0;
	else if (mood < 40)
		kept = f->count;
	else if (f->count > 0)
		kept = (size_t)rng_below(rng, f->count + 1);
	for (size_t i = 0; i < f->count; i++) {
		if (f->changes[i].dropped)
			continue;
		if (mood >= 70) {
			uint64_t luck = rng_below(rng, 3);

			if (luck != 0)
				redo_change(f, &f->changes[i], rng, luck == 2);
		} else if (i < kept) {
			redo_change(f, &f->changes[i], rng,
				    mood >= 40 && i + 1 == kept && rng_chance(rng, 500));
		}
	}
}

static void forget_changes(struct sim_file *f)
{
	changes_free(f->changes, f->count);
	changes_free(f->synced, f->synced_count);
	f->changes = NULL;
	f->synced = NULL;
	f->count = f->cap = f->synced_count = 0;
}

/* ---- the directory ---- */

static void file_free(struct sim_file *f)
{
	forget_changes(f);
	resize_file(f, 0, NULL);
	f->fs->used -= (int64_t)f->charged;
	free(f->pages);
	free(f->path);
	free(f);
}

static struct sim_file **find_position(struct sim_fs *fs, const char *path)
{
	struct sim_file **p = &fs->files;

	while (*p != NULL && strcmp((*p)->path, path) < 0)
		p = &(*p)->next;
	return p;
}

static struct sim_file *find_file(struct sim_fs *fs, const char *path)
{
	struct sim_file *f = *find_position(fs, path);

	return f != NULL && strcmp(f->path, path) == 0 ? f : NULL;
}

static void detach_file(struct sim_file *f)
{
	struct sim_file **p = find_position(f->fs, f->path);

	*p = f->next;
	f->next = NULL;
	free(f->path);
	f->path = NULL;
	if (f->refs == 0)
		file_free(f);
}

static void attach_file(struct sim_file *f, const char *path)
{
	struct sim_file **p = find_position(f->fs, path);

	f->path = mem_strdup(path);
	f->next = *p;
	*p = f;
}

void sim_fs_free(struct sim_fs *fs)
{
	if (fs == NULL)
		return;
	sim_fs_wipe(fs);
	free(fs);
}

void sim_fs_wipe(struct sim_fs *fs)
{
	while (fs->files != NULL)
		detach_file(fs->files);
}

void sim_fs_copy(struct sim_fs *to, const char *to_dir, struct sim_fs *from)
{
	ASSERT(to->files == NULL);
	sim_fs_restart(to);
	for (const struct sim_file *f = from->files; f != NULL; f = f->next) {
		scoped_free char *path = mem_printf("%s%s", to_dir, strrchr(f->path, '/'));
		struct sim_file *copy = sim_file_open(to, path, true);

		for (size_t i = 0; i < f->page_count; i++) {
			if (f->pages[i] != NULL)
				write_bytes(copy, i * PAGE, f->pages[i], PAGE);
		}
		pages_cover(copy, f->size);
		copy->size = f->size;
		copy->charged = f->charged;
		to->used += (int64_t)f->charged;
		sim_file_close(copy);
	}
}

void sim_fs_crash(struct sim_fs *fs, enum sim_crash how)
{
	fs->dead = true;
	fs->fail_in = 0;
	for (struct sim_file *f = fs->files; f != NULL; f = f->next) {
		if (how != SIM_CRASH_POWER)
			/* The page cache still has it, and a power loss may still drop it. */
			continue;
		lose_power(f, fs->sabotage);
		forget_changes(f);
	}
}

void sim_fs_restart(struct sim_fs *fs)
{
	fs->dead = false;
}

struct sim_file *sim_file_open(struct sim_fs *fs, const char *path, bool create)
{
	struct sim_file *f = path != NULL ? find_file(fs, path) : NULL;

	if (f == NULL) {
		if (!create)
			return NULL;
		f = NEW(struct sim_file);
		f->fs = fs;
		if (path != NULL)
			attach_file(f, path);
	}
	f->refs++;
	return f;
}

void sim_file_close(struct sim_file *f)
{
	if (f == NULL)
		return;
	ASSERT(f->refs > 0);
	if (--f->refs == 0 && f->path == NULL)
		file_free(f);
}

bool sim_file_exists(struct sim_fs *fs, const char *path)
{
	return find_file(fs, path) != NULL;
}

struct err *sim_file_rename(struct sim_fs *fs, const char *from, const char *to)
{
	struct sim_file *f = find_file(fs, from);
	struct sim_file *old = find_file(fs, to);
	struct sim_file **p;

	if (fs->dead)
		return &dead;
	if (f == NULL)
		return err_new(ERR_NOT_FOUND, "no file '%s'", from);
	if (old == f)
		return NULL;
	if (old != NULL)
		detach_file(old);
	p = find_position(fs, from);
	*p = f->next;
	free(f->path);
	attach_file(f, to);
	return NULL;
}

void sim_file_unlink(struct sim_fs *fs, const char *path)
{
	struct sim_file *f = find_file(fs, path);

	if (f != NULL && !fs->dead)
		detach_file(f);
}

void sim_file_unlink_tree(struct sim_fs *fs, const char *prefix)
{
	size_t len = strlen(prefix);

	for (struct sim_file *f = fs->files, *next; f != NULL; f = next) {
		next = f->next;
		if (strncmp(f->path, prefix, len) == 0)
			detach_file(f);
	}
}

void **sim_file_slot(struct sim_file *f)
{
	return &f->slot;
}

/* ---- operations on a file ---- */

static struct err *check_device(struct sim_fs *fs)
{
	if (fs->dead)
		return &dead;
	if (fs->fail_in > 0 && --fs->fail_in == 0)
		return err_errno(EIO, "simulated device");
	return NULL;
}

static struct err *reserve_space(struct sim_file *f, uint64_t size)
{
	struct sim_fs *fs = f->fs;
	int64_t more = (int64_t)(size - f->charged);

	if (size <= f->charged)
		return NULL;
	if (fs->used + fs->filled + more > fs->capacity)
		return err_errno(ENOSPC, "simulated device");
	fs->used += more;
	f->charged = size;
	return NULL;
}

size_t sim_file_read(struct sim_file *f, uint64_t offset, void *p, size_t len)
{
	if (offset >= f->size)
		return 0;
	len = (size_t)min((uint64_t)len, f->size - offset);
	read_bytes(f, offset, p, len);
	if (len > 0 && f->fs->misread_in > 0 && --f->fs->misread_in == 0)
		((uint8_t *)p)[rng_below(&f->fs->rng, len)] ^= 1;
	return len;
}

struct err *sim_file_write(struct sim_file *f, uint64_t offset, const void *p, size_t len)
{
	struct change *c;

	TRY(check_device(f->fs));
	TRY(reserve_space(f, offset + len));
	if (len == 0)
		return NULL;
	c = change_add(f);
	c->offset = offset;
	c->len = len;
	c->before = mem_alloc(len);
	c->after = mem_alloc(len);
	read_bytes(f, offset, c->before, len);
	memcpy(c->after, p, len);
	write_bytes(f, offset, p, len);
	return NULL;
}

/* The bytes of `durable` are on disk: undoing the older change `c` must restore them, and the
 * file size that they resulted in. */
static void update_undo(struct change *c, const struct change *durable)
{
	uint64_t from = max(c->offset, durable->offset);
	uint64_t to = min(c->offset + c->len, durable->offset + durable->len);

	c->size_before = max(c->size_before, durable->offset + durable->len);
	if (from < to)
		memcpy(c->before + (from - c->offset), durable->after + (from - durable->offset),
		       (size_t)(to - from));
}

/* Makes everything durable except dropped changes. */
static void sync_around_dropped(struct sim_file *f)
{
	size_t kept = 0;

	for (size_t i = 0; i < f->count; i++) {
		struct change *c = &f->changes[i];

		if (c->dropped) {
			f->changes[kept++] = *c;
			continue;
		}
		for (size_t k = 0; k < kept; k++) {
			if (c->after != NULL)
				update_undo(&f->changes[k], c);
			else
				change_deinit(&f->changes[k]);
		}
		if (c->after == NULL)
			kept = 0;
		change_deinit(c);
	}
	f->count = kept;
}

static struct err *sync_failed(struct sim_file *f, struct err *e)
{
	for (size_t i = 0; i < f->count && f->fs->drop_failed; i++) {
		struct change *c = &f->changes[i];

		c->dropped |= c->after != NULL && c->offset + c->len <= c->size_before;
	}
	return e;
}

struct err *sim_file_sync(struct sim_file *f)
{
	struct err *e = check_device(f->fs);

	if (e != NULL)
		return sync_failed(f, e);
	f->fs->syncs++;
	if (f->fs->sabotage == SIM_SABOTAGE_SYNC_LIES)
		return NULL;
	if (f->fs->drop_failed) {
		sync_around_dropped(f);
		return NULL;
	}
	if (f->fs->sabotage == SIM_SABOTAGE_LOSE_SYNCED) {
		changes_free(f->synced, f->synced_count);
		f->synced = f->changes;
		f->synced_count = f->count;
	} else {
		changes_free(f->changes, f->count);
	}
	f->changes = NULL;
	f->count = f->cap = 0;
	return NULL;
}

struct err *sim_file_truncate(struct sim_file *f, uint64_t size)
{
	struct change *c;

	TRY(check_device(f->fs));
	if (size == f->size)
		return NULL;
	c = change_add(f);
	c->offset = size;
	resize_file(f, size, c);
	if (size < f->charged) {
		f->fs->used -= (int64_t)(f->charged - size);
		f->charged = size;
	}
	return NULL;
}

struct err *sim_file_allocate(struct sim_file *f, uint64_t size)
{
	TRY(reserve_space(f, size));
	return size > f->size ? sim_file_truncate(f, size) : check_device(f->fs);
}

void sim_file_damage(struct sim_file *f, uint64_t offset, struct bytes content)
{
	if (offset < f->size)
		write_bytes(f, offset, content.data, min(content.len, f->size - offset));
}

void sim_file_cut(struct sim_file *f, uint64_t size)
{
	forget_changes(f);
	resize_file(f, min(size, f->size), NULL);
}

uint64_t sim_file_size(const struct sim_file *f)
{
	return f->size;
}

/* ---- store/wal/disk.h ---- */

struct sim_disk {
	struct disk disk;
	struct sim_fs *fs;
	char dir[256];
};
struct sim_disk_file {
	struct disk_file file;
	struct sim_file *f;
};

static const char *path_of(struct disk *d, const char *name, char *buffer, size_t size)
{
	struct sim_disk *sd = container_of(d, struct sim_disk, disk);

	snprintf(buffer, size, "%s/%s", sd->dir, name);
	return buffer;
}

static struct err *on_open(struct disk *d, const char *name, bool create, struct disk_file **ret)
{
	struct sim_disk *sd = container_of(d, struct sim_disk, disk);
	struct sim_disk_file *df;
	struct sim_file *f;
	char path[512];

	if (sd->fs->dead)
		return &dead;
	f = sim_file_open(sd->fs, path_of(d, name, path, sizeof(path)), create);
	if (f == NULL)
		return err_new(ERR_NOT_FOUND, "no file '%s'", name);
	df = NEW(struct sim_disk_file);
	df->file.ops = d->ops;
	df->f = f;
	*ret = &df->file;
	return NULL;
}

static struct sim_file *file_of(struct disk_file *f)
{
	return container_of(f, struct sim_disk_file, file)->f;
}

static void on_close(struct disk_file *f)
{
	struct sim_disk_file *df = container_of(f, struct sim_disk_file, file);

	sim_file_close(df->f);
	free(df);
}

static struct err *on_read(struct disk_file *f, uint64_t offset, void *p, size_t len,
			   size_t *ret_len)
{
	if (file_of(f)->fs->dead)
		return &dead;
	*ret_len = sim_file_read(file_of(f), offset, p, len);
	return NULL;
}

static struct err *on_write(struct disk_file *f, uint64_t offset, const void *p, size_t len)
{
	return sim_file_write(file_of(f), offset, p, len);
}

static struct err *on_sync(struct disk_file *f)
{
	return sim_file_sync(file_of(f));
}

static struct err *on_size(struct disk_file *f, uint64_t *ret_size)
{
	*ret_size = sim_file_size(file_of(f));
	return NULL;
}

static struct err *on_allocate(struct disk_file *f, uint64_t size)
{
	return sim_file_allocate(file_of(f), size);
}

static struct err *on_rename(struct disk *d, const char *from, const char *to)
{
	char a[512];
	char b[512];

	return sim_file_rename(container_of(d, struct sim_disk, disk)->fs,
			       path_of(d, from, a, sizeof(a)), path_of(d, to, b, sizeof(b)));
}

static struct err *on_unlink(struct disk *d, const char *name)
{
	struct sim_fs *fs = container_of(d, struct sim_disk, disk)->fs;
	char path[512];

	if (fs->dead)
		return &dead;
	sim_file_unlink(fs, path_of(d, name, path, sizeof(path)));
	return NULL;
}

static struct err *on_list(struct disk *d, struct arena *a, const char ***ret_names,
			   size_t *ret_count)
{
	struct sim_disk *sd = container_of(d, struct sim_disk, disk);
	size_t prefix = strlen(sd->dir) + 1;
	size_t count = 0;
	const char **names;

	for (struct sim_file *f = sd->fs->files; f != NULL; f = f->next)
		count++;
	names = arena_alloc(a, (count + 1) * sizeof(names[0]));
	count = 0;
	for (struct sim_file *f = sd->fs->files; f != NULL; f = f->next) {
		if (strncmp(f->path, sd->dir, prefix - 1) == 0 && f->path[prefix - 1] == '/' &&
		    strchr(f->path + prefix, '/') == NULL)
			names[count++] = arena_strdup(a, f->path + prefix);
	}
	*ret_names = names;
	*ret_count = count;
	return NULL;
}

static struct err *on_space(struct disk *d, int64_t *ret_free_bytes, int64_t *ret_total_bytes)
{
	struct sim_fs *fs = container_of(d, struct sim_disk, disk)->fs;

	*ret_free_bytes = max(fs->capacity - fs->used - fs->filled, 0);
	*ret_total_bytes = fs->capacity;
	return NULL;
}

static void on_free(struct disk *d)
{
	free(container_of(d, struct sim_disk, disk));
}

struct disk *sim_disk_new(struct sim_fs *fs, const char *dir)
{
	static const struct disk_ops ops = {
		.open = on_open,
		.close = on_close,
		.read = on_read,
		.write = on_write,
		.sync = on_sync,
		.size = on_size,
		.allocate = on_allocate,
		.rename = on_rename,
		.unlink = on_unlink,
		.list = on_list,
		.space = on_space,
		.free = on_free,
	};
	struct sim_disk *sd = NEW(struct sim_disk);

	sd->disk.ops = &ops;
	sd->fs = fs;
	snprintf(sd->dir, sizeof(sd->dir), "%s", dir);
	return &sd->disk;
}
