/* SPDX-License-Identifier: Apache-2.0 */
/* step: errors with the details of a metav1.Status. The details belong to struct err and are
 * allocated on the heap, because errors outlive the arena of the code that created them. */
#include "api/machinery/status.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/cause/causes.h"
#include "base/array.h"
#include "base/limits.h"

#define BODY_SHOWN 2048 /* client-go's maxUnstructuredResponseTextBytes. */

struct status_cause {
	char *reason, *message, *field;
};
struct details {
	char *reason; /* reason of the Status; NULL: derived from the code. */
	int http;     /* 0: derived from the code. */
	char *group, *kind, *name, *uid;
	int retry_after_s;
	char *next; /* metadata.continue */
	struct status_cause *causes;
	size_t cause_count;
	bool shown; /* Write it even if it is empty. */
};

static void details_free(void *data)
{
	struct details *d = data;

	for (size_t i = 0; i < d->cause_count; i++) {
		free(d->causes[i].reason);
		free(d->causes[i].message);
		free(d->causes[i].field);
	}
	free(d->causes);
	free(d->reason);
	free(d->group);
	free(d->kind);
	free(d->name);
	free(d->uid);
	free(d->next);
	free(d);
}

static struct details *need_details(struct err *e)
{
	ASSERT(!e->is_static);
	if (e->details == NULL) {
		e->details = NEW(struct details);
		e->details_free = details_free;
	}
	return e->details;
}

static void replace_text(char **text, const char *with)
{
	free(*text);
	*text = with == NULL || with[0] == '\0' ? NULL : mem_strdup(with);
}

struct err *status_set_details(struct err *e, const char *group, const char *kind, const char *name,
			       const char *uid)
{
	struct details *d = need_details(e);

	replace_text(&d->group, group);
	replace_text(&d->kind, kind);
	replace_text(&d->name, name);
	replace_text(&d->uid, uid);
	d->shown = true;
	return e;
}

struct err *status_set_continue(struct err *e, const char *token)
{
	replace_text(&need_details(e)->next, token);
	return e;
}

struct err *status_add_cause(struct err *e, const char *reason, const char *message,
			     const char *field)
{
	struct details *d = need_details(e);

	ARRAY_RESIZE(d->causes, d->cause_count + 1);
	d->causes[d->cause_count++] =
		(struct status_cause){ mem_strdup(reason), mem_strdup(message), mem_strdup(field) };
	return e;
}

/* "deployments.apps", "pods" */
static char *qualified_resource(const char *group, const char *resource)
{
	return group == NULL || group[0] == '\0' ? mem_strdup(resource)
						 : mem_printf("%s.%s", resource, group);
}

struct err *status_not_found(const char *group, const char *resource, const char *name)
{
	scoped_free char *res = qualified_resource(group, resource);

	return status_set_details(err_new(ERR_NOT_FOUND, "%s \"%s\" not found", res, name), group,
				  resource, name, NULL);
}

struct err *status_already_exists(const char *group, const char *resource, const char *name)
{
	scoped_free char *res = qualified_resource(group, resource);

	return status_set_details(
		err_new(ERR_ALREADY_EXISTS, "%s \"%s\" already exists", res, name), group, resource,
		name, NULL);
}

struct err *status_name_not_generated(const char *group, const char *resource, const char *name)
{
	scoped_free char *res = qualified_resource(group, resource);

	return status_set_details(status_new(ERR_ALREADY_EXISTS, 409, "AlreadyExists", 1,
					     "%s \"%s\" already exists, the server was not able to "
					     "generate a unique name for the object",
					     res, name),
				  group, resource, name, NULL);
}

struct err *status_conflict(const char *group, const char *resource, const char *name,
			    const char *why_fmt, ...)
{
	scoped_free char *res = qualified_resource(group, resource);
	struct err *why, *e;
	va_list args;

	va_start(args, why_fmt);
	why = err_newv(ERR_CONFLICT, why_fmt, args);
	va_end(args);
	e = err_new(ERR_CONFLICT, "Operation cannot be fulfilled on %s \"%s\": %s", res, name,
		    why->message);
	err_free(why);
	return status_set_details(e, group, resource, name, NULL);
}

struct err *status_forbidden(const char *group, const char *resource, const char *name,
			     const char *why_fmt, ...)
{
	scoped_free char *res = qualified_resource(group, resource);
	struct err *why, *e;
	va_list args;

	va_start(args, why_fmt);
	why = err_newv(ERR_FORBIDDEN, why_fmt, args);
	va_end(args);
	if (resource[0] == '\0')
		e = err_new(ERR_FORBIDDEN, "forbidden: %s", why->message);
	else if (name == NULL || name[0] == '\0')
		e = err_new(ERR_FORBIDDEN, "%s is forbidden: %s", res, why->message);
	else
		e = err_new(ERR_FORBIDDEN, "%s \"%s\" is forbidden: %s", res, name, why->message);
	err_free(why);
	return status_set_details(e, group, resource, name, NULL);
}

