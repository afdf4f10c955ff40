/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The verbs on resources. Each takes over an authorized request whose body is complete and whose
 * options are parsed, and responds now or later.
 */
#ifndef API_SERVER_VERBS_VERBS_H
#define API_SERVER_VERBS_VERBS_H

#include "api/server/respond.h"

void verb_get(struct api_request *r);
void verb_list(struct api_request *r);
/* Responds with these objects as a LIST does, in slices. Takes the references; the array is in the
 * arena. (list.c) */
struct list_page {
	struct store_kv **kvs;
	size_t count;
	int64_t revision;
	const char *next;  /* Continue token; NULL = last page. */
	int64_t remaining; /* -1 = unknown. */
};
void list_respond(struct api_request *r, const struct list_page *page);
/*
 * Responds with objects that are computed from stored ones of another kind, in slices. Such a list
 * has one page, no resourceVersion, and is read from this member's memory. (list.c)
 */
struct list_source {
	struct type type;   /* Of the stored objects; the request's selectors apply to these. */
	const char *prefix; /* Of their keys. */
	/* Computes an object of the request's type. False: there is none for this stored object.
	 * Memory of r->a is freed after each object. */
	bool (*derive)(struct api_request *r, const struct store_kv *kv, struct value *ret);
};
void list_respond_derived(struct api_request *r, struct list_source source);
void verb_watch(struct api_request *r);
void watch_abort_sockets(struct api_server *s); /* Aborts the watches over WebSockets. */
/* Sets keys and value of a watch's cursor; bytes are borrowed from request and selector.
 * (watch_scope.c) */
struct selector;
void watch_scope(struct api_request *r, const struct selector *sel,
		 struct store_watch_config *config);
struct store_watch_value watch_value(const struct selector *sel);
void verb_create(struct api_request *r);
void verb_update(struct api_request *r);
void verb_patch(struct api_request *r);
void verb_delete(struct api_request *r);
void verb_delete_collection(struct api_request *r);
/* GET and LIST of ComponentStatus. (component_status.c) */
void component_status_run(struct api_request *r);
/* GET and LIST of metrics.k8s.io. (resource_metrics.c) */
void resource_metrics_run(struct api_request *r);

/* Key of the object with this name, and the prefix of all objects in the request's namespace (or of
 * the kind): "/registry/pods/ns/". In the arena. */
const char *request_key(struct api_request *r, const char *name);
const char *request_prefix(struct api_request *r);

/* Parses a resourceVersion; "" = 0. Returns NULL or an error message in the arena; like in
 * Kubernetes, each verb embeds it in its own text. (get.c) */
const char *api_parse_revision(struct arena *a, const char *text, int64_t *ret) MUST_CHECK;
/* The same for a list. BAD_REQUEST. */
struct err *api_list_revision(struct arena *a, const char *text, int64_t *ret) MUST_CHECK;
/* Converts the error of a barrier or wait for the client. */
struct err *api_read_error(struct api_request *r, const struct err *e) MUST_CHECK;
/* A read with a resourceVersion asks no leader, so it is refused while store_is_unreliable. */
struct err *api_check_local_read(struct api_request *r) MUST_CHECK;
bool api_key_exists(struct api_request *r, const char *key); /* In this member's memory. */
/* Reads an object of the core group from this member's memory, for the server's own use. (get.c) */
struct err *api_look_up(struct api_request *r, const char *resource, const char *ns,
			const char *name, struct value *ret) MUST_CHECK;
struct store *api_store(const struct api_server *s);
/*
 * Finds a served resource, built in or custom, in this member's memory. NULL: none. *ret_custom
 * owns schema and kind of a custom resource and must be released by custom_unref(); NULL for
 * built-in ones. (registry.c)
 */
const struct schema_kind *api_find_kind(struct api_server *s, const char *group,
					const char *version, const char *resource,
					const struct schema **ret_schema,
					struct custom **ret_custom);
/* The same without the schema of a custom resource (custom_kinds_head): enough to read keys and
 * metadata of its objects. */
const struct schema_kind *api_find_kind_head(struct api_server *s, const char *group,
					     const char *version, const char *resource,
					     const struct schema **ret_schema,
					     struct custom **ret_custom);
/* Finds a custom kind by apiVersion and kind: "example.com/v1", "Thing". Returns a reference; NULL:
 * none. */
struct custom *api_find_custom(struct api_server *s, const char *api_version, const char *kind);
/* Sets the request's kind from current memory; false: there is none, or it was deleted.
 * (registry.c) */
