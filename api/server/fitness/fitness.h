/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which masters are fit to serve clients (docs/internals/master/fitness.md). Pure; times are
 * monotonic. Every master judges all of them, from the same reports.
 *
 *   FIT -> FAILING <-> PROBATION -> FIT
 */
#ifndef API_SERVER_FITNESS_FITNESS_H
#define API_SERVER_FITNESS_FITNESS_H

#include "base/address.h"

#define FITNESS_MASTERS   7
#define FITNESS_AGENTS    3 /* Each master asks so many for trials. */
#define FITNESS_OBSERVERS (FITNESS_MASTERS * (1 + FITNESS_AGENTS))
#define FITNESS_NAME_MAX  64
#define FITNESS_WINDOW    12
#define FITNESS_ABSENCES  3
#define FITNESS_STEP_MS   1000
#define FITNESS_FAILED_MS 3000 /* What a trial without an answer counts for. */

/* From the best to the worst. Clients get the masters in the best state that there is. */
enum fitness_state { FITNESS_FIT, FITNESS_PROBATION, FITNESS_FAILING };
enum fitness_fault {
	FITNESS_NO_FAULT,
	FITNESS_UNANSWERED, /* Trials fail or are slow. */
	FITNESS_STARVED,    /* Its process seldom runs. */
	FITNESS_FLAPPING,   /* It keeps losing contact with the judging master. */
};

struct fitness_verdict {
	char master[FITNESS_NAME_MAX]; /* "" = an unused place. */
	enum fitness_state state;
	enum fitness_fault fault;               /* The last one. */
	char complainers[FITNESS_NAME_MAX * 3]; /* Some, for FITNESS_UNANSWERED: "m2, n1". */
};

/* One request of an observer to the API of a master (net/http/http_trials.h). */
struct fitness_trial {
	const char *observer; /* The name of a master or node. */
	const char *host;     /* Its IP address. */
	bool is_by_master;
	const char *master;
	uint32_t ms; /* More than FITNESS_FAILED_MS counts as that. */
};

/* What a master measures in its own process. */
struct fitness_vitals {
	uint32_t late_ms; /* How late a sleeping thread usually wakes. */
	bool is_busy;     /* It uses at least half of a CPU. */
};

/* The last trials of one observer at one master, the newest first. */
struct fitness_series {
	uint16_t ms[FITNESS_WINDOW];
	uint8_t count;
	uint64_t newest_ms;
};

struct fitness_observer {
	char name[FITNESS_NAME_MAX], host[MACHINE_ADDRESS_MAX];
	bool is_master;
	uint64_t heard_ms; /* 0 = an unused place. */
	struct fitness_series series[FITNESS_MASTERS];
};

struct fitness_master {
	struct fitness_verdict verdict;
	char host[MACHINE_ADDRESS_MAX];
	bool is_present, may_lead;
	struct fitness_vitals vitals;
	uint64_t reported_ms;
	uint64_t since_ms;                      /* Of its state. */
	uint64_t probation_ms;                  /* The length of the present or last one. */
	uint64_t absences_ms[FITNESS_ABSENCES]; /* When the last ones began, the newest first. */
};

/* Zeroed: nothing is known. */
struct fitness {
	struct fitness_master masters[FITNESS_MASTERS];
	struct fitness_observer observers[FITNESS_OBSERVERS];
	bool has_hint;
	uint64_t doubt_until_ms, quick_until_ms;
	uint64_t round_ms, calm_round_ms; /* When trials were last asked for. */
	uint64_t hand_over_ms, hand_over_pause_ms;
};

/* Trials of masters that are unknown or absent are ignored. */
void fitness_note_trial(struct fitness *f, const struct fitness_trial *t, uint64_t now_ms);
/* A master sends its report every FITNESS_STEP_MS. */
void fitness_note_report(struct fitness *f, const char *master, struct fitness_vitals vitals,
			 uint64_t now_ms);
/* Something has happened that a sick master may have caused. */
void fitness_note_hint(struct fitness *f);

/* A master, as the judging one sees it. Witnesses are left out. */
struct fitness_member {
	const char *name, *host;
	enum { MEMBER_ABSENT, MEMBER_STOPPING, MEMBER_PRESENT } presence;
	bool may_lead; /* It votes and has disk space. */
};
struct fitness_view {
	struct fitness_member members[FITNESS_MASTERS];
	size_t count, self;
	bool leads;
	uint64_t now_ms;
};
struct fitness_plan {
	/* Who tries the present masters now. CALM: one agent, or this master if it has none. */
	enum { FITNESS_NO_ROUND, FITNESS_CALM_ROUND, FITNESS_FULL_ROUND } round;
	const char *successor; /* The leader hands over to it; NULL = none. Borrowed from `f`. */
};
/* Every FITNESS_STEP_MS. Renews the verdicts. */
struct fitness_plan fitness_step(struct fitness *f, const struct fitness_view *view);

/* Of an unknown master, FITNESS_FIT. */
enum fitness_state fitness_state_of(const struct fitness *f, const char *master);
/* Whether it is failing while a present master is not. */
bool fitness_is_replaceable(const struct fitness *f, const char *master);
const char *fitness_fault_name(enum fitness_fault fault);

#endif
