/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the registry credentials for an image in pull secrets.
 *
 * kubernetes.io/dockerconfigjson has
 * {"auths":{"https://index.docker.io/v1/":{"auth":"base64(user:password)"}}}, dockercfg only the
 * inner object. Docker Hub has several host names. [fields: unchecked]
 */
#include "agent/runtime/image/image_auth.h"

#include <fnmatch.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "base/encoding.h"

#define AUTHS_MAX 64

/* Compares the labels of a host name with shell patterns; the ports must be equal. */
static bool host_matches(struct bytes entry, const char *registry)
{
	scoped_arena a = { 0 };
	char *pattern = arena_text(&a, entry), *host = arena_strdup(&a, registry);
	const char *ports[] = { strchrnul(pattern, ':'), strchrnul(host, ':') };

	if (host[0] == '[') /* IPv6 */
		return strcmp(pattern, host) == 0;
	if (strcmp(ports[0], ports[1]) != 0)
		return false;
	/* With FNM_PATHNAME, no wildcard matches a slash. */
	for (char *c = pattern; (c = strchr(c, '.')) != NULL;)
		*c = '/';
	for (char *c = host; (c = strchr(c, '.')) != NULL;)
		*c = '/';
	return fnmatch(pattern, host, FNM_PATHNAME) == 0;
}

bool image_is_docker_hub(struct bytes host)
{
	return bytes_eq_str(host, "index.docker.io") || bytes_eq_str(host, "registry-1.docker.io");
}

bool image_auth_matches(const char *entry, const struct image_ref *ref)
{
	static const char *const schemes[] = { "https://", "http://" };
	size_t host_len;
	const char *path;

	for (size_t i = 0; i < ARRAY_SIZE(schemes); i++) {
		if (strncmp(entry, schemes[i], strlen(schemes[i])) == 0)
			entry += strlen(schemes[i]);
	}
	host_len = strcspn(entry, "/");
	path = entry + host_len;
	path += *path == '/';
	/* "v1/" and "v2/" of Docker's entries are not part of the repository. */
	if (path[0] == 'v' && (path[1] == '1' || path[1] == '2') &&
	    (path[2] == '/' || path[2] == '\0'))
		path += 2 + (path[2] == '/');
	if (strcmp(ref->registry, "docker.io") == 0 && image_is_docker_hub(BYTES(entry, host_len)))
		return path[0] == '\0' || strncmp(ref->repository, path, strlen(path)) == 0;
	return host_matches(BYTES(entry, host_len), ref->registry) &&
	       strncmp(ref->repository, path, strlen(path)) == 0;
}

/* The padding is optional. NULL: invalid. */
static char *decode_base64(struct arena *a, struct bytes text)
{
	char *padded = arena_alloc(a, text.len + 3);
	uint8_t *out = arena_alloc(a, BASE64_DECODED_MAX(text.len + 3) + 1);
	size_t n = 0, len;

	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] != '\n' && text.data[i] != '\r')
			padded[n++] = (char)text.data[i];
	while (n % 4 != 0)
		padded[n++] = '=';
	if (!base64_decode(BYTES(padded, n), out, &len))
		return NULL;
	out[len] = '\0';
	return (char *)out;
}

void image_auths_append(struct arena *a, struct image_auths *auths, struct image_auth auth)
{
	ARENA_GROW(a, auths->items, auths->count, auths->cap);
	auths->items[auths->count++] = auth;
}

bool image_auth_decode(struct arena *a, struct bytes base64, struct image_auth *auth)
{
	char *both = decode_base64(a, base64);
	char *colon = both != NULL ? strchr(both, ':') : NULL;

	if (colon == NULL)
		return false;
	*colon = '\0';
	auth->username = both;
	auth->password = colon + 1;
	return true;
}

