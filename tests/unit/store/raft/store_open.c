/* SPDX-License-Identifier: Apache-2.0 */
/* Configurations and files with which a store does not open, and errors of the real disk. */
#include <unistd.h>

#include "base/os/file.h"
#include "store/database/backup.h"
#include "store/encryption/root_key.h"
#include "store/store_private.h"
#include "tests/lib/test.h"

static struct arena texts;

static const char *path_in(const char *dir, const char *name)
{
	return arena_printf(&texts, "%s/%s", dir, name);
}

/* Takes ownership of e. */
static void check_error(struct err *e, enum err_code code, const char *text)
{
	CHECK(e != NULL);
	if (strstr(e->message, text) == NULL)
		CHECK_STR(e->message, text);
	CHECK_INT(e->code, code);
	err_free(e);
}

TEST(store_open, a_wrong_list_of_members_is_refused)
{
	static const struct {
		struct store_peer_config peers[8];
		size_t count;
		const char *text;
	} cases[] = {
		{ { { .name = "a" } }, 0, "1 to 7 members, not 0" },
		{ { { .name = "a" } }, 8, "1 to 7 members, not 8" },
		{ { { .name = "a" }, { .name = "" } }, 2, "not a valid member name" },
		{ { { .name = "a" }, { .name = "a" } }, 2, "configured twice" },
		{ { { .name = "b" } }, 1, "not among the configured members" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct store_config config = { .name = "a",
						     .peers = cases[i].peers,
						     .peer_count = cases[i].count };

		check_error(store_config_check(&config), ERR_INVALID, cases[i].text);
	}
}

static struct err *open_in(const char *dir)
{
	static const struct store_peer_config self = { .name = "a" };
	struct world *w = world_new(1);
	const struct store_config config = {
		.name = "a",
		.cluster = "test",
		.dir = dir,
		.peers = &self,
		.peer_count = 1,
		.loop = world_loop_new(w, "store"),
	};
	struct store *store;
	struct err *e = store_open(&config, &store);

	world_free(w);
	return e;
}

TEST(store_open, an_incomplete_directory_is_refused_and_keeps_its_files)
{
	static const struct {
		const char *file;
		enum err_code code;
		const char *text;
	} cases[] = {
		{ "replay/state.db", ERR_CONFLICT, "call 'tripod cluster recover' again" },
		{ "state.db.new", ERR_CONFLICT, "call 'tripod backup restore' again" },
		{ "state.db-wal", ERR_CORRUPT, "state.db' is missing" },
		{ "meta", ERR_CORRUPT, "term and vote are lost" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *dir = arena_printf(&texts, "%s/%zu", test_dir(), i);
		scoped_buf kept = { 0 };

		CHECK_OK(dir_make(path_in(dir, "replay"), 0700));
		CHECK_OK(dir_make(path_in(dir, "before-recovery"), 0700));
		CHECK_OK(file_write(path_in(dir, cases[i].file), BYTES_STR("data"), 0600));
		check_error(open_in(dir), cases[i].code, cases[i].text);
		CHECK_OK(file_read(path_in(dir, cases[i].file), 100, &kept));
		CHECK(bytes_eq(buf_bytes(&kept), BYTES_STR("data")));
	}
	check_error(open_in(path_in(test_dir(), "no/parent")), ERR_NOT_FOUND,
		    "cannot create directory");
}

TEST(store_open, other_files_are_no_backups_and_no_keys)
{
	const char *path = path_in(test_dir(), ROOT_KEYS_FORMER_FILE);
	scoped_buf keys = { 0 };

	check_error(backup_check(path), ERR_NOT_FOUND, "cannot open");
	check_error(backup_embed_key(path, test_dir()), ERR_NOT_FOUND, "cannot change");
	CHECK_OK(file_write(path, BYTES_STR("c2hvcnQ=\n"), 0600));
	check_error(backup_check(path), ERR_CORRUPT, "is not a backup");
	check_error(root_keys_read_former(test_dir(), &keys), ERR_INVALID, "a line that is no key");
	CHECK_INT(keys.len, 0);
}

/* A full disk must not look like damage, which would make a master set its files aside. */
TEST(store_open, the_disk_reports_each_failed_operation)
{
	struct disk_file *file;
	struct disk *disk;

	check_error(disk_posix_open(path_in(test_dir(), "absent"), &disk), ERR_NOT_FOUND,
		    "cannot open directory");
	CHECK_OK(disk_posix_open(test_dir(), &disk));
	check_error(disk->ops->open(disk, "no/parent", true, &file), ERR_NOT_FOUND,
		    "cannot create");
	check_error(disk->ops->rename(disk, "absent", "b"), ERR_NOT_FOUND, "cannot rename");
	CHECK_INT(symlink("/dev/full", path_in(test_dir(), "full")), 0);
	CHECK_OK(disk->ops->open(disk, "full", false, &file));
	check_error(disk->ops->write(file, 0, "x", 1), ERR_NO_SPACE, "cannot write 'full'");
	check_error(disk->ops->sync(file), ERR_IO, "cannot sync 'full'");
	check_error(disk->ops->allocate(file, 4096), ERR_IO, "cannot allocate");
	disk->ops->close(file);
	disk->ops->free(disk);
}
