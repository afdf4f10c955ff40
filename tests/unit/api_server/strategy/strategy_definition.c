/* SPDX-License-Identifier: Apache-2.0 */
/* CustomResourceDefinitions: valid and invalid schemas, and bounded work for huge ones. */
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"

#define CRD "apiextensions.k8s.io/v1 CustomResourceDefinition"
#define BEFORE                                                                                     \
	"{metadata: {name: things.x.io}, spec: {group: x.io, scope: Namespaced, names: {plural: "  \
	"things, singular: thing, kind: Thing, listKind: ThingList}, versions: [{name: v1, "       \
	"served: true, storage: true, schema: {openAPIV3Schema: "
#define BEHIND   "}}]}, status: {storedVersions: [v1]}}"
#define OF(text) BEFORE "{type: object, properties: {a: " text "}}" BEHIND
#define AT_A     "spec.validation.openAPIV3Schema.properties[a]"

static const struct strategy_case schemas[] = {
	{ CRD, NULL, OF("{type: string}"), "", NULL },
	{ CRD, NULL, OF("{}"),
	  AT_A ".type: Required value: must not be empty for specified object fields", NULL },
	{ CRD, NULL, OF("{type: array}"), AT_A ".items: Required value: must be specified", NULL },
	/* As in Kubernetes, rules below allOf and similar are not supported. */
	{ CRD, NULL, OF("{type: integer, allOf: [{x-kubernetes-validations: [{rule: self > 1}]}]}"),
	  AT_A ".allOf[0].x-kubernetes-validations: Forbidden: must be empty to be structural",
	  NULL },
	{ CRD, NULL,
	  OF("{type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [k], items: "
	     "{type: object, properties: {}}}"),
	  AT_A ".x-kubernetes-list-map-keys: Invalid value: [\"k\"]: entries must all be names of "
	       "item properties",
	  NULL },
	{ CRD, NULL, OF("{type: integer, x-kubernetes-validations: [{rule: self > 1}]}"), "",
	  NULL },
	/* Schemas that cannot be parsed as structural get no structural errors. */
	{ CRD, NULL, OF("{type: array, items: [{type: string}, {}]}"),
	  AT_A ".items: Forbidden: items must be a schema object and not an array", NULL },
	{ CRD, NULL, OF("{$ref: '#/x'}"), AT_A ".$ref: Forbidden: $ref is not supported", NULL },
	{ CRD, NULL, OF("{$schema: a}"), AT_A ".$schema: Forbidden: $schema is not supported",
	  NULL },
	/* An earlier release has stored it. */
	{ CRD, OF("{$schema: a}"), OF("{$schema: a, description: b}"), "", NULL },
	{ CRD, NULL,
	  OF("{type: integer, x-kubernetes-validations: [{rule: self > 1, optionalOldSelf: "
	     "false}]}"),
	  AT_A ".x-kubernetes-validations[0].optionalOldSelf: Invalid value: false: may not be set "
	       "if oldSelf is not used in rule",
	  NULL },
	/* Defaults are validated like objects. */
	{ CRD, NULL,
	  OF("{type: string, default: b, x-kubernetes-validations: [{rule: self == 'a', message: "
	     "must be a}]}"),
	  AT_A ".default: Invalid value: \"b\": must be a", NULL },
	{ CRD, NULL,
	  OF("{type: object, x-kubernetes-embedded-resource: true, "
	     "x-kubernetes-preserve-unknown-fields: true, default: {kind: x}}"),
	  AT_A ".default.apiVersion: Required value", NULL },
};

TEST(strategy_definition, schemas_must_be_structural)
{
	STRATEGY_CHECK_ALL(schemas);
}

/* Versions and stored versions. */
#define VERSIONS(list, stored)                                                                     \
	"{metadata: {name: things.x.io}, spec: {group: x.io, scope: Namespaced, names: {plural: "  \
	"things, singular: thing, kind: Thing, listKind: ThingList}, versions: [" list             \
	"]}, status: {storedVersions: [" stored "]}}"
#define SCHEMA ", schema: {openAPIV3Schema: {type: object}}}"
#define SHOWN(name, storage)                                                                       \
	"{\"Name\":\"" name "\",\"Served\":true,\"Storage\":" storage                              \
	",\"Deprecated\":false,\"DeprecationWarning\":null,\"Schema\":null,\"Subresources\":null," \
	"\"AdditionalPrinterColumns\":null,\"SelectableFields\":null}"
#define LABEL                                                                                      \
	"a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with "  \
	"an alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or "    \
	"'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')"

static const struct strategy_case versions[] = {
	{ CRD, NULL, VERSIONS("{name: v1, served: true, storage: false" SCHEMA, "v1"),
	  "spec.versions: Invalid value: [" SHOWN(
		  "v1", "false") "]: must have exactly one version marked as storage version",
	  NULL },
	{ CRD, NULL, VERSIONS("{name: V1, served: true, storage: true" SCHEMA, "V1"),
	  "[spec.versions[0].name: Invalid value: \"V1\": " LABEL
	  ", spec.version: Invalid value: \"V1\": " LABEL "]",
	  NULL },
	{ CRD, NULL,
	  VERSIONS("{name: v1, served: true, storage: true" SCHEMA
		   ", {name: v2, served: true, storage: false" SCHEMA,
		   "v1, v3"),
	  "status.storedVersions[1]: Invalid value: \"v3\": missing from spec.versions; v3 was "
	  "previously a storage version, and must remain in spec.versions until a storage "
	  "migration ensures no data remains persisted in v3 and removes v3 from "
	  "status.storedVersions",
	  NULL },
};

