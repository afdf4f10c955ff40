/* SPDX-License-Identifier: Apache-2.0 */
/* step: IP addresses, CIDR ranges and URLs (k8s.io/apiserver/pkg/cel/library). */
#include <ctype.h>

#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/cel/cel_opaque.h"
#include "api/machinery/status.h"
#include "base/encoding.h"
#include "base/ip.h"
#include "base/url.h"

#define PATH_SIGNS "-_.~$&+,/:;=@" /* They need no escape. */

struct cel_url {
	const char *text;
	struct url parts;
};

static struct cel_value make_opaque(const struct cel_type *type, const void *what)
{
	return (struct cel_value){ .kind = CEL_OPAQUE, .opaque = what, .type = type };
}

static bool is_a(const struct cel_value *v, const struct cel_type *type)
{
	return v->kind == CEL_OPAQUE && v->type == type;
}

/* ---- addresses ---- */

/* Returns an error message, or NULL. */
static const char *read_ip(struct cel_run *run, const struct cel_value *text, struct ip *ret)
{
	const char *shown = go_quoted(run->arena, cel_bytes_of(text));

	if (memchr(text->text, '%', text->len) != NULL && text->len > 0)
		return arena_printf(run->arena, "IP address %s with zone value is not allowed",
				    shown);
	if (!ip_parse(cel_bytes_of(text), ret))
		return arena_printf(run->arena,
				    "IP Address %s parse error during conversion from string: "
				    "ParseAddr(%s): unable to parse IP",
				    shown, shown);
	if (ip_ambiguities(cel_bytes_of(text)) == IP_MAPPED)
		return arena_printf(run->arena, "IPv4-mapped IPv6 address %s is not allowed",
				    shown);
	return NULL;
}

static struct cel_value to_ip(struct cel_run *run, const struct cel_node *n,
			      const struct cel_value *args, size_t count)
{
	struct ip *ip = ARENA_NEW(run->arena, struct ip);
	const char *wrong;

	if (is_a(&args[0], &cel_cidr_type))
		return make_opaque(&cel_ip_type, &((const struct cidr *)args[0].opaque)->ip);
	wrong = read_ip(run, &args[0], ip);
	if (strcmp(n->name, "isIP") == 0)
		return cel_from_bool(wrong == NULL);
	if (wrong != NULL)
		return cel_failure(run, "%s", wrong);
	if (strcmp(n->name, "ip.isCanonical") == 0)
		return cel_from_bool(
			bytes_eq_str(cel_bytes_of(&args[0]), arena_ip_text(run->arena, ip)));
	return make_opaque(&cel_ip_type, ip);
}

static struct cel_value call_ip_method(struct cel_run *run, const struct cel_node *n,
				       const struct cel_value *args, size_t count)
{
	const struct ip *ip = args[0].opaque;

	if (strcmp(n->name, "family") == 0)
		return cel_from_int(ip_is_v6(ip) ? 6 : 4);
	if (strcmp(n->name, "isUnspecified") == 0)
		return cel_from_bool(ip_is_unspecified(ip));
	if (strcmp(n->name, "isLoopback") == 0)
		return cel_from_bool(ip_is_loopback(ip));
	if (strcmp(n->name, "isLinkLocalMulticast") == 0)
		return cel_from_bool(ip_is_link_local_multicast(ip));
	if (strcmp(n->name, "isLinkLocalUnicast") == 0)
		return cel_from_bool(ip_is_link_local(ip));
	return cel_from_bool(ip_is_global_unicast(ip));
}

/* ---- ranges ---- */

static const char *read_range(struct cel_run *run, const struct cel_value *text, struct cidr *ret)
{
	const char *shown = go_quoted(run->arena, cel_bytes_of(text));
	unsigned ambiguities = ip_ambiguities(cel_bytes_of(text));

	if (text->len == 0 || memchr(text->text, '/', text->len) == NULL)
		return arena_printf(run->arena, "netip.ParsePrefix(%s): no '/'", shown);
	if (!cidr_parse(cel_bytes_of(text), ret) || (ambiguities & IP_LEADING_ZEROS) != 0)
		return arena_printf(run->arena, "netip.ParsePrefix(%s): unable to parse IP", shown);
	return ambiguities == IP_MAPPED
		       ? arena_printf(run->arena, "IPv4-mapped IPv6 address %s is not allowed",
				      shown)
		       : NULL;
}

static struct cel_value to_range(struct cel_run *run, const struct cel_node *n,
				 const struct cel_value *args, size_t count)
{
	struct cidr *r = ARENA_NEW(run->arena, struct cidr);
	const char *wrong;

	wrong = read_range(run, &args[0], r);
	if (strcmp(n->name, "isCIDR") == 0)
		return cel_from_bool(wrong == NULL);
	return wrong == NULL
		       ? make_opaque(&cel_cidr_type, r)
		       : cel_failure(
				 run,
				 "network address parse error during conversion from string: "
				 "network address parse error during conversion from string: %s",
				 wrong);
}

