/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the annotations of ingress-nginx. Each has a row in `annotations` with the function
 * that reads its value. What is refused or unknown becomes a problem, which the user sees as an
 * event.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_guards.h"
#include "api/machinery/tripod/ingress_options_impl.h"
#include "base/array.h"
#include "base/ip.h"
#include "base/limits.h"

#define VALUE_BYTES_MAX 4096
#define ITEMS_MAX       1000
#define PROBLEMS_MAX    20
#define BLANKS          " \t\r\n"

static const char not_boolean[] = "must be \"true\" or \"false\"";
static const char no_variables[] = "may have no variables";
static const char only_beside_guards[] = "has no effect, except beside a path with a guard";
static const char not_size[] = "must be a size such as 8m";

/* ---- values ---- */

/* The spellings of Go's strconv.ParseBool. */
static bool is_true(const char *text)
{
	return strcasecmp(text, "true") == 0 || strcasecmp(text, "t") == 0 ||
	       strcmp(text, "1") == 0;
}

static const char *check_boolean(const char *text)
{
	return is_true(text) || strcasecmp(text, "false") == 0 || strcasecmp(text, "f") == 0 ||
			       strcmp(text, "0") == 0
		       ? NULL
		       : not_boolean;
}

const char *ingress_option_boolean(const char *text, bool *ret)
{
	*ret = is_true(text);
	return check_boolean(text);
}

/* Blocks of YAML have line ends, and one at their end. Inside a value they become blanks. */
static const char *read_text(struct arena *a, const struct value *v)
{
	char *text = arena_text(a, bytes_trim(value_bytes(v), BLANKS));

	for (char *c = strpbrk(text, "\t\r\n"); c != NULL; c = strpbrk(c, "\t\r\n"))
		*c = ' ';
	return text;
}

const char *ingress_option_other(struct ingress_reader *r, const char *name)
{
	const struct value *annotations = metadata_annotations(r->ingress);
	const char *key = arena_printf(r->a, INGRESS_ANNOTATIONS "%s", name);
	const struct value *v = value_get(annotations, key);

	return v == NULL ? "" : read_text(r->a, v);
}

void ingress_option_add(struct ingress_reader *r, const char *name, const char *value)
{
	struct ingress_options *o = r->o;

	ARENA_GROW(r->a, o->items, o->count, o->cap);
	o->items[o->count++] = (struct ingress_option){ name, value };
}

bool ingress_option_printable(const char *text, bool spaces)
{
	for (const char *c = text; *c != '\0'; c++)
		if (*c < (spaces ? 0x20 : 0x21) || *c > 0x7e)
			return false;
	return text[0] != '\0' && text[0] != ' ' && strlen(text) <= VALUE_BYTES_MAX;
}

static void lower_text(char *text)
{
	for (char *c = text; *c != '\0'; c++)
		*c |= *c >= 'A' && *c <= 'Z' ? 0x20 : 0;
}

static bool read_number(const char *text, int64_t max, int64_t *ret, const char **ret_end)
{
	int64_t n = 0;
	const char *c = text;

	for (; *c >= '0' && *c <= '9'; c++) {
		n = n * 10 + (*c - '0');
		if (n > max)
			return false;
	}
	*ret = n;
	*ret_end = c;
	return c != text;
}

const char *ingress_option_list(struct ingress_reader *r, const char *text,
				const char *(*each)(struct ingress_reader *r, const char *item,
						    const char *argument),
				const char *argument)
{
	for (size_t n = 0; *(text += strspn(text, ", ")) != '\0'; n++) {
		size_t len = strcspn(text, ", ");
		const char *why;

		if (n >= ITEMS_MAX)
			return "has too many items";
		why = each(r, arena_strndup(r->a, text, len), argument);
		if (why != NULL)
			return why;
		text += len;
	}
	return NULL;
}

/* Read together with the annotation `argument`. */
static const char *read_elsewhere(struct ingress_reader *r, const char *text, const char *argument)
{
	if (argument[0] == '\0' || ingress_option_other(r, argument)[0] != '\0')
		return NULL;
	return arena_printf(r->a, "has no effect without %s", argument);
}

