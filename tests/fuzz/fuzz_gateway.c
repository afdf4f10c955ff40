/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: the table of Gateways. Input: the record of a Gateway or for ACME in the first line,
 * then those of routes.
 * Whatever they contain, HAProxy gets only lines of printable ASCII that fit into its buffer, and plain
 * words for its directives. How to build and run: docs/internals/tests/fuzzing.md.
 */
#include "agent/network/ingress/acme.h"
#include "agent/network/ingress/gateway_routes.h"
#include "api/machinery/codec/json.h"
#include "base/limits.h"
#include "tests/fuzz/fuzz.h"

static void check_file(struct bytes text)
{
	for (size_t i = 0, begin = 0; i < text.len; i++) {
		ASSERT(text.data[i] == '\n' || (text.data[i] >= ' ' && text.data[i] < 0x7f));
		ASSERT(i - begin <= (size_t)LIMIT_INGRESS_HEADER_BYTES);
		if (text.data[i] == '\n')
			begin = i;
	}
}

static void check_word(const char *word)
{
	ASSERT(word == NULL ||
	       word[strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789.-_:")] == '\0');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char web[] = "{\"metadata\":{\"namespace\":\"n\",\"name\":\"web\"},"
				  "\"spec\":{\"ports\":[{\"port\":80}]}}";
	const uint8_t *end = size == 0 ? NULL : memchr(data, '\n', size);
	struct map trials = { 0 }, busy = { 0 };
	struct gateway_rows rows = { .trials = &trials };
	struct value secret = value_object(), service;
	struct ingress_routes routes = { 0 };
	struct ingress_acme acme;
	struct services services;
	scoped_arena a = { 0 };

	if (end == NULL)
		return 0;
	ASSERT(json_parse(&a, BYTES_STR(web), &service) == NULL);
	json_numbers(&service);
	services_init(&services, "node");
	services_put(&services, &service);
	value_set(&a, &secret, "gateway", value_text(BYTES(data, (size_t)(end - data))));
	value_set(&a, &secret, "routes",
		  value_text(BYTES(end + 1, size - (size_t)(end - data) - 1)));
	value_set(&a, &secret, "acme", *value_get(&secret, "gateway"));
	gateway_rows_put(&rows, "secret", &secret);
	ingress_acme_read(&a, &rows, &acme);
	ingress_acme_add_files(&a, &acme, &routes);
	ingress_acme_deinit(&acme);
	gateway_routes_add(&a, &rows,
			   &(struct gateway_node){ .services = &services,
						   .busy_ports = &busy,
						   .system_authorities = "system",
						   .http_port = 80,
						   .https_port = 443 },
			   &routes);
	for (size_t i = 0; i < routes.file_count; i++) {
		check_word(routes.files[i].name);
		check_file(routes.files[i].content);
	}
	for (size_t i = 0; i < routes.pool_count; i++) {
		check_word(routes.pools[i].name);
		check_word(routes.pools[i].hostname);
	}
	gateway_rows_deinit(&rows);
	services_deinit(&services);
	return 0;
}
