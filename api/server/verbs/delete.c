/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: DELETE of an object (API conventions, "Deletion"; rest.BeforeDelete and the generic
 * registry).
 *
 *   finalizers or a grace period  ->  sets deletionTimestamp; 200 with the object (Kubernetes does
 *                                     not use 202 here)
 *   otherwise                     ->  deletes the object; Status Success, or the object for kinds
 *                                     that return it
 *
 * propagationPolicy adds finalizers for the garbage collector: "orphan" and "foregroundDeletion".
 */
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/fencing.h"
#include "api/server/auth/auth.h"
#include "api/server/options.h"
#include "api/server/verbs/verbs.h"

#define LAST_SECOND INT64_C(253402300799) /* Of the year 9999. */

struct err *api_commit_delete(struct api_request *r, const char *key)
{
	const struct strategy *st = strategy_find(r->at.group, type_name(r->resource_type));

	commit_delete(r->a, &r->commit, key);
	return st != NULL && st->release != NULL ? st->release(r) : NULL;
}

static struct err *check_preconditions(struct api_request *r)
{
	const char *uid = metadata_uid(r->a, &r->old);
	const struct request_options *o = &r->options;
	const char *revision = arena_printf(r->a, "%lld", (long long)r->old_revision);

	if (o->precondition_uid != NULL && strcmp(o->precondition_uid, uid) != 0)
		return status_conflict(r->at.group, type_name(r->resource_type), r->at.name,
				       "the UID in the precondition (%s) does not match the UID in "
				       "record (%s). The object might have been "
				       "deleted and then recreated",
				       o->precondition_uid, uid);
	if (o->precondition_revision != NULL && strcmp(o->precondition_revision, revision) != 0)
		return status_conflict(r->at.group, type_name(r->resource_type), r->at.name,
				       "the ResourceVersion in the precondition (%s) does not "
				       "match the ResourceVersion in record (%s). The "
				       "object might have been modified",
				       o->precondition_revision, revision);
	return NULL;
}

static void set_finalizer(struct api_request *r, struct value *meta, const char *name, bool present)
{
	struct value *list = value_need_list(r->a, meta, "finalizers");

	if (present && value_list_has(list, BYTES_STR(name)))
		return;
	for (size_t i = value_count(list); i-- > 0;) {
		if (value_is(value_at(list, i), name))
			value_remove_at(list, i);
	}
	if (present)
		value_append(r->a, list, value_str(name));
	if (value_count(list) == 0)
		value_remove(meta, "finalizers");
}

/* Sets finalizers by the propagation policy: the requested one, else the one already on the object,
 * else the kind's default. */
static void set_propagation(struct api_request *r, struct value *meta)
{
	const struct value *finalizers = value_get(meta, "finalizers");
	const char *p = r->options.propagation;
	const char *kind_default = schema_string(r->schema, r->kind->gc_default);
	bool orphan = value_list_has(finalizers, BYTES_STR(FINALIZER_ORPHAN));
	bool foreground = value_list_has(finalizers, BYTES_STR(FINALIZER_FOREGROUND));

	if (strcmp(p, "Orphan") == 0) {
		orphan = true;
		foreground = false;
	} else if (strcmp(p, "Foreground") == 0) {
		orphan = false;
		foreground = true;
	} else if (strcmp(p, "Background") == 0) {
		orphan = foreground = false;
	} else if (strcmp(kind_default, "Orphan") == 0) {
		if (type_eq(r->resource_type, type_builtin(K8S_BATCH_V1_JOB)))
			request_warn(
				r, "child pods are preserved by default when jobs are deleted; set "
				   "propagationPolicy=Background to remove them or set "
				   "propagationPolicy=Orphan to suppress this warning");
		orphan = orphan || !foreground;
	}
	if (strcmp(kind_default, "Unsupported") == 0)
		orphan = foreground = false;
	set_finalizer(r, meta, FINALIZER_ORPHAN, orphan);
	set_finalizer(r, meta, FINALIZER_FOREGROUND, foreground);
}

static bool is_pod(const struct api_request *r)
{
	return type_eq(r->resource_type, type_builtin(K8S_CORE_V1_POD));
}

/* A running grace period can only be shortened. Other deletes of a terminating pod change nothing.
 */
static bool is_terminating(struct api_request *r)
{
	int64_t running = value_integer(value_path(&r->old, "metadata.deletionGracePeriodSeconds"));
	int64_t grace = r->options.grace_period_s;

	return is_pod(r) && running > 0 && metadata_is_deleting(&r->old) &&
	       (grace < 0 || grace >= running);
}

/* Further deletes of a namespace change nothing while its content is being deleted. */
static bool is_emptying_namespace(const struct api_request *r)
{
	return type_eq(r->resource_type, type_builtin(K8S_CORE_V1_NAMESPACE)) &&
	       metadata_is_deleting(&r->old) &&
	       value_count(value_path(&r->old, "spec.finalizers")) > 0;
}

