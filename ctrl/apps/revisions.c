/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: ControllerRevisions of a pod template.
 *
 * The data of a revision is a strategic merge patch that replaces the whole template, as `kubectl
 * rollout undo` applies it: {"spec":{"template":{..., "$patch":"replace"}}}. If a template was used
 * before, its old revision gets the highest number, so a rollback creates no new one. The name
 * contains a hash of the data, so a repeated create uses the same name.
 */
#include "ctrl/apps/revisions.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/defaults.h"
#include "api/machinery/generated_name.h"
#include "api/machinery/metadata.h"
#include "ctrl/namespaces.h"

#define CREATE               "create-revision"
#define HASH_LABEL           "controller.kubernetes.io/hash" /* For revisions of a StatefulSet. */
#define DEFAULT_KEEP         10
#define NAME_MAX_BEFORE_HASH 223

static struct type template_type(void)
{
	return schema_type("", "v1", "PodTemplateSpec");
}

/* ---- data ---- */

static void sort_deep(struct value *v)
{
	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		sort_deep(value_item(v, i));
	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++)
		sort_deep(&value_member_at(v, i)->value);
	if (v->type == VALUE_OBJECT)
		value_sort(v);
}

/* Users can write any number into a ControllerRevision. */
static int64_t next_number(const struct revisions *r)
{
	return r->count == 0 ? 1 : min(r->items[r->count - 1].number, INT64_MAX - 1) + 1;
}

/* With sorted keys, as Go writes maps: the hash is calculated from these bytes. */
static struct err *encode_template(struct revisions *r, const struct value *from, struct bytes *ret)
{
	const struct codec_json_options options = { .no_type_meta = true };
	struct arena *a = r->rc->arena;
	struct value pod_template = value_copy(a, from);
	struct value tree, data = value_object();
	struct buf out = { 0 };
	struct err *e;

	codec_json_write(template_type(), &pod_template, &options, &out);
	e = json_parse(a, buf_bytes(&out), &tree);
	if (e == NULL) {
		value_set_str(a, &tree, "$patch", "replace");
		value_set(a, value_need_object(a, &data, "spec"), "template", tree);
		sort_deep(&data);
		buf_reset(&out);
		json_write(&out, &data);
		*ret = BYTES(arena_dup(a, out.data, out.len), out.len);
	}
	buf_deinit(&out);
	return e;
}

static bool same_data(struct arena *a, const struct revision *revision, struct bytes data)
{
	struct value x = value_raw(value_get_bytes(revision->object, "data"));
	struct value y = value_raw(data);

	return value_equal(a, &x, &y);
}

struct value *revisions_template(struct arena *a, const struct revision *revision)
{
	struct value data = value_raw(value_get_bytes(revision->object, "data"));
	struct value *pod_template = ARENA_NEW(a, struct value), *found;
	struct err *e = value_expand(a, &data);

	found = e == NULL ? value_path(&data, "spec.template") : NULL;
	if (found != NULL) {
		*pod_template = *found;
		value_remove(pod_template, "$patch");
		e = codec_normalize(a, template_type(), pod_template, NULL);
	}
	if (e != NULL || found == NULL)
		pod_template = NULL;
	err_free(e);
	return pod_template;
}

/*
 * True if the revision has this template once it is written as today. An older version, or Kubernetes
 * before a migration, may have had fewer defaults or another encoding; no Pod is restarted for that.
 */
static bool means_the_same(struct revisions *r, const struct revision *revision, struct bytes data)
{
	const struct defaults defaults = { .arena = r->rc->arena };
	struct value *pod_template = revisions_template(r->rc->arena, revision);
	scoped_err struct err *e = NULL;
	struct bytes today;

	if (pod_template == NULL)
		return false;
	defaults_apply(&defaults, template_type(), pod_template);
	e = encode_template(r, pod_template, &today);
	return e == NULL && bytes_eq(today, data);
}

