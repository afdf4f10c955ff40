/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: what the controller remembers and reports. The status is one ConfigMap with a record for each
 * name, which health/ingress/judge_acme.c reads too. No object of a team has any of it, so to delete
 * and create such objects shortens no wait.
 *
 * status.json has these members, with times in Unix seconds:
 *
 *   status   names: {NAME: record}, refused: {"KIND NAMESPACE/NAME": reason}, bucketS, invalid
 *            namespaces: {NAME: uid}                 which namespaces the setting means
 *   record   used, beginsS, endsS                    of its certificate
 *            firstS, charged                         when and for which namespace it was new
 *            order, settings, lastS, attempts        of its last order: uid, revision of the setting
 *            error, node, retryAfterS                of a failure
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "base/array.h"
#include "ctrl/acme/acme.h"
#include "ctrl/core/owner_refs.h"

#define WARNING_REPEAT_MS (UINT64_C(30) * 60 * 1000) /* Events expire after an hour. */
#define WARNINGS_MAX      2000                       /* In that time. */
#define REFUSALS_MAX      50
#define ERRORS_MAX        100 /* Further records get a short text. */
#define NUMBER_MAX        (INT64_C(1) << 52)

struct acme_name *acme_need_name(struct acme_run *r, const char *name)
{
	struct acme_name *n = map_get(&r->by_name, BYTES_STR(name));

	if (n != NULL)
		return n;
	n = ARENA_NEW(r->a, struct acme_name);
	*n = (struct acme_name){ .name = name,
				 .entry = value_object(),
				 .charged = "",
				 .order = "",
				 .error = "",
				 .node = "" };
	map_set(&r->by_name, BYTES_STR(name), n);
	ARENA_GROW_BY_COUNT(r->a, r->names, r->name_count);
	r->names[r->name_count++] = n;
	return n;
}

/* ---- events ---- */

void acme_warn(struct acme_run *r, const struct event_about *about, const char *reason,
	       const char *message)
{
	const uint64_t key = hash_bytes(BYTES_STR(about->uid)) ^ hash_bytes(BYTES_STR(message));
	struct acme_memory *m = r->memory;

	if (r->rc->monotonic_ms >= m->warnings_ms + WARNING_REPEAT_MS) {
		map_deinit(&m->warnings);
		flow_pool_clear(&m->warned);
		m->warnings_ms = r->rc->monotonic_ms;
	}
	if (map_get_u64(&m->warnings, key) == NULL &&
	    acme_take_share(&m->warned, about->ns, WARNINGS_MAX)) {
		map_set_u64(&m->warnings, key, m);
		plan_event(r->rc->plan, about, EVENT_WARNING, reason, message);
	}
	plan_again(r->rc->plan, WARNING_REPEAT_MS);
}

/* Only the first host of each object is reported. */
void acme_refuse(struct acme_run *r, const struct event_about *about, const char *host,
		 const char *why)
{
	scoped_free char *key = mem_printf("%s %s/%s", about->kind, about->ns, about->name);
	const char *message;

	if (value_get(&r->refusals, key) != NULL)
		return;
	message = arena_printf(r->a, "%.253s: %s", host, why);
	value_set(r->a, &r->refusals, arena_strdup(r->a, key),
		  acme_take_share(&r->refused, about->ns, REFUSALS_MAX) ? value_str(message)
									: value_null());
	acme_warn(r, about, "CertificateRefused", message);
}

/* ---- the ConfigMap ---- */

int64_t acme_read_number(const struct value *object, const char *key)
{
	const int64_t number = value_integer(value_get(object, key));

	return number < 0 ? 0 : min(number, NUMBER_MAX);
}

static struct value read_document(struct acme_run *r)
{
	const struct cache_row *row = acme_find(r, KIND_ACME_STATUS, ACME_STATUS);
	struct value status;

	if (row == NULL)
		return value_object();
	status = acme_parse_entry(r->a, value_get(cache_read(r->a, row), "data"), ACME_STATUS_KEY);
	return status.type == VALUE_OBJECT ? status : value_object();
}

static void plan_document(struct acme_run *r, const struct value *status)
{
	struct value map = acme_begin_object(r, KIND_ACME_STATUS, ACME_STATUS, r->settings_row);

	value_set_str(r->a, value_need_object(r->a, &map, "data"), ACME_STATUS_KEY,
		      arena_json_text(r->a, status));
	acme_plan_object(r, KIND_ACME_STATUS, &map);
}

