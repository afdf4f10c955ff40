/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: decides which call applies or deletes what the manifests require.
 *
 *   each file:   resources of its kinds -> record of new objects -> each object -> again after RESYNC_MS,
 *                or after a back-off those that failed
 *   each record: objects that no file contains any more -> read and judged -> deleted -> record without them
 *
 * Objects are recorded before they are created, so that a leader that fails in between leaves none behind.
 * Nothing is deleted while a file cannot be read or applied: its objects may have moved there, or be mistyped.
 * A file without any object keeps those that it had: more often than not, a generator failed.
 * What may hold data is never deleted: a file that was cut short looks like one that was edited.
 *
 * Masters may have different copies of a file, or none, and a machine may be reinstalled or rolled back. So a leader
 * deletes only what it has seen leave its own files during its term, and does not apply a version that was replaced
 * before. An object that stays in doubt leaves the record.
 *
 * New content takes over fields of other managers. Later attempts do not: what a user or an autoscaler has
 * changed since stays as it is.
 */
#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/helm_chart.h"
#include "base/array.h"
#include "base/backoff.h"
#include "master/manifests/manifest.h"

#define RESYNC_MS       60000
#define RETRY_MS        1000
#define RETRY_MS_MAX    60000
#define KINDS_MS        60000 /* How long the resources of an API version are valid, */
#define KINDS_NONE_MS   500   /* for a kind that they lack. */
#define MISSING_QUIETLY 2     /* Attempts after which a missing kind or namespace is reported. */

#define NO_DELETION "; meanwhile no manifest deletes objects"

/* The resources of an API version. */
struct manifest_kinds {
	struct arena arena;
	char *api_version;
	struct value resources;
	const char *problem; /* They could not be read; NULL = none. */
	uint64_t read_ms;
};

static uint64_t back_off(unsigned failures)
{
	return backoff_after((uint64_t)failures + 1, RETRY_MS, RETRY_MS_MAX);
}

/* ---- files, records and objects ---- */

static struct manifest_record *find_record(const struct manifest_state *s, const char *path)
{
	for (size_t i = 0; i < s->record_count; i++) {
		if (strcmp(s->records[i]->path, path) == 0)
			return s->records[i];
	}
	return NULL;
}

static struct manifest_record *need_record(struct manifest_state *s, const char *path)
{
	struct manifest_record *r = find_record(s, path);

	if (r != NULL)
		return r;
	ARRAY_RESIZE(s->records, s->record_count + 1);
	r = manifest_record_new(path);
	s->records[s->record_count++] = r;
	return r;
}

static struct manifest_file *find_file(const struct manifest_state *s, const char *path)
{
	for (size_t i = 0; i < s->files.count; i++) {
		if (strcmp(s->files.items[i]->path, path) == 0)
			return s->files.items[i];
	}
	return NULL;
}

/* "apps/v1" -> "apps" and "v1" */
static void split_version(struct arena *a, const char *api_version, const char **ret_group,
			  const char **ret_version)
{
	const char *slash = strchr(api_version, '/');

	*ret_group =
		slash == NULL ? "" : arena_strndup(a, api_version, (size_t)(slash - api_version));
	*ret_version = slash == NULL ? api_version : slash + 1;
}

/* Equal for an object in all versions of its API. The lengths keep the parts apart. */
static struct bytes identify_object(struct arena *a, const char *api_version, const char *kind,
				    const char *ns, const char *name)
{
	const char *group, *version;

	split_version(a, api_version, &group, &version);
	return BYTES_STR(arena_printf(a, "%s/%s/%zu:%s/%s", group, kind, strlen(ns), ns, name));
}

static struct bytes identify_entry(struct arena *a, const struct manifest_entry *e)
{
	return identify_object(a, e->api_version, e->kind, e->ns, e->name);
}

static void remove_entry(struct manifest_record *r, size_t i)
{
	memmove(&r->entries[i], &r->entries[i + 1], (r->count - i - 1) * sizeof(*r->entries));
	r->count--;
	r->dirty = true;
}

static const char *describe_object(struct arena *a, const char *kind, const char *ns,
				   const char *name)
{
	return arena_printf(a, "%s %s%s%s", kind, ns, ns[0] != '\0' ? "/" : "", name);
}

