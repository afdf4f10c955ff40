/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulator's command line: tests/sim/sim --seed N [--seeds COUNT] [--seconds VIRTUAL]
 * [--trace] ...
 *
 * Each seed runs in a process of its own, so that a crash fails only one seed and memory is freed;
 * two run at a time. Each prints one line, "PASS sim.seed-N" or "FAIL sim.seed-N: why" with the
 * command that repeats it. The exit status is 1 if any seed failed.
 *
 * Without arguments: ten seeds and the self-test (--self-test). The same seed must give the same
 * run, and the checkers must detect a disk that loses synced data, reads that are not linearizable,
 * a lost acknowledged write, and wrong rules for renewals.
 */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/log.h"
#include "tests/sim/job.h"
#include "tests/sim/sim.h"

#define JOBS_MAX 16

static struct sim_options options = { .seed = 1, .seconds = 30 };

/*
 * When a simulated process is killed, answers on their way to a client's loop are lost: the store
 * has released them, and the loop drops their posts. The leak exists only in the simulation.
 */
__attribute__((visibility("default"))) const char *__lsan_default_suppressions(void);
__attribute__((visibility("default"))) const char *__lsan_default_options(void);

const char *__lsan_default_options(void)
{
	return "print_suppressions=0";
}

const char *__lsan_default_suppressions(void)
{
	return "leak:pending_new\nleak:result_copy\nleak:store_write_submit\nleak:state_read_old\n";
}

static void run_seed(struct sim_result *result)
{
	sim_job_seed(options.seed);
	sim_run(&options, result);
}

static bool print(uint64_t seed, const struct sim_result *r, bool verbose)
{
	static const char *const kinds[2][2] = { { "seed", "witness" },
						 { "membership", "witness-membership" } };
	const char *kind = kinds[options.membership][options.witness];
	const char *idle = options.idle ? "rest-" : "";
	const char *encryption = options.encryption ? "encryption-" : "";

	if (r->passed)
		printf("PASS sim.%s%s%s-%" PRIu64 "%s%s\n", encryption, idle, kind, seed,
		       verbose ? ": " : "", verbose ? r->summary : "");
	else
		printf("FAIL sim.%s%s%s-%" PRIu64 ": %s (repeat: tests/sim/sim --seed %" PRIu64
		       " --seconds %u%s%s%s%s%s --bad-disks %u --trace)\n",
		       encryption, idle, kind, seed, r->why, seed, options.seconds,
		       options.membership ? " --membership" : "",
		       options.witness ? " --witness" : "", options.idle ? " --idle" : "",
		       options.encryption ? " --encryption" : "",
		       options.disasters ? " --disasters" : "", options.bad_disks);
	if (verbose)
		printf("trace hash %016" PRIx64 "\n", r->trace_hash);
	fflush(stdout);
	return r->passed;
}

struct job {
	struct sim_job process;
	uint64_t seed;
};

static void job_start(struct job *j, uint64_t seed)
{
	struct sim_result result = { 0 };

	j->seed = seed;
	if (!sim_job_start(&j->process))
		return;
	options.seed = seed;
	run_seed(&result);
	sim_job_send_result(&j->process, &result, sizeof(result));
	exit(0); /* Not _exit: leaks are checked. */
}

static void job_result(struct job *j, struct sim_result *ret)
{
	char how[64];

	if (sim_job_end(&j->process, ret, sizeof(*ret), how, sizeof(how)))
		return;
	if (ret->passed || ret->why[0] == '\0')
		snprintf(ret->why, sizeof(ret->why), "%s", how);
	ret->passed = false;
}

static bool job_end(struct job *j, bool verbose)
{
	struct sim_result result;

	job_result(j, &result);
	return print(j->seed, &result, verbose);
}

/* Results in the order of the seeds. */
static int run_all(uint64_t first, uint64_t count, size_t jobs_max, bool verbose)
{
	struct job jobs[JOBS_MAX] = { 0 };
	uint64_t started = 0;
	uint64_t failed = 0;

	for (uint64_t ended = 0; ended < count; ended++) {
		while (started < count && started < ended + jobs_max) {
			job_start(&jobs[started % jobs_max], first + started);
			started++;
		}
		failed += !job_end(&jobs[ended % jobs_max], verbose);
	}
	return failed > 0;
}

static struct sim_result run_one(uint64_t seed)
{
	struct sim_result result;
	struct job j;

	job_start(&j, seed);
	job_result(&j, &result);
	return result;
}

static bool report(const char *what, bool good)
{
	printf("%s sim.%s\n", good ? "PASS" : "FAIL", what);
	fflush(stdout);
	return good;
}

static bool set_sabotage(const char *name);

/* One of a few seeds must detect a deliberate defect, by a checker and not by a crash of the
 * simulator. */
static int self_test(void)
{
	static const char *const sabotages[] = { "lose-synced", "sync-lies",    "stale-reads",
						 "forget",      "never-extend", "all-renew" };
	struct sim_result first = run_one(1);
	struct sim_result second = run_one(1);
	int failed = !report("same-seed-same-run",
			     first.passed && first.trace_hash == second.trace_hash);

	for (size_t i = 0; i < ARRAY_SIZE(sabotages); i++) {
		struct sim_options before = options;
		bool found = false;
		char what[64];

		set_sabotage(sabotages[i]);
		for (uint64_t seed = 1; seed <= 40 && !found; seed++) {
			struct sim_result r = run_one(seed);

			found = !r.passed && strstr(r.why, "the process ended") == NULL;
		}
		options = before;
		snprintf(what, sizeof(what), "finds-%s", sabotages[i]);
		failed |= !report(what, found);
	}
	return failed;
}

