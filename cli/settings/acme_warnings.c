/* SPDX-License-Identifier: Apache-2.0 */
/* io: see acme_warnings.h. [fields: unchecked] */
#include "cli/settings/acme_warnings.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/acme.h"
#include "api/machinery/tripod/gateway_table.h"
#include "base/os/program.h"
#include "daemon/client/terminal.h"

#define TABLE_PATH                                                                                 \
	"/api/v1/namespaces/" ACME_NAMESPACE "/secrets?fieldSelector=type=" GATEWAY_TABLE_TYPE
#define SHOWN_MAX ((size_t)20)

/* Only a warning, since nodes may have another lego. */
static void warn_of_provider(const char *provider)
{
	static const char *const known[] = { "", "cloudflare", "hetzner", "rfc2136", "route53" };
	const char *const argv[] = { "lego", "dnshelp", "-c", provider, NULL };
	scoped_err struct err *e = NULL;
	scoped_buf out = { 0 };
	int status;

	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (strcmp(provider, known[i]) == 0)
			return;
	e = program_run((struct program){ argv, .timeout_ms = 10000 }, &out, &status);
	if (e != NULL)
		progress("warning: cannot check the provider '%s' without lego; run 'lego dnshelp' "
			 "on a node",
			 provider);
	else if (status != 0)
		progress("warning: the lego of this machine has no provider "
			 "'%s'; " ACME_PROVIDER_ADVICE,
			 provider);
}

/* The table of an earlier release has no namespaces. */
static void add_lost_hosts(struct arena *a, const struct acme_settings *settings,
			   const struct value *secret, struct value *lost)
{
	struct value entry;
	scoped_err struct err *e = json_parse(
		a, request_decode(a, value_get(value_get(secret, "data"), "acme")), &entry);
	size_t index = 0;

	if (e != NULL)
		return;
	VALUE_FOR(item, value_get(&entry, "hosts")) {
		const char *host = value_cstr(a, item),
			   *ns = value_cstr(a, value_at(value_get(&entry, "namespaces"), index++));

		if (acme_find_domain(settings, host) == NULL ||
		    (ns[0] != '\0' && !acme_allows(settings, host, ns)))
			value_append(a, lost, *item);
	}
}

void acme_warnings_print(const struct request_target *to, const struct value *section)
{
	const struct acme_settings settings = { .document = section != NULL ? *section
									    : value_object() };
	struct value table, lost = value_list();
	scoped_arena a = { 0 };
	scoped_err struct err *e = request_api(to, "GET", TABLE_PATH, NULL, &a, &table);

	VALUE_FOR(domain, value_get(section, "domains"))
		warn_of_provider(value_get_cstr(&a, domain, "provider"));
	if (e != NULL) {
		progress("warning: cannot tell whether hosts lose their certificates: %s",
			 e->message);
		return;
	}
	VALUE_FOR(secret, value_get(&table, "items"))
		add_lost_hosts(&a, &settings, secret, &lost);
	for (size_t i = 0; i < min(value_count(&lost), SHOWN_MAX); i++)
		progress("warning: %s loses its certificate until the setting allows it again",
			 value_cstr(&a, value_at(&lost, i)));
	if (value_count(&lost) > SHOWN_MAX)
		progress("warning: so do %zu more hosts", value_count(&lost) - SHOWN_MAX);
}