static void add_warning(struct manifest_state *s, const struct manifest_record *r,
			const char *reason, const char *message)
{
	struct arena *a = &s->note_arena;

	ARENA_GROW_BY_COUNT(a, s->notes, s->note_count);
	s->notes[s->note_count++] = (struct manifest_note){ .path = arena_strdup(a, r->path),
							    .record = arena_strdup(a, r->name),
							    .warning = true,
							    .reason = reason,
							    .message = arena_strdup(a, message) };
}

/* Leaves the object to the user. */
static void keep_entry(struct manifest_state *s, struct manifest_record *r, size_t i,
		       const char *why)
{
	const struct manifest_entry *e = &r->entries[i];

	add_warning(
		s, r, "Kept",
		arena_printf(
			&s->arena,
			"%s is not deleted, because %s; delete it with kubectl if it is obsolete",
			describe_object(&s->arena, e->kind, e->ns, e->name), why));
	remove_entry(r, i);
}

static bool file_has(struct arena *a, const struct manifest_file *f, struct bytes id)
{
	for (size_t i = 0; f != NULL && i < f->count; i++) {
		const struct manifest_object *o = &f->objects[i];

		if (bytes_eq(identify_object(a, o->api_version, o->kind, o->ns, o->name), id))
			return true;
	}
	return false;
}

struct holding {
	const struct manifest_file *file;
	const struct manifest_object *object;
};

static void hold_objects(struct manifest_state *s)
{
	struct arena *a = &s->held_arena;

	if (s->held_valid)
		return;
	map_deinit(&s->held);
	s->held = (struct map){ 0 };
	arena_reset(a);
	for (size_t i = 0; i < s->files.count; i++) {
		struct manifest_file *f = s->files.items[i];

		for (size_t k = 0; k < f->count; k++) {
			const struct manifest_object *o = &f->objects[k];
			struct holding *h = ARENA_NEW(a, struct holding);

			*h = (struct holding){ f, o };
			map_set(&s->held,
				identify_object(a, o->api_version, o->kind, o->ns, o->name), h);
			/* Its kind is not known, and may have namespaces. */
			if (o->resource == NULL && o->ns[0] == '\0')
				map_set(&s->held,
					identify_object(a, o->api_version, o->kind, "default",
							o->name),
					h);
		}
	}
	s->held_valid = true;
}

/* ---- kinds ---- */

enum lookup { LOOKUP_FOUND, LOOKUP_NONE, LOOKUP_NEEDED };

static enum lookup find_kind(struct manifest_state *s, const char *api_version, const char *kind,
			     uint64_t now_ms, const char **ret_resource, bool *ret_namespaced,
			     const char **ret_problem)
{
	const struct manifest_kinds *k = map_get(&s->kinds, BYTES_STR(api_version));

	*ret_problem = NULL;
	if (k == NULL || now_ms - k->read_ms > KINDS_MS)
		return LOOKUP_NEEDED;
	VALUE_FOR(r, &k->resources) {
		const struct value *name = value_get(r, "name");

		if (!value_is(value_get(r, "kind"), kind) ||
		    memchr(value_bytes(name).data, '/', value_bytes(name).len) != NULL)
			continue;
		*ret_resource = value_cstr(&s->arena, name);
		*ret_namespaced = value_true(value_get(r, "namespaced"));
		return LOOKUP_FOUND;
	}
	if (now_ms - k->read_ms > KINDS_NONE_MS)
		return LOOKUP_NEEDED;
	*ret_problem = k->problem;
	return LOOKUP_NONE;
}

static struct manifest_action discover_resources(struct manifest_state *s, const char *api_version)
{
	struct manifest_action a = { .type = MANIFEST_DISCOVER };

	split_version(&s->arena, api_version, &a.target.group, &a.target.version);
	return a;
}

static void take_kinds(struct manifest_state *s, const struct manifest_action *action,
		       const struct manifest_result *result, uint64_t now_ms)
{
	const struct client_target *t = &action->target;
	char *api_version = t->group[0] != '\0' ? mem_printf("%s/%s", t->group, t->version)
						: mem_strdup(t->version);
	struct manifest_kinds *k = map_remove(&s->kinds, BYTES_STR(api_version));
	struct value list = value_null();

	if (k == NULL)
		k = NEW(struct manifest_kinds);
	free(k->api_version);
	k->api_version = api_version;
	arena_deinit(&k->arena);
	arena_init(&k->arena, 4096);
	k->problem = NULL;
	k->read_ms = now_ms;
	k->resources = value_null();
	if (result->code != ERR_OK && result->code != ERR_NOT_FOUND)
		k->problem = arena_strdup(&k->arena, result->message);
	else if (result->code == ERR_OK)
		err_free(json_parse(
			&k->arena,
			BYTES(arena_dup(&k->arena, result->answer.data, result->answer.len),
			      result->answer.len),
			&list));
	if (value_get(&list, "resources") != NULL)
		k->resources = *value_get(&list, "resources");
	map_set(&s->kinds, BYTES_STR(k->api_version), k);
}

