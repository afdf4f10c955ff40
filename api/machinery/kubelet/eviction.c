/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads and checks thresholds in kubelet's syntax. */
#include "api/machinery/kubelet/eviction.h"

#include "api/machinery/quantity.h"
#include "api/machinery/timestamp.h"

#define MEBIBYTE (UINT64_C(1) << 20)

const struct eviction_signal_row eviction_signals[EVICTION_SIGNALS] = {
	[EVICTION_MEMORY] = { "memory.available", "memory", EVICTION_MEMORY_PRESSURE },
	[EVICTION_NODEFS] = { "nodefs.available", "ephemeral-storage", EVICTION_DISK_PRESSURE },
	[EVICTION_NODEFS_INODES] = { "nodefs.inodesFree", "inodes", EVICTION_DISK_PRESSURE },
	[EVICTION_IMAGEFS] = { "imagefs.available", "ephemeral-storage", EVICTION_DISK_PRESSURE },
	[EVICTION_IMAGEFS_INODES] = { "imagefs.inodesFree", "inodes", EVICTION_DISK_PRESSURE },
	[EVICTION_PIDS] = { "pid.available", "pids", EVICTION_PID_PRESSURE },
};

/* Kubelet's DefaultEvictionHard. */
const struct eviction_thresholds eviction_defaults = { {
	[EVICTION_MEMORY] = { .amount = 100 * MEBIBYTE },
	[EVICTION_NODEFS] = { .percent = 10 },
	[EVICTION_NODEFS_INODES] = { .percent = 5 },
	[EVICTION_IMAGEFS] = { .percent = 15 },
	[EVICTION_IMAGEFS_INODES] = { .percent = 5 },
} };

static struct err *find_signal(const char *name, size_t *ret)
{
	size_t i = 0;

	while (i < EVICTION_SIGNALS && strcmp(eviction_signals[i].name, name) != 0)
		i++;
	if (i == EVICTION_SIGNALS)
		return err_new(ERR_BAD_REQUEST, "unsupported eviction signal %s", name);
	*ret = i;
	return NULL;
}

struct err *eviction_grace_set(struct eviction_thresholds *t, const char *signal, const char *text)
{
	int64_t nanos;
	size_t i = 0;

	TRY(find_signal(signal, &i));
	TRY(err_wrap(duration_parse(BYTES_STR(text), &nanos), "%s", signal));
	if (nanos < 1000000)
		return err_new(ERR_BAD_REQUEST, "%s: must be a time of 1ms or more, not %s", signal,
			       text);
	t->soft_grace_ms[i] = nanos / 1000000;
	return NULL;
}

static bool is_set(const struct eviction_threshold *t)
{
	return t->amount != 0 || t->percent != 0;
}

struct err *eviction_thresholds_check(const struct eviction_thresholds *t)
{
	for (size_t i = 0; i < EVICTION_SIGNALS; i++)
		if (is_set(&t->soft[i]) && t->soft_grace_ms[i] == 0)
			return err_new(ERR_BAD_REQUEST,
				       "grace period must be specified for the soft eviction "
				       "threshold %s",
				       eviction_signals[i].name);
	return NULL;
}

struct err *eviction_threshold_set(struct eviction_threshold list[EVICTION_SIGNALS],
				   const char *signal, const char *text)
{
	struct quantity q;
	char *end;
	double percent;
	size_t i = 0;

	TRY(find_signal(signal, &i));
	percent = strtod(text, &end);
	if (end != text && strcmp(end, "%") == 0) {
		if (!(percent >= 0 && percent <= 100))
			return err_new(ERR_BAD_REQUEST, "%s: must be 0%% to 100%%, not %s", signal,
				       text);
		list[i] = (struct eviction_threshold){ .percent = percent };
		return NULL;
	}
	TRY(err_wrap(quantity_parse(BYTES_STR(text), &q), "%s", signal));
	if (q.nano < 0)
		return err_new(ERR_BAD_REQUEST, "%s: %s is negative", signal, text);
	list[i] = (struct eviction_threshold){ .amount = (uint64_t)quantity_value(&q) };
	return NULL;
}

uint64_t eviction_threshold_amount(const struct eviction_threshold *t, uint64_t capacity)
{
	return t->amount != 0 ? t->amount : (uint64_t)((double)capacity * t->percent / 100);
}
