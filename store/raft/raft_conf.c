/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: encoding and decoding of configurations.
 *
 *   u8 format (1), u64 count, then for each member: u64 id, address with a NUL, u8 role;
 *   zeros up to a multiple of 8. Little endian.
 *
 * Decoding rejects everything that libraft would reject (duplicate ids or addresses, unknown
 * roles), because libraft treats that as a fatal error.
 */
#include "store/raft/raft_conf.h"

#include <endian.h>
#include <stdio.h>

#define FORMAT      1
#define ADDRESS_MAX (CONF_NAME_MAX + 17)

bool conf_name_valid(const char *name)
{
	size_t len = strlen(name);

	if (len == 0 || len >= CONF_NAME_MAX)
		return false;
	for (const char *c = name; *c != '\0'; c++) {
		if (*c <= ' ' || *c == '#' || *c == '/' || *c == 0x7f)
			return false;
	}
	return true;
}

static void address_of(const struct conf_member *m, char out[ADDRESS_MAX])
{
	if (m->renamed)
		snprintf(out, ADDRESS_MAX, "%s#%016llx", m->name, (unsigned long long)m->id);
	else
		snprintf(out, ADDRESS_MAX, "%s", m->name);
}

struct blob *conf_encode(const struct conf *c)
{
	scoped_buf out = { 0 };
	uint64_t n = htole64(c->count);

	buf_add_byte(&out, FORMAT);
	buf_add(&out, &n, sizeof(n));
	for (size_t i = 0; i < c->count; i++) {
		uint64_t id = htole64(c->members[i].id);
		char address[ADDRESS_MAX];

		address_of(&c->members[i], address);
		buf_add(&out, &id, sizeof(id));
		buf_add(&out, address, strlen(address) + 1);
		buf_add_byte(&out, (uint8_t)c->members[i].role);
	}
	while (out.len % 8 != 0)
		buf_add_byte(&out, 0);
	return blob_new(out.data, out.len);
}

/* "name" or "name#id": the id must be the member's own. */
static bool parse_address(const char *address, struct conf_member *m)
{
	const char *hash = strchr(address, '#');
	char expected[ADDRESS_MAX];
	size_t len = hash != NULL ? (size_t)(hash - address) : strlen(address);

	if (len == 0 || len >= CONF_NAME_MAX)
		return false;
	memcpy(m->name, address, len);
	m->name[len] = '\0';
	m->renamed = hash != NULL;
	address_of(m, expected);
	return strcmp(address, expected) == 0;
}

static struct err *add_decoded(struct conf *c, const struct conf_member *m)
{
	for (size_t i = 0; i < c->count; i++) {
		const struct conf_member *o = &c->members[i];

		if (o->id == m->id)
			return err_new(ERR_CORRUPT, "configuration: duplicate id");
		if (strcmp(o->name, m->name) == 0 && o->renamed == m->renamed && !m->renamed)
			return err_new(ERR_CORRUPT, "configuration: duplicate member '%s'",
				       m->name);
	}
	c->members[c->count++] = *m;
	return NULL;
}

struct err *conf_decode(struct bytes encoded, struct conf *ret)
{
	const uint8_t *p = encoded.data, *end;
	struct conf c = { 0 };
	uint64_t n;

	if (encoded.len < 9 || *p != FORMAT)
		return err_new(ERR_CORRUPT, "configuration: unknown format");
	end = p + encoded.len;
	memcpy(&n, p + 1, sizeof(n));
	n = le64toh(n);
	p += 9;
	if (n == 0 || n > CONF_MEMBERS_MAX)
		return err_new(ERR_CORRUPT, "configuration: %llu members", (unsigned long long)n);
	for (uint64_t i = 0; i < n; i++) {
		struct conf_member m = { 0 };
		const uint8_t *nul;

		if ((size_t)(end - p) < 8 + 2)
			return err_new(ERR_CORRUPT, "configuration: truncated");
		memcpy(&m.id, p, sizeof(m.id));
		m.id = le64toh(m.id);
		p += 8;
		nul = memchr(p, '\0', (size_t)(end - p));
		if (nul == NULL || nul + 1 >= end)
			return err_new(ERR_CORRUPT, "configuration: truncated");
		if (m.id == 0 || !parse_address((const char *)p, &m) || nul[1] > CONF_SPARE)
			return err_new(ERR_CORRUPT, "configuration: a member is malformed");
		m.role = (enum conf_role)nul[1];
		p = nul + 2;
		TRY(add_decoded(&c, &m));
	}
	*ret = c;
	return NULL;
}

const struct conf_member *conf_find(const struct conf *c, uint64_t id)
{
	for (size_t i = 0; i < c->count; i++) {
		if (c->members[i].id == id)
			return &c->members[i];
	}
	return NULL;
}

const struct conf_member *conf_voter_named(const struct conf *c, const char *name)
{
	for (size_t i = 0; i < c->count; i++) {
		if (c->members[i].role == CONF_VOTER && strcmp(c->members[i].name, name) == 0)
			return &c->members[i];
	}
	return NULL;
}

size_t conf_voters(const struct conf *c)
{
	size_t n = 0;

	for (size_t i = 0; i < c->count; i++)
		n += c->members[i].role == CONF_VOTER;
	return n;
}

bool conf_equal(const struct conf *a, const struct conf *b)
{
	if (a->count != b->count)
		return false;
	for (size_t i = 0; i < a->count; i++) {
		const struct conf_member *m = &a->members[i];
		const struct conf_member *o = &b->members[i];

		if (m->id != o->id || m->role != o->role || m->renamed != o->renamed ||
		    strcmp(m->name, o->name) != 0)
			return false;
	}
	return true;
}