/* Grace period in seconds; only pods have one (podStrategy.CheckGracefulDelete). */
static int64_t get_grace_period(struct api_request *r)
{
	const struct value *phase = value_path(&r->old, "status.phase");
	int64_t grace = r->options.grace_period_s;

	if (!is_pod(r))
		return 0;
	if (metadata_is_deleting(&r->old))
		return value_integer(value_path(&r->old, "metadata.deletionGracePeriodSeconds")) > 0
			       ? grace
			       : 0;
	if (grace < 0)
		grace = value_path(&r->old, "spec.terminationGracePeriodSeconds") != NULL
				? value_integer(
					  value_path(&r->old, "spec.terminationGracePeriodSeconds"))
				: 30;
	/* No node runs the pod, so there is nothing to wait for. */
	if (value_empty(value_path(&r->old, "spec.nodeName")) || value_is(phase, "Succeeded") ||
	    value_is(phase, "Failed"))
		return 0;
	/* Only a delete by force removes a pod with fencing before it is known to have stopped. */
	if (r->options.grace_period_s != 0 && fencing_is_requested(&r->old))
		return max(grace, 1);
	return grace < 0 ? 1 : grace;
}

/* New end of a grace period that is already running, with a length of `grace`. */
static int64_t move_deadline(const struct value *meta, int64_t now, int64_t *grace)
{
	int64_t running = value_integer(value_get(meta, "deletionGracePeriodSeconds"));
	struct timestamp end = { 0 };

	err_free(timestamp_parse(value_get_bytes(meta, "deletionTimestamp"), false, &end));
	if (running <= 0)
		return min(end.seconds, now);
	if (end.seconds - running + *grace >= now)
		return end.seconds - running + *grace;
	/* The new period is already over; a graceful deletion still gets one second. */
	*grace = min(*grace, 1);
	return now;
}

/* The first delete of these kinds only sets a deletionTimestamp. */
static bool has_timestamp_only(const struct api_request *r)
{
	if (metadata_is_deleting(&r->old))
		return is_emptying_namespace(r);
	return strcmp(type_name(r->resource_type), "Namespace") == 0 ||
	       strcmp(type_name(r->resource_type), "CustomResourceDefinition") == 0;
}

static void mark_deleting(struct api_request *r, struct value *meta, int64_t grace)
{
	int64_t now = loop_wall_ms(r->loop) / 1000, end;
	const struct value *generation = value_get(meta, "generation");

	if (r->custom == NULL && has_timestamp_only(r)) {
		if (value_get(meta, "deletionTimestamp") == NULL)
			value_set_str(r->a, meta, "deletionTimestamp", api_time_text(r, now));
		return;
	}
	grace = min(grace, LAST_SECOND - now);
	if (value_get(meta, "deletionTimestamp") != NULL) {
		end = move_deadline(meta, now, &grace);
	} else {
		end = now + grace;
		/* Kinds that do not count generations keep the number that a client has sent. */
		if (generation != NULL && value_integer(generation) < INT64_MAX)
			value_set(r->a, meta, "generation",
				  value_int(value_integer(generation) + 1));
	}
	value_set_str(r->a, meta, "deletionTimestamp", api_time_text(r, end));
	value_set(r->a, meta, "deletionGracePeriodSeconds", value_int(grace));
}

struct err *api_prepare_delete(struct api_request *r, bool *ret_done, bool *ret_gone)
{
	const struct strategy *st = strategy_find(r->at.group, type_name(r->resource_type));
	struct admission ad = { .r = r, .operation = OPERATION_DELETE };
	const char *key = request_key(r, r->at.name);
	struct value *meta;
	int64_t grace;
	bool held;