struct err *status_new(enum err_code code, int http, const char *reason, int retry_after_s,
		       const char *fmt, ...)
{
	struct err *e;
	struct details *d;
	va_list args;

	va_start(args, fmt);
	e = err_newv(code, fmt, args);
	va_end(args);
	d = need_details(e);
	d->http = http;
	d->reason = reason == NULL ? NULL : mem_strdup(reason);
	d->retry_after_s = retry_after_s;
	return e;
}

/* ---- field errors ---- */

const char *path_child(struct arena *a, const char *parent, const char *name)
{
	return parent[0] == '\0' ? arena_strdup(a, name) : arena_printf(a, "%s.%s", parent, name);
}

const char *path_index(struct arena *a, const char *parent, size_t index)
{
	return arena_printf(a, "%s[%zu]", parent, index);
}

const char *path_key(struct arena *a, const char *parent, struct bytes key)
{
	return arena_printf(a, "%s[%.*s]", parent, BYTES_ARGS(key));
}

static const struct {
	const char *text;
	const char *reason;
	bool no_value;
} field_error_types[] = {
	[FIELD_ERROR_REQUIRED] = { "Required value", "FieldValueRequired", true },
	[FIELD_ERROR_INVALID] = { "Invalid value", "FieldValueInvalid", false },
	[FIELD_ERROR_NOT_SUPPORTED] = { "Unsupported value", "FieldValueNotSupported", false },
	[FIELD_ERROR_DUPLICATE] = { "Duplicate value", "FieldValueDuplicate", false },
	[FIELD_ERROR_FORBIDDEN] = { "Forbidden", "FieldValueForbidden", true },
	[FIELD_ERROR_TOO_LONG] = { "Too long", "FieldValueTooLong", true },
	[FIELD_ERROR_TOO_MANY] = { "Too many", "FieldValueTooMany", false },
	[FIELD_ERROR_NOT_FOUND] = { "Not found", "FieldValueNotFound", false },
	[FIELD_ERROR_TYPE_INVALID] = { "Invalid value", "FieldValueTypeInvalid", false },
	[FIELD_ERROR_INTERNAL] = { "Internal error", "InternalError", true },
};

bool field_errors_full(const struct field_errors *e)
{
	return e->count >= (size_t)LIMIT_FIELD_ERRORS ||
	       e->bytes >= (size_t)LIMIT_FIELD_ERROR_BYTES;
}

void field_error_add(struct field_errors *e, enum field_error_type type, const char *path,
		     const char *value, const char *detail)
{
	if (field_errors_full(e))
		return;
	e->bytes += strlen(path) + (value == NULL ? 0 : strlen(value)) + strlen(detail);
	ARENA_GROW(e->arena, e->items, e->count, e->cap);
	e->items[e->count++] =
		(struct field_error){ type, arena_strdup(e->arena, path),
				      value == NULL ? NULL : arena_strdup(e->arena, value),
				      arena_strdup(e->arena, detail) };
}

char *go_quoted(struct arena *a, struct bytes text)
{
	static const char named[] = "abtnvfr"; /* 7..13 */
	static const char digits[] = "0123456789abcdef";
	scoped_buf out = { 0 };

	buf_add_byte(&out, '"');
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c == '"' || c == '\\')
			buf_add(&out, (char[]){ '\\', (char)c }, 2);
		else if (c >= 7 && c <= 13)
			buf_add(&out, (char[]){ '\\', named[c - 7] }, 2);
		else if (c < 0x20 || c == 0x7f)
			buf_add(&out, (char[]){ '\\', 'x', digits[c >> 4], digits[c & 0xf] }, 4);
		else
			buf_add_byte(&out, c);
	}
	buf_add_byte(&out, '"');
	return arena_dup(a, out.data, out.len);
}

static char *print_value(struct arena *a, const struct value *v)
{
	if (v == NULL || v->type == VALUE_NULL)
		return arena_strdup(a, "null");
	if (v->type == VALUE_STRING)
		return go_quoted(a, value_bytes(v));
	return arena_json_text(a, v);
}

void field_required(struct field_errors *e, const char *path, const char *detail)
{
	field_error_add(e, FIELD_ERROR_REQUIRED, path, NULL, detail);
}

static void add_formatted(struct field_errors *e, enum field_error_type type, const char *path,
			  const char *value, const char *fmt, va_list args) PRINTF_LIKE(5, 0);

