/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: gives a claim that asks for backups a repository, or says why it gets none. A key is a claim.
 * [fields: unchecked]
 */
#include <stdlib.h>
#include <strings.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/input/human_time.h"
#include "api/machinery/selector.h"
#include "base/limits.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/backup/backups.h"
#include "ctrl/volume/provisioner.h"
#include "proto/out/k8s_numbers.h"

#define MINUTE_MS         INT64_C(60000)
#define DAY_MS            (MINUTE_MS * 60 * 24)
#define REMIND_MS         (30 * MINUTE_MS) /* Events last for an hour. */
#define DEFAULT_AGE_MS    (45 * MINUTE_MS) /* A younger claim gets no default backup. */
#define DEFAULT_FREEZE_MS 5000
#define DEFAULT_KEEP      "7"
#define DEFAULT_RETAIN    "30d"
#define DAILY_DAYS_MAX    7

/* ---- annotations ---- */

struct policy_reader {
	struct arena *a;
	struct backup_claim *claim;
	const struct value *storage_class;
};

static const char *read_note(const struct policy_reader *p, const char *key, const char *preset)
{
	const struct value *note = volume_backup_setting(p->claim->object, p->storage_class, key);

	return note != NULL ? value_cstr(p->a, note) : preset;
}

/* "off" gives 0 where it is the preset. */
static int64_t read_duration(const struct policy_reader *p, const char *key, const char *preset,
			     int64_t least_ms, int64_t most_ms)
{
	const char *text = read_note(p, key, preset);
	int64_t ms;

	if (strcmp(preset, "off") == 0 && strcasecmp(text, "off") == 0)
		return 0;
	if (human_duration_parse(text, &ms) && ms >= least_ms && ms <= most_ms)
		return ms;
	p->claim->problem = arena_printf(p->a, "the annotation %s must be a duration from %s to %s",
					 key, human_duration_text(p->a, least_ms),
					 human_duration_text(p->a, most_ms));
	return 0;
}

static int64_t read_count(const struct policy_reader *p, const char *key, const char *preset)
{
	char *end;
	const int64_t count = strtoll(read_note(p, key, preset), &end, 10);

	if (*end != '\0' || count < 1 || count > LIMIT_VOLUME_BACKUPS)
		p->claim->problem =
			arena_printf(p->a, "the annotation %s must be a number from 1 to %d", key,
				     (int)LIMIT_VOLUME_BACKUPS);
	return count;
}

static bool is_bound(struct bytes key)
{
	return bytes_eq_str(key, VOLUME_BACKUP_MIN_KEEP_NOTE) ||
	       bytes_eq_str(key, VOLUME_BACKUP_MIN_AGE_NOTE) ||
	       bytes_eq_str(key, VOLUME_BACKUP_MAX_RETAIN_NOTE);
}

/*
 * Without a minimum age of its class, a claim keeps what a daily schedule of that class would keep, up to
 * a week. Returns the least retention.
 */
static int64_t protect_daily_backups(const struct policy_reader *p)
{
	struct backup_claim alone = { 0 };
	const struct policy_reader class = { p->a, &alone, p->storage_class };
	const int64_t days = read_count(&class, VOLUME_BACKUP_KEEP_NOTE, DEFAULT_KEEP);
	const int64_t retain_ms = read_duration(&class, VOLUME_BACKUP_RETAIN_NOTE, DEFAULT_RETAIN,
						MINUTE_MS, 3650 * DAY_MS);

	if (volume_note(p->storage_class, VOLUME_BACKUP_MIN_AGE_NOTE) != NULL)
		return 0;
	p->claim->daily_ms =
		(alone.problem == NULL ? min(days, DAILY_DAYS_MAX) : DAILY_DAYS_MAX) * DAY_MS;
	return alone.problem == NULL ? min(retain_ms, p->claim->daily_ms) : p->claim->daily_ms;
}