	*ret_gone = false;
	if (r->options.deletes_unreadable)
		return err_new(ERR_BAD_REQUEST,
			       OPTION_DELETE_UNREADABLE " is only allowed for a single object");
	if (r->old.type == VALUE_NULL)
		return status_not_found(r->at.group, r->at.resource, r->at.name);
	TRY(check_preconditions(r));
	r->object = value_copy(r->a, &r->old);
	/* `kubectl drain --grace-period=0` asks for haste, not for a second copy of such a pod. */
	if (r->options.grace_period_s == 0 && strcmp(r->at.subresource, "eviction") == 0 &&
	    fencing_is_requested(&r->old))
		r->options.grace_period_s = 1;
	if (is_terminating(r)) {
		*ret_done = true;
		return NULL;
	}
	TRY(api_admit_mutate(&ad));
	TRY(api_admit_validate(&ad));
	if (st != NULL && st->prepare_delete != NULL)
		st->prepare_delete(r);
	meta = value_need_object(r->a, &r->object, "metadata");
	if (!is_emptying_namespace(r))
		set_propagation(r, meta);
	grace = get_grace_period(r);
	held = value_count(value_get(meta, "finalizers")) > 0 || grace > 0 ||
	       (strcmp(type_name(r->resource_type), "Namespace") == 0 &&
		value_count(value_path(&r->object, "spec.finalizers")) > 0);
	/* An earlier release stored names that begin with NUL. No URL names such an object, so nobody
 * could remove its finalizers. */
	if (held && r->at.name[0] != '\0') {
		mark_deleting(r, meta, grace);
		if (strcmp(type_name(r->resource_type), "Namespace") == 0)
			value_set(r->a, value_need_object(r->a, &r->object, "status"), "phase",
				  value_str("Terminating"));
		if (value_equal(r->a, &r->object, &r->old)) {
			*ret_done = true;
			return NULL;
		}
		commit_expect_revision(r->a, &r->commit, key, r->old_revision);
		commit_put(r->a, &r->commit, key, encode_for_store(r, &r->object));
		return NULL;
	}
	*ret_gone = true;
	/* Finalizers that the policy drops are removed only with the object. */
	if (!is_pod(r) || (metadata_is_deleting(&r->old) &&
			   value_empty(value_get(meta, "deletionGracePeriodSeconds"))))
		value_take(r->a, meta, value_get(&r->old, "metadata"), "finalizers");
	if (is_pod(r)) /* The response shows the deletion. */
		mark_deleting(r, meta, 0);
	commit_expect_revision(r->a, &r->commit, key, r->old_revision);
	return api_commit_delete(r, key);
}

static struct err *prepare_delete(struct api_request *r, bool *ret_done)
{
	bool gone;

	TRY(api_prepare_delete(r, ret_done, &gone));
	r->gone = gone;
	return NULL;
}

/* Finalizers and admission need the object, so this deletion passes neither, and has a verb of its own. */
static struct err *prepare_unreadable_delete(struct api_request *r, bool *ret_done)
{
	const struct request_options *o = &r->options;
	const char *key = request_key(r, r->at.name);
	struct attributes at = r->at;

	if (o->propagation[0] != '\0' || o->grace_period_s >= 0 || o->precondition_uid != NULL ||
	    o->precondition_revision != NULL)
		return err_new(ERR_INVALID, OPTION_DELETE_UNREADABLE
			       " cannot be set together with a propagation policy, a grace period "
			       "or preconditions");
	at.verb = "unsafe-delete-ignore-read-errors";
	if (api_authorize(r->server, &r->user, &at, r->a, NULL) != DECISION_ALLOW)
		return err_new(ERR_FORBIDDEN, "not permitted to do \"%s\"", at.verb);
	if (r->old_revision == 0)
		return status_not_found(r->at.group, r->at.resource, r->at.name);
	if (r->old.type != VALUE_NULL)
		return status_conflict(
			r->at.group, r->at.resource, r->at.name,
			"the object can be read, so delete it without " OPTION_DELETE_UNREADABLE);
	commit_expect_revision(r->a, &r->commit, key, r->old_revision);
	commit_delete(r->a, &r->commit, key);
	return NULL;
}

static void respond_unreadable_deleted(struct api_request *r, int64_t revision)
{
	respond_deleted(r, r->at.name, "");
}

/* Kinds whose DELETE returns the deleted object instead of a Status. */
static bool returns_object(const struct api_request *r)
{
	static const char *const kinds[] = { "Pod",
					     "Service",
					     "ServiceAccount",
					     "PersistentVolume",
					     "PersistentVolumeClaim",
					     "Namespace",
					     "PodTemplate",
					     "ResourceQuota" };

	if (r->custom != NULL)
		return false;
	if (strcmp(r->at.group, "resource.k8s.io") == 0)
		return true;
	if (strcmp(r->at.group, "storage.k8s.io") == 0)
		return strcmp(r->at.resource, "csistoragecapacities") != 0;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		if (strcmp(kinds[i], type_name(r->resource_type)) == 0)
			return r->at.group[0] == '\0';
	}
	return false;
}

static void respond_deleted_or_marked(struct api_request *r, int64_t revision)
{
	const struct value *meta = value_get(&r->old, "metadata");

	if (!r->gone)
		respond_object(r, 200, r->type, &r->object, (uint64_t)revision);
	else if (returns_object(r))
		respond_object(r, 200, r->type, &r->object,
			       (uint64_t)(r->options.dry_run ? r->old_revision : revision));
	else
		respond_deleted(r, r->at.name, value_get_cstr(r->a, meta, "uid"));
}

void verb_delete(struct api_request *r)
{
	static const struct write write = { .prepare = prepare_delete,
					    .respond = respond_deleted_or_marked,
					    .retry_conflict = true };
	static const struct write unreadable = { .prepare = prepare_unreadable_delete,
						 .respond = respond_unreadable_deleted,
						 .retry_conflict = true,
						 .takes_unreadable = true };
	struct err *e = options_read_delete_body(r);

	if (e != NULL)
		respond_error(r, e);
	else
		write_begin(r, r->options.deletes_unreadable ? &unreadable : &write,
			    request_key(r, r->at.name));
}
