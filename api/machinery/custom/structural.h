/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The structural schema of a custom resource: a tree built from OpenAPI v3 (JSONSchemaProps) that
 * is walked in parallel with an object. Immutable. Equal subtrees without rules are one node, so a
 * node's address does not identify a position in the tree.
 *
 * The schema tables (fields, list types) are derived from this tree (custom_tables.c). What they
 * cannot express (limits, patterns, junctors, rules) is read here.
 */
#ifndef API_MACHINERY_CUSTOM_STRUCTURAL_H
#define API_MACHINERY_CUSTOM_STRUCTURAL_H

#include "api/machinery/regexp/regexp.h"
#include "api/machinery/value.h"
#include "base/map.h"

enum json_type {
	JSON_ANY, /* No type specified. */
	JSON_OBJECT,
	JSON_ARRAY,
	JSON_STRING,
	JSON_INTEGER,
	JSON_NUMBER,
	JSON_BOOLEAN,
};
const char *json_type_name(enum json_type t); /* "object"; "" for JSON_ANY. */

enum { STRUCTURAL_LIST_ATOMIC, STRUCTURAL_LIST_SET, STRUCTURAL_LIST_MAP };

struct cel_program;
struct cel_type;
struct structural;

struct structural_property {
	const char *name;
	size_t name_len;
	const struct structural *schema;
};

/* One of x-kubernetes-validations. */
struct structural_rule {
	const char *rule, *message, *message_expression, *reason, *field_path;
	bool optional_old_self, has_optional_old_self;
	/* Set by custom_rules_compile(); NULL before, and if the rule is invalid. */
	struct cel_program *program, *message_program;
	const struct cel_type *self;
	bool is_transition; /* Refers to the old value. */
	/* field_path in the form of error messages; NULL if there is none. */
	const char *shown_path;
};

struct structural {
	uint8_t type;      /* enum json_type */
	uint8_t list_type; /* x-kubernetes-list-type */
	bool nullable, preserve, embedded, int_or_string;
	bool atomic;         /* x-kubernetes-map-type: atomic */
	bool maps;           /* additionalProperties is set and allows any other member. */
	bool forbids_others; /* additionalProperties: false */
	bool exclusive_maximum, exclusive_minimum;
	bool has_default, has_maximum, has_minimum, has_multiple_of;
	bool has_rules;    /* In this node or below. */
	bool has_list_map; /* In this node or below. */
	const struct structural *items, *additional, *not_;
	const struct structural_property *properties; /* Sorted by name. */
	const struct structural *const *all_of, *const *any_of, *const *one_of;
	const char *const *required, *const *list_keys;
	const struct value *enums;
	const uint32_t *defaulted; /* Positions of the properties with a default. */
	struct structural_rule *rules;
	uint32_t property_count, all_of_count, any_of_count, one_of_count, required_count,
		list_key_count, enum_count, rule_count, defaulted_count;
	struct value def;
	double maximum, minimum, multiple_of;
	/* -1: not specified. */
	int64_t max_length, min_length, max_items, min_items, max_properties, min_properties;
	uint64_t min_size; /* The fewest bytes of a value as JSON. 0: it has no type in CEL. */
	const char *pattern, *format; /* NULL: not specified. */
	struct regexp *regexp;
};

/* Owns what the tree needs besides its arena. */
struct structural_set {
	struct arena *arena;
	bool shape_only; /* Skip patterns and rules: for pruning and defaults. */
	struct regexp **regexps;
	size_t regexp_count;
	struct cel_program **programs;
	size_t program_count;
	size_t nodes;
};

/*
 * Builds the tree from a JSONSchemaProps, canonical or as JSON; copies everything. Returns NULL
 * without a schema. TOO_LARGE: more than LIMIT_CRD_SCHEMA_NODES nodes. Ignores invalid parts such
 * as patterns that do not compile, which the validation of the definition rejects.
 */
struct err *structural_new(struct structural_set *set, const struct value *schema,
			   const struct structural **ret) MUST_CHECK;
void structural_set_deinit(struct structural_set *set); /* Does not free the arena. */

const struct structural *structural_property(const struct structural *s, struct bytes name);
/*
 * The schema of a member: that of the property, or of additionalProperties; NULL if there is none.
 */
const struct structural *structural_member(const struct structural *s, struct bytes name);
/* "apiVersion", "kind", "metadata" */
bool structural_is_meta(struct bytes name);

/* Index of the items of an old list by their map keys, to correlate them with those of a new list.
 * `list`: the schema of the list. Items of other lists are not correlated. */
struct old_items {
	const struct structural *list;
	struct map by_key;
	struct arena *arena;
};
void old_items_open(struct old_items *o, struct arena *a, const struct structural *list,
		    const struct value *old);
/* Returns NULL if there is none. */
const struct value *old_items_find(const struct old_items *o, const struct value *item);
void old_items_close(struct old_items *o);
/* Whether the value is unchanged. Items of list-maps may be in another order. */
bool structural_is_unchanged(struct arena *a, const struct structural *s, const struct value *old,
			     const struct value *v);

#endif
