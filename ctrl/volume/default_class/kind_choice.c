/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see kind_choice.h. Nobody has asked for copies, so they must not keep this claim or another one
 * from working. The first obstacle decides.
 */
#include "ctrl/volume/default_class/kind_choice.h"

#include "api/machinery/tripod/replicated.h"

#define COPIES            2
#define PROBLEM_S         60 /* By then another node has had its turn. */
#define ZEROS_BYTES_PER_S (INT64_C(10) << 20)

static struct kind_choice choose_local(const char *reason)
{
	return (struct kind_choice){ VOLUME_KIND_LOCAL, reason };
}

/*
 * A deleted copy is kept with its full size. As much again stays free, so that short-lived claims turn
 * local before they have filled the disk.
 */
static int64_t measure_room(const struct kind_node *n)
{
	return n->free_bytes - n->kept_bytes;
}

/* With a margin for the metadata and the checksums. */
static int64_t size_of_copy(const struct kind_situation *s)
{
	return s->bytes + s->bytes / 256 + 2 * REPLICATED_BYTES_STEP;
}

static bool has_room(const struct kind_situation *s, const struct kind_node *n)
{
	return n->can_replicate && measure_room(n) >= size_of_copy(s);
}

/* Counts places of the largest size, since a claim cannot be split. Any two nodes may get the copies. */
static bool leaves_room_for_others(const struct kind_situation *s)
{
	const int64_t unit = s->largest_waiting_bytes;
	int64_t places = 0, costs[COPIES] = { 0 };

	if (s->waiting_bytes == 0)
		return true;
	ASSERT(unit > 0);
	for (const struct kind_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
		const int64_t room = max(
			n->can_replicate ? min(n->free_bytes, n->local_bytes) : n->local_bytes, 0);
		const int64_t cost =
			has_room(s, n) ? room / unit - max(room - size_of_copy(s), 0) / unit : 0;

		if (!n->works)
			continue;
		places += min(room / unit, (int64_t)INT32_MAX);
		costs[1] = max(costs[1], min(costs[0], cost));
		costs[0] = max(costs[0], cost);
	}
	return places - costs[0] - costs[1] >= (s->waiting_bytes - 1) / unit + 1;
}

/* Claims that are placed at the same time may have taken the room. */
static struct kind_choice follow_copies(const struct kind_situation *s)
{
	if (s->placed_copies < COPIES)
		return choose_local("fewer than two nodes had room for a copy");
	if (s->placed_s >=
	    (s->has_problem ? PROBLEM_S : KIND_WAIT_S + s->bytes / ZEROS_BYTES_PER_S))
		return choose_local("the nodes failed to create its copies");
	return (struct kind_choice){ VOLUME_KIND_REPLICATED };
}

struct kind_choice kind_choose(const struct kind_situation *s)
{
	const struct kind_node *selected = NULL;
	size_t able = 0, working = 0, roomy = 0, restarting = 0, cut_off = 0;
	bool is_any_restarting = false;

	if (s->is_ephemeral)
		return choose_local("its data ends with its pod");
	if (s->needs_local)
		return choose_local("it asks for something that replicated volumes lack");
	if (s->bytes < REPLICATED_BYTES_MIN)
		return choose_local(
			"it asks for less than 16Mi, and a local volume may exceed that");
	if (s->bytes > REPLICATED_BYTES_MAX)
		return choose_local("it is larger than a replicated volume can be");
	if (s->is_placed)
		return follow_copies(s);
	for (const struct kind_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
		if (n->is_selected)
			selected = n;
		able += n->can_replicate;
		working += n->can_replicate && n->works;
		roomy += has_room(s, n) && n->works;
		/* Until it has measured its disk, such a node reports no room at all. */
		restarting += n->can_replicate && n->is_restarting && !n->is_cut_off &&
			      (has_room(s, n) ? !n->works : n->free_bytes == 0);
		cut_off += n->can_replicate && n->is_cut_off;
		is_any_restarting |= n->can_replicate && n->is_restarting;
	}
	if (able < COPIES)
		return choose_local("fewer than two nodes could have replicated volumes");
	if (selected == NULL || !selected->can_replicate)
		return choose_local("the node of its pod could not use replicated volumes");
	if (selected->is_outdated)
		return choose_local("the node of its pod was not upgraded yet");
	if (roomy < COPIES && is_any_restarting && roomy + restarting + cut_off >= COPIES)
		return (struct kind_choice){ VOLUME_KIND_UNDECIDED,
					     "a node that is to get a copy is restarting" };
	if (selected->is_cut_off)
		return choose_local("the node of its pod reached no other one by WireGuard");
	if (working < COPIES)
		return choose_local("the other nodes for copies were down, cordoned or cut off");
	if (roomy < COPIES)
		return choose_local("fewer than two nodes had room for a copy");
	if (!leaves_room_for_others(s))
		return choose_local("a second copy would have taken the room of other new claims");
	return (struct kind_choice){ VOLUME_KIND_REPLICATED };
}
