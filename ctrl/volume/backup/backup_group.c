/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: which claims are saved together, when, and by whose key. [fields: unchecked]
 *
 * The keys of siblings decide from the same cache, and so agree without talking to each other.
 */
#include "base/backoff.h"
#include "ctrl/volume/backup/backups.h"

#define RETRY_MS     60000
#define RETRY_MS_MAX 3600000
#define SKIPPED_MS   3600000
/* Before any time of a schedule. */
#define DUE_ON_REQUEST INT64_MIN
#define DUE_AT_ONCE    0

int64_t backup_due_ms(const struct backup_repository *r, const struct backup_claim *c)
{
	const int64_t last_ms = backup_repository_number(r, "attemptMs");
	const int64_t failures = backup_repository_number(r, "failures");
	const int64_t skips = backup_repository_number(r, "skips");
	const int64_t start_ms = backup_repository_number(r, "startMs");
	int64_t pause_ms = c->interval_ms;

	if (c->problem != NULL)
		return INT64_MAX;
	if (c->request[0] != '\0')
		return DUE_ON_REQUEST;
	if (c->interval_ms == 0)
		return INT64_MAX;
	if (last_ms <= 0 && c->is_default && start_ms <= r->rc->now_ms + BACKUP_SPREAD_MS)
		return max(start_ms, DUE_AT_ONCE);
	/* The backups have left the cluster with their node. */
	if (failures == 0 && skips == 0 && backup_list_newest(r, false) != NULL &&
	    backup_store_is_gone(r))
		return DUE_AT_ONCE;
	if (skips > 0 && !c->is_default)
		return DUE_AT_ONCE;
	if (skips > 0)
		pause_ms = (int64_t)backoff_after((uint64_t)skips, SKIPPED_MS, (uint64_t)pause_ms);
	if (failures > 0)
		pause_ms = min(pause_ms,
			       (int64_t)backoff_after((uint64_t)failures, RETRY_MS, RETRY_MS_MAX));
	/* An attempt far in the future was dated by a wrong clock. */
	if (last_ms <= 0 || last_ms > r->rc->now_ms + pause_ms)
		return DUE_AT_ONCE;
	return last_ms + pause_ms;
}

/* The one that was due first, so that the driver stays when others become due during its task. */
const struct backup_member *backup_group_driver(const struct backup_group *g)
{
	const struct backup_member *first = g->members;
	int64_t first_ms = INT64_MAX;

	for (const struct backup_member *m = g->members; m < g->members + g->count; m++) {
		const int64_t due_ms = backup_due_ms(&m->repository, &m->claim);

		if (due_ms < first_ms || (due_ms == first_ms &&
					  strcmp(m->claim.row->name, first->claim.row->name) < 0)) {
			first = m;
			first_ms = due_ms;
		}
	}
	return first_ms <= first->repository.rc->now_ms ? first : NULL;
}

/* ---- the pod ---- */

bool backup_pod_has_ended(const struct cache_row *pod)
{
	return pod->phase == POD_SUCCEEDED || pod->phase == POD_FAILED;
}

static bool is_running(const struct cache_row *pod)
{
	return pod->phase == POD_RUNNING && !pod->deleting;
}

static bool is_better_user(const struct cache_row *pod, const struct cache_row *other)
{
	if (is_running(pod) != is_running(other))
		return is_running(pod);
	if (pod->created_s != other->created_s)
		return pod->created_s < other->created_s;
	return strcmp(pod->uid, other->uid) < 0;
}

/* Not the claim's holder, which has the name of the repository. */
static const struct cache_row *find_user(const struct backup_member *m)
{
	const struct cache_kind *pods = reconcile_kind(m->repository.rc, KIND_POD);
	const struct cache_row *best = NULL, *claim = m->claim.row;
	struct cache_cursor at;

	for (const struct cache_row *p = cache_in_ns(pods, claim->ns, &at); p != NULL;
	     p = cache_next(&at)) {
		if (strcmp(p->name, m->repository.row->name) == 0 || backup_pod_has_ended(p) ||
		    volume_use(p, claim->name) == CLAIM_UNUSED)
			continue;
		if (best == NULL || is_better_user(p, best))
			best = p;
	}
	return best;
}

