/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command line of the simulated cluster: tests/sim/cluster [--seed N] [--seeds COUNT] [--long]
 * ...
 *
 * --nodes runs a large cluster instead (cluster_large.c). Otherwise a seed has two runs. In the first one, a Deployment is rolled out; at many steps the process
 * forks, and the copy's leader fails, so that the common part runs only once. The second one is a
 * random workload with random faults. Each run prints one line, "PASS cluster.rollout-1" or "FAIL
 * cluster.rollout-1: why" with the command that repeats the failure. The exit status is 1 if any
 * run failed.
 *
 * Without arguments the simulation tests itself: the same seed gives the same run, and the rules
 * detect a cluster that applies writes of a deposed leader, and one whose new leader does not wait
 * for the writes of the old one.
 *
 * The memory of a killed master is not freed, as for a killed process, so leaks are not checked.
 */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>
#include <urcu/urcu-memb.h>

#include "base/log.h"
#include "tests/sim/cluster_scenario.h"
#include "tests/sim/job.h"

#define JOBS_MAX    16
#define SELF_SEEDS  12
#define SELF_STRIDE 2

struct result {
	char why[1024]; /* "" = passed */
	uint64_t trace_hash;
};

static struct cluster_options options = { .seed = 1 };
static size_t jobs_max = 2;
static uint64_t stride = 6;   /* Interval between the steps of a rollout at which a leader fails, */
static bool all_faults;       /* in one way after the other, or at each in all ways. */
static unsigned seconds = 30; /* Virtual seconds of a random run. */
static size_t nodes;          /* Of a large cluster; 0: not that run. */
static const char *combined;  /* "fencing" or "outages"; NULL: neither run. */

/* ---- the process ---- */

__attribute__((visibility("default"))) const char *__asan_default_options(void);

const char *__asan_default_options(void)
{
	return "detect_leaks=0:quarantine_size_mb=16"; /* Forked processes would copy it. */
}

static void begin_process(void)
{
	urcu_memb_register_thread();
	sim_job_seed(options.seed);
}

/* ---- processes ---- */

static _Noreturn void send_job_result(const struct sim_job *j, const struct result *r)
{
	fflush(stdout);
	sim_job_send_result(j, r, sizeof(*r));
	_exit(0);
}

static struct result job_end(struct sim_job *j)
{
	struct result r;
	char how[64];

	if (!sim_job_end(j, &r, sizeof(r), how, sizeof(how)) && r.why[0] == '\0')
		snprintf(r.why, sizeof(r.why), "%s", how);
	return r;
}

/* ---- a rollout with faults at many steps ---- */

struct sweep {
	struct sim_job jobs[JOBS_MAX];
	struct {
		enum rollout_fault fault;
		uint64_t at;
	} of[JOBS_MAX];
	size_t next; /* The result of the oldest job, whose slot is reused. */
	struct result result;
};

static void sweep_collect(struct sweep *s)
{
	size_t i = s->next++ % jobs_max;
	struct result r;

	if (s->jobs[i].pid == 0)
		return;
	r = job_end(&s->jobs[i]);
	if (r.why[0] != '\0' && s->result.why[0] == '\0')
		snprintf(s->result.why, sizeof(s->result.why),
			 "%.700s (repeat: tests/sim/cluster --seed %" PRIu64 " --fault %s --at "
			 "%" PRIu64 " --trace)",
			 r.why, options.seed, rollout_fault_name(s->of[i].fault), s->of[i].at);
}

static void sweep_try(struct sweep *s, struct cluster *c, enum rollout_fault fault, uint64_t at)
{
	size_t i = s->next % jobs_max;
	struct result r = { 0 };

	sweep_collect(s);
	s->of[i].fault = fault;
	s->of[i].at = at;
	if (!sim_job_start(&s->jobs[i]))
		return;
	rollout_strike(c, fault, at);
	snprintf(r.why, sizeof(r.why), "%s", c->failure);
	send_job_result(&s->jobs[i], &r);
}

/* Ends at the first failure. */
static struct result run_rollout(void)
{
	struct sweep s = { 0 };
	struct cluster *c = rollout_begin(&options);

	for (uint64_t at = 1; rollout_advance(c) && s.result.why[0] == '\0'; at++) {
		/* Different steps for each seed. */
		if ((at + options.seed) % stride != 0)
			continue;
		for (int i = 0; all_faults && i < ROLLOUT_FAULTS; i++)
			sweep_try(&s, c, (enum rollout_fault)i, at);
		if (!all_faults)
			sweep_try(&s, c, (enum rollout_fault)(at / stride % ROLLOUT_FAULTS), at);
	}
	for (size_t i = 0; i < jobs_max; i++)
		sweep_collect(&s);
	if (cluster_failed(c))
		snprintf(s.result.why, sizeof(s.result.why), "without a fault, %s", c->failure);
	s.result.trace_hash = c->trace_hash;
	return s.result;
}

