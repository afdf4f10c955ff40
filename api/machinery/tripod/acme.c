/* SPDX-License-Identifier: Apache-2.0 */
/* step: checks the section `acme`, and answers who may have which name. [fields: unchecked] */
#include "api/machinery/tripod/acme.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "base/url.h"

#define LETS_ENCRYPT          "https://acme-v02.api.letsencrypt.org/directory"
#define DOMAIN_NAMES_PER_WEEK 50 /* What Let's Encrypt issues for one registered domain. */
#define SETTINGS_BYTES_MAX    ((size_t)64 * 1024)
#define DOMAINS_MAX           100
#define LABEL_BYTES_MAX       63
#define TEXT_BYTES_MAX        250

#define DIGITS      "0123456789"
#define UPPER       "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define LABEL       "abcdefghijklmnopqrstuvwxyz-" DIGITS
#define REFUSE(...) err_new(ERR_BAD_REQUEST, __VA_ARGS__)

/* ---- names ---- */

static bool consists_of(struct bytes text, const char *allowed)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] == '\0' || strchr(allowed, text.data[i]) == NULL)
			return false;
	return text.len > 0 && text.len <= TEXT_BYTES_MAX;
}

static bool is_label(struct bytes text)
{
	return consists_of(text, LABEL) && text.len <= LABEL_BYTES_MAX && text.data[0] != '-' &&
	       text.data[text.len - 1] != '-';
}

static bool is_domain(struct bytes name)
{
	size_t start = 0;

	if (name.len == 0 || consists_of(name, DIGITS "."))
		return false;
	for (size_t i = 0; i <= name.len; i++) {
		if (i < name.len && name.data[i] != '.')
			continue;
		if (!is_label(BYTES(name.data + start, i - start)))
			return false;
		start = i + 1;
	}
	return true;
}

bool acme_name_is_valid(struct bytes name)
{
	if (name.len > ACME_NAME_BYTES_MAX)
		return false;
	if (bytes_has_prefix(name, BYTES_STR("*.")))
		name = BYTES(name.data + 2, name.len - 2);
	return is_domain(name) && !is_label(name);
}

static bool has_suffix(struct bytes text, struct bytes suffix)
{
	return text.len >= suffix.len &&
	       bytes_eq(BYTES(text.data + text.len - suffix.len, suffix.len), suffix);
}

static bool contains_host(struct bytes domain, struct bytes host)
{
	if (bytes_eq_str(domain, "*") || bytes_eq(domain, host))
		return true;
	return has_suffix(host, domain) && host.data[host.len - domain.len - 1] == '.';
}

const struct value *acme_find_domain(const struct acme_settings *s, const char *host)
{
	const struct value *best = NULL;

	VALUE_FOR(domain, value_get(&s->document, "domains")) {
		const struct bytes name = value_get_bytes(domain, "name");

		if (!contains_host(name, BYTES_STR(host)))
			continue;
		if (best == NULL || contains_host(value_get_bytes(best, "name"), name))
			best = domain;
	}
	return best;
}

static bool admits_namespace(const struct value *domain, const char *ns)
{
	const struct value *list = value_get(domain, "namespaces");

	return value_list_has(list, BYTES_STR("*")) || value_list_has(list, BYTES_STR(ns));
}

bool acme_allows(const struct acme_settings *s, const char *host, const char *ns)
{
	return admits_namespace(acme_find_domain(s, host), ns);
}

struct value acme_list_covered_domains(struct arena *a, const struct acme_settings *s,
				       const char *host)
{
	struct value names = value_list();

	if (host[0] != '*')
		return names;
	VALUE_FOR(domain, value_get(&s->document, "domains")) {
		const char *name = value_get_cstr(a, domain, "name");

		if (is_domain(BYTES_STR(name)) && strcmp(strchrnul(name, '.'), host + 1) == 0)
			value_append(a, &names, value_str(name));
	}
	return names;
}