/* check_keys has made it a problem if these annotations are on the claim. */
static void apply_bounds(const struct policy_reader *p)
{
	struct backup_claim *c = p->claim;
	const int64_t keep = c->keep, retain_ms = c->retain_ms;
	const int64_t least_ms = protect_daily_backups(p);
	const int64_t most_ms =
		read_duration(p, VOLUME_BACKUP_MAX_RETAIN_NOTE, "3650d", MINUTE_MS, 3650 * DAY_MS);

	c->min_age_ms =
		read_duration(p, VOLUME_BACKUP_MIN_AGE_NOTE, "off", MINUTE_MS, 3650 * DAY_MS);
	c->keep = max(keep, read_count(p, VOLUME_BACKUP_MIN_KEEP_NOTE, "1"));
	c->retain_ms = max(min(max(retain_ms, least_ms), most_ms), c->min_age_ms);
	c->is_bounded =
		(c->keep != keep && volume_note(c->object, VOLUME_BACKUP_KEEP_NOTE) != NULL) ||
		(c->retain_ms != retain_ms &&
		 volume_note(c->object, VOLUME_BACKUP_RETAIN_NOTE) != NULL);
}

/* A misspelled key would give other backups than the user relies on. */
static void check_keys(const struct policy_reader *p, const struct value *object)
{
	static const char *const known[] = {
		VOLUME_BACKUP_NOTE,        VOLUME_BACKUP_KEEP_NOTE,    VOLUME_BACKUP_FREEZE_NOTE,
		VOLUME_BACKUP_RETAIN_NOTE, VOLUME_BACKUP_REQUEST_NOTE, VOLUME_BACKUP_STATUS_NOTE
	};
	const struct value *notes = metadata_annotations(object);

	for (size_t i = 0; i < value_member_count(notes); i++) {
		const struct bytes key = member_key(value_member_at(notes, i));
		bool is_unknown = bytes_has_prefix(key, BYTES_STR(VOLUME_BACKUP_NOTE));

		for (size_t k = 0; k < ARRAY_SIZE(known); k++)
			is_unknown &= !bytes_eq_str(key, known[k]);
		if (is_bound(key) && object != p->storage_class)
			p->claim->problem =
				arena_printf(p->a, "the annotation %.*s is only for a StorageClass",
					     BYTES_ARGS(key));
		else if (is_unknown && !is_bound(key))
			p->claim->problem = arena_printf(p->a, "the annotation %.*s is unknown",
							 BYTES_ARGS(key));
	}
}

static void read_policy(const struct policy_reader *p)
{
	struct backup_claim *c = p->claim;

	c->is_off = volume_backup_is_forbidden(p->storage_class) ||
		    strcasecmp(read_note(p, VOLUME_BACKUP_NOTE, ""), "off") == 0;
	if (volume_backup_is_forbidden(p->storage_class)) {
		if (c->request[0] != '\0' ||
		    volume_backup_schedule(p->a, c->object, p->storage_class) != NULL)
			c->problem = "the StorageClass allows no backups";
		return;
	}
	check_keys(p, p->storage_class);
	check_keys(p, c->object);
	c->has_default_schedule = volume_backup_is_default(c->object, p->storage_class);
	c->interval_ms = read_duration(p, VOLUME_BACKUP_NOTE,
				       c->has_default_schedule ? VOLUME_BACKUP_DEFAULT : "off",
				       MINUTE_MS, 365 * DAY_MS);
	c->is_default = c->has_default_schedule && c->request[0] == '\0';
	c->freeze_ms = read_duration(p, VOLUME_BACKUP_FREEZE_NOTE, "off", 1000, 60 * MINUTE_MS);
	c->has_default_freeze = volume_backup_setting(c->object, p->storage_class,
						      VOLUME_BACKUP_FREEZE_NOTE) == NULL;
	/* No pause on one node makes a shared volume consistent. */
	if (c->has_default_freeze && !backup_claim_is_shared(c))
		c->freeze_ms = DEFAULT_FREEZE_MS;
	c->retain_ms = read_duration(p, VOLUME_BACKUP_RETAIN_NOTE, DEFAULT_RETAIN, MINUTE_MS,
				     3650 * DAY_MS);
	c->keep = read_count(p, VOLUME_BACKUP_KEEP_NOTE, DEFAULT_KEEP);
	apply_bounds(p);
	if (c->problem != NULL)
		c->retain_ms = 0; /* The repository keeps the last valid one. */
}

