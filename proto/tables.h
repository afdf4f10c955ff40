/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The const tables that proto/gen makes of the .proto files: layout only, no functions.
 * api/machinery/schema.h is how to read them.
 *
 * Names are offsets into one pool of NUL-terminated strings and references are indexes, so that the
 * built-in tables have no relocations: they stay in read-only pages that every process of the
 * program shares, and a page is read only when it is used. A list of strings is stored as its
 * strings one after another, ended by an empty one. Offset 0 is the empty string and means
 * "absent". A custom resource definition becomes a struct schema of the same layout on the heap.
 */
#ifndef PROTO_TABLES_H
#define PROTO_TABLES_H

#include <stdint.h>

enum field_type {
	FIELD_BOOL,
	FIELD_INT32,
	FIELD_INT64,
	FIELD_DOUBLE,
	FIELD_STRING,
	FIELD_BYTES, /* JSON: base64. */
	FIELD_MESSAGE,
	FIELD_SELF, /* A message whose JSON form is that of its only field. */
	FIELD_TIME, /* JSON: RFC 3339 in seconds; protobuf: {seconds = 1, nanos = 2}. */
	FIELD_MICRO_TIME,
	FIELD_DURATION,      /* JSON: Go's text; protobuf: {nanoseconds = 1}. */
	FIELD_QUANTITY,      /* JSON: canonical text; protobuf: {string = 1}. */
	FIELD_INT_OR_STRING, /* protobuf: {type = 1, intVal = 2, strVal = 3}. */
	FIELD_RAW,           /* Any JSON; protobuf: {raw = 1}. */
	FIELD_SCHEMA_OR_ARRAY,
	FIELD_SCHEMA_OR_BOOL,
	FIELD_SCHEMA_OR_STRINGS,
	FIELD_ANY, /* Run-time tables only: any JSON value, not stored as protobuf. */
	FIELD_TYPE_COUNT
};

enum field_shape { SHAPE_SINGLE, SHAPE_LIST, SHAPE_MAP };

/* How server-side apply merges a list. */
enum list_type { LIST_UNSET, LIST_ATOMIC, LIST_SET, LIST_MAP };

#define FIELD_PTR       UINT32_C(0x1) /* Absent and zero differ. Otherwise protobuf writes it always. */
#define FIELD_ALWAYS    UINT32_C(0x2) /* JSON writes it when empty too. */
#define FIELD_OMIT_ZERO UINT32_C(0x4) /* JSON leaves out a zero struct or time. */
#define FIELD_REQUIRED  UINT32_C(0x8) /* As published in OpenAPI. */
#define FIELD_INLINE                                                                               \
	UINT32_C(0x10) /* The message's fields are members of the parent's JSON object. */
#define FIELD_IS_ATOMIC         UINT32_C(0x20) /* One owner for the whole map or struct. */
#define FIELD_GRANULAR          UINT32_C(0x40) /* One owner a key although the type is atomic. */
#define FIELD_IMMUTABLE         UINT32_C(0x80)
#define FIELD_HAS_DEFAULT       UINT32_C(0x100)
#define FIELD_PUBLISHED         UINT32_C(0x200) /* OpenAPI contains the default. */
#define FIELD_HAS_ENUM          UINT32_C(0x400)
#define FIELD_PATCH_MERGE       UINT32_C(0x800) /* Strategic merge patch. */
#define FIELD_PATCH_REPLACE     UINT32_C(0x1000)
#define FIELD_PATCH_RETAIN_KEYS UINT32_C(0x2000)
#define FIELD_GATE_OFF          UINT32_C(0x4000) /* A gate that the field itself is behind is off. */
/* Run-time tables: `message` counts in the built-in schema. */
#define FIELD_BUILTIN UINT32_C(0x8000)
/* Run-time tables: null means nothing, since the field is not nullable and has no default. */
#define FIELD_NEVER_NULL UINT32_C(0x10000)
#define FIELD_HAS_MIN    UINT32_C(0x20000)
/* JSON writes it when it is absent: computed from the other flags. */
#define FIELD_SHOWN_ABSENT UINT32_C(0x40000)

struct schema_field {
	uint32_t name; /* JSON name. */
	uint32_t flags;
	uint16_t number;  /* Protobuf number; 0 = none. */
	uint16_t slot;    /* Place in the flat list of its own message; inline: place of the first
			     field of the inlined message. */
	uint16_t message; /* FIELD_MESSAGE, FIELD_SELF, SCHEMA_OR_*: index of the message. */
	uint16_t extra;   /* Index into extras; 0 = none. */
	uint8_t type;     /* enum field_type, of the element or the map value. */
	uint8_t shape;    /* enum field_shape. */
	uint8_t list;     /* enum list_type. */
	uint8_t name_len; /* 0 = to be measured. */
};

/* What few fields have. All are string offsets but min. */
struct schema_extra {
	uint32_t def;    /* Default; see FIELD_HAS_DEFAULT (it may be the empty string). */
	uint32_t values; /* Enum: list. */
	uint32_t keys;   /* List map keys: list. */
	uint32_t merge_key;
	uint32_t gate;
	uint32_t gate_state;
	uint32_t named; /* Go's name of the type: "v1.PullPolicy". */
	uint32_t union_name;
	uint32_t type_meta; /* "group/version.Kind" shown in nested objects of a kind. */
	uint32_t markers;
	int64_t min;
};

