/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads registries.yaml. The format is that of rancher/wharfie
 * (pkg/registries), with the further keys `proxy`, `share_images` and `*_pem`. What k3s skips is
 * ignored and noted. Any other fault refuses the whole file. [fields: unchecked]
 */
#include <ctype.h>
#include <strings.h>

#include "agent/runtime/image/sources/registries.h"
#include "agent/runtime/image/sources/settings_yaml.h"
#include "api/machinery/regexp/regexp.h"
#include "base/array.h"
#include "base/ip.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"
#define NAME_BYTES_MAX  255

#define ROOT_KEYS "mirrors, configs, auths, proxy, share_images"

/* ---- ignored parts ---- */

/* Takes ownership of e. False: it is NULL. */
static bool ignore_fault(struct arena *a, struct registries *r, struct err *e)
{
	if (e == NULL)
		return false;
	if (r->ignored_count < REGISTRIES_IGNORED_MAX)
		r->ignored[r->ignored_count] = arena_strdup(a, e->message);
	r->ignored_count++;
	err_free(e);
	return true;
}

static struct err *ignore_unknown_keys(struct arena *a, struct registries *r,
				       const struct value *map, const char *keys)
{
	TRY(settings_check_map(map, NULL));
	for (size_t i = 0; i < value_count(map); i++)
		ignore_fault(a, r, settings_check_key(map, i, keys));
	return NULL;
}

const char *registries_format_ignored(struct arena *a, const struct registries *r)
{
	const size_t shown = min(r->ignored_count, (size_t)REGISTRIES_IGNORED_MAX);
	scoped_buf text = { 0 };

	for (size_t i = 0; i < shown; i++)
		buf_printf(&text, "%s(%s)", i > 0 ? ", " : "", r->ignored[i]);
	if (r->ignored_count > shown)
		buf_printf(&text, " and %zu more", r->ignored_count - shown);
	return shown > 0 ? arena_text(a, buf_bytes(&text)) : NULL;
}

/* ---- addresses ---- */

static bool consists_of(const char *text, const char *characters)
{
	return text[strspn(text, characters)] == '\0';
}

static bool is_ip(struct bytes text)
{
	struct ip ip;

	return ip_parse(text, &ip);
}

/* The port of "host:port"; 0 = none, -1 = the text is no host. */
static long parse_port(const char *host)
{
	const char *rest = host + strspn(host, NAME_CHARACTERS), *bracket = strchr(host, ']');
	long port;

	if (host[0] == '[' && bracket != NULL &&
	    is_ip(BYTES(host + 1, (size_t)(bracket - host) - 1)))
		rest = bracket + 1;
	if (rest == host || strlen(host) > NAME_BYTES_MAX)
		return -1;
	if (*rest == '\0')
		return 0;
	port = *rest == ':' && consists_of(rest + 1, "0123456789") ? strtol(rest + 1, NULL, 10) : 0;
	return port > 0 && port <= UINT16_MAX ? port : -1;
}

static bool is_loopback(const char *host)
{
	const struct bytes name = BYTES(host, strcspn(host, ":"));

	return bytes_eq_str(name, "localhost") || strncmp(host, "[::1]", 5) == 0 ||
	       (strncmp(host, "127.", 4) == 0 && is_ip(name));
}

