/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: string formats. Each is a hand-written scanner, because names are validated on every write
 * and Kubernetes' regular expressions are simple. Messages are those of Kubernetes, including the
 * regular expressions.
 */
#include "api/machinery/text_format.h"

#include <string.h>

#include "base/ip.h"

#define DNS_LABEL     "[a-z0-9]([-a-z0-9]*[a-z0-9])?"
#define DNS_SUBDOMAIN DNS_LABEL "(\\." DNS_LABEL ")*"
#define QUALIFIED     "([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]"
#define USED          "regex used for validation is '"

static const char text_dns1123_label[] =
	"a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and "
	"must start and end with an "
	"alphanumeric character (e.g. 'my-name',  or '123-abc', " USED DNS_LABEL "')";
static const char text_dns1123_subdomain[] =
	"a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or "
	"'.', and must start and end with an "
	"alphanumeric character (e.g. 'example.com', " USED DNS_SUBDOMAIN "')";
static const char text_dns1123_subdomain_underscore[] =
	"a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', "
	"'-' or '.', and must start and end with "
	"an alphanumeric character (e.g. 'example.com', " USED
	"_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*')";
static const char text_dns1035_label[] =
	"a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an "
	"alphabetic character, and end with an "
	"alphanumeric character (e.g. 'my-name',  or 'abc-123', " USED
	"[a-z]([-a-z0-9]*[a-z0-9])?')";
static const char text_wildcard[] =
	"a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, "
	"which must consist of lower case "
	"alphanumeric characters, '-' or '.' and end with an alphanumeric character (e.g. "
	"'*.example.com', " USED "\\*\\." DNS_SUBDOMAIN "')";
#define QUALIFIED_TEXT                                                                             \
	"must consist of alphanumeric characters, '-', '_' or '.', and must start and end with "   \
	"an alphanumeric character (e.g. "                                                         \
	"'MyName',  or 'my.name',  or '123-abc', " USED QUALIFIED "')"
static const char text_label_value[] =
	"a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or "
	"'.', and must start and end with an "
	"alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', " USED "(" QUALIFIED
	")?')";
static const char text_c_identifier[] =
	"a valid C identifier must start with alphabetic character or '_', followed by a string of "
	"alphanumeric characters or '_' (e.g. "
	"'my_name',  or 'MY_NAME',  or 'MyName', " USED "[A-Za-z_][A-Za-z0-9_]*')";
static const char text_condition_reason[] =
	"a condition reason must start with alphabetic character, optionally followed by a string "
	"of alphanumeric characters or '_,:', "
	"and must end with an alphanumeric character or '_' (e.g. 'my_name',  or 'MY_NAME',  or "
	"'MyName',  or 'ReasonA,ReasonB',  or "
	"'ReasonA:ReasonB', " USED "[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?')";
static const char text_config_map_key[] =
	"a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. "
	"'key.name',  or 'KEY_NAME',  or 'key-name', " USED "[-._a-zA-Z0-9]+')";

static void add_message(struct format_messages *m, const char *text)
{
	if (m->count < FORMAT_MESSAGES_MAX)
		m->items[m->count++] = text;
}

/* ---- scanners ---- */

enum {
	LOWER = 1,
	UPPER = 2,
	DIGIT = 4,
	ALNUM = LOWER | UPPER | DIGIT,
	LOWER_ALNUM = LOWER | DIGIT,
};

static bool is_of_class(uint8_t c, unsigned classes)
{
	return (c >= 'a' && c <= 'z' && (classes & LOWER) != 0) ||
	       (c >= 'A' && c <= 'Z' && (classes & UPPER) != 0) ||
	       (c >= '0' && c <= '9' && (classes & DIGIT) != 0);
}

/* Whether a non-empty string consists of characters of the classes and `others`. */
static bool consists_of(struct bytes t, unsigned classes, const char *others)
{
	for (size_t i = 0; i < t.len; i++) {
		if (!is_of_class(t.data[i], classes) &&
		    (t.data[i] == 0 || strchr(others, t.data[i]) == NULL))
			return false;
	}
	return t.len > 0;
}

/* [classes]([others classes]*[classes])? */
static bool has_alnum_ends(struct bytes t, unsigned classes, const char *others)
{
	return consists_of(t, classes, others) && is_of_class(t.data[0], classes) &&
	       is_of_class(t.data[t.len - 1], classes);
}

/* Labels separated by dots, each beginning and ending with a letter or digit; with underscore, a
 * label may begin with one "_". */
