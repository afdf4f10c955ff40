/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the ConversionReview and validation of its response (conversion/webhook_converter.go). A
 * webhook can change the content of an object, but not its identity.
 */
#include "api/machinery/cause/causes.h"
#include "api/server/webhook/conversion.h"

#include "api/machinery/go_print.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/status.h"
#include "api/server/strategy/rules.h"
#include "base/cause/cause.h"

#define REVIEW_GROUP "apiextensions.k8s.io/"
#define REVIEW_KIND  "ConversionReview"

/* ---- request ---- */

const char *conversion_version_of(struct arena *a, struct bytes json)
{
	struct value v;
	struct err *e = json_parse(a, json, &v);
	const char *version = e == NULL ? value_get_cstr(a, &v, "apiVersion") : "";

	err_free(e);
	return version;
}

void conversion_review_write(const struct conversion_review *q, struct bytes objects,
			     struct buf *out)
{
	buf_printf(out,
		   "{\"kind\":\"" REVIEW_KIND "\",\"apiVersion\":\"" REVIEW_GROUP
		   "%s\",\"request\":{\"uid\":\"%s\",\"desiredAPIVersion\":\"%s\",\"objects\":[",
		   q->review, q->uid, q->api_version);
	buf_add(out, objects.data, objects.len);
	buf_add_str(out, "]}}");
}

/* ---- errors ---- */

/* Prints a schema.GroupVersionKind like Go. */
static const char *kind_text(struct arena *a, const char *api_version, const char *kind)
{
	return arena_printf(a, "%s%s, Kind=%s", strchr(api_version, '/') == NULL ? "/" : "",
			    api_version, kind);
}

/* Kind of the object, or of the list if there are several. */
static const char *subject_text(struct arena *a, const struct conversion_review *q)
{
	return kind_text(a, value_get_cstr(a, &q->originals[0], "apiVersion"),
			 arena_printf(a, "%s%s", value_get_cstr(a, &q->originals[0], "kind"),
				      q->count == 1 ? "" : "List"));
}

/* As in Kubernetes, the Status has no reason. */
static struct err *conversion_error(struct arena *a, const struct conversion_review *q,
				    const char *what)
{
	return err_because(CAUSE(ConversionFailed),
			   status_new(ERR_INTERNAL, 500, "", 0, "conversion webhook for %s %s",
				      subject_text(a, q), what));
}

struct err *conversion_failed(struct arena *a, const struct conversion_review *q, struct err *why)
{
	struct err *e = conversion_error(a, q, arena_printf(a, "failed: %s", why->message));

	e = cause_add_of_webhook(e, why->cause);
	err_free(why);
	return e;
}

/* ---- response ---- */

static const char *get_text(struct arena *a, const struct value *v, const char *path)
{
	return value_cstr(a, value_path(v, path));
}

/* Returns NULL or the error. */
static const char *check_review(struct arena *a, const struct conversion_review *q,
				const struct value *review)
{
	const char *version = get_text(a, review, "apiVersion"),
		   *kind = get_text(a, review, "kind"), *uid = get_text(a, review, "response.uid"),
		   *status = get_text(a, review, "response.result.status"),
		   *message = get_text(a, review, "response.result.message");
	const struct value *response = value_get(review, "response");
	bool strict = strcmp(q->review, "v1") == 0;

	if (strict && (strcmp(version, REVIEW_GROUP "v1") != 0 || strcmp(kind, REVIEW_KIND) != 0))
		return arena_printf(a, "expected webhook response of %s, got %s",
				    kind_text(a, REVIEW_GROUP "v1", REVIEW_KIND),
				    kind_text(a, version, kind));
	if (response == NULL || response->type != VALUE_OBJECT)
		return "no response provided";
	if (strict && strcmp(uid, q->uid) != 0)
		return arena_printf(a, "expected response.uid=\"%s\", got %s", q->uid,
				    go_quoted(a, BYTES_STR(uid)));
	if (strcmp(status, "Success") == 0)
		return NULL;
	return message[0] != '\0'
		       ? message
		       : arena_printf(a, "response.result.status was '%s', not 'Success'", status);
}

/* ---- validation of a converted object ---- */

static const char *check_same(struct arena *a, const struct value *original,
			      const struct value *converted)
{
	static const struct {
		const char *path, *name;
	} same[] = { { "metadata.name", "name" },
		     { "metadata.namespace", "namespace" },
		     { "metadata.uid", "UID" } };

	for (size_t i = 0; i < ARRAY_SIZE(same); i++) {
		const char *was = get_text(a, original, same[i].path),
			   *is = get_text(a, converted, same[i].path);

		if (strcmp(was, is) != 0)
			return arena_printf(a, "must have the same %s: %s != %s", same[i].name, was,
					    is);
	}
	return NULL;
}

