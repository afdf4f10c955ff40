/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: records a plan, see plan.h. ctrl/core/runner.c executes it.
 *
 * Objects are encoded when an operation is added (as protobuf; options and patches as JSON). So
 * callers can change them afterwards, and the runner does not need a schema.
 */
#include "api/client/plan.h"

#include "api/machinery/generated_name.h"
#include "base/array.h"
#include "base/cause/cause.h"
#include "base/map.h"
#include "base/rand.h"

void plan_init(struct plan *p, struct arena *a, uint64_t seed)
{
	*p = (struct plan){ .arena = a, .seed = seed, .again_ms = UINT64_MAX };
}

static struct plan_step *add_step(struct plan *p, bool slow_start)
{
	ARENA_GROW(p->arena, p->steps, p->step_count, p->step_cap);
	p->steps[p->step_count] =
		(struct plan_step){ .first = p->op_count, .slow_start = slow_start };
	return &p->steps[p->step_count++];
}

void plan_group_begin(struct plan *p, bool slow_start)
{
	ASSERT(!p->in_group);
	add_step(p, slow_start);
	p->in_group = true;
}

void plan_group_end(struct plan *p)
{
	ASSERT(p->in_group);
	p->in_group = false;
	if (p->steps[p->step_count - 1].count == 0)
		p->step_count--;
}

static struct plan_op *add_op(struct plan *p, enum plan_op_type type)
{
	struct plan_op *op;

	if (!p->in_group)
		add_step(p, false);
	ARENA_GROW(p->arena, p->ops, p->op_count, p->op_cap);
	p->steps[p->step_count - 1].count++;
	op = &p->ops[p->op_count++];
	*op = (struct plan_op){ .type = type,
				.step = p->step_count - 1,
				.tag = "",
				.uid = "",
				.reason = "",
				.message = "" };
	return op;
}

/* A call may be sent much later, when the row of the cache that a name came from is gone. */
static struct client_target copy_target(struct plan *p, struct client_target t)
{
	const char **texts[] = { &t.group, &t.version,     &t.resource, &t.ns,
				 &t.name,  &t.subresource, &t.path };

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		if (*texts[i] != NULL)
			*texts[i] = arena_strdup(p->arena, *texts[i]);
	return t;
}

const char *plan_name(struct plan *p, const char *base)
{
	return generated_name(p->arena, base, rng_next_of_seed(&p->seed));
}

static const char *read_text(struct arena *a, const struct value *object, const char *path)
{
	return value_cstr(a, value_path(object, path));
}

static struct plan_op *add_object(struct plan *p, enum plan_op_type type,
				  const struct cache_resource *r, struct type t,
				  struct value *object, const char *subresource)
{
	struct plan_op *op = add_op(p, type);
	struct buf out = { 0 };

	op->target = (struct client_target){
		.group = r->group,
		.version = r->version,
		.resource = r->resource,
		.ns = read_text(p->arena, object, "metadata.namespace"),
		.name = read_text(p->arena, object, "metadata.name"),
		.subresource = subresource,
	};
	op->uid = read_text(p->arena, object, "metadata.uid");
	codec_storage_write(t, NULL, object, &out);
	op->content_type = CLIENT_PROTOBUF;
	op->body = BYTES(arena_dup(p->arena, out.data, out.len), out.len);
	buf_deinit(&out);
	return op;
}

struct plan_op *plan_create(struct plan *p, const struct cache_resource *r, struct type t,
			    struct value *object)
{
	return add_object(p, PLAN_CREATE, r, t, object, "");
}

struct plan_op *plan_create_json(struct plan *p, const struct cache_resource *r, const char *ns,
				 const char *name, const char *json)
{
	struct plan_op *op = add_op(p, PLAN_CREATE);

	op->target = copy_target(
		p, (struct client_target){ r->group, r->version, r->resource, ns, name, "", NULL });
	op->content_type = CLIENT_JSON;
	op->body = BYTES_STR(json);
	return op;
}

struct plan_op *plan_update(struct plan *p, const struct cache_resource *r, struct type t,
			    struct value *object)
{
	return add_object(p, PLAN_UPDATE, r, t, object, "");
}

struct plan_op *plan_update_status(struct plan *p, const struct cache_resource *r, struct type t,
				   struct value *object)
{
	return add_object(p, PLAN_UPDATE, r, t, object, "status");
}

static struct plan_op *add_row(struct plan *p, enum plan_op_type type, const struct cache_row *row,
			       const char *subresource)
{
	struct plan_op *op = add_op(p, type);

	op->target = (struct client_target){
		.group = row->kind->resource.group,
		.version = row->kind->resource.version,
		.resource = row->kind->resource.resource,
		.ns = arena_strdup(p->arena, row->ns),
		.name = arena_strdup(p->arena, row->name),
		.subresource = subresource,
	};
	op->uid = arena_strdup(p->arena, row->uid);
	return op;
}