static bool dns_subdomain(struct bytes t, bool underscore)
{
	size_t start = 0;

	for (size_t i = 0; i <= t.len; i++) {
		struct bytes part;

		if (i < t.len && t.data[i] != '.')
			continue;
		part = BYTES(t.data + start, i - start);
		if (underscore && part.len > 0 && part.data[0] == '_')
			part = BYTES(part.data + 1, part.len - 1);
		if (!has_alnum_ends(part, LOWER_ALNUM, underscore ? "-_" : "-"))
			return false;
		start = i + 1;
	}
	return true;
}

/* ---- formats ---- */

static void dns1123_label(struct bytes t, struct format_messages *m)
{
	if (t.len > 63)
		add_message(m, "must be no more than 63 characters");
	if (!has_alnum_ends(t, LOWER_ALNUM, "-"))
		add_message(m,
			    dns_subdomain(t, false) ? "must not contain dots" : text_dns1123_label);
}

static void dns1123_subdomain(struct bytes t, bool underscore, struct format_messages *m)
{
	if (t.len > 253)
		add_message(m, "must be no more than 253 characters");
	if (!dns_subdomain(t, underscore))
		add_message(m, underscore ? text_dns1123_subdomain_underscore
					  : text_dns1123_subdomain);
}

static void check_wildcard(struct bytes t, struct format_messages *m)
{
	if (t.len > 253)
		add_message(m, "must be no more than 253 characters");
	if (!bytes_has_prefix(t, BYTES_STR("*.")) ||
	    !dns_subdomain(BYTES(t.data + 2, t.len - 2), false))
		add_message(m, text_wildcard);
}

#define PATH_SIGNS "/-._~%!$&'()*+,;=:"

static void domain_prefixed_path(struct bytes t, struct format_messages *m)
{
	const uint8_t *slash = t.len > 0 ? memchr(t.data, '/', t.len) : NULL;

	if (slash == NULL || slash == t.data || slash == t.data + t.len - 1) {
		add_message(m, "must be a domain-prefixed path (such as \"acme.io/foo\")");
		return;
	}
	dns1123_subdomain(BYTES(t.data, (size_t)(slash - t.data)), false, m);
	if (!consists_of(BYTES(slash, (size_t)(t.data + t.len - slash)), ALNUM, PATH_SIGNS))
		add_message(m, "the path must consist of letters, digits and " PATH_SIGNS);
}

static void label_key_prefix(struct bytes prefix, struct format_messages *m)
{
	if (prefix.len == 0) {
		add_message(m, "prefix part must be non-empty");
		return;
	}
	if (prefix.len > 253)
		add_message(m, "prefix part must be no more than 253 bytes");
	if (!dns_subdomain(prefix, false))
		add_message(
			m, "prefix part a lowercase RFC 1123 subdomain must consist of lower case "
			   "alphanumeric characters, '-' or '.', and must "
			   "start and end with an alphanumeric character (e.g. 'example.com', " USED
				   DNS_SUBDOMAIN "')");
}

static void label_key(struct bytes t, struct format_messages *m)
{
	const uint8_t *slash = t.len > 0 ? memchr(t.data, '/', t.len) : NULL;
	struct bytes name = t;

	if (slash != NULL) {
		name = BYTES(slash + 1, (size_t)(t.data + t.len - slash - 1));
		if (name.len > 0 && memchr(name.data, '/', name.len) != NULL) {
			add_message(m, "a valid label key " QUALIFIED_TEXT
				       " with an optional DNS subdomain prefix and '/' (e.g. "
				       "'example.com/MyName')");
			return;
		}
		label_key_prefix(BYTES(t.data, (size_t)(slash - t.data)), m);
	}
	if (name.len == 0)
		add_message(m, "name part must be non-empty");
	else if (name.len > 63)
		add_message(m, "name part must be no more than 63 bytes");
	if (!has_alnum_ends(name, ALNUM, "-_."))
		add_message(m, "name part " QUALIFIED_TEXT);
}

static void label_value(struct bytes t, struct format_messages *m)
{
	if (t.len > 63)
		add_message(m, "must be no more than 63 bytes");
	if (t.len > 0 && !has_alnum_ends(t, ALNUM, "-_."))
		add_message(m, text_label_value);
}

static void port_name(struct bytes t, struct format_messages *m)
{
	bool letter = false, twins = false;

	for (size_t i = 0; i < t.len; i++) {
		letter = letter || is_of_class(t.data[i], LOWER);
		twins = twins || (i > 0 && t.data[i] == '-' && t.data[i - 1] == '-');
	}
	if (t.len > 15)
		add_message(m, "must be no more than 15 characters");
	if (!consists_of(t, LOWER_ALNUM, "-"))
		add_message(
			m,
			"must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)");
	if (!letter)
		add_message(m, "must contain at least one letter (a-z)");
	if (twins)
		add_message(m, "must not contain consecutive hyphens");
	if (t.len > 0 && (t.data[0] == '-' || t.data[t.len - 1] == '-'))
		add_message(m, "must not begin or end with a hyphen");
}

