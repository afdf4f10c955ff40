/* SPDX-License-Identifier: Apache-2.0 */
/* step: see s3_text.h. Responses of S3 have a fixed, flat form, so elements are found by their tags. */
#include "master/backup/s3_text.h"

#include <strings.h>

#include "api/machinery/codec/json.h"
#include "base/encoding.h"
#include "base/url.h"

#define SCHEME     "s3://"
#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define REGION_MAX 63
#define PREFIX_MAX 900 /* A key has at most 1,024 bytes. */
#define HOST_MAX   255
#define SECRET_MAX 8192

bool s3_is_url(const char *text)
{
	return strncasecmp(text, SCHEME, strlen(SCHEME)) == 0;
}

struct err *s3_url_parse(struct arena *a, const char *url, Tripod__Backup__Bucket *b)
{
	const char *prefix;

	if (!s3_is_url(url))
		return err_new(ERR_BAD_REQUEST, "a bucket is written as s3://BUCKET/PREFIX");
	url += strlen(SCHEME);
	b->name = arena_strndup(a, url, strcspn(url, "/"));
	prefix = arena_text(a, bytes_trim(BYTES_STR(url + strlen(b->name)), "/"));
	b->prefix = arena_printf(a, "%s%s", prefix, prefix[0] != '\0' ? "/" : "");
	return NULL;
}

static bool consists_of(const char *text, const char *allowed, size_t len_max)
{
	return text[0] != '\0' && text[strspn(text, allowed)] == '\0' && strlen(text) <= len_max;
}

bool s3_is_word(const char *text)
{
	for (const char *at = text; *at != '\0'; at++) {
		if (*at <= ' ' || *at > '~')
			return false;
	}
	return strlen(text) <= SECRET_MAX;
}

static bool is_path(const char *path)
{
	return consists_of(path, NAME_CHARS "/", PREFIX_MAX) && strstr(path, "//") == NULL &&
	       strstr(path, "/./") == NULL && strstr(path, "/../") == NULL;
}

static bool is_endpoint(const char *text)
{
	const struct url u = url_split(BYTES_STR(text));
	scoped_arena a = { 0 };

	return url_is_http(&u) && strpbrk(text, "@?#") == NULL &&
	       consists_of(arena_text(&a, u.authority), NAME_CHARS ":[]", HOST_MAX) &&
	       is_path(arena_printf(&a, "%s/", arena_text(&a, u.path)));
}

static struct err *check_credentials(const Tripod__Backup__Bucket *b)
{
	if (b->access_key[0] == '\0' || b->secret_key[0] == '\0')
		return err_new(ERR_BAD_REQUEST,
			       "S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the "
			       "environment, or '--s3-instance-role'");
	if (!s3_is_word(b->access_key) || !s3_is_word(b->secret_key) ||
	    !s3_is_word(b->session_token))
		return err_new(ERR_BAD_REQUEST,
			       "S3 credentials must be printable ASCII without spaces");
	return NULL;
}

struct err *s3_bucket_check(const Tripod__Backup__Bucket *b)
{
	scoped_free char *path = mem_printf("/%s/%s", b->name, b->prefix);

	if (!is_endpoint(b->endpoint))
		return err_new(ERR_BAD_REQUEST,
			       "the S3 endpoint must be https://HOST[:PORT][/PATH] or "
			       "the same with http, without user or query");
	if (!consists_of(b->region, NAME_CHARS, REGION_MAX))
		return err_new(ERR_BAD_REQUEST, "the S3 region must be a name such as us-east-1");
	if (!is_path(path))
		return err_new(
			ERR_BAD_REQUEST,
			"bucket and prefix must be names of letters, digits, '.', '_' and '-' "
			"with single slashes between them, at most %d characters",
			PREFIX_MAX);
	if (b->role_service[0] == '\0')
		return check_credentials(b);
	return is_endpoint(b->role_service)
		       ? NULL
		       : err_new(ERR_BAD_REQUEST,
				 "an instance role needs the URL of the metadata service");
}