/* Like read_elsewhere, for a part of a guard that would be missing. */
static const char *read_part_of_guard(struct ingress_reader *r, const char *text,
				      const char *argument)
{
	if (text[0] == '\0' || strcmp(text, "off") == 0 ||
	    ingress_option_other(r, argument)[0] != '\0')
		return NULL;
	return ingress_option_close(r, arena_printf(r->a, "needs %s", argument));
}

/* ---- redirects ---- */

static const char *read_ssl_redirect(struct ingress_reader *r, const char *text,
				     const char *argument)
{
	bool has_tls = value_count(value_path(r->ingress, "spec.tls")) > 0;

	if (strcmp(argument, "force") != 0)
		r->o->keeps_http = check_boolean(text) == NULL && !is_true(text);
	if (is_true(text) && (has_tls || strcmp(argument, "force") == 0))
		ingress_option_add(r, "ssl", "1");
	return check_boolean(text);
}

/* Writes the URL with groups of INGRESS_LOCATION_PATTERN for its variables. False: one is unknown. */
static bool write_location(struct buf *out, const char *text)
{
	static const struct ingress_option variables[] = {
		{ "scheme", "\\1" },  { "host", "\\2" }, { "request_uri", "\\3\\4\\5" },
		{ "is_args", "\\4" }, { "args", "\\5" }, { "query_string", "\\5" },
	};

	for (const char *c = text; *c != '\0'; c++) {
		size_t len = *c != '$' ? 0
				       : strspn(c + 1, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQ"
						       "RSTUVWXYZ0123456789_"),
		       i = 0;

		if (*c != '$') {
			buf_printf(out, "%s%c", *c == '\\' ? "\\" : "", *c);
			continue;
		}
		while (i < ARRAY_SIZE(variables) &&
		       !bytes_eq_str(BYTES(c + 1, len), variables[i].name))
			i++;
		if (i == ARRAY_SIZE(variables))
			return false;
		buf_add_str(out, variables[i].value);
		c += len;
	}
	return true;
}

static bool is_redirect_code(const char *text)
{
	return strlen(text) == 3 && strncmp(text, "30", 2) == 0 && strchr("12378", text[2]) != NULL;
}

static const char *read_location(struct ingress_reader *r, const char *text, const char *argument)
{
	bool permanent = strcmp(argument, "301") == 0;
	const char *code = ingress_option_other(r, permanent ? "permanent-redirect-code"
							     : "temporal-redirect-code");
	scoped_buf location = { 0 };

	if (permanent && ingress_option_other(r, "temporal-redirect")[0] != '\0')
		return "has no effect beside temporal-redirect";
	if (!ingress_option_printable(text, false))
		return "must be a URL";
	if (!write_location(&location, text))
		return "may have no variables but $scheme, $host, $request_uri, $is_args and $args";
	r->o->location = arena_text(r->a, buf_bytes(&location));
	ingress_option_add(r, "redirect", is_redirect_code(code) ? code : argument);
	return NULL;
}

static const char *read_code(struct ingress_reader *r, const char *text, const char *argument)
{
	return is_redirect_code(text) ? read_elsewhere(r, text, argument)
				      : "must be 301, 302, 303, 307 or 308";
}

static const char *read_printable(struct ingress_reader *r, const char *text, const char *argument)
{
	if (!ingress_option_printable(text, true))
		return "must be printable ASCII";
	if (strchr(text, '$') != NULL)
		return no_variables;
	ingress_option_add(r, argument, text);
	return NULL;
}

static const char *read_path(struct ingress_reader *r, const char *text, const char *argument)
{
	if (text[0] != '/' || !ingress_option_printable(text, false))
		return "must be a path";
	if (strchr(text, '$') != NULL)
		return no_variables;
	ingress_option_add(r, argument, text);
	return NULL;
}

