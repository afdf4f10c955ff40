/* SPDX-License-Identifier: Apache-2.0 */
/* Runs cases of validation without a server, with the steps that object.c takes before an object is
 * stored. */
#include "tests/unit/api_server/strategy/strategy_case.h"

#include <stdio.h>

#include "api/machinery/defaults.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/verbs/verbs.h"
#include "tests/lib/test.h"

static const struct strategy no_strategy;

static struct type type_of(const char *gvk)
{
	const char *space = strchr(gvk, ' ');
	struct type t = schema_type_gvk(BYTES(gvk, (size_t)(space - gvk)), BYTES_STR(space + 1));

	if (t.message == NULL)
		test_fail(__FILE__, __LINE__, "no such kind: %s", gvk);
	return t;
}

static struct value read_object(struct arena *a, struct type t, const struct schema_kind *k,
				const char *yaml)
{
	const struct defaults d = { .arena = a, .now = 1767323045 };
	struct value v, *meta;
	struct bytes json;

	CHECK_OK(yaml_to_json(a, BYTES_STR(yaml), &json));
	CHECK_OK(codec_json_read(a, t, json, NULL, &v));
	meta = value_need_object(a, &v, "metadata");
	if (value_get(meta, "name") == NULL && value_get(meta, "generateName") == NULL)
		value_set(a, meta, "name", value_str("a"));
	if ((k->flags & KIND_NAMESPACED) != 0 && value_get(meta, "namespace") == NULL)
		value_set(a, meta, "namespace", value_str("d"));
	value_set(a, meta, "uid", value_str("u"));
	defaults_apply(&d, t, &v);
	return v;
}

static void begin(struct api_request *r, const struct strategy_case *c, struct arena *a)
{
	const char *sub = c->subresource != NULL ? c->subresource : "";

	*r = (struct api_request){ .a = a, .schema = &schema_builtin };
	r->resource_type = r->type = type_of(c->gvk);
	r->kind = type_kind(r->resource_type);
	CHECK(r->kind != NULL);
	r->at = (struct attributes){ .is_resource = true,
				     .subresource = sub,
				     .group = type_group(r->type),
				     .version = type_version(r->type),
				     .name = "a",
				     .ns = "d",
				     .resource = schema_string(&schema_builtin, r->kind->plural) };
	r->object = read_object(a, r->resource_type, r->kind, c->object);
	if (c->old != NULL)
		r->old = read_object(a, r->resource_type, r->kind, c->old);
}

static const struct strategy *prepare(struct api_request *r)
{
	const struct strategy *st = strategy_find(r->at.group, type_name(r->resource_type));
	const struct defaults d = { .arena = r->a, .now = 1767323045 };
	bool status = strcmp(r->at.subresource, "status") == 0;
	void (*step)(struct api_request * r);

	if (st == NULL)
		st = &no_strategy;
	step = r->old.type == VALUE_NULL ? st->prepare_create
	       : status                  ? st->prepare_status
					 : st->prepare_update;
	if (step != NULL)
		step(r);
	defaults_apply(&d, r->resource_type, &r->object);
	return st;
}

void strategy_begin(struct api_request *r, const struct strategy_case *c, struct arena *a)
{
	begin(r, c, a);
	prepare(r);
}

const char *strategy_prepared(struct arena *a, const struct strategy_case *c, const char *path)
{
	struct api_request r;
	scoped_buf out = { 0 };
	const struct value *v;

	begin(&r, c, a);
	prepare(&r);
	v = path[0] == '\0' ? &r.object : value_path(&r.object, path);
	if (v == NULL)
		return "";
	json_write(&out, v);
	return arena_strndup(a, (const char *)out.data, out.len);
}

void strategy_check(const struct strategy_case *c)
{
	struct field_errors errors;
	struct api_request r;
	const struct strategy *st;
	scoped_arena a = { 0 };
	const char *got = "";
	struct err *e = NULL;

	errors = (struct field_errors){ .arena = &a };
	begin(&r, c, &a);
	st = prepare(&r);
	if (c->old == NULL)
		api_validate_create(&r, st, &errors);
	else
		api_validate_update(&r, st, &errors);
	if (errors.count > 0) {
		e = status_invalid(r.at.group, type_name(r.type), "a", &errors);
		got = strstr(e->message, " is invalid: ") + strlen(" is invalid: ");
	}
	if (strcmp(got, c->want) != 0)
		test_fail(__FILE__, __LINE__, "%s %s\n  got  %s\n  want %s", c->gvk, c->object, got,
			  c->want);
	err_free(e);
}
