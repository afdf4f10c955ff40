/* SPDX-License-Identifier: Apache-2.0 */
/* io: annotates the Node, and reads its ReplicatedVolumes until the controller has moved the copies. */
#include "cli/join/evacuate.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/replicated.h"

#define POLL_MS 1000

struct remaining {
	size_t count;
	bool is_copying;
	struct replicated_record example;
};

static struct err *list_remaining(const struct request_target *to, const char *node,
				  struct arena *a, struct remaining *ret)
{
	struct value list = value_null();

	TRY(err_wrap(
		request_api(to, "GET",
			    arena_printf(a, "/apis/tripod.io/v1/replicatedvolumes?labelSelector=%s",
					 replicated_selector(a, node)),
			    NULL, a, &list),
		"cannot tell which volumes have a copy on this node"));
	json_numbers(&list);
	VALUE_FOR(item, value_get(&list, "items")) {
		const struct replicated_record r = replicated_read(a, item);
		const struct volume_copy *own = replicated_copy_on(&r, node);

		if (own == NULL || (own->is_away && own->state != COPY_CURRENT))
			continue;
		ret->count++;
		ret->is_copying |= replicated_count(&r, COPY_SYNCING) > 0;
		ret->example = r;
	}
	return NULL;
}

static struct err *annotate_node(const struct request_target *to, const char *node, struct arena *a)
{
	struct value patch = value_object(), answer;

	value_set_str(a,
		      value_need_object(a, value_need_object(a, &patch, "metadata"), "annotations"),
		      REPLICATED_EVACUATE_NOTE, "true");
	return request_api(to, "PATCH", arena_printf(a, "/api/v1/nodes/%s", node), &patch, a,
			   &answer);
}

struct err *evacuate_node(const struct request_target *to, const struct drain_options *options)
{
	struct wait w = { (uint64_t)options->timeout_s * 1000, POLL_MS };

	for (bool is_first = true;; is_first = false) {
		struct remaining left = { 0 };
		scoped_arena a = { 0 };

		TRY(list_remaining(to, options->node, &a, &left));
		if (left.count == 0)
			return NULL;
		if (is_first)
			TRY(annotate_node(to, options->node, &a));
		if (left.is_copying)
			w.within_ms += 2 * POLL_MS; /* The pause, and the request. */
		w.subject = arena_printf(&a, "the copies of %zu volumes to move", left.count);
		if (!wait_again(&w))
			return err_new(
				ERR_TIMEOUT,
				"%zu volumes still need their copy on node %s, such as that of the "
				"claim %s (%s): see 'tripod volumes'. To accept fewer copies, run "
				"'tripod reset' here, "
				"and then 'tripod machines remove'. To stay, uncordon the node "
				"and remove its annotation " REPLICATED_EVACUATE_NOTE,
				left.count, options->node, left.example.claim,
				left.example.message[0] != '\0' ? left.example.message
								: left.example.phase);
	}
}
