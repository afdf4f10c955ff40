/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads orders from the store's memory, and builds the transactions that change them. */
#include "api/server/orders/orders.h"

#define REPORTS_MAX 500 /* A download makes up to 100 for each architecture. */

void *orders_unpack(struct arena *a, const ProtobufCMessageDescriptor *type, struct bytes packed)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };

	return protobuf_c_message_unpack(type, &allocator, packed.len, packed.data);
}

ProtobufCBinaryData orders_pack(struct arena *a, const ProtobufCMessage *message)
{
	uint8_t *data = arena_alloc(a, protobuf_c_message_get_packed_size(message) + 1);

	return (ProtobufCBinaryData){ protobuf_c_message_pack(message, data), data };
}

void *orders_read_key(struct store *s, struct arena *a, const char *key,
		      const ProtobufCMessageDescriptor *type, int64_t *ret_revision)
{
	struct store_kv *kv = store_get_now(s, BYTES_STR(key), NULL);
	void *message = kv != NULL ? orders_unpack(a, type, store_kv_value(kv)) : NULL;

	if (ret_revision != NULL)
		*ret_revision = kv != NULL ? kv->mod_revision : 0;
	store_kv_unref(kv);
	return message ?: orders_unpack(a, type, BYTES_STR(""));
}

bool orders_has_member(const struct store_status *st, uint64_t id)
{
	for (size_t i = 0; i < st->member_count; i++) {
		if (st->members[i].id == id)
			return true;
	}
	return false;
}

Tripod__V1__Orders *orders_read(struct store *s, struct arena *a, int64_t *ret_revision)
{
	Tripod__V1__Orders *orders =
		orders_read_key(s, a, ORDERS_KEY, &tripod__v1__orders__descriptor, ret_revision);
	struct store_status st;

	store_status_get(s, &st);
	if (!orders_has_member(&st, orders->giver))
		tripod__v1__orders__init(orders);
	return orders;
}

static bool has_news(const Tripod__V1__Order *o, const char *message,
		     const Tripod__V1__OrderProgress *progress)
{
	const Tripod__V1__OrderProgress last = order_progress(o);

	if (progress != NULL && (progress->step != last.step || progress->trial != last.trial))
		return true;
	return strcmp(o->message, message) != 0;
}

bool order_take_report(Tripod__V1__Order *o, Tripod__V1__Order__State state, char *message,
		       Tripod__V1__OrderProgress *progress)
{
	if (state == TRIPOD__V1__ORDER__STATE__GIVEN)
		return false;
	if (state == o->state && (o->reports >= REPORTS_MAX || !has_news(o, message, progress)))
		return false;
	o->state = state;
	o->message = message;
	o->reports++;
	o->progress = progress;
	if (progress != NULL)
		progress->report = o->reports;
	return true;
}

Tripod__V1__Order *orders_find_open(const Tripod__V1__Orders *orders, const char *machine,
				    bool member)
{
	for (size_t i = 0; i < orders->n_order; i++) {
		Tripod__V1__Order *o = orders->order[i];

		if (order_is_open(o) && (o->member != 0) == member &&
		    strcmp(o->machine, machine) == 0)
			return o;
	}
	return NULL;
}

uint64_t orders_open_id(struct store *s, const char *machine, bool member)
{
	scoped_arena a = { 0 };
	const Tripod__V1__Order *o = orders_find_open(orders_read(s, &a, NULL), machine, member);

	return o != NULL ? o->id : 0;
}

const char *orders_obstacle(struct store *s, struct arena *a)
{
	struct store_kv *lock = store_get_now(s, BYTES_STR(UPGRADE_LOCK_KEY), NULL);
	const bool is_locked = lock != NULL;
	struct store_status st;

	store_kv_unref(lock);
	store_status_get(s, &st);
	for (size_t i = 0; i < st.member_count; i++) {
		const struct store_member *m = &st.members[i];

		if (m->id != st.member_id && !m->reachable)
			return arena_printf(a, "%s is down", m->name);
		if (!m->voter)
			return arena_printf(a, "%s is still joining", m->name);
		if (m->disk_full)
			return arena_printf(a, "the disk of %s is full", m->name);
	}
	if (st.alarm_nospace)
		return "the store has the alarm NOSPACE";
	return is_locked ? "'tripod upgrade' is restarting a master" : NULL;
}

Tripod__Log__Command *orders_command(struct arena *a, const struct orders_change *changes,
				     size_t count)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;

	txn.compare = arena_alloc(a, count * sizeof(void *));
	txn.success = arena_alloc(a, count * sizeof(void *));
	for (size_t i = 0; i < count; i++) {
		Tripod__Log__Compare compare = TRIPOD__LOG__COMPARE__INIT;
		Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;
		Tripod__Log__Op op = TRIPOD__LOG__OP__INIT;

		compare.target = TRIPOD__LOG__COMPARE__TARGET__MOD;
		compare.key =
			(ProtobufCBinaryData){ strlen(changes[i].key), (uint8_t *)changes[i].key };
		compare.number = changes[i].revision;
		txn.compare[txn.n_compare++] = arena_dup(a, &compare, sizeof(compare));
		if (changes[i].message == NULL)
			continue;
		put.key = compare.key;
		put.value = orders_pack(a, changes[i].message);
		op.op_case = TRIPOD__LOG__OP__OP_PUT;
		op.put = arena_dup(a, &put, sizeof(put));
		txn.success[txn.n_success++] = arena_dup(a, &op, sizeof(op));
	}
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = arena_dup(a, &txn, sizeof(txn));
	return arena_dup(a, &command, sizeof(command));
}

Tripod__V1__UpgradePlan *upgrade_status_read(struct store *s, struct arena *a, bool dry_run)
{
	Tripod__V1__UpgradePlan *plan =
		orders_read_key(s, a, dry_run ? UPGRADE_DRY_RUN_KEY : UPGRADE_PLAN_KEY,
				&tripod__v1__upgrade_plan__descriptor, NULL);
	const Tripod__V1__Orders *orders = orders_read(s, a, NULL);

	for (size_t i = 0; i < plan->n_machine; i++) {
		Tripod__V1__UpgradeMachine *m = plan->machine[i];
		const Tripod__V1__Order *o = orders_find_open(
			orders, m->name, m->role != TRIPOD__V1__UPGRADE_MACHINE__ROLE__NODE);

		if (o != NULL && o->action == m->action)
			m->message = o->message;
		if (orders->n_order == 0) /* They may be void. */
			m->action = TRIPOD__V1__ORDER__ACTION__NONE;
	}
	return plan;
}
