/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: requests to S3. Their URLs are written in the canonical form of s3_signature.h, and sent as
 * they are. Redirects are not followed.
 */
#include "master/backup/s3.h"

#include <errno.h>
#include <poll.h>
#include <strings.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/limits.h"
#include "base/os/system_clock.h"
#include "master/backup/s3_signature.h"
#include "net/curl_library.h"

#define CONNECT_S        10L
#define STALLED_S        20L /* With less than SLOW_BYTES a second. */
#define SLOW_BYTES       100L
#define BUFFER_BYTES     (128L << 10)
#define ATTEMPTS         3
#define PAUSE_MS         250
#define ANSWER_BYTES_MAX ((size_t)8 * 1024 * 1024)
#define PAGES_MAX        20000
#define ROLE_MS          120000 /* The credentials of a role are valid for at least five more minutes. */
#define ROLE_PATH        "meta-data/iam/security-credentials/"
#define ROLE_BYTES_MAX   32768

struct s3 {
	const Tripod__Backup__Bucket *bucket;
	const _Atomic uint64_t *deadline_ms;
	const struct curl_library *lib;
	CURL *curl;
	Tripod__Backup__Bucket signer; /* The bucket with its present credentials. */
	struct arena role;             /* Has those of an instance role. */
	uint64_t role_until_ms;
};

struct exchange {
	struct s3 *s3;
	const char *method, *url;
	int fd; /* The body of a PUT, unless `from` has it. */
	struct byte_source from;
	const char *checksum;
	const char *range; /* "FIRST-LAST"; NULL: all. */
	int64_t range_bytes;
	struct digest body;
	struct bytes md5;    /* Of the body. A bucket with Object Lock demands it. */
	char region[64];     /* Of the bucket, if the response names it. */
	struct byte_sink to; /* For a successful response; without one it is kept in `answer`. */
	int64_t sent, passed;
	struct buf answer;
	struct err *error; /* Of a callback. */
};

struct err *s3_new(const Tripod__Backup__Bucket *bucket, const _Atomic uint64_t *deadline_ms,
		   struct s3 **ret)
{
	const struct curl_library *lib;

	TRY(s3_bucket_check(bucket));
	TRY(curl_library_load(&lib));
	*ret = NEW(struct s3);
	**ret = (struct s3){ bucket, deadline_ms, lib, lib->curl_easy_init(), *bucket };
	ASSERT((*ret)->curl != NULL);
	return NULL;
}

void s3_free(struct s3 *s)
{
	if (s == NULL)
		return;
	s->lib->curl_easy_cleanup(s->curl);
	curl_library_release(&s->lib);
	arena_deinit(&s->role);
	free(s);
}

/* ---- one request ---- */

