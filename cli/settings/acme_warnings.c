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

/* lego also reads each variable from the file in NAME_FILE. */
static bool has_variable(const struct value *environment, const char *name)
{
	scoped_free char *of_file = mem_printf("%s_FILE", name);

	return !value_empty(value_get(environment, name)) ||
	       value_get(environment, of_file) != NULL;
}

static void warn_of_environment(const char *provider, const struct value *environment)
{
	/* Route 53 can do without any, by the role of its machine. Cloudflare's are checked with the setting. */
	static const struct {
		const char *provider, *name, *earlier_name;
	} required[] = {
		{ "hetzner", "HETZNER_API_TOKEN", "HETZNER_API_KEY" },
		{ "rfc2136", "DNSUPDATE_NAMESERVER", "RFC2136_NAMESERVER" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(required); i++)
		if (strcmp(provider, required[i].provider) == 0 &&
		    !has_variable(environment, required[i].name) &&
		    !has_variable(environment, required[i].earlier_name))
			progress("warning: orders by %s will fail without %s in 'environment'",
				 provider, required[i].name);
	for (size_t i = 0; i < value_member_count(environment); i++) {
		const struct member *m = value_member_at(environment, i);
		const struct bytes text = value_bytes(&m->value);

		if (bytes_eq_str(text, "..."))
			progress("warning: %.*s still has the \"...\" of the example",
				 BYTES_ARGS(member_key(m)));
		else if (text.len > 0 && (text.data[0] == ' ' || text.data[text.len - 1] == ' '))
			progress("warning: %.*s begins or ends with a space",
				 BYTES_ARGS(member_key(m)));
	}
}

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

	VALUE_FOR(domain, value_get(section, "domains")) {
		const char *provider = value_get_cstr(&a, domain, "provider");

		warn_of_provider(provider);
		warn_of_environment(provider, value_get(domain, "environment"));
	}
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
