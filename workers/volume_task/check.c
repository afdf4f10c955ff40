/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: finds damage in a repository. [fields: unchecked]
 *
 * restic uploads nothing that its index lists, so data that the store has lost or changed would be
 * missing from all later backups too. A check takes no lock: it would be exclusive, and stop backups for
 * 30 minutes if the node failed. The controller runs no backup beside a check.
 */
#include "base/os/system_clock.h"
#include "workers/volume_task/restic.h"

#define CHECK_MS (UINT64_C(2) * 3600 * 1000)

struct err *restic_check(struct restic *r, const char *share, uint64_t deadline_ms,
			 const char **ret_damage)
{
	const char *subset =
		share != NULL ? arena_printf(r->a, "--read-data-subset=%s", share) : NULL;
	/* The cache is new for each task, so it hides nothing. */
	struct task_program p = { WORDS("check", "--no-lock", "--with-cache", subset),
				  .deadline_ms = deadline_ms };
	struct err *e = restic_run(r, &p);
	char *lines;

	*ret_damage = NULL;
	if (restic_classify(p.status, p.errors) != RESTIC_DAMAGED)
		return e;
	err_free(e);
	TRY(restic_reach(r)); /* restic reports a failed download as damage. */
	lines = arena_text(r->a, p.errors);
	*ret_damage = arena_printf(r->a, "restic check: %.300s", strsep(&lines, "\n"));
	return NULL;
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
	const char *damage;
	scoped_err struct err *loss = NULL;
	scoped_restic r = { 0 };
	bool exists;

	TRY(restic_init(&r, t, t->request));
	TRY(restic_find_repository(&r, &exists));
	damage = arena_printf(t->a, "%s does not have the repository", r.place);
	if (exists)
		TRY(restic_check(&r, value_get_cstr(t->a, t->request, "share"),
				 system_monotonic_ms() + CHECK_MS, &damage));
	if (damage == NULL) {
		TRY(restic_list_snapshots(&r));
		loss = restic_check_missing(&r);
	}
	if (loss != NULL)
		damage = arena_strdup(t->a, loss->message);
	value_set_nonempty(t->a, &t->answer, "damage", damage);
	return NULL;
}