#define MESSAGE_TYPE_META  0x1 /* JSON begins with kind and apiVersion. */
#define MESSAGE_ATOMIC     0x2
#define MESSAGE_NO_OPENAPI 0x4
#define MESSAGE_JSON_ONLY  0x8
#define MESSAGE_UNION      0x10
#define MESSAGE_ANY_GVK    0x20
#define MESSAGE_DEFAULTS   0x40 /* Defaults in itself or below. */
#define MESSAGE_INLINES    0x80 /* Has inline fields. */
/* Holds a map of quantities, in itself or below: whose values are rounded by defaulting. */
#define MESSAGE_QUANTITIES 0x100
#define MESSAGE_PRESERVE   0x200 /* Run-time tables: unknown fields stay. */
#define MESSAGE_GATED      0x400 /* Has FIELD_GATE_OFF in itself or below. */

struct schema_message {
	uint32_t name;        /* "PodSpec". */
	uint32_t first_field; /* Its fields in declared order: fields[first_field ..],
				 by_number[first_field ..]. */
	uint32_t first_flat;  /* Its JSON fields in output order, inlined ones in place:
				 flat[first_flat ..], by_name[first_flat ..]. */
	uint16_t field_count;
	uint16_t flat_count;
	uint16_t package;
	uint16_t flags;
	uint16_t kind; /* Index into kinds + 1; 0 = none. */
	uint16_t hook; /* Defaulting function + 1; 0 = none. */
	uint32_t introduced;
};

#define SCHEMA_NOT_LISTED 0xffff

struct schema_package {
	uint32_t package; /* "k8s.io.api.apps.v1" */
	uint32_t group;   /* "apps"; "" is core when version is set. */
	uint32_t version; /* 0: no API group. */
	uint16_t order;   /* In /apis, or SCHEMA_NOT_LISTED. */
	uint16_t preferred;
	uint16_t group_priority;
	uint16_t version_priority;
};

enum verb {
	VERB_CREATE,
	VERB_DELETE,
	VERB_DELETECOLLECTION,
	VERB_GET,
	VERB_LIST,
	VERB_PATCH,
	VERB_UPDATE,
	VERB_WATCH,
	VERB_COUNT
};

#define KIND_NAMESPACED           0x1
#define KIND_STATUS               0x2
#define KIND_SCALE                0x4
#define KIND_NOT_STORED           0x8
#define KIND_STORAGE_JSON         0x10
#define KIND_GENERATION           0x20
#define KIND_CREATE_ON_UPDATE     0x40
#define KIND_UNCONDITIONAL_UPDATE 0x80
#define KIND_STATUS_RESET         0x100
#define KIND_STATUS_KEPT          0x200
#define KIND_CUSTOM               0x400 /* Run-time tables: a custom resource. */

struct schema_kind {
	uint16_t message;
	uint16_t flags;
	uint16_t verbs; /* Bit i: enum verb i. */
	uint16_t first_sub;
	uint16_t sub_count;
	uint16_t first_column;
	uint16_t column_count;
	uint16_t pad;
	uint32_t plural; /* 0: no resource of its own. */
	uint32_t singular;
	uint32_t shorts;          /* List. */
	uint32_t categories;      /* List. */
	uint32_t prefix;          /* Key prefix below /registry. */
	uint32_t storage_version; /* "group/version". */
	uint32_t storage_hash;
	uint32_t generation_on; /* List. */
	uint32_t gc_default;
	uint32_t warning; /* Of every request; 0 = none. */
	uint32_t scale_replicas;
	uint32_t scale_ready;
	uint32_t scale_selector;
};

struct schema_sub {
	uint32_t name;
	uint32_t kind; /* "group/version.Kind"; 0 = the kind itself. */
	uint32_t verbs;
};

enum column_type { COLUMN_STRING, COLUMN_INTEGER, COLUMN_BOOLEAN, COLUMN_DATE, COLUMN_NUMBER };

struct schema_column {
	uint32_t name;
	uint32_t format;
	uint32_t cell;
	uint8_t type; /* enum column_type */
	uint8_t priority;
	uint16_t pad;
};

struct custom;
struct schema {
	const struct custom
		*custom; /* Run-time tables: what else the kind has (api/machinery/custom). */
	const char *strings;
	const struct schema_field *fields;
	const uint16_t *by_number; /* Parallel to fields: a message's local field indexes in rising
				      protobuf number. */
	const uint16_t *flat;      /* Indexes into fields. */
	const uint16_t
		*by_name; /* Parallel to flat: a message's slots in rising JSON name (memcmp). */
	const struct schema_extra *extras;
	const struct schema_message *messages;
	const struct schema_package *packages;
	const struct schema_kind *kinds;
	const struct schema_sub *subs;
	const struct schema_column *columns;
	const uint32_t *docs; /* One a message, then one a field: offsets into doc_strings; 0 =
				 none. NULL in run-time tables. */
	const char *doc_strings;
	uint32_t field_count;
	uint16_t message_count;
	uint16_t package_count;
	uint16_t kind_count;
};

/* The built-in kinds. Generated: proto/out/k8s_tables.c. */
extern const struct schema schema_builtin;

#endif
