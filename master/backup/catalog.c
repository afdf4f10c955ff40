/* SPDX-License-Identifier: Apache-2.0 */
/* step: see catalog.h. */
#include "master/backup/catalog.h"

#include <inttypes.h>
#include <stdio.h>

#include "api/machinery/timestamp.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/map.h"

#define MEMBER_FORMAT "%016" PRIx64
#define SERIES_FORMAT MEMBER_FORMAT "-%013" PRId64
#define TIME_MS_MAX   INT64_C(253402300799999) /* The end of the year 9999. */
#define CLOCK_SKEW_MS 60000
#define COPY_BITS     UINT32_C(0xffff0000)
/* More than the longest interval: a lineage that is silent for so long has no master. */
#define SILENT_MS (INT64_C(32) * 24 * 3600 * 1000)
/* More than a store writes. Revisions stay below 2^53 for 2,800 years. */
#define REVISIONS_PER_MS 100

/* ---- names ---- */

/* One in 65,536 other lineages looks like a copy too. That costs only a needless question. */
uint32_t backup_lineage_make(uint32_t hash, bool is_copy)
{
	return is_copy ? hash | COPY_BITS : hash;
}

bool backup_lineage_is_copy(uint32_t lineage)
{
	return (lineage & COPY_BITS) == COPY_BITS;
}

struct backup_text backup_member_name(uint64_t member)
{
	struct backup_text t;

	snprintf(t.text, sizeof(t.text), MEMBER_FORMAT, member);
	return t;
}

struct backup_text backup_series_name(const struct backup_file *f)
{
	struct backup_text t;

	snprintf(t.text, sizeof(t.text), SERIES_FORMAT, f->member, f->start_ms);
	return t;
}

struct backup_text backup_file_name(const struct backup_file *f)
{
	struct backup_text t;

	snprintf(t.text, sizeof(t.text), SERIES_FORMAT "-%08x-%06u-%013" PRId64 "-%" PRId64 ".%s",
		 f->member, f->start_ms, f->lineage, f->number, f->until_ms, f->revision,
		 f->number == 0 ? "full" : "changes");
	return t;
}

struct backup_text backup_time_text(int64_t ms)
{
	const struct timestamp at = { ms / 1000, (int32_t)(ms % 1000) * 1000000 };
	struct backup_text t;
	size_t len = timestamp_format(&at, true, t.text);

	memcpy(t.text + len - strlen("000Z"), "Z", sizeof("Z"));
	return t;
}

static uint64_t take_number(const char **at, int base)
{
	char *end;
	uint64_t n = strtoull(*at, &end, base);

	*at = *end == '-' ? end + 1 : end;
	return n;
}

bool backup_file_parse(const char *name, struct backup_file *ret)
{
	const char *at = name;

	*ret = (struct backup_file){ .member = take_number(&at, 16) };
	ret->start_ms = (int64_t)take_number(&at, 10);
	ret->lineage = (uint32_t)take_number(&at, 16);
	ret->number = (uint32_t)take_number(&at, 10);
	ret->until_ms = (int64_t)take_number(&at, 10);
	ret->revision = (int64_t)take_number(&at, 10);
	return ret->start_ms >= 0 && ret->start_ms <= ret->until_ms &&
	       ret->until_ms <= TIME_MS_MAX && ret->revision > 0 && ret->revision < INT64_MAX / 2 &&
	       strcmp(name, backup_file_name(ret).text) == 0;
}

bool backup_is_same_series(const struct backup_file *a, const struct backup_file *b)
{
	return a->member == b->member && a->start_ms == b->start_ms;
}

/* ---- series ---- */

void catalog_deinit(struct catalog *c)
{
	free(c->files);
	free(c->series);
	*c = (struct catalog){ 0 };
}

struct err *catalog_add(struct catalog *c, const char *name, int64_t bytes)
{
	struct backup_file f;

