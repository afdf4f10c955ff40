/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the format of peer connections, and the identity of the peer.
 *
 * Only the certificate establishes an identity; the Hello must repeat it. Both are needed because a
 * certificate can outlive a data directory. A member that lost its directory has a new Raft id and
 * therefore a new certificate. If its Hello still had the old id, the Raft layer would rely on
 * entries that are gone. A witness cannot issue certificates, so its Raft id is only in its Hello,
 * which it takes from its data directory.
 *
 * Failure modes: any deviation is an error that ends the connection.
 */
#include "store/raft/peer_wire.h"

#include <stdio.h>

#include "proto/out/tripod/peer.pb-c.h"
#include "base/versions.h"

#define MAGIC          "TRIPOD"
#define MAGIC_BYTES    6
#define FRAMING        1
#define HELLO_PROTOCOL 1
#define URI            "URI:tripod://"

void peer_wire_preamble(enum peer_kind kind, uint8_t ret[PEER_PREAMBLE_BYTES])
{
	memcpy(ret, MAGIC, MAGIC_BYTES);
	ret[MAGIC_BYTES] = (uint8_t)kind;
	ret[MAGIC_BYTES + 1] = FRAMING;
}

struct err *peer_wire_preamble_check(const uint8_t bytes[PEER_PREAMBLE_BYTES],
				     enum peer_kind *ret_kind)
{
	uint8_t kind = bytes[MAGIC_BYTES];

	if (memcmp(bytes, MAGIC, MAGIC_BYTES) != 0 || (kind != PEER_MESSAGES && kind != PEER_BULK))
		return err_new(ERR_PROTOCOL, "not a peer connection");
	if (bytes[MAGIC_BYTES + 1] != FRAMING)
		return err_new(ERR_PROTOCOL, "framing version %u, expected %u",
			       bytes[MAGIC_BYTES + 1], FRAMING);
	*ret_kind = kind;
	return NULL;
}

void peer_wire_u32(uint8_t ret[4], uint32_t n)
{
	for (int i = 0; i < 4; i++)
		ret[i] = (uint8_t)(n >> (24 - 8 * i));
}

void peer_wire_u64(uint8_t ret[8], uint64_t n)
{
	for (int i = 0; i < 8; i++)
		ret[i] = (uint8_t)(n >> (56 - 8 * i));
}

uint64_t peer_wire_get_u64(const uint8_t bytes[8])
{
	uint64_t n = 0;

	for (int i = 0; i < 8; i++)
		n = n << 8 | bytes[i];
	return n;
}

struct err *peer_wire_frame(struct bytes *data, uint32_t bytes_max, bool *ret_whole,
			    struct bytes *ret_frame, size_t *ret_need)
{
	uint32_t len = 0;

	*ret_whole = false;
	*ret_need = 4;
	if (data->len < 4)
		return NULL;
	for (int i = 0; i < 4; i++)
		len = len << 8 | data->data[i];
	if (len > bytes_max)
		return err_new(ERR_TOO_LARGE, "frame of %u bytes, at most %u", len, bytes_max);
	*ret_need = 4 + (size_t)len;
	if (data->len < *ret_need)
		return NULL;
	*ret_whole = true;
	*ret_frame = BYTES(data->data + 4, len);
	*data = BYTES(data->data + *ret_need, data->len - *ret_need);
	return NULL;
}

/* "name/hex" or "name/witness" up to the end of the text. */
static bool parse_member(const char *text, struct peer_identity *ret)
{
	const char *slash = strchr(text, '/');
	struct peer_identity identity = { 0 };
	char *end;

	if (slash == NULL || slash == text || (size_t)(slash - text) >= sizeof(identity.name))
		return false;
	memcpy(identity.name, text, (size_t)(slash - text));
	slash++;
	identity.witness = strcmp(slash, "witness") == 0;
	if (identity.witness) {
		*ret = identity;
		return true;
	}
	if (strlen(slash) == 0 || strlen(slash) > 16 ||
	    strspn(slash, "0123456789abcdef") != strlen(slash))
		return false;
	identity.raft_id = strtoull(slash, &end, 16);
	*ret = identity;
	return identity.raft_id != 0;
}

struct err *peer_wire_identity(const struct tls_peer *peer, const char *cluster,
			       struct peer_identity *ret)
{
	struct peer_identity found;
	size_t cluster_len = strlen(cluster);
	int count = 0;

	if (!peer->verified)
		return err_new(ERR_FORBIDDEN, "no verified certificate");
	for (size_t i = 0; i < peer->san_count; i++) {
		const char *san = peer->sans[i];

		if (strncmp(san, URI, strlen(URI)) != 0)
			continue;
		san += strlen(URI);
		if (strncmp(san, cluster, cluster_len) != 0 || san[cluster_len] != '/')
			return err_new(ERR_FORBIDDEN,
				       "certificate of another cluster: tripod://%.128s", san);
		if (!parse_member(san + cluster_len + 1, &found))
			return err_new(ERR_FORBIDDEN,
				       "certificate names no member: tripod://%.128s", san);
		count++;
	}
	if (count != 1)
		return err_new(ERR_FORBIDDEN, "certificate names %d members of '%s', expected 1",
			       count, cluster);
	*ret = found;
	return NULL;
}

struct err *peer_wire_hello_check(struct bytes bytes, const char *cluster,
				  struct peer_identity *identity, uint64_t *ret_session)
{
	scoped_arena arena = { 0 };
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, &arena };
	const Tripod__Peer__Hello *hello;

	arena_init(&arena, 0);
	hello = tripod__peer__hello__unpack(&allocator, bytes.len, bytes.data);
	if (hello == NULL)
		return err_new(ERR_PROTOCOL, "malformed Hello");
	if (hello->protocol != HELLO_PROTOCOL)
		return err_new(ERR_PROTOCOL, "protocol %u, expected %u", hello->protocol,
			       HELLO_PROTOCOL);
	if (strcmp(hello->cluster, cluster) != 0)
		return err_new(ERR_FORBIDDEN, "Hello of another cluster: '%.64s'", hello->cluster);
	if (strcmp(hello->name, identity->name) != 0)
		return err_new(ERR_FORBIDDEN, "Hello of '%.64s' with the certificate of '%s'",
			       hello->name, identity->name);
	TRY(version_check_peer(identity->name, hello->version));
	if (hello->witness != identity->witness)
		return err_new(ERR_FORBIDDEN, "Hello of a %s with the certificate of a %s",
			       hello->witness ? "witness" : "master",
			       identity->witness ? "witness" : "master");
	if (hello->raft_id == 0)
		return err_new(ERR_PROTOCOL, "Hello without a raft id");
	if (identity->witness)
		identity->raft_id = hello->raft_id;
	if (hello->raft_id != identity->raft_id)
		return err_new(ERR_FORBIDDEN, "Hello with raft id %llx, certificate with %llx",
			       (unsigned long long)hello->raft_id,
			       (unsigned long long)identity->raft_id);
	*ret_session = hello->session;
	return NULL;
}
