/* SPDX-License-Identifier: Apache-2.0 */
/* io: see command.h. Every write passes command_classify, which therefore unpacks nothing. */
#include "store/encryption/command.h"

#include "base/encoding.h"
#include "proto/out/store_numbers.h"
#include "store/encryption/vault.h"

#define CONTEXT BYTES_STR("a command of the log")

static struct bytes find_field(struct bytes message, uint64_t wanted)
{
	struct bytes part;
	uint64_t number;

	while (machine_read_field(&message, &number, &part)) {
		if (number == wanted)
			return part;
	}
	return BYTES(NULL, 0);
}

/* Only etcd's clients compare values and nest transactions; those count as secret unseen. */
static bool txn_is_secret(const struct keyring *r, struct bytes txn)
{
	struct bytes part, op;
	uint64_t number;

	while (machine_read_field(&txn, &number, &part)) {
		if (number == NUMBER_OF(Txn, compare)) {
			if (find_field(part, NUMBER_OF(Compare, value)).len > 0)
				return true;
		} else if (machine_read_field(&part, &number, &op)) {
			if (number == NUMBER_OF(Op, txn) ||
			    (number == NUMBER_OF(Op, put) &&
			     keyring_covers(r, find_field(op, NUMBER_OF(Put, key)))))
				return true;
		}
	}
	return false;
}

static bool batch_is_secret(const struct keyring *r, struct bytes batch)
{
	struct bytes txn;
	uint64_t number;

	while (machine_read_field(&batch, &number, &txn)) {
		if (txn_is_secret(r, txn))
			return true;
	}
	return false;
}

enum command_secrecy command_classify(const struct keyring *r, struct bytes packed)
{
	struct bytes body;
	uint64_t number;

	while (machine_read_field(&packed, &number, &body)) {
		if (number == NUMBER_OF(Command, key_change))
			return COMMAND_KEY_CHANGE;
		if (keyring_is_on(r) &&
		    ((number == NUMBER_OF(Command, txn) && txn_is_secret(r, body)) ||
		     (number == NUMBER_OF(Command, batch) && batch_is_secret(r, body))))
			return COMMAND_SECRET;
	}
	return COMMAND_PLAIN;
}

struct bytes command_seal(const struct keyring *r, struct arena *a, struct bytes packed)
{
	scoped_buf out = { 0 }, room = { 0 };

	while (packed.len > 0) {
		struct bytes field = packed, body;
		uint64_t number;

		ASSERT(machine_read_field(&packed, &number, &body));
		field.len -= packed.len;
		if (number == NUMBER_OF(Command, txn) || number == NUMBER_OF(Command, batch)) {
			field = keyring_seal(r, CONTEXT, field, &room);
			buf_add_varint(&out, NUMBER_OF(Command, sealed) << 3 | 2);
			buf_add_varint(&out, field.len);
		}
		buf_add(&out, field.data, field.len);
	}
	return binary_bytes(binary_copy(a, buf_bytes(&out)));
}

static struct err *open_body(struct machine *m, Tripod__Log__Command *c)
{
	const Tripod__Log__Command *inner;
	scoped_buf room = { 0 };
	struct bytes plain;

	if (keyring_generation_of(m->keys.ring, binary_bytes(c->sealed)) == 0)
		return err_new(ERR_CORRUPT, "a command is encrypted with an unknown key");
	TRY(keyring_open(m->keys.ring, CONTEXT, binary_bytes(c->sealed), &room, &plain));
	inner = machine_command_unpack(&m->scratch, plain);
	if (inner != NULL && inner->body_case == TRIPOD__LOG__COMMAND__BODY_TXN)
		c->txn = inner->txn;
	else if (inner != NULL && inner->body_case == TRIPOD__LOG__COMMAND__BODY_BATCH)
		c->batch = inner->batch;
	else
		return err_new(ERR_CORRUPT, "an encrypted command is malformed");
	c->body_case = inner->body_case;
	return NULL;
}

/* Its generation makes it idempotent, so it needs neither request id nor fence. */
static struct err *change_keys(struct machine *m, const Tripod__Log__KeyChange *change)
{
	struct key_state next = { change->generation, change->from_start };

	if (change->generation != m->keys.generation + 1)
		return NULL;
	if (!m->without_keys)
		TRY(vault_follow(m->vault, m->keys.ring, change, &next.ring));
	m->keys = next;
	return NULL;
}

struct err *command_prepare(struct machine *m, Tripod__Log__Command *c)
{
	if (c->body_case == TRIPOD__LOG__COMMAND__BODY_KEY_CHANGE)
		return change_keys(m, c->key_change);
	if (c->body_case == TRIPOD__LOG__COMMAND__BODY_SEALED && !m->without_keys)
		return open_body(m, c);
	return NULL;
}
