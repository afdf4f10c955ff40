/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs restic on the repository of a claim. [fields: unchecked]
 *
 * restic gets its secrets in an environment of its own. That always has credentials, since restic
 * would otherwise look for some in files and at the metadata address of EC2.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "base/release.h"
#include "daemon/client/request.h"
#include "workers/volume_task/restic_text.h"
#include "workers/volume_task/task.h"
#include "master/backup/s3.h"

#define STATUS_INCOMPLETE 3
#define CA_FILE           "ca.pem"
#define WORDS(...)        ((const char *[]){ __VA_ARGS__, NULL })

struct repository {
	struct task *task;
	struct arena *a;
	Tripod__Backup__Bucket *bucket;
	const char *folder; /* Below the prefix of the bucket, with a slash at its end. */
	struct s3 *s3;
};

static void close_repository(struct repository *r)
{
	s3_free(r->s3);
}
#define scoped_repository __attribute__((cleanup(close_repository))) struct repository

static struct err *open_repository(struct task *t, struct repository *r)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, t->a };
	const struct bytes packed = request_decode(t->a, value_get(t->request, "bucket"));
	const char *name = value_get_cstr(t->a, t->request, "repository");
	struct catalog none = { 0 };
	struct err *e;

	*r = (struct repository){
		t, t->a, tripod__backup__bucket__unpack(&allocator, packed.len, packed.data),
		arena_printf(t->a, "volumes/%s/", name)
	};
	if (r->bucket == NULL || name[0] == '\0' || name[strspn(name, "0123456789abcdef")] != '\0')
		return err_new(ERR_BAD_REQUEST, "the task names no repository");
	TRY(s3_new(r->bucket, NULL, &r->s3));
	/* restic would try for many minutes to reach a bucket that is away. */
	e = s3_list(r->s3, r->folder, &none);
	catalog_deinit(&none);
	return e ?: file_write(CA_FILE, BYTES_STR(r->bucket->ca), 0600);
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

static struct err *make_environment(struct repository *r, struct words *w)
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
	add_variable(a, w, "RESTIC_PASSWORD", value_get_cstr(a, r->task->request, "password"));
	add_variable(a, w, "SSL_CERT_FILE", release_ca_file());
	/* Its memory grows with the number of cores that it uses. */
	add_words(a, w, WORDS("RESTIC_CACHE_DIR=cache", "TMPDIR=.", "GOMAXPROCS=2"));
	for (size_t i = 0; i < ARRAY_SIZE(inherited); i++)
		add_variable(a, w, inherited[i], getenv(inherited[i]));
	return NULL;
}

static struct err *run_restic(struct repository *r, struct task_program *p)
{
	struct words argv = { 0 }, environment = { 0 };

	TRY(make_environment(r, &environment));
	add_words(
		r->a, &argv,
		WORDS("restic", "--quiet", "--option",
		      r->bucket->virtual_host ? "s3.bucket-lookup=dns" : "s3.bucket-lookup=path"));
	if (r->bucket->ca[0] != '\0')
		add_words(r->a, &argv, WORDS("--cacert", CA_FILE));
	add_words(r->a, &argv, p->argv);
	p->argv = argv.items;
	p->environment = environment.items;
	return task_program_run(r->a, p);
}

static struct err *list_snapshots(struct repository *r, struct value *ret)
{
	struct task_program p = { WORDS("snapshots", "--json", "--no-lock") };

	return run_restic(r, &p) ?: restic_parse_snapshots(r->a, p.printed, ret);
}

/* ---- backups ---- */

/* `init` refuses a repository that exists. `unlock` removes only the locks of dead processes. */
static struct err *prepare_repository(struct repository *r, struct value *ret_snapshots)
{
	scoped_err struct err *e = list_snapshots(r, ret_snapshots);

	if (e == NULL)
		return run_restic(r, &(struct task_program){ WORDS("unlock") });
	if (e->code == ERR_NOT_FOUND)
		return err_new(e->code, "%s", e->message);
	*ret_snapshots = value_list();
	return err_wrap(run_restic(r, &(struct task_program){ WORDS("init") }),
			"%s; nor can the repository be created", e->message);
}

