/* SPDX-License-Identifier: Apache-2.0 */
/* The order of a backup whose snapshot fails. This file stands in for the kernel and for restic. */
#include "tests/lib/test.h"
#include "workers/volume_task/source.h"

static struct buf calls;
static enum err_code snapshot_result;

static struct err *note_call(const char *name)
{
	buf_printf(&calls, "%s%s", calls.len > 0 ? " " : "", name);
	return NULL;
}

bool block_snapshot_is_possible(const char *path)
{
	return true;
}

struct err *block_snapshot_prepare(struct arena *a, const char *path,
				   const struct space_place places[2], struct block_snapshot *ret)
{
	ret->fd = -1;
	return NULL;
}

struct err *block_snapshots_take(const struct block_snapshot *snapshots, size_t count)
{
	return note_call("snapshot");
}

struct err *block_snapshot_mount(const struct block_snapshot *s, const char *dir)
{
	return NULL;
}

struct err *block_snapshot_check(const struct block_snapshot *s)
{
	return snapshot_result != ERR_OK ? err_new(snapshot_result, "lost") : NULL;
}

struct err *restic_save(struct restic *r, const struct task_volume *v, struct restic_pass pass,
			struct restic_summary *ret)
{
	ret->id = pass.is_live ? "live" : "read";
	return note_call(ret->id);
}

struct err *source_save_changes(struct task_source *s, uint64_t deadline_ms,
				struct restic_summary *ret)
{
	ret->id = "changes";
	return note_call(ret->id);
}

const char *source_find_parent(const struct task_source *s, bool for_consistent)
{
	return NULL;
}

struct err *source_take_clone(const struct task_source *s, uint64_t deadline_ms)
{
	return note_call("clone");
}

struct task_volume source_clone_volume(const struct task_source *s)
{
	return s->volume;
}

void source_remove_clone(struct task_source *s)
{
}

struct err *task_freeze_begin(const struct task *t, int limit_ms, struct task_freeze *ret)
{
	*ret = (struct task_freeze){ 0 };
	return note_call("freeze");
}

bool task_freeze_end(const struct task_freeze *f)
{
	return true;
}

const char *task_volume_path(struct arena *a, const struct task_volume *v)
{
	return v->dir;
}

struct err *task_volume_sync(const struct task_volume *v)
{
	return NULL;
}

void task_volume_close(struct task_volume *v)
{
}

TEST(backup_moment, a_snapshot_that_overflows_gives_way_to_the_freeze)
{
	static const struct {
		enum err_code snapshot;
		int freeze_ms;
		const char *calls, *saved, *message;
	} cases[] = {
		{ ERR_OK, 9000, "freeze snapshot read", "read", "" },
		{ ERR_NO_SPACE, 9000, "freeze snapshot read live freeze changes", "changes", "" },
		{ ERR_NO_SPACE, 0, "freeze snapshot read live", "live",
		  "the backup is not consistent: lost" },
		{ ERR_UNAVAILABLE, 9000, "freeze snapshot read", "none", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct value request = value_object(), users = value_list();
		struct task t = { &a, &request, &users, .answer = value_object() };
		struct task_source s = { &a, &request, &t.answer, { test_dir() } };
		scoped_err struct err *e = NULL;

		value_set(&a, &request, "freezeMs", value_int(cases[i].freeze_ms));
		value_append(&a, &users, value_object());
		snapshot_result = cases[i].snapshot;
		calls.len = 0;
		e = sources_save(&t, &s, 1);
		CHECK_STR(arena_text(&a, buf_bytes(&calls)), cases[i].calls);
		CHECK_STR(e == NULL ? s.saved.id : "none", cases[i].saved);
		CHECK_STR(value_get_cstr(&a, &t.answer, "message"), cases[i].message);
	}
	buf_deinit(&calls);
}