static struct result run_strike(enum rollout_fault fault, uint64_t at)
{
	struct cluster *c = rollout_begin(&options);
	struct result r = { 0 };

	for (uint64_t i = 0; i < at && rollout_advance(c); i++)
		;
	rollout_strike(c, fault, at);
	snprintf(r.why, sizeof(r.why), "%s", c->failure);
	r.trace_hash = c->trace_hash;
	return r;
}

/* ---- a random run ---- */

static struct result run_random(void)
{
	struct cluster *c = random_run(&options, seconds);
	struct result r = { .trace_hash = c->trace_hash };

	if (cluster_failed(c))
		snprintf(r.why, sizeof(r.why),
			 "%s (repeat: tests/sim/cluster --seed %" PRIu64 " --random --seconds %u "
			 "--trace)",
			 c->failure, options.seed, seconds);
	return r;
}

/* ---- a large cluster ---- */

static struct result run_large(void)
{
	struct cluster *c = large_run(&options, nodes);
	struct result r = { .trace_hash = c->trace_hash };

	if (cluster_failed(c))
		snprintf(r.why, sizeof(r.why),
			 "%s (repeat: tests/sim/cluster --seed %" PRIu64 " --nodes %zu --trace)",
			 c->failure, options.seed, nodes);
	return r;
}

/* ---- several mishaps at once ---- */

static struct result run_combined(void)
{
	struct cluster *c =
		strcmp(combined, "fencing") == 0 ? fencing_run(&options) : outages_run(&options);
	struct result r = { .trace_hash = c->trace_hash };

	if (cluster_failed(c))
		snprintf(r.why, sizeof(r.why),
			 "%s (repeat: tests/sim/cluster --seed %" PRIu64 " --%s --trace)",
			 c->failure, options.seed, combined);
	return r;
}

/* ---- all runs ---- */

static bool print(const char *what, uint64_t seed, const struct result *r)
{
	bool passed = r->why[0] == '\0';

	printf("%s cluster.%s-%" PRIu64 "%s%s\n", passed ? "PASS" : "FAIL", what, seed,
	       passed ? "" : ": ", r->why);
	fflush(stdout);
	return passed;
}

/* In a process of its own, because the simulated world uses static variables. */
static void start_run(struct sim_job *j, uint64_t seed, struct result (*run)(void))
{
	struct result r;

	if (!sim_job_start(j))
		return;
	options.seed = seed;
	begin_process();
	r = run();
	send_job_result(j, &r);
}

static struct result run_one(uint64_t seed, struct result (*run)(void))
{
	struct sim_job j;

	start_run(&j, seed, run);
	return job_end(&j);
}

static int run_seeds(const char *what, uint64_t first, uint64_t count, struct result (*run)(void))
{
	struct sim_job jobs[JOBS_MAX] = { 0 };
	uint64_t started = 0;
	int failed = 0;

	for (uint64_t ended = 0; ended < count; ended++) {
		struct result r;

		for (; started < count && started < ended + jobs_max; started++)
			start_run(&jobs[started % jobs_max], first + started, run);
		r = job_end(&jobs[ended % jobs_max]);
		failed |= !print(what, first + ended, &r);
	}
	return failed;
}

static int run_all(uint64_t first, uint64_t count)
{
	int failed = 0;

	if (combined != NULL)
		return run_seeds(combined, first, count, run_combined);
	if (nodes > 0)
		return run_seeds("large", first, count, run_large);
	/* A rollout starts jobs of its own. */
	for (uint64_t i = 0; i < count; i++) {
		struct result r = run_one(first + i, run_rollout);

		failed |= !print("rollout", first + i, &r);
	}
	return failed | run_seeds("random", first, count, run_random);
}

/* ---- self-test ---- */

static bool report(const char *what, bool good)
{
	printf("%s cluster.%s\n", good ? "PASS" : "FAIL", what);
	fflush(stdout);
	return good;
}

static bool set_sabotage(const char *name)
{
	options.sabotage = strcmp(name, "no-fences") == 0    ? CLUSTER_SABOTAGE_NO_FENCES
			   : strcmp(name, "no-barrier") == 0 ? CLUSTER_SABOTAGE_NO_BARRIER
							     : CLUSTER_SABOTAGE_NONE;
	return options.sabotage != CLUSTER_SABOTAGE_NONE;
}