/* Pods delete files while restic runs, and may create them again. Any other unread file is an error. */
static bool were_deleted(struct arena *a, struct bytes errors, int64_t since_ms)
{
	struct value paths;
	struct statx st;

	if (!restic_missed_only_deleted(a, errors, &paths))
		return false;
	VALUE_FOR(path, &paths) {
		if (statx(AT_FDCWD, value_cstr(a, path), AT_SYMLINK_NOFOLLOW, STATX_BTIME, &st) !=
		    0) {
			if (errno != ENOENT)
				return false;
		} else if ((st.stx_mask & STATX_BTIME) == 0 ||
			   st.stx_btime.tv_sec < since_ms / 1000) {
			return false;
		}
	}
	return true;
}

/* Files that have not changed since the snapshot in the request's field `parent` are not read. */
static struct err *take_snapshot(struct repository *r, const struct value *snapshots,
				 const char *parent)
{
	struct task *t = r->task;
	const char *id = value_get_cstr(r->a, t->request, parent);
	struct task_program p = { .input = t->is_device ? t->volume : 0 };
	const int64_t time_ms = system_wall_ms();
	struct restic_summary summary;
	struct words argv = { 0 };
	struct err *e;

	/* The next write to a mapped page now changes the times of its file. */
	TRY(task_sync_volume(t));
	if (t->is_device && lseek(t->volume, 0, SEEK_SET) != 0)
		return err_errno(errno, "cannot read the volume");
	add_words(r->a, &argv, WORDS("backup", "--json", "--host", "tripod"));
	add_words(r->a, &argv,
		  value_list_has(snapshots, BYTES_STR(id)) ? WORDS("--parent", id)
							   : WORDS("--force"));
	add_words(r->a, &argv,
		  t->is_device ? WORDS("--stdin", "--stdin-filename", TASK_VOLUME)
			       : WORDS(TASK_VOLUME));
	p.argv = argv.items;
	e = run_restic(r, &p);
	if (e != NULL && (p.status != STATUS_INCOMPLETE || t->is_device ||
			  !were_deleted(r->a, p.errors, time_ms)))
		return e;
	err_free(e);
	TRY(restic_parse_summary(r->a, p.printed, &summary));
	value_set_str(r->a, &t->answer, "id", summary.id);
	value_set(r->a, &t->answer, "bytes", value_int(summary.bytes));
	value_set(r->a, &t->answer, "timeMs", value_int(time_ms));
	return NULL;
}

/*
 * The parent must be consistent too: a file that was written through a mapping while it was read
 * can have the same times afterwards.
 */
static struct err *take_consistent_snapshot(struct repository *r, const struct value *snapshots,
					    int freeze_ms)
{
	struct task_freeze freeze;
	struct err *e;

	if (freeze_ms > 0)
		TRY(task_sync_volume(r->task) ?: task_freeze_begin(r->task, freeze_ms, &freeze));
	e = take_snapshot(r, snapshots, "consistentParent");
	if (freeze_ms > 0 && !task_freeze_end(&freeze) && e == NULL)
		e = err_new(ERR_TIMEOUT, "it took longer than the pods may be frozen");
	value_set(r->a, &r->task->answer, "consistent", value_bool(e == NULL));
	return e;
}

/* Only among those from before this task, which may have been replaced by one on another node. */
static struct err *forget_snapshots(struct repository *r, const struct value *snapshots)
{
	struct words argv = { 0 };

	VALUE_FOR(id, snapshots) {
		if (value_list_has(value_get(r->task->request, "keep"), value_bytes(id)))
			continue;
		if (argv.count == 0)
			add_words(r->a, &argv, WORDS("forget", "--prune"));
		add_words(r->a, &argv, WORDS(value_cstr(r->a, id)));
	}
	return argv.count > 0 ? run_restic(r, &(struct task_program){ argv.items }) : NULL;
}

