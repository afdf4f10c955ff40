/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manifests: files of a directory on the masters whose objects the leader applies and keeps applied.
 *
 *   scan.c (io)      directory -> files with their objects
 *   read.c (step)    text -> objects
 *   record.c (step)  what a file has created, as a ConfigMap
 *   refusal_adapter.c (step) an error of the API -> its cause, or an object to try instead
 *   next.c (step)    files, records and results -> the next API call
 *
 * master/control/control_manifests.c connects them.
 */
#ifndef MASTER_MANIFESTS_MANIFEST_H
#define MASTER_MANIFESTS_MANIFEST_H

#include "api/client/client.h"
#include "api/machinery/tripod/loss.h"
#include "api/machinery/value.h"
#include "base/os/dir_scan.h"
#include "base/map.h"

/* The field manager of applied objects. */
#define MANIFEST_MANAGER "tripod-manifests"
/* Label of the records. */
#define MANIFEST_LABEL "tripod.io/manifest"
/* Directories within directories. */
#define MANIFEST_DEPTH_MAX 8

/* ---- objects and files ---- */

struct manifest_object {
	const char *api_version, *kind;
	const char *ns; /* "" = none; after `resolved`, that of the object in the cluster. */
	const char *name;
	struct bytes json;
	bool kept; /* The file marks it to stay. */
	enum loss_content content;
	/* Progress, kept by next.c. */
	const char *resource; /* "deployments"; NULL = not known (yet). */
	bool tried;           /* In this attempt. */
	bool applied;         /* Its present content was applied once. */
	char *problem;        /* Of the last attempt; NULL = none. */
	bool missing;    /* The problem may solve itself: a kind or namespace does not exist yet. */
	bool overridden; /* The problem is that a later definition applies. */
	bool reported;   /* The problem was reported. */
	unsigned pruned; /* Unknown fields that were removed from `json`. */
	bool is_new;     /* This attempt has added it to the record. */
};

/* Reads all objects of a YAML or JSON text, also those in lists. CustomResourceDefinitions and Namespaces
 * come first. BAD_REQUEST names the document. Everything is in the arena. */
struct err *manifest_read(struct arena *a, struct bytes text, struct manifest_object **ret,
			  size_t *ret_count) MUST_CHECK;
/* The same for the archive of a static chart, whose one object is a Secret. */
struct err *manifest_read_archive(struct arena *a, const char *path, struct bytes archive,
				  struct manifest_object **ret, size_t *ret_count) MUST_CHECK;
/* Whether the object has the annotation helm.sh/resource-policy: keep. */
bool manifest_is_marked_to_stay(const struct value *object);

/* The message of a failed apply, without the syntax of Go. */
const char *manifest_refusal_explain(struct arena *a, const char *message);
/* k3s ignores unknown fields in the spec of a chart. Removes one that the message names and returns its key, or
 * NULL. The arena is that of the object. */
const char *manifest_refusal_prune(struct arena *a, struct manifest_object *o, const char *message);

struct manifest_file {
	struct arena arena;
	const char *path; /* Relative to the directory. */
	struct file_stamp stamp;
	uint64_t devices[MANIFEST_DEPTH_MAX + 1]; /* Of the directories on its path; 0 = none. */
	char hash[65];                            /* SHA-256 of the content. */
	const char *error;                        /* The content cannot be used; NULL = it can. */
	bool skipped; /* There is a file NAME.skip; this one has no objects. */
	struct manifest_object *objects;
	size_t count;
	/* Progress, kept by next.c. */
	uint64_t next_ms;  /* Time of the next attempt. */
	unsigned failures; /* Attempts in sequence in which an object failed. */
	bool begun;        /* An attempt is in progress. */
	bool recorded;     /* The record has its objects. */
	bool force;      /* The content is new: the attempt takes over fields of other managers. */
	bool tried;      /* An attempt has ended. */
	bool applied;    /* The last attempt succeeded for every object. */
	bool refused;    /* In the last attempt, the API did not take an object. */
	bool outdated;   /* Another master has applied a later version. */
	bool has_report; /* For manifest_report. */
};
void manifest_file_free(struct manifest_file *f);

/* The files of a directory, as far as they are settled (base/os/dir_scan.h). */
struct manifest_files {
	struct manifest_file **items; /* By path. */
	size_t count;
	struct dir_scan scan;
};
/* Reads what has changed since the last scan. Blocks; any thread. After an error the files are unchanged, and
 * the scan is not settled. */