static bool has_named_item(const struct value *list, const struct value *volume)
{
	VALUE_FOR(item, list)
		if (value_same_text(item, volume, "name"))
			return true;
	return false;
}

static bool is_mounted(const struct value *pod, const struct value *volume)
{
	static const char *const lists[] = { "spec.containers", "spec.initContainers" };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		VALUE_FOR(container, value_path(pod, lists[i]))
			if (has_named_item(value_get(container, "volumeMounts"), volume) ||
			    has_named_item(value_get(container, "volumeDevices"), volume))
				return true;
	return false;
}

/* "" for another kind of volume. */
static const char *name_claim(struct arena *a, const struct cache_row *pod,
			      const struct value *volume)
{
	if (value_get(volume, "ephemeral") != NULL)
		return arena_printf(a, "%s-%s", pod->name, value_get_cstr(a, volume, "name"));
	return value_cstr(a, value_path(volume, "persistentVolumeClaim.claimName"));
}

/* ---- the members ---- */

static bool has_member(const struct backup_group *g, const struct cache_row *claim)
{
	for (size_t i = 0; i < g->count; i++)
		if (g->members[i].claim.row == claim)
			return true;
	return false;
}

/* False: the claim gets no backups, or only by itself. */
static bool read_member(const struct backup_repository *r, const struct cache_row *claim,
			struct backup_member *ret)
{
	if (!backup_repository_read(r->rc, backup_repository_find(r, claim), &ret->repository))
		return false;
	ret->repository.target = r->target;
	return backup_repository_claim(&ret->repository, &ret->claim) &&
	       ret->claim.problem == NULL && !backup_claim_is_shared(&ret->claim) &&
	       !backup_list_is_full(&ret->repository, &ret->claim);
}

/* In the order of the pod's volumes. */
static void list_candidates(const struct backup_repository *r, struct backup_group *all)
{
	const struct cache_kind *claims = reconcile_kind(r->rc, KIND_PERSISTENT_VOLUME_CLAIM);
	const struct value *pod = cache_read(r->rc->arena, all->pod);

	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		const struct cache_row *claim =
			cache_get(claims, all->pod->ns, name_claim(r->rc->arena, all->pod, volume));
		struct backup_member m;

		if (all->count == VOLUME_GROUP_MAX)
			break;
		if (claim != NULL && !has_member(all, claim) && read_member(r, claim, &m) &&
		    is_mounted(pod, volume) && find_user(&m) == all->pod)
			all->members[all->count++] = m;
	}
}

/* A claim without a schedule follows only requests, and not even those of siblings if it is `off`. */
static bool comes_along(const struct backup_claim *c, const struct backup_claim *driver)
{
	return c->interval_ms > 0 || c->request[0] != '\0' ||
	       (driver->request[0] != '\0' && !c->is_off);
}

void backup_group_find(const struct backup_repository *r, const struct backup_claim *c,
		       struct backup_group *ret)
{
	struct backup_group all = { 0 };

	*ret = (struct backup_group){ .count = 1 };
	ret->members[0].repository = *r;
	ret->members[0].claim = *c;
	ret->members[0].repository.state = value_copy(r->rc->arena, &r->state);
	ret->members[0].claim.status = value_copy(r->rc->arena, &c->status);
	ret->pod = all.pod = find_user(&ret->members[0]);
	if (all.pod != NULL)
		list_candidates(r, &all);
	if (!has_member(&all, c->row))
		return;
	for (const struct backup_member *m = all.members; m < all.members + all.count; m++)
		if (m->claim.row != c->row && comes_along(&m->claim, c))
			ret->members[ret->count++] = *m;
}

bool backup_is_due_in_group(const struct backup_repository *r, const struct backup_claim *c)
{
	struct backup_group g;

	backup_group_find(r, c, &g);
	return backup_group_driver(&g) != NULL;
}