/* ---- files ---- */

static void fail_object(struct manifest_object *o, const char *problem, bool missing)
{
	o->tried = true;
	free(o->problem);
	o->problem = mem_strdup(problem);
	o->missing = missing;
	o->overridden = false;
	o->reported = false;
}

static void begin_attempt(struct manifest_state *s, struct manifest_file *f)
{
	const struct manifest_record *r = find_record(s, f->path);

	/* After a failure only what failed is repeated, unless that lasts. */
	bool all = f->applied || back_off(f->failures) == RETRY_MS_MAX;

	f->begun = true;
	f->recorded = false;
	f->force = r == NULL || strcmp(r->hash, f->hash) != 0;
	for (size_t i = 0; i < f->count; i++) {
		struct manifest_object *o = &f->objects[i];

		o->tried = o->tried && !all && o->problem == NULL;
		free(o->problem);
		o->problem = NULL;
	}
}

static const char *describe_unknown_kind(struct arena *a, const struct manifest_object *o)
{
	const char *advice = "; check the spelling: the kinds are HelmChart and HelmChartConfig";

	if (strcmp(o->api_version, HELM_GROUP "/v1") != 0)
		advice = "";
	else if (strcmp(o->kind, "HelmChart") == 0 || strcmp(o->kind, "HelmChartConfig") == 0)
		advice = "; run 'tripod settings set helmCharts true'";
	return arena_printf(a, "no matches for kind \"%s\" in version \"%s\"%s", o->kind,
			    o->api_version, advice);
}

/* Finds the resources of all kinds. False: the action must be carried out first. */
static bool resolve_objects(struct manifest_state *s, struct manifest_file *f, uint64_t now_ms,
			    struct manifest_action *ret)
{
	for (size_t i = 0; i < f->count; i++) {
		struct manifest_object *o = &f->objects[i];
		const char *resource, *problem;
		bool namespaced;

		if (o->tried || o->resource != NULL)
			continue;
		switch (find_kind(s, o->api_version, o->kind, now_ms, &resource, &namespaced,
				  &problem)) {
		case LOOKUP_NEEDED:
			*ret = discover_resources(s, o->api_version);
			return false;
		case LOOKUP_NONE:
			fail_object(o,
				    problem != NULL ? problem : describe_unknown_kind(&s->arena, o),
				    problem == NULL);
			break;
		case LOOKUP_FOUND:
			o->resource = arena_strdup(&f->arena, resource);
			o->ns = !namespaced ? "" : o->ns[0] != '\0' ? o->ns : "default";
			s->held_valid = false;
			break;
		}
	}
	return true;
}

static struct manifest_action write_record(struct manifest_state *s, struct manifest_file *f,
					   struct manifest_record *r)
{
	scoped_buf body = { 0 };

	manifest_record_write(r, &body);
	return (struct manifest_action){
		.type = MANIFEST_RECORD,
		.target = { .group = "",
			    .version = "v1",
			    .resource = "configmaps",
			    .ns = "kube-system",
			    .name = r->name,
			    .subresource = "" },
		.body = BYTES(arena_dup(&s->arena, body.data, body.len), body.len),
		.force = true,
		.file = f,
		.record = r,
	};
}

static void mark_seen(struct manifest_state *s, struct manifest_record *r)
{
	hold_objects(s);
	for (size_t i = 0; i < r->count; i++) {
		struct manifest_entry *e = &r->entries[i];
		const struct holding *h = map_get(&s->held, identify_entry(&s->arena, e));

		if (h == NULL)
			continue;
		e->seen = true;
		e->content = h->object->content;
	}
}

/* Drops the entries that no file has, if that may not be the user's wish. */
static void keep_doubtful(struct manifest_state *s, struct manifest_record *r)
{
	mark_seen(s, r);
	for (size_t i = r->count; i-- > 0;) {
		if (!r->entries[i].seen)
			keep_entry(s, r, i, "the leader has not seen it leave the file");
	}
}

