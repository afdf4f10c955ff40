/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: removes empty directories without a PersistentVolume from a node that becomes ready.
 *
 *   a node vanishes while it creates a directory -> the scheduler selects another node -> the claim
 *   has its volume there, and the first directory belongs to nothing
 *
 * A key is a node. The agent itself keeps every directory that has content.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/loss.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/kept/kept.h"
#include "ctrl/volume/local_path/local_path.h"

#define SELECTED_NODE "volume.kubernetes.io/selected-node"
#define NAME_CUT      250 /* Of longer names, the claim is not known. */

struct leftovers_memory {
	bool is_done; /* Since the node became ready. */
};

/* Is the directory "pvc-<uid>_<namespace>_<claim>" still needed? Its claim may just get it. */
static bool is_needed(struct reconcile *rc, const char *directory)
{
	struct arena *a = rc->arena;
	const char *ns = strchr(directory, '_');
	const char *name = ns == NULL ? NULL : strchr(ns + 1, '_');
	const struct cache_row *row;
	const char *volume;

	if (name == NULL || strncmp(directory, "pvc-", 4) != 0 || strlen(directory) >= NAME_CUT)
		return true;
	volume = arena_strndup(a, directory, (size_t)(ns - directory));
	if (cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "", volume) != NULL ||
	    cache_get(reconcile_kind(rc, KIND_KEPT_VOLUME), "", volume) != NULL)
		return true;
	row = cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM),
			arena_strndup(a, ns + 1, (size_t)(name - ns - 1)), name + 1);
	return row != NULL && strcmp(row->uid, volume + 4) == 0 &&
	       value_is(volume_note(cache_read(a, row), SELECTED_NODE), rc->name);
}

static void remove_leftovers(struct reconcile *rc, const struct plan_op *listed)
{
	struct value answer = value_null();
	struct err *e = json_parse(rc->arena, listed->answer, &answer);
	const struct value *list = e == NULL ? value_get(&answer, "empty") : NULL;

	err_free(e);
	VALUE_FOR(item, list) {
		const char *directory = value_cstr(rc->arena, item);
		const struct loss loss = { LOSS_OF_NOTHING, LOSS_INFERRED,
					   .is_in_use = is_needed(rc, directory) ||
							kept_find_user(rc, directory) != NULL };

		if (loss_judge(&loss) == LOSS_ALLOWED)
			local_path_request(rc, rc->name, "removeEmpty", directory, 0)->alone = true;
	}
}

static struct err *local_path_leftovers_reconcile(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_NODE), "", rc->name);
	struct leftovers_memory *memory = reconcile_memory(rc, struct leftovers_memory);
	const struct plan_op *listed = plan_result(rc->results, "list");

	if (row == NULL) {
		reconcile_forget(rc);
		return NULL;
	}
	if (!row->ready) {
		memory->is_done = false;
		return NULL;
	}
	if (memory->is_done ||
	    volume_note(cache_read(rc->arena, row), LOCAL_PATH_FREE_NOTE) == NULL)
		return NULL;
	if (listed == NULL) {
		plan_node_call(rc->plan, rc->name, "localVolumes/list", "")->tag = "list";
		rc->plan->rerun = true;
		return NULL;
	}
	/* NOT_FOUND: the agent has no local volumes, or is older than this request. */
	if (listed->code != ERR_OK && listed->code != ERR_NOT_FOUND) {
		plan_retry_failed(rc->plan, listed);
		return NULL;
	}
	memory->is_done = true;
	if (listed->code == ERR_OK)
		remove_leftovers(rc, listed);
	return NULL;
}

const struct controller local_path_leftovers_controller = {
	.name = "local-path-provisioner",
	.account = "local-path-provisioner",
	.watches = { { KIND_NODE, enqueue_self },
		     { KIND_PERSISTENT_VOLUME, NULL },
		     { KIND_POD, NULL },
		     { KIND_KEPT_VOLUME, NULL },
		     { KIND_PERSISTENT_VOLUME_CLAIM, NULL } },
	.reconcile = local_path_leftovers_reconcile,
};