static void env_var_name(struct bytes t, struct format_messages *m)
{
	if (t.len == 0)
		add_message(m, "environment variable name must be non-empty");
	for (size_t i = 0; i < t.len; i++) {
		if (t.data[i] >= 0x20 && t.data[i] < 0x7f && t.data[i] != '=')
			continue;
		add_message(
			m, "a valid environment variable name must consist only of printable ASCII "
			   "characters other than '='");
		return;
	}
}

static void config_map_key(struct bytes t, struct format_messages *m)
{
	if (t.len > 253)
		add_message(m, "must be no more than 253 characters");
	if (!consists_of(t, ALNUM, "-._"))
		add_message(m, text_config_map_key);
	if (bytes_eq_str(t, "."))
		add_message(m, "must not be '.'");
	else if (bytes_eq_str(t, ".."))
		add_message(m, "must not be '..'");
	else if (bytes_has_prefix(t, BYTES_STR("..")))
		add_message(m, "must not start with '..'");
}

static void path_segment(struct bytes t, struct format_messages *m)
{
	if (bytes_eq_str(t, ".")) {
		add_message(m, "may not be '.'");
		return;
	}
	if (bytes_eq_str(t, "..")) {
		add_message(m, "may not be '..'");
		return;
	}
	if (t.len > 0 && memchr(t.data, '/', t.len) != NULL)
		add_message(m, "may not contain '/'");
	if (t.len > 0 && memchr(t.data, '%', t.len) != NULL)
		add_message(m, "may not contain '%'");
}

static bool has_backsteps(struct bytes t)
{
	size_t start = 0;

	for (size_t i = 0; i <= t.len; i++) {
		if (i < t.len && t.data[i] != '/')
			continue;
		if (i - start == 2 && t.data[start] == '.' && t.data[start + 1] == '.')
			return true;
		start = i + 1;
	}
	return false;
}

static void local_path(struct bytes t, bool reserved, struct format_messages *m)
{
	if (t.len > 0 && t.data[0] == '/')
		add_message(m, "must be a relative path");
	if (has_backsteps(t))
		add_message(m, "must not contain '..'");
	if (reserved && bytes_has_prefix(t, BYTES_STR("..")) &&
	    !bytes_has_prefix(t, BYTES_STR("../")))
		add_message(m, "must not start with '..'");
}

/* ---- addresses ---- */

static void ip_address(struct arena *a, struct bytes t, bool strict, struct format_messages *m)
{
	struct ip ip;

	if (!ip_parse_sloppy(t, &ip)) {
		add_message(m, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)");
		return;
	}
	if ((ip_ambiguities(t) & IP_LEADING_ZEROS) != 0)
		add_message(m, "must not have leading 0s");
	if ((ip_ambiguities(t) & IP_MAPPED) != 0)
		add_message(m, "must not be an IPv4-mapped IPv6 address");
	if (strict && m->count == 0 && !bytes_eq_str(t, arena_ip_text(a, &ip)))
		add_message(m, arena_printf(a, "must be in canonical form (\"%s\")",
					    arena_ip_text(a, &ip)));
}

static void check_cidr(struct arena *a, struct bytes t, bool strict, struct format_messages *m)
{
	const char *canonical;
	struct ip first;
	struct cidr c;

	if (!cidr_parse_sloppy(t, &c)) {
		add_message(m, "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)");
		return;
	}
	first = cidr_first(&c);
	if ((ip_ambiguities(t) & IP_LEADING_ZEROS) != 0)
		add_message(m, "must not have leading 0s in IP or prefix length");
	else if ((ip_ambiguities(t) & IP_MAPPED) != 0)
		add_message(m, "must not have an IPv4-mapped IPv6 address");
	else if (!ip_eq(&first, &c.ip))
		add_message(m, "must not have bits set beyond the prefix length");
	if (!strict || m->count > 0)
		return;
	canonical = arena_cidr_text(a, &c);
	if (!bytes_eq_str(t, canonical))
		add_message(m, arena_printf(a, "must be in canonical form (\"%s\")", canonical));
}

static void endpoint_ip(struct arena *a, struct bytes t, struct format_messages *m)
{
	struct ip ip;

	if (!ip_parse_sloppy(t, &ip)) {
		add_message(m, "must be a valid IP address");
		return;
	}
	if (ip_is_unspecified(&ip))
		add_message(m, arena_printf(a, "may not be unspecified (%.*s)", BYTES_ARGS(t)));
	if (ip_is_loopback(&ip))
		add_message(m, "may not be in the loopback range (127.0.0.0/8, ::1/128)");
	if (ip_is_link_local(&ip))
		add_message(m, "may not be in the link-local range (169.254.0.0/16, fe80::/10)");
	if (ip_is_link_local_multicast(&ip))
		add_message(
			m,
			"may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)");
}

