/* SPDX-License-Identifier: Apache-2.0 */
/* The result of a check, as commands, dashboard, alerts, metrics and rollouts use it. Pure. */
#ifndef HEALTH_FINDING_H
#define HEALTH_FINDING_H

#include "api/machinery/value.h"

enum check_id {
#define ROW(name, subject, about, alert, sender) CHECK_##name,
#include "health/checks.tbl"
#undef ROW
	CHECKS,
};

enum check_about {
	ABOUT_CLUSTER,
	ABOUT_MACHINE, /* `where` is a machine. */
	ABOUT_ROUTINE, /* The same, but it comes and goes with maintenance or load. */
	ABOUT_OBJECT,  /* `where` is an object of users. */
};
enum check_sender {
	SENDER_MASTER, /* Only the master that it concerns has the facts. */
	SENDER_LEADER, /* Every master with a majority has them. */
	SENDER_PROBES, /* The leader, after its periodic probes and full examination. */
};

/* A row of checks.tbl. */
struct check_row {
	const char *name, *subject;
	enum check_about about;
	const char *alert;
	enum check_sender sender;
};
extern const struct check_row check_rows[CHECKS];

enum finding_level {
	FINDING_OK,      /* Only `tripod check` lists what is well. */
	FINDING_WARNING, /* A workload does not work, or something will fail later. */
	FINDING_ERROR,   /* A part of the cluster does not work. */
	FINDING_SKIPPED, /* Something could not be examined. */
};
const char *finding_level_name(enum finding_level level);

#define FINDING_EVERY_NODE "every node" /* As `where`. */

/*
 * The most confidential kind of fact that the text, advice or detail of a finding contains. Each kind
 * needs more rights than the one before it, and includes that one (master/health/reader_step.c).
 */
enum quotes {
	/* Objects in the namespace of the finding, their volumes and sockets, nodes, and classes. */
	QUOTES_OBJECTS,
	QUOTES_SECRETS, /* The logs and Secrets of that namespace. */
	QUOTES_CLUSTER, /* Other namespaces, free volumes, and what machines and masters report. */
};
struct finding_words {
	const char *text, *advice, *detail;
};

/*
 * `tripod support` publishes all but `detail`. So messages of other programs and values that users
 * wrote go only there; names, addresses and numbers may be anywhere. In a list, no text is NULL.
 */
struct finding {
	enum check_id check;
	enum finding_level level;
	const char *where; /* A machine or "namespace/name"; "" is the cluster. */
	const char *text, *advice, *detail;
	const char *cause;    /* Findings with the same check, text and cause are shown as one. */
	const char *subject;  /* By default that of the check. */
	const char *part;     /* Tells it from others of that check and place; mostly "". */
	const char *instance; /* Tells its alert from others of that name; by default `where`. */
	const char *machine;  /* The one that it concerns; by default `where`, if that is one. */
	struct value peers;   /* The machines at the other end of a failed path, as a list. */
	bool is_effect;       /* An earlier finding explains it. */
	const char *resource; /* Of the object at `where`: "pods", "jobs.batch"; "": it has none. */
	const char *workload; /* Of a pod: "deployments.apps/web", or "". */
	const char *log;      /* Lines of a pod's log. A list has them at the end of `detail`. */
	enum quotes quotes;
	/* For readers with fewer rights than `quotes` needs, by the kind that they may read. An empty
	 * text: such a reader gets only the name of the check. */
	struct finding_words earlier[QUOTES_CLUSTER];
};
/* The addresses of all its texts, for an initializer. */
#define FINDING_TEXTS(f)                                                                           \
	&(f).where, &(f).text, &(f).advice, &(f).detail, &(f).cause, &(f).subject, &(f).part,      \
		&(f).instance, &(f).machine, &(f).resource, &(f).workload, &(f).log,               \
		&(f).earlier[0].text, &(f).earlier[0].advice, &(f).earlier[0].detail,              \
		&(f).earlier[1].text, &(f).earlier[1].advice, &(f).earlier[1].detail

/* Call it before you add anything from facts of that kind. It saves the present text, advice and detail
 * in `earlier`, for the readers who may not read those facts. */
struct finding finding_quote(struct finding f, enum quotes quotes);

/* Causes come before their effects. */
struct findings {
	struct finding *items;
	size_t count;
};
/* Shortens the text of another program for a detail, so that a login in it can still be hidden. */
const char *finding_cut_quote(struct arena *a, struct bytes text, size_t most);
/* Fills in the defaults, hides what looks like a credential, and cuts the detail. Borrows the other texts. */
void health_findings_add(struct arena *a, struct findings *list, struct finding f);
struct findings health_findings_copy(struct arena *a,
				     const struct findings *list); /* With all texts. */
/* Without effects. */
size_t findings_count(const struct findings *list, enum finding_level level);

/* "PodsCutOff n2": the same for as long as the fault lasts. */
const char *finding_key(struct arena *a, const struct finding *f);
/* "n2: is not ready (the message of its condition)" */
const char *finding_summary(struct arena *a, const struct finding *f);
/* Whether it is about that machine, or about a path between it and another one. */
bool finding_concerns(const struct finding *f, const char *machine);
/* False for those about users' objects, for those that maintenance causes or cures, and for gaps. */
bool finding_stops_rollout(const struct finding *f);

/*
 * For people: the lists `findings` (errors first), `effects` and `skipped`, in which equal findings
 * are one item with a list `where`. The list `resources` has the resource of each of these places.
 */
struct value findings_report(struct arena *a, const struct findings *list);
/* "a, b, c and 7 more" for a list of strings. */
const char *health_join_names(struct arena *a, const struct value *names);

#endif