static int usage(FILE *out, int status)
{
	fprintf(out,
		"Usage: tests/sim/sim [--seed N] [--seeds COUNT] [--seconds VIRTUAL] [--jobs "
		"N] [--trace] [--verbose] [--no-fork]\n"
		"                     [--quiet] [--membership] [--witness] [--idle] "
		"[--encryption] [--bad-disks N] [--disasters]\n"
		"                     [--sabotage "
		"lose-synced|sync-lies|stale-reads|forget|never-extend|all-renew] [--self-test]\n"
		"Runs the store's three members in a simulated world, once a seed. --quiet: "
		"no faults.\n--membership: the cluster grows from one member to five and "
		"shrinks again.\n--witness: one member is a distant witness.\n"
		"--idle: most writes are renewals, which stay in memory.\n"
		"--encryption: it is turned on and off, and its key changes.\n"
		"--bad-disks: the files of so many members get damaged; not with --membership.\n"
		"--disasters: machines are lost, copied and rolled back; with neither of those "
		"two.\n");
	return status;
}

static bool set_sabotage(const char *name)
{
	if (strcmp(name, "lose-synced") == 0)
		options.sabotage = SIM_SABOTAGE_LOSE_SYNCED;
	else if (strcmp(name, "sync-lies") == 0)
		options.sabotage = SIM_SABOTAGE_SYNC_LIES;
	else if (strcmp(name, "stale-reads") == 0)
		options.stale_reads = true;
	else if (strcmp(name, "forget") == 0)
		options.forget_acknowledged = true;
	else if (strcmp(name, "never-extend") == 0)
		options.idle = options.never_extend = true;
	else if (strcmp(name, "all-renew") == 0)
		options.idle = options.all_renew = true;
	else
		return false;
	return true;
}

int main(int argc, char **argv)
{
	static const struct option table[] = {
		{ "seed", required_argument, NULL, 's' },
		{ "seeds", required_argument, NULL, 'n' },
		{ "seconds", required_argument, NULL, 't' },
		{ "jobs", required_argument, NULL, 'j' },
		{ "trace", no_argument, NULL, 'x' },
		{ "verbose", no_argument, NULL, 'v' },
		{ "no-fork", no_argument, NULL, 'f' },
		{ "quiet", no_argument, NULL, 'q' },
		{ "membership", no_argument, NULL, 'm' },
		{ "witness", no_argument, NULL, 'w' },
		{ "idle", no_argument, NULL, 'r' },
		{ "encryption", no_argument, NULL, 'e' },
		{ "bad-disks", required_argument, NULL, 'd' },
		{ "disasters", no_argument, NULL, 'D' },
		{ "sabotage", required_argument, NULL, 'b' },
		{ "self-test", no_argument, NULL, 'y' },
		{ "help", no_argument, NULL, 'h' },
		{ 0 },
	};
	uint64_t seeds = 0;
	size_t jobs = 2;
	bool verbose = false;
	bool forked = true;
	int option;

	log_level_min = LOG_ERROR;
	while ((option = getopt_long(argc, argv, "", table, NULL)) != -1) {
		switch (option) {
		case 's':
			options.seed = strtoull(optarg, NULL, 0);
			seeds = max(seeds, 1u);
			break;
		case 'n':
			seeds = strtoull(optarg, NULL, 0);
			break;
		case 't':
			options.seconds = (uint32_t)strtoul(optarg, NULL, 0);
			break;
		case 'j':
			jobs = min(max(strtoul(optarg, NULL, 0), 1u), (unsigned long)JOBS_MAX);
			break;
		case 'x':
			options.trace = true;
			log_level_min = LOG_INFO;
			forked = false;
			break;
		case 'v':
			verbose = true;
			break;
		case 'f':
			forked = false;
			break;
		case 'q':
			options.quiet = true;
			break;
		case 'm':
			options.membership = true;
			break;
		case 'w':
			options.witness = true;
			break;
		case 'r':
			options.idle = true;
			break;
		case 'e':
			options.encryption = true;
			break;
		case 'd':
			options.bad_disks = (uint32_t)strtoul(optarg, NULL, 0);
			break;
		case 'D':
			options.disasters = true;
			break;
		case 'b':
			if (!set_sabotage(optarg))
				return usage(stderr, 2);
			break;
		case 'y':
			return self_test();
		case 'h':
			return usage(stdout, 0);
		default:
			return usage(stderr, 2);
		}
	}
	if (options.bad_disks > (options.membership ? 0 : SIM_MEMBERS) ||
	    (options.disasters && (options.membership || options.bad_disks > 0)))
		return usage(stderr, 2);
	if (argc == 1)
		return self_test() | run_all(1, 10, jobs, false);
	if (seeds == 0)
		seeds = 10;
	if (!forked) {
		struct sim_result result = { 0 };

		run_seed(&result);
		return !print(options.seed, &result, verbose);
	}
	return run_all(options.seed, seeds, jobs, verbose);
}
