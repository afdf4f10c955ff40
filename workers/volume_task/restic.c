/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs restic on the repository of a claim. [fields: unchecked]
 *
 * restic always speaks its REST protocol to a store, and gets its password in an environment of its own.
 */
#include "workers/volume_task/restic.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/machinery/tripod/volume_tasks.h"
#include "base/array.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "net/tls/tls.h"

#define PEM_BYTES_MAX ((size_t)1 << 20)
/* The date of a snapshot that lacks files on purpose, so that it is never the latest one. */
#define LONG_AGO "2000-01-01 00:00:00"

void restic_deinit(struct restic *r)
{
	node_store_free(r->store);
	if (r->identity > 0)
		close(r->identity);
}

/* Whatever the store answers says nothing about the repository. */
static struct err *has_objects(struct restic *r, const char *name, bool *ret)
{
	scoped_err struct err *e = node_store_has(r->store, name, ret);

	return e == NULL ? NULL
			 : err_new(ERR_UNAVAILABLE, "%s cannot be used: %s", r->place, e->message);
}

struct err *restic_reach(struct restic *r)
{
	bool has_keys;

	return has_objects(r, "keys/", &has_keys);
}

static const char *name_key_file(const struct task *t, const char *suffix)
{
	return arena_printf(t->a, "%s/%s.%s", t->pki, t->node, suffix);
}

static const char *name_ca_file(const struct task *t)
{
	return arena_printf(t->a, "%s/ca.crt", t->pki);
}

/* restic wants both in one file. That is in memory, so that no copy of the key reaches a disk. */
static struct err *write_identity(struct restic *r)
{
	static const char *const suffixes[] = { "crt", "key" };

	r->identity = memfd_create("identity", 0);
	if (r->identity < 0)
		return err_errno(errno, "cannot create a file in memory");
	for (size_t i = 0; i < ARRAY_SIZE(suffixes); i++) {
		scoped_buf pem = { 0 };

		TRY(file_read(name_key_file(r->task, suffixes[i]), PEM_BYTES_MAX, &pem));
		TRY(fd_write(r->identity, buf_bytes(&pem)));
	}
	return NULL;
}

static const char *get_url(const struct restic *r)
{
	return value_cstr(r->a, value_path(r->request, "store.url"));
}

static struct err *open_store(struct restic *r, struct task *t, const struct value *request)
{
	const struct tls_config config = { .cert_file = name_key_file(t, "crt"),
					   .key_file = name_key_file(t, "key"),
					   .ca_file = name_ca_file(t) };
	struct tls *tls;
	struct err *e;

	*r = (struct restic){
		.task = t,
		.a = t->a,
		.request = request,
		.place = value_cstr(t->a, value_path(request, "store.name")),
		.snapshots = value_object(),
		.missing = value_list(),
	};
	TRY(tls_open(&config, &tls));
	e = node_store_new_for_task(get_url(r), tls, &r->store);
	tls_unref(tls);
	return err_wrap(e, "%s", r->place);
}

struct err *restic_init(struct restic *r, struct task *t, const struct value *request)
{
	return open_store(r, t, request) ?: write_identity(r) ?: restic_reach(r);
}

/* ---- running restic ---- */

struct words {
	const char **items; /* Ends with NULL. */
	size_t count, cap;
};

static void add_words(struct arena *a, struct words *w, const char *const *more)
{
	for (;; more++, w->count++) {
		ARENA_GROW(a, w->items, w->count, w->cap);
		w->items[w->count] = *more;
		if (*more == NULL)
			return;
	}
}

static void add_variable(struct arena *a, struct words *w, const char *name, const char *value)
{
	if (value != NULL && value[0] != '\0')
		add_words(a, w, WORDS(arena_printf(a, "%s=%s", name, value)));
}

static struct err *run_once(struct restic *r, struct task_program *p)
{
	struct words argv = { 0 }, environment = { 0 };