struct plan_op *plan_patch(struct plan *p, const struct cache_row *row, const char *subresource,
			   const char *content_type, const char *json)
{
	struct plan_op *op = add_row(p, PLAN_PATCH, row, subresource);

	op->content_type = content_type;
	op->body = BYTES_STR(json);
	return op;
}

struct plan_op *plan_delete(struct plan *p, const struct cache_row *row,
			    const struct plan_delete_options *o)
{
	struct plan_op *op = add_row(p, PLAN_DELETE, row, "");
	struct buf json = { 0 };

	buf_add_str(&json, "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\"");
	if (o != NULL && o->grace_s >= 0)
		buf_printf(&json, ",\"gracePeriodSeconds\":%lld", (long long)o->grace_s);
	if (o != NULL && o->propagation != NULL)
		buf_printf(&json, ",\"propagationPolicy\":\"%s\"", o->propagation);
	buf_printf(&json, ",\"preconditions\":{\"uid\":\"%s\"", row->uid);
	if (o != NULL && o->revision != 0)
		buf_printf(&json, ",\"resourceVersion\":\"%lld\"", (long long)o->revision);
	buf_add_str(&json, "}}");
	op->content_type = CLIENT_JSON;
	op->body = BYTES(arena_dup(p->arena, json.data, json.len), json.len);
	op->tolerate = ERR_NOT_FOUND;
	buf_deinit(&json);
	return op;
}

struct plan_op *plan_patch_target(struct plan *p, const struct client_target *target,
				  const char *json)
{
	struct plan_op *op = plan_get(p, target);

	op->type = PLAN_PATCH;
	op->content_type = CLIENT_MERGE_PATCH;
	op->body = BYTES_STR(json);
	return op;
}

struct plan_op *plan_delete_target(struct plan *p, const struct client_target *target)
{
	struct plan_op *op = add_op(p, PLAN_DELETE);

	op->target = copy_target(p, *target);
	op->tolerate = ERR_NOT_FOUND;
	return op;
}

struct plan_op *plan_check(struct plan *p, const struct cache_row *row)
{
	return add_row(p, PLAN_CHECK, row, "");
}

struct plan_op *plan_get(struct plan *p, const struct client_target *target)
{
	struct plan_op *op = add_op(p, PLAN_GET);

	op->target = copy_target(p, *target);
	return op;
}

struct plan_op *plan_list(struct plan *p, const struct client_target *target)
{
	struct plan_op *op = add_op(p, PLAN_LIST);

	op->target = copy_target(p, *target);
	return op;
}

struct plan_op *plan_discover(struct plan *p, const char *group, const char *version)
{
	struct plan_op *op = add_op(p, PLAN_DISCOVER);

	op->target = copy_target(p, (struct client_target){ group, version, "", "", "", "", NULL });
	op->json = true;
	return op;
}

struct plan_op *plan_delete_collection(struct plan *p, const struct client_target *target)
{
	struct plan_op *op = add_op(p, PLAN_DELETE_COLLECTION);

	op->target = copy_target(p, *target);
	return op;
}

struct plan_op *plan_node_call(struct plan *p, const char *node, const char *path,
			       const char *query)
{
	struct plan_op *op = add_op(p, PLAN_CREATE);

	op->target = (struct client_target){ .group = "",
					     .version = "v1",
					     .resource = "nodes",
					     .ns = "",
					     .name = node,
					     .subresource = "proxy",
					     .path = path };
	op->query = query;
	op->content_type = CLIENT_JSON;
	return op;
}

void plan_event(struct plan *p, const struct event_about *about, const char *type,
		const char *reason, const char *message)
{
	ARENA_GROW(p->arena, p->events, p->event_count, p->event_cap);
	p->events[p->event_count++] = (struct plan_event){ about, type, reason, message };
}

void plan_again(struct plan *p, uint64_t delay_ms)
{
	p->again_ms = min(p->again_ms, delay_ms);
}

void plan_retry(struct plan *p, const char *why)
{
	p->retry = true;
	p->retry_why = why;
}

bool plan_failed_for_good(const struct plan_op *failure)
{
	return failure != NULL && failure->type == PLAN_CREATE &&
	       failure->cause == CAUSE(NamespaceTerminating);
}

void plan_retry_failed(struct plan *p, const struct plan_op *failure)
{
	if (!plan_failed_for_good(failure))
		plan_retry(p, arena_strdup(p->arena, failure->message));
}

const struct plan_op *plan_result(const struct plan *results, const char *tag)
{
	for (uint32_t i = 0; results != NULL && i < results->op_count; i++)
		if (strcmp(results->ops[i].tag, tag) == 0)
			return &results->ops[i];
	return NULL;
}

const struct plan_op *plan_failure(const struct plan *results)
{
	for (uint32_t i = 0; results != NULL && i < results->op_count; i++)
		if (results->ops[i].done && results->ops[i].code != ERR_OK)
			return &results->ops[i];
	return NULL;
}