struct err *manifest_files_scan(struct manifest_files *files, const char *directory) MUST_CHECK;
void manifest_files_deinit(struct manifest_files *files);

/* ---- records ---- */

struct manifest_entry {
	const char *api_version, *kind, *ns, *name;
	bool seen;                 /* This leader has found it in its own files. Not stored. */
	enum loss_content content; /* As it was seen last. Not stored. */
	/* The version in the cluster that was judged fit for deletion; "" = none. Not stored. */
	char uid[64], resource_version[24];
};
/* What the objects of a file are called in the cluster: the ConfigMap `name` in kube-system. */
struct manifest_record {
	struct arena arena;
	const char *name;
	const char *path;   /* Of the file. */
	const char *master; /* The master that applied it last. */
	/* What this leader has done in its term. Not stored, since no name or id proves what a disk had. */
	enum { RECORD_INHERITED, RECORD_REPORTED_MISSING, RECORD_APPLIED } state;
	const char *hash; /* Of the content that was applied completely; "" = none. */
	char *versions;   /* Short hashes of the last contents that were tried, the latest first. */
	struct manifest_entry *entries;
	size_t count, cap;
	bool dirty; /* Differs from the ConfigMap. */
	uint64_t next_ms;
	unsigned failures;
};
struct manifest_record *manifest_record_new(const char *path);
/* From the ConfigMap; NULL: it is not a record. */
struct manifest_record *manifest_record_read(const struct value *config_map);
/* The ConfigMap as JSON, to be applied. */
void manifest_record_write(const struct manifest_record *r, struct buf *out);
void manifest_record_add(struct manifest_record *r, const struct manifest_object *o);
/* `master` is about to apply the content with this hash. */
void manifest_record_begin(struct manifest_record *r, const char *master, const char *hash);
/* Whether the content with this hash was applied once, and has been replaced. */
bool manifest_record_supersedes(const struct manifest_record *r, const char *hash);
void manifest_record_free(struct manifest_record *r);

/* ---- decisions ---- */

/* An Event about a file. */
struct manifest_note {
	const char *path;
	const char *record; /* Name of the ConfigMap. */
	bool warning;
	const char *reason, *message;
};

struct manifest_state {
	const char *master; /* The name of this one. */
	bool is_sole_master;
	struct manifest_files files;
	struct manifest_record **records;
	size_t record_count;
	struct map kinds;   /* API version -> struct manifest_kinds. */
	struct arena arena; /* Of the current action. */
	/* Identity of each object -> its last definition (struct holding of next.c); valid while `held_valid`. */
	struct map held;
	struct arena held_arena;
	bool held_valid;
	/* Warnings for manifest_report, in their arena. */
	struct manifest_note *notes;
	size_t note_count, notes_reported;
	struct arena note_arena;
};

enum manifest_action_type {
	MANIFEST_WAIT,     /* Until the next scan. */
	MANIFEST_DISCOVER, /* Read the resources of target.group and version. */
	MANIFEST_APPLY,    /* Apply an object. */
	MANIFEST_RECORD,   /* Apply the ConfigMap of a record. */
	MANIFEST_INSPECT,  /* Read an object that is to be deleted. */
	MANIFEST_DELETE,   /* Delete an object; the body has the options. */
	MANIFEST_FORGET,   /* Delete the ConfigMap of a record. */
};
struct manifest_action {
	enum manifest_action_type type;
	struct client_target target;
	struct bytes body;
	bool force; /* Take over fields of other managers. */
	/* What the action belongs to, or NULL. */
	struct manifest_file *file;
	struct manifest_object *object;
	struct manifest_record *record;
	size_t entry;
};
/* Decides on the next call. Strings are valid until the next call of this function. */
struct manifest_action manifest_next(struct manifest_state *s, uint64_t now_ms);
struct manifest_result {
	enum err_code code; /* 0 = success */
	const char *message;
	struct bytes answer; /* Of MANIFEST_DISCOVER and MANIFEST_INSPECT, as JSON. */
};
void manifest_take_result(struct manifest_state *s, const struct manifest_action *action,
			  const struct manifest_result *result, uint64_t now_ms);
/* Files were scanned. */
void manifest_files_changed(struct manifest_state *s);

/* The next Event; false if there is none. Strings are valid until the next call. */
bool manifest_report(struct manifest_state *s, struct manifest_note *ret);
void manifest_state_deinit(struct manifest_state *s);

#endif
