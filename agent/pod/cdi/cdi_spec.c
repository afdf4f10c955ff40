/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: checks a CDI file against tables of its fields. An unknown field is an error, since it may
 * be an edit that the device needs.
 */
#include <strings.h>

#include "agent/pod/cdi/cdi.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"

enum shape { TEXT, NUMBER, FLAG, MAP, OBJECT };

struct cdi_field {
	const char *name; /* NULL ends a table. */
	enum shape shape;
	bool list, required;
	const struct cdi_field *fields;
	bool (*is_valid)(const char *text);
};

static bool is_variable(const char *text)
{
	return text[0] != '=' && strchr(text, '=') != NULL;
}

static bool is_node_type(const char *text)
{
	return strlen(text) <= 1 && text[strspn(text, "bcup")] == '\0';
}

static bool is_access(const char *text)
{
	return strcmp(text, "none") == 0 || text[strspn(text, "rwm")] == '\0';
}

static bool is_among(const char *text, const char *const *words, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(text, words[i]) == 0)
			return true;
	return false;
}

static bool is_hook(const char *text)
{
	static const char *const names[] = { "prestart",       "createRuntime", "createContainer",
					     "startContainer", "poststart",     "poststop" };

	return is_among(text, names, ARRAY_SIZE(names));
}

static bool is_version(const char *text)
{
	static const char *const versions[] = { "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0",
						"0.6.0", "0.7.0", "0.8.0", "1.0.0", "1.1.0" };

	return is_among(text + (text[0] == 'v'), versions, ARRAY_SIZE(versions));
}

static bool is_kind(const char *text)
{
	return strchr(text, '/') != NULL && strchr(text, '=') == NULL;
}

/* It names a directory of resctrl. */
static bool is_class(const char *text)
{
	return strcmp(text, "/") == 0 ||
	       (strpbrk(text, "/\n") == NULL && strcmp(text, ".") != 0 && strcmp(text, "..") != 0);
}

static const struct cdi_field node_fields[] = {
	{ "path", TEXT, .required = true },
	{ "hostPath", TEXT },
	{ "type", TEXT, .is_valid = is_node_type },
	{ "major", NUMBER },
	{ "minor", NUMBER },
	{ "fileMode", NUMBER },
	{ "permissions", TEXT, .is_valid = is_access },
	{ "uid", NUMBER },
	{ "gid", NUMBER },
	{ NULL },
};
static const struct cdi_field mount_fields[] = {
	{ "hostPath", TEXT, .required = true },
	{ "containerPath", TEXT, .required = true },
	{ "options", TEXT, .list = true },
	{ "type", TEXT },
	{ NULL },
};
static const struct cdi_field hook_fields[] = {
	{ "hookName", TEXT, .required = true, .is_valid = is_hook },
	{ "path", TEXT, .required = true },
	{ "args", TEXT, .list = true },
	{ "env", TEXT, .list = true, .is_valid = is_variable },
	{ "timeout", NUMBER },
	{ NULL },
};
static const struct cdi_field rdt_fields[] = {
	{ "closID", TEXT, .is_valid = is_class },
	{ "l3CacheSchema", TEXT },
	{ "memBwSchema", TEXT },
	{ "schemata", TEXT, .list = true },
	{ "enableMonitoring", FLAG },
	{ "enableCMT", FLAG },
	{ "enableMBM", FLAG },
	{ NULL },
};
static const struct cdi_field interface_fields[] = {
	{ "hostInterfaceName", TEXT, .required = true },
	{ "name", TEXT, .required = true },
	{ NULL },
};
static const struct cdi_field edit_fields[] = {
	{ "env", TEXT, .list = true, .is_valid = is_variable },
	{ "deviceNodes", OBJECT, .list = true, .fields = node_fields },
	{ "netDevices", OBJECT, .list = true, .fields = interface_fields },
	{ "hooks", OBJECT, .list = true, .fields = hook_fields },
	{ "mounts", OBJECT, .list = true, .fields = mount_fields },
	{ "intelRdt", OBJECT, .fields = rdt_fields },
	{ "additionalGids", NUMBER, .list = true },
	{ NULL },
};
static const struct cdi_field device_fields[] = {
	{ "name", TEXT, .required = true },
	{ "annotations", MAP },
	{ "containerEdits", OBJECT, .required = true, .fields = edit_fields },
	{ NULL },
};
static const struct cdi_field spec_fields[] = {
	{ "cdiVersion", TEXT, .required = true, .is_valid = is_version },
	{ "kind", TEXT, .required = true, .is_valid = is_kind },
	{ "annotations", MAP },
	{ "devices", OBJECT, .list = true, .required = true, .fields = device_fields },
	{ "containerEdits", OBJECT, .fields = edit_fields },
	{ NULL },
};