static void drop_entries(struct manifest_state *s, const struct manifest_file *f,
			 struct manifest_record *r,
			 bool (*is_dropped)(const struct manifest_object *o))
{
	struct map dropped = { 0 };

	for (size_t i = 0; i < f->count; i++) {
		const struct manifest_object *o = &f->objects[i];

		if (is_dropped(o))
			map_set(&dropped,
				identify_object(&s->arena, o->api_version, o->kind, o->ns, o->name),
				r);
	}
	for (size_t i = r->count; dropped.count > 0 && i-- > 0;) {
		if (map_get(&dropped, identify_entry(&s->arena, &r->entries[i])) != NULL)
			remove_entry(r, i);
	}
	map_deinit(&dropped);
}

static bool is_kept(const struct manifest_object *o)
{
	return o->kept;
}

/* If an object of this name exists, it is somebody else's. */
static bool was_never_applied(const struct manifest_object *o)
{
	return o->is_new && !o->applied && !o->overridden;
}

/* Adds objects to the record that it lacks, and drops those that are to be kept. */
static struct manifest_record *record_objects(struct manifest_state *s, struct manifest_file *f)
{
	struct manifest_record *r = need_record(s, f->path);
	struct map known = { 0 };

	if (f->recorded)
		return r;
	f->recorded = true;
	for (size_t i = 0; i < r->count; i++)
		map_set(&known, identify_entry(&s->arena, &r->entries[i]), r);
	for (size_t i = 0; i < f->count; i++) {
		struct manifest_object *o = &f->objects[i];
		struct bytes id =
			identify_object(&s->arena, o->api_version, o->kind, o->ns, o->name);

		o->is_new = !o->kept && o->resource != NULL && map_get(&known, id) == NULL;
		if (o->is_new)
			manifest_record_add(r, o);
	}
	drop_entries(s, f, r, is_kept);
	keep_doubtful(s, r);
	manifest_record_begin(r, s->master, f->hash);
	map_deinit(&known);
	return r;
}

static struct manifest_action apply_object(struct manifest_state *s, struct manifest_file *f,
					   struct manifest_object *o)
{
	struct manifest_action a = { .type = MANIFEST_APPLY,
				     .target = { .resource = o->resource,
						 .ns = o->ns,
						 .name = o->name,
						 .subresource = "" },
				     .body = o->json,
				     .force = f->force && !o->applied,
				     .file = f,
				     .object = o };

	split_version(&s->arena, o->api_version, &a.target.group, &a.target.version);
	return a;
}

static void end_attempt(struct manifest_state *s, struct manifest_file *f, uint64_t now_ms)
{
	struct manifest_record *r = record_objects(s, f);
	bool failed = false;

	f->refused = false;
	for (size_t i = 0; i < f->count; i++) {
		failed |= f->objects[i].problem != NULL;
		f->refused |= f->objects[i].problem != NULL && !f->objects[i].overridden;
	}
	drop_entries(s, f, r, was_never_applied);
	f->begun = false;
	f->tried = true;
	f->applied = !failed;
	f->failures = failed ? f->failures + 1 : 0;
	f->next_ms = now_ms + (failed ? back_off(f->failures - 1) : RESYNC_MS);
	f->has_report = failed || f->force;
	if (!failed && strcmp(r->hash, f->hash) != 0) {
		r->hash = arena_strdup(&r->arena, f->hash);
		r->dirty = true;
	}
}

/*
 * Two definitions of an object would replace each other at every attempt. The last one counts, as with
 * `kubectl apply`.
 */
static bool is_overridden(struct manifest_state *s, struct manifest_object *o)
{
	const struct holding *last;

	hold_objects(s);
	last = map_get(&s->held,
		       identify_object(&s->arena, o->api_version, o->kind, o->ns, o->name));
	if (last == NULL || bytes_eq(last->object->json, o->json))
		return false;
	fail_object(o,
		    arena_printf(&s->arena,
				 "a later, different definition in %s is applied instead",
				 last->file->path),
		    false);
	o->overridden = true;
	return true;
}