static struct cel_value call_cidr_method(struct cel_run *run, const struct cel_node *n,
					 const struct cel_value *args, size_t count)
{
	const struct cidr *r = args[0].opaque;
	struct cidr *whole;

	if (strcmp(n->name, "prefixLength") == 0)
		return cel_from_int(r->bits);
	whole = ARENA_NEW(run->arena, struct cidr);
	*whole = cidr_masked(r);
	return make_opaque(&cel_cidr_type, whole);
}

static struct cel_value contains_ip(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	const struct cidr *r = args[0].opaque;
	struct ip read;
	const struct ip *ip = &read;
	const char *wrong;

	if (is_a(&args[1], &cel_ip_type)) {
		ip = args[1].opaque;
	} else {
		wrong = read_ip(run, &args[1], &read);
		if (wrong != NULL)
			return cel_failure(run, "%s", wrong);
	}
	return cel_from_bool(cidr_has(r, ip));
}

static struct cel_value contains_range(struct cel_run *run, const struct cel_node *n,
				       const struct cel_value *args, size_t count)
{
	const struct cidr *r = args[0].opaque, *other = args[1].opaque;
	struct cidr read;
	const char *wrong;

	if (args[1].kind == CEL_STRING) {
		wrong = read_range(run, &args[1], &read);
		if (wrong != NULL)
			return cel_failure(run, "%s", wrong);
		other = &read;
	}
	return cel_from_bool(cidr_contains(r, other));
}

/* ---- URLs ---- */

/* Go's url.ParseRequestURI: an absolute URL or path. Returns an error message, or NULL. */
static const char *read_url(const char *text, struct url *ret)
{
	const char *wrong = url_parse(BYTES_STR(text), ret);

	if (text[0] == '\0')
		return "empty url";
	for (size_t i = 0; i < ret->fragment.len; i++)
		if (ret->fragment.data[i] < ' ' || ret->fragment.data[i] == 0x7f)
			return "net/url: invalid control character in URL";
	if (wrong == NULL && ret->scheme.len == 0 && text[0] != '/')
		return "invalid URI for request";
	if (!bytes_has_prefix(ret->path, BYTES_STR("/"))) /* As in "mailto:name". */
		ret->path.len = 0;
	return wrong;
}

static struct cel_value to_url(struct cel_run *run, const struct cel_node *n,
			       const struct cel_value *args, size_t count)
{
	struct cel_url *u = ARENA_NEW(run->arena, struct cel_url);
	struct cel_value url = make_opaque(&cel_url_type, u);
	char *text = arena_strndup(run->arena, args[0].text, args[0].len);
	const char *wrong = read_url(text, &u->parts);

	for (size_t i = 0; wrong == NULL && i < u->parts.scheme.len; i++)
		text[i] = (char)tolower((uint8_t)text[i]);
	u->text = text;
	if (strcmp(n->name, "isURL") == 0)
		return cel_from_bool(wrong == NULL);
	url.len = args[0].len;
	return wrong == NULL
		       ? url
		       : cel_failure(run,
				     "URL parse error during conversion from string: parse %s: %s",
				     go_quoted(run->arena, BYTES_STR(text)), wrong);
}

static struct cel_value decode_escapes(struct cel_run *run, struct bytes text, char plus)
{
	char *out = arena_dup(run->arena, text.data, text.len);
	size_t n = 0;

	for (size_t i = 0; i < text.len; i++) {
		char c = (char)text.data[i];

		if (c == '%' && i + 2 < text.len && hex_digit_value(text.data[i + 1]) >= 0 &&
		    hex_digit_value(text.data[i + 2]) >= 0) {
			c = (char)(hex_digit_value(text.data[i + 1]) << 4 |
				   hex_digit_value(text.data[i + 2]));
			i += 2;
		} else if (c == '+') {
			c = plus;
		}
		out[n++] = c;
	}
	return cel_from_bytes(BYTES(out, n));
}

static bool is_plain(char c, const char *signs)
{
	return isalnum((uint8_t)c) || (c != '\0' && strchr(signs, c) != NULL);
}

/* As in Go, a path that is escaped correctly keeps its form, and any other is escaped again. */
static struct cel_value escape_path(struct cel_run *run, struct bytes path)
{
	scoped_buf out = { 0 };
	struct cel_value plain;
	size_t valid = 0;

	while (valid < path.len && is_plain((char)path.data[valid], PATH_SIGNS "!'()*[]%"))
		valid++;
	if (valid == path.len)
		return cel_from_bytes(path);
	plain = decode_escapes(run, path, '+');
	for (size_t i = 0; i < plain.len; i++) {
		static const char digits[] = "0123456789ABCDEF";
		const uint8_t c = (uint8_t)plain.text[i];

		if (is_plain(plain.text[i], PATH_SIGNS))
			buf_add_byte(&out, c);
		else
			buf_add(&out, (char[]){ '%', digits[c >> 4], digits[c & 0xf] }, 3);
	}
	return cel_text(arena_text(run->arena, buf_bytes(&out)));
}

