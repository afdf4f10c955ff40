/* SPDX-License-Identifier: Apache-2.0 */
/* The state of all masters, as they report it themselves. Blocking; for commands. */
#ifndef DAEMON_CLIENT_QUERY_H
#define DAEMON_CLIENT_QUERY_H

#include "daemon/client/masters.h"
#include "daemon/client/rpc.h"
#include "proto/out/tripod/state.pb-c.h"

struct master_status {
	const char *name;
	const char *address;
	const char *dir; /* Of its data; NULL = on another machine. */
	struct rpc rpc;
	ProtobufCAllocator allocator;
	Tripod__V1__ClusterStatus *answer; /* NULL = down. */
	const char *why;                   /* Of a member that is down. */
	const struct cause *cause;         /* Of that; may be NULL. */
	enum err_code code;
	bool has_refused; /* It has answered, but with an error. */
	/* Wall clock of this machine at the middle of the request, in ms. */
	int64_t queried_ms;
	int64_t half_trip_ms; /* The master read its clock at most this long before or after. */
};

struct query {
	struct masters *of;
	struct arena arena; /* Owns the answers. */
	struct master_status masters[CONFIG_MASTERS_MAX];
	size_t count;
	const char *socket; /* On a witness: where it answers, as the only one; else NULL. */
	/* Members that cannot be asked, as the answers describe them: the witness, on a witness the
 * masters, and with a kubeconfig the masters that this machine cannot reach. */
	const Tripod__V1__MemberStatus *others[CONFIG_MASTERS_MAX];
	size_t other_count;
};

/* Queries all masters at once, also members that are not in the configuration file, in at most 4 s. Strings belong
 * to `m`. Call query_free also after an error. */
struct err *query_masters(struct masters *m, struct query *ret) MUST_CHECK;
void query_free(struct query *q);
#define scoped_query __attribute__((cleanup(query_free))) struct query
/* Moves the times of an answer into the years 1970 to 9999, so that they can be subtracted and
 * formatted. query_masters does it for each answer. */
void query_limit_times(Tripod__V1__ClusterStatus *c);
bool query_has_leader(const struct query *q); /* A master that answered is in contact with one. */
size_t query_count_up(const struct query *q); /* Of count + other_count members. */
/* Returns NULL if every member is up, one leads, the others follow closely, and no alarm is raised. */
struct err *query_check_healthy(const struct query *q) MUST_CHECK;

/* A member as the answers describe it. */
struct member_row {
	const char *name, *role, *api, *etcd, *peer, *version;
	uint64_t id, term, applied, lag, last_log_term, last_log_index;
	char *const *set_aside;
	size_t set_aside_count;
	const char *hold;      /* Its reason; NULL: the cluster is not held. */
	const char *safe_mode; /* Its cause; NULL: it is not in safe mode. */
	int64_t expires_s;     /* 0 = unknown. */
	uint32_t repairs;
	bool up, witness, virtual_ip_missing, disputed, doubts_log, disk_full;
};
size_t query_count_rows(const struct query *q); /* The masters, then the others. */
struct member_row query_row(const struct query *q, size_t i);
/* The answer with the highest revision, or NULL. */
const Tripod__V1__ClusterStatus *query_newest(const struct query *q);

/* Targets for REST requests to each master that is ready. They borrow from `m`. */
struct ready_masters {
	struct request_target targets[CONFIG_MASTERS_MAX];
	const char *names[CONFIG_MASTERS_MAX];
	size_t count;         /* At least one. */
	struct value members; /* The names of all masters, as a list. */
};
/* Warns that the other masters get `subject` ("the names") later, unless that is NULL. */
struct err *query_ready(struct masters *m, const char *subject,
			struct ready_masters *ret) MUST_CHECK;

#endif