static void add_formatted(struct field_errors *e, enum field_error_type type, const char *path,
			  const char *value, const char *fmt, va_list args)
{
	struct err *text = err_newv(ERR_INVALID, fmt, args);

	field_error_add(e, type, path, value, text->message);
	err_free(text);
}

/* Beyond the limit `value` is not even printed. */
#define ADD_FORMATTED(e, type, path, value, fmt)                                                   \
	do {                                                                                       \
		va_list args_;                                                                     \
		if (field_errors_full(e))                                                          \
			break;                                                                     \
		va_start(args_, fmt);                                                              \
		add_formatted(e, type, path, value, fmt, args_);                                   \
		va_end(args_);                                                                     \
	} while (0)

void field_invalid(struct field_errors *e, const char *path, const struct value *value,
		   const char *detail_fmt, ...)
{
	ADD_FORMATTED(e, FIELD_ERROR_INVALID, path, print_value(e->arena, value), detail_fmt);
}

void field_invalid_text(struct field_errors *e, const char *path, struct bytes value,
			const char *detail_fmt, ...)
{
	ADD_FORMATTED(e, FIELD_ERROR_INVALID, path, go_quoted(e->arena, value), detail_fmt);
}

void field_invalid_int(struct field_errors *e, const char *path, int64_t value,
		       const char *detail_fmt, ...)
{
	ADD_FORMATTED(e, FIELD_ERROR_INVALID, path,
		      arena_printf(e->arena, "%lld", (long long)value), detail_fmt);
}

void field_not_supported(struct field_errors *e, const char *path, struct bytes value,
			 const char *const *supported)
{
	scoped_buf detail = { 0 };

	if (field_errors_full(e))
		return;
	for (size_t i = 0; supported[i] != NULL; i++)
		buf_printf(&detail, "%s%s", i == 0 ? "supported values: " : ", ",
			   go_quoted(e->arena, BYTES_STR(supported[i])));
	field_error_add(
		e, FIELD_ERROR_NOT_SUPPORTED, path, go_quoted(e->arena, value),
		arena_dup(e->arena, detail.len > 0 ? (const char *)detail.data : "", detail.len));
}

void field_duplicate(struct field_errors *e, const char *path, const struct value *value)
{
	if (field_errors_full(e))
		return;
	field_error_add(e, FIELD_ERROR_DUPLICATE, path, print_value(e->arena, value), "");
}

void field_forbidden(struct field_errors *e, const char *path, const char *detail_fmt, ...)
{
	ADD_FORMATTED(e, FIELD_ERROR_FORBIDDEN, path, NULL, detail_fmt);
}

void field_too_long(struct field_errors *e, const char *path, size_t max)
{
	field_error_add(e, FIELD_ERROR_TOO_LONG, path, NULL,
			arena_printf(e->arena, "may not be more than %zu bytes", max));
}

void field_too_many(struct field_errors *e, const char *path, size_t count, size_t max)
{
	field_error_add(e, FIELD_ERROR_TOO_MANY, path, arena_printf(e->arena, "%zu", count),
			arena_printf(e->arena, "must have at most %zu items", max));
}

void field_not_found(struct field_errors *e, const char *path, const struct value *value)
{
	if (field_errors_full(e))
		return;
	field_error_add(e, FIELD_ERROR_NOT_FOUND, path, print_value(e->arena, value), "");
}

void field_internal(struct field_errors *e, const char *path, const char *detail)
{
	field_error_add(e, FIELD_ERROR_INTERNAL, path, NULL, detail);
}

char *field_error_text(struct arena *a, const struct field_error *e)
{
	const char *type = field_error_types[e->type].text;
	bool with_value = !field_error_types[e->type].no_value && e->value != NULL;

	return arena_printf(a, "%s%s%s%s%s", type, with_value ? ": " : "",
			    with_value ? e->value : "", e->detail[0] != '\0' ? ": " : "",
			    e->detail);
}

/* "path: text" for each distinct error; several are enclosed in brackets. */
static void write_findings(struct buf *out, const struct field_errors *errors)
{
	struct arena *a = errors->arena;
	const char **lines = arena_alloc(a, errors->count * sizeof(*lines));
	size_t n = 0;

	for (size_t i = 0; i < errors->count; i++) {
		const struct field_error *f = &errors->items[i];
		const char *line = arena_printf(a, "%s: %s", f->path, field_error_text(a, f));
		bool seen = false;

		for (size_t j = 0; j < n && !seen; j++)
			seen = strcmp(lines[j], line) == 0;
		if (!seen)
			lines[n++] = line;
	}
	buf_add_str(out, n > 1 ? "[" : "");
	for (size_t i = 0; i < n; i++)
		buf_printf(out, "%s%s", i > 0 ? ", " : "", lines[i]);
	buf_add_str(out, n > 1 ? "]" : "");
}