void acme_read_status(struct acme_run *r)
{
	const struct value status = read_document(r), *names = value_get(&status, "names");

	r->bucket_s = acme_read_number(&status, "bucketS");
	if (value_member_count(value_get(&status, "namespaces")) > 0)
		r->namespaces = *value_get(&status, "namespaces");
	for (size_t i = 0; i < value_member_count(names); i++) {
		const struct member *m = value_member_at(names, i);
		const struct value *record = &m->value;
		struct acme_name *n = acme_need_name(r, arena_text(r->a, member_key(m)));

		n->past = (struct acme_attempts){
			.first_s = acme_read_number(record, "firstS"),
			.last_s = acme_read_number(record, "lastS"),
			.count = acme_read_number(record, "attempts"),
			.retry_after_s = acme_read_number(record, "retryAfterS"),
			.settings = acme_read_number(record, "settings"),
		};
		n->was_used = value_true(value_get(record, "used"));
		n->charged = value_get_cstr(r->a, record, "charged");
		n->order = value_get_cstr(r->a, record, "order");
		n->error = value_get_cstr(r->a, record, "error");
		n->node = value_get_cstr(r->a, record, "node");
	}
}

bool acme_has_record(const struct acme_run *r, const struct acme_name *n)
{
	if (n->asker != NULL)
		return n->certificate != NULL || n->past.last_s != 0;
	return llabs(r->now_s - n->past.last_s) < ACME_WEEK_S;
}

static void set_number(struct arena *a, struct value *object, const char *key, int64_t number)
{
	if (number != 0)
		value_set(a, object, key, value_int(number));
}

static struct value describe_name(struct arena *a, const struct acme_name *n, bool is_brief)
{
	struct value record = value_object();

	value_set(a, &record, "used", value_bool(n->asker != NULL));
	set_number(a, &record, "beginsS", n->validity.begins_s);
	set_number(a, &record, "endsS", n->validity.ends_s);
	set_number(a, &record, "firstS", n->past.first_s);
	set_number(a, &record, "lastS", n->past.last_s);
	set_number(a, &record, "attempts", n->past.count);
	set_number(a, &record, "retryAfterS", n->past.retry_after_s);
	set_number(a, &record, "settings", n->past.settings);
	value_set_nonempty(a, &record, "charged", n->charged);
	value_set_nonempty(a, &record, "order", n->order);
	value_set_nonempty(a, &record, "error", is_brief ? "one of many failures" : n->error);
	value_set_nonempty(a, &record, "node", is_brief ? "" : n->node);
	return record;
}

void acme_plan_status(struct acme_run *r)
{
	struct value status = value_object(), names = value_object(), refused = value_object();
	struct flow_pool errors = { 0 };

	for (size_t i = 0; i < r->name_count; i++) {
		const struct acme_name *n = r->names[i];
		const bool has_failed = n->error[0] != '\0';

		if (!acme_has_record(r, n))
			continue;
		value_set(r->a, &names, n->name,
			  describe_name(r->a, n,
					has_failed &&
						!acme_take_share(&errors, n->charged, ERRORS_MAX)));
	}
	flow_pool_clear(&errors);
	for (size_t i = 0; i < value_member_count(&r->refusals); i++) {
		const struct member *m = value_member_at(&r->refusals, i);

		if (m->value.type != VALUE_NULL)
			value_set_key(r->a, &refused, member_key(m), m->value);
	}
	value_sort(&names);
	value_set(r->a, &status, "names", names);
	value_set(r->a, &status, "refused", refused);
	value_set(r->a, &status, "namespaces", r->namespaces);
	set_number(r->a, &status, "bucketS", r->bucket_s);
	plan_document(r, &status);
}

void acme_plan_invalid_settings(struct acme_run *r, const char *why)
{
	struct value status = read_document(r);

	why = arena_printf(r->a, "%.500s", why);
	acme_warn(r, owner_refs_about(r->a, r->settings_row, KIND_SECRET), "InvalidSettings", why);
	value_set_str(r->a, &status, "invalid", why);
	plan_document(r, &status);
}