/* Even without a deletion, an earlier version may erase data: the values of a chart may lack a volume. */
static bool skip_outdated(struct manifest_state *s, struct manifest_file *f)
{
	struct manifest_record *r = find_record(s, f->path);

	if (r == NULL || r->state == RECORD_APPLIED || !manifest_record_supersedes(r, f->hash))
		return false;
	/* The rollback of a sole master would have taken the record back too. */
	if (s->is_sole_master && strcmp(r->master, s->master) == 0)
		return false;
	f->outdated = f->tried = true;
	mark_seen(s, r);
	add_warning(s, r, "Outdated",
		    arena_printf(&s->arena,
				 "not applied, because %s has applied a later version; copy that "
				 "file to %s, or edit this one",
				 r->master, s->master));
	return true;
}

/* False: nothing to do for this file now. */
static bool next_of_file(struct manifest_state *s, struct manifest_file *f, uint64_t now_ms,
			 struct manifest_action *ret)
{
	struct manifest_record *r;

	if (f->error != NULL || f->skipped || f->outdated || now_ms < f->next_ms ||
	    skip_outdated(s, f))
		return false;
	if (!f->begun)
		begin_attempt(s, f);
	if (!resolve_objects(s, f, now_ms, ret))
		return true;
	for (size_t i = 0; i < f->count; i++) {
		if (f->objects[i].tried || is_overridden(s, &f->objects[i]))
			continue;
		r = record_objects(s, f);
		*ret = r->dirty ? write_record(s, f, r) : apply_object(s, f, &f->objects[i]);
		return true;
	}
	end_attempt(s, f, now_ms);
	return false;
}

/* ---- records ---- */

static bool may_delete(const struct manifest_state *s)
{
	for (size_t i = 0; i < s->files.count; i++) {
		const struct manifest_file *f = s->files.items[i];

		if (f->error != NULL || !f->tried || f->refused)
			return false;
	}
	return s->files.scan.settled;
}

/* For an object that has left the files. NULL: it may be deleted. */
static const char *find_reason_to_keep(enum loss_content content, bool is_marked)
{
	const struct loss loss = { content, LOSS_IMPLIED, .is_held = is_marked };

	if (loss_judge(&loss) == LOSS_ALLOWED)
		return NULL;
	return is_marked ? "it has the annotation helm.sh/resource-policy: keep"
			 : "it may hold data";
}

/* The preconditions refuse the deletion if the object has changed since it was judged. */
static struct bytes write_delete_options(struct arena *a, const struct manifest_entry *e)
{
	struct value options = value_object(), *preconditions;
	const char *json;

	value_set_str(a, &options, "apiVersion", "v1");
	value_set_str(a, &options, "kind", "DeleteOptions");
	value_set_str(a, &options, "propagationPolicy", "Background");
	preconditions = value_need_object(a, &options, "preconditions");
	value_set_str(a, preconditions, "uid", e->uid);
	value_set_str(a, preconditions, "resourceVersion", e->resource_version);
	json = arena_json_text(a, &options);
	return BYTES_STR(json);
}

/* Deletes in reverse order. False: no entry is left to be deleted. */
static bool delete_entry(struct manifest_state *s, const struct manifest_file *f,
			 struct manifest_record *r, uint64_t now_ms, struct manifest_action *ret)
{
	for (size_t i = r->count; i-- > 0;) {
		const struct manifest_entry *e = &r->entries[i];
		const char *resource, *problem, *why;
		const struct holding *holder;
		struct bytes id;
		bool namespaced;

		id = identify_entry(&s->arena, e);
		holder = map_get(&s->held, id);

		if (holder != NULL) {
			if (holder->file != f && !file_has(&s->arena, f, id))
				remove_entry(r, i); /* It has moved to the other file. */
			continue;
		}
		ASSERT(e->seen); /* keep_doubtful has dropped the others. */
		why = find_reason_to_keep(e->content, false);
		if (why != NULL) {
			keep_entry(s, r, i, why);
			continue;
		}
		switch (find_kind(s, e->api_version, e->kind, now_ms, &resource, &namespaced,
				  &problem)) {
		case LOOKUP_NEEDED:
			*ret = discover_resources(s, e->api_version);
			return true;
		case LOOKUP_NONE:
			if (problem == NULL) /* Its kind no longer exists. */
				remove_entry(r, i);
			else
				r->next_ms = now_ms + back_off(r->failures++);
			continue;
		case LOOKUP_FOUND:
			break;
		}
		*ret = (struct manifest_action){ .type = MANIFEST_INSPECT,
						 .target = { .resource = resource,
							     .ns = e->ns,
							     .name = e->name,
							     .subresource = "" },
						 .record = r,
						 .entry = i };
		split_version(&s->arena, e->api_version, &ret->target.group, &ret->target.version);
		if (e->resource_version[0] != '\0') {
			ret->type = MANIFEST_DELETE;
			ret->body = write_delete_options(&s->arena, e);
		}
		return true;
	}
	return false;
}

