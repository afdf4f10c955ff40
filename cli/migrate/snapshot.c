/* SPDX-License-Identifier: Apache-2.0 */
/* io: etcd's schema on top of bbolt (etcd: server/storage/schema and mvcc, etcdutl/snapshot). */
#include "cli/migrate/snapshot.h"

#include <endian.h>
#include <errno.h>
#include <sys/stat.h>

#include <openssl/evp.h>

#include "api/machinery/codec/wire.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "proto/out/etcd_numbers.h"

#define HASH_BYTES     32
#define SECTOR_BYTES   512 /* Databases are multiples of it, so a remainder is the hash. */
#define PIECE_BYTES    65536
#define REVISION_BYTES 17 /* Revision, '_', position in its transaction; then 't' for a deletion. */
#define LEASE_ID       1
#define LEASE_TTL_S    3600 /* kube-apiserver's default for Events. */

/* Of leasepb.Lease. It is no part of etcd's API, so proto/etcd has no names for these. */
enum { LEASE_FIELD_ID = 1, LEASE_FIELD_TTL };

static struct err *hash_file(int fd, uint64_t size, uint8_t ret[HASH_BYTES])
{
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	scoped_buf piece = { 0 };
	struct err *e = NULL;

	ASSERT(md != NULL && EVP_DigestInit_ex(md, EVP_sha256(), NULL) == 1);
	for (uint64_t at = 0; e == NULL && at < size; at += piece.len) {
		e = buf_read_at(&piece, fd, at, min(size - at, (uint64_t)PIECE_BYTES));
		EVP_DigestUpdate(md, piece.data, piece.len);
	}
	EVP_DigestFinal_ex(md, ret, NULL);
	EVP_MD_CTX_free(md);
	return e;
}

/* ---- reading ---- */

static struct err *check_format(int fd, uint64_t size)
{
	static const struct {
		const char *magic, *what;
	} others[] = {
		{ "PK\3\4", "a zip archive, as of k3s' --etcd-snapshot-compress: unzip it first" },
		{ "\x1f\x8b", "compressed with gzip: unpack it first" },
		{ "\x28\xb5\x2f\xfd", "compressed with zstd: unpack it first" },
	};
	struct bolt_meta head = { 0 };

	TRY(fd_read_at(fd, 0, &head, min(size, sizeof(head))));
	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		if (bytes_has_prefix(BYTES(&head, sizeof(head)), BYTES_STR(others[i].magic)))
			return err_new(ERR_BAD_REQUEST, "the file is %s", others[i].what);
	}
	if (head.magic != BOLT_MAGIC)
		return err_new(ERR_BAD_REQUEST, "the file is not a snapshot of etcd");
	return NULL;
}

static struct err *check_hash(int fd, uint64_t size, enum snapshot_hash hash)
{
	uint8_t found[HASH_BYTES], stated[HASH_BYTES];

	if (size % SECTOR_BYTES == 0 && hash == SNAPSHOT_HASH_OPTIONAL)
		return NULL;
	if (size % SECTOR_BYTES == 0)
		return err_new(ERR_CORRUPT, "the file has no checksum: it is truncated, or a copy "
					    "of etcd's member/snap/db, which needs --no-checksum");
	if (size % SECTOR_BYTES != HASH_BYTES)
		return err_new(ERR_CORRUPT, "the file is truncated");
	TRY(hash_file(fd, size - HASH_BYTES, found));
	TRY(fd_read_at(fd, size - HASH_BYTES, stated, HASH_BYTES));
	if (memcmp(found, stated, HASH_BYTES) != 0)
		return err_new(ERR_CORRUPT, "the file is damaged: its checksum is wrong");
	return NULL;
}

static struct err *read_revision(void *data, const struct bolt_item *item)
{
	bool deleted = item->key.len == REVISION_BYTES + 1 && item->key.data[REVISION_BYTES] == 't';
	struct bytes key = { 0 }, value;
	scoped_buf message = { 0 };
	struct spool *s = data;
	struct wire_field f;
	struct wire w;

	if (!deleted && item->key.len != REVISION_BYTES)
		return err_new(ERR_CORRUPT, "the file is damaged: a revision is invalid");
	if (item->value_len == 0) /* Left by etcdutl's --bump-revision. */
		return NULL;
	if (item->value_len > LIMIT_IMPORT_OBJECT_BYTES)
		return err_new(ERR_TOO_LARGE, "a value has more than %lld bytes",
			       (long long)LIMIT_IMPORT_OBJECT_BYTES);
	TRY(buf_read_at(&message, s->fd, item->value_at, item->value_len));
	value = BYTES(message.data, 0);
	for (w = wire_open(buf_bytes(&message)); wire_next(&w, &f);) {
		if (f.type == WIRE_BYTES && f.number == NUMBER_OF(KeyValue, key))
			key = f.payload;
		else if (f.type == WIRE_BYTES && f.number == NUMBER_OF(KeyValue, value))
			value = f.payload;
	}
	if (wire_bad(&w) || key.len == 0)
		return err_new(ERR_CORRUPT, "the file is damaged: a key-value is invalid");
	if (deleted) {
		spool_remove(s, key);
		return NULL;
	}
	return spool_note(s, key, item->value_at + (uint64_t)(value.data - message.data),
			  value.len);
}