/* As in nginx, a URL as the target is a redirect. */
static const char *read_rewrite(struct ingress_reader *r, const char *text, const char *argument)
{
	bool url = strncmp(text, "http://", 7) == 0 || strncmp(text, "https://", 8) == 0;

	if ((text[0] != '/' && text[0] != '$' && !url) || !ingress_option_printable(text, false))
		return "must be a path or a URL";
	for (const char *c = strchr(text, '$'); c != NULL; c = strchr(c + 1, '$'))
		if (c[1] < '1' || c[1] > '9')
			return "may refer to groups of the path, $1 to $9, but to no variables";
	r->o->rewrite = text;
	ingress_option_add(r, "rewrite", url ? "redirect" : "path");
	return NULL;
}

static const char *read_regex(struct ingress_reader *r, const char *text, const char *argument)
{
	return ingress_option_boolean(text, &r->o->regex);
}

bool ingress_options_rewrite(const struct ingress_options *o, struct bytes path)
{
	return o->rewrite != NULL &&
	       !bytes_eq_str(path.len == 0 ? BYTES_STR("/") : path, o->rewrite);
}

bool ingress_options_pattern(const struct ingress_options *o, struct bytes path, bool exact)
{
	return !exact && (o->regex || ingress_options_rewrite(o, path));
}

const char *ingress_options_check(struct arena *a, const struct ingress_options *o,
				  struct bytes path, bool exact)
{
	if (ingress_options_pattern(o, path, exact))
		return ingress_path_check(a, path);
	return path.len > (size_t)LIMIT_INGRESS_PATH_BYTES
		       ? arena_printf(a, "it has more than %lld bytes",
				      (long long)LIMIT_INGRESS_PATH_BYTES)
		       : NULL;
}

const char *ingress_headers_config_map(struct arena *a, const struct value *ingress)
{
	struct ingress_options o = { 0 };
	struct ingress_reader r = { .a = a, .ingress = ingress, .o = &o };

	return ingress_option_secret(&r, "custom-headers");
}

static const char *read_headers(struct ingress_reader *r, const char *text, const char *argument)
{
	r->o->headers = ingress_option_secret(r, "custom-headers");
	return r->o->headers != NULL
		       ? NULL
		       : ingress_option_close(r, "must be a ConfigMap in the same namespace");
}

/* ---- limits ---- */

/* Returns -1 for anything but a size. */
static int64_t parse_size(const char *text)
{
	const char *end, *units = "bkmg", *unit;
	int64_t n;

	if (!read_number(text, INT32_MAX, &n, &end))
		return -1;
	if (*end == '\0')
		return n;
	unit = strchr(units, *end | 0x20);
	return unit == NULL || end[1] != '\0' ? -1 : n << 10 * (unit - units);
}

const char *ingress_option_body_size(struct ingress_reader *r, const char *text,
				     const char *argument)
{
	const int64_t n = text[0] == '\0' ? 0 : parse_size(text);

	if (n < 0)
		return ingress_option_close(r, not_size);
	if (n > 0 && (r->body_bytes == 0 || n < r->body_bytes))
		r->body_bytes = n;
	return NULL;
}

/* All Ingresses share one size of buffers. */
static const char *read_buffer_size(struct ingress_reader *r, const char *text,
				    const char *argument)
{
	int64_t n = parse_size(text);

	if (n > LIMIT_INGRESS_HEADER_BYTES)
		return arena_printf(r->a, "headers of a response may have at most %lldk",
				    (long long)LIMIT_INGRESS_HEADER_BYTES / 1024);
	return n < 0 ? not_size : NULL;
}

/* The proxy has one time-out for both directions; the longer one applies. */
static const char *read_timeout(struct ingress_reader *r, const char *text, const char *argument)
{
	const char *end;
	int64_t s, other = 0;

	if (!read_number(text, 86400, &s, &end) || s == 0 ||
	    (*end != '\0' && strcmp(end, "s") != 0))
		return "must be a number of seconds, at most 86400";
	if (read_number(ingress_option_other(r, argument), 86400, &other, &end) && other > s)
		return NULL;
	ingress_option_add(r, "timeout", arena_printf(r->a, "%lld", (long long)s * 1000));
	if (s > 3600) /* WebSockets have an hour anyway. */
		ingress_option_add(r, "tunnel", arena_printf(r->a, "%lld", (long long)s * 1000));
	return NULL;
}

