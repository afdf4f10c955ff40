/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod volumes restore`, of a claim or of all that have lost their volume. The claims
 * that were saved at one moment go back together. [fields: unchecked]
 */
#include <stdio.h>

#include "api/machinery/condition.h"
#include "api/machinery/node_match.h"
#include "base/array.h"
#include "base/os/system_clock.h"
#include "cli/volumes/volumes.h"

#define PROBE_MS    60000
#define PROBE_POD_S 1800

static bool wants_latest(const struct claim_call *c)
{
	return strcmp(call_text(c->call, "backup") ?: "", "latest") == 0;
}

/* The bucket does not say which backups belong together. */
static bool wants_siblings(const struct claim_call *c)
{
	return !call_has(c->call, "alone") && !call_has(c->call, "as") && !wants_latest(c);
}

static void mention_newer(const struct claim_call *c, const struct value *chosen,
			  const struct value *newest)
{
	if (chosen == newest)
		return;
	progress("%s/%s: the newer %s is passed over, since %s not consistent. To restore it, run "
		 "'tripod volumes restore %s -n %s --backup %s'",
		 c->ns, c->name, backups_describe(c->a, newest),
		 value_true(value_get(newest, "consistent")) ? "one that was saved with it is"
							     : "it is",
		 c->name, c->ns, terminal_printable(c->a, value_get_cstr(c->a, newest, "id")));
}

/*
 * A StatefulSet replaces a deleted claim with an empty one, whose backups are then the newest. So
 * there is a default only if the last claim continues the data of the earlier ones.
 */
static struct err *choose_backup(const struct claim_call *c, const struct value **ret)
{
	const char *id = wants_latest(c) ? NULL : call_text(c->call, "backup");
	const struct value *newest = NULL;
	struct value backups;

	TRY(backups_list(c, c->ns, NULL, &backups));
	VALUE_FOR(backup, &backups)
		if (value_is(value_get(backup, "claim"), c->name) &&
		    (id == NULL || value_is(value_get(backup, "id"), id) ||
		     value_is(value_get(backup, "time"), id)))
			newest = backup;
	*ret = newest;
	if (newest == NULL)
		return err_new(ERR_NOT_FOUND, "the claim %s/%s has no %sbackup", c->ns, c->name,
			       id != NULL ? "such " : "");
	if (call_has(c->call, "backup"))
		return NULL;
	VALUE_FOR(backup, &backups)
		if (value_is(value_get(backup, "claim"), c->name) &&
		    !value_same_text(backup, newest, "uid") &&
		    !volume_claim_continues(value_get(newest, "template"),
					    value_get_bytes(backup, "uid")))
			return err_new(ERR_CONFLICT,
				       "several claims have had this name: choose a '--backup' "
				       "from 'tripod volumes backups %s -n %s'",
				       c->name, c->ns);
	*ret = backups_choose(&backups, (size_t)(newest - value_items(&backups)));
	mention_newer(c, *ret, newest);
	return NULL;
}

static const char *describe_choice(const struct claim_call *c, const struct value *backup)
{
	return wants_latest(c) ? "latest backup in the repository" : backups_describe(c->a, backup);
}

/* r->old is set. */
static struct err *plan_restore(const struct claim_call *c, const struct value *backup,
				struct replacement *r)
{
	const struct value *saved = value_get(backup, "template");

	r->claim = c->name;
	r->repository = value_get_cstr(c->a, backup, "secret");
	r->backup = wants_latest(c) ? "latest" : value_get_cstr(c->a, backup, "id");
	r->backup_uid = value_get_cstr(c->a, backup, "uid");
	r->template = volume_claim_template(c->a, value_empty(&r->old) ? saved : &r->old);
	if (call_has(c->call, "as")) /* Labels and annotations may tie it to an application. */
		value_remove(&r->template, "metadata");
	if (volume_claim_is_block(saved) != volume_claim_is_block(&r->template))
		return err_new(ERR_CONFLICT, "the backup has another volumeMode than the claim");
	progress("restoring %s/%s from the %s", c->ns, c->name, describe_choice(c, backup));
	return NULL;
}

/* The claims and backups of one restore. */
struct restore_set {
	struct claim_call calls[VOLUME_GROUP_MAX];
	const struct value *backups[VOLUME_GROUP_MAX];
	struct replacement replacements[VOLUME_GROUP_MAX];
	size_t count;
};

static void add_to_set(struct restore_set *set, const struct claim_call *c,
		       const struct value *backup, struct replacement r)
{
	ASSERT(set->count < VOLUME_GROUP_MAX);
	set->calls[set->count] = *c;
	set->backups[set->count] = backup;
	set->replacements[set->count++] = r;
}

static struct err *restore_set(struct restore_set *set)
{
	for (size_t i = 0; i < set->count; i++)
		TRY(plan_restore(&set->calls[i], set->backups[i], &set->replacements[i]));
	return replace_volumes(set->calls, set->replacements, set->count);
}

static struct err *add_siblings(const struct claim_call *c, struct restore_set *set)
{
	const struct value *own = set->backups[0];
	struct value backups;

	if (value_get(own, "moment") == NULL)
		return err_new(ERR_CONFLICT, "no other claim was saved with the %s",
			       backups_describe(c->a, own));
	TRY(backups_list(c, c->ns, NULL, &backups));
	VALUE_FOR(backup, &backups) {
		struct claim_call sibling = *c;
		struct replacement r = { .follows = !call_has(c->call, "together") };

		if (!backups_share_moment(backup, own) || value_same_text(backup, own, "claim") ||
		    set->count == VOLUME_GROUP_MAX)
			continue;
		sibling.name = value_get_cstr(c->a, backup, "claim");
		TRY(claim_check_name(sibling.name));
		TRY(object_get(c, claim_path(c, CLAIMS, sibling.name), &r.old));
		progress("%s/%s goes back too, to the %s", c->ns, sibling.name,
			 backups_describe(c->a, backup));
		add_to_set(set, &sibling, backup, r);
	}
	if ((int64_t)set->count != value_integer(value_get(own, "claims")))
		return err_new(ERR_NOT_FOUND,
			       "not all claims still have their backup of that moment: choose "
			       "another '--backup', or restore this claim '--alone'");
	return NULL;
}

/* The newest backup of the claim that was taken together with others; NULL = none. */
static const struct value *find_last_shared(const struct value *backups, const struct claim_call *c)
{
	const struct value *found = NULL;

	VALUE_FOR(backup, backups)
		if (value_is(value_get(backup, "claim"), c->name) &&
		    value_is(value_get(backup, "namespace"), c->ns) &&
		    !value_empty(value_get(backup, "with")))
			found = backup;
	return found;
}

static void warn_of_mixed_moments(const struct claim_call *c, const struct value *shared)
{
	progress("warning: %s/%s may not match %s afterwards. To restore them to one moment, run "
		 "'tripod volumes restore %s -n %s --backup %s'",
		 c->ns, c->name, backups_name_siblings(c->a, shared), c->name, c->ns,
		 terminal_printable(c->a, value_get_cstr(c->a, shared, "id")));
}

static struct err *warn_if_alone(const struct claim_call *c, const struct value *backup)
{
	struct value backups;

	if (value_empty(value_get(backup, "with"))) {
		TRY(backups_list(c, c->ns, c->name, &backups));
		backup = find_last_shared(&backups, c);
	}
	if (backup != NULL)
		warn_of_mixed_moments(c, backup);
	return NULL;
}

static struct err *confirm_restart(const struct claim_call *c, const struct restore_set *set)
{
	const char *sentence =
		set->count > 1
			? arena_printf(c->a,
				       "the pods of these %zu claims are restarted with the data "
				       "of %s ('--alone' restores only %s)",
				       set->count,
				       terminal_printable(
					       c->a, value_get_cstr(c->a, set->backups[0], "time")),
				       c->name)
			: arena_printf(
				  c->a,
				  "the pods of the claim are restarted with the data of the %s",
				  describe_choice(c, set->backups[0]));

	for (size_t i = 0; i < set->count; i++)
		if (!value_empty(&set->replacements[i].old))
			return confirm_destruction(c->call, sentence);
	return NULL;
}

static struct err *restore_claim(const struct claim_call *c)
{
	const char *as = call_text(c->call, "as"), *slash = as != NULL ? strchr(as, '/') : NULL;
	struct claim_call target = *c;
	struct restore_set set = { 0 };
	struct replacement r = { 0 };
	const struct value *backup;
	bool resumed;

	target.name = slash != NULL ? slash + 1 : as ?: c->name;
	target.ns = slash != NULL ? arena_strndup(c->a, as, (size_t)(slash - as)) : c->ns;
	TRY(claim_check_name(target.ns) ?: claim_check_name(target.name));
	TRY(replace_resume(&target, &resumed));
	if (resumed)
		return NULL;
	TRY(choose_backup(c, &backup));
	TRY(object_get(c, claim_path(&target, CLAIMS, target.name), &r.old));
	if (!value_empty(&r.old) && as != NULL)
		return err_new(ERR_CONFLICT, "the claim %s/%s exists", target.ns, target.name);
	add_to_set(&set, &target, backup, r);
	if (call_has(c->call, "together") ||
	    (wants_siblings(c) && value_get(backup, "moment") != NULL))
		TRY(add_siblings(c, &set));
	else if (as == NULL)
		TRY(warn_if_alone(c, backup));
	else if (!value_empty(value_get(backup, "with")) && !wants_latest(c))
		progress("for the same moment, restore %s with '--backup %s'",
			 backups_name_siblings(c->a, backup),
			 terminal_printable(c->a, value_get_cstr(c->a, backup, "time")));
	return confirm_restart(c, &set) ?: restore_set(&set);
}

/* ---- --lost ---- */

struct candidate {
	struct claim_call c;
	enum {
		CANDIDATE_SKIPPED,
		CANDIDATE_PROBED,
		CANDIDATE_INTACT,
		CANDIDATE_LOST,
		CANDIDATE_RESTORED
	} state;
	bool is_empty; /* It is lost only by that sign, and may be meant to be empty. */
	const struct value *backup, *newest;
	const struct value *shared; /* See find_last_shared. */
	struct replacement replacement;
	struct value users;
	const struct value *waiting; /* A user whose node cannot set up its volumes; NULL = none. */
};

static struct err *set_verdict(struct candidate *k, bool is_empty)
{
	const struct value patch = volume_claim_verified_patch(k->c.a, &k->replacement.old);

	k->state = is_empty ? CANDIDATE_LOST : CANDIDATE_INTACT;
	k->is_empty = is_empty;
	progress("%s/%s: the volume %s", k->c.ns, k->c.name, is_empty ? "is empty" : "has data");
	if (is_empty || !volume_claim_is_unverified(&k->replacement.old))
		return NULL;
	return object_request(&k->c, "PATCH", claim_path(&k->c, CLAIMS, k->c.name), &patch, NULL);
}

static struct err *check_node_is_ready(struct arena *a, const struct value *node)
{
	if (condition_is(value_get(node, "status"), "Ready", "True"))
		return NULL;
	return err_new(ERR_CONFLICT,
		       "node %s is not ready and may have the data: start it, or delete its Node",
		       metadata_name(a, node));
}

/* A machine that is only down has newer data than the backup. */
static struct err *check_nodes_of_volume(const struct candidate *k)
{
	scoped_arena a = { 0 };
	const struct claim_call c = claim_call_in(&k->c, &a);
	const char *name = value_cstr(&a, value_path(&k->replacement.old, "spec.volumeName"));
	const struct value *affinity;
	struct value volume, nodes;

	TRY(claim_check_name(name));
	TRY(object_get(&c, arena_printf(&a, "/api/v1/persistentvolumes/%s", name), &volume));
	affinity = value_path(&volume, "spec.nodeAffinity.required");
	if (affinity == NULL)
		return NULL;
	TRY(object_list(&c, "/api/v1/nodes", &nodes));
	VALUE_FOR(node, &nodes)
		if (node_selected(&a, node, affinity))
			TRY(check_node_is_ready(&a, node));
	return NULL;
}

/* The phase stays Running when a new machine takes the name of the pod's node. */
static bool has_running_container(const struct value *pod)
{
	static const char *const lists[] = { "status.initContainerStatuses",
					     "status.containerStatuses" };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		VALUE_FOR(container, value_path(pod, lists[i]))
			if (value_path(container, "state.running") != NULL)
				return true;
	return false;
}

/* A pod that has the volume may keep a holder from mounting it. Pods outlast their Node a while. */
static struct err *probe_users(struct candidate *k)
{
	const struct claim_call *c = &k->c;

	TRY(users_list(c, &k->users));
	VALUE_FOR(pod, &k->users) {
		const char *name = value_cstr(c->a, value_path(pod, "spec.nodeName"));
		const struct value *phase = value_path(pod, "status.phase");
		struct value node = value_null();
		bool is_empty;
		struct err *e;

		if (name[0] != '\0')
			TRY(object_get(c, arena_printf(c->a, "/api/v1/nodes/%s", name), &node));
		if (value_empty(&node) || metadata_is_deleting(pod))
			continue;
		TRY(check_node_is_ready(c->a, &node));
		e = holder_inspect(c, metadata_name(c->a, pod), c->name, (struct wait){ 0 },
				   &is_empty);
		if (e == NULL)
			return set_verdict(k, is_empty);
		if (has_running_container(pod))
			return err_wrap(e,
					"a pod runs with it; if its node is lost, delete the Node");
		TRY(error_unless(e, ERR_TIMEOUT));
		if (value_is(phase, "Pending") || value_is(phase, "Running")) {
			k->waiting = pod;
			k->replacement.node = name;
		}
	}
	return NULL;
}

static bool is_occupied(const struct candidate *k)
{
	return k->state == CANDIDATE_PROBED && k->waiting != NULL &&
	       metadata_controller(k->waiting) != NULL &&
	       value_list_has(value_path(&k->replacement.old, "spec.accessModes"),
			      BYTES_STR("ReadWriteOncePod"));
}

static struct err *confirm_removals(const struct claim_call *c, const struct candidate *all,
				    size_t count)
{
	bool any = false;

	for (size_t i = 0; i < count; i++) {
		if (!is_occupied(&all[i]))
			continue;
		any = true;
		progress("%s/%s: occupied by pod %s, which waits for its volumes", all[i].c.ns,
			 all[i].c.name, metadata_name(c->a, all[i].waiting));
	}
	return any ? confirm_destruction(c->call,
					 "these pods will be deleted to examine their claims")
		   : NULL;
}

/*
 * A pod that waits for another volume would make this one seem lost. Its successor is not scheduled
 * while the holder exists.
 */
static struct err *remove_occupant(const struct candidate *k)
{
	struct arena *a = k->c.a;

	return object_remove(&k->c, claim_path(&k->c, "pods", metadata_name(a, k->waiting)),
			     metadata_uid(a, k->waiting));
}

/* A claim that was moved or restored may have no backup of its own yet. */
static struct err *examine_claim(struct candidate *k)
{
	const struct value *claim = &k->replacement.old;
	const struct claim_call *c = &k->c;
	bool resumed;

	TRY(object_remove(c, claim_path(c, "pods", claim_derived_name(c, "probe")), NULL));
	TRY(replace_resume(c, &resumed));
	TRY(object_get(c, claim_path(c, CLAIMS, c->name), &k->replacement.old));
	if (resumed || value_empty(claim) || metadata_is_deleting(claim))
		return NULL;
	if (!volume_claim_continues(claim, value_get_bytes(k->newest, "uid"))) {
		progress("%s/%s: skipped, since only an earlier claim of this name has backups",
			 c->ns, c->name);
		return NULL;
	}
	k->state = CANDIDATE_PROBED;
	TRY(probe_users(k));
	return k->state == CANDIDATE_PROBED ? check_nodes_of_volume(k) : NULL;
}

static struct err *begin_probe(const struct candidate *k)
{
	const struct claim_call *c = &k->c;
	/* If the command is interrupted, the holder must not keep the volume from its pods. */
	struct value spec = OBJECT_OF(c->a, { "activeDeadlineSeconds", value_int(PROBE_POD_S) });

	/* A disk that is attached for the waiting pod would seem lost on any other node. */
	if (k->waiting != NULL)
		value_set_str(c->a, &spec, "nodeName", k->replacement.node);
	return holder_create(c, claim_derived_name(c, "probe"),
			     (const struct value *[]){ &k->replacement.old, NULL }, &spec);
}

static struct err *end_probe(struct candidate *k, struct wait mount)
{
	const struct claim_call *c = &k->c;
	const char *holder = claim_derived_name(c, "probe");
	bool is_empty = false;
	scoped_err struct err *e = holder_inspect(c, holder, c->name, mount, &is_empty);

	/* A node that has failed meanwhile would not confirm the deletion. */
	TRY(error_unless(object_request(c, "DELETE", claim_path(c, "pods", holder), NULL, NULL),
			 ERR_NOT_FOUND));
	if (e != NULL)
		TRY(check_nodes_of_volume(k));
	TRY(object_remove(c, claim_path(c, "pods", holder), NULL));
	if (e == NULL)
		return set_verdict(k, is_empty);
	TRY(e->code == ERR_TIMEOUT ? probe_users(k) : err_new(e->code, "%s", e->message));
	if (k->state == CANDIDATE_PROBED) {
		k->state = CANDIDATE_LOST;
		progress("%s/%s: %s", c->ns, c->name, e->message);
	}
	return NULL;
}

/* One claim does not keep the others from being restored. */
static void report_failure(struct candidate *k, struct err *e)
{
	if (e == NULL)
		return;
	progress("error: %s/%s: %s", k->c.ns, k->c.name, e->message);
	k->c.call->status = 1;
	k->state = CANDIDATE_SKIPPED;
	err_free(e);
}

/* The volumes of one pod must be on one node. */
static const char *find_shared_node(const struct candidate *first, const struct candidate *end,
				    const struct candidate *k)
{
	for (; first < end; first++)
		VALUE_FOR(pod, &k->users)
			if (first->state == CANDIDATE_RESTORED &&
			    strcmp(first->c.ns, k->c.ns) == 0 &&
			    volume_name_of_claim(k->c.a, pod, first->c.name) != NULL)
				return first->replacement.node;
	return NULL;
}

/* Each name of a claim, with the backup to restore. */
static struct err *list_candidates(const struct claim_call *c, struct candidate **ret,
				   size_t *ret_count)
{
	struct value backups, seen = value_object();

	TRY(backups_list(c, call_text(c->call, "namespace"), NULL, &backups));
	for (size_t i = value_count(&backups); i-- > 0;) {
		struct candidate k = { *c, .newest = value_at(&backups, i) };
		const char *path;

		k.c.ns = value_get_cstr(c->a, k.newest, "namespace");
		k.c.name = value_get_cstr(c->a, k.newest, "claim");
		TRY(claim_check_name(k.c.ns) ?: claim_check_name(k.c.name));
		path = claim_path(&k.c, CLAIMS, k.c.name);
		if (value_get(&seen, path) != NULL)
			continue;
		value_set(c->a, &seen, path, value_bool(true));
		k.backup = wants_latest(c) ? k.newest : backups_choose(&backups, i);
		k.shared = find_last_shared(&backups, &k.c);
		ARENA_GROW_BY_COUNT(c->a, *ret, *ret_count);
		(*ret)[(*ret_count)++] = k;
	}
	return NULL;
}

static bool is_lost_with(const struct candidate *k, const struct candidate *other)
{
	return other->state == CANDIDATE_LOST &&
	       (other == k || backups_share_moment(k->backup, other->backup));
}

static bool survives_beside(const struct candidate *k, const struct candidate *other)
{
	return k->state == CANDIDATE_LOST && other->state == CANDIDATE_INTACT &&
	       backups_share_moment(k->backup, other->backup);
}

/* Their old volumes are kept. An empty volume is too weak a sign to take newer data out of use. */
static void join_survivors(struct candidate *all, size_t count)
{
	for (struct candidate *k = all; k < all + count; k++) {
		for (struct candidate *other = all; other < all + count && !k->is_empty; other++) {
			if (!survives_beside(k, other))
				continue;
			other->state = CANDIDATE_LOST;
			other->replacement.follows = true;
			progress("%s/%s goes back too, since it was saved with %s; '--alone' "
				 "leaves it as it is",
				 other->c.ns, other->c.name, k->c.name);
		}
	}
	for (struct candidate *k = all; k < all + count; k++)
		for (const struct candidate *other = all; other < all + count; other++)
			if (survives_beside(k, other))
				report_failure(k,
					       err_new(ERR_CONFLICT,
						       "it was saved with %s, which has newer "
						       "data: run 'tripod volumes restore %s -n "
						       "%s' for both to go back, or add '--alone'",
						       other->c.name, k->c.name, k->c.ns));
}

/* A sibling may have a later backup, or stay as it is. */
static void warn_unless_whole(const struct candidate *all, size_t count, const struct candidate *k)
{
	size_t lost = 0;

	if (k->shared == NULL)
		return;
	for (size_t i = 0; i < count; i++)
		lost += is_lost_with(k, &all[i]);
	if (wants_latest(&k->c) || lost <= value_count(value_get(k->shared, "with")))
		warn_of_mixed_moments(&k->c, k->shared);
}

/* Restores the candidate, and the later ones that have its moment. */
static void restore_moment(struct candidate *k, const struct candidate *end)
{
	struct candidate *members[VOLUME_GROUP_MAX];
	struct restore_set set = { 0 };
	size_t count = 0;
	struct err *e;

	for (struct candidate *m = k; m < end && count < VOLUME_GROUP_MAX; m++) {
		if (!is_lost_with(k, m))
			continue;
		members[count++] = m;
		add_to_set(&set, &m->c, m->backup, m->replacement);
	}
	e = restore_set(&set);
	for (size_t i = 0; i < count; i++) {
		members[i]->state = e == NULL ? CANDIDATE_RESTORED : CANDIDATE_SKIPPED;
		members[i]->replacement = set.replacements[i];
	}
	report_failure(k, e);
}

static struct err *restore_lost(const struct claim_call *c)
{
	struct wait mount = claim_wait(c, "the volumes that still exist to be mounted");
	struct candidate *all = NULL;
	size_t count = 0, lost = 0;

	TRY(list_candidates(c, &all, &count));
	for (size_t i = 0; i < count; i++)
		report_failure(&all[i], examine_claim(&all[i]));
	TRY(confirm_removals(c, all, count));
	for (size_t i = 0; i < count; i++)
		if (all[i].state == CANDIDATE_PROBED)
			report_failure(&all[i], begin_probe(&all[i]));
	for (size_t i = 0; i < count; i++)
		if (is_occupied(&all[i]))
			report_failure(&all[i], remove_occupant(&all[i]));
	mount.within_ms = min(mount.within_ms, (uint64_t)PROBE_MS);
	mount.begun_ms = system_monotonic_ms();
	for (size_t i = 0; i < count; i++)
		if (all[i].state == CANDIDATE_PROBED)
			report_failure(&all[i], end_probe(&all[i], mount));
	if (wants_siblings(c))
		join_survivors(all, count);
	for (size_t i = 0; i < count; i++) {
		if (all[i].state != CANDIDATE_LOST)
			continue;
		lost++;
		mention_newer(&all[i].c, all[i].backup, all[i].newest);
		warn_unless_whole(all, count, &all[i]);
	}
	if (lost == 0) {
		if (c->call->status == 0)
			printf("There is no claim to restore.\n");
		return NULL;
	}
	TRY(confirm_destruction(
		c->call,
		arena_printf(c->a, "%zu of the claims will be restored to new volumes", lost)));
	for (size_t i = 0; i < count; i++) {
		struct candidate *k = &all[i];

		if (k->state != CANDIDATE_LOST)
			continue;
		k->replacement.node = find_shared_node(all, all + count, k) ?: k->replacement.node;
		restore_moment(k, all + count);
	}
	return NULL;
}

struct err *run_volumes_restore(struct call *call)
{
	bool lost = call_has(call, "lost");
	scoped_masters masters = { 0 };
	struct claim_call c;

	if (lost == (call->arguments[0] != NULL))
		return err_new(ERR_BAD_REQUEST, "give either a claim or '--lost'");
	TRY(claim_call_open(call, &masters, &c));
	if (lost && call_has(call, "backup") && !wants_latest(&c))
		return err_new(ERR_BAD_REQUEST, "the ID of a backup needs a claim");
	if (call_has(call, "together") && wants_latest(&c))
		return err_new(ERR_BAD_REQUEST,
			       "option '--together' cannot be used with '--backup latest'");
	return lost ? restore_lost(&c) : restore_claim(&c);
}