static void report_missing(struct manifest_state *s, struct manifest_record *r)
{
	size_t count = 0;

	r->state = RECORD_REPORTED_MISSING;
	hold_objects(s);
	for (size_t i = 0; i < r->count; i++)
		count += map_get(&s->held, identify_entry(&s->arena, &r->entries[i])) == NULL;
	if (count > 0)
		add_warning(
			s, r, "Kept",
			arena_printf(
				&s->arena,
				"%s lacks the file but has not seen it go, so its objects stay; "
				"copy the file there, or delete them and this ConfigMap with "
				"kubectl",
				s->master));
}

static bool next_of_record(struct manifest_state *s, struct manifest_record *r, uint64_t now_ms,
			   struct manifest_action *ret)
{
	struct manifest_file *f = find_file(s, r->path);

	if (f == NULL && r->state == RECORD_INHERITED && s->files.scan.settled)
		report_missing(s, r);
	if (now_ms < r->next_ms || r->state != RECORD_APPLIED)
		return false;
	if (may_delete(s) && (f == NULL || f->count > 0)) {
		hold_objects(s);
		if (delete_entry(s, f, r, now_ms, ret))
			return true;
		if (f == NULL && r->count == 0) {
			*ret = write_record(s, NULL, r);
			ret->type = MANIFEST_FORGET;
			return true;
		}
	}
	if (!r->dirty || now_ms < r->next_ms)
		return false;
	*ret = write_record(s, NULL, r);
	return true;
}

struct manifest_action manifest_next(struct manifest_state *s, uint64_t now_ms)
{
	struct manifest_action a = { .type = MANIFEST_WAIT };

	arena_reset(&s->arena);
	for (size_t i = 0; i < s->files.count; i++) {
		if (next_of_file(s, s->files.items[i], now_ms, &a))
			return a;
	}
	for (size_t i = 0; i < s->record_count; i++) {
		if (next_of_record(s, s->records[i], now_ms, &a))
			return a;
	}
	return (struct manifest_action){ .type = MANIFEST_WAIT };
}

/* ---- results ---- */

static void drop_record(struct manifest_state *s, struct manifest_record *r)
{
	for (size_t i = 0; i < s->record_count; i++) {
		if (s->records[i] == r)
			s->records[i] = s->records[--s->record_count];
	}
	manifest_record_free(r);
}

static void take_applied(struct manifest_state *s, const struct manifest_action *action,
			 const struct manifest_result *result)
{
	struct manifest_object *o = action->object;
	const char *pruned;

	o->tried = true;
	/* Without force, fields of other managers stay as they are. */
	if (result->code == ERR_OK || (result->code == ERR_CONFLICT && !action->force)) {
		o->applied = true;
		return;
	}
	pruned = manifest_refusal_prune(&action->file->arena, o, result->message);
	if (pruned != NULL) {
		o->tried = false;
		add_warning(s, need_record(s, action->file->path), "UnknownField",
			    arena_printf(&s->arena, "%s: the unknown field spec.%s is ignored",
					 describe_object(&s->arena, o->kind, o->ns, o->name),
					 pruned));
		return;
	}
	fail_object(o, manifest_refusal_explain(&s->arena, result->message),
		    result->code == ERR_NOT_FOUND);
	if (result->code == ERR_NOT_FOUND)
		o->resource = NULL; /* The kind may have been replaced. */
}

/* Users may have marked the object, or made it own data, without changing its file. */
static void take_inspected(struct manifest_state *s, const struct manifest_action *action,
			   struct bytes answer)
{
	struct manifest_entry *e = &action->record->entries[action->entry];
	struct value object;
	scoped_arena a = { 0 };
	scoped_err struct err *unreadable = json_parse(&a, answer, &object);
	const char *why = unreadable != NULL || metadata_resource_version(&a, &object)[0] == '\0'
				  ? "it cannot be read"
				  : find_reason_to_keep(loss_content_of_object(&object),
							manifest_is_marked_to_stay(&object));

