/* SPDX-License-Identifier: Apache-2.0 */
/* io: see removed.h. */
#include "api/server/auth/removed.h"

#include "api/machinery/status.h"
#include "api/machinery/tripod/own_names.h"
#include "api/server/auth/auth.h"
#include "base/cause/cause.h"
#include "net/tls/pki.h"
#include "proto/out/tripod/orders.pb-c.h"

/* Of the signers for CertificateSigningRequests, and of kubeadm. */
#define KUBERNETES_BACKDATE_S 300

bool removed_has(struct store *s, const char *prefix, const char *name)
{
	scoped_free char *key = mem_printf("%s%s", prefix, name);
	struct store_kv *kv = store_get_now(s, BYTES_STR(key), NULL);
	const bool exists = kv != NULL;

	store_kv_unref(kv);
	return exists;
}

int64_t removed_revocation_s(struct store *s, const char *node)
{
	scoped_free char *key = mem_printf(REVOKED_NODES_PREFIX "%s", node);
	struct store_kv *kv = store_get_now(s, BYTES_STR(key), NULL);
	Tripod__V1__Machine *record;
	int64_t removed_s;

	if (kv == NULL)
		return 0;
	record = tripod__v1__machine__unpack(NULL, store_kv_value(kv).len, store_kv_value(kv).data);
	store_kv_unref(kv);
	removed_s = record != NULL ? record->removed_s : INT64_MAX;
	tripod__v1__machine__free_unpacked(record, NULL);
	return removed_s;
}

int64_t removed_issue_time_s(const struct user *u, int64_t not_before_s)
{
	return not_before_s +
	       (user_in_group(u, OWN_AGENTS) ? PKI_BACKDATE_S : KUBERNETES_BACKDATE_S);
}

struct err *removed_check_node(struct store *s, const struct user *u, int64_t not_before_s)
{
	const char *node = user_node_name(u);

	if (node == NULL ||
	    (!removed_has(s, REMOVED_NODES_PREFIX, node) &&
	     removed_issue_time_s(u, not_before_s) >= removed_revocation_s(s, node)))
		return NULL;
	return err_because(CAUSE(MachineRemoved),
			   status_new(ERR_UNAUTHORIZED, 401, "Unauthorized", 0,
				      "node %s was removed from the cluster: run 'tripod reset' "
				      "there and join again",
				      node));
}

static void add_deletion(struct arena *a, Tripod__Log__Txn *txn, char *key)
{
	Tripod__Log__DeleteRange deletion = TRIPOD__LOG__DELETE_RANGE__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT;

	deletion.key = (ProtobufCBinaryData){ strlen(key), (uint8_t *)key };
	op.op_case = TRIPOD__LOG__OP__OP_DELETE_RANGE;
	op.delete_range = arena_dup(a, &deletion, sizeof(deletion));
	txn->success[txn->n_success++] = arena_dup(a, &op, sizeof(op));
}

Tripod__Log__Command *removed_allow(struct store *s, struct arena *a, const char *member,
				    const char *node)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;

	txn.success = arena_alloc(a, 2 * sizeof(void *));
	if (removed_has(s, STORE_REMOVED_PREFIX, member))
		add_deletion(a, &txn, arena_printf(a, STORE_REMOVED_PREFIX "%s", member));
	if (removed_has(s, REMOVED_NODES_PREFIX, node))
		add_deletion(a, &txn, arena_printf(a, REMOVED_NODES_PREFIX "%s", node));
	if (txn.n_success == 0)
		return NULL;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = arena_dup(a, &txn, sizeof(txn));
	return arena_dup(a, &command, sizeof(command));
}