const char *field_errors_text(const struct field_errors *e)
{
	scoped_buf text = { 0 };

	write_findings(&text, e);
	return arena_text(e->arena, buf_bytes(&text));
}

struct err *status_invalid(const char *group, const char *kind, const char *name,
			   const struct field_errors *errors)
{
	scoped_free char *qualified_kind = qualified_resource(group, kind);
	scoped_buf findings = { 0 };
	struct err *e;

	ASSERT(errors->count > 0);
	write_findings(&findings, errors);
	e = err_new(ERR_INVALID, "%s \"%s\" is invalid: %.*s", qualified_kind, name,
		    BYTES_ARGS(findings));
	for (size_t i = 0; i < errors->count; i++)
		e = status_add_cause(e, field_error_types[errors->items[i].type].reason,
				     field_error_text(errors->arena, &errors->items[i]),
				     errors->items[i].path);
	return status_set_details(e, group, kind, name, NULL);
}

/* ---- conversion to a Status ---- */

int status_http(const struct err *e)
{
	const struct details *d = e->details_free == details_free ? e->details : NULL;

	return d != NULL && d->http != 0 ? d->http : err_code_http(e->code);
}

int status_retry_after_s(const struct err *e)
{
	const struct details *d = e->details_free == details_free ? e->details : NULL;

	return d != NULL ? d->retry_after_s : 0;
}

static void set_text(struct arena *a, struct value *object, const char *key, const char *text)
{
	if (text != NULL && text[0] != '\0')
		value_set_str(a, object, key, arena_strdup(a, text));
}

static struct value details_value(struct arena *a, const struct details *d)
{
	struct value v = value_object();

	set_text(a, &v, "name", d->name);
	set_text(a, &v, "group", d->group);
	set_text(a, &v, "kind", d->kind);
	set_text(a, &v, "uid", d->uid);
	if (d->cause_count > 0) {
		struct value *causes = value_need_list(a, &v, "causes");

		for (size_t i = 0; i < d->cause_count; i++) {
			struct value c = value_object();

			set_text(a, &c, "reason", d->causes[i].reason);
			set_text(a, &c, "message", d->causes[i].message);
			set_text(a, &c, "field", d->causes[i].field);
			value_append(a, causes, c);
		}
	}
	if (d->retry_after_s > 0)
		value_set(a, &v, "retryAfterSeconds", value_int(d->retry_after_s));
	return v;
}

struct value status_value(struct arena *a, const struct err *e)
{
	const struct details *d = e->details_free == details_free ? e->details : NULL;
	const char *reason = d != NULL && d->reason != NULL ? d->reason : err_code_reason(e->code);
	struct value v = value_object(), metadata = value_object();
	struct value details = d != NULL ? details_value(a, d) : value_object();

	value_set_str(a, &v, "kind", "Status");
	value_set_str(a, &v, "apiVersion", "v1");
	if (d != NULL && d->next != NULL)
		set_text(a, &metadata, "continue", d->next);
	value_set(a, &v, "metadata", metadata);
	value_set_str(a, &v, "status", "Failure");
	set_text(a, &v, "message", e->message);
	if (reason[0] != '\0')
		set_text(a, &v, "reason", reason);
	if (details.len > 0 || (d != NULL && d->shown))
		value_set(a, &v, "details", details);
	value_set(a, &v, "code", value_int(status_http(e)));
	cause_add_to_status(a, &v, e->cause);
	return v;
}

/* NewGenericServerResponse of apimachinery. */
const char *status_explain(struct arena *a, int http, struct bytes body)
{
	static const struct {
		int status;
		const char *text;
	} texts[] = {
		{ 400, "the server rejected our request for an unknown reason" },
		{ 401, "the server has asked for the client to provide credentials" },
		{ 404, "the server could not find the requested resource" },
		{ 405, "the server does not allow this method on the requested resource" },
		{ 409, "the server reported a conflict" },
		{ 422, "the server rejected our request due to an error in our request" },
		{ 429, "the server has received too many requests and has asked us to try again "
		       "later" },
		{ 503, "the server is currently unable to handle the request" },
		{ 504, "the server was unable to return a response in the time allotted, but may "
		       "still be processing the request" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		if (texts[i].status == http)
			return texts[i].text;
	}
	if (http >= 500)
		return arena_printf(
			a, "an error on the server (%s) has prevented the request from succeeding",
			go_quoted(a, BYTES(body.data, min(body.len, (size_t)BODY_SHOWN))));
	return arena_printf(a,
			    "the server responded with the status code %d but did not return more "
			    "information",
			    http);
}
