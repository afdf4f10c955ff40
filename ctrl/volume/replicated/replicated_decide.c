/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the life of a copy, as far as the controller decides it.
 *
 *   added as Stale -> (the writer: Current) -> unwanted: a successor is added -> retiring
 *     -> (the writer: Stale) -> the successor is Current -> Removed
 *     -> (its holder deletes the data and the entry)
 *
 * If no other node can take the successor, it takes over the entry of the stale copy. If that node
 * lacks the disk space for both, the stale copy stays until there is space, or until an
 * administrator lets it be rewritten.
 * A volume without a pod gets a writer only while there is something to copy or compare.
 * One that awaits the data of another volume gets the writer of that volume.
 */
#include "ctrl/volume/replicated/replicated_decide.h"

#include "api/machinery/tripod/kept_volume.h"
#include "api/machinery/tripod/loss.h"

#define FAILING_S 30 /* Then a copy is given up whose node works, but cannot create or find it. */
/* A node that reports nothing has this long to create a copy, and the time for its zeros. */
#define CREATING_S        120
#define ZEROS_BYTES_PER_S (INT64_C(10) << 20)
#define CLOCK_SKEW_S      3600
#define AWAIT_ROOM_S      30 /* A node that has just started may not know its free space yet. */

static const struct replicated_node *find_node(const struct replicated_situation *s,
					       const char *name)
{
	for (size_t i = 0; i < s->node_count; i++)
		if (strcmp(s->nodes[i].name, name) == 0)
			return &s->nodes[i];
	return NULL;
}

static bool is_away(const struct replicated_situation *s, const char *name)
{
	const struct replicated_node *n = find_node(s, name);

	return n == NULL || n->is_lost;
}

static bool has_no_data(const struct volume_copy *c)
{
	return c->bytes <= 0 && c->problem[0] != '\0';
}

static bool fails_to_grow(const struct replicated_record *r, const struct volume_copy *c)
{
	return replicated_is_present(c) && c->bytes < r->bytes && c->problem[0] != '\0';
}

int64_t replicated_count_readable(const struct replicated_record *r)
{
	int64_t count = 0;

	COPIES_FOR(c, r)
		count += c->state == COPY_CURRENT && replicated_is_present(c);
	return count;
}

bool replicated_awaits_data(const struct replicated_record *r)
{
	if (r->source[0] == '\0' || r->filled_s != 0)
		return false;
	if (r->epoch != 0)
		return true;
	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && c->bytes == 0 && !c->is_away && !has_no_data(c))
			return false;
	return replicated_count_readable(r) >= 2;
}

bool replicated_is_spare(const struct replicated_record *r, const struct volume_copy *c)
{
	struct loss loss = { LOSS_OF_DATA, LOSS_FOR_ROOM,
			     .is_disputed = replicated_is_disputed(r) };

	COPIES_FOR(other, r)
		loss.other_copies += other != c && other->state == COPY_CURRENT &&
				     replicated_is_present(other) && !other->is_retiring;
	return loss_judge(&loss) == LOSS_ALLOWED && c->predecessor == 0;
}

/* The writer for a volume without a pod; "" = none. */
static const char *choose_holder(const struct replicated_record *r)
{
	const char *holder = "";

	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && replicated_is_present(c) &&
		    (holder[0] == '\0' || strcmp(c->node, r->writer) == 0))
			holder = c->node;
	return holder;
}

/* The node that is going to copy the data of the source; "" = none. */
static const char *predict_filler(const struct replicated_situation *s)
{
	if (s->source == NULL)
		return "";
	return s->source->wanted_writer[0] != '\0' ? s->source->wanted_writer
						   : choose_holder(s->source);
}

static int64_t replacement_time(const struct replicated_record *r, const struct volume_copy *c)
{
	if (c->unhealthy_s == 0)
		return INT64_MAX;
	/* A user waits for the second copy of a snapshot or clone. */
	if (r->source[0] != '\0' && c->is_away)
		return c->unhealthy_s + FAILING_S;
	return c->unhealthy_s + (has_no_data(c) || r->epoch == 0 ? FAILING_S : r->replace_after_s);
}