bool api_find_request_kind(struct api_request *r);
/* Takes over the reference and releases it with the request; NULL is allowed. */
void api_keep_custom(struct api_request *r, struct custom *custom);
void api_release_kinds(struct api_request *r); /* Called when the request is freed. */
/* Could this resource be defined by a CustomResourceDefinition? */
bool api_may_be_custom(const struct attributes *at);
/* Serves discovery, OpenAPI, health and similar paths after authorization. False: no such path.
 * (paths.c) */
bool api_non_resource_serve(struct api_request *r);
/* Errors 404 and 405 for unknown resources and unsupported verbs. (pipeline.c) */
struct err *api_no_such_resource(void) MUST_CHECK;
struct err *api_no_such_method(void) MUST_CHECK;
/* Starts the pipeline for a request whose header is complete. (pipeline.c) */
void api_request_begin(struct api_server *s, struct http_exchange *x);

/*
 * A write in rounds. `prepare` sees the stored object as this member has it (r->old,
 * r->old_revision; VALUE_NULL and 0 if absent) and fills r->object and r->commit, or fails. The
 * first round uses this member's memory. If it fails or the commit conflicts, the write is repeated
 * behind a read barrier, so errors that clients see are based on current state. *ret_done: nothing
 * needs to be stored, respond with r->object.
 */
struct write {
	struct err *(*prepare)(struct api_request *r, bool *ret_done);
	/* Responds after the commit; revision: of the stored object. */
	void (*respond)(struct api_request *r, int64_t revision);
	bool retry_conflict; /* Repeat after a conflict (the client sent no resourceVersion). */
	bool takes_unreadable; /* If the object cannot be decoded, r->old is null but has a revision. */
	/* Called after an error response; may be NULL. */
	void (*failed)(struct api_request *r);
};
void write_begin(struct api_request *r, const struct write *w, const char *key);
/* converted: the stored object in the request's version, converted by that revision of the
 * definition; takes the reference; NULL: none. */
void write_begin_converted(struct api_request *r, const struct write *w, const char *key,
			   struct store_kv *converted, int64_t definition);

/* Common steps of create and update after defaulting: admission, strategy and validation.
 * (object.c) */
struct err *object_create(struct api_request *r) MUST_CHECK;
/* *ret_stored is the object in its storage encoding, or empty if it changed after it was encoded. */
struct err *object_update(struct api_request *r, bool *ret_unchanged,
			  struct bytes *ret_stored) MUST_CHECK;
/* Whether r->object is terminating and waits for nothing more, so that its update deletes it. */
bool object_is_finalized(const struct api_request *r);

/* Compare uid and resourceVersion of r->object with the stored object. The uid in a patch is not a
 * precondition but validated as immutable. (update.c) */
struct err *api_check_uid(struct api_request *r) MUST_CHECK;
struct err *api_check_revision(struct api_request *r, bool must_name_it) MUST_CHECK;
/* Runs object_update and adds the change to r->commit, or the deletion if the last finalizer was
 * removed. (update.c) */
struct err *api_commit_update(struct api_request *r, bool *ret_done) MUST_CHECK;
/* The response to an update or patch, which may have created the object. (update.c) */
void api_respond_updated(struct api_request *r, int64_t revision);
/* Compares name and namespace of an object with the URL and fills in the namespace. BAD_REQUEST.
 * (update.c) */
struct err *api_check_names(struct api_request *r, struct value *object) MUST_CHECK;
/* The body of a subresource must contain the name in the URL. (update.c) */
struct err *api_check_url_name(struct api_request *r, const struct value *body) MUST_CHECK;
/* Applies the patch in the body, of any form, to a tree of r->type that is not a resource itself (a
 * Scale), and updates its managedFields. (patch.c) */
struct err *api_patch_any(struct api_request *r, const struct value *before,
			  struct value *ret) MUST_CHECK;
/* Adds the deletion of the key to r->commit, with the allocations that its strategy releases.
 * (delete.c) */
struct err *api_commit_delete(struct api_request *r, const char *key) MUST_CHECK;
/* Adds the DELETE of r->old to r->commit. *ret_gone: the object is deleted, otherwise r->object is
 * marked as terminating; *ret_done: nothing changes. (delete.c) */
struct err *api_prepare_delete(struct api_request *r, bool *ret_done, bool *ret_gone) MUST_CHECK;
/* Validates a new or changed object: metadata, schema (required, enum, minimum, immutable),
 * strategy. (validate.c) */
void api_validate_create(struct api_request *r, const struct strategy *st,
			 struct field_errors *errors);
void api_validate_update(struct api_request *r, const struct strategy *st,
			 struct field_errors *errors);
const char *api_time_text(struct api_request *r, int64_t seconds); /* RFC 3339, seconds. */
int64_t api_now_s(const struct api_request *r);                    /* Unix time. */
const char *api_now_text(struct api_request *r);
/* fieldManager, or the first word of the user agent. */
const char *api_manager_name(struct api_request *r);

#endif
