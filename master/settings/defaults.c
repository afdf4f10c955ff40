/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: makes the record and the first objects of a cluster.
 *
 * Of the record, masters read only its level and `encryptSecrets`, which is a choice. The other members
 * are for the previous release, which takes its defaults from the record. Without them, the way back to
 * that release would delete the history. [fields: unchecked]
 */
#include "master/settings/defaults.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/ingress_class.h"
#include "daemon/config/layers.h"
#include "master/backup/place.h"
#include "master/backup/settings.h"

#define LEVEL 1 /* Raise it when the migration gets another step. */

#define SYSTEM_OBJECT(kind, name)                                                                  \
	"{\"apiVersion\":\"v1\",\"kind\":\"" kind "\","                                            \
	"\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"" name "\"}}"

static struct value list_live_defaults(struct arena *a)
{
	struct value defaults = value_object();

	for (EACH_CONFIG_KEY(k)) {
		if (k->scope == SCOPE_LIVE && k->master != 0 && k->fallback != NULL)
			value_set(a, &defaults, k->name, config_key_default(k));
	}
	return defaults;
}

/* The choice of the file is recorded, so that a master whose file lacks it cannot undo it. */
struct value defaults_record(struct arena *a, const struct config *file,
			     const struct value *recorded)
{
	const struct value *chosen = value_get(recorded, "encryptSecrets");
	struct value record = list_live_defaults(a);

	value_set(a, &record, "level", value_int(LEVEL));
	value_set(a, &record, "encryptSecrets",
		  value_bool(chosen != NULL ? value_true(chosen) : file->encrypt_secrets));
	return record;
}

bool defaults_are_current(const struct value *recorded)
{
	return value_integer(value_get(recorded, "level")) >= LEVEL;
}

struct value defaults_layer(struct arena *a, const struct config *file,
			    const struct value *recorded)
{
	struct value layer = list_live_defaults(a);

	/* Encryption changes the format of the data directory, so it waits for the record. */
	value_set(
		a, &layer, "encryptSecrets",
		value_bool(!file->store_only && value_true(value_get(recorded, "encryptSecrets"))));
	if (file->store_only) {
		value_set(a, &layer, "renewalsInMemory", value_bool(false));
		value_set_str(a, &layer, "historyRetention", "0s");
	}
	return layer;
}

void defaults_add_ingress_class(struct arena *a, struct value *objects)
{
	static const char ingress_class[] =
		"{\"apiVersion\":\"networking.k8s.io/v1\",\"kind\":\"IngressClass\","
		"\"metadata\":{\"name\":\"" INGRESS_CLASS "\",\"generation\":1,"
		"\"annotations\":{\"ingressclass.kubernetes.io/is-default-class\":\"true\"}},"
		"\"spec\":{\"controller\":\"" INGRESS_CONTROLLER "\"}}";

	value_append(a, objects, value_str(ingress_class));
}

/* They are left of a lost store. Backups of the empty cluster would make them expire. */
static bool has_earlier_backups(struct arena *a, const char *dir)
{
	const struct backup_place place = { .dir = arena_printf(a, "%s/" BACKUP_DIRECTORY, dir) };
	struct catalog found = { 0 };
	size_t count;

	err_free(backup_place_list(&place, "", &found));
	count = found.file_count;
	catalog_deinit(&found);
	return count > 0;
}

struct err *defaults_add_backups(struct arena *a, const struct config *file, struct value *objects)
{
	struct backup_settings backups;
	struct value secret;

	if (!file->initial_backups || has_earlier_backups(a, file->dir))
		return NULL;
	TRY(json_parse(a, BYTES_STR(SYSTEM_OBJECT("Secret", BACKUP_SECRET)), &secret));
	TRY(backup_settings_begin(file->pki, &backups));
	TRY(backup_settings_seal(a, file->pki, &backups, &secret));
	value_append(a, objects, value_str(arena_json_text(a, &secret)));
	value_append(a, objects, value_str(SYSTEM_OBJECT("ConfigMap", BACKUP_REMINDER)));
	return NULL;
}
