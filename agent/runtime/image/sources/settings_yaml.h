/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Strict reading of YAML files that contain passwords: errors name the place and never a value.
 * Scalars are text as written, so `password: 0123` is no number. Null counts as absent. Pure.
 */
#ifndef AGENT_RUNTIME_IMAGE_SOURCES_SETTINGS_YAML_H
#define AGENT_RUNTIME_IMAGE_SOURCES_SETTINGS_YAML_H

#include "api/machinery/value.h"

struct err *settings_parse(struct arena *a, struct bytes text, struct value *ret) MUST_CHECK;
/* keys: the allowed ones, as "a, b"; NULL = any. */
struct err *settings_check_map(const struct value *map, const char *keys) MUST_CHECK;
/* The same for one member of a map. */
struct err *settings_check_key(const struct value *map, size_t place, const char *keys) MUST_CHECK;
struct err *settings_check_list(const struct value *list) MUST_CHECK;
/* *ret is in the arena; NULL if the member is absent or empty. */
struct err *settings_get_text(struct arena *a, const struct value *map, const char *key,
			      const char **ret) MUST_CHECK;
/* *ret is in the arena and NULL-terminated. */
struct err *settings_get_texts(struct arena *a, const struct value *map, const char *key,
			       const char ***ret) MUST_CHECK;
struct err *settings_get_flag(struct arena *a, const struct value *map, const char *key,
			      bool *ret) MUST_CHECK;

#endif
