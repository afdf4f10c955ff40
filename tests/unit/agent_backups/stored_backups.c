/* SPDX-License-Identifier: Apache-2.0 */
/* The backups that a node stores: files, requests and rights. */
#include <stdlib.h>
#include <unistd.h>

#include "agent/storage/backups/files.h"
#include "agent/storage/disk/remove.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/os/file.h"
#include "daemon/backups/rest.h"
#include "tests/lib/test.h"

/* The SHA-256 of "abc". */
#define ABC "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

static struct err *put(const char *root, const char *name, const char *content, const char *sha256)
{
	struct stored_draft d = { 0 };
	struct err *e = stored_draft_begin(root, &d)
				?: fd_write(d.fd, BYTES_STR(content))
				?: stored_draft_publish(&d, root, name, sha256);

	stored_draft_end(&d);
	return e;
}

static const char *list(struct arena *a, const char *root, const char *folder)
{
	struct stored_listing listing = { 0 };
	scoped_buf text = { 0 };

	CHECK_OK(stored_files_list(a, root, folder, &listing));
	for (size_t i = 0; i < listing.count; i++)
		rest_listing_add(&text, listing.files[i].name, listing.files[i].bytes);
	return arena_text(a, rest_listing_end(&text));
}

TEST(stored_files, a_file_is_whole_or_absent_and_never_changes)
{
	char dir[] = "/tmp/tripod-backups.XXXXXX";
	scoped_arena a = { 0 };
	const char *root = arena_printf(&a, "%s/backups", mkdtemp(dir));
	const char *killed = arena_printf(&a, "%s/.drafts/other", root);
	struct stored_draft own = { 0 };

	CHECK_STR(list(&a, root, "r"), "[]");
	CHECK_OK(stored_files_remove(root, "r") ?: stored_drafts_remove_stale(root));
	CHECK(access(root, F_OK) != 0);
	CHECK_ERR(put(root, "r/ba/x", "abd", ABC), ERR_BAD_REQUEST);
	CHECK_STR(list(&a, root, "r"), "[]");
	CHECK_OK(put(root, "r/ba/x", "abc", ABC));
	CHECK_OK(put(root, "r/ba/x", "abc", ABC));
	CHECK_ERR(put(root, "r/ba/x", "other", NULL), ERR_ALREADY_EXISTS);
	CHECK_ERR(put(root, "../x", "abc", NULL), ERR_BAD_REQUEST);
	CHECK_STR(file_read_text(&a, arena_printf(&a, "%s/r/ba/x", root), 9), "abc");
	CHECK_STR(list(&a, root, "r"), "[{\"name\":\"x\",\"size\":3}]");
	CHECK_OK(stored_draft_begin(root, &own) ?: file_write(killed, BYTES_STR(""), 0600));
	CHECK_OK(stored_drafts_remove_stale(root));
	CHECK(access(killed, F_OK) != 0 && access(own.path, F_OK) == 0);
	stored_draft_end(&own);
	CHECK_OK(stored_files_remove(root, "r"));
	CHECK_STR(list(&a, root, "r"), "[]");
	CHECK_OK(disk_remove(dir));
}

TEST(stored_files, a_name_stays_below_the_root)
{
	static const char *const bad[] = {
		"", "/a", "a/", "a//b", "..", "a/../b", ".drafts", "a\""
	};

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		CHECK(!stored_file_name_is_valid(bad[i]));
	CHECK(stored_file_name_is_valid("cluster/m-1/full_2.bin"));
}

/* From "METHOD PATH"; NULL if it is refused. */
static const struct rest_request *parse(struct arena *a, const char *line)
{
	struct rest_request *r = ARENA_NEW(a, struct rest_request);
	char *rest = arena_strdup(a, line);
	const char *method = strsep(&rest, " "), *parts[8];
	scoped_err struct err *e = NULL;
	size_t count = 0;

	while (rest != NULL)
		parts[count++] = strsep(&rest, "/");
	e = rest_parse_request(a, method, parts, count, r);
	return e == NULL ? r : NULL;
}

