/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the parts of an object that matter to its history, and diffs of them.
 */
#include "api/server/history/content.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/metadata.h"
#include "api/machinery/patch/line_diff.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/own_names.h"
#include "api/machinery/tripod/replicated.h"
#include "base/limits.h"

void content_remove(struct value *object, const char *path, const char *key)
{
	struct value *parent = value_path(object, path);

	if (value_get(parent, key) != NULL)
		value_remove(parent, key);
}

static void remove_annotation(struct value *object, const char *key)
{
	content_remove(object, "metadata.annotations", key);
	if (value_empty(metadata_annotations(object)))
		content_remove(object, "metadata", "annotations");
}

static const char *const bookkeeping[] = { "uid", "resourceVersion", "generation",
					   "creationTimestamp", "managedFields" };

static struct value copy_without_bookkeeping(struct arena *a, const struct value *object)
{
	struct value copy = value_copy(a, object);

	for (size_t i = 0; i < ARRAY_SIZE(bookkeeping); i++)
		content_remove(&copy, "metadata", bookkeeping[i]);
	return copy;
}

struct value content_written(struct arena *a, const struct value *object)
{
	struct value copy = copy_without_bookkeeping(a, object);

	if (value_get(&copy, "status") != NULL)
		value_remove(&copy, "status");
	return copy;
}

/* ---- heartbeats ---- */

static void remove_heartbeat(struct value *node)
{
	const struct value *conditions = value_path(node, "status.conditions");

	for (size_t i = 0; i < value_count(conditions); i++)
		if (value_get(value_at(conditions, i), "lastHeartbeatTime") != NULL)
			value_remove(value_at(conditions, i), "lastHeartbeatTime");
	remove_annotation(node, LOCAL_PATH_FREE_NOTE);
	remove_annotation(node, REPLICATED_FREE_NOTE);
	remove_annotation(node, BACKUP_STORE_FREE_NOTE);
}

static bool is_part_of_heartbeat(struct bytes key)
{
	return bytes_eq_str(key, "lastHeartbeatTime") || bytes_eq_str(key, LOCAL_PATH_FREE_NOTE) ||
	       bytes_eq_str(key, REPLICATED_FREE_NOTE) || bytes_eq_str(key, BACKUP_STORE_FREE_NOTE);
}

/* Without copies, since every heartbeat pays for this. */
static bool equals_but_for_heartbeat(struct arena *a, const struct value *x, const struct value *y)
{
	if (x == NULL || y == NULL)
		return value_empty(x) && value_empty(y);
	if (x->type == VALUE_STRING && y->type == VALUE_STRING)
		return bytes_eq(value_bytes(x), value_bytes(y));
	if (value_count(x) == 0)
		return value_equal(a, x, y);
	if (x->type != y->type || x->len != y->len)
		return false;
	for (size_t i = 0; x->type == VALUE_LIST && i < x->len; i++)
		if (!equals_but_for_heartbeat(a, value_item(x, i), value_item(y, i)))
			return false;
	for (size_t i = 0; x->type == VALUE_OBJECT && i < x->len; i++) {
		const struct member *m = value_member_at(x, i);
		const struct value *other =
			bytes_eq(member_key(m), member_key(value_member_at(y, i)))
				? &value_member_at(y, i)->value
				: value_get_key(y, member_key(m));

		if (other == NULL || (!equals_but_for_heartbeat(a, &m->value, other) &&
				      !is_part_of_heartbeat(member_key(m))))
			return false;
	}
	return true;
}

bool content_is_heartbeat(struct arena *a, const struct value *before, const struct value *after)
{
	/* What a write of the status can change. */
	static const char *const parts[] = { "status", "metadata.labels", "metadata.annotations",
					     "metadata.finalizers", "metadata.ownerReferences" };

	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		if (!equals_but_for_heartbeat(a, value_path(before, parts[i]),
					      value_path(after, parts[i])))
			return false;
	return true;
}

/* ---- diffs ---- */

/* Either map may be NULL. */
static void hide_values(struct value *before, struct value *after)
{
	for (size_t i = 0; i < value_member_count(after); i++) {
		struct member *m = value_member_at(after, i);
		const struct value *old = value_get_key(before, member_key(m));
		bool changed = old != NULL && !bytes_eq(value_bytes(old), value_bytes(&m->value));

		m->value = value_str(changed ? "(hidden, changed)" : "(hidden)");
	}
	for (size_t i = 0; i < value_member_count(before); i++)
		value_member_at(before, i)->value = value_str("(hidden)");
}

static void write_yaml(struct value *object, struct buf *out)
{
	scoped_buf json = { 0 };

	if (object->type == VALUE_NULL)
		return;
	remove_annotation(object, LAST_APPLIED); /* It repeats the change in one long line. */
	if (value_is(value_get(object, "kind"), "Node"))
		remove_heartbeat(object);
	json_write(&json, object);
	yaml_from_json(buf_bytes(&json), out);
}

static void mark_lines(char sign, struct bytes text, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		if (i == 0 || text.data[i - 1] == '\n')
			buf_add_byte(out, (uint8_t)sign);
		buf_add_byte(out, text.data[i]);
	}
}

const char *content_diff(struct arena *a, const struct value *before, const struct value *after,
			 bool hide)
{
	struct value x = copy_without_bookkeeping(a, before),
		     y = copy_without_bookkeeping(a, after);
	scoped_buf from = { 0 };
	scoped_buf to = { 0 };
	scoped_buf diff = { 0 };

	if (hide) {
		hide_values(value_get(&x, "data"), value_get(&y, "data"));
		/* Tools keep copies of the data in annotations. */
		hide_values(metadata_annotations(&x), metadata_annotations(&y));
	}
	write_yaml(&x, &from);
	write_yaml(&y, &to);
	if (bytes_eq(buf_bytes(&from), buf_bytes(&to)))
		return "";
	if (from.len == 0 || to.len == 0) {
		mark_lines('-', buf_bytes(&from), &diff);
		mark_lines('+', buf_bytes(&to), &diff);
	} else {
		line_diff(a, BYTES(from.data, from.len - 1), BYTES(to.data, to.len - 1), &diff);
	}
	if (diff.len == 0)
		return "(too large to compare)\n";
	if (diff.len > (size_t)LIMIT_DIFF_BYTES) {
		for (diff.len = (size_t)LIMIT_DIFF_BYTES;
		     diff.len > 0 && diff.data[diff.len - 1] != '\n';)
			diff.len--;
		buf_add_str(&diff, "(the rest is too long to show)\n");
	}
	return arena_text(a, buf_bytes(&diff));
}

bool content_user_is_person(const char *user)
{
	/* Kubernetes reserves the prefix, but people act under these names too. */
	static const char dashboard[] = "system:serviceaccount:kube-system:tripod-dashboard-";
	static const char colleague[] = "system:serviceaccount:" OWN_USERS_NAMESPACE ":";

	if (!bytes_has_prefix(BYTES_STR(user), BYTES_STR("system:")))
		return user[0] != '\0';
	return strcmp(user, "system:local-socket") == 0 || strcmp(user, "system:admin") == 0 ||
	       strcmp(user, "system:anonymous") == 0 ||
	       bytes_has_prefix(BYTES_STR(user), BYTES_STR(dashboard)) ||
	       bytes_has_prefix(BYTES_STR(user), BYTES_STR(colleague));
}
