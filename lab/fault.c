/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod lab fault` breaks a machine of a cluster of `up`, or repairs it. */
#include "lab/fault.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/pidfd.h>
#include <unistd.h>
#include <poll.h>

#include "base/os/program.h"
#include "cli/client/find.h"
#include "daemon/client/query.h"
#include "daemon/client/terminal.h"
#include "lab/damaged_disk.h"
#include "lab/grey_network.h"
#include "lab/network.h"
#include "lab/throttle.h"
#include "lab/traced_disk.h"

#define END_MS      30000
#define ELECTION_MS 3000

static const struct {
	const char *name, *result;
	bool needs_store;
	struct grey_loss loss; /* Of a fault of the network. */
} faults[FAULT_COUNT] = {
	[FAULT_KILL] = { "kill", "is killed" },
	[FAULT_PAUSE] = { "pause", "is paused" },
	[FAULT_PARTITION] = { "partition", "is cut off from the network", .loss = { true, true } },
	[FAULT_DEAF] = { "deaf", "receives nothing", .loss = { .to_machine = true } },
	[FAULT_MUTE] = { "mute", "sends in vain", .loss = { .from_machine = true } },
	[FAULT_LOSSY] = { "lossy", "loses packets",
			  .loss = { true, true, .percent = GREY_LOSS_PERCENT } },
	[FAULT_MTU_HOLE] = { "mtu-hole", "loses large packets",
			     .loss = { true, true, .above_bytes = GREY_HOLE_BYTES } },
	[FAULT_SLOW] = { "slow", "runs 2 % of the time" },
	[FAULT_POWER_OFF] = { "power-off", "is powered off" },
	[FAULT_SLOW_DISK] = { "slow-disk", "has a slow disk" },
	[FAULT_FULL_DISK] = { "full-disk", "has a full disk", true },
	[FAULT_DAMAGED_DISK] = { "damaged-disk", "has wrong bits in its database", true },
	[FAULT_HEAL] = { "heal", "runs and is connected" },
};

const char *fault_name(enum fault fault)
{
	return faults[fault].name;
}

struct err *fault_open_cluster(struct cluster *c, const char *dir)
{
	if (geteuid() != 0)
		return err_new(ERR_FORBIDDEN,
			       "must run as root, because it changes network namespaces");
	TRY(cluster_open(c, dir, false));
	if (host_netns_exists(c->topology.fabric))
		return NULL;
	cluster_close(c);
	return err_new(ERR_CONFLICT, "the cluster in '%s' is down; 'tripod lab up' starts it", dir);
}

/* ---- names ---- */

/* A master that was cut off may still take itself for the leader, but of an older term. */
static const char *name_leader(const struct query *q)
{
	const Tripod__V1__MemberStatus *found = NULL;

	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__MemberStatus *self =
			q->masters[i].answer == NULL ? NULL : q->masters[i].answer->self;

		if (self != NULL && strcmp(self->role, "leader") == 0 &&
		    (found == NULL || self->term > found->term))
			found = self;
	}
	return found == NULL ? NULL : found->name;
}

static struct err *find_leader(struct cluster *c, const char **ret)
{
	scoped_masters masters = { 0 };
	scoped_query q = { 0 };

	TRY(masters_open(c->dir, NULL, &masters));
	TRY(query_masters(&masters, &q));
	if (name_leader(&q) == NULL)
		return err_new(ERR_UNAVAILABLE, "the cluster has no leader, see 'tripod status'");
	*ret = arena_strdup(&c->arena, name_leader(&q));
	return NULL;
}

static struct err *await_leader(struct cluster *c, const char **ret)
{
	struct wait w = { ELECTION_MS, 100, "a leader" };
	struct err *e;

	do
		e = find_leader(c, ret);
	while (e != NULL && e->code == ERR_UNAVAILABLE && wait_retry(&w, e));
	return e;
}

/* names: the words that the caller accepts besides those of machines, for the error. */
static struct err *find_machine(struct cluster *c, const char *name, const char *names,
				const struct topology_node **ret)
{
	const struct topology *t = &c->topology;

	if (strcmp(name, "leader") == 0)
		TRY(await_leader(c, &name));
	for (size_t i = 0; i < t->node_count; i++) {
		if (strcmp(t->nodes[i].name, t->nodes[i].machine) != 0)
			continue; /* The agent of a master. */
		if (strcmp(t->nodes[i].name, name) == 0) {
			*ret = &t->nodes[i];
			return NULL;
		}
		names = arena_printf(&c->arena, "%s, %s", names, t->nodes[i].name);
	}
	return err_new(ERR_BAD_REQUEST, "the cluster has no machine '%s', only %s", name, names);
}

struct err *fault_find_node(struct cluster *c, const char *name, const struct topology_node **ret)
{
	return find_machine(c, name, "leader", ret);
}

static bool is_in_group(const struct topology_node *n, const char *group)
{
	return strcmp(group, n->master ? "masters" : "nodes") == 0;
}

/* Appends the ports of the switch that a name of fault_options.peers stands for, each with a comma. */
static struct err *add_ports(struct cluster *c, const struct topology_node *own, const char *name,
			     struct buf *out)
{
	const struct topology *t = &c->topology;
	const struct topology_node *named = NULL;
	const size_t len = out->len;

	if (strcmp(name, "clients") == 0) {
		buf_add_str(out, TOPOLOGY_HOST_PORT ",");
		return NULL;
	}
	if (strcmp(name, "masters") != 0 && strcmp(name, "nodes") != 0)
		TRY(find_machine(c, name, "masters, nodes, clients, leader", &named));
	for (const struct topology_node *n = t->nodes; n < t->nodes + t->node_count; n++)
		if ((n == named || is_in_group(n, name)) && strcmp(n->netns, own->netns) != 0)
			buf_printf(out, "%s,", n->fabric_if);
	return out->len > len ? NULL
			      : err_new(ERR_BAD_REQUEST, "'%s' is no other machine than %s", name,
					own->name);
}

static struct err *find_ports(struct cluster *c, const struct topology_node *own, const char *peers,
			      const char **ret)
{
	char *rest = arena_strdup(&c->arena, peers);
	scoped_buf ports = { 0 };

	while (*rest != '\0')
		TRY(add_ports(c, own, strsep(&rest, ","), &ports));
	*ret = arena_text(&c->arena, buf_bytes(&ports));
	return NULL;
}

/* The word behind `label` in the output of ip; "" if there is none. */
static struct err *read_link_address(struct cluster *c, const char *const *argv, const char *label,
				     const char **ret)
{
	scoped_buf output = { 0 };
	const char *at;

	TRY(program_run((struct program){ argv, .timeout_ms = END_MS }, &output, NULL));
	at = strstr(arena_text(&c->arena, buf_bytes(&output)), label);
	at = at == NULL ? "" : at + strlen(label);
	*ret = arena_strndup(&c->arena, at, strcspn(at, " \n"));
	return NULL;
}

struct err *fault_find_neighbour(struct cluster *c, const char *address,
				 const struct topology_node **ret)
{
	const struct topology *t = &c->topology;
	const char *const neighbour[] = { "ip",    "neigh", "show",     "to",
					  address, "dev",   t->host_if, NULL };
	const char *wanted = "", *own = "";

	TRY(read_link_address(c, neighbour, "lladdr ", &wanted));
	for (size_t i = 0; i < t->node_count && wanted[0] != '\0'; i++) {
		const char *const link[] = { "ip",   "-n", t->nodes[i].netns, "link", "show",
					     "eth0", NULL };

		TRY(read_link_address(c, link, "link/ether ", &own));
		if (strcmp(own, wanted) == 0) {
			*ret = &t->nodes[i];
			return NULL;
		}
	}
	return err_new(ERR_NOT_FOUND, "no machine of the cluster answers for %s", address);
}

/* ---- faults ---- */

/* NOT_FOUND: the daemon does not run. After SIGKILL, returns when it has ended. */
static struct err *send_signal(struct cluster *c, const struct topology_node *n, int number)
{
	const struct host_daemon daemon = cluster_daemon(c, n, NULL);
	bool older;
	pid_t pid = host_daemon_pid(&daemon, &older);
	scoped_fd fd = pid == 0 ? -1 : pidfd_open(pid, 0);
	struct pollfd ended = { .fd = fd, .events = POLLIN };

	if (fd < 0)
		return err_new(ERR_NOT_FOUND, "%s does not run", n->name);
	if (pidfd_send_signal(fd, number, NULL, 0) != 0)
		return err_errno(errno, "cannot send a signal to %s", n->name);
	if (number == SIGKILL && poll(&ended, 1, END_MS) == 0)
		return err_new(ERR_TIMEOUT, "%s has not ended", n->name);
	return NULL;
}

static struct err *signal_if_running(struct cluster *c, const struct topology_node *n, int number)
{
	struct err *e = send_signal(c, n, number);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return NULL;
}

/* The second daemon of a master that runs pods; NULL for other machines. */
static const struct topology_node *find_second_daemon(const struct cluster *c,
						      const struct topology_node *n)
{
	return n->master ? topology_find_agent(&c->topology, n) : NULL;
}

static struct err *signal_daemons(struct cluster *c, const struct topology_node *n, int number)
{
	const struct topology_node *second = find_second_daemon(c, n);

	TRY(send_signal(c, n, number));
	return second == NULL ? NULL : signal_if_running(c, second, number);
}

/* Its link keeps its carrier, so that neither side is told. */
static struct err *set_connected(const struct topology *t, const struct topology_node *n,
				 bool connected)
{
	scoped_buf commands = { 0 };

	buf_printf(&commands, "link set %s %s\n", n->fabric_if,
		   connected ? "master br0" : "nomaster");
	return host_ip(t->fabric, &commands);
}

static struct err *lose_packets(struct cluster *c, enum fault fault, const struct topology_node *n,
				const struct fault_options *options)
{
	struct grey_loss loss = faults[fault].loss;

	if (options->peers != NULL)
		TRY(find_ports(c, n, options->peers, &loss.ports));
	else if (fault == FAULT_PARTITION)
		return set_connected(&c->topology, n, false);
	loss.percent = options->loss_percent ?: loss.percent;
	return grey_network_add(&c->topology, n, &loss);
}

static bool shows_something(const char *const *argv)
{
	scoped_buf output = { 0 };
	scoped_err struct err *e =
		program_run((struct program){ argv, .timeout_ms = END_MS }, &output, NULL);

	return e == NULL && output.len > 0;
}

static bool is_running(struct cluster *c, const struct topology_node *n)
{
	const struct host_daemon daemon = cluster_daemon(c, n, NULL);

	return host_daemon_pid(&daemon, NULL) != 0;
}

/* By an interrupted command. The default route is the last part of a namespace to come, and the first to go. */
static bool is_half_built(struct cluster *c, const struct topology_node *n)
{
	const char *family = c->topology.family == TOPOLOGY_IPV4 ? "-4" : "-6";
	const char *const route[] = {
		"ip", "-n", n->netns, family, "route", "show", "default", NULL
	};

	return host_netns_exists(n->netns) && !is_running(c, n) && !shows_something(route);
}

/*
 * Takes the error of a change to the machine's link. The kernel deletes the link some time after the
 * end of a namespace that only its processes have held, so it may go between any two commands.
 */
static struct err *forgive_lost_link(const struct topology *t, const struct topology_node *n,
				     struct err *e)
{
	const char *const show[] = { "ip", "-n", t->fabric, "link", "show", n->fabric_if, NULL };

	if (e == NULL || shows_something(show))
		return e;
	err_free(e);
	return NULL;
}

/* The link goes first, since a machine without power closes no connections. */
static struct err *power_off(struct cluster *c, const struct topology_node *n)
{
	const struct topology *t = &c->topology;
	const struct topology_node *agent = topology_find_agent(t, n);
	scoped_buf link = { 0 }, netns = { 0 };

	TRY(forgive_lost_link(t, n, set_connected(t, n, false)));
	TRY(throttle_end(c, n));
	TRY(signal_if_running(c, n, SIGKILL));
	if (agent != NULL) {
		TRY(signal_if_running(c, agent, SIGKILL));
		TRY(host_leftovers_remove(cluster_path(c, "%s", agent->name),
					  cluster_cgroup(c, n)));
	}
	buf_printf(&link, "link delete %s\n", n->fabric_if);
	TRY(forgive_lost_link(t, n, host_ip(t->fabric, &link)));
	buf_printf(&netns, "netns delete %s\n", n->netns);
	return host_ip(NULL, &netns);
}

/* All but starting its daemon. */
static struct err *repair_machine(struct cluster *c, const struct topology_node *n)
{
	if (is_half_built(c, n))
		TRY(power_off(c, n));
	TRY(lab_network_build_machine(&c->topology, n));
	TRY(set_connected(&c->topology, n, true));
	TRY(grey_network_end(&c->topology, n));
	TRY(throttle_end(c, n));
	TRY(traced_disk_end(c, n));
	/* A start checks all files, and repairs them before the daemon is ready. */
	return signal_if_running(c, n, damaged_disk_is_in_use(c, n) ? SIGKILL : SIGCONT);
}

/* The masters that answer, and the witness if it runs; `starting` counts as one of them. */
static struct err *count_voters(struct cluster *c, const struct topology_node *starting,
				size_t *ret)
{
	const struct topology_node *witness = NULL;
	scoped_masters masters = { 0 };
	scoped_query q = { 0 };

	if (c->topology.has_witness)
		TRY(fault_find_node(c, "witness", &witness));
	*ret = witness != NULL && (witness == starting || is_running(c, witness));
	TRY(masters_open(c->dir, NULL, &masters));
	TRY(query_masters(&masters, &q));
	for (size_t i = 0; i < q.count; i++)
		*ret += q.masters[i].answer != NULL ||
			strcmp(q.masters[i].name, starting->machine) == 0;
	return NULL;
}

static struct err *start_machines(struct cluster *c, const struct topology_node *nodes,
				  size_t count)
{
	TRY(cluster_start_nodes(c, nodes, count, true));
	for (size_t i = 0; i < count; i++)
		TRY(damaged_disk_end(c, &nodes[i]));
	return NULL;
}

/* Waiting without a majority would hold the lock that the command for the next master needs. */
static struct err *heal_daemon(struct cluster *c, const struct topology_node *n)
{
	size_t voters = 0;

	TRY(repair_machine(c, n));
	if (is_running(c, n)) /* It may be about to end. */
		return start_machines(c, n, 1);
	TRY(count_voters(c, n, &voters));
	if (2 * voters > c->topology.master_count + c->topology.has_witness)
		return start_machines(c, n, 1);
	progress("%s will be ready when a majority of the masters is back", n->name);
	return cluster_start_nodes(c, n, 1, false);
}

static struct err *heal(struct cluster *c, const struct topology_node *n)
{
	const struct topology_node *second = find_second_daemon(c, n);

	TRY(heal_daemon(c, n));
	return second == NULL ? NULL : heal_daemon(c, second);
}

struct err *fault_heal_all(struct cluster *c)
{
	const struct topology *t = &c->topology;

	for (size_t i = 0; i < t->node_count; i++)
		TRY(repair_machine(c, &t->nodes[i]));
	return start_machines(c, t->nodes, t->node_count);
}

struct err *fault_cause_with(struct cluster *c, enum fault fault, const struct topology_node *n,
			     const struct fault_options *options)
{
	if (fault != FAULT_HEAL && !host_netns_exists(n->netns))
		return err_new(ERR_CONFLICT,
			       "%s is powered off; 'tripod lab fault heal %s' starts it", n->name,
			       n->name);
	if (faults[fault].needs_store && !n->master)
		return err_new(ERR_BAD_REQUEST, "%s is only for a master or the witness",
			       faults[fault].name);
	switch (fault) {
	case FAULT_KILL:
		return signal_daemons(c, n, SIGKILL);
	case FAULT_PAUSE:
		return signal_daemons(c, n, SIGSTOP);
	case FAULT_PARTITION:
	case FAULT_DEAF:
	case FAULT_MUTE:
	case FAULT_LOSSY:
	case FAULT_MTU_HOLE:
		return lose_packets(c, fault, n, options);
	case FAULT_SLOW:
		return throttle_begin(c, n);
	case FAULT_POWER_OFF:
		return power_off(c, n);
	case FAULT_SLOW_DISK:
		return traced_disk_slow(c, n, options->delay_ms ?: SLOW_DISK_DELAY_MS);
	case FAULT_FULL_DISK:
		return traced_disk_fill(c, n);
	case FAULT_DAMAGED_DISK:
		return damaged_disk_begin(c, n);
	default:
		return heal(c, n);
	}
}

struct err *fault_cause(struct cluster *c, enum fault fault, const struct topology_node *n)
{
	return fault_cause_with(c, fault, n, &(struct fault_options){ 0 });
}

/* ---- the command ---- */

static struct err *cause_by_name(struct cluster *c, enum fault fault, const char *name,
				 const struct fault_options *options)
{
	const struct topology_node *n = NULL;

	if (fault == FAULT_HEAL && strcmp(name, "all") == 0) {
		TRY(fault_heal_all(c));
		puts("all machines run and are connected");
		return NULL;
	}
	if (fault == FAULT_HEAL && strcmp(name, "leader") == 0)
		progress("this heals the present leader; 'tripod lab fault heal all' also heals a "
			 "former one");
	TRY(fault_find_node(c, name, &n));
	TRY(fault_cause_with(c, fault, n, options));
	if (options->peers != NULL)
		printf("%s %s, but only towards %.*s\n", n->name, faults[fault].result,
		       (int)strlen(options->peers) - 1, options->peers);
	else
		printf("%s %s\n", n->name, faults[fault].result);
	return NULL;
}

struct err *run_lab_fault(struct call *call)
{
	const struct fault_options options = { call_number(call, "delay"),
					       (unsigned)call_number(call, "loss"),
					       call_text(call, "towards") };
	enum fault fault = 0;
	struct cluster c;
	struct err *e;

	for (; strcmp(call->arguments[0], faults[fault].name) != 0; fault++)
		ASSERT(fault + 1 < FAULT_COUNT);
	if (options.delay_ms != 0 && fault != FAULT_SLOW_DISK)
		return err_new(ERR_BAD_REQUEST, "option '--delay' is only for slow-disk");
	if (options.loss_percent != 0 && fault != FAULT_LOSSY)
		return err_new(ERR_BAD_REQUEST, "option '--loss' is only for lossy");
	if (options.peers != NULL && !faults[fault].loss.to_machine &&
	    !faults[fault].loss.from_machine)
		return err_new(ERR_BAD_REQUEST, "option '--towards' is only for partition, deaf, "
						"mute, lossy and mtu-hole");
	TRY(fault_open_cluster(&c, masters_lab_dir(call)));
	e = cause_by_name(&c, fault, call->arguments[1], &options);
	cluster_close(&c);
	return e;
}
