/* SPDX-License-Identifier: Apache-2.0 */
/* The record, the packet filter, and copies as files. */
#include <stdio.h>

#include "agent/network/proxy/proxy.h"
#include "agent/storage/replicated/filter_rules.h"
#include "agent/storage/replicated/kernel/kernel.h"
#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "base/rand.h"
#include "tests/lib/test.h"

/* JSON with ' instead of ". */
static struct replicated_record read_status(struct arena *a, const char *status)
{
	char *text = arena_printf(a, "{'status':{%s}}", status);
	struct value object;

	for (char *c = text; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	CHECK_OK(json_parse(a, BYTES_STR(text), &object));
	json_numbers(&object);
	return replicated_read(a, &object);
}

TEST(replicated_record, every_field_is_written_and_compared)
{
	static const char *const fields[] = {
		"'phase':'x'",
		"'message':'x'",
		"'claim':'x'",
		"'wantedWriter':'x'",
		"'writer':'x'",
		"'writerAddress':'x'",
		"'writerProblem':'x'",
		"'epoch':1",
		"'counter':1",
		"'comparing':true",
		"'comparedTime':'2026-01-01T00:00:00Z'",
		"'differingBytes':1",
		"'number':1",
		"'state':'Current'",
		"'percent':1",
		"'session':1",
		"'servedSession':1",
		"'address':'x'",
		"'port':1",
		"'bytes':-1",
		"'problem':'x'",
		"'away':true",
		"'blank':true",
		"'retiring':true",
		"'predecessor':1",
		"'errors':1",
		"'stalls':1",
		"'rewrite':true",
		"'empty':true",
		"'mapRequest':1",
		"'mapAnswer':1",
		"'filledTime':'2026-01-01T00:00:00Z'",
		"'staleTime':'2026-01-01T00:00:00Z'",
		"'avoidedNode':'x'",
		"'repair':'x'",
		"'checksums':true",
		"'damagedTime':'2026-01-01T00:00:00Z'",
		"'restored':true",
		"'stamp':1",
		"'ownConnection':'Blocked'",
		"'repairResult':'x'",
		"'unhealthyTime':'2026-01-01T00:00:00Z'",
	};
	scoped_arena a = { 0 };
	const struct replicated_record empty = read_status(&a, "'copies':[{'node':'a'}]");

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		const struct replicated_record r =
			read_status(&a, arena_printf(&a, "%s,'copies':[{'node':'a',%s}]", fields[i],
						     fields[i]));
		struct value object = value_object();
		struct replicated_record again;

		value_set(&a, &object, "status", replicated_status(&a, &r));
		again = replicated_read(&a, &object);
		if (replicated_same_status(&r, &empty) || !replicated_same_status(&r, &again))
			test_fail(__FILE__, __LINE__, "%s", fields[i]);
	}
}

#define COPIES(a, b) "'copies':[{'node':'a'" a "},{'node':'b'" b "}]"
#define CURRENT      ",'state':'Current'"