/* Labels and annotations can be changed by the webhook and must be valid. */
static const char *check_map(struct arena *a, const char *name, const struct value *map)
{
	struct field_errors errors = { .arena = a };
	const struct field_path *p = IN(ROOT("metadata"), name);

	if (map->type != VALUE_OBJECT)
		return arena_printf(a, "invalid metadata.%s of type %s in converted object", name,
				    go_type_name(map));
	for (uint32_t i = 0; i < value_member_count(map); i++) {
		struct bytes key = member_key(value_member_at(map, i));

		if (value_member_at(map, i)->value.type != VALUE_STRING)
			return arena_printf(
				a,
				"metadata.%s[%.*s] must be a string, but is %s in converted object",
				name, BYTES_ARGS(key),
				go_type_name(&value_member_at(map, i)->value));
	}
	if (strcmp(name, "labels") == 0)
		check_labels(&errors, p, map);
	else
		check_annotations(&errors, p, map);
	return errors.count == 0 ? NULL
				 : arena_printf(a, "%s: %s", errors.items[0].path,
						field_error_text(a, &errors.items[0]));
}

static const char *restore_metadata(struct arena *a, const struct value *original,
				    struct value *converted)
{
	static const char *const maps[] = { "labels", "annotations" };
	const struct value *given = value_get(converted, "metadata"),
			   *was = value_get(original, "metadata");
	struct value meta = was == NULL ? value_object() : value_copy(a, was);

	if (given == NULL)
		return "missing metadata in converted object";
	if (given->type != VALUE_OBJECT)
		return arena_printf(a, "invalid metadata of type %s in converted object",
				    go_type_name(given));
	for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
		const struct value *map = value_get(given, maps[i]);
		const char *wrong;

		value_remove(&meta, maps[i]);
		if (map == NULL || map->type == VALUE_NULL)
			continue;
		wrong = check_map(a, maps[i], map);
		if (wrong != NULL)
			return wrong;
		value_set(a, &meta, maps[i], *map);
	}
	value_set(a, converted, "metadata", meta);
	return NULL;
}

/* The messages for a single object and for objects of a list differ. */
static struct err *merge_object(struct arena *a, const struct conversion_review *q, size_t i,
				struct value *v)
{
	const struct value *original = &q->originals[i];
	const char *version = get_text(a, v, "apiVersion"), *kind = get_text(a, v, "kind"),
		   *wanted = get_text(a, original, "kind"), *wrong;
	bool one = q->count == 1;
	const char *at = arena_printf(a, "returned invalid %sobject at index %zu",
				      one ? "" : "converted ", i);

	if (strcmp(version, q->api_version) != 0)
		return conversion_error(
			a, q,
			arena_printf(a, "%s: invalid groupVersion (expected %s, received %s)", at,
				     q->api_version, version));
	if (strcmp(kind, wanted) != 0)
		return conversion_error(a, q,
					arena_printf(a,
						     "%s: invalid kind (expected %s, received %s)",
						     at, wanted, kind));
	wrong = check_same(a, original, v);
	if (wrong != NULL)
		return conversion_error(
			a, q,
			arena_printf(a, "%s: %s", one ? "returned invalid object" : at, wrong));
	wrong = restore_metadata(a, original, v);
	if (wrong == NULL)
		return NULL;
	return conversion_error(
		a, q,
		one ? arena_printf(a, "returned invalid metadata: %s", wrong)
		    : arena_printf(a, "returned invalid metadata in object at index %zu: %s", i,
				   wrong));
}

struct err *conversion_review_read(struct arena *a, const struct conversion_review *q,
				   struct bytes json, struct value *ret)
{
	const struct value *list;
	const char *wrong;
	struct value review;
	struct err *e = webhook_review_parse(a, json, &review);

	if (e != NULL)
		return conversion_failed(a, q, e);
	wrong = check_review(a, q, &review);
	if (wrong != NULL)
		return conversion_error(a, q, arena_printf(a, "failed: %s", wrong));
	list = value_path(&review, "response.convertedObjects");
	if (value_count(list) > 0 && list->type != VALUE_LIST)
		return conversion_error(a, q, "failed: response.convertedObjects is not a list");
	if (value_count(list) != q->count)
		return conversion_error(a, q,
					arena_printf(a, "returned %zu objects, expected %zu",
						     value_count(list), q->count));
	for (size_t i = 0; i < q->count; i++) {
		ret[i] = *value_at(list, i);
		TRY(merge_object(a, q, i, &ret[i]));
	}
	return NULL;
}