	if (why != NULL) {
		keep_entry(s, action->record, action->entry, why);
		return;
	}
	snprintf(e->uid, sizeof(e->uid), "%s", metadata_uid(&a, &object));
	snprintf(e->resource_version, sizeof(e->resource_version), "%s",
		 metadata_resource_version(&a, &object));
}

void manifest_take_result(struct manifest_state *s, const struct manifest_action *action,
			  const struct manifest_result *result, uint64_t now_ms)
{
	struct manifest_record *r = action->record;
	bool ok = result->code == ERR_OK;

	switch (action->type) {
	case MANIFEST_WAIT:
		return;
	case MANIFEST_DISCOVER:
		take_kinds(s, action, result, now_ms);
		return;
	case MANIFEST_APPLY:
		take_applied(s, action, result);
		return;
	case MANIFEST_RECORD:
		r->dirty = !ok;
		if (!ok && action->file != NULL)
			action->file->next_ms = now_ms + back_off(r->failures);
		break;
	case MANIFEST_INSPECT:
	case MANIFEST_DELETE:
		if (ok && action->type == MANIFEST_INSPECT) {
			take_inspected(s, action, result->answer);
			return; /* The back-off of a deletion that keeps failing goes on. */
		}
		r->entries[action->entry].resource_version[0] = '\0';
		ok = ok || result->code == ERR_NOT_FOUND;
		if (ok)
			remove_entry(r, action->entry);
		break;
	case MANIFEST_FORGET:
		ok = ok || result->code == ERR_NOT_FOUND;
		if (ok) {
			drop_record(s, r);
			return;
		}
		break;
	}
	r->next_ms = ok ? 0 : now_ms + back_off(r->failures);
	r->failures = ok ? 0 : r->failures + 1;
}

void manifest_files_changed(struct manifest_state *s)
{
	s->held_valid = false;
}

/* ---- reports ---- */

bool manifest_report(struct manifest_state *s, struct manifest_note *ret)
{
	if (s->notes_reported < s->note_count) {
		*ret = s->notes[s->notes_reported++];
		return true;
	}
	arena_reset(&s->note_arena);
	s->notes = NULL;
	s->note_count = s->notes_reported = 0;
	for (size_t i = 0; i < s->files.count; i++) {
		struct manifest_file *f = s->files.items[i];
		bool quiet = f->failures <= MISSING_QUIETLY;

		if (!f->has_report)
			continue;
		*ret = (struct manifest_note){ .path = f->path,
					       .record = need_record(s, f->path)->name,
					       .warning = true,
					       .reason = "FailedApply" };
		for (size_t k = 0; k < f->count; k++) {
			struct manifest_object *o = &f->objects[k];

			if (o->problem == NULL || (o->missing && quiet) || o->reported)
				continue;
			o->reported = true;
			ret->message =
				arena_printf(&s->arena, "%s: %s%s",
					     describe_object(&s->arena, o->kind, o->ns, o->name),
					     o->problem, o->overridden ? "" : NO_DELETION);
			return true;
		}
		f->has_report = false;
		if (f->error != NULL) {
			ret->message = arena_printf(&s->arena, "%s" NO_DELETION, f->error);
			return true;
		}
		if (f->skipped) {
			ret->warning = false;
			ret->reason = "Skipped";
			ret->message =
				"skipped because of its file .skip; its earlier objects stay";
			return true;
		}
		if (f->count == 0 && need_record(s, f->path)->count > 0) {
			ret->message = "the file has no objects; its earlier ones stay until it is "
				       "removed";
			return true;
		}
		ret->warning = false;
		ret->reason = "Applied";
		ret->message = arena_printf(&s->arena, "applied %zu object%s", f->count,
					    f->count == 1 ? "" : "s");
		if (f->applied)
			return true;
	}
	return false;
}

void manifest_state_deinit(struct manifest_state *s)
{
	manifest_files_deinit(&s->files);
	for (size_t i = 0; i < s->record_count; i++)
		manifest_record_free(s->records[i]);
	free(s->records);
	MAP_FOR(struct manifest_kinds, k, &s->kinds) {
		arena_deinit(&k->arena);
		free(k->api_version);
		free(k);
	}
	map_deinit(&s->kinds);
	map_deinit(&s->held);
	arena_deinit(&s->arena);
	arena_deinit(&s->held_arena);
	arena_deinit(&s->note_arena);
}