bool backup_claim_read(struct reconcile *rc, const struct cache_row *row, struct backup_claim *ret)
{
	struct arena *a = rc->arena;
	const struct cache_row *storage_class;

	*ret = (struct backup_claim){ row,
				      row != NULL && !row->deleting ? cache_read(a, row) : NULL };
	if (ret->object == NULL)
		return false;
	ret->status = volume_document_get(a, ret->object, VOLUME_BACKUP_STATUS_NOTE);
	ret->request = value_cstr(a, volume_note(ret->object, VOLUME_BACKUP_REQUEST_NOTE));
	if (strlen(ret->request) > LIMIT_VOLUME_REQUEST_BYTES) {
		ret->problem = "the annotation " VOLUME_BACKUP_REQUEST_NOTE " is too long";
		ret->request = "";
	}
	if (value_is(value_get(&ret->status, "request"), ret->request))
		ret->request = "";
	storage_class =
		cache_get(reconcile_kind(rc, KIND_STORAGE_CLASS), "", volume_class(a, ret->object));
	ret->has_class = storage_class != NULL;
	read_policy(&(struct policy_reader){
		a, ret, storage_class != NULL ? cache_read(a, storage_class) : NULL });
	return true;
}

bool backup_claim_is_shared(const struct backup_claim *c)
{
	return value_list_has(value_path(c->object, "status.accessModes"),
			      BYTES_STR("ReadWriteMany"));
}

bool backup_claim_save(struct reconcile *rc, const struct backup_claim *c)
{
	struct arena *a = rc->arena;
	const struct value before = volume_document_get(a, c->object, VOLUME_BACKUP_STATUS_NOTE);
	struct value patch = value_object();

	if (value_equal(a, &before, &c->status))
		return false;
	volume_document_set(a, &patch, VOLUME_BACKUP_STATUS_NOTE, &c->status);
	value_set_str(a, value_get(&patch, "metadata"), "uid", c->row->uid);
	plan_patch(rc->plan, c->row, "", CLIENT_MERGE_PATCH, arena_json_text(a, &patch));
	return true;
}

void backup_claim_report(struct reconcile *rc, struct backup_claim *c, const char *problem)
{
	struct arena *a = rc->arena;

	value_remove(&c->status, "waiting");
	value_set_nonempty(a, &c->status, "request", c->request);
	value_remove(&c->status, "problem");
	value_set_nonempty(a, &c->status, "problem", problem);
	if (problem[0] != '\0')
		plan_event(rc->plan, owner_refs_about(a, c->row, KIND_PERSISTENT_VOLUME_CLAIM),
			   EVENT_WARNING, "BackupProblem", problem);
	backup_claim_save(rc, c);
}

/* ---- repositories ---- */

const char *backup_target_read(struct reconcile *rc, struct backup_target *ret)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_BACKUP_SETTINGS), "kube-system", "tripod-backup");
	scoped_err struct err *e = NULL;

	if (row == NULL || rc->signer == NULL)
		return "backups are off: run 'tripod backup configure --on'";
	e = rc->signer->read_backup_target(rc->signer, cache_read(rc->arena, row), rc->arena, ret);
	return e != NULL ? arena_strdup(rc->arena, e->message) : NULL;
}

const char *backup_repository_name(struct arena *a, const char *claim_uid, const char *epoch)
{
	return arena_printf(a, VOLUME_REPOSITORY_PREFIX "%s-%s", claim_uid, epoch);
}

/* From the name of a stored Secret. An epoch has no hyphen. */
static struct bytes read_claim_uid(struct bytes secret, struct bytes prefix)
{
	const struct bytes name =
		wire_payload(wire_payload(codec_envelope_message(secret), NUMBER_OF_METADATA),
			     NUMBER_OF(ObjectMeta, name));
	const uint8_t *uid, *end;

	if (!bytes_has_prefix(name, prefix))
		return BYTES_STR("");
	uid = name.data + prefix.len;
	end = memrchr(uid, '-', name.len - prefix.len) ?: uid;
	return BYTES(uid, (size_t)(end - uid));
}

