/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: fields of a pod and resources of its containers as text.
 *
 * All labels or annotations are lines of key="value", sorted by key and quoted like Go's %q
 * (pkg/fieldpath: FormatMap). Resources are divided by the divisor and rounded up
 * (pkg/api/v1/resource: ExtractContainerResourceValue).
 */
#include "agent/storage/volume/downward.h"

#include "api/machinery/quantity.h"
#include "api/machinery/status.h"

static struct err *format_map(struct arena *a, const struct value *map, struct bytes *ret)
{
	scoped_buf out = { 0 };
	struct value sorted;

	if (map == NULL) {
		*ret = BYTES("", 0);
		return NULL;
	}
	sorted = value_copy(a, map);
	value_sort(&sorted);
	for (size_t i = 0; i < value_member_count(&sorted); i++) {
		struct bytes key = member_key(value_member_at(&sorted, i));

		if (i > 0)
			buf_add_byte(&out, '\n');
		buf_add(&out, key.data, key.len);
		buf_add_byte(&out, '=');
		buf_add_str(&out, go_quoted(a, value_bytes(&value_member_at(&sorted, i)->value)));
	}
	*ret = BYTES(arena_dup(a, out.data, out.len), out.len);
	return NULL;
}

/* Extracts the key of "metadata.labels['a/b']"; returns false if there is none. */
static bool parse_subscript(const char *path, const char *field, struct bytes *ret_key)
{
	size_t prefix = strlen(field), len = strlen(path);

	if (len < prefix + 4 || strncmp(path, field, prefix) != 0 ||
	    strncmp(path + prefix, "['", 2) != 0 || strcmp(path + len - 2, "']") != 0)
		return false;
	*ret_key = BYTES(path + prefix + 2, len - prefix - 4);
	return true;
}

struct err *volume_downward_field(struct arena *a, const struct value *pod, const char *path,
				  struct bytes *ret)
{
	static const char *const plain[] = { "metadata.name", "metadata.namespace",
					     "metadata.uid" };
	const struct value *meta = value_get(pod, "metadata");
	struct bytes key;

	for (size_t i = 0; i < ARRAY_SIZE(plain); i++) {
		if (strcmp(path, plain[i]) == 0) {
			*ret = value_bytes(value_path(pod, path));
			return NULL;
		}
	}
	if (strcmp(path, "metadata.labels") == 0)
		return format_map(a, value_get(meta, "labels"), ret);
	if (strcmp(path, "metadata.annotations") == 0)
		return format_map(a, value_get(meta, "annotations"), ret);
	if (parse_subscript(path, "metadata.labels", &key))
		*ret = value_bytes(value_get_key(value_get(meta, "labels"), key));
	else if (parse_subscript(path, "metadata.annotations", &key))
		*ret = value_bytes(value_get_key(value_get(meta, "annotations"), key));
	else
		return err_new(ERR_BAD_REQUEST, "unsupported fieldPath: %s", path);
	return NULL;
}

static const struct value *find_container(const struct value *pod, struct bytes name)
{
	static const char *const lists[] = { "containers", "initContainers" };

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_get(value_get(pod, "spec"), lists[l]);

		VALUE_FOR(c, list) {
			if (bytes_eq(value_get_bytes(c, "name"), name))
				return c;
		}
	}
	return NULL;
}

/* An unset limit is replaced by that of the pod, or by the node's allocatable amount. An unset request
 * is 0. */
static struct err *get_amount(const struct value *pod, const struct value *container,
			      const char *resource, const struct downward_node *node,
			      struct quantity *ret)
{
	bool limit = strncmp(resource, "limits.", 7) == 0;
	const char *name = strchr(resource, '.');
	const struct value *v;

	if (name == NULL || (!limit && strncmp(resource, "requests.", 9) != 0))
		return err_new(ERR_BAD_REQUEST, "unsupported container resource : %s", resource);
	name++;
	v = value_get(value_get(value_get(container, "resources"), limit ? "limits" : "requests"),
		      name);
	*ret = quantity_from_int(0, QUANTITY_DECIMAL_SI);
	if (v != NULL)
		TRY(quantity_parse(value_bytes(v), ret));
	if (!limit || ret->nano != 0)
		return NULL;
	v = value_get(value_path(pod, "spec.resources.limits"), name);
	if (v != NULL && (strcmp(name, "cpu") == 0 || strcmp(name, "memory") == 0))
		TRY(quantity_parse(value_bytes(v), ret));
	if (ret->nano != 0)
		return NULL;
	if (strcmp(name, "cpu") == 0)
		ret->nano = (__int128)node->cpu_milli * 1000000;
	else if (strcmp(name, "memory") == 0)
		*ret = quantity_from_int(node->memory_bytes, QUANTITY_BINARY_SI);
	else if (strcmp(name, "ephemeral-storage") == 0)
		*ret = quantity_from_int(node->ephemeral_bytes, QUANTITY_BINARY_SI);
	return NULL;
}

/* Allocatable amount in units of `unit_nano` billionths; 0 = unknown. */
static int64_t get_allocatable(const struct value *allocatable, const char *name, int64_t unit_nano)
{
	const struct value *v = value_get(allocatable, name);
	struct quantity q = { 0 };

	if (v != NULL)
		err_free(quantity_parse(value_bytes(v), &q));
	return (int64_t)(q.nano / unit_nano);
}

void volume_downward_node(const struct value *allocatable, struct downward_node *ret)
{
	ret->cpu_milli = get_allocatable(allocatable, "cpu", 1000000);
	ret->memory_bytes = get_allocatable(allocatable, "memory", 1000000000);
	ret->ephemeral_bytes = get_allocatable(allocatable, "ephemeral-storage", 1000000000);
}

struct err *volume_downward_resource(struct arena *a, const struct value *pod,
				     const struct value *own, const struct value *selector,
				     const struct downward_node *node, struct bytes *ret)
{
	struct bytes container_name = value_get_bytes(selector, "containerName");
	const struct value *container =
		container_name.len > 0 || own == NULL ? find_container(pod, container_name) : own;
	const char *resource = value_get_cstr(a, selector, "resource");
	const struct value *divisor_text = value_get(selector, "divisor");
	struct quantity q, divisor = quantity_from_int(1, QUANTITY_DECIMAL_SI);
	__int128 parts;
	char *text;

	if (container == NULL)
		return err_new(ERR_BAD_REQUEST, "container %.*s not found",
			       BYTES_ARGS(container_name));
	if (divisor_text != NULL)
		TRY(quantity_parse(value_bytes(divisor_text), &divisor));
	if (divisor.nano <= 0)
		divisor = quantity_from_int(1, QUANTITY_DECIMAL_SI);
	TRY(get_amount(pod, container, resource, node, &q));
	parts = (q.nano + divisor.nano - 1) / divisor.nano;
	text = arena_printf(a, "%lld", (long long)parts);
	*ret = BYTES_STR(text);
	return NULL;
}