const struct value *acme_find_refusing_domain(const struct acme_settings *s, const char *host,
					      const char *ns)
{
	const struct value *own = acme_find_domain(s, host);

	VALUE_FOR(domain, value_get(&s->document, "domains")) {
		const bool is_matched =
			host[0] == '*' &&
			has_suffix(value_get_bytes(domain, "name"), BYTES_STR(host + 1));

		if ((domain == own || is_matched) && !admits_namespace(domain, ns))
			return domain;
	}
	return NULL;
}

const char *acme_certificate_name(struct arena *a, const struct value *domain, const char *host)
{
	if (!value_true(value_get(domain, "wildcard")) || value_is(value_get(domain, "name"), host))
		return host;
	return arena_printf(a, "*%s", strchrnul(host, '.'));
}

/* A top-level domain, or a name such as "co.uk". */
static bool is_public_suffix(const char *name)
{
	static const char *const kinds[] = { "ac", "co",  "com", "edu", "gov",
					     "ne", "net", "or",  "org" };
	const size_t len = strcspn(name, ".");

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (strlen(name + len) == strlen(".uk") && bytes_eq_str(BYTES(name, len), kinds[i]))
			return true;
	return name[len] == '\0';
}

const char *acme_registered_domain(const char *name)
{
	for (const char *dot = strchr(name, '.'); dot != NULL && !is_public_suffix(dot + 1);
	     dot = strchr(name, '.'))
		name = dot + 1;
	return name;
}

/* ---- the section ---- */

struct setting_field {
	const char *name;
	enum value_type type;
};

static struct err *check_fields(const struct value *object, const struct setting_field *fields)
{
	static const char *const types[] = { [VALUE_BOOL] = "true or false",
					     [VALUE_INT] = "a whole number",
					     [VALUE_STRING] = "a string",
					     [VALUE_LIST] = "a list",
					     [VALUE_OBJECT] = "an object" };

	if (object->type != VALUE_OBJECT)
		return REFUSE("must be an object");
	for (size_t i = 0; i < value_member_count(object); i++) {
		const struct member *m = value_member_at(object, i);
		const struct setting_field *f = fields;

		while (f->name != NULL && !bytes_eq_str(member_key(m), f->name))
			f++;
		if (f->name == NULL)
			return REFUSE("unknown field \"%.*s\"", BYTES_ARGS(member_key(m)));
		if (m->value.type != f->type)
			return REFUSE("%s: must be %s", f->name, types[f->type]);
	}
	return NULL;
}

static struct err *check_strings(const struct value *object, const char *in_names)
{
	for (size_t i = 0; i < value_member_count(object); i++) {
		const struct member *m = value_member_at(object, i);

		if (!consists_of(member_key(m), in_names))
			return REFUSE("the name of entry %zu is invalid", i + 1);
		if (m->value.type != VALUE_STRING)
			return REFUSE("%.*s: must be a string; put it in quotes",
				      BYTES_ARGS(member_key(m)));
	}
	return NULL;
}

const char *acme_cloudflare_option(const char *variable)
{
	const struct bytes prefix = BYTES(variable, strcspn(variable, "_"));

	if (variable[prefix.len] == '_' &&
	    (bytes_eq_str(prefix, "CF") || bytes_eq_str(prefix, "CLOUDFLARE")))
		return variable + prefix.len + 1;
	return NULL;
}

/* Tripod talks to Cloudflare itself, and has only these of lego's variables for it. */
static struct err *check_cloudflare(const struct value *environment)
{
	bool has_token = false;
	scoped_arena a = { 0 };