static struct cel_value call_url_method(struct cel_run *run, const struct cel_node *n,
					const struct cel_value *args, size_t count)
{
	const struct url *u = &((const struct cel_url *)args[0].opaque)->parts;

	if (strcmp(n->name, "getScheme") == 0)
		return cel_from_bytes(u->scheme);
	if (strcmp(n->name, "getHost") == 0)
		return cel_from_bytes(u->authority);
	if (strcmp(n->name, "getEscapedPath") == 0)
		return escape_path(run, u->path);
	return cel_from_bytes(strcmp(n->name, "getPort") == 0 ? u->port_text : u->host);
}

/* Maps each key to the list of its values. */
static struct cel_value get_query(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	const struct url *u = &((const struct cel_url *)args[0].opaque)->parts;
	struct cel_value map = { .kind = CEL_MAP }, *entries;
	size_t max;

	max = u->query.len / 2 + 1;
	if (!cel_spend(run, u->query.len * max / 8))
		return cel_out_of_budget();
	entries = arena_alloc(run->arena, 2 * max * sizeof(*entries));
	map.items = entries;
	for (size_t at = 0; at < u->query.len;) {
		const char *part = (const char *)u->query.data + at;
		size_t len = strcspn(part, "&#"), key_len = strcspn(part, "=&#");
		struct cel_value key = decode_escapes(run, BYTES(part, key_len), ' '), *all;
		struct cel_value value = decode_escapes(
			run, BYTES(part + min(key_len + 1, len), len - min(key_len + 1, len)), ' ');
		size_t i = 0;

		at += len + 1;
		if (len == 0)
			continue;
		while (i < map.len && !cel_equal(run, &entries[2 * i], &key))
			i++;
		if (i == map.len) {
			entries[2 * map.len] = key;
			entries[2 * map.len++ + 1] = cel_from_items(NULL, 0);
		}
		all = arena_alloc(run->arena, (entries[2 * i + 1].len + 1) * sizeof(*all));
		if (entries[2 * i + 1].len > 0)
			memcpy(all, entries[2 * i + 1].items,
			       entries[2 * i + 1].len * sizeof(*all));
		all[entries[2 * i + 1].len] = value;
		entries[2 * i + 1] = cel_from_items(all, entries[2 * i + 1].len + 1);
	}
	return map;
}

/* ---- string conversion and equality ---- */

const char *cel_opaque_text(struct cel_run *run, const struct cel_value *v)
{
	if (v->type == &cel_ip_type)
		return arena_ip_text(run->arena, v->opaque);
	if (v->type == &cel_cidr_type)
		return arena_cidr_text(run->arena, v->opaque);
	return v->type == &cel_url_type ? ((const struct cel_url *)v->opaque)->text : "";
}

bool cel_address_equal(const struct cel_value *a, const struct cel_value *b)
{
	const struct cidr *x = a->opaque, *y = b->opaque;

	if (a->type == &cel_ip_type)
		return ip_eq(a->opaque, b->opaque);
	if (a->type == &cel_cidr_type)
		return x->bits == y->bits && ip_eq(&x->ip, &y->ip);
	return strcmp(((const struct cel_url *)a->opaque)->text,
		      ((const struct cel_url *)b->opaque)->text) == 0;
}

const struct cel_function cel_net_functions[] = {
	{ "ip", "P(s) .P(C)", to_ip },
	{ "isIP", "b(s)", to_ip },
	{ "ip.isCanonical", "b(s)", to_ip },
	{ "family", ".i(P)", call_ip_method },
	{ "isUnspecified", ".b(P)", call_ip_method },
	{ "isLoopback", ".b(P)", call_ip_method },
	{ "isLinkLocalMulticast", ".b(P)", call_ip_method },
	{ "isLinkLocalUnicast", ".b(P)", call_ip_method },
	{ "isGlobalUnicast", ".b(P)", call_ip_method },
	{ "cidr", "C(s)", to_range },
	{ "isCIDR", "b(s)", to_range },
	{ "containsIP", ".b(Cs) .b(CP)", contains_ip },
	{ "containsCIDR", ".b(Cs) .b(CC)", contains_range },
	{ "masked", ".C(C)", call_cidr_method },
	{ "prefixLength", ".i(C)", call_cidr_method },
	{ "url", "U(s)", to_url },
	{ "isURL", "b(s)", to_url },
	{ "getScheme", ".s(U)", call_url_method },
	{ "getHost", ".s(U)", call_url_method },
	{ "getHostname", ".s(U)", call_url_method },
	{ "getPort", ".s(U)", call_url_method },
	{ "getEscapedPath", ".s(U)", call_url_method },
	{ "getQuery", ".MsLs(U)", get_query },
	{ NULL, NULL, NULL },
};