static struct err *read_object(struct arena *a, const struct cdi_field *fields, struct value *v);

static struct err *read_text(struct arena *a, const struct cdi_field *f, struct value *v)
{
	const char *text;

	if (v->type == VALUE_INT) /* "name: 0" */
		*v = value_str(arena_printf(a, "%lld", (long long)v->integer));
	if (v->type == VALUE_BOOL) /* "args: [--debug, true]" */
		*v = value_str(value_true(v) ? "true" : "false");
	text = value_cstr(a, v);
	if (v->type != VALUE_STRING || strlen(text) != v->len)
		return err_new(ERR_INVALID, "must be text");
	if (f->is_valid != NULL && !f->is_valid(text))
		return err_new(ERR_INVALID, "unsupported value \"%.64s\"", text);
	return NULL;
}

static struct err *read_item(struct arena *a, const struct cdi_field *f, struct value *v)
{
	switch (f->shape) {
	case TEXT:
		return read_text(a, f, v);
	case NUMBER:
		if (v->type != VALUE_INT || v->integer < 0 || v->integer > UINT32_MAX)
			return err_new(ERR_INVALID, "must be a number from 0 to %u", UINT32_MAX);
		return NULL;
	case FLAG:
		return v->type == VALUE_BOOL ? NULL : err_new(ERR_INVALID, "must be true or false");
	case MAP:
		return v->type == VALUE_OBJECT ? NULL : err_new(ERR_INVALID, "must be an object");
	default:
		return read_object(a, f->fields, v);
	}
}

static struct err *read_field(struct arena *a, const struct cdi_field *f, struct value *v)
{
	if (!f->list)
		return err_wrap(read_item(a, f, v), "%s", f->name);
	if (v->type != VALUE_LIST)
		return err_new(ERR_INVALID, "%s: must be a list", f->name);
	for (size_t i = 0; i < value_item_count(v); i++)
		TRY(err_wrap(read_item(a, f, value_item(v, i)), "%s[%zu]", f->name, i));
	return NULL;
}

/* Names match in any letter case, as in Go. */
static struct err *read_object(struct arena *a, const struct cdi_field *fields, struct value *v)
{
	struct value object = value_object();

	if (v->type != VALUE_OBJECT)
		return err_new(ERR_INVALID, "must be an object");
	for (size_t i = 0; i < value_member_count(v); i++) {
		const char *key = arena_text(a, member_key(value_member_at(v, i)));
		struct value member = value_member_at(v, i)->value;
		const struct cdi_field *f = fields;

		while (f->name != NULL && strcasecmp(f->name, key) != 0)
			f++;
		if (f->name == NULL)
			return err_new(ERR_INVALID, "unknown field \"%.64s\"", key);
		if (value_get(&object, f->name) != NULL)
			return err_new(ERR_INVALID, "%s is given twice", f->name);
		if (member.type == VALUE_NULL)
			continue;
		TRY(read_field(a, f, &member));
		value_set(a, &object, f->name, member);
	}
	for (const struct cdi_field *f = fields; f->name != NULL; f++)
		if (f->required && value_empty(value_get(&object, f->name)))
			return err_new(ERR_INVALID, "%s is missing or empty", f->name);
	*v = object;
	return NULL;
}

struct err *cdi_spec_parse(struct arena *a, struct bytes text, struct value *ret)
{
	scoped_err struct err *not_json = NULL;

	TRY(json_check_values(text));
	not_json = json_parse(a, text, ret);
	if (not_json != NULL)
		TRY(yaml_parse_config(a, text, ret));
	json_numbers(ret);
	return read_object(a, spec_fields, ret);
}