static bool read_count(const char *text, int64_t max, int64_t *ret)
{
	const char *end;

	return read_number(text, max, ret, &end) && *end == '\0' && *ret > 0;
}

/* For a limit that is no positive number. */
static const char *read_other_limit(struct ingress_reader *r, const char *text)
{
	return text[0] == '\0' || strcmp(text, "0") == 0
		       ? NULL
		       : ingress_option_close(r, "must be a whole number up to 1000000");
}

static const char *read_connections(struct ingress_reader *r, const char *text,
				    const char *argument)
{
	int64_t n;

	if (!read_count(text, 1000000, &n))
		return read_other_limit(r, text);
	r->o->counts_clients = true;
	ingress_option_add(r, argument, arena_printf(r->a, "%lld", (long long)n));
	return NULL;
}

/* The options are the time that a request counts for, and how far a client may be ahead: by five times
 * the rate, as in ingress-nginx. A second has a million units, a minute 600,000. */
static const char *read_rate(struct ingress_reader *r, const char *text, const char *argument)
{
	int64_t n, burst, units = strcmp(argument, "second") == 0 ? 1000000 : 600000;

	if (!read_count(text, 1000000, &n))
		return read_other_limit(r, text);
	r->o->counts_clients = true;
	if (!read_count(ingress_option_other(r, "limit-burst-multiplier"), 1000, &burst))
		burst = 5;
	ingress_option_add(r, argument, arena_printf(r->a, "%lld", (long long)max(units / n, 1)));
	ingress_option_add(r, arena_printf(r->a, "%s:burst", argument),
			   arena_printf(r->a, "%lld", (long long)burst * units));
	return NULL;
}

bool ingress_range_parse(const char *text, struct cidr *ret)
{
	const struct bytes given = BYTES_STR(text);
	struct cidr c;

	if ((ip_ambiguities(given) & IP_MAPPED) != 0)
		return false;
	if (ip_parse_sloppy(given, &c.ip))
		c = cidr_of_ip(&c.ip);
	else if (!cidr_parse_sloppy(given, &c))
		return false;
	*ret = cidr_masked(&c);
	return true;
}

static const char *read_range(struct ingress_reader *r, const char *text, const char *argument)
{
	struct cidr c;

	if (!ingress_range_parse(text, &c))
		return "must be a list of networks such as 10.0.0.0/8";
	*(ip_is_v6(&c.ip) ? &r->o->prefixes.v6[c.bits] : &r->o->prefixes.v4[c.bits]) = true;
	ingress_option_add(
		r, arena_printf(r->a, "%s:%u:%s", argument, c.bits, arena_ip_text(r->a, &c.ip)),
		"1");
	return NULL;
}

/* A list that is read only in part would admit clients that it names as denied. */
static const char *read_ranges(struct ingress_reader *r, const char *text, const char *argument)
{
	const char *why;

	r->o->guarded = true;
	ingress_option_add(r, argument, "1");
	why = ingress_option_list(r, text, read_range, argument);
	if (text[0] == '\0' && strcmp(argument, "allow") == 0)
		why = "is empty";
	return why == NULL ? NULL : ingress_option_close(r, why);
}

static const char *read_whitelist(struct ingress_reader *r, const char *text, const char *argument)
{
	const char *newer = ingress_option_other(r, "allowlist-source-range");

	if (newer[0] == '\0')
		return read_ranges(r, text, argument);
	return strcmp(newer, text) == 0 ? NULL : "has no effect beside allowlist-source-range";
}

/* ---- CORS ---- */

