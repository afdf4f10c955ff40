/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: annotations of pods with a meaning: mirror pods, deletion cost, fencing, and the deprecated
 * seccomp and AppArmor profiles.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/fencing.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/warnings.h"

#define DELETION_COST "controller.kubernetes.io/pod-deletion-cost"
#define TOLERATIONS   "scheduler.alpha.kubernetes.io/tolerations"

static bool has_prefix(struct bytes t, const char *prefix)
{
	return bytes_has_prefix(t, BYTES_STR(prefix));
}

static struct bytes after_prefix(struct bytes t, const char *prefix)
{
	return BYTES(t.data + strlen(prefix), t.len - strlen(prefix));
}

/* A 32-bit integer in canonical decimal form. */
static bool is_int32(struct bytes t)
{
	bool minus = t.len > 0 && t.data[0] == '-';
	int64_t n = 0;

	if (t.len == (size_t)minus || t.len > 11)
		return false;
	for (size_t i = minus; i < t.len; i++) {
		if (t.data[i] < '0' || t.data[i] > '9')
			return false;
		n = n * 10 + (t.data[i] - '0');
	}
	if (t.data[minus] == '0' && (t.len > 1))
		return false;
	return n <= (int64_t)INT32_MAX + minus;
}

static bool is_seccomp(struct bytes t)
{
	static const char *const known[] = { "runtime/default", "docker/default", "unconfined",
					     NULL };

	return text_in(t, known) ||
	       (has_prefix(t, "localhost/") &&
		format_ok(FORMAT_LOCAL_DESCENDING_PATH, after_prefix(t, "localhost/")));
}

static bool is_app_armor(struct bytes t)
{
	static const char *const known[] = { "", "runtime/default", "unconfined", NULL };

	return text_in(t, known) || has_prefix(t, "localhost/");
}

static bool has_container(struct field_errors *e, const struct value *spec, struct bytes name)
{
	for (size_t i = 0; i < CONTAINER_LISTS; i++) {
		if (list_seek(e, value_get(spec, container_visit_order[i]), "name", name) != NULL)
			return true;
	}
	return false;
}

/* A server that does not let the node unmount resets it, so the author of a pod must not choose one. */
static void check_fencing(struct field_errors *e, const struct field_path *p, struct bytes text,
			  const struct value *spec)
{
	const struct value *volumes = value_get(spec, "volumes");

	if (!bytes_eq_str(text, "true"))
		bad_text(e, p, text, "must be \"true\" or \"false\"");
	for (EACH(i, volumes)) {
		const struct value *v = value_at(volumes, i);

		if (value_get(v, "nfs") != NULL || value_get(v, "iscsi") != NULL ||
		    value_get(v, "fc") != NULL) {
			bad_forbidden(e, p,
				      "with fencing, nfs, iscsi and fc volumes must be "
				      "PersistentVolumes");
			return;
		}
	}
}

static void check_annotation(struct field_errors *e, const struct field_path *p, struct bytes key,
			     struct bytes text, const struct value *spec)
{
	const char *name = arena_text(e->arena, key);

	if (bytes_eq_str(key, SECCOMP_POD) || has_prefix(key, SECCOMP_CONTAINER)) {
		if (!is_seccomp(text))
			bad_text(e, IN(p, name), text, "must be a valid seccomp profile");
		return;
	}
	if (bytes_eq_str(key, FENCING_ANNOTATION) && !bytes_eq_str(text, "false"))
		check_fencing(e, KEY(p, key), text, spec);
	if (!has_prefix(key, APP_ARMOR))
		return;
	if (!has_container(e, spec, after_prefix(key, APP_ARMOR)))
		bad_text(e, KEY(p, key), after_prefix(key, APP_ARMOR), "container not found");
	if (!is_app_armor(text))
		bad_text(e, KEY(p, key), text, "invalid AppArmor profile name: \"%.*s\"",
			 BYTES_ARGS(text));
}

bool is_mirror_pod(const struct value *meta)
{
	return value_get(value_get(meta, "annotations"), MIRROR) != NULL;
}

void check_pod_annotations(struct field_errors *e, const struct field_path *p,
			   const struct value *meta, const struct value *spec)
{
	const struct value *annotations = value_get(meta, "annotations"),
			   *mirror = value_get(annotations, MIRROR);
	const struct value *tolerations = value_get(annotations, TOLERATIONS),
			   *cost = value_get(annotations, DELETION_COST);
	struct value parsed;
	struct err *bad;

	if (mirror != NULL && value_empty(value_get(spec, "nodeName")))
		bad_value(e, KEY(p, BYTES_STR(MIRROR)), mirror,
			  "must set spec.nodeName if mirror pod annotation is set");
	if (!value_empty(tolerations)) {
		bad = json_check_values(value_bytes(tolerations))
			      ?: json_parse(e->arena, value_bytes(tolerations), &parsed);
		if (bad != NULL)
			bad_text(e, p, BYTES_STR(TOLERATIONS), "%s", bad->message);
		else
			check_tolerations(e, IN(p, TOLERATIONS), &parsed);
		err_free(bad);
	}
	if (cost != NULL && !is_int32(value_bytes(cost)))
		bad_value(e, KEY(p, BYTES_STR(DELETION_COST)), cost, "must be a 32bit integer");
	for (EACH(i, annotations))
		check_annotation(e, p, member_key(value_member_at(annotations, i)),
				 value_bytes(&value_member_at(annotations, i)->value), spec);
}

