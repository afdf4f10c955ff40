/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod volumes salvage`.
 *
 *   choose a copy -> ask -> make it the current one -> its node finds the data
 *
 * For a file without a claim, the PersistentVolume and the ReplicatedVolume are created before that,
 * and the claim afterwards. An interrupted command can be repeated.
 */
#include <stdio.h>

#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"
#include "api/machinery/timestamp.h"
#include "base/os/system_clock.h"
#include "cli/volumes/record.h"

#define NUMBER_DIGITS_MAX 15
#define PROVISIONER_NOTE  "pv.kubernetes.io/provisioned-by"

struct choice {
	const char *volume, *node;
	int64_t number;
	int64_t epoch, time_s; /* Of the record and the data that the user was asked about. */
};

/* NULL: the record does not name that file. */
static const struct volume_copy *find_chosen(const struct replicated_record *r,
					     const struct choice *choice)
{
	const struct volume_copy *c = replicated_copy_on(r, choice->node);

	if (c == NULL || (c->number != choice->number && c->predecessor != choice->number))
		return NULL;
	return c;
}

static bool is_current(const struct replicated_record *r, const struct choice *choice)
{
	const struct volume_copy *c = find_chosen(r, choice);

	return c != NULL && c->state == COPY_CURRENT && c->number == choice->number;
}

/* 0 = unknown. */
static int64_t time_of_data(const struct replicated_record *r, const struct choice *choice)
{
	const struct volume_copy *c = find_chosen(r, choice);

	return c != NULL && c->number == choice->number ? c->stale_s : 0;
}

static struct err *require_no_source(const struct replicated_record *r)
{
	const struct volume_copy *source = claim_record_source(r);

	if (source == NULL)
		return NULL;
	return err_new(ERR_PRECONDITION, "node %s works and has a current copy", source->node);
}

static struct err *check_choice(const struct replicated_record *r, const struct choice *choice)
{
	const struct volume_copy *c = replicated_copy_on(r, choice->node);

	if (c != NULL && c->is_away)
		return err_new(ERR_PRECONDITION, "node %s is away", c->node);
	if (c != NULL && c->state == COPY_REMOVED)
		return err_new(ERR_CONFLICT, "node %s is deleting its copy", c->node);
	return is_current(r, choice) ? NULL : require_no_source(r);
}

/* For a record that has copies. */
static struct err *confirm_loss(const struct claim_call *c, const struct replicated_record *r,
				struct choice *choice)
{
	const char *time = "an unknown time";

	TRY(check_choice(r, choice));
	choice->epoch = r->epoch;
	choice->time_s = time_of_data(r, choice);
	if (choice->time_s != 0)
		time = arena_time_text(c->a, choice->time_s * 1000);
	else if (find_chosen(r, choice) != NULL && !is_current(r, choice) &&
		 !call_has(c->call, "force"))
		return err_new(ERR_PRECONDITION,
			       "the copy on node %s may be incomplete, or a mix of old and new "
			       "blocks: restore a backup, or accept that with '--force'",
			       choice->node);
	return confirm_destruction(
		c->call, arena_printf(c->a,
				      "this continues with the data of %s on node %s, and "
				      "later writes are lost even if their node returns",
				      time, choice->node));
}

static struct err *apply_choice(struct replicated_record *r, const void *data)
{
	const int64_t now_s = system_wall_s();
	const struct choice *choice = data;

	TRY(check_choice(r, choice));
	if (is_current(r, choice))
		return NULL;
	if (r->epoch != choice->epoch || time_of_data(r, choice) != choice->time_s)
		return err_new(ERR_CONFLICT, "the volume has changed meanwhile: try again");
	/* New copies must not get the numbers of files that the former cluster has left. */
	if (r->epoch == 0)
		r->counter = max(r->counter, now_s);
	if (!replicated_salvage(r, choice->node, choice->number, now_s))
		return err_new(ERR_TOO_LARGE, "the volume has too many copies: delete lost Nodes");
	return NULL;
}

static struct err *make_current(const struct claim_call *c, const struct choice *choice,
				int64_t *ret_bytes)
{
	struct wait w = claim_wait(c, "the node to find the copy");

	TRY(claim_record_change(c, choice->volume, apply_choice, choice));
	for (;;) {
		scoped_arena a = { 0 };
		const struct claim_call turn = claim_call_in(c, &a);
		struct replicated_record r;

		TRY(claim_record_read(&turn, choice->volume, &r));
		*ret_bytes = replicated_usable_bytes(&r);
		if (*ret_bytes > 0)
			break;
		if (!wait_again(&w))
			return err_new(ERR_TIMEOUT, "node %s has not found the copy %s.%lld: %s",
				       choice->node, choice->volume, (long long)choice->number,
				       terminal_printable(&a, r.message));
	}
	printf("The copy on node %s is now the current one.\n", choice->node);
	return NULL;
}

/* ---- a claim that exists ---- */

static struct err *choose_stale(const struct replicated_record *r, struct choice *choice)
{
	const struct volume_copy *best = NULL;

	COPIES_FOR(copy, r) {
		if (copy->is_away || copy->state >= COPY_CURRENT ||
		    (copy->bytes <= 0 && copy->predecessor == 0) ||
		    (choice->node != NULL && strcmp(copy->node, choice->node) != 0))
			continue;
		if (best == NULL || copy->stale_s > best->stale_s)
			best = copy;
	}
	if (best == NULL)
		return err_new(ERR_NOT_FOUND,
			       "no stale copy is available%s: see 'tripod volumes restore'",
			       choice->node != NULL ? " on that node" : "");
	choice->node = best->node;
	choice->number = best->predecessor ?: best->number;
	return NULL;
}

static struct err *salvage_claim(const struct claim_call *c, struct choice *choice)
{
	struct replicated_record r;
	struct value volume;
	int64_t bytes;

	if (call_has(c->call, "content"))
		return err_new(ERR_BAD_REQUEST,
			       "'--content' is only for a new claim, with '--file'");
	TRY(claim_record_find(c, &volume));
	if (choice->volume != NULL && !bytes_eq_str(metadata_name_bytes(&volume), choice->volume))
		return err_new(ERR_CONFLICT,
			       "the claim has another volume than that file: name a new claim");
	choice->volume = metadata_name(c->a, &volume);
	TRY(claim_record_read(c, choice->volume, &r));
	TRY(require_no_source(&r));
	if (choice->number == 0)
		TRY(choose_stale(&r, choice));
	TRY(confirm_loss(c, &r, choice));
	return make_current(c, choice, &bytes);
}

/* ---- a new claim ---- */

static struct value storage_of(struct arena *a, int64_t bytes)
{
	return OBJECT_OF(
		a, { "storage", value_str(arena_printf(a, "%lldMi", (long long)(bytes >> 20))) });
}

/* All names were checked. The size is corrected when the node has reported it. */
static struct value make_volume(const struct claim_call *c, const char *name, const char *content)
{
	const bool is_block = strcmp(content, REPAIR_BLOCK) == 0;
	const char *json = arena_printf(
		c->a,
		"{\"metadata\":{\"name\":\"%s\",\"annotations\":{"
		"\"" PROVISIONER_NOTE "\":\"" REPLICATED_DRIVER "\"}},"
		"\"spec\":{\"accessModes\":[\"ReadWriteOnce\"],\"capacity\":{\"storage\":\"16Mi\"},"
		"\"claimRef\":{\"namespace\":\"%s\",\"name\":\"%s\"},\"volumeMode\":\"%s\","
		"\"persistentVolumeReclaimPolicy\":\"Retain\","
		"\"storageClassName\":\"" REPLICATED_CLASS "\","
		"\"csi\":{\"driver\":\"" REPLICATED_DRIVER "\","
		"\"volumeHandle\":\"%s\",\"fsType\":\"%s\"},"
		"\"nodeAffinity\":{\"required\":{\"nodeSelectorTerms\":[{\"matchExpressions\":[{"
		"\"key\":\"" REPLICATED_NODE_LABEL "\",\"operator\":\"Exists\"}]}]}}}}",
		name, c->ns, c->name, is_block ? "Block" : "Filesystem", name,
		is_block ? "" : content);

	return volume_document_parse(c->a, BYTES_STR(json));
}

/* Only an earlier run of the same command may have created the PersistentVolume. */
static struct err *check_volume(struct arena *a, const struct value *stored,
				const struct value *wanted)
{
	static const char *const paths[] = {
		"spec.claimRef.namespace", "spec.claimRef.name",
		"spec.claimRef.uid",       "spec.volumeMode",
		"spec.csi.driver",         "spec.csi.volumeHandle",
		"spec.csi.fsType",         "spec.persistentVolumeReclaimPolicy",
	};
	const bool is_spare =
		!value_is(value_path(stored, "status.phase"), "Bound") &&
		value_is(value_path(stored, "spec.persistentVolumeReclaimPolicy"), "Retain");
	bool is_same = value_is(metadata_annotation(stored, PROVISIONER_NOTE), REPLICATED_DRIVER);

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		is_same &= bytes_eq(value_bytes(value_path(stored, paths[i])),
				    value_bytes(value_path(wanted, paths[i])));
	if (is_same || value_empty(stored))
		return NULL;
	return err_new(
		ERR_CONFLICT, "the PersistentVolume %s exists, with another claim or content%s",
		metadata_name(a, stored),
		is_spare ? ": delete it, but not the ReplicatedVolume, which has the data" : "");
}

/* Changes nothing. *ret is the record that exists already, or an empty one. */
static struct err *check_name_is_free(const struct claim_call *c, const struct value *volume,
				      struct replicated_record *ret)
{
	const char *name = metadata_name(c->a, volume);
	struct value stored;

	*ret = replicated_read(c->a, NULL);
	TRY(object_get(c, arena_printf(c->a, "/apis/tripod.io/v1/keptvolumes/%s", name), &stored));
	if (!value_empty(&stored))
		return err_new(ERR_CONFLICT, "the volume %s is kept: see 'tripod undo'", name);
	TRY(object_get(c, arena_printf(c->a, PERSISTENT_VOLUMES "/%s", name), &stored));
	TRY(check_volume(c->a, &stored, volume));
	TRY(object_get(c, arena_printf(c->a, REPLICATED_VOLUMES "/%s", name), &stored));
	if (metadata_is_deleting(&stored))
		return err_new(ERR_CONFLICT,
			       "the volume %s is being deleted: give the file another name", name);
	return value_empty(&stored) ? NULL : claim_record_read(c, name, ret);
}

/* In this order, since the controller deletes a new ReplicatedVolume that nothing refers to. */
static struct err *create_volume(const struct claim_call *c, const struct value *volume)
{
	const char *name = metadata_name(c->a, volume);
	struct value finalizers = value_list(), record, stored;

	TRY(object_ensure(c, PERSISTENT_VOLUMES, volume, &stored));
	TRY(check_volume(c->a, &stored, volume));
	value_append(c->a, &finalizers, value_str(REPLICATED_FINALIZER));
	record = OBJECT_OF(
		c->a,
		{ "metadata",
		  OBJECT_OF(c->a, { "name", value_str(name) }, { "finalizers", finalizers }) },
		{ "spec", OBJECT_OF(c->a, { "bytes", value_int(REPLICATED_BYTES_MIN) }) });
	return object_ensure(c, REPLICATED_VOLUMES, &record, &stored);
}

static struct err *patch_spec(const struct claim_call *c, const char *collection, const char *name,
			      struct value spec)
{
	const struct value patch = OBJECT_OF(c->a, { "spec", spec });

	return object_request(c, "PATCH", arena_printf(c->a, "%s/%s", collection, name), &patch,
			      NULL);
}

static struct err *create_claim(const struct claim_call *c, const struct value *volume,
				int64_t bytes)
{
	static const char *const shared[] = { "accessModes", "storageClassName", "volumeMode" };
	const char *name = metadata_name(c->a, volume);
	const struct value size = storage_of(c->a, bytes);
	struct value spec = OBJECT_OF(c->a, { "volumeName", value_str(name) },
				      { "resources", OBJECT_OF(c->a, { "requests", size }) });
	struct value claim;

	TRY(patch_spec(c, REPLICATED_VOLUMES, name,
		       OBJECT_OF(c->a, { "bytes", value_int(bytes) })));
	TRY(patch_spec(c, PERSISTENT_VOLUMES, name, OBJECT_OF(c->a, { "capacity", size })));
	for (size_t i = 0; i < ARRAY_SIZE(shared); i++)
		value_take(c->a, &spec, value_get(volume, "spec"), shared[i]);
	claim = OBJECT_OF(c->a, { "metadata", OBJECT_OF(c->a, { "name", value_str(c->name) }) },
			  { "spec", spec });
	TRY(object_request(c, "POST", claim_path(c, CLAIMS, NULL), &claim, NULL));
	printf("Created the claim %s/%s. Its volume has the reclaim policy Retain.\n", c->ns,
	       c->name);
	return NULL;
}

static struct err *adopt_file(const struct claim_call *c, struct choice *choice)
{
	const char *content = call_text(c->call, "content") ?: "";
	struct replicated_record r;
	struct value volume;
	int64_t bytes = 0;

	if (strcmp(content, "ext4") != 0 && strcmp(content, "xfs") != 0 &&
	    strcmp(content, REPAIR_BLOCK) != 0)
		return err_new(ERR_BAD_REQUEST,
			       "a new claim needs '--content' with ext4, xfs or block");
	TRY(object_request(c, "GET", arena_printf(c->a, "/api/v1/namespaces/%s", c->ns), NULL,
			   NULL));
	volume = make_volume(c, choice->volume, content);
	TRY(check_name_is_free(c, &volume, &r));
	if (r.count > 0 && !is_current(&r, choice))
		TRY(confirm_loss(c, &r, choice));
	TRY(confirm_destruction(
		c->call,
		arena_printf(c->a, "this creates the claim %s/%s, whose pods then change that file",
			     c->ns, c->name)));
	TRY(create_volume(c, &volume));
	TRY(make_current(c, choice, &bytes));
	return create_claim(c, &volume, bytes);
}

/* "VOLUME.NUMBER" */
static struct err *read_file_name(struct arena *a, const char *file, struct choice *choice)
{
	const char *dot = strchrnul(file, '.'), *digits = *dot != '\0' ? dot + 1 : dot;

	choice->volume = arena_text(a, BYTES(file, (size_t)(dot - file)));
	choice->number = strtoll(digits, NULL, 10);
	if (!format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(choice->volume)) || choice->number <= 0 ||
	    strspn(digits, "0123456789") != strlen(digits) || strlen(digits) > NUMBER_DIGITS_MAX)
		return err_new(
			ERR_BAD_REQUEST,
			"'--file' needs a name of the form VOLUME.NUMBER, without a directory");
	return choice->node != NULL ? NULL : err_new(ERR_BAD_REQUEST, "'--file' needs '--node'");
}

struct err *run_volumes_salvage(struct call *call)
{
	struct choice choice = { .node = call_text(call, "node") };
	const char *file = call_text(call, "file");
	scoped_masters masters = { 0 };
	struct claim_call c;
	struct value claim;

	TRY(claim_check_name(choice.node));
	if (file != NULL)
		TRY(read_file_name(call->a, file, &choice));
	TRY(claim_call_open(call, &masters, &c));
	if (file == NULL)
		return salvage_claim(&c, &choice);
	TRY(object_request(&c, "GET", arena_printf(c.a, "/api/v1/nodes/%s", choice.node), NULL,
			   NULL));
	TRY(object_get(&c, claim_path(&c, CLAIMS, c.name), &claim));
	return value_empty(&claim) ? adopt_file(&c, &choice) : salvage_claim(&c, &choice);
}
