/* SPDX-License-Identifier: Apache-2.0 */
/* A configuration file as a tree, for commands that read or change single keys. */
#ifndef DAEMON_CONFIG_CONFIG_FILE_H
#define DAEMON_CONFIG_CONFIG_FILE_H

#include "api/machinery/value.h"

/*
 * NAME.yaml stands in for a NAME.json that does not exist. Callers keep using the name that ends in
 * .json, as service units do, and all readers of configurations look for both.
 */
const char *config_file_find(struct arena *a, const char *path);
bool config_file_exists(const char *path);
const char *config_file_yaml_name(struct arena *a, const char *path); /* `path` if there is none. */

/* Accepts the same texts as the daemons. Everything is in the arena. NOT_FOUND: there is no such file. */
struct err *config_file_read(struct arena *a, const char *path, struct value *ret) MUST_CHECK;
/* YAML reads a mistyped "key: value" as a text if no other key follows. Names the mistake, if it knows it. */
struct err *config_check_mistyped(const struct value *document) MUST_CHECK;
/* Replaces the file durably, with mode 0600. A file in YAML stays YAML and keeps its comments. */
struct err *config_file_write(const char *path, const struct value *config) MUST_CHECK;
/* Appends one top-level key with its value. */
void config_yaml_write(struct buf *out, struct bytes key, const struct value *v);

/*
 * What a daemon starts with although it is probably a mistake; NULL = nothing. The messages have a line for
 * each finding.
 */
struct config_findings {
	struct err *lost;     /* Keys that are there twice, or unknown within a list. */
	struct err *doubtful; /* Keys without effect, relative paths. */
};
struct config_findings config_file_review(const char *path);

#endif