TEST(strategy_definition, exactly_one_version_is_stored)
{
	STRATEGY_CHECK_ALL(versions);
}

#define TWO_VERSIONS(first_type, second_type, second_subresources)                                 \
	VERSIONS("{name: v1, storage: true, schema: {openAPIV3Schema: {type: " first_type "}}}, "  \
		 "{name: v2, schema: {openAPIV3Schema: {type: " second_type                        \
		 "}}, subresources: {" second_subresources "}}",                                   \
		 "v1")
#define NO_OBJECT(at)                                                                              \
	at ".openAPIV3Schema.type: Invalid value: \"string\": must be object at the root"
#define NO_OBJECT_FOR_STATUS(at)                                                                   \
	"[" at                                                                                     \
	".openAPIV3Schema.type: Invalid value: \"string\": only \"object\" is allowed as the "     \
	"type at the root of the schema if the status subresource is enabled, " NO_OBJECT(at) "]"

static const struct strategy_case roots[] = {
	{ CRD, NULL, TWO_VERSIONS("string", "string", ""), NO_OBJECT("spec.validation"), NULL },
	{ CRD, NULL, TWO_VERSIONS("string", "string", "status: {}"),
	  NO_OBJECT_FOR_STATUS("spec.validation"), NULL },
	{ CRD, NULL, TWO_VERSIONS("object", "string", "status: {}"),
	  NO_OBJECT_FOR_STATUS("spec.versions[1].schema"), NULL },
	{ CRD, NULL, TWO_VERSIONS("object, minProperties: 1", "object", "status: {}"), "", NULL },
};

TEST(strategy_definition, status_restricts_only_the_schema_that_its_version_uses)
{
	STRATEGY_CHECK_ALL(roots);
}

#define CONVERTED(text)                                                                            \
	"{metadata: {name: things.x.io}, spec: {conversion: " text ", group: x.io, scope: "        \
	"Namespaced, names: {plural: things, singular: thing, kind: Thing, listKind: ThingList}, " \
	"versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: "     \
	"object}}}]}, status: {storedVersions: [v1]}}"
#define AT_C "spec.conversion."

static const struct strategy_case conversions[] = {
	{ CRD, NULL, CONVERTED("{strategy: None}"), "", NULL },
	{ CRD, NULL, CONVERTED("{strategy: Some}"),
	  AT_C "strategy: Unsupported value: \"Some\": supported values: \"None\", \"Webhook\"",
	  NULL },
	{ CRD, NULL,
	  CONVERTED("{strategy: None, webhook: {clientConfig: {url: 'https://h/x'}, "
		    "conversionReviewVersions: [v1]}}"),
	  "[" AT_C "webhookClientConfig: Forbidden: should not be set when strategy is not set to "
	  "Webhook, " AT_C "conversionReviewVersions: Forbidden: should not be set when strategy "
	  "is not set to Webhook]",
	  NULL },
	{ CRD, NULL, CONVERTED("{strategy: Webhook}"),
	  "[" AT_C
	  "webhookClientConfig: Required value: required when strategy is set to Webhook, " AT_C
	  "conversionReviewVersions: Required value]",
	  NULL },
	{ CRD, NULL,
	  CONVERTED("{strategy: Webhook, webhook: {clientConfig: {url: 'http://h/x'}, "
		    "conversionReviewVersions: [v2]}}"),
	  "[" AT_C "webhookClientConfig.url: Invalid value: \"http\": 'https' is the only allowed "
	  "URL scheme; desired format: https://host[/path], " AT_C
	  "conversionReviewVersions: Invalid value: [\"v2\"]: must include at least one of v1, "
	  "v1beta1]",
	  NULL },
	{ CRD, NULL,
	  CONVERTED("{strategy: Webhook, webhook: {clientConfig: {service: {name: s, namespace: "
		    "d}}, conversionReviewVersions: [v1]}}"),
	  "", NULL },
};

TEST(strategy_definition, conversion_webhooks_need_an_address_and_review_versions)
{
	STRATEGY_CHECK_ALL(conversions);
}

/* Each part of the schema has a path that contains the long name. */
TEST(strategy_definition, long_names_above_many_fields_are_rejected)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, BEFORE "{type: object, properties: {? ");
	for (size_t i = 0; i < 100000; i++)
		buf_add_byte(&text, 'k');
	buf_add_str(&text, " : {type: object, properties: {");
	for (size_t i = 0; i < 2000; i++)
		buf_printf(&text, "%sa%zu: {type: string}", i == 0 ? "" : ", ", i);
	buf_add_str(&text, "}}}}" BEHIND);
	buf_add_byte(&text, 0);
	strategy_check(&(struct strategy_case){ CRD, NULL, (const char *)text.data,
						"spec.validation.openAPIV3Schema: Invalid value: "
						"null: the names of its fields are too long",
						NULL });
}
