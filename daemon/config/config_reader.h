/* SPDX-License-Identifier: Apache-2.0 */
/* The table of configuration keys (keys.tbl), and the reader that it drives. */
#ifndef DAEMON_CONFIG_CONFIG_READER_H
#define DAEMON_CONFIG_CONFIG_READER_H

#include "daemon/config/config_file.h"

enum config_daemon { CONFIG_MASTER, CONFIG_AGENT };

enum config_type {
	KEY_TEXT,
	KEY_PATH,
	KEY_NUMBER,
	KEY_FRACTION, /* A double above 0, up to 1. */
	KEY_DURATION, /* Its field and range are in ms; -1 is "forever". */
	KEY_FLAG,
	KEY_OBJECT,
	KEY_LIST,     /* Of objects if the key has members, else of strings. */
	KEY_MAP,      /* A string for each name. */
	KEY_SWITCHES, /* True or false for each name. */
};

/* The scopes from SCOPE_ALIKE on are compared between masters, and `join` copies those after it. */
enum config_scope {
	SCOPE_MACHINE,
	SCOPE_ALIKE,   /* Only in files. All masters should have it, perhaps with other paths. */
	SCOPE_FIXED,   /* Only in files, although it describes the cluster. */
	SCOPE_RESTART, /* A setting of the cluster that a daemon reads at its start. */
	SCOPE_LIVE,    /* A setting of the cluster that applies at once. */
};

enum {
	KEY_REQUIRED = 1,
	KEY_WITNESS = 2, /* The file of a witness may have it. */
	KEY_EMPTY = 4,   /* A string may be empty. */
	KEY_PARSED = 8,  /* Only `parse` writes the field. */
	/* Files that worked must still work: a relative path or an unknown member is only a warning. */
	KEY_LENIENT = 16,
	KEY_BYTES = 32, /* A number may also be a quantity such as 4Gi. */
	/*
	 * A switch that is on, and no longer offered. Where a file or the settings have it off, it stays off,
	 * so that an upgrade overrules nobody.
	 */
	KEY_RETIRED = 64,
};

/* A value of the right type and range, or one item of a list or map. */
struct config_item {
	const struct config_key *key;
	struct arena *a;
	void *field;
	const char *name; /* In a map. */
	const char *text;
	struct value value;
};

struct config_key {
	const char *name; /* NULL ends a table. */
	enum config_type type;
	enum config_scope scope;
	/* Offsets of the field; 0: that daemon lacks the key. Members use `master`, within their object. */
	uint16_t master, agent;
	/* The size of an item, and the distance from the field to the number of items. The field is an
	 * array of `max` items, or a pointer if `max` is 0. */
	uint16_t size, count;
	unsigned flags;
	int64_t min, max;
	const char *const *choices;
	const struct config_key *members;
	struct err *(*parse)(const struct config_item *item); /* Checks or converts further. */
	const char *fallback; /* The default. "./name" is beside the configuration file. */
	const char *needs;    /* The key without which this one has no effect. */
	const char *reason;   /* Why `tripod settings` cannot change a key of SCOPE_FIXED. */
	const char *heading;  /* Of the group in the manual that begins here. */
	const char *help;     /* Markdown. */
};
extern const struct config_key config_keys[];
#define EACH_CONFIG_KEY(k)                                                                         \
	const struct config_key *k = config_keys;                                                  \
	k->name != NULL;                                                                           \
	k++

static inline size_t config_key_offset(const struct config_key *k, enum config_daemon d)
{
	return d == CONFIG_MASTER ? k->master : k->agent;
}

static inline bool config_key_is_retired(const struct config_key *k)
{
	return (k->flags & KEY_RETIRED) != 0;
}

/* The first row of that name or former name, or NULL. */
const struct config_key *config_key_find(struct bytes name);
const char *config_key_former_name(const struct config_key *k); /* NULL: it had no other. */
struct value config_key_default(const struct config_key *k);    /* Null if the key has none. */
/* "a number from 1 to 64" */
const char *config_key_describe(struct arena *a, const struct config_key *k);
/* Durations as configurations have them: "90s", "24h", "forever". */
bool config_duration_read(const struct value *v, int64_t *ret_ms);

struct config_reader {
	struct arena *a;
	const char *file; /* NULL: the keys come from no file. */
	enum config_daemon daemon;
	struct err *errors; /* The caller frees these and the findings. */
	struct config_findings findings;
};
/* Fills `into` from defaults and `object`. Returns the valid keys of `object` in canonical form. */
struct value config_read(struct config_reader *r, const struct config_key *keys,
			 const struct value *object, void *into);
/* Adds a line that begins with the name of the file to r->errors or to one of r->findings. */
void config_note(struct config_reader *r, struct err **to, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* config_file_read of r->file, with a finding for each repeated key. */
struct err *config_tree_read(struct config_reader *r, struct value *ret) MUST_CHECK;

/* Adds an error (NULL: none) to the earlier ones, on a line of its own. Takes ownership of both. */
struct err *config_errors_add(struct err *all, struct err *e) MUST_CHECK;
/* Returns the name with the smallest edit distance to `text`, or NULL if none is similar. `next` returns the
 * candidates one after the other, then NULL. */
const char *config_name_like(const char *text, const char *(*next)(const void *data, size_t i),
			     const void *data);

#endif