/* An evacuation waits for a successor, except for a volume that gets none or has no data. */
static bool is_given_up_by(const struct replicated_record *r, const struct replicated_node *n,
			   const struct replicated_situation *s)
{
	return n->is_evacuating && (s->is_kept || r->epoch == 0);
}

/* The copy goes even if no other node can take one. */
static bool must_go(const struct replicated_record *r, const struct volume_copy *c,
		    const struct replicated_situation *s)
{
	const struct replicated_node *n = find_node(s, c->node);

	return n == NULL || is_given_up_by(r, n, s) || c->is_retiring ||
	       (has_no_data(c) && s->now_s >= replacement_time(r, c));
}

static bool is_wanted(const struct replicated_record *r, const struct volume_copy *c,
		      const struct replicated_situation *s)
{
	if (c->state == COPY_REMOVED || must_go(r, c, s) || replicated_keeps_failing(c) ||
	    find_node(s, c->node)->is_evacuating)
		return false;
	return s->now_s < replacement_time(r, c) ||
	       (s->lacks_room_to_grow && c->state != COPY_STALE && fails_to_grow(r, c));
}

struct census {
	int64_t wanted;
	int64_t sources; /* Current and present. */
	int64_t sound;   /* Both. */
};

static struct census count_copies(const struct replicated_record *r,
				  const struct replicated_situation *s)
{
	struct census n = { 0 };

	COPIES_FOR(c, r) {
		const bool is_source = c->state == COPY_CURRENT && replicated_is_present(c);

		n.wanted += is_wanted(r, c, s);
		n.sources += is_source;
		n.sound += is_source && is_wanted(r, c, s);
	}
	return n;
}

static void note_health(struct replicated_record *r, const struct replicated_situation *s)
{
	const bool had_source = count_copies(r, s).sources > 0 || r->epoch == 0;

	COPIES_FOR(c, r) {
		const bool has_returned = c->is_away && !is_away(s, c->node);
		const bool is_quiet = !is_away(s, c->node) && c->problem[0] == '\0';

		if (replicated_keeps_failing(c) && c->state != COPY_REMOVED)
			r->avoided_node = c->node;
		c->is_away = is_away(s, c->node);
		/* A copy is not to blame for the time in which it could not catch up. */
		if (has_returned || !had_source ||
		    (is_quiet && c->state != COPY_STALE && c->bytes != 0))
			c->unhealthy_s = 0;
		else if (is_quiet && c->bytes == 0)
			c->unhealthy_s =
				c->unhealthy_s
					?: s->now_s + CREATING_S + r->bytes / ZEROS_BYTES_PER_S;
		else if (c->unhealthy_s == 0 || c->unhealthy_s > s->now_s)
			c->unhealthy_s = s->now_s;
	}
}

/* ---- placement ---- */

static int64_t size_of_new_copy(const struct replicated_record *r,
				const struct replicated_situation *s)
{
	const int64_t joining = replicated_joining_bytes(r);

	return s->lacks_room_to_grow ? joining : max(r->bytes, joining);
}

static bool spares_kept_volumes(const struct replicated_record *r,
				const struct replicated_situation *s,
				const struct replicated_node *n)
{
	return n->free_bytes - n->kept_bytes >= size_of_new_copy(r, s);
}

static int count_in_zone(const struct replicated_record *r, const struct replicated_situation *s,
			 const char *zone)
{
	int count = 0;

	COPIES_FOR(c, r)
		count += is_wanted(r, c, s) && strcmp(find_node(s, c->node)->zone, zone) == 0;
	return count;
}

static int rank_node(const struct replicated_record *r, const struct replicated_situation *s,
		     const struct replicated_node *n)
{
	if (strcmp(n->name, r->avoided_node) == 0)
		return -1;
	return 8 * (count_in_zone(r, s, n->zone) == 0) + 4 * spares_kept_volumes(r, s, n) +
	       2 * (strcmp(n->name, s->preferred) == 0) + (strcmp(n->name, predict_filler(s)) == 0);
}

