/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The setting `encryption`: an EncryptionConfiguration with digests in place of its secrets, and perhaps a member
 * `rotation` that only serves to make it differ. master/encryption carries it out.
 */
#ifndef API_SERVER_SETTINGS_ENCRYPTION_H
#define API_SERVER_SETTINGS_ENCRYPTION_H

#include "api/server/settings/table.h"

#define ENCRYPTION_SETTING "encryption"

struct store_status;

/* Lists in an arena. */
struct encryption_plan {
	struct encryption_rule {
		const char *prefix; /* Of keys in the store. The first rule that matches decides. */
		bool encrypt;
	} * rules;
	size_t rule_count; /* 0: nothing is encrypted. */
	struct encryption_plugin {
		const char *name, *socket;
		int64_t timeout_ms;
	} * plugins; /* Those that are the first provider of a resource. */
	size_t plugin_count;
};
/* BAD_REQUEST, which names the field. */
struct err *encryption_plan_make(struct arena *a, const struct value *document,
				 struct encryption_plan *ret) MUST_CHECK;
/* A document for Secrets alone. `secret` has 32 bytes; empty: they are not encrypted. */
struct value encryption_document(struct arena *a, struct bytes secret);
/* Whether the settings may change like this. */
struct err *encryption_admit(const struct value *before, const struct value *settings) MUST_CHECK;
/* A list of {name, witness, reachable, rewritten}; the last is a generation. */
struct value encryption_list_members(struct arena *a, const struct store_status *st);

struct err *setting_load_encryption(struct arena *a, const char *path, struct value *ret);
struct err *setting_check_encryption(const struct setting *row, const struct value *document);
struct err *setting_apply_encryption(const struct setting_change *c);

#endif
