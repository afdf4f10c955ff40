/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Folders of immutable files below a root directory, which is created with the first file. A name is a
 * relative path whose components do not begin with a dot. All calls block; any thread.
 */
#ifndef AGENT_STORAGE_BACKUPS_FILES_H
#define AGENT_STORAGE_BACKUPS_FILES_H

#include "base/mem.h"

bool stored_file_name_is_valid(const char *name);

struct stored_file {
	const char *name; /* Without any folder. */
	int64_t bytes;
};
struct stored_listing {
	struct stored_file *files;
	size_t count;
};
/* Adds the files of a folder and of those directly in it. A missing folder is empty. */
struct err *stored_files_list(struct arena *a, const char *root, const char *folder,
			      struct stored_listing *out) MUST_CHECK;
struct err *stored_file_open(const char *root, const char *name, int *ret_fd,
			     int64_t *ret_bytes) MUST_CHECK;
/* Removes a file, or a folder with all that is in it. What is missing is no error. */
struct err *stored_files_remove(const char *root, const char *name) MUST_CHECK;

/* A file that is being written to `fd`, and has no name yet. */
struct stored_draft {
	char *path; /* NULL: there is none. */
	int fd;
};
struct err *stored_draft_begin(const char *root, struct stored_draft *ret) MUST_CHECK;
/*
 * Gives it its name, in a way that survives a power loss. `sha256` is what the content must hash to, in
 * hexadecimal, or NULL. No file is replaced: ALREADY_EXISTS, unless that file has the same content.
 */
struct err *stored_draft_publish(const struct stored_draft *d, const char *root, const char *name,
				 const char *sha256) MUST_CHECK;
void stored_draft_end(struct stored_draft *d); /* Also after a publish. Idempotent. */
struct err *stored_drafts_remove(const char *root) MUST_CHECK; /* None may be in use. */
/* Removes the drafts of other processes, which were killed. */
struct err *stored_drafts_remove_stale(const char *root) MUST_CHECK;

#endif