static char *copy_lower(struct arena *a, const char *text, size_t len)
{
	char *copy = arena_strndup(a, text, len);

	for (char *c = copy; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	return copy;
}

/* Moves *text behind the scheme. *ret NULL: it has none. */
static struct err *take_scheme(struct arena *a, const char **text, const char **ret)
{
	const char *end = strstr(*text, "://");

	*ret = NULL;
	if (end == NULL)
		return NULL;
	*ret = copy_lower(a, *text, (size_t)(end - *text));
	*text = end + 3;
	if (strcmp(*ret, "http") != 0 && strcmp(*ret, "https") != 0)
		return err_new(ERR_BAD_REQUEST, "the scheme must be http or https");
	return NULL;
}

struct err *registries_parse_address(struct arena *a, const char *text,
				     struct registry_address *ret)
{
	const char *scheme, *host;
	char *path;
	long port;

	TRY(take_scheme(a, &text, &scheme));
	host = copy_lower(a, text, strcspn(text, "/"));
	path = arena_strdup(a, text + strlen(host));
	port = parse_port(host);
	if (strchr(text, '@') != NULL)
		return err_new(ERR_BAD_REQUEST, "credentials belong into configs, not into a URL");
	if (port < 0)
		return err_new(ERR_BAD_REQUEST, "invalid host or port");
	if (!consists_of(path, NAME_CHARACTERS "/~%:+=,") || strlen(path) > NAME_BYTES_MAX)
		return err_new(ERR_BAD_REQUEST, "invalid path");
	for (size_t len = strlen(path); len > 0 && path[len - 1] == '/';)
		path[--len] = '\0';
	if (scheme == NULL)
		scheme = is_loopback(host) && port != 0 && port != 443 ? "http" : "https";
	if (strcmp(host, "docker.io") == 0)
		host = "registry-1.docker.io";
	ret->host = image_is_docker_hub(BYTES_STR(host)) ? "docker.io" : host;
	ret->url = arena_printf(a, "%s://%s%s", scheme, host, path[0] != '\0' ? path : "/v2");
	return NULL;
}

/* ---- mirrors ---- */

struct registry_mirror *registries_find_mirror(const struct registries *r, const char *name)
{
	for (size_t i = 0; i < r->mirror_count; i++)
		if (strcasecmp(r->mirrors[i].name, name) == 0)
			return &r->mirrors[i];
	return NULL;
}

static struct err *check_rewrites(struct arena *a, const struct value *map, struct registries *r)
{
	TRY(settings_check_map(map, NULL));
	for (size_t i = 0; i < value_member_count(map); i++) {
		const struct member *m = value_member_at(map, i);
		struct regexp *pattern;
		const char *replacement;

		if (m->key_len > NAME_BYTES_MAX || value_bytes(&m->value).len > NAME_BYTES_MAX)
			return err_new(ERR_TOO_LARGE, "rule %zu is longer than %d bytes", i + 1,
				       NAME_BYTES_MAX);
		TRY(settings_get_text(a, map, arena_text(a, member_key(m)), &replacement));
		if (!ignore_fault(a, r, err_wrap(regexp_new(member_key(m), &pattern), "rewrite")))
			regexp_free(pattern);
	}
	return NULL;
}

static struct err *read_mirror(struct arena *a, const char *name, const struct value *v,
			       struct registries *r)
{
	struct registry_mirror m = { .name = name, .rewrites = value_get(v, "rewrite") };
	const size_t ignored_before = r->ignored_count;
	const char **endpoints;

	if (strcmp(name, "*") != 0 && parse_port(name) < 0) {
		ignore_fault(
			a, r,
			err_new(ERR_BAD_REQUEST, "must be a host as in image names, or \"*\""));
		r->lacks_mirrors = true;
		return NULL;
	}
	if (registries_find_mirror(r, name) != NULL)
		return err_new(ERR_BAD_REQUEST, "is there twice");
	TRY(ignore_unknown_keys(a, r, v, "endpoint, rewrite"));
	TRY(err_wrap(check_rewrites(a, m.rewrites, r), "rewrite"));
	TRY(settings_get_texts(a, v, "endpoint", &endpoints));
	for (size_t i = 0; endpoints[i] != NULL; i++) {
		struct registry_address address = { 0 };
		struct err *e = registries_parse_address(a, endpoints[i], &address);

		if (ignore_fault(a, r, err_wrap(e, "endpoint[%zu]", i)))
			continue;
		ARENA_GROW_BY_COUNT(a, m.addresses, m.count);
		m.addresses[m.count++] = address;
	}
	/* As an empty entry, it would exempt the registry from "*". */
	if (m.count == 0 && r->ignored_count > ignored_before) {
		r->lacks_mirrors = true;
		return NULL;
	}
	if (m.count == 0 && value_count(m.rewrites) > 0)
		ignore_fault(a, r, err_new(ERR_BAD_REQUEST, "rewrite: needs an endpoint"));
	ARENA_GROW_BY_COUNT(a, r->mirrors, r->mirror_count);
	r->mirrors[r->mirror_count++] = m;
	return NULL;
}

/* ---- credentials and TLS ---- */

struct registry_host *registries_find_host(const struct registries *r, const char *name)
{
	for (size_t i = 0; i < r->host_count; i++)
		if (strcasecmp(r->hosts[i].name, name) == 0)
			return &r->hosts[i];
	return NULL;
}

/* Several keys may mean one host: a URL, or another name of Docker Hub. NULL: the key is ignored. */
static struct registry_host *need_host(struct arena *a, const char *key, struct registries *r)
{
	struct registry_address address = { .host = key };
	struct registry_host *h;

	if (strcmp(key, "*") != 0 && ignore_fault(a, r, registries_parse_address(a, key, &address)))
		return NULL;
	h = registries_find_host(r, address.host);
	if (h == NULL) {
		ARENA_GROW_BY_COUNT(a, r->hosts, r->host_count);
		h = &r->hosts[r->host_count++];
		*h = (struct registry_host){ .name = address.host };
	}
	return h;
}

static struct err *read_auth(struct arena *a, const char *name, const struct value *v,
			     struct registries *r)
{
	const char *user, *password, *both, *token, *json_token;
	struct image_auth auth = { .of_node = true };
	struct registry_host *h = need_host(a, name, r);

	if (h == NULL)
		return NULL;
	TRY(ignore_unknown_keys(a, r, v,
				"username, password, auth, identity_token, identitytoken"));
	TRY(settings_get_text(a, v, "username", &user));
	TRY(settings_get_text(a, v, "password", &password));
	TRY(settings_get_text(a, v, "auth", &both));
	TRY(settings_get_text(a, v, "identity_token", &token));
	/* The name in wharfie's JSON, which programs that generate the file write even if it is empty. */
	TRY(settings_get_text(a, v, "identitytoken", &json_token));
	if (token != NULL && json_token != NULL)
		ignore_fault(a, r,
			     err_new(ERR_BAD_REQUEST, "identitytoken: identity_token is set too"));
	if (token == NULL)
		token = json_token;
	if (user == NULL && password != NULL)
		ignore_fault(a, r, err_new(ERR_BAD_REQUEST, "password needs a username"));
	if (user != NULL)
		image_auths_append(a, &h->auths,
				   (struct image_auth){ user, password != NULL ? password : "",
							.of_node = true });
	if (token != NULL)
		image_auths_append(
			a, &h->auths,
			(struct image_auth){ "", token, .of_node = true, .is_token = true });
	if (both != NULL && image_auth_decode(a, BYTES_STR(both), &auth))
		image_auths_append(a, &h->auths, auth);
	else if (both != NULL)
		ignore_fault(a, r,
			     err_new(ERR_BAD_REQUEST, "auth: must be base64 of USER:PASSWORD"));
	return NULL;
}

static struct err *read_pem(struct arena *a, const struct value *tls, const char *name,
			    struct registry_pem *ret)
{
	TRY(settings_get_text(a, tls, arena_printf(a, "%s_file", name), &ret->file));
	TRY(settings_get_text(a, tls, arena_printf(a, "%s_pem", name), &ret->text));
	if (ret->file != NULL && ret->file[0] != '/')
		return err_new(ERR_BAD_REQUEST, "%s_file: must be an absolute path", name);
	if (ret->file != NULL && ret->text != NULL)
		return err_new(ERR_BAD_REQUEST, "%s_file and %s_pem exclude each other", name,
			       name);
	return NULL;
}

static bool has_pem(const struct registry_pem *pem)
{
	return pem->file != NULL || pem->text != NULL;
}

static struct err *read_tls(struct arena *a, const struct value *v, struct registry_host *h,
			    struct registries *r)
{
	TRY(ignore_unknown_keys(
		a, r, v,
		"ca_file, cert_file, key_file, insecure_skip_verify, ca_pem, cert_pem, key_pem"));
	if (value_empty(v))
		return NULL;
	if (h->written_tls != NULL && !value_equal(a, v, h->written_tls))
		return err_new(ERR_BAD_REQUEST, "differs from another entry for %s", h->name);
	h->written_tls = v;
	TRY(read_pem(a, v, "ca", &h->tls.ca));
	TRY(read_pem(a, v, "cert", &h->tls.cert));
	TRY(read_pem(a, v, "key", &h->tls.key));
	if (has_pem(&h->tls.cert) != has_pem(&h->tls.key)) {
		ignore_fault(a, r,
			     err_new(ERR_BAD_REQUEST,
				     "a client certificate and its key need each other"));
		h->tls.cert = h->tls.key = (struct registry_pem){ 0 };
	}
	return settings_get_flag(a, v, "insecure_skip_verify", &h->tls.skip_verify);
}

static struct err *read_config(struct arena *a, const char *name, const struct value *v,
			       struct registries *r)
{
	struct registry_host *h = need_host(a, name, r);

	if (h == NULL)
		return NULL;
	TRY(ignore_unknown_keys(a, r, v, "auth, tls"));
	TRY(err_wrap(read_tls(a, value_get(v, "tls"), h, r), "tls"));
	return err_wrap(read_auth(a, name, value_get(v, "auth"), r), "auth");
}

/* ---- the proxy ---- */

static struct err *read_exceptions(struct arena *a, const struct value *v, const char **ret)
{
	scoped_buf all = { 0 };
	const char **items;

	TRY(settings_get_texts(a, v, "no_proxy", &items));
	buf_add_str(&all, "localhost,127.0.0.1,::1");
	for (size_t i = 0; items[i] != NULL; i++) {
		const char *item = items[i], *bits = strchrnul(item, '/');
		bool is_network = is_ip(BYTES(item, (size_t)(bits - item))) &&
				  consists_of(bits, "/0123456789");

		if (!is_network && !consists_of(item, NAME_CHARACTERS))
			return err_new(ERR_BAD_REQUEST,
				       "no_proxy[%zu]: must be a domain, an address or a network, "
				       "without port or *",
				       i);
		buf_printf(&all, ",%s", item);
	}
	*ret = arena_text(a, buf_bytes(&all));
	return NULL;
}

/* The login is kept apart from the URL, which libcurl quotes in errors. */
static struct err *read_proxy(struct arena *a, const struct value *v, struct registry_proxy *ret)
{
	const char *url, *scheme, *at, *host;

	TRY(settings_check_map(v, "url, no_proxy"));
	TRY(settings_get_text(a, v, "url", &url));
	if (url == NULL)
		return value_empty(v) ? NULL : err_new(ERR_BAD_REQUEST, "url is required");
	TRY(err_wrap(take_scheme(a, &url, &scheme), "url"));
	at = strrchr(url, '@');
	if (at != NULL) {
		ret->login = arena_strndup(a, url, (size_t)(at - url));
		url = at + 1;
	}
	host = arena_text(a, bytes_trim(BYTES_STR(url), "/"));
	if (scheme == NULL || parse_port(host) <= 0)
		return err_new(ERR_BAD_REQUEST, "url: must be like http://HOST:PORT");
	ret->url = arena_printf(a, "%s://%s", scheme, host);
	return read_exceptions(a, v, &ret->except);
}

/* ---- the file ---- */

typedef struct err *entry_reader(struct arena *a, const char *name, const struct value *v,
				 struct registries *r);

static struct err *read_section(struct arena *a, const struct value *root, const char *section,
				entry_reader *read, struct registries *r)
{
	const struct value *map = value_get(root, section);

	TRY(err_wrap(settings_check_map(map, NULL), "%s", section));
	for (size_t i = 0; i < value_member_count(map); i++) {
		const char *name = arena_text(a, member_key(value_member_at(map, i)));
		const char *login_end = strrchr(name, '@');
		const char *place = arena_printf(a, "%s: %.255s", section,
						 login_end != NULL ? login_end : name);
		size_t n = r->ignored_count;

		TRY(err_wrap(read(a, name, &value_member_at(map, i)->value, r), "%s", place));
		for (; n < r->ignored_count && n < REGISTRIES_IGNORED_MAX; n++)
			r->ignored[n] = arena_printf(a, "%s: %s", place, r->ignored[n]);
	}
	return NULL;
}

static struct err *check_root_keys(struct arena *a, const struct value *root, struct registries *r)
{
	TRY(settings_check_map(root, NULL));
	for (size_t i = 0; i < value_member_count(root); i++) {
		const char *key = arena_text(a, member_key(value_member_at(root, i)));
		struct err *e = settings_check_key(root, i, ROOT_KEYS);

		/* Without these two, a node might bypass its proxy, or share as the cluster does. */
		if (strcasestr(key, "prox") != NULL || strncasecmp(key, "shar", 4) == 0)
			TRY(e);
		if (ignore_fault(a, r, e))
			r->lacks_mirrors |=
				value_empty(value_get(root, "mirrors")) ||
				strcasestr(key, "mirror") != NULL ||
				value_get(&value_member_at(root, i)->value, "endpoint") != NULL;
	}
	return NULL;
}

static struct err *read_sharing(struct arena *a, const struct value *root, enum image_sharing *ret)
{
	static const char *const names[] = { [IMAGE_SHARING_NONE] = "none",
					     [IMAGE_SHARING_DIGESTS] = "digests",
					     [IMAGE_SHARING_ALL] = "all" };
	const char *text;

	TRY(settings_get_text(a, root, "share_images", &text));
	if (text == NULL)
		return NULL;
	for (size_t i = IMAGE_SHARING_NONE; i < ARRAY_SIZE(names); i++) {
		if (strcasecmp(text, names[i]) == 0) {
			*ret = (enum image_sharing)i;
			return NULL;
		}
	}
	return err_new(ERR_BAD_REQUEST, "share_images: must be all, digests or none");
}

struct err *registries_parse(struct arena *a, struct bytes yaml, struct registries *ret)
{
	struct value root;

	*ret = (struct registries){ 0 };
	TRY(settings_parse(a, yaml, &root));
	TRY(check_root_keys(a, &root, ret));
	TRY(read_sharing(a, &root, &ret->sharing));
	TRY(read_section(a, &root, "mirrors", read_mirror, ret));
	TRY(read_section(a, &root, "configs", read_config, ret));
	TRY(read_section(a, &root, "auths", read_auth, ret));
	return err_wrap(read_proxy(a, value_get(&root, "proxy"), &ret->proxy), "proxy");
}

void registries_inherit(struct arena *a, struct registries *r, const struct registries *below)
{
	/* Lookups take the first entry of a name. */
	for (size_t i = 0; i < below->mirror_count; i++) {
		ARENA_GROW_BY_COUNT(a, r->mirrors, r->mirror_count);
		r->mirrors[r->mirror_count++] = below->mirrors[i];
	}
	for (size_t i = 0; i < below->host_count; i++) {
		ARENA_GROW_BY_COUNT(a, r->hosts, r->host_count);
		r->hosts[r->host_count++] = below->hosts[i];
	}
	r->lacks_mirrors |= below->lacks_mirrors;
	if (r->proxy.url == NULL)
		r->proxy = below->proxy;
	if (r->sharing == IMAGE_SHARING_UNSET)
		r->sharing = below->sharing;
}
