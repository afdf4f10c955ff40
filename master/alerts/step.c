/* SPDX-License-Identifier: Apache-2.0 */
/* step: compares the findings with what the webhook has been told. [fields: unchecked] */
#include "master/alerts/step.h"

#include "base/crc32c.h"
#include "base/limits.h"

/* An alert is resolved after this part of `for`, so a fault that pauses briefly stays one alert. */
#define RESOLVE_DIVISOR 5

struct bytes alert_name(struct bytes key)
{
	const uint8_t *end = memchr(key.data, ' ', key.len);

	return BYTES(key.data, end != NULL ? (size_t)(end - key.data) : key.len);
}

static size_t count_members(const struct value *v)
{
	return v != NULL && v->type == VALUE_OBJECT ? v->len : 0;
}

static bool is_ignored(const struct alert_input *in, struct bytes key)
{
	return value_list_has(in->settings->ignore, alert_name(key));
}

/* Returns for how long the key has been pending. */
static int64_t keep_pending(struct arena *a, const struct alert_input *in, struct bytes key,
			    struct alert_decision *d)
{
	const struct value *known = value_get_key(in->pending, key);
	const int64_t since_ms = known != NULL ? value_integer(known) : in->monotonic_ms;

	value_set_key(a, &d->pending, key, value_int(since_ms));
	return in->monotonic_ms - since_ms;
}

/* Firing and resolving have separate clocks, since another master may change the record. */
static struct bytes make_resolving_key(struct arena *a, struct bytes key)
{
	const char *text = arena_printf(a, "-%.*s", BYTES_ARGS(key));

	return BYTES_STR(text);
}

/* "NAME NAMESPACE/" for an alert about an object of a namespace, otherwise empty. */
static struct bytes find_namespace_prefix(struct bytes key)
{
	const uint8_t *slash = memchr(key.data, '/', key.len);

	return BYTES(key.data, slash != NULL ? (size_t)(slash - key.data) + 1 : 0);
}

/* The first alert of a namespace has further places, so that one team's faults hide no other's. */
static bool has_room(const struct value *alerts, struct bytes key)
{
	const struct bytes prefix = find_namespace_prefix(key);
	int64_t count = 0, places = 2 * LIMIT_ALERTS_OF_A_NAME;

	for (size_t i = 0; i < alerts->len; i++) {
		const struct bytes other = member_key(value_member_at(alerts, i));

		/* Nor must teams hide an alert about a machine, such as for its certificate. */
		if (prefix.len == 0 && find_namespace_prefix(other).len > 0)
			continue;
		count += bytes_eq(alert_name(other), alert_name(key));
		if (bytes_has_prefix(other, prefix))
			places = LIMIT_ALERTS_OF_A_NAME;
	}
	return count < places;
}

static struct value make_alert(struct arena *a, const struct value *summary, int64_t since_ms)
{
	struct value alert = value_object();

	value_set(a, &alert, "summary", *summary);
	value_set(a, &alert, "since", value_int(since_ms));
	return alert;
}

/* Returns the alerts of the record that stay. */
static struct value resolve_alerts(struct arena *a, const struct alert_input *in,
				   struct alert_decision *d)
{
	const struct value *told = value_get(in->record, "alerts");
	struct value alerts = value_object();

	for (size_t i = 0; i < count_members(told); i++) {
		const struct bytes key = member_key(value_member_at(told, i));
		const struct value *old = &value_member_at(told, i)->value;
		const struct value *found = value_get_key(in->findings, key);

		if (found != NULL && !is_ignored(in, key))
			value_set_key(a, &alerts, key,
				      make_alert(a, found, value_integer(value_get(old, "since"))));
		else if (keep_pending(a, in, make_resolving_key(a, key), d) <
			 in->settings->for_ms / RESOLVE_DIVISOR)
			value_set_key(a, &alerts, key, *old);
		else
			value_set_key(a, &d->resolved, key, *old);
	}
	return alerts;
}

/* A clock that was set back must not put it off. */
static bool is_reminder_due(const struct alert_input *in)
{
	const __int128 age_ms =
		(__int128)in->wall_ms - value_integer(value_get(in->record, "sent"));

	return in->settings->repeat_ms > 0 && max(age_ms, -age_ms) >= in->settings->repeat_ms;
}

struct alert_decision alert_step(struct arena *a, const struct alert_input *in)
{
	struct alert_decision d = { value_object(), value_object(), value_object(),
				    value_object() };
	const int64_t receiver = crc32c(0, in->settings->url, strlen(in->settings->url));
	struct value alerts = resolve_alerts(a, in, &d);

	for (size_t i = 0; i < count_members(in->findings); i++) {
		const struct member *m = value_member_at(in->findings, i);
		const struct bytes key = member_key(m);
		int64_t age_ms;

		if (is_ignored(in, key) || value_get_key(&alerts, key) != NULL)
			continue;
		age_ms = keep_pending(a, in, key, &d);
		if (age_ms < in->settings->for_ms)
			continue;
		if (has_room(&alerts, key)) {
			const struct value alert = make_alert(a, &m->value, in->wall_ms - age_ms);

			value_set_key(a, &alerts, key, alert);
			value_set_key(a, &d.firing, key, alert);
		} else {
			d.truncated++;
		}
	}
	if (is_reminder_due(in) || value_integer(value_get(in->record, "receiver")) != receiver)
		d.firing = alerts;
	value_set(a, &d.record, "sent", value_int(in->wall_ms));
	value_set(a, &d.record, "receiver", value_int(receiver));
	value_set(a, &d.record, "alerts", alerts);
	return d;
}
