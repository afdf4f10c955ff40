/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a round appends the same changes to up to three series, so that none waits for a full backup:
 *
 *   next --its full backup is written--> current --the next one is--> previous --it is copied--> closed
 *
 * If there is a previous series already, it is the one that the target has, and the current one closes instead.
 * A series also closes when its changes were compacted; the names of the files then show the gap.
 */
#define LOG_COMPONENT "backup"
#include "master/backup/recorder.h"

#include <stdio.h>

#include "base/os/file.h"
#include "base/log.h"
#include "base/os/system_clock.h"

#define RETRY_FACTOR 10 /* A full backup that keeps failing takes a tenth of the time. */
#define RETRY_MS_MIN 1000
/* A line for the previous series and one for the current: what series_resume needs, or nothing. */
#define NOTE_FILE BACKUP_DIRECTORY "/.open"
#define NOTE_MS   120000 /* Well below the default age at which revisions are compacted. */
/* If only the time is new. After a crash, the moments since the note cannot be told apart. */
#define NOTE_UNCHANGED_MS 1800000

const struct series *recorder_oldest(const struct recorder *r)
{
	return r->previous.state == SERIES_OPEN ? &r->previous : &r->current;
}

static struct series make_series(const struct recorder *r, const struct recorder_round *round)
{
	return (struct series){ .files = r->files,
				.deadline_ms = r->deadline_ms,
				.key = round->settings->key };
}

/* From the end of each series, so that an interruption leaves a shorter one. */
static struct err *delete_expired(const struct recorder *r, const struct backup_settings *settings)
{
	scoped_free char *dir = mem_printf("%s/" BACKUP_DIRECTORY, r->files.config->dir);
	const struct backup_place place = { .dir = dir };
	struct catalog c = { 0 };
	struct err *e = backup_place_list(&place, "", &c);

	/* The last quarter is for the changes of the new series. */
	catalog_expire(
		&c, &(struct backup_retention){ settings->keep, settings->interval_ms,
						backup_output_budget(r->files.config->dir) / 4 * 3,
						&r->current.head });
	for (size_t i = 0; i < c.count; i++) {
		if (backup_is_same_series(c.series[i].files, &recorder_oldest(r)->head))
			continue;
		for (size_t k = c.series[i].count; e == NULL && c.series[i].expired && k-- > 0;)
			e = backup_place_delete(&place, &c.series[i].files[k]);
	}
	catalog_deinit(&c);
	return e;
}

/* From before the start, so that a master that cannot write still reports the age of what it has. */
static void recall_last_series(struct recorder *r)
{
	scoped_free char *dir = mem_printf("%s/" BACKUP_DIRECTORY, r->files.config->dir);
	struct catalog c = { 0 };

	err_free(backup_place_list(&(struct backup_place){ .dir = dir }, "", &c));
	for (size_t i = 0; i < c.count; i++) {
		if (c.series[i].unbroken > 0)
			r->current.head = c.series[i].files[c.series[i].unbroken - 1];
	}
	r->current.saved.time_ms = r->current.head.until_ms;
	catalog_deinit(&c);
}

/* ---- restarts ---- */

static void add_note(struct buf *text, const struct series *s)
{
	struct backup_file f = s->head;

	f.until_ms = s->saved.time_ms;
	f.revision = s->saved.revision;
	buf_printf(text, "%s\n", s->state == SERIES_OPEN ? backup_file_name(&f).text : "");
}

static struct err *write_note(struct recorder *r)
{
	scoped_free char *path = mem_printf("%s/" NOTE_FILE, r->files.config->dir);
	int64_t pause_ms =
		r->current.saved.revision == r->noted_revision ? NOTE_UNCHANGED_MS : NOTE_MS;
	scoped_buf text = { 0 };

	if (r->current.state != SERIES_OPEN ||
	    (r->noted_ms != 0 && r->current.saved.time_ms < r->noted_ms + pause_ms))
		return NULL;
	add_note(&text, &r->previous);
	add_note(&text, &r->current);
	TRY(file_replace_durably(path, buf_bytes(&text), 0600));
	r->noted_ms = r->current.saved.time_ms;
	r->noted_revision = r->current.saved.revision;
	return NULL;
}