static bool has_room(const struct replicated_record *r, const struct replicated_situation *s,
		     const struct replicated_node *n)
{
	return n != NULL && !n->is_lost && !n->is_evacuating &&
	       n->free_bytes >= size_of_new_copy(r, s) &&
	       (!s->is_snapshot || spares_kept_volumes(r, s, n));
}

static bool can_take_copy(const struct replicated_record *r, const struct replicated_situation *s,
			  const struct replicated_node *n)
{
	return has_room(r, s, n) && !n->is_closed && r->count < REPLICATED_COPIES_MAX &&
	       replicated_copy_on(r, n->name) == NULL;
}

/* An expansion that does not fit must not keep copies from being moved or replaced. */
static struct replicated_situation assess_growth(const struct replicated_record *r,
						 const struct replicated_situation *s)
{
	struct replicated_situation assessed = *s;
	int64_t places = 0;

	COPIES_FOR(c, r)
		places += is_wanted(r, c, s) && !fails_to_grow(r, c);
	for (size_t i = 0; i < s->node_count; i++)
		places += can_take_copy(r, s, &s->nodes[i]);
	assessed.lacks_room_to_grow = places < r->wanted_copies;
	return assessed;
}

/*
 * Another zone counts most, then room that costs no spare copy of a kept volume, then the pod's node,
 * then the node that fills the volume, then free space. NULL: no node can take a copy.
 */
static const struct replicated_node *choose_node(const struct replicated_record *r,
						 const struct replicated_situation *s)
{
	const struct replicated_node *best = NULL;
	int best_rank = 0;

	for (const struct replicated_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
		int rank;

		if (s->is_kept || !can_take_copy(r, s, n))
			continue;
		rank = rank_node(r, s, n);
		if (best == NULL || rank > best_rank ||
		    (rank == best_rank && n->free_bytes > best->free_bytes)) {
			best = n;
			best_rank = rank;
		}
	}
	return best;
}

/* Until the first writer, all copies are zeros and therefore current. */
static void add_copy(struct replicated_record *r, const struct replicated_node *n)
{
	r->counter++;
	r->copies[r->count++] =
		(struct volume_copy){ .node = n->name,
				      .number = r->counter,
				      .session = r->counter,
				      .state = r->epoch == 0 ? COPY_CURRENT : COPY_STALE,
				      .is_empty = r->epoch != 0,
				      .address = "",
				      .problem = "" };
}

static bool is_settled(const struct replicated_record *r, const struct replicated_situation *s)
{
	return count_copies(r, s).sound == r->wanted_copies &&
	       (int64_t)r->count == r->wanted_copies && !replicated_is_disputed(r);
}

bool replicated_welcomes_copy(const struct replicated_record *r,
			      const struct replicated_situation *s, const struct replicated_node *n)
{
	return can_take_copy(r, s, n) && spares_kept_volumes(r, s, n) &&
	       strcmp(r->avoided_node, n->name) != 0;
}

/* No data moves because of a node without a zone, which may only not have its label yet. */
bool replicated_lacks_spread(const struct replicated_record *r,
			     const struct replicated_situation *s)
{
	if (r->epoch == 0 || r->source[0] != '\0' || s->is_kept || !is_settled(r, s))
		return false;
	COPIES_FOR(c, r) {
		const char *zone = find_node(s, c->node)->zone;

		if (zone[0] != '\0' && count_in_zone(r, s, zone) > 1)
			return true;
	}
	return false;
}

bool replicated_is_new_zone(const struct replicated_record *r, const struct replicated_situation *s,
			    const char *zone)
{
	return zone[0] != '\0' && count_in_zone(r, s, zone) == 0;
}

/* The node for a further copy, after which retire_surplus gives up the worst one; NULL = none. */
static const struct replicated_node *choose_better_node(const struct replicated_record *r,
							const struct replicated_situation *s)
{
	const struct replicated_node *user = find_node(s, s->user), *best = NULL;

	/* A copy follows the pod, which then reads from its own disk. */
	if (is_settled(r, s) && strcmp(r->writer, s->user) == 0 &&
	    replicated_welcomes_copy(r, s, user))
		return user;
	if (!replicated_lacks_spread(r, s))
		return NULL;
	for (const struct replicated_node *n = s->nodes; n < s->nodes + s->node_count; n++)
		if (replicated_is_new_zone(r, s, n->zone) && replicated_welcomes_copy(r, s, n) &&
		    (best == NULL || n->free_bytes > best->free_bytes))
			best = n;
	return best;
}

