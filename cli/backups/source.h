/* SPDX-License-Identifier: Apache-2.0 */
/* The backups that a command line names, with their key. */
#ifndef CLI_BACKUPS_SOURCE_H
#define CLI_BACKUPS_SOURCE_H

#include "master/backup/place.h"
#include "cli/grammar/call.h"

#define SOURCE_NODES "node://"

struct bucket_options {
	const char *endpoint, *region, *ca_file, *role_service;
	bool virtual_host;
	bool no_delete; /* Only `backup configure` has this option. */
};

/* With the credentials of the environment. `url` NULL: refuses the options, and returns no bucket. */
struct err *bucket_from_options(struct arena *a, const char *url, const struct bucket_options *o,
				Tripod__Backup__Bucket **ret) MUST_CHECK;

/* Needs source_deinit also after an error. */
struct source {
	struct bucket_options bucket;
	const char *key_file;
	const char *pki; /* Of this master, for the default key; NULL = there is none. */

	struct arena arena;
	struct recovery_key key;
	bool has_key;
	struct backup_place place;
	struct catalog catalog;
};
struct source source_of_call(const struct call *call);
struct err *source_read_key(struct source *s) MUST_CHECK;
/* Lists a directory, one file, s3://BUCKET/PREFIX, or the latest of node://ADDRESS,... */
struct err *source_open(struct source *s, const char *name) MUST_CHECK;
struct err *source_open_bucket(struct source *s, const Tripod__Backup__Bucket *bucket) MUST_CHECK;
/* `directory` as for node_store_use_directory; "": the disk of the node. */
struct err *source_open_node(struct source *s, const char *address,
			     const char *directory) MUST_CHECK;
bool source_is_on_nodes(const char *name);
/* The series that a restore reads, or the reason why it refuses. `prefix` may be NULL. */
struct err *source_choose(const struct source *s, const char *name, const char *prefix,
			  int64_t time_ms, const struct backup_series **ret) MUST_CHECK;
/* The newest series that this key opens; NULL: there is none. */
const struct backup_series *source_last_with_key(const struct source *s,
						 const struct recovery_key *key);
void source_deinit(struct source *s);
/* A file that is not encrypted, and so at best one of `tripod backup save FILE`. */
bool source_is_snapshot(const char *name);

#endif