struct err *snapshot_read(struct spool *s, enum snapshot_hash hash)
{
	struct stat st;

	if (fstat(s->fd, &st) != 0)
		return err_errno(errno, "cannot read");
	if (!S_ISREG(st.st_mode))
		return err_new(ERR_BAD_REQUEST, "it is not a regular file");
	TRY(check_format(s->fd, (uint64_t)st.st_size));
	TRY(check_hash(s->fd, (uint64_t)st.st_size, hash));
	return bolt_read_bucket(s->fd, (uint64_t)st.st_size, "key", read_revision, s);
}

/* ---- writing ---- */

static void add_number(struct buf *out, unsigned field, int64_t number)
{
	buf_add_varint(out, field << 3 | WIRE_VARINT);
	buf_add_varint(out, (uint64_t)number);
}

static void add_payload(struct buf *out, unsigned field, struct bytes payload)
{
	buf_add_varint(out, field << 3 | WIRE_BYTES);
	buf_add_varint(out, payload.len);
	buf_add(out, payload.data, payload.len);
}

static struct bytes encode_revision(int64_t revision, int64_t sub, uint8_t out[REVISION_BYTES])
{
	const uint64_t parts[] = { htobe64((uint64_t)revision), htobe64((uint64_t)sub) };

	memcpy(out, &parts[0], sizeof(parts[0]));
	out[sizeof(parts[0])] = '_';
	memcpy(out + sizeof(parts[0]) + 1, &parts[1], sizeof(parts[1]));
	return BYTES(out, REVISION_BYTES);
}

struct err *snapshot_put(struct snapshot_writer *w, const struct database_row *row)
{
	uint8_t key[REVISION_BYTES];
	scoped_buf message = { 0 };

	if (row->revision < w->revision)
		return err_new(ERR_CORRUPT, "the revisions of the store are out of order");
	w->sub_revision = row->revision == w->revision ? w->sub_revision + 1 : 0;
	w->revision = row->revision;
	add_payload(&message, NUMBER_OF(KeyValue, key), row->key);
	add_number(&message, NUMBER_OF(KeyValue, create_revision), row->create_revision);
	add_number(&message, NUMBER_OF(KeyValue, mod_revision), row->revision);
	add_number(&message, NUMBER_OF(KeyValue, version), row->version);
	add_payload(&message, NUMBER_OF(KeyValue, value), row->value);
	if (row->lease != 0)
		add_number(&message, NUMBER_OF(KeyValue, lease), LEASE_ID);
	return bolt_put(&w->bolt, encode_revision(w->revision, w->sub_revision, key),
			buf_bytes(&message));
}

/* etcdutl empties the buckets of members and adds its Raft index; etcd creates the other buckets. */
struct err *snapshot_finish(struct snapshot_writer *w, int64_t revision)
{
	uint8_t encoded[REVISION_BYTES], hash[HASH_BYTES];
	const struct bytes compacted = encode_revision(revision, 0, encoded);
	const uint64_t lease_key = htobe64(LEASE_ID);
	scoped_buf lease = { 0 };
	uint64_t size;

	add_number(&lease, LEASE_FIELD_ID, LEASE_ID);
	add_number(&lease, LEASE_FIELD_TTL, LEASE_TTL_S);
	TRY(bolt_end_bucket(&w->bolt, "key"));
	TRY(bolt_put(&w->bolt, BYTES(&lease_key, sizeof(lease_key)), buf_bytes(&lease)));
	TRY(bolt_end_bucket(&w->bolt, "lease"));
	TRY(bolt_end_bucket(&w->bolt, "members"));
	TRY(bolt_end_bucket(&w->bolt, "members_removed"));
	TRY(bolt_put(&w->bolt, BYTES_STR("finishedCompactRev"), compacted));
	TRY(bolt_put(&w->bolt, BYTES_STR("scheduledCompactRev"), compacted));
	TRY(bolt_end_bucket(&w->bolt, "meta"));
	TRY(bolt_finish(&w->bolt, &size));
	TRY(hash_file(w->bolt.fd, size, hash));
	return fd_write_at(w->bolt.fd, size, BYTES(hash, HASH_BYTES));
}