static void add_copies(struct replicated_record *r, const struct replicated_situation *s)
{
	const struct census n = count_copies(r, s);
	const struct replicated_node *node;

	if (n.sources == 0 && !(s->is_new && r->epoch == 0))
		return;
	if ((node = choose_better_node(r, s)) != NULL)
		add_copy(r, node);
	for (int64_t i = n.wanted; i < r->wanted_copies && (node = choose_node(r, s)) != NULL; i++)
		add_copy(r, node);
}

/* ---- removal ---- */

static void retire_surplus(struct replicated_record *r, const struct replicated_situation *s)
{
	struct volume_copy *worst = NULL;
	int worst_sharing = 0;

	COPIES_FOR(c, r) {
		int sharing;

		if (!is_wanted(r, c, s) || strcmp(c->node, s->user) == 0)
			continue;
		sharing = count_in_zone(r, s, find_node(s, c->node)->zone);
		if (sharing > worst_sharing) {
			worst = c;
			worst_sharing = sharing;
		}
	}
	if (worst != NULL && replicated_may_lose(r, worst))
		worst->is_retiring = true;
}

/* Also one that is overdue or begins again: the cause may be a bad block in the current copy. */
static bool has_successor(const struct replicated_record *r, const struct volume_copy *old,
			  const struct replicated_situation *s)
{
	COPIES_FOR(c, r)
		if (c > old && c->state != COPY_CURRENT && !replicated_keeps_failing(c) &&
		    !c->is_away && !c->is_retiring && !find_node(s, c->node)->is_evacuating)
			return true;
	return false;
}

static bool can_renew(const struct replicated_record *r, const struct volume_copy *c,
		      const struct replicated_situation *s)
{
	return c->state == COPY_STALE && c->bytes != 0 &&
	       (c->predecessor == 0 || c->bytes == COPY_BYTES_LOST) && !s->is_kept &&
	       count_copies(r, s).sources > 0 && has_room(r, s, find_node(s, c->node));
}

/* The port stays, so that the filter covers the old export until it has ended. */
static void renew_copy(struct replicated_record *r, struct volume_copy *c)
{
	r->counter++;
	*c = (struct volume_copy){ .node = c->node,
				   .number = r->counter,
				   .predecessor = c->predecessor ?: c->number,
				   .state = COPY_STALE,
				   .is_empty = true,
				   .session = r->counter,
				   .address = c->address,
				   .problem = "",
				   .port = c->port };
}

static bool lacks_place_for_successor(const struct replicated_record *r,
				      const struct volume_copy *c,
				      const struct replicated_situation *s)
{
	return c->is_retiring && c->state != COPY_CURRENT && replicated_is_present(c) &&
	       count_copies(r, s).sources > 0 && c->unhealthy_s != 0 &&
	       s->now_s >= c->unhealthy_s + AWAIT_ROOM_S;
}

/*
 * No disk has space for a successor. Each block stays until its replacement has been read, but from
 * the first one on the copy is of no use if the source fails.
 */
static void keep_in_place(struct replicated_record *r, struct volume_copy *c,
			  const struct replicated_situation *s)
{
	const bool is_requested = strcmp(c->node, s->overwritten ?: "") == 0;

	if (!lacks_place_for_successor(r, c, s) || !(is_requested || replicated_is_unwritten(c)))
		return;
	c->is_retiring = false;
	c->needs_rewrite = true;
	c->state = COPY_STALE;
	c->session = ++r->counter;
}

/* The next comparison shows whether the other copies agree. */
static void reject_copy(struct replicated_record *r, struct volume_copy *c)
{
	c->is_retiring = true;
	if (replicated_is_unwritten(c))
		return;
	r->is_comparing |= r->differing_bytes > 0;
	r->differing_bytes = 0;
}