	add_words(r->a, &argv,
		  WORDS("restic", "--quiet", "--cacert", name_ca_file(r->task), "--tls-client-cert",
			arena_printf(r->a, "/proc/self/fd/%d", r->identity)));
	add_variable(r->a, &environment, "RESTIC_REPOSITORY",
		     arena_printf(r->a, "rest:%s", get_url(r)));
	add_variable(r->a, &environment, "RESTIC_PASSWORD",
		     value_get_cstr(r->a, r->request, "password"));
	add_variable(r->a, &environment, "RESTIC_CACHE_DIR",
		     arena_printf(r->a, "%s/cache", r->task->dir));
	add_variable(r->a, &environment, "TMPDIR", r->task->dir);
	/* Its memory grows with the number of cores that it uses. */
	add_variable(r->a, &environment, "GOMAXPROCS", "2");
	add_words(r->a, &argv, p->argv);
	p->argv = argv.items;
	p->environment = environment.items;
	return task_program_run(r->a, p);
}

/*
 * restic respects even stale locks. `unlock` removes those of dead processes on this node, and those
 * that were not renewed for 30 minutes. A command that finds a lock has not read its input yet.
 */
struct err *restic_run(struct restic *r, struct task_program *p)
{
	const struct task_program given = *p;
	struct err *e = run_once(r, p);

	if (restic_classify(p->status, p->errors) != RESTIC_LOCKED)
		return e;
	err_free(e);
	*p = given;
	TRY(run_once(r, &(struct task_program){ WORDS("unlock"), .deadline_ms = p->deadline_ms }));
	e = run_once(r, p);
	if (restic_classify(p->status, p->errors) != RESTIC_LOCKED)
		return e;
	err_free(e);
	return err_new(ERR_CONFLICT, "the repository is locked; the lock of a node that has failed "
				     "ends after 30 minutes");
}

struct err *restic_read_version(struct restic *r, int *ret)
{
	struct task_program p = { WORDS("version") };

	TRY(restic_run(r, &p));
	*ret = restic_parse_version(p.printed);
	return NULL;
}

/* ---- the repository ---- */

/* Before 0.17, restic does not tell a missing repository from one that it cannot read. */
struct err *restic_find_repository(struct restic *r, bool *ret_exists)
{
	return has_objects(r, "config", ret_exists);
}

static void find_missing(struct restic *r)
{
	VALUE_FOR(id, value_get(r->request, "keep"))
		if (value_get_key(&r->snapshots, value_bytes(id)) == NULL)
			value_append(r->a, &r->missing, *id);
}

struct err *restic_create_repository(struct restic *r)
{
	bool has_data, has_snapshots, has_keys;

	TRY(has_objects(r, "data/", &has_data));
	TRY(has_objects(r, "snapshots/", &has_snapshots));
	/* An interrupted `init` leaves a key, which restic would refuse or mistake for the new one. */
	TRY(has_objects(r, "keys/", &has_keys));
	if (has_data || has_snapshots || has_keys)
		return err_new(ERR_CORRUPT,
			       "%s has lost the object " BACKUP_STORE_VOLUMES "/%s/config",
			       r->place, value_get_cstr(r->a, r->request, "repository"));
	find_missing(r);
	return restic_run(r, &(struct task_program){ WORDS("init") });
}

struct err *restic_list_snapshots(struct restic *r)
{
	struct task_program p = { WORDS("snapshots", "--json", "--no-lock") };

	TRY(restic_run(r, &p));
	TRY(restic_parse_snapshots(r->a, p.printed, &r->snapshots));
	/* restic only warns of snapshots that it cannot load. They must not count as lost. */
	if (p.errors.len == 0)
		find_missing(r);
	return NULL;
}

/* ---- backups ---- */

/* Pods delete files while restic runs, and may create them again. Any other unread file is an error. */
static bool were_deleted(struct arena *a, const char *dir, struct bytes errors, int64_t since_ms)
{
	scoped_fd at = open(dir, O_PATH | O_CLOEXEC);
	struct value paths;
	struct statx st;

	if (!restic_missed_only_deleted(a, errors, &paths))
		return false;
	VALUE_FOR(path, &paths) {
		if (statx(at, value_cstr(a, path), AT_SYMLINK_NOFOLLOW, STATX_BTIME, &st) != 0) {
			if (errno != ENOENT)
				return false;
		} else if ((st.stx_mask & STATX_BTIME) == 0 ||
			   st.stx_btime.tv_sec < since_ms / 1000) {
			return false;
		}
	}
	return true;
}

