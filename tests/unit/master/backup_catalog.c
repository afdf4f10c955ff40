/* SPDX-License-Identifier: Apache-2.0 */
/* Which series restores a moment, and which ones expire. Times are minutes. */
#include "master/backup/catalog.h"
#include "tests/lib/test.h"

#define MINUTE INT64_C(60000)
#define LATEST (-1)
#define COPY   0xffff0001

struct span {
	int from, until;
	int revision; /* 0: as `until`. */
	uint32_t lineage;
	uint32_t missing; /* Number of files. */
};

/* The member of a series is its position, from 1. Each has two bytes. */
static struct catalog make_catalog(const struct span *spans)
{
	struct catalog c = { 0 };

	for (const struct span *s = spans; s->from != 0; s++) {
		struct backup_file f = { (uint64_t)(s - spans) + 1,
					 s->from * MINUTE,
					 s->lineage,
					 1 + s->missing,
					 s->until * MINUTE,
					 s->revision ?: s->until };

		CHECK_OK(catalog_add(&c, backup_file_name(&f).text, 1));
		f.number = 0;
		f.until_ms = f.start_ms;
		CHECK_OK(catalog_add(&c, backup_file_name(&f).text, 1));
	}
	CHECK_OK(catalog_add(&c, "1-2-3-0-4-5.full", 1));
	catalog_group(&c);
	return c;
}