static bool may_end_without_successor(const struct replicated_record *r,
				      const struct volume_copy *c,
				      const struct replicated_situation *s)
{
	const struct replicated_node *n = find_node(s, c->node);

	return is_given_up_by(r, n, s) || (s->is_kept && c->is_retiring) ||
	       (n->is_evacuating && has_no_data(c) && c->predecessor == 0);
}

/*
 * Only a complete successor proves that the current copies can be read. Until then, the oldest stale
 * copies keep their data, one for each copy that is missing.
 */
static void give_up_copies(struct replicated_record *r, const struct replicated_situation *s)
{
	const struct census n = count_copies(r, s);
	const bool has_spare_node = choose_node(r, s) != NULL;
	const bool is_replaceable = has_spare_node || n.wanted >= r->wanted_copies;
	const bool awaits_successor =
		n.sound < r->wanted_copies && (has_spare_node || n.wanted > n.sound);
	int64_t missing = r->wanted_copies - n.sound;

	COPIES_FOR(c, r) {
		const bool is_sound =
			c->state == COPY_CURRENT && replicated_is_present(c) && is_wanted(r, c, s);
		const struct replicated_node *node = find_node(s, c->node);
		const bool is_reserve = missing > 0 && node != NULL && c->state != COPY_CURRENT &&
					(c->bytes != 0 || c->predecessor != 0);
		const bool needs_other_blocks = c->errors >= COPY_ERRORS_MAX && can_renew(r, c, s);

		if (strcmp(c->node, s->replaced) == 0 && n.sound > is_sound && c->predecessor == 0)
			reject_copy(r, c);
		if (c->state == COPY_CURRENT && n.sound == 0)
			c->is_retiring = false;
		/* A deleted Node keeps its file. */
		if (node != NULL && !replicated_may_lose(r, c))
			continue;
		if (c->state == COPY_REMOVED || is_wanted(r, c, s) ||
		    !(is_replaceable || must_go(r, c, s) || needs_other_blocks))
			continue;
		if (is_reserve && (awaits_successor || has_successor(r, c, s))) {
			missing--;
		} else if (missing > 0 && can_renew(r, c, s)) {
			renew_copy(r, c);
		} else if (is_reserve && !may_end_without_successor(r, c, s)) {
			keep_in_place(r, c, s);
			missing--;
		} else if (r->epoch == 0 ? s->is_new || n.sound > 0
					 : c->state != COPY_CURRENT && n.sources > 0) {
			c->state = COPY_REMOVED;
		} else if (c->state == COPY_CURRENT) {
			c->is_retiring = n.sound > 0 && (c->is_retiring || !awaits_successor);
		}
	}
	if (count_copies(r, s).sound > r->wanted_copies)
		retire_surplus(r, s);
}

/* An entry stays until its node has deleted the data, unless that node is gone or the list full. */
static void forget_removed(struct replicated_record *r, const struct replicated_situation *s)
{
	for (size_t i = r->count; i-- > 0;) {
		struct volume_copy *c = &r->copies[i];

		if (c->state == COPY_REMOVED && (find_node(s, c->node) == NULL ||
						 (c->is_away && r->count == REPLICATED_COPIES_MAX)))
			replicated_erase_copy(r, c);
	}
}

/* ---- after a restore of the masters ---- */

static bool lacks_stamp(const struct volume_copy *c, const struct replicated_situation *s)
{
	return c->state != COPY_REMOVED && c->stamp == 0 && !has_no_data(c) &&
	       find_node(s, c->node) != NULL;
}

/* NULL: no current copy is left to compare with, so any other may be older than that one was. */
static struct volume_copy *find_newest(struct replicated_record *r)
{
	struct volume_copy *newest = NULL;

	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && c->stamp > (newest != NULL ? newest->stamp : 0))
			newest = c;
	COPIES_FOR(c, r)
		if (newest != NULL && c->state != COPY_REMOVED && c->stamp > newest->stamp)
			newest = c;
	return newest;
}

