/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: URLs of probes and hooks. kubelet follows up to ten redirects to the same host and treats
 * one to another host as success with a warning (pkg/probe/http). A Location is an absolute URL, an
 * absolute path, or relative to the requested path (RFC 3986, 4.2).
 */
#include "edge/probes/probe_url.h"

#include "base/address.h"
#include "base/encoding.h"
#include "base/url.h"

const char *probe_url_authority(struct arena *a, const struct probe_url *url)
{
	if (url->has_port)
		return arena_address(a, url->host, url->port);
	return host_is_v6(url->host) ? arena_printf(a, "[%s]", url->host) : url->host;
}

const char *probe_url_first_path(struct arena *a, const char *field)
{
	const struct url whole = url_split(BYTES_STR(field));

	return whole.scheme.len > 0 ? url_target(a, &whole) : field;
}

bool probe_url_is_redirect(int status)
{
	return (status >= 301 && status <= 303) || status == 307 || status == 308;
}

/* RFC 3986, 5.2.4. Empty segments and a final slash stay. The fragment is not for the server. */
static const char *remove_dots(struct arena *a, const char *target)
{
	const size_t len = strcspn(target, "?#");
	char *rest = arena_strndup(a, target, len) + (target[0] == '/');
	scoped_buf out = { 0 };

	while (rest != NULL) {
		const char *segment = strsep(&rest, "/");
		const bool up = strcmp(segment, "..") == 0;

		while (up && out.len > 0 && out.data[--out.len] != '/')
			;
		if (!up && strcmp(segment, ".") != 0)
			buf_printf(&out, "/%s", segment);
		else if (rest == NULL)
			buf_add_byte(&out, '/');
	}
	buf_add(&out, target + len, strcspn(target + len, "#"));
	return arena_text(a, buf_bytes(&out));
}

static const char *format_url(struct arena *a, const struct probe_url *url)
{
	scoped_buf text = { 0 };

	buf_printf(&text, "%s://%s", url->tls ? "https" : "http", probe_url_authority(a, url));
	probe_url_escape_path(BYTES_STR(url->path), &text);
	return arena_text(a, buf_bytes(&text));
}

/* RFC 7617, for the "user:password" of a URL. NULL: it has none. */
static const char *format_authorization(struct arena *a, struct bytes user)
{
	char *plain = arena_alloc(a, user.len + 1);
	scoped_buf text = { 0 };

	if (user.len == 0 || !percent_decode(user, false, plain))
		return NULL;
	if (strchr(plain, ':') == NULL)
		plain = arena_printf(a, "%s:", plain);
	buf_add_str(&text, "Basic ");
	buf_add_base64(&text, BYTES_STR(plain));
	return arena_text(a, buf_bytes(&text));
}

bool probe_url_follow(struct arena *a, const struct probe_url *from, struct bytes location,
		      struct probe_url *ret)
{
	size_t kept = strcspn(from->path, "?"); /* Of the previous path. */
	const bool lacks_only_scheme = bytes_has_prefix(location, BYTES_STR("//"));
	struct url u;

	if (lacks_only_scheme)
		location = BYTES_STR(arena_printf(a, "http%s:%s", from->tls ? "s" : "",
						  arena_text(a, location)));
	if (location.len == 0 || url_parse(location, &u) != NULL)
		return false;
	*ret = *from;
	if (u.scheme.len > 0) {
		*ret = (struct probe_url){ .tls = url_has_scheme(&u, "https"),
					   .has_port = u.port_text.len > 0,
					   .host = arena_text(a, u.host),
					   .port = u.port,
					   .path = remove_dots(a, url_target(a, &u)),
					   .was_absolute = from->was_absolute || !lacks_only_scheme,
					   .authorization = format_authorization(a, u.user) };
		if (ret->tls || !from->tls) /* RFC 9110, 10.1.3 */
			ret->referer = format_url(a, from);
		return url_is_http(&u) && u.host.len > 0 && u.port != 0;
	}
	while (u.path.len > 0 && kept > 0 && (u.path.data[0] == '/' || from->path[kept - 1] != '/'))
		kept--;
	ret->referer = format_url(a, from);
	ret->path = remove_dots(
		a, arena_printf(a, "%.*s%s", (int)kept, from->path, arena_text(a, location)));
	return true;
}

static bool needs_escape(struct bytes path, size_t at, bool in_query)
{
	const uint8_t c = path.data[at];

	if (c <= ' ' || c >= 0x7f)
		return true;
	if (in_query)
		return false;
	if (c == '%')
		return at + 2 >= path.len || hex_digit_value(path.data[at + 1]) < 0 ||
		       hex_digit_value(path.data[at + 2]) < 0;
	return strchr("\"<>\\^`{|}", c) != NULL;
}

void probe_url_escape_path(struct bytes path, struct buf *out)
{
	bool in_query = false;

	if (path.len == 0 || path.data[0] != '/')
		buf_add_byte(out, '/');
	for (size_t i = 0; i < path.len && path.data[i] != '#'; i++) {
		in_query |= path.data[i] == '?';
		if (!needs_escape(path, i, in_query))
			buf_add_byte(out, path.data[i]);
		else
			buf_printf(out, "%%%02X", path.data[i]);
	}
}
