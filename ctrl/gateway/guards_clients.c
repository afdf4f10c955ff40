/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads ipAllowList and rateLimit. [fields: unchecked] */
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/ingress_options.h"
#include "base/encoding.h"
#include "ctrl/gateway/guards.h"

#define SECOND_NS INT64_C(1000000000)
#define DAY_NS    (SECOND_NS * 24 * 3600) /* So long the proxy remembers a client. */
#define BURST_MAX 100000                  /* The proxy counts in 32 bits. */

/* ---- addresses ---- */

static void write_address(struct buf *out, struct ip ip)
{
	char text[2 * sizeof(ip.bytes) + 1];

	hex_encode(ip.bytes, ip.len, text);
	buf_add_str(out, text);
}

/* "0a000000-0affffff/" for each network, so that the proxy only compares strings. */
static const char *read_ranges(struct guards *g, const struct value *list)
{
	scoped_buf ranges = { 0 };

	VALUE_FOR(item, list) {
		const char *text = guards_read_text(g, item);
		struct cidr c;

		if (!ingress_range_parse(text, &c)) {
			guards_refuse(g, "\"%.64s\" is no address or network", text);
			break;
		}
		write_address(&ranges, cidr_first(&c));
		buf_add_byte(&ranges, '-');
		write_address(&ranges, cidr_last(&c));
		buf_add_byte(&ranges, '/');
	}
	return arena_text(g->a, buf_bytes(&ranges));
}

static void read_strategy(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = { { "depth", GUARD_NUMBER },
						     { "excludedIPs", GUARD_TEXTS },
						     { "ipv6Subnet", GUARD_NUMBER },
						     { 0 } };
	const int64_t depth = value_integer(value_get(v, "depth")),
		      subnet = value_integer(value_get(v, "ipv6Subnet"));

	if (!guards_check_fields(g, v, fields))
		return;
	if (depth > 0)
		guards_add_number(g, "depth", depth);
	else
		guards_add_parameter(g, "excluded", read_ranges(g, value_get(v, "excludedIPs")));
	if (subnet > 128)
		guards_refuse(g, "ipv6Subnet must be at most 128");
	else if (subnet > 0)
		guards_add_number(g, "subnet", subnet);
}

void guards_read_allow_list(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = { { "sourceRange", GUARD_TEXTS },
						     { "ipStrategy", GUARD_OBJECT },
						     { "rejectStatusCode", GUARD_NUMBER },
						     { 0 } };
	const int64_t status = value_integer(value_get(v, "rejectStatusCode")) ?: 403;

	if (!guards_check_fields(g, v, fields))
		return;
	if (value_empty(value_get(v, "sourceRange")))
		guards_refuse(g, "sourceRange is empty");
	if (status < 200 || status > 599)
		guards_refuse(g, "rejectStatusCode must be from 200 to 599");
	read_strategy(g, value_get(v, "ipStrategy"));
	g->has_allow_list = true;
	guards_add_step(g, "allow", read_ranges(g, value_get(v, "sourceRange")),
			arena_printf(g->a, "%lld", (long long)status));
}

/* ---- rates ---- */

static void read_source(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = { { "ipStrategy", GUARD_OBJECT },
						     { "requestHeaderName", GUARD_HEADER },
						     { "requestHost", GUARD_FLAG },
						     { 0 } };
	const char *header = value_get_cstr(g->a, v, "requestHeaderName");
	const struct value *strategy = value_get(v, "ipStrategy"),
			   *host = value_get(v, "requestHost");

	if (!guards_check_fields(g, v, fields))
		return;
	if ((strategy != NULL) + (header[0] != '\0') + value_true(host) > 1)
		guards_refuse(g, "the fields of sourceCriterion exclude each other");
	read_strategy(g, strategy);
	guards_add_parameter(g, "by_header", header);
	guards_add_flag(g, "by_host", host);
}

/* A duration, or a number of seconds. Returns nanoseconds; negative: it is invalid. */
static int64_t read_period(struct arena *a, const struct value *v)
{
	const char *text = value_cstr(a, v);
	scoped_err struct err *e = NULL;
	int64_t period_ns;

	if (value_empty(v))
		return SECOND_NS;
	if (v->type == VALUE_INT)
		text = arena_printf(a, "%lld", (long long)v->integer);
	if (text[strspn(text, "0123456789")] == '\0')
		text = arena_printf(a, "%ss", text);
	e = duration_parse(BYTES_STR(text), &period_ns);
	if (e != NULL)
		return -1;
	return period_ns == 0 ? SECOND_NS : period_ns;
}

void guards_read_rate_limit(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = { { "average", GUARD_NUMBER },
						     { "burst", GUARD_NUMBER },
						     { "period", GUARD_OTHER },
						     { "sourceCriterion", GUARD_OBJECT },
						     { 0 } };
	const int64_t average = value_integer(value_get(v, "average")),
		      burst = value_integer(value_get(v, "burst")) ?: 1,
		      period_ns = read_period(g->a, value_get(v, "period"));

	if (period_ns < 0 || period_ns > DAY_NS)
		guards_refuse(g, "period must be a duration of at most 24h");
	if (burst > BURST_MAX)
		guards_refuse(g, "burst must be at most %d", BURST_MAX);
	if (!guards_check_fields(g, v, fields))
		return;
	if (average == 0) {
		guards_warn(g, "a rateLimit without an average has no effect");
		return;
	}
	read_source(g, value_get(v, "sourceCriterion"));
	guards_add_number(g, "interval_us", max(period_ns / 1000 / average, INT64_C(1)));
	guards_add_number(g, "burst", burst);
	g->rate_count++;
}

void guards_resolve_rate_limit(struct guards *g, const struct value *v)
{
	if (value_integer(value_get(v, "average")) == 0)
		return;
	guards_add_step(g, "rate", arena_printf(g->a, "%s/%s", g->owner->uid, g->middleware->uid),
			"");
}
