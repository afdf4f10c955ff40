/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: parses image names.
 *
 * The grammar is that of distribution/reference (regexp.go): [registry/]path[:tag][@digest] with
 * lower-case path components; registry and path have at most 255 bytes together. Only SHA-256
 * digests are accepted, which registries use and the image store can verify.
 */
#include "agent/runtime/image/image_ref.h"

#include <ctype.h>

#define NAME_MAX_BYTES 255
#define TAG_MAX_BYTES  128
#define HEX_DIGITS     64

static struct err *invalid_format(void)
{
	return err_new(ERR_BAD_REQUEST, "invalid reference format");
}

bool image_digest_valid(const char *text)
{
	if (strncmp(text, "sha256:", 7) != 0 || strlen(text + 7) != HEX_DIGITS)
		return false;
	for (const char *c = text + 7; *c != '\0'; c++) {
		if (!isdigit((unsigned char)*c) && (*c < 'a' || *c > 'f'))
			return false;
	}
	return true;
}

static bool is_word(char c)
{
	return isalnum((unsigned char)c) || c == '_';
}

static bool tag_valid(const char *tag)
{
	size_t len = strlen(tag);

	if (len == 0 || len > TAG_MAX_BYTES || !is_word(tag[0]))
		return false;
	for (size_t i = 1; i < len; i++) {
		if (!is_word(tag[i]) && tag[i] != '.' && tag[i] != '-')
			return false;
	}
	return true;
}

static bool is_lower_alnum(char c)
{
	return isdigit((unsigned char)c) || (c >= 'a' && c <= 'z');
}

/* [a-z0-9]+ separated by ".", "_", "__" or dashes. */
static bool component_valid(const char *part, size_t len)
{
	size_t i = 0;

	while (i < len) {
		size_t begin = i;

		while (i < len && is_lower_alnum(part[i]))
			i++;
		if (i == begin)
			return false;
		if (i == len)
			return true;
		begin = i;
		if (part[i] == '-') {
			while (i < len && part[i] == '-')
				i++;
		} else if (part[i] == '_') {
			i += i + 1 < len && part[i + 1] == '_' ? 2 : 1;
		} else if (part[i] == '.') {
			i++;
		}
		if (i == begin || i == len)
			return false;
	}
	return false;
}

static bool path_valid(const char *path)
{
	for (;;) {
		size_t len = strcspn(path, "/");

		if (!component_valid(path, len))
			return false;
		if (path[len] == '\0')
			return true;
		path += len + 1;
	}
}

/* "[fd00::1]", as in the grammar of distribution. Returns the length, 0 for another host. */
static size_t measure_ipv6(const char *registry)
{
	size_t len = registry[0] == '[' ? strspn(registry + 1, "0123456789abcdefABCDEF:") : 0;

	return len > 0 && registry[len + 1] == ']' ? len + 2 : 0;
}

static bool port_valid(const char *port)
{
	return port[0] == '\0' || (port[0] == ':' && port[1] != '\0' &&
				   strspn(port + 1, "0123456789") == strlen(port + 1));
}

static bool registry_valid(const char *registry)
{
	size_t len = strcspn(registry, ":");

	if (measure_ipv6(registry) > 0)
		return port_valid(registry + measure_ipv6(registry));
	if (len == 0 || registry[0] == '-' || registry[0] == '.' || registry[len - 1] == '-' ||
	    registry[len - 1] == '.')
		return false;
	for (size_t i = 0; i < len; i++) {
		if (!isalnum((unsigned char)registry[i]) && registry[i] != '-' &&
		    registry[i] != '.')
			return false;
		/* A label is not empty and neither begins nor ends with a dash. */
		if (registry[i] == '.' && (!isalnum((unsigned char)registry[i - 1]) ||
					   !isalnum((unsigned char)registry[i + 1])))
			return false;
	}
	return port_valid(registry + len);
}

/* The first component is a registry if it cannot be part of a repository path. */
static bool is_registry(const char *text, size_t len)
{
	if (len == 9 && strncmp(text, "localhost", 9) == 0)
		return true;
	for (size_t i = 0; i < len; i++) {
		if (text[i] == '.' || text[i] == ':' || isupper((unsigned char)text[i]))
			return true;
	}
	return false;
}

static struct err *split_name(struct arena *a, char *text, struct image_ref *r)
{
	size_t first = strcspn(text, "/");

	if (text[first] == '/' && is_registry(text, first)) {
		r->registry = arena_strndup(a, text, first);
		r->repository = arena_strdup(a, text + first + 1);
	} else {
		r->registry = "docker.io";
		r->repository = arena_strdup(a, text);
	}
	if (strcmp(r->registry, "index.docker.io") == 0)
		r->registry = "docker.io";
	if (strcmp(r->registry, "docker.io") == 0 && strchr(r->repository, '/') == NULL)
		r->repository = arena_printf(a, "library/%s", r->repository);
	if (!registry_valid(r->registry))
		return invalid_format();
	for (const char *c = r->repository; *c != '\0'; c++) {
		if (isupper((unsigned char)*c))
			return err_new(ERR_BAD_REQUEST,
				       "invalid reference format: repository name (%s) must be "
				       "lowercase",
				       r->repository);
	}
	if (!path_valid(r->repository))
		return invalid_format();
	if (strlen(r->registry) + 1 + strlen(r->repository) > NAME_MAX_BYTES)
		return err_new(ERR_BAD_REQUEST,
			       "repository name must not be more than %d characters",
			       NAME_MAX_BYTES);
	return NULL;
}

struct err *image_ref_parse(struct arena *a, const char *text, struct image_ref *ret)
{
	struct image_ref r = { .tag = "", .digest = "" };
	char *copy = arena_strdup(a, text);
	char *at = strchr(copy, '@');
	char *slash, *colon;

	if (strlen(text) == HEX_DIGITS && strspn(text, "0123456789abcdef") == HEX_DIGITS)
		return err_new(ERR_BAD_REQUEST,
			       "invalid repository name (%s), cannot specify 64-byte hexadecimal "
			       "strings",
			       text);
	if (at != NULL) {
		*at = '\0';
		r.digest = at + 1;
		if (!image_digest_valid(r.digest))
			return invalid_format();
	}
	slash = strrchr(copy, '/');
	colon = strchr(slash != NULL ? slash : copy, ':');
	if (colon != NULL) {
		*colon = '\0';
		r.tag = colon + 1;
		if (!tag_valid(r.tag))
			return invalid_format();
	} else if (at == NULL) {
		r.tag = "latest";
	}
	if (copy[0] == '\0')
		return invalid_format();
	TRY(split_name(a, copy, &r));
	r.name = r.digest[0] != '\0' ? image_ref_with_digest(a, &r, r.digest)
				     : arena_printf(a, "%s/%s:%s", r.registry, r.repository, r.tag);
	*ret = r;
	return NULL;
}

char *image_ref_with_digest(struct arena *a, const struct image_ref *ref, const char *digest)
{
	return arena_printf(a, "%s/%s@%s", ref->registry, ref->repository, digest);
}