/*
 * HashControllerRevision: FNV-1 of the data and the decimal collision count. For a DaemonSet,
 * Kubernetes hashes Go's struct; we use the same bytes as for a StatefulSet.
 */
static const char *revision_hash(struct revisions *r, struct bytes data)
{
	int64_t collisions = value_integer(value_path(r->object, "status.collisionCount"));
	uint32_t hash = 2166136261u;
	char text[24];

	for (size_t i = 0; i < data.len; i++)
		hash = (hash * 16777619u) ^ data.data[i];
	snprintf(text, sizeof(text), "%lld", (long long)collisions);
	for (const char *c = text; *c != '\0'; c++)
		hash = (hash * 16777619u) ^ (uint8_t)*c;
	return generated_hash_text(r->rc->arena, hash);
}

/* ---- existing revisions ---- */

static int by_number(const void *x, const void *y)
{
	const struct revision *a = x, *b = y;

	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	if (a->row->created_s != b->row->created_s)
		return a->row->created_s < b->row->created_s ? -1 : 1;
	return strcmp(a->row->name, b->row->name);
}

static bool add_revision(struct revisions *r, const struct cache_row *row)
{
	const char *label = r->kind == KIND_DAEMON_SET ? REVISION_HASH : HASH_LABEL;
	struct value *object = row->deleting ? NULL : cache_read(r->rc->arena, row);

	if (object == NULL)
		return false;
	r->items[r->count++] = (struct revision){
		.row = row,
		.object = object,
		.number = value_integer(value_get(object, "revision")),
		.hash = value_cstr(r->rc->arena, metadata_label(object, label)),
	};
	return true;
}

static void read_revisions(struct revisions *r)
{
	const struct owner owner = { .row = r->owner, .kind = r->kind, .selector = r->selector };
	struct claims claims;

	owner_refs_claim(r->rc, &owner, KIND_CONTROLLER_REVISION, &claims);
	/* Plus one for find_unclaimed. */
	r->items = arena_zalloc(r->rc->arena, (claims.count + 1) * sizeof(*r->items));
	for (size_t i = 0; i < claims.count; i++)
		add_revision(r, claims.rows[i]);
	qsort(r->items, r->count, sizeof(*r->items), by_number);
}

static const char *revision_name(struct revisions *r, const char *hash)
{
	return arena_printf(r->rc->arena, "%.*s-%s", NAME_MAX_BEFORE_HASH, r->owner->name, hash);
}

/*
 * A selector on labels of the revisions does not match our own revisions, which are then released.
 * The one of the current template is found by its name; otherwise each run would create another
 * one.
 */
static void find_unclaimed(struct revisions *r, struct bytes data)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(r->rc, KIND_CONTROLLER_REVISION), r->owner->ns,
			  revision_name(r, revision_hash(r, data)));

	if (row == NULL || row->controller != NULL || !add_revision(r, row))
		return;
	if (!same_data(r->rc->arena, &r->items[r->count - 1], data)) {
		r->count--;
		return;
	}
	qsort(r->items, r->count, sizeof(*r->items), by_number);
	for (size_t i = 0; i < r->count; i++)
		if (r->items[i].row == row)
			r->update = &r->items[i];
}