	for (size_t i = 0; i < value_member_count(environment); i++) {
		const struct member *m = value_member_at(environment, i);
		const char *name = arena_text(&a, member_key(m)),
			   *option = acme_cloudflare_option(name);

		if (option == NULL)
			continue;
		if (strcmp(option, "DNS_API_TOKEN") == 0 || strcmp(option, "ZONE_API_TOKEN") == 0) {
			if (!consists_of(value_bytes(&m->value), LABEL UPPER "_."))
				return REFUSE("environment: %s is empty, or has a space or another "
					      "character that no API token has",
					      name);
		} else if (strcmp(option, "PROPAGATION_TIMEOUT") == 0 ||
			   strcmp(option, "POLLING_INTERVAL") == 0) {
			if (!consists_of(value_bytes(&m->value), DIGITS))
				return REFUSE("environment: %s is no number of seconds", name);
		} else {
			return REFUSE("environment: %s is not supported", name);
		}
		has_token |= strcmp(option, "DNS_API_TOKEN") == 0;
	}
	return has_token ? NULL
			 : REFUSE("environment: cloudflare needs an API token in CF_DNS_API_TOKEN");
}

static struct err *check_provider(const struct value *domain)
{
	const struct value *provider = value_get(domain, "provider");
	const bool shares = value_true(value_get(domain, "wildcard"));

	if (provider == NULL && (shares || value_get(domain, "resolvers") != NULL))
		return REFUSE("wildcard and resolvers need a provider");
	if (provider == NULL)
		return NULL;
	if (!is_label(value_bytes(provider)) || value_is(provider, "exec") ||
	    value_is(provider, "manual"))
		return REFUSE("provider: must be lego's code of a DNS provider, such as rfc2136");
	if (shares && !acme_name_is_valid(value_get_bytes(domain, "name")))
		return REFUSE("wildcard: needs a name of at least two labels");
	VALUE_FOR(resolver, value_get(domain, "resolvers"))
		if (!consists_of(value_bytes(resolver), LABEL UPPER ".:[]"))
			return REFUSE("resolvers: each must be HOST or HOST:PORT");
	if (value_is(provider, "cloudflare"))
		return check_cloudflare(value_get(domain, "environment"));
	return NULL;
}

static struct err *check_domain(const struct value *domains, size_t index)
{
	static const struct setting_field fields[] = {
		{ "name", VALUE_STRING },
		{ "namespaces", VALUE_LIST },
		{ "provider", VALUE_STRING },
		{ "environment", VALUE_OBJECT },
		{ "resolvers", VALUE_LIST },
		{ "wildcard", VALUE_BOOL },
		{ 0 },
	};
	const struct value *domain = value_item(domains, index), *name = value_get(domain, "name");

	TRY(check_fields(domain, fields));
	if (!value_is(name, "*") && !is_domain(value_bytes(name)))
		return REFUSE("name: must be \"*\", or a domain in lower case such as example.com, "
			      "which includes all names below it");
	for (size_t i = 0; i < index; i++)
		if (value_same_text(value_item(domains, i), domain, "name"))
			return REFUSE("name: is already in domains[%zu]", i);
	if (value_get(domain, "namespaces") == NULL)
		return REFUSE("namespaces: is required; [\"*\"] admits all");
	VALUE_FOR(ns, value_get(domain, "namespaces"))
		if (!value_is(ns, "*") && !is_label(value_bytes(ns)))
			return REFUSE("namespaces: each must be the name of a namespace, or \"*\"");
	TRY(err_wrap(check_strings(value_get(domain, "environment"), UPPER DIGITS "_"),
		     "environment"));
	return check_provider(domain);
}

static struct err *check_account(struct arena *a, const struct value *document)
{
	static const struct setting_field fields[] = { { "keyID", VALUE_STRING },
						       { "secret", VALUE_STRING },
						       { 0 } };
	const struct value *email = value_get(document, "email"),
			   *external = value_get(document, "externalAccount");

	/* lego names a directory after it. */
	if (email != NULL && (!consists_of(value_bytes(email), LABEL UPPER "@._+=") ||
			      strchr(value_cstr(a, email), '@') == NULL))
		return REFUSE("email: must be an address such as admin@example.com");
	if (external == NULL)
		return NULL;
	TRY(err_wrap(check_fields(external, fields), "externalAccount"));
	if (value_empty(value_get(external, "keyID")) || value_empty(value_get(external, "secret")))
		return REFUSE("externalAccount: needs keyID and secret");
	return NULL;
}