/* Only a complete member of an array gets a new stamp, and a higher one whenever another has left. */
static void follow_stamps(struct replicated_record *r, const struct replicated_situation *s)
{
	struct volume_copy *waived = replicated_copy_on(r, s->replaced), *newest;

	if (waived != NULL && lacks_stamp(waived, s)) {
		waived->stamp = COPY_STAMP_WAIVED;
		waived->is_retiring = true;
	}
	COPIES_FOR(c, r)
		if (lacks_stamp(c, s))
			return;
	newest = find_newest(r);
	if (newest != NULL && newest->state != COPY_CURRENT) {
		newest->state = COPY_CURRENT;
		newest->session = ++r->counter;
		newest->is_retiring = newest->needs_rewrite = newest->is_empty = false;
		newest->percent = newest->stale_s = 0;
	}
	if (newest != NULL && newest->stamp > 1 && r->epoch == 0)
		r->epoch = ++r->counter; /* It has had a writer since. */
	COPIES_FOR(c, r) {
		if (c->state == COPY_CURRENT && c->stamp > 0 && c->stamp < newest->stamp) {
			c->state = COPY_STALE;
			c->session = ++r->counter;
		}
	}
	COPIES_FOR(c, r)
		c->stamp = 0;
	r->is_restored = false;
}

/* ---- the writer ---- */

static bool needs_writer(const struct replicated_record *r, const struct replicated_situation *s)
{
	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT ? c->is_retiring : replicated_is_present(c))
			return true;
	if (r->repair[0] != '\0' || s->is_read)
		return true;
	return r->is_comparing && !s->is_kept && count_copies(r, s).sources > 1;
}

static const char *choose_writer(const struct replicated_record *r,
				 const struct replicated_situation *s)
{
	if (!s->is_deleted && replicated_awaits_data(r))
		return s->source != NULL ? s->source->wanted_writer : "";
	if (s->is_deleted || s->is_new)
		return "";
	if (s->user[0] != '\0' || !needs_writer(r, s))
		return s->user;
	return choose_holder(r);
}

static int64_t plan_comparison(struct replicated_record *r, const struct replicated_situation *s)
{
	int64_t due_s;

	if (r->compared_s == 0 || r->compared_s > s->now_s + CLOCK_SKEW_S)
		r->compared_s = s->now_s;
	due_s = r->compare_every_s > 0 ? r->compared_s + r->compare_every_s : INT64_MAX;
	r->is_comparing |= s->wants_comparison || s->now_s >= due_s;
	return r->is_comparing ? INT64_MAX : due_s;
}

/* For a volume that has had a writer. These hold for any record, also for one that a user has edited. */
static void assert_data_is_kept(const struct replicated_record *before,
				const struct replicated_record *after,
				const struct replicated_situation *s)
{
	const bool has_source = count_copies(before, s).sources > 0;

	for (size_t i = 0; i < after->count; i++) {
		const struct volume_copy *c = &after->copies[i];

		if (i >= before->count) {
			ASSERT(c->state == COPY_STALE);
			continue;
		}
		/* Only the writer knows which copies are current. */
		ASSERT((c->state == COPY_CURRENT) == (before->copies[i].state == COPY_CURRENT));
		if (!has_source) /* A stale copy may be all that is left. */
			ASSERT(c->state == before->copies[i].state &&
			       c->number == before->copies[i].number);
	}
}

static void place_copies(struct replicated_record *r, const struct replicated_situation *s)
{
	const struct replicated_situation assessed = assess_growth(r, s);
	const struct replicated_record before = *r;

	give_up_copies(r, &assessed);
	add_copies(r, &assessed);
	if (r->epoch != 0)
		assert_data_is_kept(&before, r, &assessed);
}

int64_t replicated_decide(struct replicated_record *r, const struct replicated_situation *s)
{
	int64_t again_s = plan_comparison(r, s);

	note_health(r, s);
	if (r->writer[0] != '\0' && !s->writer_has_pods &&
	    (is_away(s, r->writer) || r->own_connection == CONNECTION_BLOCKED))
		r->writer = r->writer_address = r->writer_problem = "";
	if (r->writer[0] == '\0')
		r->own_connection = CONNECTION_USUAL;
	if (r->is_restored)
		follow_stamps(r, s);
	if (!s->is_deleted && !r->is_restored)
		place_copies(r, s);
	COPIES_FOR(c, r) {
		if (s->is_deleted && r->writer[0] == '\0')
			c->state = COPY_REMOVED;
		if (c->is_retiring && c->unhealthy_s + AWAIT_ROOM_S > s->now_s)
			again_s = min(again_s, c->unhealthy_s + AWAIT_ROOM_S);
		if (replacement_time(r, c) > s->now_s)
			again_s = min(again_s, replacement_time(r, c));
	}
	forget_removed(r, s);
	r->wanted_writer = choose_writer(r, s);
	return again_s;
}

