/* SPDX-License-Identifier: Apache-2.0 */
/* The masters of the cluster, as one of them reports them. */
#ifndef CLI_JOIN_MEMBERS_H
#define CLI_JOIN_MEMBERS_H

#include "daemon/client/request.h"
#include "proto/out/tripod/state.pb-c.h"

struct query;
struct members_count {
	size_t masters;
	bool witness;
	size_t voters, working; /* Of the voters. */
	size_t full;            /* Voters that would work if their disks had space. */
	size_t down;
	char first_down[64]; /* Its name. */
};
/* Without the member of that id; 0 = all. */
struct members_count members_count(const Tripod__V1__ClusterStatus *s, uint64_t without);
struct members_count members_count_answers(const struct query *q); /* As each reports itself. */
/* How many more may fail. Negative: the working ones are no majority. */
int64_t members_spare(struct members_count count);
/* Waits until the master that answers votes in the cluster, and counts the members. */
struct err *members_wait_voter(const struct request_target *to, const char *who, long timeout_s,
			       struct members_count *ret_count) MUST_CHECK;
/* "2 masters: neither may fail; add a master or a witness" */
const char *members_describe(struct arena *a, struct members_count count);

#endif