	if (!backup_file_parse(name, &f))
		return NULL;
	if ((int64_t)c->file_count == LIMIT_BACKUP_FILES)
		return err_new(ERR_TOO_LARGE, "there are more than %zu backup files",
			       c->file_count);
	f.bytes = min(max(bytes, 0), INT64_MAX / LIMIT_BACKUP_FILES); /* Sums cannot overflow. */
	ARRAY_GROW(c->files, c->file_count, c->file_cap);
	c->files[c->file_count++] = f;
	return NULL;
}

static int compare_files(const void *x, const void *y)
{
	const struct backup_file *a = x, *b = y;

	if (a->start_ms != b->start_ms)
		return a->start_ms < b->start_ms ? -1 : 1;
	if (a->member != b->member)
		return a->member < b->member ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

void catalog_group(struct catalog *c)
{
	if (c->file_count > 0)
		qsort(c->files, c->file_count, sizeof(*c->files), compare_files);
	for (size_t i = 0; i < c->file_count; i++) {
		const struct backup_file *f = &c->files[i];
		struct backup_series *s;

		if (i == 0 || !backup_is_same_series(f - 1, f)) {
			ARRAY_GROW(c->series, c->count, c->cap);
			c->series[c->count++] = (struct backup_series){ .files = f };
		}
		s = &c->series[c->count - 1];
		s->unbroken += s->unbroken == s->count && f->number == s->count;
		s->count++;
		s->last = f;
		s->bytes += f->bytes;
	}
}

bool catalog_has(const struct catalog *c, const struct backup_file *f)
{
	const struct backup_file *found =
		c->file_count == 0 ? NULL
				   : bsearch(f, c->files, c->file_count, sizeof(*f), compare_files);

	return found != NULL && found->bytes == f->bytes;
}

bool catalog_has_diverged(const struct catalog *c, const struct backup_series *s)
{
	for (size_t i = 0; i < c->file_count; i++) {
		const struct backup_file *f = &c->files[i];

		if (backup_is_same_series(f, s->files) &&
		    (f->number >= s->unbroken || f->until_ms != s->files[f->number].until_ms ||
		     f->revision != s->files[f->number].revision))
			return true;
	}
	return false;
}

/* ---- the series for a moment ---- */

static bool has_prefix(const struct backup_series *s, const char *prefix)
{
	return strncmp(backup_series_name(s->files).text, prefix, strlen(prefix)) == 0;
}

/* 2: it restores the moment; 1: it would, but lacks a file; 0: it ends before. */
static int rate_series(const struct backup_series *s, int64_t time_ms)
{
	if (s->unbroken > 0 && s->files[s->unbroken - 1].until_ms >= time_ms)
		return 2;
	return s->last->until_ms >= time_ms;
}

/* Revisions decide which one reaches further, since clocks differ. */
static bool is_better(const struct backup_series *later, const struct backup_series *s,
		      int64_t time_ms)
{
	int rate = rate_series(later, time_ms), other = rate_series(s, time_ms);

	/* `s` had ended before `later` began, whatever times it claims. */
	if (later->unbroken > 0 && later->files->revision > s->last->revision)
		return true;
	return rate != other ? rate > other
			     : rate > 0 || later->last->revision >= s->last->revision;
}

static struct err *refuse_histories(const struct backup_series *a, const struct backup_series *b)
{
	return err_new(
		ERR_CONFLICT,
		"%s and %s are of different lineages, such as a cluster and its restored "
		"copy: choose one with --series (see 'tripod backup list'). If the real cluster "
		"runs, stop the copy and run 'tripod backup configure --primary' on the real one",
		backup_series_name(a->files).text, backup_series_name(b->files).text);
}

bool backup_is_in_future(const struct backup_series *s, int64_t now_ms)
{
	return s->last->until_ms > now_ms + CLOCK_SKEW_MS;
}

/*
 * `s` has no later state than `best`. If it began later nevertheless, a clock or the revisions went
 * back. Only a date in the future shows that it was the clock.
 */
static struct err *check_date(const struct backup_series *s, const struct backup_series *best,
			      int64_t now_ms)
{
	if (s->files->start_ms <= best->last->until_ms + CLOCK_SKEW_MS ||
	    (backup_is_in_future(s, now_ms) && !backup_is_in_future(best, now_ms)))
		return NULL;
	return err_new(ERR_CONFLICT,
		       "%s has the highest revision, but %s has a later date: a clock was wrong, "
		       "or a disk was reset to an earlier state. Choose one with --series",
		       backup_series_name(best->files).text, backup_series_name(s->files).text);
}

/* Either series may be NULL. */
static struct err *refuse_moment(const struct backup_series *before,
				 const struct backup_series *after)
{
	if (before == NULL && after == NULL)
		return err_new(ERR_NOT_FOUND, "there is no such backup");
	if (before == NULL)
		return err_new(ERR_NOT_FOUND, "the backups begin at %s",
			       backup_time_text(after->files->start_ms).text);
	if (after == NULL)
		return err_new(ERR_NOT_FOUND,
			       "the backups end at %s; without --at that state is restored",
			       backup_time_text(before->last->until_ms).text);
	return err_new(ERR_NOT_FOUND,
		       "the backups have a gap from %s to %s: give one of these times",
		       backup_time_text(before->last->until_ms).text,
		       backup_time_text(after->files->start_ms).text);
}

/* Each restore makes new members, so all series of these have one history, whatever their lineage. */
static void find_members(const struct catalog *c, uint32_t lineage, struct map *members)
{
	for (struct backup_series *s = c->series; s < c->series + c->count; s++) {
		if (s->files->lineage == lineage)
			map_set_u64(members, s->files->member, s);
	}
}

struct err *catalog_choose(const struct catalog *c, const char *prefix, int64_t time_ms,
			   int64_t now_ms, const struct backup_series **ret)
{
	const struct backup_series *newest = NULL, *next = NULL, *first = NULL, *best = NULL,
				   *foreign = NULL;
	struct map members = { 0 };

	for (size_t i = 0; i < c->count && next == NULL; i++) {
		if (!has_prefix(&c->series[i], prefix))
			continue;
		if (c->series[i].files->start_ms <= time_ms)
			newest = &c->series[i];
		else
			next = &c->series[i];
	}
	if (newest == NULL)
		return refuse_moment(NULL, next);
	find_members(c, newest->files->lineage, &members);
	for (const struct backup_series *s = c->series; s <= newest; s++) {
		if (!has_prefix(s, prefix))
			continue;
		if (first == NULL && s->files->lineage == newest->files->lineage)
			first = s;
		if (map_get_u64(&members, s->files->member) == NULL) {
			if (foreign == NULL || s->last->until_ms > foreign->last->until_ms)
				foreign = s;
		} else if (best == NULL || is_better(s, best, time_ms)) {
			best = s;
		}
	}
	map_deinit(&members);
	ASSERT(first != NULL && best != NULL);
	/* an idle original writes no files, so its silence does not show that it has ended. */
	if (foreign != NULL &&
	    (backup_lineage_is_copy(newest->files->lineage) || backup_is_in_future(best, now_ms) ||
	     foreign->last->until_ms > first->files->start_ms))
		return refuse_histories(foreign, best);
	for (const struct backup_series *s = best + 1; s <= newest; s++) {
		if (has_prefix(s, prefix))
			TRY(check_date(s, best, now_ms));
	}
	if (time_ms != BACKUP_LATEST && best->last->until_ms < time_ms)
		return refuse_moment(best, next);
	*ret = best;
	return NULL;
}

/*
 * Clients may have seen later revisions than the backup has, also from an earlier restore of it. A
 * revision that is derived from the clock is above all of those. A cluster that was restored in the
 * last hours has revisions ahead of the clock, and keeps that lead.
 */
int64_t backup_restored_revision(const struct backup_series *s, int64_t now_ms)
{
	int64_t lead = s->last->revision + 1 - min(s->last->until_ms, now_ms) * REVISIONS_PER_MS;

	return now_ms * REVISIONS_PER_MS + max(lead, 0);
}

/* ---- retention ---- */

static bool may_expire(const struct backup_series *s, const struct backup_retention *r)
{
	return !s->expired && !backup_is_same_series(s->files, r->current);
}

static int64_t span_ms(const struct backup_series *s)
{
	return s->last->until_ms - s->files->start_ms;
}

/*
 * The one whose successor began soonest, so that a master that restarts again and again loses its
 * short series and not last week's. Never the last one.
 */
static void expire_shortest(struct catalog *c, const struct backup_retention *r)
{
	struct backup_series *shortest = NULL;
	int64_t shortest_ms = INT64_MAX;

	for (size_t i = 0; i + 1 < c->count; i++) {
		struct backup_series *s = &c->series[i];
		int64_t ms = max(span_ms(s), s[1].files->start_ms - s->files->start_ms);

		if (may_expire(s, r) && ms < shortest_ms) {
			shortest = s;
			shortest_ms = ms;
		}
	}
	if (shortest != NULL)
		shortest->expired = true;
}

/* A series that is dated in the future has the age of the series with the next revisions. */
static bool is_before_expired(const struct catalog *c, const struct backup_series *s)
{
	for (const struct backup_series *old = c->series; old < s; old++) {
		if (old->expired && old->files->lineage == s->files->lineage &&
		    old->last->revision >= s->last->revision)
			return true;
	}
	return false;
}

void catalog_expire(struct catalog *c, const struct backup_retention *r)
{
	int64_t horizon_ms = r->current->start_ms - ((int64_t)r->keep - 1) * r->interval_ms;
	size_t left = c->count;
	int64_t bytes = 0;

	for (size_t i = 0; i < c->count && left > r->keep; i++) {
		struct backup_series *s = &c->series[i];
		/* It continues for a while beside its successor. */
		int64_t end_ms =
			min(s->last->until_ms, i + 1 < c->count ? s[1].files->start_ms : INT64_MAX);

		s->expired =
			may_expire(s, r) &&
			(end_ms <= horizon_ms ||
			 (backup_is_in_future(s, r->current->until_ms) && is_before_expired(c, s)));
		left -= s->expired;
	}
	for (; left > 2 * r->keep; left--)
		expire_shortest(c, r);
	for (size_t i = c->count; i-- > 0;) {
		struct backup_series *s = &c->series[i];

		bytes += s->expired ? 0 : s->bytes;
		if (bytes > r->bytes_max && may_expire(s, r))
			s->expired = true;
	}
}

static bool is_member(const uint64_t *members, uint64_t id)
{
	while (*members != 0 && *members != id)
		members++;
	return *members != 0;
}

static bool has_written_since(const struct catalog *c, uint32_t lineage, int64_t time_ms)
{
	for (size_t i = c->count; i-- > 0;) {
		if (c->series[i].files->lineage == lineage && c->series[i].last->until_ms > time_ms)
			return true;
	}
	return false;
}

/* Another lineage may be the original of which this cluster is a copy, with a retention of its own. */
void catalog_expire_former(struct catalog *c, const struct backup_retention *r,
			   const uint64_t *members, size_t own)
{
	int64_t now_ms = r->current->start_ms;

	for (size_t i = 0; i < c->count; i++) {
		struct backup_series *s = &c->series[i];

		s->expired = own >= r->keep && s->files->member != r->current->member &&
			     !is_member(members, s->files->member) &&
			     s->last->until_ms <= now_ms - (int64_t)r->keep * r->interval_ms &&
			     (s->files->lineage == r->current->lineage ||
			      !has_written_since(c, s->files->lineage, now_ms - SILENT_MS));
	}
}
