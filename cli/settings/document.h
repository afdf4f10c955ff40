/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster as one document: an object with a member for each key and section that is set.
 * `reports` is an object with the report of each master under its name. Results borrow from the arguments.
 */
#ifndef CLI_SETTINGS_DOCUMENT_H
#define CLI_SETTINGS_DOCUMENT_H

#include "api/server/settings/table.h"
#include "daemon/config/layers.h"

bool document_same(struct arena *a, const struct value *x,
		   const struct value *y);                         /* Accepts NULL. */
const char *document_text(struct arena *a, const struct value *v); /* On one line, for people. */
/* The names of the members that differ, as a list. */
struct value document_changes(struct arena *a, const struct value *from, const struct value *to);
/* A copy with DOCUMENT_HIDDEN in place of each secret. */
struct value document_hide(struct arena *a, const struct value *document);
/* Replaces each DOCUMENT_HIDDEN by the secret that `current` (may be NULL) has in its place. */
struct err *document_reveal(struct arena *a, struct value *document,
			    const struct value *current) MUST_CHECK;

struct document_entry {
	enum document_source {
		SOURCE_DEFAULT,
		SOURCE_SETTING,
		SOURCE_FILE,
		SOURCE_FILES_DIFFER
	} source;
	struct value value; /* Null: there is none. If files differ: the value of each master. */
};
struct document_entry document_find_key(struct arena *a, const struct value *current,
					const struct value *reports, const struct config_key *k);
/* Removes the keys that only repeat the masters' files, and refuses changes of fixed keys. */
struct err *document_drop_file_keys(struct arena *a, struct value *wanted,
				    const struct value *current,
				    const struct value *reports) MUST_CHECK;
/* What the cluster deletes once it has `wanted` in place of `current`, as a list of texts. */
struct err *document_list_losses(struct arena *a, const struct value *current,
				 const struct value *wanted, const struct value *reports,
				 struct value *ret) MUST_CHECK;

#endif