/* A star at the beginning of a host stands for one label. */
static const char *read_origin(struct ingress_reader *r, const char *text, const char *argument)
{
	const char *star = strchr(text, '*'), *label = strstr(text, "://*.");
	char *name = arena_printf(r->a, "origin:%s", text);

	if (!ingress_option_printable(text, false) ||
	    (star != NULL && strcmp(text, "*") != 0 &&
	     (label == NULL || label + 3 != star || strchr(star + 1, '*') != NULL)))
		return "cors-allow-origin must be \"*\" or a list of origins";
	lower_text(name);
	ingress_option_add(r, name, "1");
	return NULL;
}

static void add_cors(struct ingress_reader *r, const char *option, const char *annotation,
		     const char *fallback)
{
	const char *text = ingress_option_other(r, annotation);

	if (!ingress_option_printable(text, true))
		text = fallback;
	if (text[0] != '\0')
		ingress_option_add(r, option, text);
}

static const char *read_cors(struct ingress_reader *r, const char *text, const char *argument)
{
	const char *origins = ingress_option_other(r, "cors-allow-origin");
	const char *credentials = ingress_option_other(r, "cors-allow-credentials");

	if (!is_true(text))
		return check_boolean(text);
	add_cors(r, "methods", "cors-allow-methods", "GET, PUT, POST, DELETE, PATCH, OPTIONS");
	add_cors(r, "headers", "cors-allow-headers",
		 "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,"
		 "Content-Type,Range,Authorization");
	add_cors(r, "expose", "cors-expose-headers", "");
	add_cors(r, "age", "cors-max-age", "1728000");
	if (is_true(credentials) || check_boolean(credentials) != NULL)
		ingress_option_add(r, "credentials", "true");
	return ingress_option_list(r, origins[0] == '\0' ? "*" : origins, read_origin, "");
}

/* ---- backends ---- */

static const char *read_protocol(struct ingress_reader *r, const char *text, const char *argument)
{
	static const char *const names[] = { [INGRESS_HTTP] = "HTTP",
					     [INGRESS_HTTPS] = "HTTPS",
					     [INGRESS_GRPC] = "GRPC",
					     [INGRESS_GRPCS] = "GRPCS" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcasecmp(text, names[i]) != 0)
			continue;
		r->o->protocol = (enum ingress_protocol)i;
		r->o->has_protocol = true;
		return NULL;
	}
	return "must be HTTP, HTTPS, GRPC or GRPCS";
}

static const char *read_affinity(struct ingress_reader *r, const char *text, const char *argument)
{
	r->o->sticky = strcmp(text, "cookie") == 0;
	return r->o->sticky ? NULL : "must be \"cookie\"";
}

static const char *read_cookie_name(struct ingress_reader *r, const char *text,
				    const char *argument)
{
	return strcmp(text, "INGRESSCOOKIE") == 0 ? NULL : "the cookie is always INGRESSCOOKIE";
}

static const char *add_alias(struct ingress_reader *r, const char *text, const char *argument)
{
	char *name = arena_strdup(r->a, text);

	lower_text(name);
	if (!format_ok(FORMAT_DNS1123_SUBDOMAIN,
		       BYTES_STR(strncmp(name, "*.", 2) == 0 ? name + 2 : name)))
		r->invalid_alias = text;
	else
		r->o->aliases[r->o->alias_count++] = name;
	return NULL;
}

static const char *read_aliases(struct ingress_reader *r, const char *text, const char *argument)
{
	const char *why;

	r->o->aliases = arena_alloc(r->a, min(strlen(text) / 2 + 1, (size_t)ITEMS_MAX) *
						  sizeof(*r->o->aliases));
	why = ingress_option_list(r, text, add_alias, "");
	return r->invalid_alias == NULL
		       ? why
		       : arena_printf(r->a, "%.200s is ignored: it is no name of a host",
				      r->invalid_alias);
}

/* ---- canaries ---- */

