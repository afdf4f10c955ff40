/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads metav1.GetOptions, ListOptions, CreateOptions, UpdateOptions, PatchOptions and
 * DeleteOptions from the query (DeleteOptions also from the body), with Kubernetes' checks and
 * messages.
 */
#include "api/server/options.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"

#define FIELD_MANAGER_MAX 128

static const char *options_kind(const struct api_request *r)
{
	static const struct {
		const char *verb, *kind;
	} kinds[] = {
		{ "create", "CreateOptions" },
		{ "update", "UpdateOptions" },
		{ "patch", "PatchOptions" },
		{ "delete", "DeleteOptions" },
		{ "deletecollection", "DeleteOptions" },
		{ "list", "ListOptions" },
		{ "watch", "ListOptions" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		if (strcmp(kinds[i].verb, r->at.verb) == 0)
			return kinds[i].kind;
	}
	return "GetOptions";
}

/* Only "All" is allowed, any number of times; an error shows all values. */
static void read_dry_run(const struct query *q, struct request_options *o,
			 struct field_errors *errors)
{
	struct value given = value_list();
	scoped_buf shown = { 0 };
	bool fine = true;

	for (size_t i = 0; i < q->count; i++) {
		if (strcmp(q->items[i].name, "dryRun") != 0)
			continue;
		o->dry_run = true;
		fine = fine && strcmp(q->items[i].value, "All") == 0;
		value_append(errors->arena, &given, value_str(q->items[i].value));
	}
	if (fine)
		return;
	json_write(&shown, &given);
	field_error_add(errors, FIELD_ERROR_NOT_SUPPORTED, "dryRun",
			arena_dup(errors->arena, shown.data, shown.len),
			"supported values: \"All\"");
}

static void read_field_validation(const struct query *q, struct request_options *o,
				  struct field_errors *errors)
{
	static const char *const supported[] = { "", "Ignore", "Strict", "Warn", NULL };
	const char *text = query_get(q, "fieldValidation");

	o->field_validation = VALIDATION_WARN;
	if (strcmp(text, "Ignore") == 0)
		o->field_validation = VALIDATION_IGNORE;
	else if (strcmp(text, "Strict") == 0)
		o->field_validation = VALIDATION_STRICT;
	else if (text[0] != '\0' && strcmp(text, "Warn") != 0)
		field_not_supported(errors, "fieldValidation", BYTES_STR(text), supported);
}

static void check_field_manager(const struct request_options *o, struct field_errors *errors)
{
	size_t len = strlen(o->field_manager);

	if (len > FIELD_MANAGER_MAX)
		field_too_long(errors, "fieldManager", FIELD_MANAGER_MAX);
	for (size_t i = 0; i < len; i++) {
		unsigned char c = (unsigned char)o->field_manager[i];

		if (c < 0x20 || c == 0x7f)
			field_invalid_text(errors, "fieldManager", BYTES_STR(o->field_manager),
					   "invalid character U+%04X (at position %zu)", c, i);
	}
}

/* ListOptions validation of metainternalversion. */
static void check_list(const struct request_options *o, struct field_errors *errors)
{
	static const char *const supported[] = { "Exact", "NotOlderThan", "", NULL };
	const char *match = o->resource_version_match, *version = o->resource_version;

	if (o->has_send_initial_events) {
		if (!o->watch)
			field_forbidden(errors, "sendInitialEvents",
					"sendInitialEvents is forbidden for list");
		else if (strcmp(match, "NotOlderThan") != 0)
			field_forbidden(errors, "resourceVersionMatch",
					"sendInitialEvents requires setting resourceVersionMatch "
					"to NotOlderThan");
	}
	if (o->watch && o->continue_token[0] != '\0')
		field_forbidden(errors, "resourceVersionMatch",
				"resourceVersionMatch is forbidden when continue is provided");
	if (match[0] == '\0')
		return;
	if (o->watch) {
		static const char *const only[] = { "NotOlderThan", NULL };

		if (!o->has_send_initial_events)
			field_forbidden(errors, "resourceVersionMatch",
					"resourceVersionMatch is forbidden for watch unless "
					"sendInitialEvents is provided");
		if (strcmp(match, only[0]) != 0)
			field_not_supported(errors, "resourceVersionMatch", BYTES_STR(match), only);
		return;
	}
	if (version[0] == '\0')
		field_forbidden(
			errors, "resourceVersionMatch",
			"resourceVersionMatch is forbidden unless resourceVersion is provided");
	if (o->continue_token[0] != '\0')
		field_forbidden(errors, "resourceVersionMatch",
				"resourceVersionMatch is forbidden when continue is provided");
	if (strcmp(match, "Exact") != 0 && strcmp(match, "NotOlderThan") != 0)
		field_not_supported(errors, "resourceVersionMatch", BYTES_STR(match), supported);
	else if (strcmp(match, "Exact") == 0 && strcmp(version, "0") == 0)
		field_forbidden(
			errors, "resourceVersionMatch",
			"resourceVersionMatch \"exact\" is forbidden for resourceVersion \"0\"");
}

static void check_propagation(const struct request_options *o, struct field_errors *errors)
{
	static const char *const supported[] = { "Foreground", "Background", "Orphan", "nil",
						 NULL };
	const char *p = o->propagation;

	if (p[0] != '\0' && strcmp(p, "Foreground") != 0 && strcmp(p, "Background") != 0 &&
	    strcmp(p, "Orphan") != 0)
		field_not_supported(errors, "propagationPolicy", BYTES_STR(p), supported);
}

static void refuse_two_policies(const struct request_options *o, struct field_errors *errors)
{
	field_invalid_text(errors, "propagationPolicy", BYTES_STR(o->propagation),
			   "orphanDependents and deletionPropagation cannot be both set");
}

static struct err *finish_checks(struct api_request *r, const struct field_errors *errors)
{
	return errors->count == 0 ? NULL
				  : status_invalid("meta.k8s.io", options_kind(r), "", errors);
}

/* grace: NULL if not given. Negative values count as one second. */
static void set_grace(struct request_options *o, const struct value *grace)
{
	if (grace != NULL && grace->type == VALUE_INT)
		o->grace_period_s = grace->integer < 0 ? 1 : grace->integer;
}

/* Refuses shapes that do not fit the request. */
static struct err *check_shape(struct api_request *r)
{
	static const char *const included[] = { "", "None", "Metadata", "Object" };
	const char *include = r->options.include_object;
	bool known = r->shape != SHAPE_TABLE;

	if (r->shape == SHAPE_PARTIAL &&
	    (strcmp(r->at.verb, "list") == 0 || strcmp(r->at.verb, "deletecollection") == 0))
		return err_new(ERR_NOT_ACCEPTABLE,
			       "you requested PartialObjectMetadata, but the requested object is "
			       "a list (*%sList)",
			       api_internal_name(r->a, r->resource_type));
	if (r->out == MEDIA_YAML && strcmp(r->at.verb, "watch") == 0)
		return err_new(ERR_NOT_ACCEPTABLE, "only the following media types are accepted: "
						   "application/json;stream=watch, "
						   "application/vnd.kubernetes.protobuf;"
						   "stream=watch");
	for (size_t i = 0; i < ARRAY_SIZE(included); i++)
		known = known || strcmp(include, included[i]) == 0;
	return known ? NULL
		     : err_new(ERR_BAD_REQUEST,
			       "Unable to convert to Table as requested: includeObject: Invalid "
			       "value: %s: must be 'Metadata', 'Object', 'None', or empty",
			       go_quoted(r->a, BYTES_STR(include)));
}

/*
 * A list or watch that names an object (".../watch/namespaces/x/secrets/NAME") was authorized for
 * that object, so it is restricted to it.
 */
static const char *restrict_to_name(struct api_request *r, const struct query *q)
{
	const char *given = query_get(q, "fieldSelector");
	scoped_buf text = { 0 };

	if (r->at.name[0] == '\0' ||
	    (strcmp(r->at.verb, "list") != 0 && strcmp(r->at.verb, "watch") != 0))
		return given;
	buf_add_str(&text, "metadata.name=");
	for (const char *c = r->at.name; *c != '\0'; c++) {
		if (strchr(",=\\", *c) != NULL)
			buf_add_byte(&text, '\\');
		buf_add_byte(&text, (uint8_t)*c);
	}
	buf_printf(&text, "%s%s", given[0] == '\0' ? "" : ",", given);
	return arena_dup(r->a, text.data, text.len);
}

/* A watch that begins with existing objects gets sendInitialEvents, so that a bookmark ends the
 * initial events (metainternalversion.SetListOptionsDefaults). */
static void set_initial_events(struct request_options *o)
{
	const char *version = o->resource_version;

	if (!o->watch || o->has_send_initial_events || o->resource_version_match[0] != '\0' ||
	    (version[0] != '\0' && strcmp(version, "0") != 0))
		return;
	o->has_send_initial_events = o->send_initial_events = true;
	o->resource_version_match = "NotOlderThan";
}

struct err *options_read(struct api_request *r, const struct query *q)
{
	struct request_options *o = &r->options;
	struct field_errors errors = { .arena = r->a };
	struct value grace = value_int(0);
	bool writes = strcmp(r->at.verb, "create") == 0 || strcmp(r->at.verb, "update") == 0 ||
		      strcmp(r->at.verb, "patch") == 0;
	bool collection = strcmp(r->at.verb, "deletecollection") == 0;
	bool deletes = strcmp(r->at.verb, "delete") == 0 || collection;
	bool lists =
		strcmp(r->at.verb, "list") == 0 || strcmp(r->at.verb, "watch") == 0 || collection;

	*o = (struct request_options){
		.label_selector = query_get(q, "labelSelector"),
		.field_selector = restrict_to_name(r, q),
		.resource_version = query_get(q, "resourceVersion"),
		.resource_version_match = query_get(q, "resourceVersionMatch"),
		.continue_token = query_get(q, "continue"),
		.field_manager = query_get(q, "fieldManager"),
		.include_object = query_get(q, "includeObject"),
		.propagation = query_get(q, "propagationPolicy"),
		.only_changes_of = query_get(q, "onlyChangesOf"),
		.watch = strcmp(r->at.verb, "watch") == 0,
		.allow_bookmarks = query_flag(q, "allowWatchBookmarks"),
		.has_send_initial_events = query_has(q, "sendInitialEvents"),
		.send_initial_events = query_flag(q, "sendInitialEvents"),
		.force = query_flag(q, "force"),
		.grace_period_s = -1,
		.deletes_unreadable = deletes && query_flag(q, OPTION_DELETE_UNREADABLE),
	};
	TRY(check_shape(r));
	if (strcmp(r->at.verb, "get") == 0 && query_flag(q, "export"))
		return err_new(ERR_BAD_REQUEST, "the export parameter, deprecated since v1.14, is "
						"no longer supported");
	if (lists) {
		TRY(query_number(r->a, q, "limit", &o->limit));
		TRY(query_number(r->a, q, "timeoutSeconds", &o->timeout_s));
		set_initial_events(o);
	}
	if (deletes && query_has(q, "gracePeriodSeconds")) {
		TRY(query_number(r->a, q, "gracePeriodSeconds", &grace.integer));
		set_grace(o, &grace);
	}
	if (deletes && query_has(q, "orphanDependents") && o->propagation[0] != '\0')
		refuse_two_policies(o, &errors);
	else if (query_has(q, "orphanDependents"))
		o->propagation = query_flag(q, "orphanDependents") ? "Orphan" : "Background";
	if (writes || deletes)
		read_dry_run(q, o, &errors);
	if (writes) {
		check_field_manager(o, &errors);
		read_field_validation(q, o, &errors);
	}
	if (lists)
		check_list(o, &errors);
	check_propagation(o, &errors);
	return finish_checks(r, &errors);
}

struct err *options_take_delete(struct api_request *r, const struct value *body)
{
	struct request_options *o = &r->options;
	struct field_errors errors = { .arena = r->a };
	const struct value *v;

	set_grace(o, value_get(body, "gracePeriodSeconds"));
	if (value_get(body, "propagationPolicy") != NULL)
		o->propagation = value_get_cstr(r->a, body, "propagationPolicy");
	v = value_get(body, "orphanDependents");
	if (v != NULL && value_get(body, "propagationPolicy") != NULL)
		refuse_two_policies(o, &errors);
	else if (v != NULL)
		o->propagation = value_true(v) ? "Orphan" : "Background";
	v = value_get(body, "preconditions");
	if (value_get(v, "uid") != NULL)
		o->precondition_uid = value_get_cstr(r->a, v, "uid");
	if (value_get(v, "resourceVersion") != NULL)
		o->precondition_revision = value_get_cstr(r->a, v, "resourceVersion");
	o->deletes_unreadable = value_true(value_get(body, OPTION_DELETE_UNREADABLE));
	v = value_get(body, "dryRun");
	VALUE_FOR(item, v) {
		o->dry_run = true;
		if (!value_is(item, "All"))
			field_error_add(&errors, FIELD_ERROR_NOT_SUPPORTED, "dryRun",
					arena_printf(r->a, "[\"%s\"]", value_cstr(r->a, item)),
					"supported values: \"All\"");
	}
	check_propagation(o, &errors);
	return finish_checks(r, &errors);
}

struct err *options_read_delete_body(struct api_request *r)
{
	struct value body;

	if (r->body.len == 0)
		return NULL;
	/* Options in a body replace those in the query. */
	r->options.dry_run = false;
	r->options.grace_period_s = -1;
	r->options.propagation = "";
	TRY(api_decode_body(r, type_builtin(K8S_META_V1_DELETE_OPTIONS), &body));
	return options_take_delete(r, &body);
}
