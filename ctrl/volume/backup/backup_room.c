/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: erases stored backups before their node has to evict pods. A key is a node that asks for room.
 * [fields: unchecked]
 *
 * The node says how much it lacks and what each repository takes. Only the masters know which backups
 * may be all that is left of a claim. Those stay, and so does any repository about which there is doubt.
 */
#include "api/machinery/space/disks.h"
#include "api/machinery/tripod/loss.h"
#include "base/array.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/backup/backups.h"
#include "ctrl/volume/replicated/replicated.h"

#define ROUND_MS   5000
#define RECOUNT_MS 25000 /* By then the node's request lacks what was erased. */

struct room_memory {
	uint64_t next_ms; /* Monotonic. */
};

/* What erasing a repository costs, the least first. */
enum cost {
	COST_OLD_BACKUPS, /* The claim has a newer one elsewhere. */
	COST_BACKUP,      /* The data is left on several nodes. */
	COST_PROTECTION,  /* The data is left on one node. */
};

struct candidate {
	struct backup_repository repository;
	const struct cache_row *claim;
	enum cost cost;
	uint64_t amount;
};

static bool is_node_ready(struct reconcile *rc, const char *name)
{
	const struct cache_row *node = cache_get(reconcile_kind(rc, KIND_NODE), "", name);

	return node != NULL && node->ready;
}

static bool has_ready_pod(struct reconcile *rc, const struct cache_row *claim)
{
	struct cache_cursor at;

	for (const struct cache_row *p = cache_in_ns(reconcile_kind(rc, KIND_POD), claim->ns, &at);
	     p != NULL; p = cache_next(&at))
		if (p->ready && volume_use(p, claim->name) != CLAIM_UNUSED &&
		    is_node_ready(rc, p->node))
			return true;
	return false;
}

/* Nodes report their copies. Of any other volume, only a pod shows that it has not gone with a disk. */
static struct loss assess_live_data(struct reconcile *rc, const struct cache_row *row)
{
	const struct value *claim = cache_read(rc->arena, row);
	const struct value *object =
		provisioner_read(rc, KIND_REPLICATED_VOLUME, "",
				 value_cstr(rc->arena, value_path(claim, "spec.volumeName")));
	const struct replicated_record record = replicated_read(rc->arena, object);
	struct loss loss = { LOSS_OF_DATA, LOSS_FOR_ROOM,
			     .is_disputed = volume_claim_is_unverified(claim) ||
					    replicated_is_disputed(&record) };

	if (object == NULL)
		loss.other_copies = has_ready_pod(rc, row);
	COPIES_FOR(c, &record)
		loss.other_copies += c->state == COPY_CURRENT && replicated_is_present(c) &&
				     is_node_ready(rc, c->node);
	return loss;
}

static bool has_newer_backup_elsewhere(const struct candidate *c)
{
	struct reconcile *rc = c->repository.rc;
	const struct value *newest = backup_newest_state(rc, c->claim);
	const char *store = value_get_cstr(rc->arena, newest, "store");

	return backup_state_last(newest) != NULL && strcmp(store, rc->name) != 0 &&
	       (store[0] == '\0' || is_node_ready(rc, store));
}

/* The backups of a claim that is gone stay too: it may have been given up in order to restore it. */
static bool assess_repository(struct candidate *c)
{
	const struct backup_repository *r = &c->repository;
	struct loss loss;

	c->claim = cache_get_uid(reconcile_kind(r->rc, KIND_PERSISTENT_VOLUME_CLAIM),
				 value_get_cstr(r->rc->arena, &r->state, "uid"));
	if (c->claim == NULL || c->claim->deleting || !c->claim->ready)
		return false;
	loss = assess_live_data(r->rc, c->claim);
	loss.is_in_use = backup_repository_is_restoring(r) || backup_outcome_is_pending(r);
	if (has_newer_backup_elsewhere(c))
		c->cost = COST_OLD_BACKUPS;
	else
		c->cost = loss.other_copies > 1 ? COST_BACKUP : COST_PROTECTION;
	return loss_judge(&loss) == LOSS_ALLOWED;
}

/* Of equal ones the largest comes first, so that few claims are affected. */
static int compare_candidates(const void *one, const void *other)
{
	const struct space_item *x = one, *y = other;
	const struct candidate *a = x->data, *b = y->data;

	if (a->cost != b->cost)
		return (int)a->cost - (int)b->cost;
	return (x->amount < y->amount) - (x->amount > y->amount);
}