/* ---- what users read ---- */

static void describe_copy(struct buf *out, const struct volume_copy *c, bool is_needed)
{
	if (c->is_away && is_needed)
		buf_printf(out, "; waiting for node %s, which has the newest data", c->node);
	else if (c->is_away)
		buf_printf(out, "; node %s is away", c->node);
	else if (c->problem[0] != '\0')
		buf_printf(out, "; node %s: %s", c->node, c->problem);
	else if (c->bytes == 0)
		buf_printf(out, "; node %s creates its copy", c->node);
	else if (replicated_keeps_failing(c))
		buf_printf(out,
			   "; the disk of node %s keeps failing (I/O errors: %lld, stalls: %lld)",
			   c->node, (long long)c->errors, (long long)c->stalls);
	else if (c->needs_rewrite && !c->is_retiring)
		buf_printf(out, "; the copy on node %s is rewritten%s", c->node,
			   c->errors > 0 ? " after an I/O error of its disk" : "");
	else if (c->state == COPY_STALE && c->stalls > 0 && !c->is_retiring)
		buf_printf(out, "; the copy on node %s is stale, and its disk has stalled",
			   c->node);
	else if (c->state == COPY_SYNCING)
		buf_printf(out, "; the copy on node %s catches up", c->node);
	else if (c->state == COPY_STALE && c->is_retiring)
		buf_printf(out, "; node %s keeps its old copy until the new one is current",
			   c->node);
	else if (c->state == COPY_STALE)
		buf_printf(out, "; the copy on node %s is stale", c->node);
}

static bool can_return(const struct replicated_record *r, const struct replicated_situation *s)
{
	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && c->bytes != COPY_BYTES_LOST &&
		    find_node(s, c->node) != NULL)
			return true;
	return false;
}

/* As after the restore of a backup from before an expansion. A new copy is then too small to join. */
static bool has_outgrown_claim(const struct replicated_record *r)
{
	COPIES_FOR(c, r)
		if (c->state == COPY_STALE && c->bytes >= replicated_joining_bytes(r) &&
		    c->bytes < replicated_usable_bytes(r))
			return true;
	return false;
}

/* A copy that only cannot grow still works. */
static bool has_failure(const struct replicated_record *r)
{
	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && (replicated_keeps_failing(c) ||
						 (c->problem[0] != '\0' && c->bytes >= r->bytes)))
			return true;
	return r->writer_problem[0] != '\0' || r->repair[0] != '\0';
}

static void describe_dispute(struct buf *out, const struct replicated_record *r)
{
	if (!replicated_is_disputed(r))
		return;
	buf_printf(out, "; the copies differ in up to %lld KiB",
		   (long long)(r->differing_bytes >> 10));
	COPIES_FOR(c, r)
		if (c->state == COPY_STALE && !replicated_may_lose(r, c))
			buf_printf(out, "; the copy on node %s is not overwritten", c->node);
}

static void describe_fill(struct buf *out, const struct replicated_record *r,
			  const struct replicated_situation *s)
{
	if (r->filled_s != 0)
		buf_add_str(out, "; the data is copied, and needs two current copies");
	else if (s->source == NULL || replicated_count_readable(s->source) == 0)
		buf_printf(out, "; the source %s is unavailable", r->source);
	else if (replicated_awaits_data(r))
		buf_printf(out, "; waiting for node %s to copy the data of %s", predict_filler(s),
			   r->source);
}

