/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: splits a handshake into its messages, and compares their types with the three sequences in which
 * a client proves a key. Of the bodies it reads only lists of certificates and the last signature.
 */
#include "net/tls/tls_transcript.h"

#define MESSAGES_MAX    11
#define RANDOMS_BYTES   64
#define NAMED_CURVE     3
#define POINT_BYTES_MAX 133 /* P-521 */

enum type {
	CLIENT_HELLO = 1,
	SERVER_HELLO = 2,
	EXTENSIONS = 8,
	CERTIFICATE = 11,
	SERVER_KEY = 12,
	REQUEST = 13,
	HELLO_DONE = 14,
	VERIFY = 15,
	CLIENT_KEY = 16,
	FINISHED = 20,
};

/* Positions count from 0. */
static const struct sequence {
	size_t count;
	uint8_t types[MESSAGES_MAX];
	size_t request, server_chain, client_chain;
	size_t finished; /* The server's; 0: TLS 1.2, where it comes later. */
	bool is_retried;
} sequences[] = {
	{ 9,
	  { CLIENT_HELLO, SERVER_HELLO, EXTENSIONS, REQUEST, CERTIFICATE, VERIFY, FINISHED,
	    CERTIFICATE, VERIFY },
	  .request = 3,
	  .server_chain = 4,
	  .finished = 6,
	  .client_chain = 7 },
	{ 11,
	  { CLIENT_HELLO, SERVER_HELLO, CLIENT_HELLO, SERVER_HELLO, EXTENSIONS, REQUEST,
	    CERTIFICATE, VERIFY, FINISHED, CERTIFICATE, VERIFY },
	  .request = 5,
	  .server_chain = 6,
	  .finished = 8,
	  .client_chain = 9,
	  .is_retried = true },
	{ 9,
	  { CLIENT_HELLO, SERVER_HELLO, CERTIFICATE, SERVER_KEY, REQUEST, HELLO_DONE, CERTIFICATE,
	    CLIENT_KEY, VERIFY },
	  .server_chain = 2,
	  .request = 4,
	  .client_chain = 6 },
};

struct messages {
	size_t count;
	uint8_t types[MESSAGES_MAX];
	size_t offsets[MESSAGES_MAX];
	struct bytes bodies[MESSAGES_MAX];
};

static bool take_number(struct bytes *in, size_t size, size_t *ret)
{
	if (in->len < size)
		return false;
	*ret = 0;
	for (size_t i = 0; i < size; i++)
		*ret = *ret << 8 | in->data[i];
	*in = BYTES(in->data + size, in->len - size);
	return true;
}

/* Bytes behind their length, which has `size` bytes. */
static bool take_vector(struct bytes *in, size_t size, struct bytes *ret)
{
	size_t len;

	if (!take_number(in, size, &len) || in->len < len)
		return false;
	*ret = BYTES(in->data, len);
	*in = BYTES(in->data + len, in->len - len);
	return true;
}

static bool is_hash_size(size_t bytes)
{
	return bytes == 32 || bytes == 48;
}

bool tls_is_server_statement(struct bytes text)
{
	static const char context[] = "TLS 1.3, server CertificateVerify";
	struct bytes rest, point;
	size_t blanks = 0, kind, curve;

	if (text.len < RANDOMS_BYTES)
		return false;
	rest = BYTES(text.data + RANDOMS_BYTES, text.len - RANDOMS_BYTES);
	while (blanks < RANDOMS_BYTES && text.data[blanks] == ' ')
		blanks++;
	if (blanks == RANDOMS_BYTES && bytes_has_prefix(rest, BYTES(context, sizeof(context))))
		return is_hash_size(rest.len - sizeof(context));
	/* A client of TLS 1.2 signs its whole handshake, with two certificates, which is longer. */
	return take_number(&rest, 1, &kind) && kind == NAMED_CURVE &&
	       take_number(&rest, 2, &curve) && take_vector(&rest, 1, &point) &&
	       point.len <= POINT_BYTES_MAX && rest.len == 0;
}

static bool split_messages(struct bytes whole, struct messages *ret)
{
	struct bytes in = whole;
	size_t type;

	for (ret->count = 0; in.len > 0; ret->count++) {
		if (ret->count == MESSAGES_MAX)
			return false;
		ret->offsets[ret->count] = whole.len - in.len;
		if (!take_number(&in, 1, &type) || !take_vector(&in, 3, &ret->bodies[ret->count]))
			return false;
		ret->types[ret->count] = (uint8_t)type;
	}
	return true;
}

static const struct sequence *find_sequence(const struct messages *m)
{
	for (size_t i = 0; i < ARRAY_SIZE(sequences); i++) {
		if (sequences[i].count == m->count &&
		    memcmp(sequences[i].types, m->types, m->count) == 0)
			return &sequences[i];
	}
	return NULL;
}

/* TLS 1.3 adds a context to the list, and extensions to each certificate. */
static bool read_chain(struct bytes body, bool is_13, struct tls_chain *ret)
{
	struct bytes list, ignored;

	if (is_13 && !take_vector(&body, 1, &ignored))
		return false;
	if (!take_vector(&body, 3, &list) || body.len > 0)
		return false;
	for (ret->count = 0; list.len > 0; ret->count++) {
		if (ret->count == TLS_CHAIN_MAX ||
		    !take_vector(&list, 3, &ret->certificates[ret->count]))
			return false;
		if (is_13 && !take_vector(&list, 2, &ignored))
			return false;
	}
	return ret->count > 0;
}

bool tls_transcript_read(struct bytes in, struct tls_transcript *ret)
{
	struct messages m = { 0 };
	const struct sequence *s = split_messages(in, &m) ? find_sequence(&m) : NULL;
	struct bytes verify;
	size_t start, scheme;
	bool is_13;

	if (s == NULL)
		return false;
	is_13 = s->finished != 0;
	start = s->is_retried ? m.offsets[1] : 0;
	verify = m.bodies[m.count - 1];
	*ret = (struct tls_transcript){
		.hash_bytes = is_13 ? m.bodies[s->finished].len : 0,
		.retried_hello = BYTES(in.data, start),
		.signed_part = BYTES(in.data + start, m.offsets[m.count - 1] - start),
		.request = m.bodies[s->request],
	};
	if (is_13 && !is_hash_size(ret->hash_bytes))
		return false;
	if (!take_number(&verify, 2, &scheme) || !take_vector(&verify, 2, &ret->signature) ||
	    verify.len > 0)
		return false;
	ret->scheme = (uint16_t)scheme;
	return read_chain(m.bodies[s->server_chain], is_13, &ret->server) &&
	       read_chain(m.bodies[s->client_chain], is_13, &ret->client);
}