const struct cache_row *backup_repositories_of(const struct cache_kind *repositories,
					       const char *claim_uid, struct cache_cursor *at)
{
	const struct selector_key key = { read_claim_uid, BYTES_STR(VOLUME_REPOSITORY_PREFIX),
					  BYTES_STR(claim_uid) };

	return cache_with_values(repositories, VOLUME_REPOSITORY_NAMESPACE, &key, 1, at);
}

/* Successors within an epoch have the name of the first with "n" and their number. */
static long number_successor(const char *name, const char *first)
{
	const char *rest = name + strlen(first);

	if (!bytes_has_prefix(BYTES_STR(name), BYTES_STR(first)) || rest[0] != 'n')
		return 0;
	return min(strtol(rest + 1, NULL, 10), (long)INT32_MAX);
}

const char *backup_current_name(struct reconcile *rc, const char *claim_uid, const char *epoch)
{
	const char *first = backup_repository_name(rc->arena, claim_uid, epoch), *last = first;
	struct cache_cursor at;

	for (const struct cache_row *r = backup_repositories_of(
		     reconcile_kind(rc, KIND_VOLUME_REPOSITORY), claim_uid, &at);
	     r != NULL; r = cache_next(&at))
		if (number_successor(r->name, first) > number_successor(last, first))
			last = r->name;
	return arena_strdup(rc->arena, last);
}

const char *backup_successor_name(const struct backup_repository *r)
{
	struct arena *a = r->rc->arena;
	const char *first =
		backup_repository_name(a, value_get_cstr(a, &r->state, "uid"), r->target.epoch);

	return arena_printf(a, "%sn%ld", first, number_successor(r->row->name, first) + 1);
}

const struct value *backup_state_last(const struct value *state)
{
	const struct value *backups = value_get(state, "backups");

	return value_count(backups) > 0 ? value_at(backups, value_count(backups) - 1) : NULL;
}

const struct value *backup_newest_state(struct reconcile *rc, const struct cache_row *claim)
{
	const char *prefix = backup_repository_name(rc->arena, claim->uid, "");
	const struct value *newest = NULL;
	struct cache_cursor at;

	for (const struct cache_row *r = backup_repositories_of(
		     reconcile_kind(rc, KIND_VOLUME_REPOSITORY), claim->uid, &at);
	     r != NULL; r = cache_next(&at)) {
		struct value *state;

		if (!bytes_has_prefix(BYTES_STR(r->name), BYTES_STR(prefix)))
			continue;
		state = ARENA_NEW(rc->arena, struct value);
		*state = volume_document_get(rc->arena, cache_read(rc->arena, r),
					     VOLUME_REPOSITORY_NOTE);
		if (newest == NULL ||
		    bytes_cmp(value_get_bytes(backup_state_last(state), "time"),
			      value_get_bytes(backup_state_last(newest), "time")) > 0)
			newest = state;
	}
	return newest;
}

/* What volume_risk.h needs to know of the repository. */
static void describe_repository(struct arena *a, const struct value *state, struct value *last)
{
	value_set_nonempty(a, last, "store", volume_repository_machine(a, state));
	if (value_get(state, "directory") != NULL)
		value_set(a, last, "directory", value_bool(true));
	if (value_get(state, "damage") != NULL)
		value_set(a, last, "damaged", value_bool(true));
	if (value_true(value_get(last, "consistent")))
		return;
	VALUE_FOR(backup, value_get(state, "backups"))
		if (value_true(value_get(backup, "consistent")))
			value_set_str(a, last, "consistentTime", value_get_cstr(a, backup, "time"));
}

void backup_claim_set_last(struct arena *a, struct backup_claim *c, const struct value *state)
{
	struct value last;

	if (backup_state_last(state) == NULL) {
		value_remove(&c->status, "last");
		return;
	}
	last = value_copy(a, backup_state_last(state));
	if (last.type == VALUE_OBJECT)
		describe_repository(a, state, &last);
	value_set(a, &c->status, "last", last);
}

bool backup_claim_correct(struct reconcile *rc, struct backup_claim *c, const struct value *state)
{
	backup_claim_set_last(rc->arena, c, state);
	return backup_claim_save(rc, c);
}

