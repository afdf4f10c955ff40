/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs iptables. For each back end and IP family that is due:
 *
 *   iptables -S -> a chain lacks the rule? -> iptables -A, for each such chain -> next
 *
 * A listing that fails, as for a table `filter` that was written with nft, is left to
 * `tripod check`.
 */
#include "agent/network/firewall.h"

#include <stdio.h>

#include "agent/network/firewall_listing.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "net/loop/loop_process.h"

#define TIMEOUT_MS 10000
/* The built-in chains are listed first; the rest may be cut off. */
#define LISTING_BYTES ((size_t)1 << 20)
#define POLL_MS       3500
#define BACK_ENDS     4

enum state { IDLE, LISTING, APPENDING };

struct back_end {
	bool v6, legacy;
	bool used; /* The node has this IP family. */
	bool due, failed;
};

struct firewall {
	struct loop *loop;
	struct setup *setup;
	struct back_end back_ends[BACK_ENDS];
	enum state state;
	struct back_end *current;
	char *program; /* Of `current`. */
	bool lacks[FIREWALL_CHAINS];
	struct loop_process process;
	struct loop_later later;
	uint64_t polled_ms;
	struct closing closing;
};

/* Listing the table would create it. */
static bool has_legacy_table(bool v6)
{
	scoped_buf text = { 0 };

	err_free(file_read(v6 ? "/proc/net/ip6_tables_names" : "/proc/net/ip_tables_names", 4096,
			   &text));
	return text.len > 0 && memmem(text.data, text.len, "filter\n", 7) != NULL;
}

char *firewall_find_program(bool v6, bool legacy)
{
	const char *plain = v6 ? "ip6tables" : "iptables";
	char name[32], *path;

	if (legacy && !has_legacy_table(v6))
		return NULL;
	snprintf(name, sizeof(name), "%s-%s", plain, legacy ? "legacy" : "nft");
	path = program_find(name);
	return path == NULL && legacy ? program_find(plain) : path;
}

static void on_next(struct loop_later *later);
static void on_process_end(struct loop_process *p, const struct loop_process_end *end);

static void report(struct firewall *f, const char *cause)
{
	char part[48];

	snprintf(part, sizeof(part), "rule in ip%stables-%s", f->current->v6 ? "6" : "",
		 f->current->legacy ? "legacy" : "nft");
	setup_report(f->setup, part, cause);
}

/* failure: NULL = the rules are in place, or none is needed. */
static void finish_back_end(struct firewall *f, const char *failure)
{
	report(f, failure);
	f->current->failed = failure != NULL;
	free(f->program);
	f->program = NULL;
	f->state = IDLE;
	loop_later(f->loop, &f->later, on_next);
}

static void start_program(struct firewall *f, enum state state, const char *const *argv)
{
	scoped_err struct err *e = NULL;

	f->state = state;
	f->process = (struct loop_process){ .argv = argv,
					    .fds = { -1, -1, -1 },
					    .extra_fds = { -1, -1 },
					    .output_max = LISTING_BYTES,
					    .timeout_ms = TIMEOUT_MS,
					    .done = on_process_end };
	e = loop_process_start(f->loop, &f->process);
	if (e != NULL)
		finish_back_end(f, e->message);
}

static void append_next(struct firewall *f)
{
	for (size_t i = 0; i < FIREWALL_CHAINS; i++) {
		const char *const argv[] = {
			f->program, "-w", "-A", firewall_chains[i], FIREWALL_RULE_ARGUMENTS, NULL
		};

		if (!f->lacks[i])
			continue;
		f->lacks[i] = false;
		start_program(f, APPENDING, argv);
		return;
	}
	finish_back_end(f, NULL);
}

static void read_listing(struct firewall *f, struct bytes text)
{
	struct firewall_listing listing = { 0 };

	firewall_read_iptables(text, &listing);
	for (size_t i = 0; i < FIREWALL_CHAINS; i++)
		f->lacks[i] = listing.chains[i].policy_drops && !listing.chains[i].has_rule;
	if ((f->lacks[FIREWALL_INPUT] || f->lacks[FIREWALL_FORWARD]) && !f->current->failed)
		report(f, "the policy DROP applies to connections of pods");
	firewall_listing_deinit(&listing);
}

static void on_process_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct firewall *f = container_of(p, struct firewall, process);
	scoped_free char *failure = NULL;

	if (f->state == LISTING)
		read_listing(f, end->exit_code == 0 ? end->output : BYTES("", 0));
	else if (end->exit_code != 0)
		failure = mem_printf("%s failed: %.*s", f->program, (int)end->output.len,
				     end->output.len == 0 ? "" : (const char *)end->output.data);
	if (failure != NULL)
		finish_back_end(f, failure);
	else
		append_next(f);
}

static void on_next(struct loop_later *later)
{
	struct firewall *f = container_of(later, struct firewall, later);
	const struct closing closing = f->closing;

	if (f->state != IDLE)
		return;
	if (closing.has_begun) {
		free(f);
		closing_end(closing);
		return;
	}
	for (struct back_end *b = f->back_ends; b < f->back_ends + BACK_ENDS; b++) {
		if (!b->used || !b->due)
			continue;
		b->due = false;
		f->current = b;
		f->program = firewall_find_program(b->v6, b->legacy);
		if (f->program == NULL)
			finish_back_end(f, NULL);
		else
			start_program(f, LISTING,
				      (const char *const[]){ f->program, "-w", "-S", NULL });
		return;
	}
}

struct firewall *firewall_open(struct loop *loop, struct setup *setup, bool v4, bool v6)
{
	struct firewall *f = NEW(struct firewall);

	f->loop = loop;
	f->setup = setup;
	for (size_t i = 0; i < BACK_ENDS; i++)
		f->back_ends[i] = (struct back_end){ .v6 = i / 2 == 1,
						     .legacy = i % 2 == 1,
						     .used = i / 2 == 1 ? v6 : v4,
						     .due = true };
	loop_later(loop, &f->later, on_next);
	return f;
}

void firewall_changed(struct firewall *f)
{
	for (size_t i = 0; i < BACK_ENDS; i++)
		f->back_ends[i].due |= !f->back_ends[i].legacy;
	loop_later(f->loop, &f->later, on_next);
}

void firewall_check(struct firewall *f)
{
	if (loop_now_ms(f->loop) - f->polled_ms < POLL_MS)
		return;
	f->polled_ms = loop_now_ms(f->loop);
	for (size_t i = 0; i < BACK_ENDS; i++)
		f->back_ends[i].due |= f->back_ends[i].legacy || f->back_ends[i].failed;
	loop_later(f->loop, &f->later, on_next);
}

void firewall_close(struct firewall *f, void (*closed)(void *data), void *data)
{
	closing_begin(&f->closing, closed, data);
	loop_later(f->loop, &f->later, on_next);
}
