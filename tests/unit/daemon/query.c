/* SPDX-License-Identifier: Apache-2.0 */
/* Answers of masters to `tripod status`. */
#include "daemon/client/query.h"

#include "tests/lib/test.h"

TEST(query, times_are_limited_to_the_years_1970_to_9999)
{
	static const struct {
		int64_t time, seconds, ms;
	} cases[] = {
		{ 0, 0, 0 },
		{ 1800000000, 1800000000, 1800000000 },
		{ 1800000000000, 253402300799, 1800000000000 },
		{ INT64_MAX, 253402300799, 253402300799999 },
		{ -1, 0, 0 },
		{ INT64_MIN, 0, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const int64_t t = cases[i].time;
		Tripod__V1__BackupStatus backup = { .full_ms = t, .local_ms = t, .s3_ms = t };
		Tripod__V1__MemberStatus self = { .certificates_expire_s = t, .backup = &backup };
		Tripod__V1__MemberStatus other = { .certificates_expire_s = t }, *others = &other;
		Tripod__V1__AgentStatus agent = { .certificate_expires_s = t }, *agents = &agent;
		Tripod__V1__OldCertificate user = { .seen_s = t }, *users = &user;
		Tripod__V1__ClusterStatus c = { .time_ms = t,
						.self = &self,
						.member = &others,
						.n_member = 1,
						.agent = &agents,
						.n_agent = 1,
						.old_certificate = &users,
						.n_old_certificate = 1 };

		query_limit_times(&c);
		CHECK_INT(c.time_ms, cases[i].ms);
		CHECK_INT(backup.full_ms, cases[i].ms);
		CHECK_INT(backup.local_ms, cases[i].ms);
		CHECK_INT(backup.s3_ms, cases[i].ms);
		CHECK_INT(self.certificates_expire_s, cases[i].seconds);
		CHECK_INT(other.certificates_expire_s, cases[i].seconds);
		CHECK_INT(agent.certificate_expires_s, cases[i].seconds);
		CHECK_INT(user.seen_s, cases[i].seconds);
	}
}