/* Names of headers and cookies (RFC 9110, 5.6.2), and plain values. */
static bool is_token(const char *text)
{
	return text[0] != '\0' && strlen(text) <= 256 &&
	       text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				 "0123456789!#$%&'*+-.^_`|~")] == '\0';
}

static void add_condition(struct ingress_reader *r, bool cookie, const char *name,
			  const char *value, const char *choice)
{
	struct ingress_options *o = r->o;
	char *lower = arena_strdup(r->a, name);
	scoped_buf regex = { 0 };

	if (!cookie)
		lower_text(lower);
	buf_add_str(&regex, cookie ? "cookie:\\s*(?:[^\\r]*;\\s*)?" : "");
	ingress_regex_quote(&regex, BYTES_STR(lower));
	buf_add_str(&regex, cookie ? "=" : ":\\s*");
	ingress_regex_quote(&regex, BYTES_STR(value));
	buf_add_str(&regex, cookie ? "(?:;|\\r)" : "\\s*\\r");
	o->conditions[o->condition_count++] =
		(struct ingress_option){ .name = arena_text(r->a, buf_bytes(&regex)),
					 .value = choice };
}

static const char *read_canary(struct ingress_reader *r, const char *text, const char *argument)
{
	const char *header = ingress_option_other(r, "canary-by-header"),
		   *value = ingress_option_other(r, "canary-by-header-value"),
		   *cookie = ingress_option_other(r, "canary-by-cookie");

	r->o->canary = is_true(text);
	if (!r->o->canary)
		return check_boolean(text);
	if ((header[0] != '\0' && !is_token(header)) || (value[0] != '\0' && !is_token(value)) ||
	    (cookie[0] != '\0' && !is_token(cookie)))
		return "has an invalid header, value or cookie; only its weight applies";
	if (header[0] != '\0' && value[0] != '\0') {
		add_condition(r, false, header, value, "always");
	} else if (header[0] != '\0') {
		add_condition(r, false, header, "always", "always");
		add_condition(r, false, header, "never", "never");
	}
	if (cookie[0] != '\0') {
		add_condition(r, true, cookie, "always", "always");
		add_condition(r, true, cookie, "never", "never");
	}
	return NULL;
}

static const char *read_weight(struct ingress_reader *r, const char *text, const char *argument)
{
	int64_t weight, total = 100;
	const char *end;

	if (!read_number(text, 1000000, &weight, &end) || *end != '\0')
		return "must be a number";
	if (!read_number(ingress_option_other(r, "canary-weight-total"), 1000000, &total, &end) ||
	    total < 100)
		total = 100;
	/* In millionths, the scale of the proxy's random number. */
	ingress_option_add(
		r, "weight",
		arena_printf(r->a, "%lld", (long long)min(weight * 1000000 / total, 1000000)));
	return NULL;
}

/* ---- the table ---- */

