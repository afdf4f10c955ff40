/* SPDX-License-Identifier: Apache-2.0 */
/* For config*.c: values of configuration files, and all errors of a file at once. */
#ifndef DAEMON_CONFIG_CONFIG_READER_H
#define DAEMON_CONFIG_CONFIG_READER_H

#include <yyjson.h>

#include "api/machinery/value.h"
#include "daemon/config/config.h"

/* Adds an error (NULL: none) to the earlier ones, on a line of its own. Takes ownership of both. */
struct err *config_errors_add(struct err *all, struct err *e) MUST_CHECK;
/* Returns the name with the smallest edit distance to `text`, or NULL if none is similar. `next` returns the
 * candidates one after the other, then NULL. */
const char *config_name_like(const char *text, const char *(*next)(const void *data, size_t i),
			     const void *data);

/* config_file.c: the one parser of configuration files. NOT_FOUND: there is no such file. */
struct err *config_document_read(const char *path, yyjson_doc **ret) MUST_CHECK;
/* The same as a tree in the arena, with repeated keys as they are written. */
struct err *config_tree_read(struct arena *a, const char *path, struct value *ret) MUST_CHECK;

/* config_cloud.c: the key "cloud" of masters. */
struct err *config_read_cloud(struct config *c, yyjson_val *root, const char *file) MUST_CHECK;

/* config_witness.c: what the entries of `masters` with the key "witness" require. */
struct err *config_check_witness(const struct config *c, yyjson_val *root,
				 const char *file) MUST_CHECK;

/* config_site.c: the settings that a key of the table cannot hold. An error names file and key. */
struct err *config_read_network(struct config *c, const char *file) MUST_CHECK;
struct err *config_read_admission(struct config *c, yyjson_val *root, const char *file) MUST_CHECK;
/* After kubeReserved and systemReserved. */
struct err *config_read_devices(struct config_agent *c, yyjson_val *root,
				const char *file) MUST_CHECK;
struct err *config_read_features(struct config *c, yyjson_val *root, const char *file) MUST_CHECK;
struct err *config_read_shutdown(struct config_agent *c, yyjson_val *root,
				 const char *file) MUST_CHECK;
struct err *config_read_node(struct config_agent *c, yyjson_val *root, const char *file) MUST_CHECK;

#endif