/* Only for a sole master: by its name such a series would claim times that another master knows better. */
static void resume_noted(struct recorder *r, const struct recorder_round *round)
{
	scoped_free char *path = mem_printf("%s/" NOTE_FILE, r->files.config->dir);
	struct series *const lines[] = { &r->previous, &r->current };
	scoped_buf text = { 0 };
	char *rest;

	err_free(file_read(path, ARRAY_SIZE(lines) * sizeof(struct backup_text), &text));
	buf_add_byte(&text, '\0');
	rest = (char *)text.data;
	for (size_t i = 0; i < ARRAY_SIZE(lines) && rest != NULL; i++) {
		struct backup_file f;

		if (!backup_file_parse(strsep(&rest, "\n"), &f) || f.member != round->member ||
		    f.lineage != round->lineage || backup_is_same_series(&f, &r->previous.head))
			continue;
		*lines[i] = make_series(r, round);
		series_resume(lines[i], &f);
	}
}

/* ---- full backups ---- */

/* Takes `e`. Every round reports it until a full backup succeeds or the settings change. */
static void close_next(struct recorder *r, struct err *e)
{
	uint64_t now_ms = system_monotonic_ms();

	r->next.state = SERIES_CLOSED;
	r->retry_ms = now_ms + RETRY_MS_MIN + (RETRY_FACTOR - 1) * (now_ms - r->full_begun_ms);
	snprintf(r->failure, sizeof(r->failure), "%s", e != NULL ? e->message : "");
	err_free(e);
	series_clear_stage(r->files.config->dir);
}

/* As of the last sample, up to which the current series was just written. */
static void begin_next(struct recorder *r, struct series_source *from,
		       const struct recorder_round *round)
{
	struct backup_sample at = from->samples[from->count - 1];
	struct err *e;

	if (at.revision < from->position.compact_revision)
		at = (struct backup_sample){ system_wall_ms(), from->position.revision };
	at.time_ms += at.time_ms == r->current.head.start_ms; /* It names the series. */
	r->next = make_series(r, round);
	r->next.state = SERIES_STAGED;
	r->next.head = (struct backup_file){ .member = round->member,
					     .start_ms = at.time_ms,
					     .lineage = round->lineage,
					     .until_ms = at.time_ms,
					     .revision = at.revision };
	r->next.saved = at;
	r->next.settings_revision = round->settings_revision;
	r->next.request = round->request;
	r->next.full_revision = at.revision;
	r->full_begun_ms = system_monotonic_ms();
	series_clear_stage(r->files.config->dir);
	e = series_full_new(&r->next, from, &r->full);
	if (e != NULL)
		close_next(r, e);
}

static void end_next(struct recorder *r)
{
	struct err *e = series_full_end(r->full);

	r->full = NULL;
	if (e == NULL && r->next.state == SERIES_STAGED)
		e = series_publish(&r->next);
	else if (e == NULL)
		e = err_new(ERR_UNAVAILABLE,
			    "a series has ended before its full backup was written");
	if (e == NULL) {
		if (r->previous.state == SERIES_CLOSED)
			r->previous = r->current;
		r->current = r->next;
	}
	close_next(r, e);
}

static bool is_previous_needed(const struct recorder *r, const struct recorder_round *round)
{
	return round->has_target && !backup_is_same_series(&round->copied, &r->current.head) &&
	       r->previous.change_bytes <= backup_output_budget(r->files.config->dir) / 2;
}

static struct err *rotate_series(struct recorder *r, const struct recorder_round *round)
{
	bool changed = round->full_written;

	if (round->full_written)
		end_next(r);
	if (r->next.settings_revision != round->settings_revision ||
	    r->next.request != round->request)
		r->failure[0] = '\0';
	if (r->previous.state == SERIES_OPEN && !is_previous_needed(r, round)) {
		r->previous.state = SERIES_CLOSED;
		changed = true;
	}
	if (!changed || r->current.state != SERIES_OPEN)
		return NULL;
	r->noted_ms = 0;
	return delete_expired(r, round->settings);
}

static bool is_full_due(const struct recorder *r, const struct recorder_round *round,
			struct backup_sample now)
{
	const struct series *s = &r->current;
	int64_t interval_ms = round->settings->interval_ms;
	/* Masters take turns. */
	int64_t offset_ms = (int64_t)(round->member % 1000) * interval_ms / 50000;

	if (round->last || r->full != NULL ||
	    (r->failure[0] != '\0' && system_monotonic_ms() < r->retry_ms))
		return false;
	/* It must contain its own settings, and all that was written before a request. */
	if (now.revision < max(round->settings_revision, round->request_revision))
		return false;
	return s->state == SERIES_CLOSED || s->settings_revision != round->settings_revision ||
	       s->request != round->request || s->head.lineage != round->lineage ||
	       (now.time_ms >= s->head.start_ms + interval_ms + offset_ms && !round->copying) ||
	       s->change_bytes > backup_output_budget(r->files.config->dir) / 4;
}