static bool is_same_again(struct result (*run)(void))
{
	struct result first = run_one(1, run), second = run_one(1, run);

	return first.why[0] == '\0' && first.trace_hash == second.trace_hash;
}

/* Whether a rule detects it, rather than a crash. */
static bool is_found(const char *sabotage)
{
	bool found = false;

	set_sabotage(sabotage);
	stride = SELF_STRIDE;
	for (uint64_t seed = 1; seed <= SELF_SEEDS && !found; seed++)
		found = strstr(run_one(seed, run_rollout).why, "were requested") != NULL;
	options.sabotage = CLUSTER_SABOTAGE_NONE;
	return found;
}

static int self_test(void)
{
	int failed = 0;

	seconds = 10;
	failed |= !report("same-seed-same-run", is_same_again(run_random));
	failed |= !report("finds-no-fences", is_found("no-fences"));
	failed |= !report("finds-no-barrier", is_found("no-barrier"));
	return failed;
}

static int usage(FILE *out, int status)
{
	fprintf(out,
		"Usage: tests/sim/cluster [--seed N] [--seeds COUNT] [--long] [--jobs N]\n"
		"       tests/sim/cluster --seed N --fault kill|power|depose|isolate --at STEP\n"
		"       tests/sim/cluster --seed N --random [--seconds VIRTUAL]\n"
		"       tests/sim/cluster --fencing|--outages [--seed N] [--seeds COUNT]\n"
		"       tests/sim/cluster --nodes N [--seed N] [--seeds COUNT] [--jobs N]\n"
		"                         [--trace] [--log] [--sabotage no-fences|no-barrier]\n"
		"Runs three masters and some hollow nodes in a simulated world. --long: a leader "
		"is "
		"lost at every\nstep of a rollout, in every way. --nodes: a cluster of that size, "
		"whose "
		"masters, nodes and\nzones fail.\n");
	return status;
}

int main(int argc, char **argv)
{
	static const struct option table[] = {
		{ "seed", required_argument, NULL, 's' },
		{ "seeds", required_argument, NULL, 'n' },
		{ "long", no_argument, NULL, 'g' },
		{ "jobs", required_argument, NULL, 'j' },
		{ "fault", required_argument, NULL, 'f' },
		{ "at", required_argument, NULL, 'a' },
		{ "random", no_argument, NULL, 'r' },
		{ "seconds", required_argument, NULL, 't' },
		{ "nodes", required_argument, NULL, 'N' },
		{ "fencing", no_argument, NULL, 'F' },
		{ "outages", no_argument, NULL, 'O' },
		{ "trace", no_argument, NULL, 'x' },
		{ "log", no_argument, NULL, 'l' },
		{ "sabotage", required_argument, NULL, 'b' },
		{ "help", no_argument, NULL, 'h' },
		{ 0 },
	};
	enum rollout_fault fault = ROLLOUT_KILL;
	uint64_t at = 0, seeds = 1;
	bool random = false;
	struct result r;
	int option;

	log_level_min = LOG_ERROR;
	while ((option = getopt_long(argc, argv, "", table, NULL)) != -1) {
		switch (option) {
		case 's':
			options.seed = strtoull(optarg, NULL, 0);
			break;
		case 'n':
			seeds = strtoull(optarg, NULL, 0);
			break;
		case 'g':
			stride = 1;
			all_faults = true;
			break;
		case 'j':
			jobs_max = min(max(strtoul(optarg, NULL, 0), 1u), (unsigned long)JOBS_MAX);
			break;
		case 'f':
			if (!rollout_fault_parse(optarg, &fault))
				return usage(stderr, 2);
			break;
		case 'a':
			at = strtoull(optarg, NULL, 0);
			break;
		case 'r':
			random = true;
			break;
		case 't':
			seconds = (unsigned)strtoul(optarg, NULL, 0);
			break;
		case 'N':
			nodes = strtoul(optarg, NULL, 0);
			break;
		case 'F':
		case 'O':
			combined = option == 'F' ? "fencing" : "outages";
			break;
		case 'x':
			options.trace = true;
			break;
		case 'l':
			log_level_min = LOG_INFO;
			break;
		case 'b':
			if (!set_sabotage(optarg))
				return usage(stderr, 2);
			break;
		case 'h':
			return usage(stdout, 0);
		default:
			return usage(stderr, 2);
		}
	}
	if (argc == 1)
		return self_test();
	if (at == 0 && !random)
		return run_all(options.seed, seeds);
	begin_process();
	r = random ? run_random() : run_strike(fault, at);
	printf("trace hash %016" PRIx64 "\n", r.trace_hash);
	return !print(random ? "random" : rollout_fault_name(fault), options.seed, &r);
}
