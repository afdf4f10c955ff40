/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: thresholds and periods of probes, as in kubelet's prober (pkg/kubelet/prober/worker.go) and
 * the API documentation of v1.Probe:
 *
 * - Probing begins initialDelaySeconds after the container's start.
 * - Liveness and readiness are probed after the startup probe has succeeded, the startup probe only
 *   until then.
 * - A verdict changes after failureThreshold (successThreshold) consecutive results of the other
 *   kind.
 * - After a failed liveness or startup probe the container is not probed again until its restart.
 */
#include "agent/pod/probe_step.h"

#define EARLY_MS              1500
#define EARLY_PERIOD_MS       1000
#define UNREADY_PERIOD_MAX_MS 60000

static int64_t get_int_or(const struct value *probe, const char *key, int64_t otherwise)
{
	int64_t n = value_integer(value_get(probe, key));

	return n > 0 ? n : otherwise;
}

struct probe_timing probe_timing_of(const struct value *probe)
{
	return (struct probe_timing){
		.initial_delay_s = get_int_or(probe, "initialDelaySeconds", 0),
		.period_s = get_int_or(probe, "periodSeconds", 10),
		.timeout_s = get_int_or(probe, "timeoutSeconds", 1),
		.success_threshold = get_int_or(probe, "successThreshold", 1),
		.failure_threshold = get_int_or(probe, "failureThreshold", 3),
	};
}

bool probe_excuse_failure(enum probe_kind kind, const struct probe_timing *t, struct probe_state *s)
{
	if (kind == PROBE_READINESS || s->any || t->initial_delay_s >= t->period_s)
		return false;
	s->any = true;
	return true;
}

bool probe_step(enum probe_kind kind, const struct probe_timing *t, bool ok, struct probe_state *s)
{
	int64_t threshold = ok ? t->success_threshold : t->failure_threshold;
	bool changed;

	s->run = s->any && s->last_ok == ok ? s->run + 1 : 1;
	s->any = true;
	s->last_ok = ok;
	if (s->run < threshold)
		return false;
	changed = !s->verdict_known || s->verdict != ok;
	s->verdict_known = true;
	s->verdict = ok;
	if (kind != PROBE_READINESS && !ok)
		s->on_hold = true;
	if (kind == PROBE_STARTUP && ok)
		s->on_hold = true;
	return changed;
}

/*
 * kubelet also probes a container that is not ready whenever it syncs the pod: about twice in the first
 * two seconds, and then each minute. So a long period does not hold up a server that starts quickly.
 */
static int64_t choose_period_ms(enum probe_kind kind, const struct probe_timing *t,
				const struct probe_state *s, int64_t age_at_last_ms)
{
	if (kind != PROBE_READINESS || s->verdict)
		return t->period_s * 1000;
	if (!s->last_ok && age_at_last_ms < EARLY_MS)
		return EARLY_PERIOD_MS;
	return min(t->period_s * 1000, UNREADY_PERIOD_MAX_MS);
}

int64_t probe_next_ms(enum probe_kind kind, const struct probe_timing *t,
		      const struct probe_state *s, bool started, int64_t running_ms,
		      int64_t since_last_ms)
{
	int64_t delay = t->initial_delay_s * 1000 - running_ms;
	int64_t period = choose_period_ms(kind, t, s, running_ms - since_last_ms);
	int64_t rest = since_last_ms < 0 ? 0 : period - since_last_ms;

	if (s->on_hold || started == (kind == PROBE_STARTUP))
		return -1;
	return max(max(delay, rest), 0);
}
