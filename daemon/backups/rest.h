/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of restic's REST protocol (doc/REST_backend.rst there), and who may make them. Pure. */
#ifndef DAEMON_BACKUPS_REST_H
#define DAEMON_BACKUPS_REST_H

#include "api/machinery/tripod/volume_tasks.h"

#define REST_LIST_TYPE "application/vnd.x.restic.rest.v2"

enum rest_verb { REST_CREATE, REST_LIST, REST_STAT, REST_GET, REST_PUT, REST_DELETE, REST_ERASE };
enum rest_type { REST_CONFIG, REST_KEYS, REST_LOCKS, REST_SNAPSHOTS, REST_INDEX, REST_DATA };

struct rest_request {
	enum rest_verb verb;
	enum rest_type type;
	const char *repository;
	const char *name;   /* In the store, with the layout of a local restic repository. */
	const char *sha256; /* Of the file's content; NULL = any. */
	const char *unless; /* A put is forbidden once this file exists; NULL = none. */
	const char *prefix; /* Of the names in a list; NULL = any. */
};
struct err *rest_parse_file_verb(const char *method, struct rest_request *r) MUST_CHECK;
/* `parts` are the components of the path after BACKUP_STORE_PATH. */
struct err *rest_parse_request(struct arena *a, const char *method, const char *const *parts,
			       size_t count, struct rest_request *ret) MUST_CHECK;
/* Takes the header Range, which may be empty. False: it selects nothing of such a file. */
bool rest_parse_range(struct bytes header, int64_t file_bytes, int64_t *ret_offset,
		      int64_t *ret_bytes);
/* `listing` begins empty. The name must need no escapes in JSON. */
void rest_listing_add(struct buf *listing, const char *name, int64_t bytes);
struct bytes rest_listing_end(struct buf *listing);
bool rest_allows(enum backup_access access, const struct rest_request *r);

/* What the masters have permitted a node, for as long as they repeat it. */
struct backup_grant {
	char *repository, *task;
	/* The common name of its certificate, and its header Authorization. */
	char *user, *authorization;
	char *target; /* The bucket or the directory, as in struct backup_target. "": the node's disk. */
	enum backup_access access;
	uint64_t until_ms;
	bool was_full; /* A put of the task was refused for lack of room. */
};
struct backup_grants { /* Zeroed: none. */
	struct backup_grant *items;
	size_t count, cap;
};
/* Applies a document for BACKUP_GRANT_PATH. */
struct err *backup_grants_apply(struct backup_grants *g, const struct value *document,
				uint64_t now_ms, bool *ret_was_full) MUST_CHECK;
/* One that allows the request, or NULL. Valid until the next change. */
struct backup_grant *backup_grants_find(const struct backup_grants *g, const char *user,
					struct bytes authorization, const struct rest_request *r,
					uint64_t now_ms);
void backup_grants_deinit(struct backup_grants *g);

#endif
