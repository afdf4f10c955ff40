/* SPDX-License-Identifier: Apache-2.0 */
/* step: ReplicatedVolume. Nodes write its status, and other nodes pass that to their kernels. */
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/filled_volume.h"
#include "api/machinery/tripod/replicated.h"
#include "api/server/strategy/strategies.h"

#define SECONDS_MAX (INT64_C(10) * 366 * 86400)
#define COUNTER_MAX (INT64_C(1) << 53)

/* The labels follow from the status, so that both change in one write. */
static void set_node_labels(struct api_request *r)
{
	const struct replicated_record record = replicated_read(r->a, &r->object);
	struct value *labels =
		value_need_object(r->a, value_need_object(r->a, &r->object, "metadata"), "labels");
	const char *nodes[REPLICATED_COPIES_MAX + 2] = { record.writer, record.wanted_writer };
	size_t count = 2;

	*labels = value_copy(r->a, labels);
	for (size_t i = value_count(labels); i-- > 0;)
		if (bytes_has_prefix(member_key(value_member_at(labels, i)),
				     BYTES_STR(REPLICATED_SELECTOR_PREFIX)))
			value_remove_member(labels, value_member_at(labels, i));
	COPIES_FOR(c, &record)
		nodes[count++] = c->node;
	for (size_t i = 0; i < count; i++)
		if (nodes[i][0] != '\0')
			value_set_str(r->a, labels, replicated_selector(r->a, nodes[i]), "");
}

static void prepare_volume_status(struct api_request *r)
{
	static const char *const kept[] = { "labels", "annotations", "finalizers",
					    "ownerReferences" };
	struct value *meta = value_need_object(r->a, &r->object, "metadata");

	for (size_t i = 0; i < ARRAY_SIZE(kept); i++)
		value_take(r->a, meta, value_get(&r->old, "metadata"), kept[i]);
	set_node_labels(r);
}

static void check_size(struct field_errors *e, const struct field_path *p, int64_t bytes)
{
	if (!replicated_is_size(bytes))
		bad_int(e, p, bytes, "must be a multiple of 1Mi between 16Mi and 15Ti");
}

static void validate_volume(const struct value *object, struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec");
	const int64_t former_bytes = value_integer(value_get(spec, "formerBytes"));
	const struct bytes source = value_get_bytes(spec, "source");

	validate_object_meta(value_get(object, "metadata"), false, name_dns_label, "metadata", e);
	check_size(e, ROOT("spec.bytes"), value_integer(value_get(spec, "bytes")));
	if (former_bytes != 0)
		check_size(e, ROOT("spec.formerBytes"), former_bytes);
	if (source.len > 0 && (!format_ok(FORMAT_DNS1123_LABEL, source) ||
			       bytes_eq(source, metadata_name_bytes(object))))
		bad_text(e, ROOT("spec.source"), source, "must be the name of another volume");
	check_range(e, ROOT("spec"), spec, "copies", 2, 3);
	check_range(e, ROOT("spec"), spec, "copyBytesPerSecond", INT64_C(1) << 20,
		    INT64_C(1) << 36);
	check_range(e, ROOT("spec"), spec, "replaceAfterSeconds", 30, SECONDS_MAX);
	check_range(e, ROOT("spec"), spec, "compareEverySeconds", 0, SECONDS_MAX);
}

/* The controller deletes volumes by these labels, and takes one without them for complete. */
static void check_fill_label(struct field_errors *e, const struct value *object,
			     const struct value *old, const char *label)
{
	const struct value *now = metadata_label(object, label), *was = metadata_label(old, label);

	if (now != NULL && (was == NULL || !bytes_eq(value_bytes(now), value_bytes(was))))
		bad_forbidden(e, ROOT("metadata.labels"), "%s can only be removed", label);
	if (now == NULL && was != NULL && !value_empty(value_path(object, "spec.source")))
		bad_forbidden(e, ROOT("metadata.labels"), "%s must stay while spec.source is set",
			      label);
}

static void validate_volume_update(const struct value *object, const struct value *old,
				   struct field_errors *e)
{
	const struct replicated_record r = replicated_read(e->arena, object),
				       was = replicated_read(e->arena, old);

