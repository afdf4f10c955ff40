/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: finds damage in a repository, and keeps it out of later backups. [fields: unchecked]
 *
 * restic uploads nothing that its index lists, so data that the bucket has lost or changed would be
 * missing from all later backups too. A check takes no lock: it would be exclusive, and stop backups for
 * 30 minutes if the node failed. The controller runs no backup beside a check.
 */
#include <errno.h>
#include <fcntl.h>

#include "base/os/system_clock.h"
#include "workers/volume_task/restic.h"

#define CHECK_MS (UINT64_C(2) * 3600 * 1000)

struct err *restic_check(struct restic *r, const char *share, uint64_t deadline_ms,
			 struct restic_damage *ret)
{
	const char *subset =
		share != NULL ? arena_printf(r->a, "--read-data-subset=%s", share) : NULL;
	/* The cache is new for each task, so it hides nothing. */
	struct task_program p = { WORDS("check", "--no-lock", "--with-cache", subset),
				  .deadline_ms = deadline_ms };
	struct err *e = restic_run(r, &p);
	char *lines;

	*ret = (struct restic_damage){ 0 };
	if (restic_classify(p.status, p.errors) != RESTIC_DAMAGED)
		return e;
	err_free(e);
	TRY(restic_reach(r)); /* restic reports a failed download as damage. */
	lines = arena_text(r->a, p.errors);
	ret->message = arena_printf(r->a, "restic check: %.300s", strsep(&lines, "\n"));
	ret->packs = restic_parse_damaged_packs(r->a, p.errors);
	return NULL;
}

/* The pack stays in the folder `damaged`, since most of it may be intact. */
static struct err *set_pack_aside(struct restic *r, const char *id, bool can_salvage)
{
	const char *name = arena_printf(r->a, "%sdata/%.2s/%s", r->folder, id, id);
	scoped_fd copy = open("pack", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (copy < 0)
		return err_errno(errno, "cannot create a file in %s", r->task->dir);
	TRY(s3_get(r->s3, name, task_sink_of_file(&copy)));
	TRY(s3_put(r->s3, arena_printf(r->a, "%sdamaged/%s", r->folder, id), copy));
	if (!can_salvage)
		return s3_delete(r->s3, name);
	return restic_run(r, &(struct task_program){ WORDS("repair", "packs", id) });
}

struct err *restic_repair(struct restic *r, const struct restic_damage *damage)
{
	int version;

	TRY(restic_read_version(r, &version));
	VALUE_FOR(id, &damage->packs)
		TRY(set_pack_aside(r, value_cstr(r->a, id), version >= RESTIC_VERSION(0, 17)));
	if (version < RESTIC_VERSION(0, 16))
		return restic_run(r, &(struct task_program){ WORDS("rebuild-index") });
	return restic_run(r, &(struct task_program){ WORDS("repair", "index") });
}

struct err *restic_check_missing(const struct restic *r)
{
	if (value_count(&r->missing) == 0)
		return NULL;
	return err_new(ERR_NOT_FOUND, "%s has lost %zu of the earlier backups", r->place,
		       value_count(&r->missing));
}

struct err *task_check(struct task *t)
{
	struct restic_damage damage;
	scoped_err struct err *loss = NULL;
	scoped_restic r = { 0 };
	bool exists;

	TRY(restic_init(&r, t, t->request));
	TRY(restic_find_repository(&r, &exists));
	damage = (struct restic_damage){ arena_printf(t->a, "%s does not have the repository",
						      r.place) };
	if (exists)
		TRY(restic_check(&r, value_get_cstr(t->a, t->request, "share"),
				 system_monotonic_ms() + CHECK_MS, &damage));
	if (damage.message == NULL) {
		TRY(restic_list_snapshots(&r));
		loss = restic_check_missing(&r);
	}
	if (loss != NULL)
		damage.message = arena_strdup(t->a, loss->message);
	value_set_nonempty(t->a, &t->answer, "damage", damage.message);
	value_set(t->a, &t->answer, "wrongPacks", value_int((int64_t)value_count(&damage.packs)));
	return NULL;
}