static const struct ingress_annotation annotations[] = {
	{ "ssl-redirect", read_ssl_redirect, "" },
	{ "force-ssl-redirect", read_ssl_redirect, "force" },
	{ "permanent-redirect", read_location, "301" },
	{ "permanent-redirect-code", read_code, "permanent-redirect" },
	{ "temporal-redirect-code", read_code, "temporal-redirect" },
	{ "temporal-redirect", read_location, "302" },
	{ "app-root", read_path, "root" },
	{ "rewrite-target", read_rewrite, "" },
	{ "use-regex", read_regex, "" },
	{ "custom-headers", read_headers, "" },
	{ "upstream-vhost", read_printable, "vhost" },
	{ "proxy-body-size", ingress_option_body_size, "" },
	{ "proxy-buffer-size", read_buffer_size, "" },
	{ "proxy-read-timeout", read_timeout, "proxy-send-timeout" },
	{ "proxy-send-timeout", read_timeout, "proxy-read-timeout" },
	{ "whitelist-source-range", read_whitelist, "allow" },
	{ "allowlist-source-range", read_ranges, "allow" },
	{ "denylist-source-range", read_ranges, "deny" },
	{ "limit-rps", read_rate, "second" },
	{ "limit-rpm", read_rate, "minute" },
	{ "limit-connections", read_connections, "connections" },
	{ "limit-burst-multiplier", read_elsewhere, "" },
	{ "enable-cors", read_cors, "" },
	{ "cors-allow-origin", read_elsewhere, "enable-cors" },
	{ "cors-allow-methods", read_elsewhere, "enable-cors" },
	{ "cors-allow-headers", read_elsewhere, "enable-cors" },
	{ "cors-allow-credentials", read_elsewhere, "enable-cors" },
	{ "cors-expose-headers", read_elsewhere, "enable-cors" },
	{ "cors-max-age", read_elsewhere, "enable-cors" },
	{ "backend-protocol", read_protocol, "" },
	{ "affinity", read_affinity, "" },
	{ "session-cookie-name", read_cookie_name, "" },
	{ "server-alias", read_aliases, "" },
	{ "canary", read_canary, "" },
	{ "canary-weight", read_weight, "" },
	{ "canary-weight-total", read_elsewhere, "canary" },
	{ "canary-by-header", read_elsewhere, "canary" },
	{ "canary-by-header-value", read_elsewhere, "canary" },
	{ "canary-by-cookie", read_elsewhere, "canary" },
	{ "x-forwarded-prefix", read_path, "prefix" },
	{ "auth-type", ingress_option_auth_type, "" },
	{ "auth-secret", read_part_of_guard, "auth-type" },
	{ "auth-secret-type", read_elsewhere, "auth-type" },
	{ "auth-realm", read_elsewhere, "auth-type" },
	{ "auth-url", ingress_option_auth_url, "" },
	{ "auth-method", read_elsewhere, "auth-url" },
	{ "auth-signin", read_part_of_guard, "auth-url" },
	{ "auth-signin-redirect-param", read_elsewhere, "auth-url" },
	{ "auth-response-headers", read_elsewhere, "auth-url" },
	{ "auth-request-redirect", read_elsewhere, "auth-url" },
	{ "auth-snippet", ingress_option_auth_snippet, "" },
	{ "auth-tls-secret", ingress_option_clients, "" },
	{ "auth-tls-verify-client", read_part_of_guard, "auth-tls-secret" },
	{ "auth-tls-verify-depth", read_elsewhere, "auth-tls-secret" },
	{ "auth-tls-pass-certificate-to-upstream", read_elsewhere, "auth-tls-secret" },
	{ "auth-tls-error-page", read_elsewhere, "auth-tls-secret" },
	{ "auth-tls-match-cn", read_part_of_guard, "auth-tls-secret" },
};

static const struct ingress_annotation *find_annotation(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(annotations); i++)
		if (strcmp(annotations[i].name, name) == 0)
			return &annotations[i];
	return NULL;
}

bool ingress_option_is_known(const char *name)
{
	return find_annotation(name) != NULL;
}

/* `name` with its prefix. */
static void add_problem(struct ingress_reader *r, const char *name, const char *why)
{
	struct ingress_options *o = r->o;

	if (r->closes && o->closing == NULL)
		o->closing = arena_printf(r->a, "%s: %s", name, why);
	if (o->problem_count == PROBLEMS_MAX)
		return;
	if (o->problems == NULL)
		o->problems = arena_alloc(r->a, PROBLEMS_MAX * sizeof(*o->problems));
	o->problems[o->problem_count++] = arena_printf(r->a, "%s: %s", name, why);
}

static void read_proxy_protocol(struct ingress_reader *r, const char *text)
{
	if (strcmp(text, "v1") == 0 || strcmp(text, "v2") == 0)
		r->o->proxy_header = (unsigned)(text[1] - '0');
	else
		add_problem(r, INGRESS_PROXY_PROTOCOL, "must be v1 or v2");
}

static void check_host_namespaces(struct ingress_reader *r, const struct value *annotation)
{
	const char *why = ingress_namespaces_check(r->a, annotation);

	if (why != NULL)
		add_problem(r, INGRESS_HOST_NAMESPACES, why);
}

