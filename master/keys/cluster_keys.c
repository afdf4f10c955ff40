/* SPDX-License-Identifier: Apache-2.0 */
/* step: how the keys that all masters share are replaced. See cluster_keys.h. */
#include "master/keys/cluster_keys.h"

#include <openssl/evp.h>
#include <stdlib.h>

#include "api/machinery/metadata.h"
#include "daemon/identity.h"

const struct keys_ca_name keys_ca_names[KEYS_CAS] = {
	[KEYS_API_CA] = { "ca", "kubernetes" },
	[KEYS_ETCD_CA] = { "etcd-ca", "etcd" },
	[KEYS_PEER_CA] = { "peer-ca", "peer" },
	[KEYS_FRONT_PROXY_CA] = { "front-proxy-ca", "front-proxy" },
};

/* ---- PEM blocks ---- */

struct bytes pem_next(struct bytes *text)
{
	static const char begin[] = "-----BEGIN ", end[] = "-----END ", dashes[] = "-----";
	const uint8_t *limit = text->data + text->len;
	const uint8_t *from =
		text->len == 0 ? NULL : memmem(text->data, text->len, begin, sizeof(begin) - 1);
	const uint8_t *to =
		from == NULL ? NULL : memmem(from, (size_t)(limit - from), end, sizeof(end) - 1);

	if (to != NULL) {
		to += sizeof(end) - 1;
		to = memmem(to, (size_t)(limit - to), dashes, sizeof(dashes) - 1);
	}
	if (to == NULL) {
		*text = BYTES(NULL, 0);
		return *text;
	}
	to += sizeof(dashes) - 1;
	*text = BYTES(to, (size_t)(limit - to));
	return BYTES(from, (size_t)(to - from));
}

/* The same block, whatever its line ends and lengths? */
static bool is_same_block(struct bytes a, struct bytes b)
{
	size_t i = 0, j = 0;

	for (;; i++, j++) {
		while (i < a.len && a.data[i] <= ' ')
			i++;
		while (j < b.len && b.data[j] <= ' ')
			j++;
		if (i == a.len || j == b.len)
			return i == a.len && j == b.len;
		if (a.data[i] != b.data[j])
			return false;
	}
}

static bool has_block(struct bytes text, struct bytes block)
{
	struct bytes b;

	while ((b = pem_next(&text)).len > 0) {
		if (is_same_block(b, block))
			return true;
	}
	return false;
}

size_t pem_count(const char *text)
{
	struct bytes rest = BYTES_STR(text);
	size_t n = 0;

	while (pem_next(&rest).len > 0)
		n++;
	return n;
}

static const char *join_blocks(struct arena *a, const char *first, const char *second)
{
	size_t len = strlen(first);

	return arena_printf(a, "%s%s%s", first, len > 0 && first[len - 1] != '\n' ? "\n" : "",
			    second);
}

static const char *first_block(struct arena *a, const char *text)
{
	struct bytes rest = BYTES_STR(text), block = pem_next(&rest);

	return arena_printf(a, "%.*s\n", BYTES_ARGS(block));
}

/* Moves the last block to the front. */
static const char *rotate_blocks(struct arena *a, const char *text)
{
	struct bytes rest = BYTES_STR(text), block, last = BYTES(NULL, 0);
	const char *others = "";

	while ((block = pem_next(&rest)).len > 0) {
		if (last.len > 0)
			others = arena_printf(a, "%s%.*s\n", others, BYTES_ARGS(last));
		last = block;
	}
	return arena_printf(a, "%.*s\n%s", BYTES_ARGS(last), others);
}

/* ---- steps ---- */

int64_t cluster_keys_generation_of(const struct value *secret)
{
	struct bytes text = value_bytes(metadata_annotation(secret, CLUSTER_KEYS_ANNOTATION));
	char digits[24] = { 0 };

	memcpy(digits, text.data, min(text.len, sizeof(digits) - 1));
	return strtoll(digits, NULL, 10);
}

static enum keys_phase find_phase(const char *next_key, const char *trusted)
{
	return next_key[0] != '\0'      ? KEYS_ADDED
	       : pem_count(trusted) > 1 ? KEYS_SWITCHED
					: KEYS_SETTLED;
}

enum keys_phase cluster_keys_ca_phase(const struct cluster_keys *k, enum keys_ca ca)
{
	return find_phase(k->ca[ca].next_key, k->ca[ca].certs);
}

enum keys_phase cluster_keys_sa_phase(const struct cluster_keys *k)
{
	return find_phase(k->sa_next_key, k->sa_public);
}

void cluster_keys_add_ca(struct arena *a, struct cluster_keys *k, enum keys_ca ca, const char *cert,
			 const char *key, const char *cross)
{
	k->generation++;
	k->ca[ca].certs = join_blocks(a, k->ca[ca].certs, cert);
	k->ca[ca].next_key = key;
	k->ca[ca].cross = cross;
}

void cluster_keys_switch_ca(struct arena *a, struct cluster_keys *k, enum keys_ca ca)
{
	k->generation++;
	if (ca == KEYS_PEER_CA)
		k->peer_old_key = k->ca[ca].key;
	k->ca[ca].certs = rotate_blocks(a, k->ca[ca].certs);
	k->ca[ca].key = k->ca[ca].next_key;
	k->ca[ca].next_key = "";
}

void cluster_keys_drop_ca(struct arena *a, struct cluster_keys *k, enum keys_ca ca)
{
	k->generation++;
	if (ca == KEYS_PEER_CA)
		k->peer_old_key = "";
	k->ca[ca].certs = first_block(a, k->ca[ca].certs);
}

void cluster_keys_add_sa(struct arena *a, struct cluster_keys *k, const char *public,
			 const char *key)
{
	k->generation++;
	k->sa_public = join_blocks(a, k->sa_public, public);
	k->sa_next_key = key;
}

void cluster_keys_switch_sa(struct arena *a, struct cluster_keys *k, int64_t now_s)
{
	k->generation++;
	k->sa_public = rotate_blocks(a, k->sa_public);
	k->sa_key = k->sa_next_key;
	k->sa_next_key = "";
	k->sa_switched_s = now_s;
}

void cluster_keys_drop_sa(struct arena *a, struct cluster_keys *k)
{
	k->generation++;
	k->sa_public = first_block(a, k->sa_public);
}

uint64_t cluster_keys_cas_id(const struct cluster_keys *k)
{
	scoped_buf all = { 0 };

	for (size_t i = 0; i < KEYS_CAS; i++)
		buf_add(&all, k->ca[i].certs, strlen(k->ca[i].certs) + 1);
	return ca_file_id(buf_bytes(&all));
}

/* ---- bundles of others ---- */

const char *ca_bundle_extend(struct arena *a, struct bytes bundle, const char *ca_certs)
{
	struct bytes rest = BYTES_STR(ca_certs), block;
	const char *missing = "";
	bool known = false;

	while ((block = pem_next(&rest)).len > 0) {
		if (has_block(bundle, block))
			known = true;
		else
			missing = arena_printf(a, "%s%.*s\n", missing, BYTES_ARGS(block));
	}
	return known && missing[0] != '\0' ? join_blocks(a, arena_text(a, bundle), missing) : NULL;
}
