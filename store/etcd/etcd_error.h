/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd's error texts. Clients compare them verbatim (clientv3's table of known errors), so each is
 * defined here once, with the code whose gRPC status is etcd's. All are static: grpc_finish accepts
 * them, and freeing them has no effect.
 */
#ifndef STORE_ETCD_ETCD_ERROR_H
#define STORE_ETCD_ETCD_ERROR_H

#include "base/err.h"

#define ETCD_ERRORS(X)                                                                             \
	X(key_not_provided, BAD_REQUEST, "etcdserver: key is not provided")                        \
	X(key_not_found, BAD_REQUEST, "etcdserver: key not found")                                 \
	X(value_provided, BAD_REQUEST, "etcdserver: value is provided")                            \
	X(lease_provided, BAD_REQUEST, "etcdserver: lease is provided")                            \
	X(too_many_ops, BAD_REQUEST, "etcdserver: too many operations in txn request")             \
	X(duplicate_key, BAD_REQUEST, "etcdserver: duplicate key given in txn request")            \
	X(invalid_sort, BAD_REQUEST, "etcdserver: invalid sort option")                            \
	X(request_too_large, BAD_REQUEST, "etcdserver: request is too large")                      \
	X(compacted, COMPACTED, "etcdserver: mvcc: required revision has been compacted")          \
	X(future_revision, FUTURE_REVISION,                                                        \
	  "etcdserver: mvcc: required revision is a future revision")                              \
	X(no_space, NO_SPACE, "etcdserver: mvcc: database space exceeded")                         \
	X(too_many_requests, TOO_MANY_REQUESTS, "etcdserver: too many requests")                   \
	X(lease_not_found, NOT_FOUND, "etcdserver: requested lease not found")                     \
	X(lease_exists, PRECONDITION, "etcdserver: lease already exists")                          \
	X(lease_ttl_too_large, FUTURE_REVISION, "etcdserver: too large lease TTL")                 \
	X(no_leader, UNAVAILABLE, "etcdserver: no leader")                                         \
	X(not_leader, PRECONDITION, "etcdserver: not leader")                                      \
	X(leader_changed, UNAVAILABLE, "etcdserver: leader changed")                               \
	X(stopped, UNAVAILABLE, "etcdserver: server stopped")                                      \
	X(timed_out, UNAVAILABLE, "etcdserver: request timed out")                                 \
	X(bad_transferee, PRECONDITION, "etcdserver: bad leader transferee")                       \
	X(member_not_found, NOT_FOUND, "etcdserver: member not found")                             \
	X(not_enough_started, PRECONDITION,                                                        \
	  "etcdserver: re-configuration failed due to not enough started members")                 \
	X(auth_not_enabled, PRECONDITION, "etcdserver: authentication is not enabled")             \
	X(corrupt, CORRUPT, "etcdserver: corrupt cluster")                                         \
	/* Our own, for cases that etcd does not have. */                                          \
	X(response_too_large, TOO_MANY_REQUESTS,                                                   \
	  "etcdserver: response is too large: ask with a limit")                                   \
	X(too_many_leases, TOO_MANY_REQUESTS, "etcdserver: too many leases")                       \
	X(not_caught_up, UNAVAILABLE, "etcdserver: this member does not have the store yet")       \
	X(own_keys, FORBIDDEN,                                                                     \
	  "etcdserver: permission denied: only the cluster writes keys that begin with "           \
	  "/registry/, /tripod/ or /tripod-")                                                      \
	X(hidden_values, FORBIDDEN,                                                                \
	  "etcdserver: permission denied: hidden values cannot be compared or sorted")             \
	X(plain_snapshot, FORBIDDEN,                                                               \
	  "etcdserver: permission denied: a snapshot could show Secrets that are not encrypted; "  \
	  "see 'tripod encryption status', or use 'tripod backup save'")                           \
	X(no_room_for_copy, NO_SPACE, "etcdserver: the disk has no space for a copy of the store") \
	X(no_member_changes, UNIMPLEMENTED,                                                        \
	  "etcdserver: member changes are not offered over this API")                              \
	X(no_corrupt_alarm, UNIMPLEMENTED,                                                         \
	  "etcdserver: the alarm CORRUPT cannot be raised by hand")                                \
	X(no_downgrade, UNIMPLEMENTED, "etcdserver: downgrade is not offered")                     \
	X(no_auth, UNIMPLEMENTED,                                                                  \
	  "etcdserver: users and roles are not offered: clients are known by their certificates")

#define ETCD_ERROR_DECLARE_(name, code, text) extern struct err etcd_err_##name;
ETCD_ERRORS(ETCD_ERROR_DECLARE_)
#undef ETCD_ERROR_DECLARE_

/*
 * Converts an error of the store for an etcd client: by its text if that is in the table, else by
 * its code; other errors are copied. The caller keeps `e`. Never NULL. The caller owns the result,
 * which may be static.
 */
struct err *etcd_error(const struct err *e) MUST_CHECK;

#endif