static void check_paths(struct ingress_reader *r)
{
	const struct value *rules = value_path(r->ingress, "spec.rules");

	for (size_t i = 0; i < value_count(rules); i++) {
		const struct value *paths = value_path(value_at(rules, i), "http.paths");

		for (size_t j = 0; j < value_count(paths) && r->o->problem_count < PROBLEMS_MAX;
		     j++) {
			const struct value *path = value_at(paths, j);
			struct bytes text = value_get_bytes(path, "path");
			const char *why = ingress_options_check(
				r->a, r->o, text, value_is(value_get(path, "pathType"), "Exact"));
			size_t len = min(text.len, (size_t)200);

			while (len > 0 && len < text.len && (text.data[len] & 0xc0) == 0x80)
				len--;
			if (why != NULL)
				add_problem(
					r,
					arena_printf(r->a, "spec.rules[%zu].http.paths[%zu]", i, j),
					arena_printf(r->a, "the path %.*s is ignored: %s%s",
						     (int)len, (const char *)text.data, why,
						     r->o->guarded ? "; requests that begin like "
								     "it are refused"
								   : ""));
		}
	}
}

static void read_annotation(struct ingress_reader *r, const char *name, const char *text)
{
	const struct ingress_annotation *known = find_annotation(name);
	const char *why =
		known == NULL ? "is not supported" : known->read(r, text, known->argument);

	if (why != NULL)
		add_problem(r, arena_printf(r->a, INGRESS_ANNOTATIONS "%s", name), why);
}

void ingress_options_read_annotations(struct arena *a, const struct value *ingress,
				      struct ingress_options *ret)
{
	const struct value *list = metadata_annotations(ingress);
	struct ingress_reader r = { .a = a, .ingress = ingress, .o = ret };
	size_t prefix = strlen(INGRESS_ANNOTATIONS);

	*ret = (struct ingress_options){ 0 };
	for (size_t i = 0; i < value_member_count(list); i++) {
		const struct member *m = value_member_at(list, i);
		struct bytes key = member_key(m);
		const char *why = ingress_option_foreign(&r, m);

		if (why != NULL) {
			add_problem(&r, arena_text(a, key), why);
			continue;
		}
		if (bytes_eq_str(key, INGRESS_PROXY_PROTOCOL))
			read_proxy_protocol(&r, read_text(a, &m->value));
		if (bytes_eq_str(key, INGRESS_HOST_NAMESPACES))
			check_host_namespaces(&r, &m->value);
		if (key.len > prefix && memcmp(key.data, INGRESS_ANNOTATIONS, prefix) == 0)
			read_annotation(
				&r,
				arena_strndup(a, (const char *)key.data + prefix, key.len - prefix),
				read_text(a, &m->value));
	}
	if (r.body_bytes > 0)
		ingress_option_add(&r, "body", arena_printf(a, "%lld", (long long)r.body_bytes));
	ret->has_own_guard = ret->guarded;
	ret->guarded |= ret->middlewares != NULL;
	ret->ignores_guards = value_is(value_get(list, INGRESS_GUARDS), "ignore");
	if (!ret->guarded && ret->priority != 0)
		add_problem(&r, INGRESS_TRAEFIK "router.priority", only_beside_guards);
	if (!ret->guarded && ret->matcher != INGRESS_MATCHER_PREFIX)
		add_problem(&r, INGRESS_TRAEFIK "router.pathmatcher",
			    ret->matcher == INGRESS_MATCHER_EXACT
				    ? only_beside_guards
				    : "has no effect without a guard");
	if (ret->canary && ret->middlewares != NULL)
		add_problem(&r, INGRESS_ANNOTATIONS "canary",
			    "its requests get only the Middlewares of the main Ingress");
}

void ingress_options_read(struct arena *a, const struct value *ingress, struct ingress_options *ret)
{
	ingress_options_read_annotations(a, ingress, ret);
	check_paths(&(struct ingress_reader){ .a = a, .ingress = ingress, .o = ret });
}
