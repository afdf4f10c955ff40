/* SPDX-License-Identifier: Apache-2.0 */
/* EncryptionConfiguration files, and who may set one. */
#include "api/machinery/codec/yaml.h"
#include "api/server/settings/encryption.h"
#include "store/store.h"
#include "tests/lib/test.h"

#define KEY_16                     "{keys: [{name: k, secret: MDEyMzQ1Njc4OWFiY2RlZg==}]}"
#define KEY_32                     "{keys: [{name: k, secret: MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=}]}"
#define ITEM(resources, providers) "{resources: [" resources "], providers: [" providers "]},"
#define ON(resources)              ITEM(resources, "aescbc: " KEY_16 ", identity: {}")
#define OFF(resources)             ITEM(resources, "identity: {}, aesgcm: " KEY_16)
#define KMS(more)                  "kms: {apiVersion: v2, name: p, endpoint: 'unix:///s'" more "}"

/* The rules after that of the settings and the plugins, or the error. */
static const char *describe_plan(struct arena *a, const char *items)
{
	const char *text = arena_printf(a,
					"{apiVersion: apiserver.config.k8s.io/v1, kind: "
					"EncryptionConfiguration, resources: [%s]}",
					items);
	scoped_err struct err *e = NULL;
	struct encryption_plan plan;
	scoped_buf out = { 0 };
	struct value document;

	CHECK_OK(yaml_parse(a, BYTES_STR(text), &document));
	e = encryption_plan_make(a, &document, &plan);
	if (e != NULL)
		return arena_strdup(a, e->message);
	for (size_t i = 1; i < plan.rule_count; i++)
		buf_printf(&out, "%c%s", plan.rules[i].encrypt ? '+' : '-',
			   plan.rules[i].prefix + strlen(KEYS_ROOT));
	for (size_t i = 0; i < plan.plugin_count; i++)
		buf_printf(&out, " %s %d", plan.plugins[i].socket, (int)plan.plugins[i].timeout_ms);
	return arena_text(a, buf_bytes(&out));
}

TEST(encryption_plan, resources_become_prefixes)
{
	static const char *const rows[][2] = {
		{ ON("secrets, nodes, services"), "+secrets/+minions/+services/specs/" },
		{ ON("jobs.batch, cats.zoo.io"), "+jobs/+zoo.io/cats/" },
		{ OFF("cats.zoo.io") ON("'*.zoo.io'"), "-zoo.io/cats/+zoo.io/" },
		{ ON("'*.coordination.k8s.io'"), "+leases/+coordination.k8s.io/" },
		{ OFF("events") ON("'*.*'"), "-events/+" },
		{ OFF("secrets"), "" },
		{ ITEM("secrets", "secretbox: " KEY_32 "," KMS("")), "+secrets/" },
		{ ITEM("secrets", KMS("")), "+secrets/ /s 3000" },
		{ ITEM("secrets", KMS(", timeout: 1.5s")), "+secrets/ /s 1500" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_STR(describe_plan(&a, rows[i][0]), rows[i][1]);
	CHECK(strstr(describe_plan(&a, ON("'*.'")), "+secrets/") != NULL);
	CHECK(strstr(describe_plan(&a, ON("'*.'")), "jobs") == NULL);
}

TEST(encryption_plan, refusals_name_their_cause)
{
	static const char *const rows[][2] = {
		{ "", "at least one item" },
		{ ON(""), "are required" },
		{ ON("secret"), "no such resource" },
		{ ON("Secrets"), "lower case" },
		{ ON("'*'"), "core group" },
		{ ON("'secrets.*'"), "spans groups" },
		{ ON("events.events.k8s.io"), "stored as" },
		{ ON("secrets, secrets"), "twice" },
		{ OFF("'*.'") ON("secrets"), "masks" },
		{ OFF("'*.*'") ON("'*.apps'"), "masks" },
		{ ITEM("secrets", "{identity: }"), "exactly one" },
		{ ITEM("secrets", "{identity: {}, aesgcm: " KEY_16 "}"), "exactly one" },
		{ ITEM("secrets", "rot13: {}"), "unknown field" },
		{ ITEM("secrets", "aesgcm: {}"), "keys: at least" },
		{ ITEM("secrets", "aesgcm: {keys: [{name: k, secret: '!'}]}"), "base64" },
		{ ITEM("secrets", "secretbox: " KEY_16), "needs 32" },
		{ ITEM("secrets", "kms: {name: p}"), "KMS v1" },
		{ ITEM("secrets", "kms: {apiVersion: v2, name: p, endpoint: /s}"), "unix://" },
		{ ITEM("secrets", KMS(", cachesize: 5")), "cachesize" },
		{ ITEM("secrets", KMS(", timeout: 0s")), "timeout" },
		{ ITEM("secrets", KMS("") "," KMS("")), "twice" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *message = describe_plan(&a, rows[i][0]);

		CHECK_STR(strstr(message, rows[i][1]) != NULL ? rows[i][1] : message, rows[i][1]);
	}
}

TEST(encryption_plan, the_setting_cannot_be_unset)
{
	struct value none = value_object(), set = value_object();
	scoped_arena a = { 0 };

	value_set(&a, &set, ENCRYPTION_SETTING, encryption_document(&a, BYTES_STR("key")));
	CHECK_OK(encryption_admit(&none, &none));
	CHECK_OK(encryption_admit(&none, &set));
	CHECK_OK(encryption_admit(&set, &set));
	CHECK_ERR(encryption_admit(&set, &none), ERR_BAD_REQUEST);
}
