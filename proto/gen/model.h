/* SPDX-License-Identifier: Apache-2.0 */
/* Data of the protoc plugin: the tables of proto/tables.h under construction. Single-threaded. */
#ifndef PROTO_GEN_MODEL_H
#define PROTO_GEN_MODEL_H

#include "base/map.h"
#include "google/protobuf/compiler/plugin.pb-c.h"
#include "proto/tables.h"

struct pool {
	struct arena *arena; /* Owns the strings of the index. */
	struct buf bytes;
	struct map index; /* String -> offset + 1. */
};

/* A message with data of its descriptor that is not in the table row. */
struct gen_message {
	struct schema_message row;
	const char *full_name; /* ".k8s.io.api.core.v1.Pod" */
	const char *id;        /* "CORE_V1_POD" */
	const char *hook_id;   /* "core_v1_pod"; NULL: no hook. */
	int form;              /* TYPE_OPTION__FORM__* */
	uint32_t doc;
	uint8_t laid_out; /* 1: in progress, 2: done. */
};

struct gen_field {
	struct schema_field row;
	const char *type_name; /* Full name of the message, or NULL. */
	uint32_t doc;
};

struct model {
	struct arena arena; /* Initialized by the caller. */
	struct pool strings;
	struct pool docs;
	struct map message_index; /* Full name -> index + 1. */
	struct map named;         /* "group/version.Name" -> struct gen_named. */

	struct gen_message *messages;
	struct gen_field *fields;
	uint16_t *by_number;
	uint16_t *flat;
	uint16_t *by_name;
	struct schema_extra *extras;
	struct schema_package *packages;
	struct schema_kind *kinds;
	struct schema_sub *subs;
	struct schema_column *columns;
	size_t message_count, field_count, flat_count, extra_count, package_count, kind_count,
		sub_count, column_count;
};

/* Returns the offset of a string and adds it if it is new. "" and NULL have offset 0. */
uint32_t pool_add(struct pool *p, const char *text);

/*
 * Returns the offset of a list of strings, terminated by an empty one. An empty list has offset 0.
 */
uint32_t pool_add_list(struct pool *p, char *const *items, size_t count);

/* Fills an empty model from the requested files. */
struct err *model_build(struct model *m,
			const Google__Protobuf__Compiler__CodeGeneratorRequest *request);

void model_deinit(struct model *m);

/* Write the tables as C, the header of message ids, and the list of defaulting hooks. */
void emit_tables(const struct model *m, struct buf *out);
void emit_ids(const struct model *m, struct buf *out);
void emit_hooks(const struct model *m, struct buf *out);

/* Writes a header with the numbers of the fields. It needs no model, so any .proto file will do. */
void emit_numbers(const Google__Protobuf__Compiler__CodeGeneratorRequest *request, struct buf *out);

#endif
