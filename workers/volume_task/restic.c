/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs restic on the repository of a claim. [fields: unchecked]
 *
 * restic gets its secrets in an environment of its own. That always has credentials, since restic
 * would otherwise look for some in files and at the metadata address of EC2.
 */
#include "workers/volume_task/restic.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/backups/files.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/array.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "base/release.h"
#include "daemon/client/request.h"

#define CA_FILE "ca.pem"
/* The date of a snapshot that lacks files on purpose, so that it is never the latest one. */
#define LONG_AGO "2000-01-01 00:00:00"

void restic_deinit(struct restic *r)
{
	s3_free(r->s3);
	node_store_close(&r->store);
}

struct err *restic_reach(struct restic *r)
{
	struct catalog none = { 0 };
	struct err *e;
	bool has_keys;

	if (r->s3 == NULL)
		return node_store_has(&r->store, "keys/", &has_keys);
	e = s3_list(r->s3, r->folder, &none);
	catalog_deinit(&none);
	return e;
}

struct err *restic_init(struct restic *r, struct task *t, const struct value *request)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, t->a };
	const struct bytes packed = request_decode(t->a, value_get(t->request, "bucket"));
	const char *name = value_get_cstr(t->a, request, "repository");

	*r = (struct restic){
		.task = t,
		.a = t->a,
		.request = request,
		.place = "the bucket",
		.bucket = tripod__backup__bucket__unpack(&allocator, packed.len, packed.data),
		.folder = arena_printf(t->a, "volumes/%s/", name),
		.snapshots = value_object(),
		.missing = value_list(),
		.added = value_list(),
	};
	if (value_get(request, "store") != NULL) {
		TRY(node_store_open(t, request, &r->store));
		r->place = arena_printf(r->a, "node %s", r->store.node);
		return restic_reach(r);
	}
	if (r->bucket == NULL || !backup_repository_name_is_valid(name))
		return err_new(ERR_BAD_REQUEST, "the task names no repository");
	TRY(s3_new(r->bucket, NULL, &r->s3));
	TRY(restic_reach(r));
	return file_write(CA_FILE, BYTES_STR(r->bucket->ca), 0600);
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

static struct err *add_bucket(struct restic *r, struct words *argv, struct words *w)
{
	static const char *const inherited[] = { "http_proxy", "https_proxy", "HTTPS_PROXY",
						 "no_proxy", "NO_PROXY" };
	const Tripod__Backup__Bucket *b;
	struct arena *a = r->a;

	TRY(s3_credentials(r->s3, &b));
	if (b->access_key[0] == '\0' || b->secret_key[0] == '\0')
		return err_new(ERR_UNAUTHORIZED, "there are no credentials for the bucket");
	add_variable(a, w, "AWS_ACCESS_KEY_ID", b->access_key);
	add_variable(a, w, "AWS_SECRET_ACCESS_KEY", b->secret_key);
	add_variable(a, w, "AWS_SESSION_TOKEN", b->session_token);
	add_variable(a, w, "AWS_DEFAULT_REGION", b->region);
	add_variable(a, w, "RESTIC_REPOSITORY",
		     arena_printf(a, "s3:%s/%s/%s%s", b->endpoint, b->name, b->prefix, r->folder));
	add_variable(a, w, "SSL_CERT_FILE", release_ca_file());
	for (size_t i = 0; i < ARRAY_SIZE(inherited); i++)
		add_variable(a, w, inherited[i], getenv(inherited[i]));
	add_words(a, argv,
		  WORDS("--option",
			b->virtual_host ? "s3.bucket-lookup=dns" : "s3.bucket-lookup=path"));
	if (r->bucket->ca[0] != '\0')
		add_words(a, argv, WORDS("--cacert", arena_printf(a, "%s/" CA_FILE, r->task->dir)));
	return NULL;
}

static void add_store(struct restic *r, struct words *argv, struct words *w)
{
	add_variable(r->a, w, "RESTIC_REPOSITORY", arena_printf(r->a, "rest:%s", r->store.url));
	add_words(r->a, argv,
		  WORDS("--cacert", r->store.ca_file, "--tls-client-cert", r->store.identity_file));
}

static struct err *run_once(struct restic *r, struct task_program *p)
{
	struct words argv = { 0 }, environment = { 0 };

	add_words(r->a, &argv, WORDS("restic", "--quiet"));
	if (r->s3 != NULL)
		TRY(add_bucket(r, &argv, &environment));
	else
		add_store(r, &argv, &environment);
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

static struct err *has_objects(struct restic *r, const char *prefix, bool *ret)
{
	if (r->s3 == NULL)
		return node_store_has(&r->store, prefix, ret);
	return s3_has_objects(r->s3, arena_printf(r->a, "%s%s", r->folder, prefix), ret);
}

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
	bool has_data, has_snapshots, has_keys = false;

	TRY(has_objects(r, "data/", &has_data));
	TRY(has_objects(r, "snapshots/", &has_snapshots));
	if (restic_is_append_only(r))
		TRY(has_objects(r, "keys/", &has_keys));
	if (has_data || has_snapshots || has_keys)
		return err_new(ERR_CORRUPT, "%s has lost the object %sconfig", r->place, r->folder);
	/* An interrupted `init` leaves a key, which restic would refuse or mistake for the new one. */
	if (value_empty(value_get(r->request, "keep")) && !restic_is_append_only(r))
		TRY(s3_delete_folder(r->s3, arena_printf(r->a, "%skeys/", r->folder)));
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
	if (unsaved == NULL)
		value_append(r->a, &r->added, value_str(ret->id));
	if (e == NULL ||
	    (pass.is_live && !v->is_device && were_deleted(r->a, v->dir, p.errors, begun_ms))) {
		err_free(e);
		return unsaved;
	}
	err_free(unsaved);
	return e;
}

bool restic_is_append_only(const struct restic *r)
{
	return r->s3 == NULL && !value_is(value_get(r->task->request, "action"), "prune");
}

struct err *restic_forget(struct restic *r, const struct value *ids)
{
	struct words argv = { 0 };

	if (value_count(ids) == 0 || restic_is_append_only(r))
		return NULL;
	TRY(restic_reach(r));
	add_words(r->a, &argv, WORDS("forget", "--prune"));
	VALUE_FOR(id, ids)
		add_words(r->a, &argv, WORDS(value_cstr(r->a, id)));
	return restic_run(r, &(struct task_program){ argv.items });
}

/* Only among those from before this task, which may have been replaced by one on another node. */
struct err *restic_forget_unlisted(struct restic *r)
{
	struct value ids = value_list();
	struct err *e;

	for (size_t i = 0; i < value_member_count(&r->snapshots); i++) {
		const struct bytes id = member_key(value_member_at(&r->snapshots, i));

		if (!value_list_has(value_get(r->request, "keep"), id))
			value_append(r->a, &ids, value_text(id));
	}
	e = restic_forget(r, &ids);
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
	return restic_forget_unlisted(&r);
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

/* A node erases a repository that it stores by itself. */
struct err *task_erase(struct task *t)
{
	const char *name = value_get_cstr(t->a, t->request, "repository");
	scoped_restic r = { 0 };

	if (value_get(t->request, "store") != NULL)
		return stored_files_remove(t->backups,
					   arena_printf(t->a, BACKUP_STORE_VOLUMES "/%s", name));
	return restic_init(&r, t, t->request) ?: s3_delete_folder(r.s3, r.folder);
}