static struct err *read_server(struct arena *a, struct acme_settings *s)
{
	const struct value *server = value_get(&s->document, "server"),
			   *ca = value_get(&s->document, "ca");
	struct url url;

	s->server = server != NULL ? value_cstr(a, server) : LETS_ENCRYPT;
	url = url_split(BYTES_STR(s->server));
	if (strncmp(s->server, "https://", strlen("https://")) != 0 || !url_is_http(&url) ||
	    url.port == 0 || !consists_of(BYTES_STR(s->server), LABEL UPPER ".:/[]_~%"))
		return REFUSE("server: must be a URL with https, without a login or a query");
	if (ca != NULL && (strstr(value_cstr(a, ca), "-----BEGIN CERTIFICATE-----") == NULL ||
			   strstr(value_cstr(a, ca), "PRIVATE KEY") != NULL))
		return REFUSE("ca: must be the text of certificates in PEM, without a key");
	return NULL;
}

static struct err *read_policy(struct acme_settings *s)
{
	const struct value *redirect = value_get(&s->document, "redirect"),
			   *names = value_get(&s->document, "newNamesPerWeek");

	s->redirects = redirect == NULL || value_true(redirect);
	s->new_names_per_week = names != NULL ? value_integer(names) : DOMAIN_NAMES_PER_WEEK / 2;
	s->counts_by_domain = names == NULL;
	if (names == NULL && strcmp(s->server, LETS_ENCRYPT) == 0)
		s->domain_names_per_week = DOMAIN_NAMES_PER_WEEK;
	return s->new_names_per_week >= 0 ? NULL : REFUSE("newNamesPerWeek: must not be negative");
}

struct err *acme_settings_parse(struct arena *a, struct bytes yaml, struct acme_settings *ret)
{
	static const struct setting_field fields[] = {
		{ "server", VALUE_STRING },
		{ "ca", VALUE_STRING },
		{ "email", VALUE_STRING },
		{ "externalAccount", VALUE_OBJECT },
		{ "redirect", VALUE_BOOL },
		{ "newNamesPerWeek", VALUE_INT },
		{ "domains", VALUE_LIST },
		{ "nodeSelector", VALUE_OBJECT },
		{ 0 },
	};
	const struct value *domains;

	*ret = (struct acme_settings){ 0 };
	if (yaml.len > SETTINGS_BYTES_MAX)
		return REFUSE("has more than %zu bytes", SETTINGS_BYTES_MAX);
	TRY(yaml_parse_config(a, yaml, &ret->document));
	json_numbers(&ret->document);
	TRY(check_fields(&ret->document, fields));
	TRY(read_server(a, ret));
	TRY(read_policy(ret));
	TRY(check_account(a, &ret->document));
	TRY(err_wrap(check_strings(value_get(&ret->document, "nodeSelector"), LABEL UPPER "_./"),
		     "nodeSelector"));
	domains = value_get(&ret->document, "domains");
	if (value_count(domains) == 0)
		return REFUSE("domains: is required");
	if (value_count(domains) > DOMAINS_MAX)
		return REFUSE("domains: has more than %d items", DOMAINS_MAX);
	for (size_t i = 0; i < value_item_count(domains); i++)
		TRY(err_wrap(check_domain(domains, i), "domains[%zu]", i));
	return NULL;
}

struct err *acme_settings_read(struct arena *a, const struct value *secret,
			       struct acme_settings *ret)
{
	const struct value *text = value_get(value_get(secret, "data"), ACME_SETTINGS_KEY);

	if (value_empty(text))
		return REFUSE("the Secret " ACME_SETTINGS " has no entry " ACME_SETTINGS_KEY);
	return acme_settings_parse(a, value_bytes(text), ret);
}
