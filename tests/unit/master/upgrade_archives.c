/* SPDX-License-Identifier: Apache-2.0 */
/* Versions and names of releases, and the transfer of their archives. */
#include <openssl/sha.h>

#include "master/upgrade/archives.h"
#include "master/upgrade/target.h"
#include "tests/lib/test.h"

TEST(upgrade_archives, only_a_higher_neighbouring_version_needs_no_option)
{
	static const struct {
		const char *from, *to;
		bool plain, with_option;
	} rows[] = {
		{ "0.2.9-a", "0.2.10-a", true, true },       { "0.9.5-a", "0.10.0-a", true, true },
		{ "0.2.1-a", "0.2.0-b", false, true },       { "0.3.0-a", "0.2.7-a", false, true },
		{ "0.2.0-g1-a", "0.2.0-g2-b", false, true }, { "0.2.0-a", "0.4.0-a", false, false },
		{ "0.1.0-a", "0.3.0-a", false, false },      { "0.1.0-a", "0.4.0-a", false, false },
		{ "0.4.0-a", "0.2.0-a", false, false },      { "0.2.0-a", "1.2.1-a", false, false },
		{ "0.9.3-a", "1.0.0-a", true, true },        { "1.0.2-a", "0.9.3-a", false, true },
		{ "0.9.3-a", "1.1.0-a", false, false },      { "0.9.3-a", "2.0.0-a", false, false },
		{ "current", "0.2.1-a", false, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_err struct err *plain =
			upgrade_check_versions(rows[i].from, rows[i].to, false);
		scoped_err struct err *forced =
			upgrade_check_versions(rows[i].from, rows[i].to, true);

		CHECK_INT(plain == NULL, rows[i].plain);
		CHECK_INT(forced == NULL, rows[i].with_option);
	}
}

TEST(upgrade_archives, builds_of_one_version_are_ordered_by_commit_time)
{
	static const char installed[] = "0.2.1-g5-t20261231120000-c";
	static const struct {
		const char *from, *to, *refusal;
	} rows[] = {
		{ installed, "0.2.1-g1-t20261231120001-a", NULL },
		{ installed, "0.2.1-g1-dirty-t20270101000000-a", NULL },
		{ installed, "0.2.1-test-t20270101000000-a", NULL },
		{ installed, "0.2.2-g1-t20250101000000-a", NULL },
		{ installed, "0.2.1-g9-t20261231115959-f", "is older" },
		{ installed, "0.2.0-g9-t20270101000000-f", "is older" },
		{ installed, "0.2.1-g5-t20261231120000-f", "may be older" },
		{ installed, "0.2.1-g9-f", "may be older" },
		{ installed, "0.2.1-g9-t2027-f", "may be older" },
		{ installed, "0.2.1-g9-t202701010000000-f", "may be older" },
		{ "0.2.1-g1-a", installed, "may be older" },
		{ "0.2.0-g1-a", installed, NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_err struct err *e = upgrade_check_versions(rows[i].from, rows[i].to, false);

		CHECK_INT(e == NULL, rows[i].refusal == NULL);
		CHECK(e == NULL || strstr(e->message, rows[i].refusal) != NULL);
		CHECK_OK(upgrade_check_versions(rows[i].from, rows[i].to, true));
	}
}

TEST(upgrade_archives, a_release_is_one_directory_of_its_version)
{
	static const char *const refused[] = { "",          "..",       "0.3.1-a/../x",
					       "0.3.1-a b", "0.3.10-a", "0.3.1" };
	Tripod__V1__Archive archive = TRIPOD__V1__ARCHIVE__INIT, *list[] = { &archive };
	Tripod__V1__UpgradeTarget t = TRIPOD__V1__UPGRADE_TARGET__INIT;
	uint8_t sum[ARCHIVE_SHA256_BYTES] = { 0 };

	archive.architecture = (char *)"arm64";
	archive.release = (char *)"0.3.1-a";
	archive.sha256 = archive.signature = (ProtobufCBinaryData){ sizeof(sum), sum };
	archive.size = t.n_archive = t.timeout_s = 1;
	t.version = (char *)"0.3.1";
	t.archive = list;
	CHECK_OK(upgrade_check_target(&t));
	for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
		archive.release = (char *)refused[i];
		CHECK_ERR(upgrade_check_target(&t), ERR_BAD_REQUEST);
	}
	CHECK_ERR(upgrade_check_target(NULL), ERR_BAD_REQUEST);
}

static struct err *write_at(const char *dir, Tripod__V1__Chunk *c, uint64_t offset,
			    const char *text)
{
	c->offset = offset;
	c->data = (ProtobufCBinaryData){ strlen(text), (uint8_t *)text };
	return archives_write(dir, c);
}

TEST(upgrade_archives, a_transfer_continues_at_its_end_and_is_verified)
{
	Tripod__V1__Chunk c = TRIPOD__V1__CHUNK__INIT;
	uint8_t sum[ARCHIVE_SHA256_BYTES];
	const char *dir = test_dir();
	scoped_arena a = { 0 };

	c.size = 6;
	c.sha256 = (ProtobufCBinaryData){ sizeof(sum), SHA256((const uint8_t *)"abcdef", 6, sum) };
	CHECK_ERR(write_at(dir, &c, 0, "abcdefg"), ERR_BAD_REQUEST);
	CHECK_ERR(write_at(dir, &c, 0, "abcdeX"), ERR_UNAVAILABLE);
	CHECK_OK(write_at(dir, &c, 0, "ab"));
	CHECK_OK(write_at(dir, &c, 0, "ab"));
	CHECK_OK(write_at(dir, &c, 4, "ef"));
	CHECK_INT(c.offset, 2);
	c.offset = 0;
	CHECK_ERR(archives_read(dir, &a, &c, 3), ERR_UNAVAILABLE);
	CHECK_OK(write_at(dir, &c, 2, "cdef"));
	CHECK_OK(write_at(dir, &c, 0, "XX"));
	CHECK_INT(c.offset, 6);
	c.offset = 1;
	CHECK_OK(archives_read(dir, &a, &c, 3));
	CHECK(bytes_eq_str(BYTES(c.data.data, c.data.len), "bcd"));
}
