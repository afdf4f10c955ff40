/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the controller until it plans nothing, and checks each operation against its role. */
#include "tests/unit/ctrl/gateway_fixture.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "ctrl/core/signer.h"
#include "tests/unit/ctrl/rights.h"

static void ignore_watch(struct client *c, struct client_watch *watch)
{
}

static void ignore_owner(struct client *c, void *owner)
{
}

static struct err *check_authorities(struct bytes certs, struct buf *out)
{
	return bytes_eq_str(certs, "ok") ? NULL : err_new(ERR_CORRUPT, "no PEM");
}

static struct err *check_identity(struct bytes cert, struct bytes key, struct buf *out)
{
	return check_authorities(cert, out);
}

void fixture_store(struct fixture *f, enum controller_kind kind, const char *ns, const char *name,
		   struct bytes object)
{
	struct client_watch *watch = &f->kinds[kind]->watch;

	watch->on_event(watch, &(struct client_event){ object.len > 0 ? CLIENT_PUT : CLIENT_DELETE,
						       ns, name, object, NULL, ++f->revision });
}

void fixture_put(struct fixture *f, enum controller_kind kind, const char *ns, const char *name,
		 const char *yaml)
{
	scoped_buf out = { 0 };
	struct value v, *meta;
	const char *json;

	CHECK_OK(yaml_parse(&f->a, BYTES_STR(yaml), &v));
	value_set_str(&f->a, &v, "apiVersion", kind_api_version(kind));
	value_set_str(&f->a, &v, "kind", kind_name(kind));
	meta = value_need_object(&f->a, &v, "metadata");
	value_set_str(&f->a, meta, "name", name);
	value_set_str(&f->a, meta, "uid", arena_printf(&f->a, "%s-%s", ns, name));
	json = arena_json_text(&f->a, &v);
	if (kind_message(kind).message == NULL) {
		fixture_store(f, kind, ns, name, BYTES_STR(json));
		return;
	}
	CHECK_OK(codec_json_read(&f->a, kind_message(kind), BYTES_STR(json), NULL, &v));
	codec_storage_write(kind_message(kind), NULL, &v, &out);
	fixture_store(f, kind, ns, name, BYTES(arena_dup(&f->a, out.data, out.len), out.len));
}

struct value *fixture_get(struct fixture *f, enum controller_kind kind, const char *ns,
			  const char *name)
{
	const struct cache_row *row = cache_get(f->kinds[kind], ns, name);

	return row == NULL ? NULL : cache_read(&f->a, row);
}

static void apply(struct fixture *f, const struct plan_op *op)
{
	static const char *const verbs[] = { "create", "update", "patch", "delete" };
	const struct client_target *t = &op->target;
	enum controller_kind kind = KIND_NONE;
	struct value patch, *object;

	rights_check(GATEWAY_ACCOUNT, verbs[op->type], t);
	while (f->kinds[kind] == NULL || strcmp(kind_resource(kind)->resource, t->resource) != 0)
		kind++;
	if (op->type != PLAN_PATCH) {
		fixture_store(f, kind, t->ns, t->name,
			      op->type == PLAN_DELETE ? BYTES(NULL, 0) : op->body);
		return;
	}
	object = fixture_get(f, kind, t->ns, t->name);
	CHECK_OK(json_parse(&f->a, op->body, &patch));
	value_take(&f->a, object, &patch, "status");
	fixture_put(f, kind, t->ns, t->name, arena_json_text(&f->a, object));
}

void fixture_settle(struct fixture *f)
{
	static const struct signer signer = { .check_identity = check_identity,
					      .check_authorities = check_authorities };
	struct plan plan;
	int runs = 0;

	f->events = "";
	do {
		CHECK(runs++ < 4);
		plan_init(&plan, &f->a, 1);
		CHECK_OK(f->controller->reconcile(
			&(struct reconcile){ .name = f->key,
					     .settings = f->settings,
					     .arena = &f->a,
					     .kinds = f->kinds,
					     .plan = &plan,
					     .now_ms = f->revision * 1000,
					     .monotonic_ms = f->memory.next_run_ms,
					     .signer = &signer,
					     .shared = &f->memory }));
		for (uint32_t i = 0; i < plan.op_count; i++)
			apply(f, &plan.ops[i]);
		for (size_t i = 0; i < plan.event_count; i++)
			f->events =
				arena_printf(&f->a, "%s%s\n", f->events, plan.events[i].message);
	} while (plan.op_count > 0);
}

void fixture_begin(struct fixture *f)
{
	static const struct client_ops ops = { NULL, ignore_watch, ignore_watch, ignore_owner,
					       ignore_owner };

	*f = (struct fixture){ .client.ops = &ops,
			       .controller = &gateway_controller,
			       .key = GATEWAY_KEY };
	f->cache = cache_open(&f->client);
	for (const struct controller_watch *w = gateway_controller.watches;
	     w < gateway_controller.watches + CONTROLLER_WATCHES && w->kind != KIND_NONE; w++)
		f->kinds[w->kind] = cache_watch(f->cache, kind_resource(w->kind), NULL);
	f->kinds[KIND_SECRET]->synced = true;
	fixture_put(f, KIND_CUSTOM_RESOURCE_DEFINITION, "", "gateways." GATEWAY_GROUP, "{}");
	fixture_put(f, KIND_GATEWAY_CLASS, "", "own",
		    "{spec: {controllerName: " GATEWAY_CONTROLLER "}}");
	fixture_put(f, KIND_GATEWAY_CLASS, "", "other",
		    "{spec: {controllerName: other.example/x}}");
	fixture_put(f, KIND_GATEWAY, "a", "g", GATEWAY("listeners: [" HTTP "]"));
	fixture_put(f, KIND_SERVICE, "a", "web", WEB_SERVICE);
	fixture_put(f, KIND_SERVICE, "b", "web", WEB_SERVICE);
	fixture_put(f, KIND_SECRET, "a", "good",
		    "{data: {tls.crt: b2s=, tls.key: b2s=, other: b2s=}}");
	fixture_put(f, KIND_SECRET, "a", "bad", "{}");
	fixture_put(f, KIND_CONFIG_MAP, "a", "ca", "{data: {ca.crt: ok}}");
}

void fixture_end(struct fixture *f)
{
	gateway_controller.free_shared(&f->memory);
	cache_close(f->cache);
	arena_deinit(&f->a);
}

const char *fixture_faults(struct fixture *f, enum controller_kind kind, const char *name,
			   const char *list)
{
	const struct value *item;
	const char *text = "";

	fixture_settle(f);
	item = value_at(value_get(value_get(fixture_get(f, kind, "a", name), "status"), list), 0);
	VALUE_FOR(c, value_get(item, "conditions")) {
		const char *type = value_get_cstr(&f->a, c, "type"),
			   *reason = value_get_cstr(&f->a, c, "reason");

		if (strcmp(type, reason) != 0 && strcmp(type, "Programmed") != 0)
			text = arena_printf(&f->a, "%s%s%s:%s", text, text[0] == '\0' ? "" : " ",
					    type, reason);
	}
	return item == NULL ? "no status" : text;
}

bool fixture_table_has(struct fixture *f, const char *text)
{
	struct cache_cursor at;

	for (const struct cache_row *r =
		     cache_in_ns(f->kinds[KIND_SECRET], GATEWAY_TABLE_NAMESPACE, &at);
	     r != NULL; r = cache_next(&at))
		if (memmem(r->object.data, r->object.len, text, strlen(text)) != NULL)
			return true;
	return false;
}
