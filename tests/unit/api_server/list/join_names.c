/* SPDX-License-Identifier: Apache-2.0 */
/* Names and addresses for which a joining node gets no certificate. */
#include "api/server/join/join_names.h"

#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

static struct err *check_claim(const struct join_claim *c, const struct value *node)
{
	static const char *const virtual_ips[] = { "10.0.0.100", "fd00::100" };

	TRY(join_claim_check_services(c, virtual_ips));
	TRY(join_claim_check_reserved(c));
	TRY(join_claim_check_master(c, "M1", "https://10.0.0.1:6443"));
	TRY(join_claim_check_master(c, "m2", "https://[fd00::2]:6443"));
	TRY(join_claim_check_master(c, "m3", ""));
	return join_claim_check_node(c, node);
}

TEST(join_claim, names_nothing_that_is_taken)
{
	static const struct {
		struct join_claim claim;
		const char *refusal; /* NULL = accepted. */
	} cases[] = {
		{ { "n2", "10.0.0.5" }, NULL },
		{ { "websvc", "fd00::5" }, NULL },
		{ { "n2.cluster.local", "169.254.7.7" }, NULL },
		{ { "kubernetes", "10.0.0.5" }, "name of the cluster's API" },
		{ { "kubernetes.default", "10.0.0.5" }, "name of a Service" },
		{ { "hook.shop.svc", "10.0.0.5" }, "name of a Service" },
		{ { "kubernetes.default.svc.cluster.local", "10.0.0.5" }, "name of a Service" },
		{ { "localhost", "10.0.0.5" }, "name of every machine" },
		{ { "m1", "10.0.0.5" }, "name of a master" },
		{ { "10.0.0.5", "10.0.0.5" }, NULL },
		{ { "10.0.0.1", "10.0.0.5" }, "name of the master 'M1'" },
		{ { "10.0.0.100", "10.0.0.5" }, "name of the cluster's API" },
		{ { "10.96.0.1", "10.0.0.5" }, "name of a Service" },
		{ { "10.244.3.7", "10.0.0.5" }, "name of a pod" },
		{ { "127.0.0.1", "10.0.0.5" }, "name of every machine" },
		{ { "10.0.0.4", "10.0.0.5" }, "belongs to the node 'n1'" },
		{ { "n1.example.com", "10.0.0.5" }, "belongs to the node 'n1'" },
		{ { "n2", "10.0.0.100" }, "virtual IP" },
		{ { "n2", "fd00:0::0100" }, "virtual IP" },
		{ { "n2", "10.96.0.1" }, "address of Services" },
		{ { "n2", "10.244.3.7" }, "address of pods" },
		{ { "n2", "127.0.0.2" }, "no single machine" },
		{ { "n2", "::1" }, "no single machine" },
		{ { "n2", "0.0.0.0" }, "no single machine" },
		{ { "n2", "10.0.0.1" }, "the master 'M1'" },
		{ { "n2", "fd00::2" }, "the master 'm2'" },
		{ { "n2", "10.0.0.4" }, "belongs to the node 'n1'" },
	};
	scoped_arena a = { 0 };
	struct value node;

	CHECK_OK(json_parse(
		&a,
		BYTES_STR("{\"metadata\":{\"name\":\"n1\"},\"status\":{\"addresses\":["
			  "{\"address\":\"10.0.0.4\"},{\"address\":\"n1.example.com\"}]}}"),
		&node));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_err struct err *e = check_claim(&cases[i].claim, &node);
		const char *said = e == NULL ? "accepted" : e->message;
		const char *wanted = cases[i].refusal == NULL ? "accepted" : cases[i].refusal;

		CHECK_STR(strstr(said, wanted) != NULL ? wanted : said, wanted);
	}
}

TEST(join_claim, a_new_address_is_the_source_of_the_request)
{
	const struct join_claim v4 = { "n", "10.0.0.5" }, v6 = { "n", "fd00::5" };

	CHECK_OK(join_claim_check_source(&v4, "10.0.0.5:4000"));
	CHECK_OK(join_claim_check_source(&v4, "[::ffff:10.0.0.5]:4000"));
	CHECK_OK(join_claim_check_source(&v6, "[fd00::5]:4000"));
	CHECK_ERR(join_claim_check_source(&v4, "10.0.0.55:4000"), ERR_FORBIDDEN);
	CHECK_ERR(join_claim_check_source(&v6, "10.0.0.5:4000"), ERR_FORBIDDEN);
	CHECK_ERR(join_claim_check_source(&v4, ""), ERR_FORBIDDEN);
}
