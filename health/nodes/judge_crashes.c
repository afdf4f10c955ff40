/* SPDX-License-Identifier: Apache-2.0 */
/* step: the finding about an agent that crashes repeatedly. [fields: unchecked] */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/agent_crashes.h"
#include "health/judge.h"

/* An agent that still crashes renews its annotation. After this time, silence has another cause. */
#define EXPLAINS_SILENCE_MS 180000

bool judge_agent_crashes(struct judge *j, const char *name)
{
	const struct value *local = judge_find_named(value_get(j->facts, "local"), name);
	const struct value *text = value_get(local, "agentCrashes")
					   ?: metadata_annotation(judge_find(j, "nodes", "", name),
								  AGENT_CRASHES_NOTE);
	scoped_err struct err *e = NULL;
	struct value note;
	const char *cause;

	if (value_bytes(text).len == 0)
		return false;
	e = json_parse(j->a, value_bytes(text), &note);
	/* The annotation stays on a machine that is off, or that has returned to an earlier release. */
	if (e != NULL || !judge_is_within(j, &note, "time", AGENT_CRASHES_MS))
		return false;
	/* A time from a clock that was far ahead would stay recent. */
	if (judge_age_ms(j, &note, "time") < -AGENT_CRASHES_MS)
		return false;
	cause = judge_text(j, &note, "cause");
	/* With the version as its part, crashes of the next release are a new finding for a rollout. */
	JUDGE(j, AgentCrashes, ERROR, name, AGENT_CRASHES_TEXT, AGENT_CRASHES_ADVICE, cause, cause,
	      .part = arena_printf(j->a, "%.64s", judge_text(j, &note, "version")));
	return judge_is_within(j, &note, "time", EXPLAINS_SILENCE_MS);
}