/* Of the key's namespace. Each new claim asks this of all repositories, so few are decoded. */
static bool is_of_deleted_claim(struct reconcile *rc, const struct cache_row *repository)
{
	const struct bytes uid =
		read_claim_uid(repository->object, BYTES_STR(VOLUME_REPOSITORY_PREFIX));
	scoped_arena a = { 0 };
	struct value state;

	if (cache_get_uid(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), arena_text(&a, uid)) !=
		    NULL ||
	    !provisioner_mentions(repository, arena_printf(&a, "\"%s\"", rc->ns)))
		return false;
	state = volume_document_get(&a, cache_read(&a, repository), VOLUME_REPOSITORY_NOTE);
	return value_is(value_get(&state, "namespace"), rc->ns);
}

/* No quota counts the repositories of deleted claims, since their Secrets are in kube-system. */
static const char *check_share(struct reconcile *rc)
{
	struct cache_cursor at;
	size_t bytes = 0;

	for (const struct cache_row *r = cache_in_ns(reconcile_kind(rc, KIND_VOLUME_REPOSITORY),
						     VOLUME_REPOSITORY_NAMESPACE, &at);
	     r != NULL; r = cache_next(&at))
		if (is_of_deleted_claim(rc, r))
			bytes += r->object.len;
	return bytes < LIMIT_VOLUME_RETIRED_BYTES
		       ? NULL
		       : "the backups of deleted claims use up the share of the namespace, until "
			 "some of them expire";
}

void backup_repository_create(struct reconcile *rc, const struct backup_target *target,
			      const char *name, struct value *state)
{
	struct value secret = value_object(), password = value_str(target->new_password);
	struct arena *a = rc->arena;

	value_set_str(a, state, "repository", target->new_name);
	value_set(a, state, "lineage", value_int(target->lineage));
	if (target->directory_id != NULL)
		value_set_str(a, state, "directory", target->directory_id);
	else if (!target->uses_nodes)
		value_set(a, state, "viaMaster", value_bool(true));
	volume_document_set(a, &secret, VOLUME_REPOSITORY_NOTE, state);
	value_set_str(a, value_get(&secret, "metadata"), "name", name);
	value_set_str(a, value_get(&secret, "metadata"), "namespace", VOLUME_REPOSITORY_NAMESPACE);
	value_set_str(a, &secret, "type", VOLUME_REPOSITORY_TYPE);
	value_set(a, &secret, "immutable", value_bool(true));
	password.type = VALUE_BYTES;
	value_set(a, value_need_object(a, &secret, "data"), "password", password);
	plan_create(rc->plan, kind_resource(KIND_VOLUME_REPOSITORY),
		    kind_message(KIND_VOLUME_REPOSITORY), &secret);
}

static void ensure_repository(struct reconcile *rc, const struct backup_claim *c,
			      const struct backup_target *target)
{
	const char *name = backup_current_name(rc, c->row->uid, target->epoch);
	struct value state = value_object();
	struct arena *a = rc->arena;

	if (cache_get(reconcile_kind(rc, KIND_VOLUME_REPOSITORY), VOLUME_REPOSITORY_NAMESPACE,
		      name) != NULL)
		return;
	value_set_str(a, &state, "namespace", c->row->ns);
	value_set_str(a, &state, "claim", c->row->name);
	value_set_str(a, &state, "uid", c->row->uid);
	value_set(a, &state, "retainMs", value_int(c->retain_ms));
	if (c->is_default)
		value_set(a, &state, "startMs",
			  value_int(rc->now_ms +
				    strtoll(arena_printf(a, "%.8s", target->new_name), NULL, 16) %
					    BACKUP_SPREAD_MS));
	if (target->uses_nodes)
		value_set_str(a, &state, "store", "");
	backup_repository_create(rc, target, name, &state);
}

static void remind_of_restore(struct reconcile *rc, const struct cache_row *row)
{
	plan_event(
		rc->plan, owner_refs_about(rc->arena, row, KIND_PERSISTENT_VOLUME_CLAIM),
		EVENT_WARNING, "DataUnverified",
		"the cluster was restored without the data of volumes: " VOLUME_UNVERIFIED_ADVICE);
	plan_again(rc->plan, REMIND_MS);
}