static bool read_entry(struct arena *a, const struct value *v, struct image_auths *auths)
{
	struct image_auth auth = { .username = value_cstr(a, image_member(v, "username")),
				   .password = value_cstr(a, image_member(v, "password")) };

	if (!image_auth_decode(a, value_bytes(image_member(v, "auth")), &auth) &&
	    auth.username[0] == '\0')
		return false;
	if (auths->count < AUTHS_MAX)
		image_auths_append(a, auths, auth);
	return true;
}

const char *image_auths_add(struct arena *a, const struct value *secret,
			    const struct image_ref *ref, struct image_auths *auths)
{
	const struct value *data = value_get(secret, "data");
	const struct value *text = value_get(data, ".dockerconfigjson");
	const size_t first = auths->count;
	bool inner = text == NULL, matched = false, read = false;
	scoped_err struct err *e = NULL;
	const struct value *entries;
	struct value root;

	if (inner)
		text = value_get(data, ".dockercfg");
	if (text == NULL)
		return "has no key .dockerconfigjson";
	e = json_parse(a, value_bytes(text), &root);
	if (e != NULL)
		return "is not valid JSON";
	entries = inner ? &root : image_member(&root, "auths");
	for (size_t i = 0; i < value_member_count(entries) && entries->type == VALUE_OBJECT; i++) {
		struct bytes key = member_key(value_member_at(entries, i));

		if (!image_auth_matches(arena_text(a, key), ref))
			continue;
		matched = true;
		read |= read_entry(a, &value_member_at(entries, i)->value, auths);
	}
	for (size_t i = first; i < auths->count && metadata_uid_bytes(secret).len > 0; i++)
		auths->items[i].secret = arena_printf(a, "secret:%s", metadata_uid(a, secret));
	if (!matched)
		return "has no entry for this image";
	return read ? NULL : "has neither a username nor an auth with base64 of USER:PASSWORD";
}

struct err *image_auths_add_of_node(struct arena *a, struct bytes text, const struct image_ref *ref,
				    struct image_auths *auths)
{
	scoped_err struct err *e = NULL;
	const struct value *entries;
	struct value root;

	if (bytes_has_prefix(text, BYTES_STR("\xef\xbb\xbf")))
		text = BYTES(text.data + 3, text.len - 3);
	if (text.len == 0)
		return NULL;
	e = json_parse(a, text, &root);
	if (e != NULL) /* Its message may quote a password. */
		return err_new(ERR_BAD_REQUEST, "not valid JSON");
	entries = image_member(&root, "auths") != NULL ? image_member(&root, "auths") : &root;
	if (entries->type != VALUE_OBJECT && entries->type != VALUE_NULL)
		return err_new(ERR_BAD_REQUEST, "the logins must be an object");
	for (size_t i = 0; i < value_member_count(entries); i++) {
		const struct member *m = value_member_at(entries, i);
		struct image_auths one = { 0 };

		if (!read_entry(a, &m->value, &one) &&
		    !value_empty(image_member(&m->value, "auth")))
			return err_new(ERR_BAD_REQUEST,
				       "entry %zu: auth must be base64 of USER:PASSWORD", i + 1);
		if (one.count == 0 || ref == NULL || auths->count >= AUTHS_MAX ||
		    !image_auth_matches(arena_text(a, member_key(m)), ref))
			continue;
		one.items[0].of_node = true;
		image_auths_append(a, auths, one.items[0]);
	}
	return NULL;
}

void image_auth_key(const struct image_auth *auth, char ret[IMAGE_DIGEST_MAX])
{
	scoped_buf both = { 0 };
	uint8_t hash[32];

	buf_add_str(&both, auth->username);
	buf_add_byte(&both, '\0');
	buf_add_str(&both, auth->password);
	EVP_Digest(both.data, both.len, hash, NULL, EVP_sha256(), NULL);
	explicit_bzero(both.data, both.len);
	strcpy(ret, "sha256:");
	hex_encode(hash, sizeof(hash), ret + 7);
}