	validate_volume(object, e);
	check_object_meta_update(e, object, old);
	check_fill_label(e, object, old, FILL_SOURCE_LABEL);
	check_fill_label(e, object, old, FILL_OWNER_LABEL);
	if (r.source[0] != '\0' && strcmp(r.source, was.source) != 0)
		bad_forbidden(e, ROOT("spec.source"), "can only be removed");
	if (r.source[0] == '\0' && was.source[0] != '\0' && was.filled_s == 0)
		bad_forbidden(e, ROOT("spec.source"),
			      "cannot be removed before the volume is filled");
}

static void check_report(struct field_errors *e, const struct field_path *p, const char *address,
			 const char *problem)
{
	if (address[0] != '\0' && !format_ok(FORMAT_IP, BYTES_STR(address)))
		bad_text(e, p, BYTES_STR(address), "must be an IP address");
	if (strlen(problem) > REPLICATED_PROBLEM_MAX)
		bad_forbidden(e, p, "a problem may have at most %d bytes", REPLICATED_PROBLEM_MAX);
}

static void check_copy(struct field_errors *e, const struct field_path *p, const struct value *v,
		       const struct volume_copy *c)
{
	check_required_format(e, p, v, "node", FORMAT_DNS1123_SUBDOMAIN);
	check_enum(e, p, v, "state", replicated_copy_states);
	check_range(e, p, v, "percent", 0, 100);
	check_range(e, p, v, "session", 0, COUNTER_MAX);
	check_range(e, p, v, "errors", 0, COPY_FAULTS_COUNTED);
	check_range(e, p, v, "stalls", 0, COPY_FAULTS_COUNTED);
	check_report(e, p, c->address, c->problem);
	if (c->port != 0)
		check_range(e, p, v, "port", REPLICATED_PORT_FIRST,
			    REPLICATED_PORT_FIRST + REPLICATED_PORTS - 1);
	if (c->bytes != 0 && c->bytes != COPY_BYTES_LOST && !replicated_is_size(c->bytes))
		bad_int(e, IN(p, "bytes"), c->bytes, "must be the size of a volume");
}

static void validate_volume_status(const struct value *object, const struct value *old,
				   struct field_errors *e)
{
	static const char *const contents[] = { "ext4", "xfs", REPAIR_BLOCK, NULL };
	const struct replicated_record r = replicated_read(e->arena, object),
				       was = replicated_read(e->arena, old);
	const struct value *copies = value_path(object, "status.copies");
	const struct field_path *p = ROOT("status.copies");

	check_object_meta_update(e, object, old);
	check_report(e, ROOT("status"), r.writer_address, r.writer_problem);
	check_report(e, ROOT("status.repairResult"), "", r.repair_result);
	if (r.repair[0] != '\0')
		check_enum(e, ROOT("status"), value_get(object, "status"), "repair", contents);
	if (!value_empty(value_path(object, "status.ownConnection")))
		check_enum(e, ROOT("status"), value_get(object, "status"), "ownConnection",
			   replicated_connections);
	if (r.epoch < was.epoch || r.counter < max(was.counter, r.epoch) || r.counter > COUNTER_MAX)
		bad_forbidden(e, ROOT("status"), "epoch and counter can only grow");
	if (value_count(copies) > REPLICATED_COPIES_MAX)
		bad_forbidden(e, p, "must have at most %d items", REPLICATED_COPIES_MAX);
	for (size_t i = 0; i < r.count; i++) {
		check_copy(e, AT(p, i), value_at(copies, i), &r.copies[i]);
		if (replicated_copy_on(&r, r.copies[i].node) != &r.copies[i])
			bad_duplicate(e, IN(AT(p, i), "node"),
				      value_get(value_at(copies, i), "node"));
	}
	if (r.epoch > 0 && replicated_count(&r, COPY_CURRENT) == 0 && !metadata_is_deleting(old))
		bad_forbidden(e, p, "the last current copy cannot be given up");
}

const struct strategy replicated_volume_strategy = {
	.group = "tripod.io",
	.kind = "ReplicatedVolume",
	.prepare_update = set_node_labels,
	.prepare_status = prepare_volume_status,
	.validate = validate_volume,
	.validate_update = validate_volume_update,
	.validate_status = validate_volume_status,
};
