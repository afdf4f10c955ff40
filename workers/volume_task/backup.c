/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the backup of a claim and its siblings. [fields: unchecked]
 *
 *   check the repositories -> save all claims as of one moment
 *
 * If one claim cannot be saved, the task fails for all. Only a sibling that is empty, or whose
 * repository is unusable, fails alone: that can last, and must not cost the others all their backups.
 */
#include "api/machinery/tripod/volume_tasks.h"
#include "base/os/program.h"
#include "workers/volume_task/source.h"

/* It may stand in for a lost one, whose backups must not be displaced. */
#define EMPTY_MESSAGE "the volume is empty"

struct backup {
	struct task *task;
	struct task_source sources[VOLUME_GROUP_MAX];
	size_t count;
	struct value answers[VOLUME_GROUP_MAX]; /* For the siblings. */
};

static void close_source(struct task_source *s)
{
	source_remove_clone(s);
	task_volume_close(&s->volume);
	restic_deinit(&s->restic);
}

static void drop_sibling(struct backup *b, struct task_source *s, const char *why)
{
	ASSERT(s != b->sources);
	value_set_str(s->a, s->answer, "state", "failed");
	value_set_str(s->a, s->answer, "message", arena_strdup(s->a, why));
	close_source(s);
	*s = b->sources[--b->count];
}

static struct err *open_source(struct backup *b, const char *path, const struct value *request,
			       struct value *answer)
{
	struct task_source *s = &b->sources[b->count++];
	struct task *t = b->task;
	bool is_empty;

	*s = (struct task_source){ t->a, request, answer };
	TRY(task_volume_open(t->a, path, arena_printf(t->a, "%s/%zu", t->dir, b->count), false,
			     &s->volume));
	TRY(task_volume_check_empty(&s->volume, &is_empty));
	if (is_empty) {
		value_set(t->a, answer, "skipped", value_bool(true));
		value_set(t->a, answer, "empty", value_bool(true));
		if (request == t->request)
			return err_new(ERR_CONFLICT, EMPTY_MESSAGE);
		drop_sibling(b, s, EMPTY_MESSAGE);
		return NULL;
	}
	s->tag = source_make_tag(s);
	source_prepare_clone(s, path);
	return NULL;
}

static struct err *open_sources(struct backup *b, const struct value *paths)
{
	struct task *t = b->task;
	const struct value *siblings = value_get(t->request, "siblings");

	if (value_count(siblings) >= VOLUME_GROUP_MAX)
		return err_new(ERR_BAD_REQUEST, "the task has too many claims");
	TRY(open_source(b, value_cstr(t->a, value_at(paths, 0)), t->request, &t->answer));
	for (size_t i = 0; i < value_count(siblings); i++) {
		b->answers[i] = value_object();
		TRY(open_source(b, value_cstr(t->a, value_at(paths, i + 1)), value_at(siblings, i),
				&b->answers[i]));
	}
	return task_release_other_volumes(t);
}

/* No repair is possible without deletions, so the controller begins a new repository. Takes `e`. */
static struct err *report_damage(struct task_source *s, struct err *e)
{
	if (e != NULL && e->code == ERR_CORRUPT)
		value_set_str(s->a, s->answer, "damage", arena_strdup(s->a, e->message));
	return e;
}

static struct err *open_repository(struct task *t, struct task_source *s, bool *ret_exists)
{
	struct err *e = restic_init(&s->restic, t, s->request)
				?: restic_find_repository(&s->restic, ret_exists);

	if (e != NULL && e->code == ERR_UNAVAILABLE)
		value_set(t->a, s->answer, "unreachable", value_bool(true));
	return e;
}

static struct err *prepare_repository(struct task *t, struct task_source *s)
{
	const bool is_suspect = value_true(value_get(s->request, "suspect"));
	struct restic *r = &s->restic;
	const char *damage;
	bool exists = false;

	TRY(open_repository(t, s, &exists));
	if (!exists)
		return report_damage(s, restic_create_repository(r));
	TRY(restic_list_snapshots(r));
	TRY(restic_check(r, is_suspect ? "1/1" : NULL, 0, &damage));
	if (damage == NULL)
		return NULL;
	return report_damage(s, err_new(ERR_CORRUPT, "earlier backups may be damaged: %s", damage));
}

static struct err *prepare_repositories(struct backup *b)
{
	TRY(prepare_repository(b->task, b->sources));
	for (struct task_source *s = b->sources + b->count - 1; s > b->sources; s--) {
		struct err *e = prepare_repository(b->task, s);
		const char *claim = value_get_cstr(s->a, s->request, "source");

		if (e == NULL)
			continue;
		drop_sibling(b, s, e->message);
		source_warn(b->sources, err_wrap(e, "the claim %s was not saved with it", claim));
	}
	return NULL;
}

static void finish_source(struct task_source *s)
{
	source_warn(s, restic_check_missing(&s->restic));
	value_set_str(s->a, s->answer, "state", "done");
	value_set_str(s->a, s->answer, "id", s->saved.id);
	value_set(s->a, s->answer, "bytes", value_int(s->saved.bytes));
	value_set(s->a, s->answer, "consistent", value_bool(s->method != SOURCE_LIVE));
	value_set(s->a, s->answer, "missing", s->restic.missing);
	value_set_str(s->a, s->answer, "damage", "");
}

static struct err *run_backup(struct backup *b, const struct value *paths)
{
	struct task *t = b->task;
	scoped_free char *restic = program_find("restic");
	struct value answers = value_list();

	if (restic == NULL) {
		value_set(t->a, &t->answer, "skipped", value_bool(true));
		return err_new(ERR_NOT_FOUND, "restic is not installed");
	}
	TRY(open_sources(b, paths));
	TRY(prepare_repositories(b));
	TRY(sources_save(t, b->sources, b->count));
	for (size_t i = 0; i < b->count; i++)
		finish_source(&b->sources[i]);
	for (size_t i = 0; i < value_count(value_get(t->request, "siblings")); i++)
		value_append(t->a, &answers, b->answers[i]);
	value_set(t->a, &t->answer, "siblings", answers);
	return NULL;
}

struct err *task_back_up(struct task *t, const struct value *paths)
{
	struct backup b = { t };
	struct err *e = run_backup(&b, paths);

	for (struct task_source *s = b.sources; s < b.sources + b.count; s++)
		close_source(s);
	return e;
}
