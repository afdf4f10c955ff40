/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Settings that change while the agent runs. The last valid text is kept in a file, so that an
 * invalid one changes nothing, even after a restart. Functions block; one thread at a time for each
 * copy.
 */
#ifndef AGENT_RUNTIME_IMAGE_SOURCES_SETTINGS_KEPT_H
#define AGENT_RUNTIME_IMAGE_SOURCES_SETTINGS_KEPT_H

#include "base/mem.h"

typedef struct err *settings_check(struct bytes text, const void *data);

struct kept_settings {
	/* Input: the present text, or why it cannot be read. Output: the text to use, and why that is
	 * an earlier one. */
	struct buf text;
	struct err *problem;
};
/* Sets the input. A path that is NULL or "", or names no file, gives an empty text. */
void kept_settings_read(struct kept_settings *k, const char *path);
/* Saves a new text in `copy` if `check` accepts it, and otherwise returns to the text of `copy`. */
void kept_settings_settle(struct kept_settings *k, const char *copy, settings_check *check,
			  const void *data);
void kept_settings_deinit(struct kept_settings *k);

/* The fault that the functions above would find; keeps nothing. */
struct err *settings_check_file(const char *path, settings_check *check,
				const void *data) MUST_CHECK;
/* Checks a registries.yaml with the certificates and keys that it names. */
struct err *settings_check_registries(struct bytes text, const void *unused) MUST_CHECK;
/* The same for that of the cluster, which may name no file: its author could make a node use any key. */
struct err *settings_check_shared(struct bytes text, const void *unused) MUST_CHECK;
/* Also refuses what nodes skip, so that no command reports a login as in effect that no node uses. */
struct err *settings_check_shared_strictly(struct bytes text) MUST_CHECK;
/* Docker's file of logins in this directory (may be NULL), on the heap. NULL: there is none. */
char *settings_find_logins(const char *dir);
struct err *settings_check_logins(struct bytes text, const void *unused) MUST_CHECK;
/* Checks a CredentialProviderConfig, and that its programs are in the directory `dir`. */
struct err *settings_check_providers(struct bytes text, const void *dir) MUST_CHECK;

#endif