TEST(backup_catalog, a_moment_gets_its_series_or_a_reason)
{
	static const struct {
		struct span spans[4];
		int time;
		uint64_t member;
		const char *refusal, *prefix;
	} cases[] = {
		{ { { 0 } }, LATEST, 0, "no such backup" },
		{ { { 10, 20 }, { 20, 30 } }, 15, 1 },
		{ { { 10, 20 }, { 20, 30 } }, 20, 2 },
		{ { { 10, 20 }, { 20, 30 } }, LATEST, 2 },
		{ { { 10, 20 } }, 9, 0, "begin at 1970-01-01T00:10:00.000Z" },
		{ { { 10, 20 } }, 21, 0, "end at 1970-01-01T00:20" },
		{ { { 10, 20 }, { 25, 30 } }, 22, 0, "gap from 1970-01-01T00:20" },
		/* Another master was up, has all its files, or has more despite its clock. */
		{ { { 5, 40 }, { 10, 20 }, { 25, 30 } }, 22, 1 },
		{ { { 5, 40 }, { 10, 40, .missing = 1 } }, 22, 1 },
		{ { { 5, 39, 100 }, { 10, 40, 99 } }, LATEST, 1 },
		/* The changes of the new series have not arrived yet. */
		{ { { 10, 25 }, { 20, 20 } }, LATEST, 1 },
		{ { { 10, 25 }, { 20, 22 } }, 23, 1 },
		{ { { 10, 25 }, { 20, 26 } }, LATEST, 2 },
		/* Restored at 30. */
		{ { { 10, 20 }, { 30, 40, .lineage = 1 } }, 15, 1 },
		{ { { 10, 20 }, { 30, 40, .lineage = 1 } }, LATEST, 2 },
		/* A rehearsal beside the original. */
		{ { { 10, 50 }, { 30, 40, .lineage = 1 } }, 25, 1 },
		{ { { 10, 50 }, { 30, 40, .lineage = 1 } }, LATEST, 0, "different lineages" },
		{ { { 10, 50 }, { 30, 40, .lineage = 1 } }, 35, 1, NULL, "0000000000000001" },
		/* Of several masters of the original, the first that ended last is named. */
		{ { { 5, 20 }, { 10, 50 }, { 30, 40, .lineage = 1 } },
		  LATEST,
		  0,
		  "0000000000000002-" },
		{ { { 5, 50 }, { 10, 50 }, { 30, 40, .lineage = 1 } },
		  LATEST,
		  0,
		  "0000000000000001-" },
		/* The original is at rest during a rehearsal. */
		{ { { 10, 20 }, { 30, 40, .lineage = COPY } }, LATEST, 0, "different lineages" },
		{ { { 10, 20 }, { 30, 40, .lineage = COPY } }, 35, 0, "different lineages" },
		{ { { 10, 20 }, { 30, 40, .lineage = COPY } }, 15, 1 },
		{ { { 10, 20 }, { 30, 40, .lineage = COPY } }, 35, 2, NULL, "0000000000000002" },
		{ { { 10, 20 }, { 30, 40, .lineage = COPY }, { 50, 60, .lineage = 1 } },
		  LATEST,
		  3 },
		/* The revisions went back. */
		{ { { 10, 20, 500 }, { 30, 40, 400 } }, LATEST, 0, "a clock was wrong" },
		/* A clock was ahead for a while; now it is minute 100. */
		{ { { 10, 20 }, { 30, 40 }, { 900, 901, 25 } }, LATEST, 2 },
		{ { { 10, 900, 20 }, { 30, 40 } }, 45, 0, "end at 1970-01-01T00:40" },
		{ { { 10, 20, 50 }, { 30, 40 }, { 900, 901, 25 } },
		  LATEST,
		  0,
		  "a clock was wrong" },
		{ { { 30, 40, .lineage = 1 }, { 900, 901, 25 } }, LATEST, 0, "different lineages" },
		/* The clock of this machine is behind, so it decides nothing. */
		{ { { 200, 300 }, { 900, 901, 25 } }, LATEST, 0, "a clock was wrong" },
		{ { { 200, 300 }, { 900, 901 } }, LATEST, 2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct catalog c = make_catalog(cases[i].spans);
		int64_t ms = cases[i].time == LATEST ? BACKUP_LATEST : cases[i].time * MINUTE;
		const struct backup_series *s;
		scoped_err struct err *e =
			catalog_choose(&c, cases[i].prefix ?: "", ms, 100 * MINUTE, &s);

		CHECK_INT(e == NULL ? s->files->member : 0, cases[i].member);
		CHECK(e == NULL || strstr(e->message, cases[i].refusal) != NULL);
		catalog_deinit(&c);
	}
}

TEST(backup_catalog, two_series_of_100_minutes_are_kept)
{
	static const struct {
		struct span spans[7];
		int64_t bytes_max;
		const char *want; /* x: expired, c: the current one. */
	} cases[] = {
		{ { { 100, 200 }, { 200, 200 } }, 99, ".c" },
		{ { { 100, 200 }, { 200, 300 }, { 300, 300 } }, 99, "x.c" },
		{ { { 100, 205 }, { 200, 305 }, { 300, 305 } }, 99, "x.c" },
		{ { { 100, 200 }, { 9000, 9000 } }, 99, ".c" },
		/* Restarts do not push out the long series. */
		{ { { 100, 200 }, { 200, 201 }, { 201, 201 } }, 99, "..c" },
		{ { { 100, 200 },
		    { 200, 201 },
		    { 201, 209 },
		    { 209, 210 },
		    { 210, 215 },
		    { 215, 215 } },
		  99,
		  ".x.x.c" },
		{ { { 100, 200 }, { 200, 201 }, { 201, 201 } }, 4, "x.c" },
		{ { { 100, 200 }, { 200, 200 } }, 1, "xc" },
		/* The clock was set back. */
		{ { { 1, 1 }, { 100, 200 }, { 200, 300 } }, 99, "c.." },
		{ { { 100, 200 }, { 200, 300 }, { 300, 300 }, { 900, 901, 99 } }, 99, "x.cx" },
		{ { { 100, 200 }, { 200, 300 }, { 300, 300 }, { 900, 901, 201 } }, 99, "x.c." },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct catalog c = make_catalog(cases[i].spans);
		size_t current = strcspn(cases[i].want, "c");
		char got[8] = "";

		catalog_expire(&c, &(struct backup_retention){ 2, 100 * MINUTE, cases[i].bytes_max,
							       c.series[current].files });
		for (size_t k = 0; k < c.count; k++)
			got[k] = (char)(c.series[k].expired ? 'x' : k == current ? 'c' : '.');
		CHECK_STR(got, cases[i].want);
		catalog_deinit(&c);
	}
}

TEST(backup_catalog, series_of_former_masters_expire)
{
	static const struct {
		struct span spans[4]; /* The last is the current one. */
		uint64_t members[2];
		size_t keep;
		const char *want;
	} cases[] = {
		{ { { 100, 200 }, { 200, 201 }, { 300, 300 } }, { 0 }, 1, "x.." },
		{ { { 100, 200 }, { 110, 200 }, { 900, 900 } }, { 1 }, 1, ".x." },
		/* This master has too few of its own. */
		{ { { 100, 200 }, { 900, 900 } }, { 0 }, 2, ".." },
		/* Another lineage, silent for 31 days, for 33, and not at all. */
		{ { { 1, 2, .lineage = 1 }, { 44700, 44700 } }, { 0 }, 1, ".." },
		{ { { 1, 2, .lineage = 1 }, { 47600, 47600 } }, { 0 }, 1, "x." },
		{ { { 1, 2, .lineage = 1 }, { 3, 47000, .lineage = 1 }, { 47600, 47600 } },
		  { 0 },
		  1,
		  "..." },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct catalog c = make_catalog(cases[i].spans);
		struct backup_retention r = { cases[i].keep, 100 * MINUTE,
					      .current = c.series[c.count - 1].files };
		char got[4] = "";

		catalog_expire_former(&c, &r, cases[i].members, 1);
		for (size_t k = 0; k < c.count; k++)
			got[k] = c.series[k].expired ? 'x' : '.';
		CHECK_STR(got, cases[i].want);
		catalog_deinit(&c);
	}
}

TEST(backup_catalog, a_former_master_keeps_its_series_for_as_many_intervals_as_series_are_kept)
{
	static const char *const want[] = { "xxx...", "xx....", "x.....", "......" };

	for (size_t keep = 1; keep <= ARRAY_SIZE(want); keep++) {
		struct catalog c = make_catalog((struct span[]){ { 1, 600 },
								 { 2, 601 },
								 { 3, 800 },
								 { 4, 5 },
								 { 6, 7 },
								 { 900, 900 },
								 { 0 } });
		struct backup_retention r = { keep, 100 * MINUTE, .current = c.series[5].files };
		char got[7] = "";

		/* The last three series are of this master. */
		for (size_t i = c.file_count / 2; i < c.file_count; i++)
			c.files[i].member = r.current->member;
		catalog_expire_former(&c, &r, (uint64_t[]){ 0 }, 3);
		for (size_t i = 0; i < c.count; i++)
			got[i] = c.series[i].expired ? 'x' : '.';
		CHECK_STR(got, want[keep - 1]);
		catalog_deinit(&c);
	}
}

TEST(backup_catalog, another_continuation_of_a_series_is_noticed)
{
	static const struct {
		struct span there[2];
		bool diverged;
	} cases[] = {
		{ { { 10, 20 } }, false },
		{ { { 11, 30 } }, false },
		{ { { 10, 21, 20 } }, true },
		{ { { 10, 20, 21 } }, true },
		{ { { 10, 20, .missing = 1 } }, true },
	};
	struct catalog here = make_catalog(cases[0].there);

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct catalog there = make_catalog(cases[i].there);

		CHECK_INT(catalog_has_diverged(&there, here.series), cases[i].diverged);
		catalog_deinit(&there);
	}
	catalog_deinit(&here);
}

TEST(backup_catalog, a_later_restore_begins_at_a_higher_revision)
{
	struct catalog c = make_catalog((struct span[]){ { 1, 2 }, { 1, 2, 1000000000 }, { 0 } });

	for (const struct backup_series *s = c.series; s < c.series + c.count; s++) {
		int64_t first = backup_restored_revision(s, 3 * MINUTE);

		CHECK(first > s->last->revision && first >= 300 * MINUTE);
		CHECK_INT(backup_restored_revision(s, 4 * MINUTE) - first, 100 * MINUTE);
		CHECK(backup_restored_revision(s, 0) > s->last->revision);
	}
	catalog_deinit(&c);
}