static bool is_too_young(struct reconcile *rc, const struct backup_claim *c)
{
	const int64_t left_ms = c->row->created_s * 1000 + DEFAULT_AGE_MS - rc->now_ms;

	if (!c->is_default || left_ms <= 0 || left_ms > 2 * DEFAULT_AGE_MS)
		return false;
	plan_again(rc->plan, (uint64_t)left_ms);
	return true;
}

static struct err *backup_claim_reconcile(struct reconcile *rc)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), rc->ns, rc->name);
	struct backup_target target = { 0 };
	struct backup_claim c;
	const char *problem;
	bool has_repository;

	if (row == NULL || !row->ready || !backup_claim_read(rc, row, &c))
		return NULL;
	if (volume_claim_is_unverified(c.object))
		remind_of_restore(rc, row);
	/* With a repository, the key of that repository does this. */
	has_repository = backup_newest_state(rc, row) != NULL;
	if (!has_repository && backup_claim_correct(rc, &c, NULL))
		return NULL;
	if (c.is_bounded && c.problem == NULL)
		plan_event(rc->plan, owner_refs_about(rc->arena, row, KIND_PERSISTENT_VOLUME_CLAIM),
			   EVENT_WARNING, "SettingIgnored",
			   arena_printf(rc->arena,
					"the StorageClass makes the claim keep %lld backups, and "
					"retain them for %s",
					(long long)c.keep,
					human_duration_text(rc->arena, c.retain_ms)));
	problem = c.problem;
	if (problem == NULL && (c.interval_ms > 0 || c.request[0] != '\0') &&
	    !is_too_young(rc, &c)) {
		problem = backup_target_read(rc, &target) ?: target.refusal;
		if (problem == NULL && !has_repository)
			problem = check_share(rc);
		if (problem == NULL)
			ensure_repository(rc, &c, &target);
	}
	if (problem != NULL && c.problem == NULL && c.is_default) {
		value_set_str(rc->arena, &c.status, "skipped", problem);
		/* The answer to a request stays. */
		if (value_true(value_get(&c.status, "suspended"))) {
			value_remove(&c.status, "suspended");
			value_remove(&c.status, "problem");
		}
		backup_claim_save(rc, &c);
	} else if (problem != NULL) {
		/* The answer to a request stays, also when nothing else asks for a backup. */
		value_set(rc->arena, &c.status, "suspended",
			  value_bool((c.interval_ms > 0 && !c.has_default_schedule) ||
				     c.request[0] == '\0'));
		backup_claim_report(rc, &c, problem);
	} else if (value_true(value_get(&c.status, "suspended")) && c.request[0] == '\0') {
		value_remove(&c.status, "suspended");
		backup_claim_report(rc, &c, "");
	}
	return NULL;
}

void backup_enqueue_all(struct enqueue *e, enum controller_kind kind)
{
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(e->kinds[kind], &at); r != NULL && !e->all;
	     r = cache_next(&at))
		enqueue_key(e, r->ns, r->name);
}

static void enqueue_if_bound(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (row != NULL && row->ready)
		enqueue_key(e, row->ns, row->name);
}

static void enqueue_claims(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	backup_enqueue_all(e, KIND_PERSISTENT_VOLUME_CLAIM);
}

static void enqueue_if_deleted(struct enqueue *e, const struct cache_row *old,
			       const struct cache_row *row)
{
	if (row == NULL)
		backup_enqueue_all(e, KIND_PERSISTENT_VOLUME_CLAIM);
}

const struct controller backup_claim_controller = {
	.name = "volume-backup-controller",
	.account = BACKUP_ACCOUNT,
	.watches = { { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_if_bound },
		     { KIND_STORAGE_CLASS, enqueue_claims },
		     { KIND_BACKUP_SETTINGS, enqueue_claims },
		     { KIND_VOLUME_REPOSITORY, enqueue_if_deleted } },
	.reconcile = backup_claim_reconcile,
};