TEST(replicated_record, a_node_changes_only_its_own_part)
{
	static const struct {
		const char *old, *next, *allowed;
	} cases[] = {
		{ COPIES("", ""), COPIES(",'bytes':1", ""), "a" },
		{ COPIES("", ""), COPIES(CURRENT, ""), "" },
		{ "'writer':'c'," COPIES("", ""), "'writer':'c'," COPIES(CURRENT, ""), "c" },
		{ "'writer':'c'," COPIES("", ""), "'writer':'c'," COPIES("", ",'servedSession':1"),
		  "b" },
		{ "'writer':'c'," COPIES("", ""), "'writer':'c'," COPIES(",'state':'Removed'", ""),
		  "" },
		{ "'wantedWriter':'c'", "'wantedWriter':'c','writer':'c'", "c" },
		{ "'wantedWriter':'c'", "'wantedWriter':'c','writer':'a'", "" },
		{ "'wantedWriter':'c','writer':'a'", "'wantedWriter':'c','writer':'c'", "" },
		{ "'writer':'a'", "", "a" },
		{ "'writer':'a'", "'writer':'a','counter':9", "a" },
		{ "'writer':'a'", "'writer':'a','counter':10", "" },
		{ "'writer':'a'," COPIES("", ""), "'writer':'a'," COPIES("", ",'session':1"), "" },
		{ "'wantedWriter':'c'", "'wantedWriter':'c','writer':'c','epoch':1,'blank':true",
		  "c" },
		{ "'writer':'c','epoch':1", "'writer':'c','epoch':1,'blank':true", "" },
		{ "'blank':true," COPIES("", ""), COPIES(",'bytes':1", ""), "" },
		{ COPIES("", ""), COPIES("", ",'predecessor':1"), "" },
		{ COPIES("", ",'predecessor':1"), COPIES("", ""), "b" },
		{ COPIES("", ",'errors':1,'stalls':1,'rewrite':true"), COPIES("", ""), "" },
		{ "'repair':'xfs'," COPIES("", ""), COPIES("", ""), "" },
		{ "'writer':'c','restored':true," COPIES("", ""), "'writer':'c'," COPIES("", ""),
		  "" },
		{ COPIES("", ""), COPIES(",'stamp':1", ""), "a" },
		{ "'writer':'c'," COPIES("", ""), "'writer':'c'," COPIES("", ",'errors':1"), "c" },
		{ "'writer':'c'", "'writer':'c','repair':'xfs'", "" },
		{ "'writer':'c','repair':'xfs'", "'writer':'c','repairResult':'x'", "c" },
		{ "", "'wantedWriter':'c'", "" },
		{ "'writer':'c'," COPIES("", ",'checksums':true"), "'writer':'c'," COPIES("", ""),
		  "abc" },
		{ COPIES("", ",'state':'Removed'"), "'copies':[{'node':'a'}]", "b" },
		{ COPIES("", CURRENT), "'copies':[{'node':'a'}]", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct replicated_record old = read_status(&a, cases[i].old),
					       next = read_status(&a, cases[i].next);

		for (char node[] = "a"; node[0] <= 'c'; node[0]++)
			if (replicated_node_may_change(&old, &next, node) !=
			    (strstr(cases[i].allowed, node) != NULL))
				test_fail(__FILE__, __LINE__, "case %zu, node %s", i, node);
	}
}

TEST(replicated_record, salvage_ends_all_sessions_and_neither_creates_nor_deletes_data)
{
	scoped_arena a = { 0 };
	struct replicated_record r =
		read_status(&a, "'writer':'a','epoch':3,'counter':6,'blank':true," COPIES(
					CURRENT, ",'number':6,'predecessor':2"));

	CHECK(replicated_salvage(&r, "b", 2, 100));
	CHECK(r.epoch > 6 && r.writer[0] == '\0' && !r.is_blank);
	CHECK(r.copies[0].session > r.epoch && r.copies[1].session > r.epoch);
	CHECK(r.copies[0].state == COPY_STALE && r.copies[0].is_retiring);
	CHECK(r.copies[1].state == COPY_CURRENT && r.copies[1].number == 2);
	CHECK_INT(r.copies[1].predecessor, 0);
	CHECK_INT(r.copies[1].bytes, COPY_BYTES_LOST);
}

static const char *rules_of(struct arena *a, const char *status, const char *node)
{
	const struct replicated_record r = read_status(a, status), *records[] = { &r };
	scoped_buf text = { 0 };

	filter_rules_write(records, 1, node, &text);
	return strstr(arena_text(a, buf_bytes(&text)), "add rule");
}

#define RULE(text) "add rule " FILTER_TABLE " " text "\n"

TEST(replicated_filter, admits_only_the_writer_and_takes_only_addresses)
{
	static const char status[] = "'writer':'a','writerAddress':'fd00::1'," COPIES(
		",'address':'1.1.1.1 accept;','port':10600", ",'address':'10.0.0.2','port':10601");
	scoped_arena a = { 0 };

	CHECK_STR(rules_of(&a, status, "a"),
		  RULE("leaving ip daddr 127.0.0.1 tcp dport 10600 drop")
			  RULE("arriving ip daddr 127.0.0.1 tcp dport 10600 iif lo ct mark set ct "
			       "mark or " PROXY_MARK_ADMITTED " accept")
				  RULE("leaving ip daddr 10.0.0.2 tcp dport 10601 drop")
					  RULE("arriving drop"));
	CHECK_STR(rules_of(&a, status, "b"),
		  RULE("arriving ip6 saddr fd00::1 tcp dport 10601 ct mark set ct mark "
		       "or " PROXY_MARK_ADMITTED " accept") RULE("arriving drop"));
	CHECK_STR(rules_of(&a,
			   "'writer':'a','writerAddress':'10.0.0.1'," COPIES(
				   "", ",'address':'245.98.46.233','port':10601"),
			   "b"),
		  RULE("arriving ip saddr 10.0.0.1 tcp dport 10601 iifname \"tripod-wg\" ct mark "
		       "set ct mark "
		       "or " PROXY_MARK_ADMITTED " accept") RULE("arriving drop"));
}

/* Later releases must read this. */
TEST(replicated_layout, the_label_and_the_bitmap_have_their_format)
{
	static const uint8_t stored[LAYOUT_BLOCK] = "Tripod copy 1\n\0\0\0\0\0\x40\x01";
	static uint8_t block[LAYOUT_BITMAP_BYTES];

	CHECK_INT(layout_read_label(block), 0);
	CHECK_INT(layout_read_label(stored), INT64_C(5) << 30);
	layout_write_label(block, INT64_C(5) << 30);
	CHECK(memcmp(block, stored, sizeof(stored)) == 0);
	block[23] = 0x80;
	CHECK_INT(layout_read_label(block), 0);
	block[256] = 7;
	layout_write_bitmap_superblock(block, 1 << 30);
	CHECK(memcmp(block, "bitm\4\0\0\0", 8) == 0 && memcmp(block + 52, "\0\0\0\1", 4) == 0);
	CHECK_INT(block[256], 7);
}

TEST(replicated_layout, lists_of_bits_are_complete_and_fit_into_sysfs)
{
	enum { COUNT = 20000 };
	static uint8_t bitmap[LAYOUT_BITMAP_BYTES], listed[COUNT / 8];
	uint64_t seed = test_seed();

	for (size_t i = 0; i < sizeof(bitmap); i++)
		bitmap[i] = (uint8_t)rng_next_of_seed(&seed);
	for (int64_t chunk = 0; chunk < COUNT;) {
		scoped_buf list = { 0 };
		int first, last, len;

		layout_list_bits(bitmap, &chunk, COUNT, &list);
		buf_add_byte(&list, '\0');
		CHECK(list.len < 4096);
		for (char *at = (char *)list.data; sscanf(at, "%d-%d%n", &first, &last, &len) == 2;
		     at += len)
			for (; first <= last; first++)
				listed[first / 8] |= (uint8_t)(1 << first % 8);
	}
	CHECK(memcmp(listed, bitmap + 256, sizeof(listed)) == 0);
}

TEST(replicated_storage, a_lost_copy_is_not_made_again_and_a_huge_one_is_refused)
{
	static struct job_request request = {
		{ JOB_PREPARE, .number = 1, .bytes = REPLICATED_BYTES_MAX }, "v"
	};
	scoped_arena a = { 0 };
	struct kernel_volume k = kernel_volume_of(&a, "v");
	int64_t bytes;

	k.request = &request;
	snprintf(request.storage, sizeof(request.storage), "%s", test_dir());
	CHECK_STR(k.array,
		  "md_tripodaf63eb4c86020609"); /* The next release finds it by this name. */
	CHECK_ERR(storage_prepare(&k, &bytes), ERR_NOT_FOUND);
	CHECK_INT(bytes, COPY_BYTES_LOST);
	request.job.origin = ORIGIN_NEW_STALE;
	CHECK_ERR(storage_prepare(&k, &bytes), ERR_NO_SPACE);
	CHECK_INT(bytes, 0);
	CHECK_OK(storage_delete(&k));
	CHECK_INT(rmdir(request.storage), 0);
}

TEST(replicated_storage, a_new_copy_trusts_no_file_of_its_name)
{
	static struct job_request request = {
		{ JOB_PREPARE, .number = 1, .bytes = REPLICATED_BYTES_MIN }, "v"
	};
	scoped_arena a = { 0 };
	struct kernel_volume k = kernel_volume_of(&a, "v");
	uint8_t block[LAYOUT_BLOCK];
	scoped_err struct err *unsupported = NULL;
	const char *path;
	int64_t bytes;

	k.request = &request;
	snprintf(request.storage, sizeof(request.storage), "%s", test_dir());
	path = arena_printf(&a, "%s/v.1", request.storage);
	layout_write_label(block, REPLICATED_BYTES_MIN);
	CHECK_OK(file_write(path, BYTES(block, sizeof(block)), 0600));
	CHECK_INT(truncate(path, LAYOUT_DATA_AT + REPLICATED_BYTES_MIN), 0);
	unsupported = device_transfer(path, false, 0, block, sizeof(block));
	if (unsupported != NULL) { /* Before Linux 6.6, tmpfs has no direct I/O. */
		CHECK_ERR(storage_prepare(&k, &bytes), unsupported->code);
		return;
	}
	for (int is_new = 0; is_new < 2; is_new++) {
		request.job.origin = is_new ? ORIGIN_NEW_STALE : ORIGIN_EXISTING;
		CHECK_OK(storage_prepare(&k, &bytes));
		CHECK_OK(device_transfer(path, false, LAYOUT_BITMAP_AT, block, sizeof(block)));
		CHECK_INT(block[256], is_new ? 0xff : 0);
		CHECK(!layout_is_marked_empty(block));
	}
	layout_write_stamp(block, (struct layout_stamp){ 41, 3 });
	CHECK_OK(device_transfer(path, true, LAYOUT_STAMP_AT, block, sizeof(block)));
	CHECK_OK(storage_read_stamp(&k, &bytes));
	CHECK_INT(bytes, 42);
}

TEST(replicated_storage, a_copy_that_is_damaged_or_cannot_grow_stays_as_it_is)
{
	static const struct {
		bool has_label;
		int64_t data_bytes;
		enum err_code code;
		int64_t reported;
	} cases[] = {
		{ false, REPLICATED_BYTES_MIN, ERR_CORRUPT, COPY_BYTES_LOST },
		{ true, REPLICATED_BYTES_STEP, ERR_CORRUPT, COPY_BYTES_LOST },
		{ true, REPLICATED_BYTES_MIN, ERR_NO_SPACE, REPLICATED_BYTES_MIN },
	};
	static struct job_request request = {
		{ JOB_PREPARE, .number = 1, .bytes = REPLICATED_BYTES_MAX }, "v"
	};
	scoped_arena a = { 0 };
	struct kernel_volume k = kernel_volume_of(&a, "v");

	k.request = &request;
	snprintf(request.storage, sizeof(request.storage), "%s", test_dir());
	CHECK_INT(chdir(test_dir()), 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		uint8_t label[LAYOUT_BLOCK] = "damaged", after[LAYOUT_BLOCK];
		scoped_err struct err *no_direct_io = NULL;
		int64_t bytes;
		dev_t device;

		if (cases[i].has_label)
			layout_write_label(label, REPLICATED_BYTES_MIN);
		CHECK_OK(file_write("v.1", BYTES(label, sizeof(label)), 0600));
		CHECK_INT(truncate("v.1", LAYOUT_DATA_AT + cases[i].data_bytes), 0);
		no_direct_io = device_transfer("v.1", false, 0, after, sizeof(after));
		if (no_direct_io != NULL)
			return;
		CHECK_ERR(storage_prepare(&k, &bytes), cases[i].code);
		CHECK_INT(bytes, cases[i].reported);
		CHECK_OK(device_measure("v.1", &device, &bytes));
		CHECK_INT(bytes, LAYOUT_DATA_AT + cases[i].data_bytes);
		CHECK_OK(device_transfer("v.1", false, 0, after, sizeof(after)));
		layout_add_checksums_id(after, 0);
		CHECK(memcmp(label, after, sizeof(label)) == 0);
	}
}

TEST(replicated_layout, stamps_tell_whether_the_bitmaps_suffice)
{
	static const struct {
		struct layout_stamp current, stale;
		bool suffice;
	} cases[] = {
		{ { 9, 5 }, { 5, 5 }, true },
		{ { 9, 5 }, { 5, 4 }, true },  /* It failed between the two rounds. */
		{ { 3, 0 }, { 0, 0 }, true },  /* It missed the first start. */
		{ { 9, 7 }, { 5, 5 }, false }, /* Another copy has replaced it. */
		{ { 9, 5 }, { 7, 7 }, false }, /* The current one was replaced. */
	};
	uint8_t block[LAYOUT_BLOCK];

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		layout_write_stamp(block, cases[i].stale);
		CHECK(block[0] == cases[i].stale.number && block[8] == cases[i].stale.oldest);
		CHECK_INT(layout_bitmaps_suffice(cases[i].current, layout_read_stamp(block)),
			  cases[i].suffice);
	}
}