static long get_status(const struct s3 *s)
{
	long status = 0;

	s->lib->curl_easy_getinfo(s->curl, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

static bool is_late(const struct s3 *s)
{
	return s->deadline_ms != NULL && system_monotonic_ms() >= *s->deadline_ms;
}

static size_t on_data(char *data, size_t one, size_t len, void *user)
{
	struct exchange *x = user;

	if (x->range != NULL && get_status(x->s3) / 100 == 2 &&
	    (get_status(x->s3) != 206 || x->passed + (int64_t)len > x->range_bytes)) {
		x->error = err_new(ERR_IO, "S3 sends another range than it was asked for");
	} else if (x->to.write != NULL && get_status(x->s3) == (x->range != NULL ? 206 : 200)) {
		x->passed += (int64_t)len;
		x->error = x->to.write(x->to.data, BYTES(data, len));
	} else if (x->answer.len + len > ANSWER_BYTES_MAX) {
		x->error = err_new(ERR_TOO_LARGE, "the response of S3 is too large");
	} else {
		buf_add(&x->answer, data, len);
	}
	return x->error == NULL ? len : 0;
}

static size_t on_header(char *data, size_t one, size_t len, void *user)
{
	static const char name[] = "x-amz-bucket-region:";
	struct exchange *x = user;

	if (len > strlen(name) && strncasecmp(data, name, strlen(name)) == 0) {
		struct bytes region =
			bytes_trim(BYTES(data + strlen(name), len - strlen(name)), " \r\n");

		snprintf(x->region, sizeof(x->region), "%.*s", (int)region.len, region.data);
	}
	return len;
}

static size_t read_source(struct exchange *x, char *data, size_t room)
{
	const size_t len = (size_t)min((int64_t)room, x->body.bytes - x->sent);

	x->error = len > 0 ? x->from.read(x->from.data, data, len) : NULL;
	x->sent += (int64_t)len;
	return x->error == NULL ? len : CURL_READFUNC_ABORT;
}

static size_t on_read(char *data, size_t one, size_t len, void *user)
{
	struct exchange *x = user;
	ssize_t n;

	if (x->from.read != NULL)
		return read_source(x, data, len);
	n = x->body.bytes > 0 ? pread(x->fd, data, len, x->sent) : 0;
	if (n < 0) {
		x->error = err_errno(errno, "cannot read");
		return CURL_READFUNC_ABORT;
	}
	x->sent += n;
	return (size_t)n;
}

static int on_progress(void *user, curl_off_t total, curl_off_t now, curl_off_t up_total,
		       curl_off_t up)
{
	return is_late(((const struct exchange *)user)->s3);
}

/* Returns the headers, which the caller frees after the request. */
static struct curl_slist *set_signature(struct arena *a, const struct exchange *x)
{
	const struct s3_request request = { x->method,       x->url,
					    x->body,         arena_text(a, x->md5),
					    system_wall_s(), x->checksum };
	const struct curl_library *lib = x->s3->lib;
	struct curl_slist *headers = NULL;

	for (const char **line = s3_request_sign(a, &request, &x->s3->signer); *line != NULL;
	     line++)
		headers = lib->curl_slist_append(headers, *line);
	lib->curl_easy_setopt(x->s3->curl, CURLOPT_HTTPHEADER, headers);
	lib->curl_easy_setopt(x->s3->curl, CURLOPT_PATH_AS_IS, 1L);
	return headers;
}

static void set_options(struct exchange *x)
{
	const struct curl_library *lib = x->s3->lib;
	struct curl_blob ca = { x->s3->bucket->ca, strlen(x->s3->bucket->ca), CURL_BLOB_COPY };
	CURL *c = x->s3->curl;
	const struct curl_transfer transfer = {
		.url = x->url,
		.allows_http = true,
		.connect_s = CONNECT_S,
		.slow_bytes_per_s = SLOW_BYTES,
		.slow_s = STALLED_S,
		.on_data = on_data,
		.on_header = on_header,
		.on_progress = on_progress,
		.data = x,
	};

	curl_library_prepare(lib, c, &transfer);
	lib->curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, x->method);
	lib->curl_easy_setopt(c, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	lib->curl_easy_setopt(c, CURLOPT_RANGE, x->range);
	lib->curl_easy_setopt(c, CURLOPT_BUFFERSIZE, BUFFER_BYTES);
	if (strcmp(x->method, "HEAD") == 0)
		lib->curl_easy_setopt(c, CURLOPT_NOBODY, 1L);
	if (ca.len > 0) {
		lib->curl_easy_setopt(c, CURLOPT_CAINFO_BLOB, &ca);
		lib->curl_easy_setopt(c, CURLOPT_CAPATH, NULL);
	}
	if (strcmp(x->method, "PUT") == 0) {
		lib->curl_easy_setopt(c, CURLOPT_UPLOAD, 1L);
		lib->curl_easy_setopt(c, CURLOPT_INFILESIZE_LARGE, (curl_off_t)x->body.bytes);
		lib->curl_easy_setopt(c, CURLOPT_READFUNCTION, on_read);
		lib->curl_easy_setopt(c, CURLOPT_READDATA, x);
	}
}

/* A request of IMDSv2, never through a proxy. The answer is in s->role. */
static struct err *ask_metadata(struct s3 *s, const char *method, const char *path,
				const char *header, const char **ret)
{
	struct exchange x = {
		s, method, arena_printf(&s->role, "%s/latest/%s", s->bucket->role_service, path)
	};
	struct curl_slist *headers = s->lib->curl_slist_append(NULL, header);
	CURLcode code;

	set_options(&x);
	s->lib->curl_easy_setopt(s->curl, CURLOPT_PROXY, "");
	s->lib->curl_easy_setopt(s->curl, CURLOPT_TIMEOUT, CONNECT_S);
	s->lib->curl_easy_setopt(s->curl, CURLOPT_HTTPHEADER, headers);
	code = s->lib->curl_easy_perform(s->curl);
	s->lib->curl_slist_free_all(headers);
	*ret = x.answer.len == 0 || x.answer.len > ROLE_BYTES_MAX
		       ? ""
		       : arena_text(&s->role, bytes_trim(buf_bytes(&x.answer), " \r\n"));
	buf_deinit(&x.answer);
	TRY(x.error);
	if (code != CURLE_OK)
		return err_new(ERR_UNAVAILABLE, "%s", s->lib->curl_easy_strerror(code));
	return get_status(s) == 200 ? NULL : err_new(ERR_UNAVAILABLE, "HTTP %ld", get_status(s));
}

static struct err *renew_role(struct s3 *s)
{
	const char *token, *header, *name, *document;
	scoped_buf path = { 0 };

	if (s->bucket->role_service[0] == '\0' || system_monotonic_ms() < s->role_until_ms)
		return NULL;
	arena_reset(&s->role);
	TRY(ask_metadata(s, "PUT", "api/token", "x-aws-ec2-metadata-token-ttl-seconds: 60",
			 &token));
	if (!s3_is_word(token))
		return err_new(ERR_PROTOCOL, "the response is not a token");
	header = arena_printf(&s->role, "x-aws-ec2-metadata-token: %s", token);
	TRY(ask_metadata(s, "GET", ROLE_PATH, header, &name));
	buf_add_str(&path, ROLE_PATH);
	buf_add_escaped(&path, BYTES_STR(name), "+=,@");
	TRY(ask_metadata(s, "GET", arena_text(&s->role, buf_bytes(&path)), header, &document));
	TRY(s3_credentials_parse(&s->role, BYTES_STR(document), &s->signer));
	s->role_until_ms = system_monotonic_ms() + ROLE_MS;
	return NULL;
}

/* Where a refusal says that the bucket is. */
static const char *describe_location(struct arena *a, const struct exchange *x)
{
	const char *endpoint = s3_xml_text(a, buf_bytes(&x->answer), "Endpoint"), *text = "";

	if (x->region[0] != '\0' && s3_is_word(x->region) &&
	    strcmp(x->region, x->s3->bucket->region) != 0)
		text = arena_printf(a, " (the bucket is in the region %s)", x->region);
	return endpoint[0] == '\0' ? text
				   : arena_printf(a, "%s (its host is %.253s)", text, endpoint);
}

/* UNAVAILABLE: another attempt may succeed. */
static struct err *attempt_request(struct exchange *x)
{
	const struct s3 *s = x->s3;
	struct curl_slist *headers;
	scoped_arena a = { 0 };
	CURLcode code;
	long status;

	TRY(err_wrap(renew_role(x->s3), "cannot get the instance role from %s",
		     s->bucket->role_service));
	x->sent = 0;
	buf_reset(&x->answer);
	set_options(x);
	headers = set_signature(&a, x);
	code = is_late(s) ? CURLE_ABORTED_BY_CALLBACK : s->lib->curl_easy_perform(s->curl);
	s->lib->curl_slist_free_all(headers);
	TRY(x->error);
	if (code != CURLE_OK)
		return err_new(is_late(s)                         ? ERR_CANCELED
			       : code == CURLE_OPERATION_TIMEDOUT ? ERR_TIMEOUT
								  : ERR_UNAVAILABLE,
			       "%s: %s", s->bucket->endpoint, s->lib->curl_easy_strerror(code));
	status = get_status(s);
	if (status == 200 || status == 204 || status == 206)
		return NULL;
	if (status == 404 && strcmp(x->method, "HEAD") == 0)
		return err_new(ERR_NOT_FOUND, "the bucket has no such object");
	return err_new(status >= 500 || status == 429 ? ERR_UNAVAILABLE : ERR_IO,
		       "%s s3://%s: HTTP %ld %.64s%s: %.200s", x->method, s->bucket->name, status,
		       s3_xml_text(&a, buf_bytes(&x->answer), "Code"), describe_location(&a, x),
		       s3_xml_text(&a, buf_bytes(&x->answer), "Message"));
}

static struct err *send_request(struct exchange *x)
{
	if (x->body.bytes == 0)
		x->body = digest_of_bytes(BYTES("", 0));
	for (int attempt = 1;; attempt++) {
		struct err *e = attempt_request(x);

		if (e == NULL || e->code != ERR_UNAVAILABLE || x->error != NULL || x->passed > 0 ||
		    (x->from.read != NULL && x->sent > 0) || attempt == ATTEMPTS)
			return e;
		err_free(e);
		poll(NULL, 0, PAUSE_MS * attempt);
	}
}

/* ---- objects ---- */

static struct err *request_object(const char *name, struct exchange x)
{
	const Tripod__Backup__Bucket *b = x.s3->bucket;
	scoped_buf escaped = { 0 };
	scoped_arena a = { 0 };
	struct err *e;

	buf_add_escaped(&escaped, BYTES_STR(name), "/");
	x.url = arena_printf(&a, "%s/%s%s", s3_bucket_url(&a, b), b->prefix,
			     arena_text(&a, buf_bytes(&escaped)));
	e = send_request(&x);
	buf_deinit(&x.answer);
	if (e == NULL && x.range != NULL && x.passed != x.range_bytes)
		return err_new(ERR_IO, "S3 sends less than it was asked for");
	return e;
}

struct err *s3_measure(struct s3 *s, const char *name, int64_t *ret_bytes)
{
	curl_off_t bytes = -1;

	TRY(request_object(name, (struct exchange){ .s3 = s, .method = "HEAD" }));
	s->lib->curl_easy_getinfo(s->curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &bytes);
	*ret_bytes = bytes;
	return bytes >= 0 ? NULL : err_new(ERR_IO, "S3 does not tell the size of an object");
}

struct err *s3_get_range(struct s3 *s, const char *name, int64_t offset, int64_t bytes,
			 struct byte_sink to)
{
	scoped_free char *range =
		mem_printf("%lld-%lld", (long long)offset, (long long)(offset + bytes - 1));

	return request_object(
		name,
		(struct exchange){
			.s3 = s, .method = "GET", .range = range, .range_bytes = bytes, .to = to });
}

struct err *s3_get(struct s3 *s, const char *name, struct byte_sink to)
{
	return request_object(name, (struct exchange){ .s3 = s, .method = "GET", .to = to });
}

struct err *s3_delete(struct s3 *s, const char *name)
{
	return request_object(name, (struct exchange){ .s3 = s, .method = "DELETE" });
}

struct comparison {
	int fd;
	int64_t offset;
};

static struct err *refuse_copy(void)
{
	return err_new(ERR_CORRUPT, "S3 returns other data than it was given");
}

static struct err *compare_piece(void *data, struct bytes piece)
{
	struct comparison *c = data;
	scoped_free uint8_t *own = mem_alloc(piece.len);
	ssize_t n = pread(c->fd, own, piece.len, c->offset);

	if (n < 0)
		return err_errno(errno, "cannot read");
	c->offset += n;
	return bytes_eq(BYTES(own, (size_t)n), piece) ? NULL : refuse_copy();
}

struct err *s3_put(struct s3 *s, const char *name, int fd)
{
	struct exchange x = { .s3 = s, .method = "PUT", .fd = fd };
	struct comparison c = { .fd = fd };
	scoped_buf md5 = { 0 };

	if (lseek(fd, 0, SEEK_END) > LIMIT_BACKUP_S3_BYTES)
		return err_new(ERR_TOO_LARGE, "the file is larger than the %lld GiB of one upload",
			       (long long)(LIMIT_BACKUP_S3_BYTES >> 30));
	TRY(digest_of_file(fd, &x.body));
	TRY(digest_add_md5(fd, &md5));
	x.md5 = buf_bytes(&md5);
	TRY(request_object(name, x));
	TRY(s3_get(s, name, (struct byte_sink){ compare_piece, &c }));
	return c.offset == x.body.bytes ? NULL : refuse_copy();
}

/*
 * Object Lock demands Content-MD5 or a checksum, and the MD5 of a stream is not known in advance. Other
 * servers refuse the header of the checksum. So after status 400, the next upload tries the other way.
 */
struct err *s3_put_stream(struct s3 *s, const char *name, struct digest content,
			  struct byte_source from)
{
	static _Atomic bool sends_checksum;
	struct exchange x = { .s3 = s, .method = "PUT", .from = from, .body = content };
	scoped_buf checksum = { 0 };
	struct err *e;

	if (sends_checksum) {
		buf_add_base64(&checksum, BYTES(content.sha256, sizeof(content.sha256)));
		buf_add_byte(&checksum, '\0');
		x.checksum = (const char *)checksum.data;
	}
	e = request_object(name, x);
	if (e != NULL && (get_status(s) == 400 || get_status(s) == 501))
		sends_checksum = x.checksum == NULL;
	return e;
}

/* ---- ListObjectsV2 ---- */

struct walk {
	const char *prefix; /* With that of the bucket. */
	bool descends;
	struct err *(*visit)(void *data, const char *name, int64_t bytes);
	void *data;
	struct buf token; /* Of the next page; empty: the first one, or there is none. */
};

static struct err *read_page(const struct s3 *s, struct bytes xml, struct walk *w)
{
	scoped_arena a = { 0 };
	const char *truncated = s3_xml_text(&a, xml, "IsTruncated");
	const char *next = s3_xml_text(&a, xml, "NextContinuationToken");
	bool more = strcmp(truncated, "false") != 0;
	struct bytes object;

	if (more && (next[0] == '\0' || bytes_eq_str(buf_bytes(&w->token), next)))
		return err_new(ERR_PROTOCOL, "the endpoint does not answer with a list of objects");
	buf_reset(&w->token);
	buf_add_str(&w->token, more ? next : "");
	while (s3_xml_next(&xml, "Contents", &object)) {
		const char *key = s3_xml_text(&a, object, "Key");

		if (strncmp(key, w->prefix, strlen(w->prefix)) == 0 &&
		    strstr(key + strlen(w->prefix), "..") == NULL)
			TRY(w->visit(w->data, key + strlen(s->bucket->prefix),
				     strtoll(s3_xml_text(&a, object, "Size"), NULL, 10)));
	}
	return NULL;
}

static struct err *list_page(struct s3 *s, struct walk *w)
{
	struct exchange x = { .s3 = s, .method = "GET" };
	scoped_arena a = { 0 };
	scoped_buf url = { 0 };
	struct err *e;

	buf_printf(&url, "%s%s?", s3_bucket_url(&a, s->bucket), s->bucket->virtual_host ? "/" : "");
	if (w->token.len > 0) {
		buf_add_str(&url, "continuation-token=");
		buf_add_escaped(&url, buf_bytes(&w->token), "");
		buf_add_byte(&url, '&');
	}
	buf_printf(&url, "%slist-type=2&prefix=", w->descends ? "" : "delimiter=%2F&");
	buf_add_escaped(&url, BYTES_STR(w->prefix), "");
	x.url = arena_text(&a, buf_bytes(&url));
	e = send_request(&x) ?: read_page(s, buf_bytes(&x.answer), w);
	buf_deinit(&x.answer);
	return e;
}

static struct err *list_pages(struct s3 *s, const char *prefix, struct walk w)
{
	scoped_free char *whole = mem_printf("%s%s", s->bucket->prefix, prefix);
	struct err *e;
	int pages = 0;

	w.prefix = whole;
	do
		e = pages++ < PAGES_MAX
			    ? list_page(s, &w)
			    : err_new(ERR_TOO_LARGE, "the list of objects has more than %d pages",
				      PAGES_MAX);
	while (e == NULL && w.token.len > 0);
	buf_deinit(&w.token);
	return e;
}

static struct err *add_to_catalog(void *c, const char *name, int64_t bytes)
{
	return catalog_add(c, name, bytes);
}

struct err *s3_list(struct s3 *s, const char *prefix, struct catalog *c)
{
	return list_pages(s, prefix, (struct walk){ .visit = add_to_catalog, .data = c });
}

struct err *s3_walk(struct s3 *s, const char *prefix,
		    struct err *(*visit)(void *data, const char *name, int64_t bytes), void *data)
{
	return list_pages(s, prefix,
			  (struct walk){ .descends = true, .visit = visit, .data = data });
}
