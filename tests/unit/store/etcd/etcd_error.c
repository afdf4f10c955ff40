/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The store's errors as seen by an etcd client. gRPC statuses are the numbers of google.rpc.Code
 * that etcd 3.5 sends.
 */
#include "store/etcd/etcd_error.h"

#include "tests/lib/test.h"

TEST(etcd_error, texts_and_statuses_are_those_of_etcd)
{
	static const struct {
		enum err_code code;
		const char *message;
		int grpc;
		const char *want;
	} rows[] = {
		{ ERR_NOT_LEADER, "not leader", 14, "etcdserver: no leader" },
		{ ERR_UNAVAILABLE, "no leader in time", 14, "etcdserver: no leader" },
		{ ERR_TIMEOUT, "x", 14, "etcdserver: request timed out" },
		{ ERR_TOO_MANY_REQUESTS, "x", 8, "etcdserver: too many requests" },
		{ ERR_NO_SPACE, "x", 8, "etcdserver: mvcc: database space exceeded" },
		{ ERR_COMPACTED, "x", 11,
		  "etcdserver: mvcc: required revision has been compacted" },
		{ ERR_FUTURE_REVISION, "x", 11,
		  "etcdserver: mvcc: required revision is a future revision" },
		{ ERR_CLOSED, "x", 14, "etcdserver: server stopped" },
		{ ERR_NOT_FOUND, "etcdserver: requested lease not found", 5,
		  "etcdserver: requested lease not found" },
		{ ERR_NOT_FOUND, "etcdserver: key not found", 3, "etcdserver: key not found" },
		{ ERR_ALREADY_EXISTS, "x", 9, "etcdserver: lease already exists" },
		{ ERR_TOO_LARGE, "x", 3, "etcdserver: request is too large" },
		{ ERR_INVALID, "etcdserver: duplicate key given in txn request", 3,
		  "etcdserver: duplicate key given in txn request" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct err given = ERR_STATIC(rows[i].code, rows[i].message);
		struct err *got = etcd_error(&given);

		CHECK_STR(got->message, rows[i].want);
		CHECK_INT(err_code_grpc(got->code), rows[i].grpc);
		CHECK(got->is_static);
	}
}

TEST(etcd_error, an_unknown_error_keeps_its_code_and_text)
{
	struct err given = ERR_STATIC(ERR_INTERNAL, "an unknown error");
	struct err *got = etcd_error(&given);

	CHECK_STR(got->message, "an unknown error");
	CHECK_INT(got->code, ERR_INTERNAL);
	CHECK(got != &given);
	err_free(got);
}