/* ---- changes ---- */

/* Renewals of an idle period are compacted before the database gets them, and no backup needs them. */
static void skip_renewals(struct series *s, struct idle_span rest, int64_t compact_revision)
{
	if (s->saved.revision >= rest.from)
		s->saved.revision = max(s->saved.revision, min(rest.to, compact_revision));
}

static void end_series(struct series *s, const char *reason)
{
	log_warn("a series of backups cannot go on",
		 LOG_STR("series", backup_series_name(&s->head).text), LOG_STR("reason", reason));
	s->state = SERIES_CLOSED;
}

/* A new full backup follows. The files stay, since they may still restore earlier moments. */
static void close_if_damaged(struct recorder *r, int64_t now_ms)
{
	scoped_err struct err *e = backup_scrub_run(&r->scrub, &r->current, now_ms);

	if (e != NULL)
		end_series(&r->current, e->message);
}

static void close_if_broken(struct series *s, const struct series_source *from,
			    const struct store_idle_periods *idle_periods)
{
	const char *reason;

	if (s->state == SERIES_CLOSED)
		return;
	skip_renewals(s, idle_periods->earlier, from->position.compact_revision);
	skip_renewals(s, idle_periods->latest, from->position.compact_revision);
	reason = series_find_break(s, from);
	if (reason != NULL)
		end_series(s, reason);
}

static struct err *extend_series(struct series *s, struct series_source from,
				 const struct recorder_round *round, enum series_append what)
{
	if (s->state == SERIES_CLOSED)
		return NULL;
	if (bytes_eq(recovery_key_bytes(&s->key), recovery_key_bytes(&round->settings->key)))
		return series_append(s, &from, what);
	/* A replaced key may have leaked, so its series ends before the settings with the new one. */
	while (from.count > 0 && from.samples[from.count - 1].revision >= round->settings_revision)
		from.count--;
	TRY(series_append(s, &from, APPEND_WITHOUT_KEYS));
	s->state = SERIES_CLOSED;
	return NULL;
}

static struct err *record_samples(struct recorder *r, struct series_source *from,
				  struct recorder_round *round)
{
	struct err *e;
	bool due;

	if (r->current.head.start_ms == 0 && round->sole)
		resume_noted(r, round);
	if (r->current.head.start_ms == 0)
		recall_last_series(r);
	close_if_broken(&r->previous, from, &round->idle_periods);
	close_if_broken(&r->current, from, &round->idle_periods);
	close_if_broken(&r->next, from, &round->idle_periods);
	if (r->current.state == SERIES_OPEN && !round->last)
		close_if_damaged(r, from->samples[from->count - 1].time_ms);
	due = is_full_due(r, round, from->samples[from->count - 1]);
	TRY(extend_series(&r->current, *from, round,
			  due || round->last ? APPEND_ALWAYS : APPEND_CHANGES));
	round->used = from->count; /* If another series fails, it loses only their times. */
	e = extend_series(&r->previous, *from, round, APPEND_CHANGES);
	e = err_keep_first(e, extend_series(&r->next, *from, round, APPEND_CHANGES));
	if (due)
		begin_next(r, from, round);
	return e;
}

static struct err *record_changes(struct recorder *r, struct recorder_round *round)
{
	struct series_source from = { .samples = round->samples };
	struct err *e;

	TRY(database_rows_open(r->files.config->dir, r->vault, &from.position, &from.rows));
	database_rows_extend(from.rows, round->backlog, &from.position);
	round->backlog = NULL;
	while (from.count < round->count &&
	       from.samples[from.count].revision <= from.position.revision)
		from.count++;
	e = from.count > 0 ? record_samples(r, &from, round) : NULL;
	database_rows_free(from.rows);
	return e;
}

struct err *recorder_run(struct recorder *r, struct recorder_round *round)
{
	struct err *e = rotate_series(r, round);

	round->used = 0;
	round->full_written = false;
	e = err_keep_first(e, record_changes(r, round));
	database_backlog_free(round->backlog);
	round->backlog = NULL;
	if (round->settings->off)
		r->previous.state = r->current.state = r->next.state = SERIES_CLOSED;
	if (round->sole)
		e = err_keep_first(e, write_note(r));
	if (e == NULL && r->failure[0] != '\0' && !round->last)
		return err_new(ERR_UNAVAILABLE, "%s", r->failure);
	return e;
}

void recorder_deinit(struct recorder *r)
{
	if (r->full != NULL)
		end_next(r);
}
