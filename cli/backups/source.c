/* SPDX-License-Identifier: Apache-2.0 */
/* io: see source.h. Secrets come from files and the environment, since all users see arguments. */
#include "cli/backups/source.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/machinery/tripod/volume_tasks.h"
#include "base/address.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"
#include "net/conn/conn.h"

#define CA_BYTES_MAX ((size_t)512 * 1024)
#define AGENT_PORT   "10250"

static char *get_variable(struct arena *a, const char *name)
{
	const char *text = getenv(name) ?: "";

	return arena_text(a, bytes_trim(BYTES_STR(text), " \t\r\n"));
}

/* NULL: neither is set. */
static const char *get_either_variable(struct arena *a, const char *first, const char *second)
{
	const char *text = get_variable(a, first);

	if (text[0] == '\0')
		text = get_variable(a, second);
	return text[0] != '\0' ? text : NULL;
}

struct err *bucket_from_options(struct arena *a, const char *url, const struct bucket_options *o,
				Tripod__Backup__Bucket **ret)
{
	Tripod__Backup__Bucket *b = ARENA_NEW(a, Tripod__Backup__Bucket);
	const char *endpoint =
		o->endpoint ?: get_either_variable(a, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
	const char *region =
		o->region ?: get_either_variable(a, "AWS_REGION", "AWS_DEFAULT_REGION");
	scoped_buf ca = { 0 };

	*ret = NULL;
	if (url == NULL && (o->endpoint != NULL || o->region != NULL || o->ca_file != NULL ||
			    o->role_service != NULL || o->virtual_host || o->no_delete))
		return err_new(ERR_BAD_REQUEST, "the options '--s3-...' need s3://BUCKET/PREFIX");
	if (url == NULL)
		return NULL;
	tripod__backup__bucket__init(b);
	TRY(s3_url_parse(a, url, b));
	if (endpoint == NULL)
		return err_new(ERR_BAD_REQUEST,
			       "a bucket needs the option '--s3-endpoint' or AWS_ENDPOINT_URL");
	if (o->ca_file != NULL) {
		TRY(file_read(o->ca_file, CA_BYTES_MAX, &ca));
		b->ca = strstr(arena_text(a, buf_bytes(&ca)), "-----BEGIN CERTIFICATE");
		if (b->ca == NULL || strncasecmp(endpoint, "https:", strlen("https:")) != 0)
			return err_new(ERR_BAD_REQUEST, "option '--s3-ca' needs a certificate in "
							"PEM format and an https endpoint");
	}
	b->endpoint = arena_text(a, bytes_trim(BYTES_STR(endpoint), "/"));
	b->region = arena_strdup(a, region ?: "us-east-1");
	b->virtual_host = o->virtual_host;
	b->no_delete = o->no_delete;
	if (o->role_service != NULL) {
		b->role_service = arena_text(a, bytes_trim(BYTES_STR(o->role_service), "/"));
	} else {
		b->access_key = get_variable(a, "AWS_ACCESS_KEY_ID");
		b->secret_key = get_variable(a, "AWS_SECRET_ACCESS_KEY");
		b->session_token = get_variable(a, "AWS_SESSION_TOKEN");
	}
	*ret = b;
	return s3_bucket_check(b);
}

struct source source_of_call(const struct call *call)
{
	return (struct source){ .bucket = { .endpoint = call_text(call, "s3-endpoint"),
					    .region = call_text(call, "s3-region"),
					    .ca_file = call_text(call, "s3-ca"),
					    .role_service = call_text(call, "s3-instance-role"),
					    .virtual_host = call_has(call, "s3-virtual-host"),
					    .no_delete = call_has(call, "s3-no-delete") },
				.key_file = call_text(call, "key-file") };
}

/* `--key KEY` is a valid abbreviation, and the error must not repeat the key. */
static struct err *read_key_file(const char *name, struct recovery_key *ret)
{
	scoped_err struct err *no_key = recovery_key_parse(BYTES_STR(name), ret);

	if (no_key == NULL && access(name, F_OK) != 0)
		return err_new(ERR_BAD_REQUEST, "option '--key-file' requires a file; give the key "
						"itself as TRIPOD_RECOVERY_KEY");
	return recovery_key_read(strcmp(name, "-") == 0 ? "/dev/stdin" : name, ret);
}

static struct err *find_key(struct source *s)
{
	const char *text = get_variable(&s->arena, "TRIPOD_RECOVERY_KEY");

	if (s->key_file != NULL)
		return read_key_file(s->key_file, &s->key);
	if (text[0] != '\0')
		return err_wrap(recovery_key_parse(BYTES_STR(text), &s->key),
				"TRIPOD_RECOVERY_KEY");
	if (s->pki != NULL)
		return err_wrap(recovery_key_load(s->pki, &s->key), "no '--key-file' is given");
	return err_new(ERR_BAD_REQUEST,
		       "the recovery key is required: give --key-file or TRIPOD_RECOVERY_KEY");
}

struct err *source_read_key(struct source *s)
{
	if (!s->has_key)
		TRY(find_key(s));
	s->has_key = true;
	return NULL;
}

static void close_place(struct source *s)
{
	backup_place_close(&s->place);
	catalog_deinit(&s->catalog);
}

struct err *source_open_bucket(struct source *s, const Tripod__Backup__Bucket *bucket)
{
	close_place(s);
	TRY(s3_new(bucket, NULL, &s->place.s3));
	return backup_place_list(&s->place, "", &s->catalog);
}

/* ---- nodes ---- */

bool source_is_on_nodes(const char *name)
{
	return strncmp(name, SOURCE_NODES, strlen(SOURCE_NODES)) == 0;
}

static struct err *parse_node(struct arena *a, const char *text, const char **ret_address)
{
	struct bytes host, port;
	struct address address;
	scoped_err struct err *e = NULL;

	if (address_split(text, &host, &port)) {
		*ret_address = arena_address_text(a, arena_text(a, host),
						  port.len > 0 ? arena_text(a, port) : AGENT_PORT);
		e = address_parse(*ret_address, &address);
		if (e == NULL && strncmp(text, "unix:", strlen("unix:")) != 0)
			return NULL;
	}
	return err_new(ERR_BAD_REQUEST,
		       "'%s' is not an IP address: give " SOURCE_NODES "ADDRESS[:PORT],...", text);
}

/* -1: there are no files. */
static int64_t find_last_time(const struct catalog *c)
{
	int64_t time_ms = -1;

	for (size_t i = 0; i < c->count; i++) {
		const struct backup_series *s = &c->series[i];

		if (s->unbroken > 0)
			time_ms = max(time_ms, s->files[s->unbroken - 1].until_ms);
	}
	return time_ms;
}

static struct err *list_node(struct source *node, const char *address,
			     const struct recovery_key *key, const char *directory)
{
	TRY(node_store_new_reader(address, key, &node->place.node));
	node_store_use_directory(node->place.node, directory);
	return backup_place_list(&node->place, "", &node->catalog);
}

/* Makes the node the source if it has later backups than the source has so far. */
static struct err *try_node(struct source *s, const char *address, const char *directory,
			    bool reports)
{
	struct source node = { 0 };
	struct err *e = list_node(&node, address, &s->key, directory);
	const int64_t time_ms = find_last_time(&node.catalog);

	if (e == NULL && time_ms < 0)
		e = err_new(ERR_NOT_FOUND, "the node has no backups of the cluster");
	if (e == NULL && reports)
		progress("%s has backups until %s", address, backup_time_text(time_ms).text);
	if (e != NULL || time_ms <= find_last_time(&s->catalog)) {
		close_place(&node);
		return err_wrap(e, "%s", address);
	}
	close_place(s);
	s->place = node.place;
	s->catalog = node.catalog;
	return NULL;
}

struct err *source_open_node(struct source *s, const char *address, const char *directory)
{
	close_place(s);
	return source_read_key(s) ?: try_node(s, address, directory, false);
}

/* A node that was replaced while it was down still has earlier backups, so all are asked. */
static struct err *open_nodes(struct source *s, const char *list)
{
	struct value addresses = value_list();
	struct arena *a = &s->arena;

	for (char *rest = arena_strdup(a, list); rest != NULL;) {
		const char *address = NULL;

		TRY(parse_node(a, strsep(&rest, ","), &address));
		value_append(a, &addresses, value_str(address));
	}
	TRY(source_read_key(s));
	VALUE_FOR(address, &addresses) {
		scoped_err struct err *e = try_node(s, value_cstr(a, address), "", true);

		if (e != NULL)
			progress("%s", e->message);
	}
	if (s->place.node != NULL)
		return NULL;
	return err_new(
		ERR_NOT_FOUND,
		"no backups were found: check the recovery key, and add the addresses of the "
		"other nodes, as in " SOURCE_NODES "ADDRESS,ADDRESS");
}

/* ---- any source ---- */

struct err *source_open(struct source *s, const char *name)
{
	Tripod__Backup__Bucket *bucket;
	struct stat st;

	TRY(bucket_from_options(&s->arena, s3_is_url(name) ? name : NULL, &s->bucket, &bucket));
	if (bucket != NULL)
		return source_open_bucket(s, bucket);
	close_place(s);
	if (source_is_on_nodes(name))
		return open_nodes(s, name + strlen(SOURCE_NODES));
	if (stat(name, &st) != 0)
		return err_errno(errno, "cannot open '%s'", name);
	if (S_ISDIR(st.st_mode)) {
		const bool is_target =
			access(arena_printf(&s->arena, "%s/" BACKUP_DIRECTORY_ID_FILE, name),
			       F_OK) == 0;

		s->place.dir = is_target ? arena_printf(&s->arena, "%s/" BACKUP_STORE_CLUSTER, name)
					 : name;
		return backup_place_list(&s->place, "", &s->catalog);
	}
	s->place.file = name;
	TRY(source_read_key(s));
	return backup_place_describe(name, &s->key, &s->catalog);
}

struct err *source_choose(const struct source *s, const char *name, const char *prefix,
			  int64_t time_ms, const struct backup_series **ret)
{
	if (s->catalog.count == 0)
		return err_new(ERR_NOT_FOUND,
			       "'%s' has no backup files (*.full); subdirectories are not searched",
			       name);
	return err_wrap(catalog_choose(&s->catalog, prefix ?: "", time_ms, system_wall_ms(), ret),
			"%s", name);
}

const struct backup_series *source_last_with_key(const struct source *s,
						 const struct recovery_key *key)
{
	for (size_t i = s->catalog.count; i-- > 0;) {
		scoped_err struct err *e =
			backup_place_check_key(&s->place, s->catalog.series[i].files, key);

		if (e == NULL)
			return &s->catalog.series[i];
	}
	return NULL;
}

void source_deinit(struct source *s)
{
	close_place(s);
	arena_deinit(&s->arena);
}

bool source_is_snapshot(const char *name)
{
	static const char any_version[] = "tripod-backup-";
	scoped_fd fd = open(name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char start[sizeof(any_version)] = "";

	return fd >= 0 && pread(fd, start, sizeof(start) - 1, 0) >= 0 &&
	       strcmp(start, any_version) != 0;
}
