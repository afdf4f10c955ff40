/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of the conditions under which an expired certificate is replaced. */
#include "api/server/join/join_readmission.h"

#include "api/machinery/codec/json.h"
#include "store/store.h"
#include "tests/lib/test.h"

#define AT(second) "\"1970-01-01T00:00:" #second "Z\""
#define PERMITTED  "{\"data\":{\"a.b\":" AT(31) "}}"
#define NODE(created, ready)                                                                       \
	"{\"metadata\":{\"creationTimestamp\":" AT(                                                \
		created) "},"                                                                      \
			 "\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"" ready     \
			 "\"}]}}"
#define SEEN_ON(day)                                                                               \
	"{\"metadata\":{\"creationTimestamp\":\"1970-01-01T00:00:10Z\"},\"status\":{"              \
	"\"conditions\":"                                                                          \
	"[{\"type\":\"Ready\",\"lastHeartbeatTime\":\"1970-01-0" #day "T00:00:00Z\"}]}}"
#define URL    "https://[fd00::3]:2380"
#define REMOTE "[fd00::3]:40000"

static const struct value *parse(struct arena *a, const char *json)
{
	struct value *v = ARENA_NEW(a, struct value);

	if (json == NULL)
		return NULL;
	CHECK_OK(json_parse(a, BYTES_STR(json), v));
	return v;
}

TEST(join_readmission, a_node_must_be_permitted_and_missed)
{
	static const struct {
		const char *secret, *node;
		int64_t expired_s;
		enum err_code code;
		int64_t not_before_s;
	} table[] = {
		{ PERMITTED, NODE(10, "Unknown"), 20, ERR_OK },
		{ PERMITTED, NODE(10, "False"), 20, ERR_OK },
		{ PERMITTED, NODE(10, "True"), 20, ERR_CONFLICT },
		{ PERMITTED, NODE(21, "Unknown"), 20, ERR_FORBIDDEN },
		{ PERMITTED, SEEN_ON(2), 20, ERR_OK },
		{ PERMITTED, SEEN_ON(3), 20, ERR_FORBIDDEN },
		{ PERMITTED, NODE(10, "True"), 50, ERR_OK, 40 },
		{ NULL, NODE(10, "Unknown"), 50, ERR_FORBIDDEN, 40 },
		{ PERMITTED, NULL, 20, ERR_FORBIDDEN },
		{ PERMITTED, NODE(10, "Unknown"), 31, ERR_PRECONDITION },
		{ NULL, NODE(10, "Unknown"), 20, ERR_FORBIDDEN },
		{ "{\"data\":{\"a.b\":" AT(30) "}}", NODE(10, "Unknown"), 20, ERR_FORBIDDEN },
		{ "{\"data\":{\"a\":" AT(31) "}}", NODE(10, "Unknown"), 20, ERR_FORBIDDEN },
		{ "{\"data\":{\"a.b\":\"always\"}}", NODE(10, "Unknown"), 20, ERR_FORBIDDEN },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		const struct readmission r = { "a.b", table[i].not_before_s, table[i].expired_s, 30,
					       parse(&a, table[i].secret) };
		scoped_err struct err *e = readmission_check_node(&r, parse(&a, table[i].node));

		CHECK_INT(e == NULL ? ERR_OK : e->code, table[i].code);
	}
}

TEST(join_readmission, a_witness_must_be_permitted_and_missed)
{
	static const struct store_member others[] = {
		{ .peer_url = URL, .name = "a.b" },
		{ .peer_url = URL, .name = "a", .witness = true },
		{ .peer_url = URL, .name = "a.b", .witness = true, .reachable = true },
		{ .peer_url = "https://[fd00::4]:2380", .name = "a.b", .witness = true },
		{ .name = "a.b", .witness = true },
	};
	struct store_status st = {
		.members = { { .peer_url = URL, .name = "a.b", .witness = true } },
		.member_count = 1
	};
	struct readmission r = { "a.b", 0, 20, 30, NULL };
	scoped_arena a = { 0 };

	CHECK_ERR(readmission_check_witness(&r, &st, REMOTE), ERR_FORBIDDEN);
	r.secret = parse(&a, PERMITTED);
	CHECK_OK(readmission_check_witness(&r, &st, REMOTE));
	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		st.members[0] = others[i];
		CHECK_ERR(readmission_check_witness(&r, &st, REMOTE), ERR_FORBIDDEN);
	}
}