static const char *const *make_backup_command(struct arena *a, const struct restic_pass *pass,
					      bool is_device)
{
	struct words argv = { 0 };

	add_words(a, &argv, WORDS("backup", "--json", "--host", "tripod"));
	add_words(a, &argv,
		  pass->parent != NULL ? WORDS("--parent", pass->parent) : WORDS("--force"));
	if (pass->tag != NULL)
		add_words(a, &argv, WORDS("--tag", pass->tag));
	if (pass->exclude_file != NULL)
		add_words(a, &argv,
			  WORDS("--exclude-file", pass->exclude_file, "--time", LONG_AGO));
	if (is_device)
		add_words(a, &argv, WORDS("--stdin", "--stdin-filename"));
	add_words(a, &argv, WORDS(TASK_VOLUME));
	return argv.items;
}

struct err *restic_save(struct restic *r, const struct task_volume *v, struct restic_pass pass,
			struct restic_summary *ret)
{
	struct task_program p = { .argv = make_backup_command(r->a, &pass, v->is_device),
				  .input = v->is_device ? v->fd : 0,
				  .dir = v->dir,
				  .deadline_ms = pass.deadline_ms };
	const int64_t begun_ms = system_wall_ms();
	struct err *e, *unsaved;

	if (v->is_device && lseek(v->fd, 0, SEEK_SET) != 0)
		return err_errno(errno, "cannot read the volume");
	e = restic_run(r, &p);
	if (e != NULL && restic_classify(p.status, p.errors) != RESTIC_INCOMPLETE)
		return e;
	unsaved = restic_parse_summary(r->a, p.printed, ret);
	if (e == NULL ||
	    (pass.is_live && !v->is_device && were_deleted(r->a, v->dir, p.errors, begun_ms))) {
		err_free(e);
		return unsaved;
	}
	err_free(unsaved);
	return e;
}

/* Deletes these snapshots, and the data that no other one needs. */
static struct err *forget_snapshots(struct restic *r, const struct value *ids)
{
	struct words argv = { 0 };

	if (value_count(ids) == 0)
		return NULL;
	TRY(restic_reach(r));
	add_words(r->a, &argv, WORDS("forget", "--prune"));
	VALUE_FOR(id, ids)
		add_words(r->a, &argv, WORDS(value_cstr(r->a, id)));
	return restic_run(r, &(struct task_program){ argv.items });
}

static struct err *forget_unlisted(struct restic *r)
{
	struct value ids = value_list();
	struct err *e;

	for (size_t i = 0; i < value_member_count(&r->snapshots); i++) {
		const struct bytes id = member_key(value_member_at(&r->snapshots, i));

		if (!value_list_has(value_get(r->request, "keep"), id))
			value_append(r->a, &ids, value_text(id));
	}
	e = forget_snapshots(r, &ids);
	if (e == NULL || e->code != ERR_CONFLICT)
		return err_wrap(e, "old backups were not deleted");
	err_free(e); /* A task after the end of the lock deletes them. */
	return NULL;
}

struct err *task_prune(struct task *t)
{
	scoped_restic r = { 0 };

	TRY(restic_init(&r, t, t->request));
	TRY(restic_list_snapshots(&r));
	value_set(t->a, &t->answer, "missing", r.missing);
	/* Then the unlisted ones may be all that is left. */
	if (value_count(&r.missing) == value_count(value_get(t->request, "keep")))
		return NULL;
	return forget_unlisted(&r);
}

/* ---- restoring and erasing ---- */

/* Without a lock, so that a copy of a cluster writes nothing to the repositories of the original. */
struct err *task_restore(struct task *t, const struct task_volume *target)
{
	const char *id = value_get_cstr(t->a, t->request, "backup"), *sparse;
	scoped_restic r = { 0 };
	int version;

	TRY(restic_init(&r, t, t->request));
	TRY(restic_list_snapshots(&r));
	if (strcmp(id, "latest") != 0 && value_get(&r.snapshots, id) == NULL)
		return err_new(ERR_NOT_FOUND,
			       "%s no longer has the backup %s: try '--backup latest'", r.place,
			       id);
	if (target->is_device)
		return restic_run(
			&r, &(struct task_program){ WORDS("dump", "--no-lock", id, TASK_VOLUME),
						    .output = target->fd });
	TRY(restic_read_version(&r, &version));
	sparse = version >= RESTIC_VERSION(0, 15) ? "--sparse" : NULL;
	return restic_run(&r, &(struct task_program){
				      WORDS("restore", "--no-lock", id, "--target", ".", sparse) });
}

struct err *task_erase(struct task *t)
{
	scoped_restic r = { 0 };

	return open_store(&r, t, t->request) ?: node_store_erase(r.store);
}