/* The node has no room for this volume, but would have without the data of deleted claims. */
static bool awaits_purge(const struct replicated_record *r, const struct replicated_situation *s,
			 const struct replicated_node *n, bool lacks_place)
{
	const struct volume_copy *c = replicated_copy_on(r, n->name);
	struct replicated_node purged = *n;

	if (n->purge_bytes == 0)
		return false;
	if (c != NULL && fails_to_grow(r, c))
		return n->free_bytes + n->purge_bytes >= r->bytes - c->bytes;
	purged.free_bytes += n->purge_bytes;
	if (c != NULL)
		return (c->bytes == 0 && has_no_data(c)) ||
		       (lacks_place && c->state == COPY_STALE && !has_room(r, s, n) &&
			has_room(r, s, &purged));
	return lacks_place && can_take_copy(r, s, &purged);
}

static void describe_kept_room(struct buf *out, const struct replicated_record *r,
			       const struct replicated_situation *s, bool lacks_place)
{
	for (const struct replicated_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
		if (!awaits_purge(r, s, n, lacks_place))
			continue;
		buf_printf(out,
			   "; node %s keeps the data of deleted claims until it expires: 'tripod "
			   "volumes kept' lists it, and 'tripod volumes purge' frees its room now",
			   n->name);
		return;
	}
}

void replicated_describe(struct arena *a, struct replicated_record *r,
			 const struct replicated_situation *given)
{
	const struct replicated_situation assessed = assess_growth(r, given), *s = &assessed;
	const struct census n = count_copies(r, s);
	const bool lacks_place = n.wanted < r->wanted_copies && choose_node(r, s) == NULL;
	scoped_buf text = { 0 };

	if (s->is_kept) {
		r->phase = KEPT_PHASE;
		r->message = "the claim was deleted; 'tripod volumes purge' erases the data";
		return;
	}
	if (s->is_deleted)
		r->phase = "Deleting";
	else if (r->source[0] != '\0' || (s->is_new && r->epoch == 0 && n.sound < max(n.wanted, 2)))
		r->phase = "Pending";
	else if (n.sources == 0 || r->is_restored)
		r->phase = "Unavailable";
	else if (n.sources < r->wanted_copies || replicated_is_disputed(r) || has_failure(r))
		r->phase = "Degraded";
	else
		r->phase = "Healthy";
	if (r->source[0] != '\0' && !s->is_deleted)
		describe_fill(&text, r, s);
	COPIES_FOR(c, r) {
		if (r->is_restored && lacks_stamp(c, s))
			buf_printf(&text,
				   "; the masters were restored, and node %s may have the newest "
				   "data: start it, upgrade it if it runs an earlier release, "
				   "or delete its Node",
				   c->node);
		else if (c->state != COPY_REMOVED || s->is_deleted)
			describe_copy(&text, c, n.sources == 0 && c->state == COPY_CURRENT);
		if (lacks_place && lacks_place_for_successor(r, c, s) && replicated_may_lose(r, c))
			buf_printf(
				&text,
				"; to overwrite it, add the annotation " REPLICATED_OVERWRITE_NOTE
				"=%s",
				c->node);
	}
	if (!can_return(r, s) && !s->is_new && !s->is_deleted)
		buf_add_str(&text, "; no node of the cluster has a current copy: "
				   "'tripod volumes restore --lost' restores a backup, and 'tripod "
				   "volumes salvage' accepts a stale copy");
	else if (lacks_place && !s->is_deleted)
		buf_printf(&text, "; no further node can take a copy of %lld MiB",
			   (long long)(size_of_new_copy(r, s) >> 20));
	if (!s->is_deleted && (s->is_new || n.sources > 0))
		describe_kept_room(&text, r, s, lacks_place);
	if (has_outgrown_claim(r))
		buf_printf(&text,
			   "; the current copies have %lld MiB: expand the claim to that size",
			   (long long)(replicated_usable_bytes(r) >> 20));
	describe_dispute(&text, r);
	if (r->own_connection == CONNECTION_BLOCKED)
		buf_printf(&text, "; writes wait for the disk of node %s, so the pods must move",
			   r->writer);
	if (r->repair[0] != '\0')
		buf_add_str(&text, "; the volume is being repaired");
	if (r->writer_problem[0] != '\0')
		buf_printf(&text, "; node %s: %s", r->writer, r->writer_problem);
	r->message = text.len == 0 ? "" : arena_text(a, buf_bytes(&text)) + 2;
}
