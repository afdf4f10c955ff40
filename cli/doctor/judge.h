/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the facts of collect.h into findings. Pure. */
#ifndef CLI_DOCTOR_JUDGE_H
#define CLI_DOCTOR_JUDGE_H

#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "cli/doctor/plan.h"

/* Returns the lists `findings`, with errors first, and `skipped`, as docs/repair/doctor.md describes them. */
struct value doctor_judge(struct arena *a, const struct value *facts);
/* "a, b, c and 7 more" for a list of strings. */
const char *doctor_join_names(struct arena *a, const struct value *names);

/* ---- between the judges, which run in this order so that a cause hides its symptoms ---- */

struct judge {
	struct arena *a;
	const struct value *facts;
	int64_t now_ms;        /* By the clocks of the cluster. */
	struct value findings; /* By what makes them equal. */
	struct value
		blamed; /* Keys are the subjects of errors, and "node NAME" or "service NAME". */
	struct value endpoints; /* Of doctor_index_endpoints. */
	struct value events;    /* The last warning of each object, by its uid. */
	struct value pods;      /* By their uids. */
};
void judge_clocks(struct judge *j);
void judge_masters(struct judge *j);
void judge_files(struct judge *j);
void judge_nodes(struct judge *j);
void judge_network(struct judge *j);
void judge_webhooks(struct judge *j);
void judge_objects(struct judge *j);
void judge_pods(struct judge *j);
void judge_services(struct judge *j);

enum verdict_level { VERDICT_ERROR, VERDICT_WARNING, VERDICT_SKIPPED };
/*
 * `tripod support` publishes all but `detail`. So messages of other programs and values that users
 * wrote go only there; names, addresses and numbers may be anywhere.
 */
struct verdict {
	enum verdict_level level;
	const char *subject, *where, *text, *advice, *detail;
	const char *cause; /* Verdicts with the same subject, text and cause become one finding. */
};
void judge_add(struct judge *j, struct verdict v);
#define JUDGE(j, level, ...) judge_add(j, (struct verdict){ VERDICT_##level, __VA_ARGS__ })
void judge_blame(struct judge *j, const char *kind, const char *name);
bool judge_is_blamed(const struct judge *j, const char *kind, const char *name);
bool judge_has_error(const struct judge *j, const char *subject);

const struct value *judge_list(const struct judge *j, const char *resource); /* NULL: not read. */
const struct value *judge_find_named(const struct value *list, const char *name);
const char *judge_text(const struct judge *j, const struct value *v, const char *path);
long long judge_number(const struct value *v, const char *path);
/* Whether there is a time at this path, and the grace period has passed since. */
bool judge_is_old(const struct judge *j, const struct value *v, const char *path);
const struct value *judge_event(const struct judge *j, const struct value *object);
const char *judge_describe(const struct judge *j, const char *advice, const char *resource,
			   const struct value *object); /* Appends a kubectl command. */
void judge_certificate(struct judge *j, const char *machine, const char *last_day);
bool judge_probe_failed(const struct value *probe);

#define JUDGE_SET_ASIDE_ADVICE                                                                     \
	"change or delete the object, and report this bug of Tripod with 'tripod support'"

#endif
