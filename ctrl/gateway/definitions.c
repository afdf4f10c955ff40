/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: with the setting gatewayAPI, installs the CustomResourceDefinitions of definitions.yaml and the
 * GatewayClass "tripod". With traefikMiddlewares, installs that of Middleware. Nothing is ever deleted.
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "ctrl/definitions.h"
#include "ctrl/gateway/definitions_yaml.h"
#include "ctrl/gateway/gateway.h"

#define CLASS "tripod"

static struct err *definitions_reconcile(struct reconcile *rc)
{
	struct value file;
	const struct value *group = &file;

	TRY(yaml_parse(rc->arena, gateway_definitions_yaml, &file));
	json_numbers(&file);
	if (strcmp(rc->name, TRAEFIK_GROUP) == 0)
		group = value_get(&file, "traefik");
	definitions_install(rc, group);
	return NULL;
}

bool gateway_plan_class(struct gateway_run *r)
{
	const struct cache_kind *classes = reconcile_kind(r->rc, KIND_GATEWAY_CLASS);

	if (!r->rc->settings.gateway_api || cache_get(classes, "", CLASS) != NULL)
		return false;
	plan_create_json(r->rc->plan, &classes->resource, "", CLASS,
			 arena_printf(r->a,
				      "{\"apiVersion\":\"" GATEWAY_GROUP
				      "/%s\",\"kind\":\"GatewayClass\","
				      "\"metadata\":{\"name\":\"" CLASS "\"},"
				      "\"spec\":{\"controllerName\":\"" GATEWAY_CONTROLLER "\"}}",
				      classes->resource.version))
		->alone = true;
	return true;
}

/* Namespaces are watched because a cluster may have no definition that starts the first run. */
static void enqueue_definitions(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	const char *name = (row ?: old)->name;
	const bool is_start = strcmp(name, GATEWAY_TABLE_NAMESPACE) == 0;

	if (e->settings.gateway_api && (is_start || strstr(name, "." GATEWAY_GROUP) != NULL))
		enqueue_key(e, "", GATEWAY_GROUP);
	if (e->settings.traefik_middlewares &&
	    (is_start || strstr(name, "." TRAEFIK_GROUP) != NULL))
		enqueue_key(e, "", TRAEFIK_GROUP);
}

const struct controller gateway_definitions_controller = {
	.name = "gateway-definitions-controller",
	.account = GATEWAY_ACCOUNT,
	.watches = { { KIND_CUSTOM_RESOURCE_DEFINITION, enqueue_definitions },
		     { KIND_NAMESPACE, enqueue_definitions } },
	.reconcile = definitions_reconcile,
};
