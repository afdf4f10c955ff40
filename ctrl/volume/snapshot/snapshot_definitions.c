/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: with the setting volumeSnapshots, installs the CustomResourceDefinitions of definitions.yaml and
 * the VolumeSnapshotClass "replicated". Nothing is ever deleted.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "ctrl/controllers.h"
#include "ctrl/definitions.h"
#include "ctrl/volume/definitions_yaml.h"
#include "ctrl/volume/snapshot/snapshots.h"

/* A class of the user's own replaces it, so that the driver does not get two defaults. */
static void create_class(struct reconcile *rc)
{
	static const char object[] =
		"{\"apiVersion\":\"" SNAPSHOT_GROUP "/v1\",\"kind\":\"VolumeSnapshotClass\","
		"\"metadata\":{\"name\":\"" REPLICATED_CLASS "\","
		"\"annotations\":{\"" SNAPSHOT_DEFAULT_NOTE "\":\"true\"}},"
		"\"driver\":\"" REPLICATED_DRIVER "\",\"deletionPolicy\":\"Delete\"}";
	struct cache_cursor at;

	for (const struct cache_row *c = cache_first(reconcile_kind(rc, KIND_SNAPSHOT_CLASS), &at);
	     c != NULL; c = cache_next(&at))
		if (strcmp(c->name, REPLICATED_CLASS) == 0 ||
		    provisioner_mentions(c, "\"" REPLICATED_DRIVER "\""))
			return;
	plan_create_json(rc->plan, kind_resource(KIND_SNAPSHOT_CLASS), "", REPLICATED_CLASS, object)
		->tolerate = ERR_ALREADY_EXISTS;
}

static struct err *snapshot_definitions_reconcile(struct reconcile *rc)
{
	struct value group;

	TRY(yaml_parse(rc->arena, volume_definitions_yaml, &group));
	json_numbers(&group);
	definitions_install(rc, &group);
	if (rc->kinds[KIND_SNAPSHOT_CLASS] != NULL)
		create_class(rc);
	return NULL;
}

static void enqueue_group(struct enqueue *e, const struct cache_row *old,
			  const struct cache_row *row)
{
	if (e->settings.volume_snapshots)
		enqueue_key(e, "", SNAPSHOT_GROUP);
}

/* Namespaces are watched because a cluster may have no definition that starts the first run. */
static void enqueue_by_name(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	const char *name = (row ?: old)->name;

	if (strcmp(name, "kube-system") == 0 || strstr(name, "." SNAPSHOT_GROUP) != NULL)
		enqueue_group(e, old, row);
}

static bool needs_kind(struct cache_kind *const *kinds, enum controller_kind kind)
{
	return kind != KIND_SNAPSHOT_CLASS || snapshot_needs(kinds, kind);
}

const struct controller snapshot_definitions_controller = {
	.name = SNAPSHOT_CONTROLLER,
	.account = SNAPSHOT_CONTROLLER,
	.watches = { { KIND_CUSTOM_RESOURCE_DEFINITION, enqueue_by_name },
		     { KIND_NAMESPACE, enqueue_by_name },
		     { KIND_SNAPSHOT_CLASS, enqueue_group } },
	.needs = needs_kind,
	.backoff_ms_max = 60000,
	.reconcile = snapshot_definitions_reconcile,
};
