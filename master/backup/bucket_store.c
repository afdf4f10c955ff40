/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see bucket_store.h. Each request of restic becomes one or two of S3, and no file is kept on the way.
 *
 * S3 would let a put replace an object. But a name is the hash of the content, and the upload is not
 * completed unless that holds, so a node can replace an object only by itself.
 */
#include "master/backup/bucket_store.h"

#include <openssl/evp.h>
#include <pthread.h>

#include "base/encoding.h"
#include "base/limits.h"
#include "daemon/backups/transfer.h"
#include "master/backup/s3.h"

#define IDLE_MAX         8
#define CONFIG_BYTES_MAX 4096
#define ERASE_OBJECTS    200 /* For each request, so that the client sees progress. */
#define EXIT_WAIT_MS     3000

/* ---- clients of S3, which keep their connection and the credentials of a role ---- */

struct client {
	struct arena arena;
	const char *target;
	struct s3 *s3;
};

static struct backup_grants grants;
static _Atomic uint64_t deadline_ms = UINT64_MAX;
static pthread_mutex_t idle_lock = PTHREAD_MUTEX_INITIALIZER;
static struct client *idle[IDLE_MAX];
static size_t idle_count;

static void free_client(struct client *c)
{
	if (c == NULL)
		return;
	s3_free(c->s3);
	arena_deinit(&c->arena);
	free(c);
}

static struct client *take_idle_client(void)
{
	struct client *c;

	pthread_mutex_lock(&idle_lock);
	c = idle_count > 0 ? idle[--idle_count] : NULL;
	pthread_mutex_unlock(&idle_lock);
	return c;
}

/* The caller gives *ret back, also after an error. */
static struct err *take_client(const char *target, struct client **ret)
{
	Tripod__Backup__Bucket *bucket;
	struct client *c;

	while ((c = take_idle_client()) != NULL && strcmp(c->target, target) != 0)
		free_client(c);
	*ret = c ?: NEW(struct client);
	if (c != NULL)
		return NULL;
	c = *ret;
	c->target = arena_strdup(&c->arena, target);
	TRY(s3_bucket_decode(&c->arena, BYTES_STR(target), &bucket));
	return s3_new(bucket, &deadline_ms, &c->s3);
}

static void give_back_client(struct client *c)
{
	pthread_mutex_lock(&idle_lock);
	if (c->s3 != NULL && idle_count < IDLE_MAX) {
		idle[idle_count++] = c;
		c = NULL;
	}
	pthread_mutex_unlock(&idle_lock);
	free_client(c);
}

/* ---- folders ---- */

struct folder_walk {
	struct s3 *s3;
	size_t count;
	struct buf listing;
};

static struct err *list_object(void *data, const char *name, int64_t bytes)
{
	const char *own = strrchr(name, '/') + 1;
	struct folder_walk *w = data;

	if (!backup_repository_name_is_valid(own))
		return NULL; /* Such as the object that some tools create for a folder. */
	if (w->count++ == LIMIT_BACKUP_FOLDER_FILES)
		return err_new(ERR_TOO_LARGE, "the repository has too many files");
	rest_listing_add(&w->listing, own, bytes);
	return NULL;
}

static struct err *erase_object(void *data, const char *name, int64_t bytes)
{
	struct folder_walk *w = data;

	if (w->count++ == ERASE_OBJECTS)
		return err_new(ERR_TOO_MANY_REQUESTS, "further objects remain");
	return s3_delete(w->s3, name);
}

static struct err *walk_folder(struct transfer *t, struct s3 *s3)
{
	const bool lists = t->request.verb == REST_LIST;
	struct folder_walk w = { s3 };
	struct err *e = s3_walk(s3, arena_printf(&t->arena, "%s/", t->request.name),
				lists ? list_object : erase_object, &w);

	if (e == NULL && lists)
		e = transfer_answer_text(t, rest_listing_end(&w.listing));
	buf_deinit(&w.listing);
	return e;
}

/* ---- files ---- */

static struct err *send_piece(void *t, struct bytes piece)
{
	return transfer_send(t, piece);
}

static struct err *send_object(struct transfer *t, struct s3 *s3)
{
	int64_t file_bytes, offset, bytes;

	TRY(s3_measure(s3, t->request.name, &file_bytes));
	TRY(transfer_answer_file(t, file_bytes, &offset, &bytes));
	return bytes > 0 ? s3_get_range(s3, t->request.name, offset, bytes,
					(struct byte_sink){ send_piece, t })
			 : NULL;
}

struct upload {
	struct transfer *transfer;
	struct digest claimed;
	EVP_MD_CTX *hash;
	int64_t left;
};

static struct err *check_hash(struct upload *u)
{
	uint8_t sha256[sizeof(u->claimed.sha256)];