static void note_warning(struct task *t, struct err *e)
{
	const char *before = value_get_cstr(t->a, &t->answer, "message");

	if (e != NULL)
		value_set_str(t->a, &t->answer, "message",
			      arena_printf(t->a, "%s%s%s", before, before[0] != '\0' ? "; " : "",
					   e->message));
	err_free(e);
}

/*
 * restic uploads nothing that its index lists, so an object that has left the bucket would be missing
 * from all later backups too. Returns the snapshots that can serve as parents.
 */
static struct err *check_repository(struct repository *r, const struct value *snapshots,
				    struct value *ret_parents)
{
	struct err *e = run_restic(
		r, &(struct task_program){ WORDS("check", "--no-lock", "--with-cache") });

	*ret_parents = e == NULL ? *snapshots : value_list();
	if (e == NULL)
		return NULL;
	note_warning(r->task, err_wrap(e, "earlier backups may be damaged"));
	return err_wrap(run_restic(r, &(struct task_program){ WORDS("rebuild-index") }),
			"the repository fails its check, and cannot be repaired");
}

static void note_missing(struct task *t, const struct value *snapshots)
{
	struct value missing = value_list();

	VALUE_FOR(id, value_get(t->request, "keep"))
		if (!value_list_has(snapshots, value_bytes(id)))
			value_append(t->a, &missing, *id);
	value_set(t->a, &t->answer, "missing", missing);
	if (value_count(&missing) > 0)
		note_warning(t, err_new(ERR_NOT_FOUND,
					"the bucket has lost %zu of the earlier backups",
					value_count(&missing)));
}

struct err *task_back_up(struct task *t)
{
	const int freeze_ms = (int)value_integer(value_get(t->request, "freezeMs"));
	struct value snapshots, parents;
	scoped_repository r = { 0 };
	bool is_empty;

	/* It may stand in for a lost one, whose backups must not be displaced. */
	TRY(task_check_empty(t, &is_empty));
	if (is_empty)
		return err_new(ERR_CONFLICT, "the volume is empty");
	TRY(open_repository(t, &r));
	TRY(prepare_repository(&r, &snapshots));
	note_missing(t, &snapshots);
	TRY(check_repository(&r, &snapshots, &parents));
	if (value_count(t->users) == 0) {
		TRY(take_consistent_snapshot(&r, &parents, 0));
	} else {
		/* Before a freeze, this uploads most of the data while the pods still run. */
		TRY(take_snapshot(&r, &parents, "parent"));
		if (freeze_ms > 0)
			note_warning(t, err_wrap(take_consistent_snapshot(&r, &parents, freeze_ms),
						 "the backup is not consistent"));
	}
	note_warning(t, err_wrap(forget_snapshots(&r, &snapshots), "old backups were not deleted"));
	return NULL;
}

/* ---- restoring and erasing ---- */

/* Without a lock, so that a copy of a cluster writes nothing to the repositories of the original. */
struct err *task_restore(struct task *t)
{
	const char *id = value_get_cstr(t->a, t->request, "backup");
	struct task_program help = { WORDS("help", "restore") };
	scoped_repository r = { 0 };
	struct value snapshots;
	const char *sparse;

	TRY(open_repository(t, &r));
	TRY(list_snapshots(&r, &snapshots));
	if (strcmp(id, "latest") != 0 && !value_list_has(&snapshots, BYTES_STR(id)))
		return err_new(ERR_NOT_FOUND,
			       "the bucket no longer has the backup %s: try '--backup latest'", id);
	if (t->is_device)
		return run_restic(
			&r, &(struct task_program){ WORDS("dump", "--no-lock", id, TASK_VOLUME),
						    .output = t->volume });
	TRY(run_restic(&r, &help)); /* The option came with 0.15. */
	sparse = strstr(arena_text(t->a, help.printed), "--sparse") != NULL ? "--sparse" : NULL;
	return run_restic(&r, &(struct task_program){
				      WORDS("restore", "--no-lock", id, "--target", ".", sparse) });
}

struct err *task_erase(struct task *t)
{
	scoped_repository r = { 0 };

	return open_repository(t, &r) ?: s3_delete_folder(r.s3, r.folder);
}