const char *s3_bucket_encode(struct arena *a, const Tripod__Backup__Bucket *b)
{
	uint8_t *packed = arena_alloc(a, tripod__backup__bucket__get_packed_size(b));
	scoped_buf text = { 0 };

	buf_add_base64(&text, BYTES(packed, tripod__backup__bucket__pack(b, packed)));
	return arena_text(a, buf_bytes(&text));
}

struct err *s3_bucket_decode(struct arena *a, struct bytes text, Tripod__Backup__Bucket **ret)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };
	uint8_t *packed = arena_alloc(a, BASE64_DECODED_MAX(text.len) + 1);
	size_t len;

	*ret = base64_decode(text, packed, &len)
		       ? tripod__backup__bucket__unpack(&allocator, len, packed)
		       : NULL;
	return *ret != NULL ? s3_bucket_check(*ret)
			    : err_new(ERR_BAD_REQUEST, "bucket: cannot be decoded");
}

const char *s3_bucket_url(struct arena *a, const Tripod__Backup__Bucket *b)
{
	const char *host = strchr(b->endpoint, '/') + 2;

	if (!b->virtual_host)
		return arena_printf(a, "%s/%s", b->endpoint, b->name);
	return arena_printf(a, "%.*s%s.%s", (int)(host - b->endpoint), b->endpoint, b->name, host);
}

/* The error must not quote it. [fields: unchecked] */
struct err *s3_credentials_parse(struct arena *a, struct bytes json, Tripod__Backup__Bucket *b)
{
	struct value document;
	scoped_err struct err *e = json_parse(a, json, &document);

	if (e == NULL) {
		b->access_key = value_get_cstr(a, &document, "AccessKeyId");
		b->secret_key = value_get_cstr(a, &document, "SecretAccessKey");
		b->session_token = value_get_cstr(a, &document, "Token");
		e = check_credentials(b);
	}
	return e == NULL ? NULL : err_new(ERR_PROTOCOL, "the response has no valid credentials");
}

bool s3_xml_next(struct bytes *xml, const char *name, struct bytes *ret)
{
	scoped_free char *opening = mem_printf("<%s>", name);
	scoped_free char *closing = mem_printf("</%s>", name);
	const uint8_t *begin, *end, *limit;

	begin = xml->len == 0 ? NULL : memmem(xml->data, xml->len, opening, strlen(opening));
	if (begin == NULL)
		return false;
	limit = xml->data + xml->len;
	begin += strlen(opening);
	end = memmem(begin, (size_t)(limit - begin), closing, strlen(closing));
	if (end == NULL)
		return false;
	*ret = BYTES(begin, (size_t)(end - begin));
	*xml = BYTES(end, (size_t)(limit - end));
	return true;
}

/* Returns the number of bytes that the first character takes. */
static size_t decode_character(struct bytes text, char *ret)
{
	static const struct {
		const char *entity;
		char meaning;
	} entities[] = { { "&amp;", '&' },   { "&lt;", '<' },  { "&gt;", '>' },  { "&quot;", '"' },
			 { "&apos;", '\'' }, { "&#34;", '"' }, { "&#39;", '\'' } };

	for (size_t i = 0; text.data[0] == '&' && i < ARRAY_SIZE(entities); i++) {
		if (bytes_has_prefix(text, BYTES_STR(entities[i].entity))) {
			*ret = entities[i].meaning;
			return strlen(entities[i].entity);
		}
	}
	*ret = (char)(text.data[0] >= ' ' && text.data[0] <= '~' ? text.data[0] : '?');
	return 1;
}

const char *s3_xml_text(struct arena *a, struct bytes xml, const char *name)
{
	struct bytes content;
	char *text;

	if (!s3_xml_next(&xml, name, &content))
		return "";
	text = arena_zalloc(a, content.len + 1);
	for (size_t i = 0, n = 0; i < content.len; n++)
		i += decode_character(BYTES(content.data + i, content.len - i), &text[n]);
	return text;
}