	ASSERT(EVP_DigestFinal_ex(u->hash, sha256, NULL) == 1);
	return memcmp(sha256, u->claimed.sha256, sizeof(sha256)) == 0
		       ? NULL
		       : err_new(ERR_BAD_REQUEST, "the content does not have the hash of its name");
}

/* Not all servers check the signed hash, so they get the last piece only if it is right. */
static struct err *read_piece(void *data, void *to, size_t len)
{
	struct upload *u = data;

	TRY(transfer_receive(u->transfer, to, len));
	ASSERT(EVP_DigestUpdate(u->hash, to, len) == 1);
	u->left -= (int64_t)len;
	return u->left == 0 ? check_hash(u) : NULL;
}

static struct err *find_digest(struct transfer *t, struct digest *ret)
{
	const char *hex = t->request.sha256;
	uint8_t config[CONFIG_BYTES_MAX];

	if (t->body_bytes == 0 || (hex == NULL && t->body_bytes > CONFIG_BYTES_MAX))
		return err_new(ERR_BAD_REQUEST, "no file of restic has this size");
	if (hex == NULL) {
		TRY(transfer_peek(t, config, (size_t)t->body_bytes));
		*ret = digest_of_bytes(BYTES(config, (size_t)t->body_bytes));
		return NULL;
	}
	ret->bytes = t->body_bytes;
	for (size_t i = 0; i < sizeof(ret->sha256); i++)
		ret->sha256[i] =
			(uint8_t)strtoul((char[]){ hex[2 * i], hex[2 * i + 1], '\0' }, NULL, 16);
	return NULL;
}

static struct err *check_absence(struct s3 *s3, const char *name, enum err_code refusal)
{
	int64_t bytes;
	struct err *e = s3_measure(s3, name, &bytes);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e ?: err_new(refusal, "the repository is initialized");
	err_free(e);
	return NULL;
}

static struct err *receive_object(struct transfer *t, struct s3 *s3)
{
	const struct rest_request *r = &t->request;
	struct upload u = { t, .left = t->body_bytes };
	struct err *e;

	TRY(find_digest(t, &u.claimed));
	if (r->sha256 == NULL)
		TRY(check_absence(s3, r->name, ERR_ALREADY_EXISTS));
	if (r->unless != NULL)
		TRY(check_absence(s3, r->unless, ERR_FORBIDDEN));
	u.hash = EVP_MD_CTX_new();
	ASSERT(u.hash != NULL && EVP_DigestInit_ex(u.hash, EVP_sha256(), NULL) == 1);
	e = s3_put_stream(s3, r->name, u.claimed, (struct byte_source){ read_piece, &u });
	EVP_MD_CTX_free(u.hash);
	return e;
}

static struct err *serve_request(struct transfer *t, struct s3 *s3)
{
	switch (t->request.verb) {
	case REST_LIST:
	case REST_ERASE:
		return walk_folder(t, s3);
	case REST_STAT:
	case REST_GET:
		return send_object(t, s3);
	case REST_PUT:
		return receive_object(t, s3);
	case REST_DELETE:
		return s3_delete(s3, t->request.name);
	default:
		return NULL; /* S3 has no folders to create. */
	}
}

static struct err *serve_transfer(struct transfer *t)
{
	struct client *c;
	struct err *e = take_client(t->target, &c) ?: serve_request(t, c->s3);

	give_back_client(c);
	return e;
}

/* ---- on the loops ---- */

static struct transfer_lane lane = { serve_transfer };

struct bucket_relay {
	struct transfer_relay relay;
	void (*ended)(void *data);
	void *data;
};

static void on_relay_end(struct transfer_relay *relay)
{
	struct bucket_relay *r = container_of(relay, struct bucket_relay, relay);

	r->ended(r->data);
	free(r);
}

static bool serve_exchange(struct http_exchange *x, void (*ended)(void *data), void *data)
{
	struct bucket_relay *r = NEW(struct bucket_relay);
	struct transfer *t = transfer_new();
	struct err *e;

	*r = (struct bucket_relay){ { &grants, on_relay_end }, ended, data };
	e = transfer_admit(t, &grants, x) ?: transfer_start(&r->relay, t, &lane, x);
	if (e == NULL)
		return true;
	free(r);
	transfer_refuse(t, x, e);
	return false;
}

static void answer_grant(struct http_exchange *x, struct bytes body)
{
	transfer_answer_grant(&grants, x, body);
}

const struct api_backup_store bucket_store = { serve_exchange, answer_grant };

void bucket_store_end(void)
{
	deadline_ms = 0;
	transfer_lane_wait(&lane, EXIT_WAIT_MS);
	for (struct client *c; (c = take_idle_client()) != NULL;)
		free_client(c);
	backup_grants_deinit(&grants);
}
