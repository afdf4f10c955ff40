/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about clocks. Each clock is known relative to the caller's clock, within the time
 * that its answer took. The clock with which most others agree counts as right. [fields: unchecked]
 */
#include "api/machinery/timestamp.h"
#include "daemon/client/terminal.h"
#include "health/judge.h"

/* How far one clock is at least ahead of the other. */
static long long measure_offset(const struct value *of, const struct value *to)
{
	return max(judge_number(of, "clock.leastMs") - judge_number(to, "clock.mostMs"), 0LL) +
	       min(judge_number(of, "clock.mostMs") - judge_number(to, "clock.leastMs"), 0LL);
}

static bool is_precise(const struct value *machine)
{
	return health_rate_clock(judge_number(machine, "clock.mostMs") -
				 judge_number(machine, "clock.leastMs")) == FINDING_OK;
}

static const struct value *find_reference(const struct value *clocks)
{
	const struct value *best = NULL;
	size_t most = 0;

	VALUE_FOR(candidate, clocks) {
		size_t agreeing = 0;

		VALUE_FOR(other, clocks)
			agreeing +=
				health_rate_clock(measure_offset(other, candidate)) == FINDING_OK;
		if (agreeing > most && is_precise(candidate)) {
			most = agreeing;
			best = candidate;
		}
	}
	return best;
}

static void add_clocks(struct judge *j, const char *path, struct value *clocks)
{
	VALUE_FOR(m, value_path(j->facts, path))
		if (value_get(m, "clock") != NULL &&
		    judge_find_named(clocks, judge_text(j, m, "name")) == NULL)
			value_append(j->a, clocks, *m);
}

void judge_clocks(struct judge *j)
{
	const struct value *master = value_get(j->facts, "self"), *reference;
	const struct value asker = master != NULL ? *master : value_str("this machine");
	struct value clocks = value_list();

	value_append(j->a, &clocks, OBJECT_OF(j->a, { "name", asker }));
	add_clocks(j, "status.members", &clocks);
	add_clocks(j, "machines", &clocks);
	reference = find_reference(&clocks);
	j->now_ms += judge_number(reference, "clock.mostMs");
	VALUE_FOR(m, &clocks) {
		const long long offset = measure_offset(m, reference);
		enum finding_level level = health_rate_clock(offset);
		char amount[TIMESTAMP_TEXT_MAX];

		if (level == FINDING_OK)
			continue;
		if (m == value_items(&clocks) && master == NULL) /* It may be a laptop. */
			level = FINDING_WARNING;
		duration_human((llabs(offset) + 500) / 1000, amount);
		JUDGE_AS(j, ClockOff, level, judge_text(j, m, "name"),
			 arena_printf(j->a, "the clock is %s %s the others", amount,
				      offset < 0 ? "behind" : "ahead of"),
			 "install chrony, or run 'timedatectl set-ntp true' there");
	}
}