static struct plan_op *erase_repository(struct candidate *c)
{
	struct backup_repository *r = &c->repository;
	struct reconcile *rc = r->rc;
	const char *message = arena_printf(
		rc->arena, "the backups on node %s are erased, since its pods need the room; %s",
		rc->name,
		c->cost == COST_OLD_BACKUPS ? "the newest one is elsewhere"
					    : "new ones begin on a node that has room");
	struct plan_op *op;

	value_remove(&r->state, "backups");
	value_set(rc->arena, &r->state, "erasing", value_bool(true));
	volume_document_set(rc->arena, r->secret, VOLUME_REPOSITORY_NOTE, &r->state);
	op = plan_update(rc->plan, kind_resource(KIND_VOLUME_REPOSITORY),
			 kind_message(KIND_VOLUME_REPOSITORY), r->secret);
	op->on_success = (struct plan_op_event){ owner_refs_about(rc->arena, c->claim,
								  KIND_PERSISTENT_VOLUME_CLAIM),
						 EVENT_WARNING, "BackupsPurged", message };
	return op;
}

/* Returns whether anything is erased. A node gets only the room of what it stores, whatever it names. */
static bool answer_request(struct reconcile *rc, const struct space_request *request)
{
	struct space_need need = request->need;
	struct space_item *items = NULL;
	struct cache_cursor at;
	uint64_t total = 0;
	size_t count = 0;

	for (const struct cache_row *row =
		     cache_first(reconcile_kind(rc, KIND_VOLUME_REPOSITORY), &at);
	     row != NULL; row = cache_next(&at)) {
		struct candidate c = { 0 };

		if (!provisioner_mentions(row, rc->name) ||
		    !backup_repository_read(rc, row, &c.repository) ||
		    strcmp(backup_store_name(&c.repository) ?: "", rc->name) != 0)
			continue;
		c.amount = space_request_amount(
			request, value_get_cstr(rc->arena, &c.repository.state, "repository"));
		if (value_true(value_get(&c.repository.state, "erasing"))) {
			need.amount -= min(need.amount, c.amount);
		} else if (c.amount > 0 && assess_repository(&c)) {
			ARENA_GROW_BY_COUNT(rc->arena, items, count);
			items[count++] = (struct space_item){ c.amount,
							      arena_dup(rc->arena, &c, sizeof(c)) };
			total += c.amount;
		}
	}
	if (count == 0 || !space_would_help(need, total))
		return false;
	qsort(items, count, sizeof(*items), compare_candidates);
	count = space_choose(items, count, need.amount);
	for (size_t i = 0; i < count; i++)
		erase_repository(items[i].data)->tag = i + 1 == count ? "last" : "";
	return true;
}

static bool asks_for_room(const struct cache_row *node)
{
	return node != NULL && node->ready && provisioner_mentions(node, BACKUP_STORE_ROOM_NOTE);
}

static struct err *backup_room_reconcile(struct reconcile *rc)
{
	const struct cache_row *node = cache_get(reconcile_kind(rc, KIND_NODE), "", rc->name);
	struct room_memory *memory = reconcile_memory(rc, struct room_memory);
	const struct plan_op *erased = plan_result(rc->results, "last");
	struct space_request request;

	if (!asks_for_room(node)) {
		reconcile_forget(rc);
		return NULL;
	}
	if (erased != NULL && erased->code == ERR_OK)
		memory->next_ms = rc->monotonic_ms + RECOUNT_MS;
	if (rc->monotonic_ms >= memory->next_ms) {
		request = space_request_parse(rc->arena,
					      value_bytes(volume_note(cache_read(rc->arena, node),
								      BACKUP_STORE_ROOM_NOTE)));
		rc->plan->rerun = request.volumes != NULL && answer_request(rc, &request);
		if (rc->plan->rerun)
			return NULL;
		memory->next_ms = rc->monotonic_ms + ROUND_MS;
	}
	plan_again(rc->plan, memory->next_ms - rc->monotonic_ms);
	return NULL;
}

static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	if (asks_for_room(row))
		enqueue_key(e, "", row->name);
}

const struct controller backup_room_controller = {
	.name = "volume-backup-controller",
	.account = BACKUP_ACCOUNT,
	.watches = { { KIND_NODE, enqueue_of_node },
		     { KIND_VOLUME_REPOSITORY, NULL },
		     { KIND_PERSISTENT_VOLUME_CLAIM, NULL },
		     { KIND_REPLICATED_VOLUME, NULL },
		     { KIND_POD, NULL } },
	.backoff_ms_max = ROUND_MS,
	.reconcile = backup_room_reconcile,
};