static void plan_create_revision(struct revisions *r, struct bytes data)
{
	struct arena *a = r->rc->arena;
	const char *hash = revision_hash(r, data);
	struct value v = value_object(), *meta = value_need_object(a, &v, "metadata"), *labels;
	const struct value *from = value_path(r->object, "spec.template.metadata.labels");
	const struct value *annotations = metadata_annotations(r->object);
	struct plan_op *op;

	value_set_str(a, meta, "name", revision_name(r, hash));
	value_set_str(a, meta, "namespace", r->owner->ns);
	if (annotations != NULL)
		value_set(a, meta, "annotations", value_copy(a, annotations));
	value_set(a, meta, "labels", from == NULL ? value_object() : value_copy(a, from));
	labels = value_get(meta, "labels");
	value_set_str(a, labels, r->kind == KIND_DAEMON_SET ? REVISION_HASH : HASH_LABEL, hash);
	owner_refs_add(a, meta, r->owner, r->kind);
	value_set(a, &v, "data", value_raw(data));
	value_set(a, &v, "revision", value_int(next_number(r)));
	op = plan_create(r->rc->plan, kind_resource(KIND_CONTROLLER_REVISION),
			 kind_message(KIND_CONTROLLER_REVISION), &v);
	op->tag = CREATE;
	op->on_failure =
		(struct plan_op_event){ owner_refs_about(a, r->owner, r->kind), EVENT_WARNING,
					"FailedCreate", "Error creating ControllerRevision: %s",
					ERR_ALREADY_EXISTS };
	r->rc->plan->rerun = true;
}

/* After a name collision the next run uses another name. */
static void handle_create_failure(struct revisions *r, const struct plan_op *op)
{
	struct value *status = value_need_object(r->rc->arena, r->object, "status");
	int64_t n = value_integer(value_get(status, "collisionCount"));

	if (op->code == ERR_ALREADY_EXISTS)
		value_set(r->rc->arena, status, "collisionCount", value_int(n + 1));
	plan_retry_failed(r->rc->plan, op);
}

bool revisions_sync(struct revisions *r)
{
	const struct plan_op *made = plan_result(r->rc->results, CREATE);
	struct bytes data;
	scoped_err struct err *e =
		encode_template(r, value_path(r->object, "spec.template"), &data);

	if (e != NULL) {
		plan_retry(r->rc->plan, arena_printf(r->rc->arena, "cannot encode the template: %s",
						     e->message));
		return false;
	}
	read_revisions(r);
	for (size_t i = r->count; i-- > 0 && r->update == NULL;)
		if (same_data(r->rc->arena, &r->items[i], data))
			r->update = &r->items[i];
	if (r->update == NULL && r->count > 0 && means_the_same(r, &r->items[r->count - 1], data))
		r->update = &r->items[r->count - 1];
	if (r->update == NULL)
		find_unclaimed(r, data);
	if (r->update == NULL) {
		if (made != NULL && made->done && made->code != ERR_OK)
			handle_create_failure(r, made);
		else if (!namespace_ends(r->rc))
			plan_create_revision(r, data);
		return false;
	}
	if (r->update->number < r->items[r->count - 1].number) {
		r->update->number = next_number(r);
		value_set(r->rc->arena, r->update->object, "revision",
			  value_int(r->update->number));
		plan_update(r->rc->plan, kind_resource(KIND_CONTROLLER_REVISION),
			    kind_message(KIND_CONTROLLER_REVISION), r->update->object);
	}
	return true;
}

struct revision *revisions_find(const struct revisions *r, const char *name)
{
	for (size_t i = 0; i < r->count; i++)
		if (strcmp(r->items[i].row->name, name) == 0)
			return &r->items[i];
	return NULL;
}

void revisions_prune(struct revisions *r,
		     bool (*is_live)(void *data, const struct revision *revision), void *data)
{
	const struct value *limit = value_path(r->object, "spec.revisionHistoryLimit");
	size_t keep = limit == NULL ? DEFAULT_KEEP : (size_t)value_integer(limit), old = 0;

	/* Old revisions that are in use stay, but count towards the limit of a DaemonSet. */
	for (size_t i = 0; i < r->count; i++)
		if (&r->items[i] != r->update)
			old += r->kind == KIND_DAEMON_SET || !is_live(data, &r->items[i]);
	for (size_t i = 0; i < r->count && old > keep; i++) {
		if (&r->items[i] == r->update || is_live(data, &r->items[i]))
			continue;
		plan_delete(r->rc->plan, r->items[i].row, NULL)->alone = true;
		old--;
	}
}