/* ---- */

static void require_format(bool ok, const char *text, struct format_messages *m)
{
	if (!ok)
		add_message(m, text);
}

void format_check(struct arena *a, enum format format, struct bytes t, struct format_messages *m)
{
	m->count = 0;
	switch (format) {
	case FORMAT_DNS1123_LABEL:
		dns1123_label(t, m);
		break;
	case FORMAT_DNS1123_SUBDOMAIN:
	case FORMAT_DNS1123_SUBDOMAIN_UNDERSCORE:
		dns1123_subdomain(t, format == FORMAT_DNS1123_SUBDOMAIN_UNDERSCORE, m);
		break;
	case FORMAT_DNS1035_LABEL:
		require_format(t.len <= 63, "must be no more than 63 characters", m);
		require_format(has_alnum_ends(t, LOWER_ALNUM, "-") && is_of_class(t.data[0], LOWER),
			       text_dns1035_label, m);
		break;
	case FORMAT_WILDCARD_DNS1123_SUBDOMAIN:
		check_wildcard(t, m);
		break;
	case FORMAT_DOMAIN_PREFIXED_PATH:
		domain_prefixed_path(t, m);
		break;
	case FORMAT_LABEL_KEY:
		label_key(t, m);
		break;
	case FORMAT_LABEL_VALUE:
		label_value(t, m);
		break;
	case FORMAT_C_IDENTIFIER:
		require_format(consists_of(t, ALNUM, "_") && !is_of_class(t.data[0], DIGIT),
			       text_c_identifier, m);
		break;
	case FORMAT_PORT_NAME:
		port_name(t, m);
		break;
	case FORMAT_PERCENT:
		require_format(
			t.len > 1 && t.data[t.len - 1] == '%' &&
				consists_of(BYTES(t.data, t.len - 1), DIGIT, ""),
			"a valid percent string must be a numeric string followed by an ending '%' "
			"(e.g. '1%',  or '93%', " USED "[0-9]+%')",
			m);
		break;
	case FORMAT_HTTP_HEADER_NAME:
		require_format(
			consists_of(t, ALNUM, "-"),
			"a valid HTTP header must consist of alphanumeric characters or '-' (e.g. "
			"'X-Header-Name', " USED "[-A-Za-z0-9]+')",
			m);
		break;
	case FORMAT_ENV_VAR_NAME:
		env_var_name(t, m);
		break;
	case FORMAT_CONFIG_MAP_KEY:
		config_map_key(t, m);
		break;
	case FORMAT_PATH_SEGMENT:
		path_segment(t, m);
		break;
	case FORMAT_IP:
	case FORMAT_IP_STRICT:
		ip_address(a, t, format == FORMAT_IP_STRICT, m);
		break;
	case FORMAT_CIDR:
	case FORMAT_CIDR_STRICT:
		check_cidr(a, t, format == FORMAT_CIDR_STRICT, m);
		break;
	case FORMAT_ENDPOINT_IP:
		endpoint_ip(a, t, m);
		break;
	case FORMAT_CONDITION_REASON:
		require_format(
			consists_of(t, ALNUM, "_,:") && is_of_class(t.data[0], LOWER | UPPER) &&
				(is_of_class(t.data[t.len - 1], ALNUM) || t.data[t.len - 1] == '_'),
			text_condition_reason, m);
		break;
	case FORMAT_LOCAL_DESCENDING_PATH:
	case FORMAT_LOCAL_NON_RESERVED_PATH:
		local_path(t, format == FORMAT_LOCAL_NON_RESERVED_PATH, m);
		break;
	case FORMAT_NO_BACKSTEPS:
		require_format(!has_backsteps(t), "must not contain '..'", m);
		break;
	}
}

bool format_ok(enum format format, struct bytes text)
{
	struct format_messages m;
	scoped_arena a = { 0 };

	arena_init(&a, 256);
	format_check(&a, format, text, &m);
	return m.count == 0;
}

const char *format_joined(struct arena *a, enum format format, struct bytes text,
			  const char *between)
{
	struct format_messages m;
	const char *joined = "";

	format_check(a, format, text, &m);
	for (size_t i = 0; i < m.count; i++)
		joined = arena_printf(a, "%s%s%s", joined, i > 0 ? between : "", m.items[i]);
	return joined;
}