/* ---- annotations and fields must match ---- */

/* Equivalent values of annotation and field, such as "runtime/default" and RuntimeDefault. */
struct profile_words {
	const char *annotation, *type;
};

static void check_profile(struct field_errors *e, const struct field_path *p,
			  const struct value *annotation, const struct value *profile,
			  const struct profile_words *words, const char *what)
{
	const struct value *type = value_get(profile, "type");
	struct bytes text = value_bytes(annotation);
	bool same = false;

	if (value_empty(annotation) || profile == NULL)
		return;
	for (; words->annotation != NULL; words++)
		same = same ||
		       (bytes_eq_str(text, words->annotation) && value_is(type, words->type));
	if (has_prefix(text, "localhost/") && value_is(type, "Localhost")) {
		if (!bytes_eq(after_prefix(text, "localhost/"),
			      value_get_bytes(profile, "localhostProfile")))
			bad_forbidden(e, IN(p, "localhostProfile"),
				      "%s profile in annotation and field must match", what);
		return;
	}
	if (!same)
		bad_forbidden(e, IN(p, "type"), "%s type in annotation and field must match", what);
}

void check_annotation_profiles(struct field_errors *e, const struct field_path *p,
			       const struct value *meta, const struct value *spec)
{
	static const struct profile_words seccomp[] = { { "runtime/default", "RuntimeDefault" },
							{ "docker/default", "RuntimeDefault" },
							{ "unconfined", "Unconfined" },
							{ NULL, NULL } };
	static const struct profile_words app_armor[] = { { "runtime/default", "RuntimeDefault" },
							  { "unconfined", "Unconfined" },
							  { NULL, NULL } };
	const struct value *annotations = value_get(meta, "annotations"),
			   *pod = value_get(spec, "securityContext");
	bool windows = value_is(value_path(spec, "os.name"), "windows");

	if (value_count(annotations) == 0)
		return;
	check_profile(e, IN(IN(p, "securityContext"), "seccompProfile"),
		      value_get(annotations, SECCOMP_POD), value_get(pod, "seccompProfile"),
		      seccomp, "seccomp");
	for (size_t list = 0; list < CONTAINER_LISTS; list++) {
		const char *name = container_visit_order[list];

		for (EACH(i, value_get(spec, name))) {
			const struct value *container = value_at(value_get(spec, name), i),
					   *own = value_get(container, "securityContext");
			const char *id = value_get_cstr(e->arena, container, "name");
			const struct value *profile = value_get(own, "appArmorProfile");
			const struct field_path *at = IN(AT(IN(p, name), i), "securityContext");

			check_profile(e, IN(at, "seccompProfile"),
				      value_get(annotations,
						arena_printf(e->arena, SECCOMP_CONTAINER "%s", id)),
				      value_get(own, "seccompProfile"), seccomp, "seccomp");
			if (!windows)
				check_profile(e, IN(at, "appArmorProfile"),
					      value_get(annotations,
							arena_printf(e->arena, APP_ARMOR "%s", id)),
					      profile != NULL ? profile
							      : value_get(pod, "appArmorProfile"),
					      app_armor, "apparmor");
		}
	}
}

/* ---- copying annotations to fields ---- */

/* Returns false if the annotation has no equivalent field value. */
static bool app_armor_field(struct arena *a, struct bytes text, struct value *ret)
{
	static const char local[] = "localhost/";
	const char *type = bytes_eq_str(text, "unconfined")        ? "Unconfined"
			   : bytes_eq_str(text, "runtime/default") ? "RuntimeDefault"
								   : "Localhost";
	bool is_local = has_prefix(text, local) && text.len > strlen(local);

	*ret = value_object();
	value_set_str(a, ret, "type", type);
	if (is_local)
		value_set(a, ret, "localhostProfile", value_text(after_prefix(text, local)));
	return is_local || strcmp(type, "Localhost") != 0;
}

void pod_take_app_armor(struct api_request *r)
{
	const struct value *annotations = metadata_annotations(&r->object),
			   *spec = value_get(&r->object, "spec");
	const struct value *of_pod = value_path(spec, "securityContext.appArmorProfile");

	if (value_count(annotations) == 0 || value_is(value_path(spec, "os.name"), "windows"))
		return;
	for (size_t l = 0; l < CONTAINER_LISTS; l++) {
		const struct value *list = value_get(spec, container_visit_order[l]);

		for (EACH(i, list)) {
			struct value *c = value_at(list, i), profile;
			const char *key =
				arena_printf(r->a, APP_ARMOR "%s", value_get_cstr(r->a, c, "name"));
			const struct value *text = value_get(annotations, key);
			bool fits;

			if (text == NULL ||
			    value_path(c, "securityContext.appArmorProfile") != NULL)
				continue;
			fits = app_armor_field(r->a, value_bytes(text), &profile);
			if (fits && of_pod != NULL && value_equal(r->a, &profile, of_pod))
				continue;
			if (fits)
				value_set(r->a, value_need_object(r->a, c, "securityContext"),
					  "appArmorProfile", profile);
			warn_at(r, KEY(ROOT("metadata.annotations"), BYTES_STR(key)),
				"deprecated since v1.30; use the \"appArmorProfile\" field "
				"instead");
		}
	}
}