TEST(backup_rest, each_access_allows_only_what_its_task_needs)
{
	static const struct {
		const char *request, *name, *allowed; /* Read, append, prune. */
	} rows[] = {
		{ "POST volumes/0a", "volumes/0a", "-a-" },
		{ "HEAD volumes/0a/config", "volumes/0a/config", "rap" },
		{ "POST volumes/0a/config", "volumes/0a/config", "-a-" },
		{ "DELETE volumes/0a/config", "volumes/0a/config", "---" },
		{ "GET volumes/0a/data", "volumes/0a/data", "rap" },
		{ "GET volumes/0a/data/" ABC, "volumes/0a/data/ba/" ABC, "rap" },
		{ "POST volumes/0a/data/" ABC, "volumes/0a/data/ba/" ABC, "-ap" },
		{ "DELETE volumes/0a/data/" ABC, "volumes/0a/data/ba/" ABC, "--p" },
		{ "DELETE volumes/0a/index/" ABC, "volumes/0a/index/" ABC, "--p" },
		{ "DELETE volumes/0a/snapshots/" ABC, "volumes/0a/snapshots/" ABC, "--p" },
		{ "POST volumes/0a/locks/" ABC, "volumes/0a/locks/" ABC, "-ap" },
		{ "DELETE volumes/0a/locks/" ABC, "volumes/0a/locks/" ABC, "-ap" },
		{ "POST volumes/0a/keys/" ABC, "volumes/0a/keys/" ABC, "-a-" },
		{ "DELETE volumes/0a/keys/" ABC, "volumes/0a/keys/" ABC, "---" },
		{ "DELETE volumes/0a", "volumes/0a", "---" },
		{ "DELETE volumes/0a/locks" },
		{ "PUT volumes/0a/config" },
		{ "GET volumes" },
		{ "GET volumes/../config" },
		{ "GET cluster/0a/config" },
		{ "GET volumes/0a/other" },
		{ "GET volumes/0a/config/" ABC },
		{ "GET volumes/0a/data/ba" },
		{ "GET volumes/0a/data/" ABC "0" },
		{ "GET volumes/0a/data/ba/" ABC },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct rest_request *r = parse(&a, rows[i].request);

		CHECK_STR(r != NULL ? r->name : "", rows[i].name ?: "");
		if (r == NULL)
			continue;
		CHECK(!rest_allows(BACKUP_NO_ACCESS, r));
		CHECK(rest_allows(BACKUP_ERASE, r) ==
		      (strcmp(rows[i].request, "DELETE volumes/0a") == 0));
		CHECK_STR(arena_printf(&a, "%c%c%c", rest_allows(BACKUP_READ, r) ? 'r' : '-',
				       rest_allows(BACKUP_APPEND, r) ? 'a' : '-',
				       rest_allows(BACKUP_PRUNE, r) ? 'p' : '-'),
			  rows[i].allowed);
	}
}

TEST(backup_rest, a_range_lies_within_the_file)
{
	static const char *const rows[][2] = {
		{ "", "0+10" },          { "bytes=0-", "0+10" },
		{ "bytes=3-4", "3+2" },  { "bytes=9-99", "9+1" },
		{ "bytes=10-", "" },     { "bytes=4-3", "" },
		{ "bytes=-3", "" },      { "bytes=0-x", "" },
		{ "bytes=0-1,3-4", "" }, { "bytes=0-9223372036854775807", "" },
		{ "bytes=1", "" },       { "lines=1-", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		int64_t offset, bytes;
		const bool ok = rest_parse_range(BYTES_STR(rows[i][0]), 10, &offset, &bytes);

		CHECK_STR(ok ? arena_printf(&a, "%d+%d", (int)offset, (int)bytes) : "", rows[i][1]);
	}
}

/* The node has the UID "u". Returns whether the task has found the disk full. */
static bool grant(struct backup_grants *g, const char *task, const char *node, const char *access)
{
	scoped_arena a = { 0 };
	const struct value document = volume_document_parse(
		&a, BYTES_STR(arena_printf(&a,
					   "{\"repository\":\"0a\",\"task\":\"%s\",\"node\":\"%s\","
					   "\"uid\":\"u\",\"access\":\"%s\"}",
					   task, node, access)));
	bool was_full = false;

	CHECK_OK(backup_grants_apply(g, &document, 0, &was_full));
	return was_full;
}

TEST(backup_rest, a_grant_is_for_one_node_one_repository_and_a_short_time)
{
	const struct bytes own = BYTES_STR("Basic dTo="), earlier = BYTES_STR("Basic djo=");
	scoped_arena a = { 0 };
	const struct rest_request *get = parse(&a, "GET volumes/0a/config"),
				  *other = parse(&a, "GET volumes/0b/config"),
				  *drop = parse(&a, "DELETE volumes/0a/data/" ABC);
	struct backup_grants g = { 0 };
	const struct value empty = value_object();
	bool was_full;

	CHECK_ERR(backup_grants_apply(&g, &empty, 0, &was_full), ERR_BAD_REQUEST);
	CHECK(backup_grants_find(&g, "system:node:a", own, get, 0) == NULL);
	grant(&g, "1", "a", "prune");
	CHECK(backup_grants_find(&g, "system:node:a", own, drop, 299999) != NULL);
	CHECK(backup_grants_find(&g, "system:node:a", own, drop, 300000) == NULL);
	CHECK(backup_grants_find(&g, "system:node:a", own, other, 0) == NULL);
	CHECK(backup_grants_find(&g, "system:node:a", earlier, get, 0) == NULL);
	CHECK(backup_grants_find(&g, "system:node:b", own, get, 0) == NULL);

	grant(&g, "2", "c", "read");
	grant(&g, "3", "b", "append");
	CHECK(backup_grants_find(&g, "system:node:a", own, get, 0) == NULL);
	CHECK(backup_grants_find(&g, "system:node:c", own, get, 0) != NULL);
	backup_grants_find(&g, "system:node:b", own, get, 0)->was_full = true;
	CHECK(grant(&g, "3", "b", "append") && grant(&g, "3", "b", "append"));
	CHECK(!grant(&g, "4", "b", "append"));
	grant(&g, "4", "", "none");
	CHECK(backup_grants_find(&g, "system:node:b", own, get, 0) == NULL);
	backup_grants_deinit(&g);
}
