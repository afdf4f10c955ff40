/* SPDX-License-Identifier: Apache-2.0 */
/* io: checks of `tripod check` that need no other machine. They leave only modules and a profile loaded. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/edge/standby.h"
#include "agent/network/keys.h"
#include "agent/network/nft.h"
#include "agent/network/proxy/health_ports.h"
#include "agent/node/preflight/operations.h"
#include "agent/node/preflight/preflight.h"
#include "agent/runtime/cri/cri.h"
#include "agent/storage/replicated/replicated.h"
#include "api/machinery/tripod/volumes/replicated_closed.h"
#include "base/ip.h"
#include "base/os/directory.h"
#include "base/os/disk_space.h"
#include "base/os/file.h"
#include "base/os/kernel_module.h"
#include "base/os/processes.h"
#include "base/os/program.h"
#include "base/os/system_clock.h"
#include "daemon/config/config_file.h"
#include "daemon/ownership.h"
#include "master/privileges/drop.h"
#include "store/quota.h"
#include "workers/diagnosis/machine/tests.h"

/* Linux 5.8 has all that pods use; Debian 12 has 6.1. */
#define KERNEL_MAJOR 5
#define KERNEL_MINOR 8

/* ---- kernel ---- */

static void check_kernel_version(struct check *c, const char *release)
{
	unsigned major = 0, minor = 0;
	bool good = sscanf(release, "%u.%u", &major, &minor) == 2 &&
		    (major > KERNEL_MAJOR || (major == KERNEL_MAJOR && minor >= KERNEL_MINOR));

	check_add(c, good ? FINDING_OK : FINDING_ERROR, "kernel",
		  good ? "" : "install Linux 5.8 or later", "Linux %s", release);
}

static bool has_overlay(void)
{
	scoped_buf text = { 0 };
	struct err *e = file_read("/proc/filesystems", 64 << 10, &text);
	bool found = e == NULL && memmem(text.data, text.len, "\toverlay\n", 9) != NULL;

	err_free(e);
	return found;
}

static bool has_nftables(void)
{
	struct nft *n = nft_new(NULL);
	struct err *e = nft_now(n, BYTES("list tables", sizeof("list tables")));
	bool works = e == NULL;

	err_free(e);
	nft_free(n);
	return works;
}

/* By default, a node may never need the tunnel. Once it runs, the probes of its pod network tell. */
bool check_expects_vxlan(const struct check *c)
{
	return c->agent != NULL && network_has_vxlan(network_keys_backend(c->agent)) &&
	       !(c->is_for_agent && network_keys_have_default_backend(c->agent));
}

/* What is built into the kernel has no module, so each feature is tried first. */
static void check_features(struct check *c)
{
	const bool vxlan = check_expects_vxlan(c);
	const bool wireguard = c->agent != NULL && strcmp(c->agent->pod_network, "wireguard") == 0;
	const struct {
		bool works;
		const char *module, *use;
		enum finding_level level; /* If it is missing. */
	} features[] = {
		{ has_overlay(), "overlay", "file systems of containers", FINDING_ERROR },
		{ has_nftables(), "nf_tables", "Services and network policies", FINDING_ERROR },
		{ access("/proc/sys/net/bridge", F_OK) == 0, "br_netfilter",
		  "Services between pods of one node", FINDING_WARNING },
		{ !vxlan || access("/sys/module/vxlan", F_OK) == 0, "vxlan",
		  "pods in other subnets or in a cloud", FINDING_WARNING },
		{ !wireguard || access("/sys/module/wireguard", F_OK) == 0, "wireguard",
		  "podNetwork wireguard", FINDING_ERROR },
	};
	size_t missing = 0;

	for (size_t i = 0; i < ARRAY_SIZE(features); i++) {
		if (features[i].works || kernel_module_is_available(features[i].module))
			continue;
		missing++;
		check_add(c, features[i].level, "kernel feature",
			  geteuid() != 0 ? "run as root, which this check needs"
					 : "install the kernel's package of modules",
			  "%s is missing; it is needed for %s", features[i].module,
			  features[i].use);
	}
	if (missing == 0)
		check_add(c, FINDING_OK, "kernel feature", "", "all are available");
}

/* A running agent reports the failures of its own operations. */
static bool may_try_operations(const struct check *c)
{
	return !c->is_for_agent && !c->is_passive && geteuid() == 0;
}

/* Takes ownership of e. */
static void report_operation(struct check *c, const char *subject, bool is_needed,
			     const char *advice, struct err *e)
{
	if (e != NULL)
		check_add(c,
			  is_needed && e->code == ERR_UNIMPLEMENTED ? FINDING_ERROR
								    : FINDING_WARNING,
			  subject, advice, "%s", e->message);
	err_free(e);
}

static void check_operations(struct check *c)
{
	const struct config_agent *agent = c->agent;

	report_operation(
		c, "nftables", agent == NULL || !config_is_external(agent->service_proxy),
		"install the kernel's package of modules; for a container, load them on its host",
		preflight_try_nftables());
	/* On an installed node the test pod shows this, with the settings of the cluster. */
	if (agent == NULL || (c->planned && cri_socket_of(agent->runtime) == NULL))
		report_operation(c, "AppArmor", false,
				 "allow this machine to load profiles, or turn the setting "
				 "appArmorDefault off",
				 preflight_try_apparmor());
}

/* ---- programs ---- */

static void check_cri(struct check *c, const char *socket)
{
	const char *version = NULL;
	scoped_err struct err *e = cri_read_version(&c->arena, socket, &version);

	if (e == NULL)
		check_add(c, FINDING_OK, "runtime", "", "%s", version);
	else
		check_add(c, FINDING_ERROR, "runtime",
			  "start it, or correct the agent's key 'runtime'", "%s", e->message);
}

static void check_programs(struct check *c)
{
	const char *socket = c->agent != NULL ? cri_socket_of(c->agent->runtime) : NULL;
	const char *runtime = c->agent != NULL ? c->agent->runtime : "runc";
	const struct {
		const char *name, *package;
		enum finding_level level;
	} programs[] = {
		{ runtime, strcmp(runtime, "crun") == 0 ? "crun" : "runc", FINDING_ERROR },
		{ "conmon", "conmon", FINDING_ERROR },
		{ "haproxy", "haproxy", FINDING_WARNING },
	};
	size_t missing = 0;

	if (socket != NULL)
		check_cri(c, socket);
	/* The first two are the built-in runtime. */
	for (size_t i = socket != NULL ? 2 : 0; i < ARRAY_SIZE(programs); i++) {
		scoped_free char *advice =
			mem_printf("install the package %s", programs[i].package);
		scoped_free char *found = program_find(programs[i].name);

		if (found != NULL)
			continue;
		missing++;
		check_add(c, programs[i].level, "program", advice, "%s is missing%s",
			  programs[i].name,
			  programs[i].level == FINDING_ERROR ? ""
							     : ": this node will serve no Ingress");
	}
	if (missing == 0)
		check_add(c, FINDING_OK, "program", "", "all are installed");
}

/* ---- disk ---- */

#define PROBES    100
#define PROBE_LEN 4096
#define PROBES_US 3000000 /* After this time, the samples so far stand for the rest. */

static int compare_numbers(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* Writes and syncs blocks as the log does. Returns false if that is not possible. */
static bool measure_syncs(const char *dir, uint64_t times[PROBES])
{
	scoped_free char *path = mem_printf("%s/.tripod-check.%d", dir, (int)getpid());
	scoped_fd fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	uint8_t block[PROBE_LEN] = { 0 };
	const uint64_t end_us = system_monotonic_us() + PROBES_US;
	size_t n = 0;

	if (fd < 0)
		return false;
	unlink(path);
	for (; n == 0 || (n < PROBES && system_monotonic_us() < end_us); n++) {
		uint64_t start = system_monotonic_us();

		if (write(fd, block, sizeof(block)) != sizeof(block) || fdatasync(fd) != 0)
			return false;
		times[n] = system_monotonic_us() - start;
	}
	for (size_t i = n; i < PROBES; i++)
		times[i] = times[i - n];
	return true;
}

static void check_space(struct check *c, const char *dir, uint64_t quota)
{
	enum finding_level level;
	struct disk_space disk;

	if (!disk_space_read(dir, &disk))
		return;
	level = health_rate_space(
		&(struct space_account){ SPACE_BYTES, disk.used + disk.available, disk.available });
	if (c->planned && disk.available < quota) /* The directory can still be chosen. */
		level = max(level, (enum finding_level)FINDING_WARNING);
	check_add(c, level, "disk space",
		  level != FINDING_OK ? "free some space, or choose another directory as 'dir'"
				      : "",
		  "%s has %llu of %llu MiB available; the store may need %llu MiB", dir,
		  (unsigned long long)disk.available >> 20,
		  (unsigned long long)(disk.used + disk.available) >> 20,
		  (unsigned long long)quota >> 20);
}

static void check_disk(struct check *c, const char *wanted, uint64_t quota)
{
	const char *dir = preflight_existing_directory(&c->arena, wanted);
	enum finding_level level;
	uint64_t times[PROBES];

	check_space(c, dir, quota);
	if (c->planned) /* On a slow disk the measurement takes many seconds. */
		return;
	if (!measure_syncs(dir, times)) {
		check_add(c, FINDING_ERROR, "disk latency", "run as root, and check the disk",
			  "cannot write to %s: %s", dir, strerrordesc_np(errno));
		return;
	}
	qsort(times, PROBES, sizeof(times[0]), compare_numbers);
	level = health_rate_sync((int64_t)(times[PROBES - 2] / 1000));
	check_add(c, level, "disk latency",
		  level != FINDING_OK
			  ? "use a faster disk, or raise heartbeatMs and electionMs on all masters"
			  : "",
		  "fdatasync in %s: median %.1f ms, 99%% within %.1f ms", dir,
		  /* NOLINTNEXTLINE(bugprone-integer-division): the quotient is an index. */
		  (double)times[PROBES / 2] / 1000, (double)times[PROBES - 2] / 1000);
}

/* ---- ports ---- */

/* The daemon may have been given NAME.json for the file NAME.yaml, or the other way round. */
bool check_is_running(const char *config)
{
	scoped_arena a = { 0 };
	const char *wanted = config_file_yaml_name(&a, config);
	scoped_dir *d = opendir("/proc");

	DIR_FOR(entry, d) {
		scoped_free char *path = mem_printf("/proc/%s/cmdline", entry->d_name);
		scoped_buf text = { 0 };
		scoped_err struct err *e = NULL;

		if (entry->d_name[0] < '0' || entry->d_name[0] > '9' ||
		    atoi(entry->d_name) == getpid())
			continue;
		e = file_read(path, 64 << 10, &text);
		buf_add_byte(&text, '\0');
		for (size_t at = 0; e == NULL && at < text.len;
		     at += strlen((char *)text.data + at) + 1) {
			const char *word = config_file_yaml_name(&a, (char *)text.data + at);

			if (memmem(word, strlen(word) + 1, wanted, strlen(wanted) + 1) != NULL)
				return true;
		}
	}
	return false;
}

static void check_socket(struct check *c, enum finding_level level, const char *ip, int64_t port,
			 int type, const char *use)
{
	int reuse = type == SOCK_STREAM;
	struct sockaddr_storage at;
	scoped_fd fd = -1;
	struct ip parsed;
	socklen_t len;

	if (port == 0 || !ip_parse(BYTES_STR(ip), &parsed))
		return;
	len = ip_to_socket(&parsed, (uint16_t)port, &at);
	fd = socket(at.ss_family, type | SOCK_CLOEXEC, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof(reuse)) != 0)
		return;
	if (bind(fd, (const struct sockaddr *)&at, len) == 0 &&
	    (type != SOCK_STREAM || listen(fd, 1) == 0))
		return;
	check_add(c, level, "port",
		  errno == EADDRNOTAVAIL
			  ? "if the machine has another address, run 'tripod address update'"
		  : errno == EACCES
			  ? "run as root, which this check needs"
			  : "stop the program that uses it (ss -ltunp), or choose another port",
		  "%lld%s on %s%s: %s", (long long)port, type == SOCK_STREAM ? "" : "/UDP", ip, use,
		  strerrordesc_np(errno));
}

static void check_port(struct check *c, const char *ip, int64_t port)
{
	check_socket(c, FINDING_ERROR, ip, port, SOCK_STREAM, "");
}

/* It has the ports of a stopped agent, and hands them over. */
static bool has_standby(const struct config_agent *agent)
{
	scoped_free char *below = mem_printf("%s/", agent->dir);
	const struct processes found = processes_find(STANDBY_NAME, below);

	free(found.pids);
	return found.count > 0;
}

/* The agent starts without all but the first, and opens them when they become free. */
static void check_agent_ports(struct check *c)
{
	const struct config_agent *agent = c->agent;
	const char *any = agent != NULL && strchr(agent->address, ':') != NULL ? "::" : "0.0.0.0";

	check_port(c, agent != NULL ? agent->address : any, agent != NULL ? agent->port : 10250);
	if (agent != NULL && has_standby(agent))
		return;
	for (int udp = 0; udp < 2 && (agent == NULL || agent->cluster_dns[0] != '\0'); udp++)
		check_socket(c, FINDING_WARNING, any, PROXY_DNS_PORT,
			     udp ? SOCK_DGRAM : SOCK_STREAM, ", for the cluster DNS");
	check_socket(c, FINDING_WARNING, any, HEALTH_PROXY_PORT, SOCK_STREAM,
		     ", for health checks of load balancers");
	check_socket(c, FINDING_WARNING, any, agent != NULL ? agent->ingress_http : 80, SOCK_STREAM,
		     ", for Ingress");
	check_socket(c, FINDING_WARNING, any, agent != NULL ? agent->ingress_https : 443,
		     SOCK_STREAM, ", for Ingress");
}

static void check_ports(struct check *c)
{
	size_t before = c->count;

	if (c->master != NULL && check_is_running(c->master_file)) {
		check_add(c, FINDING_OK, c->master->self->witness ? "witness" : "master", "",
			  "is running");
	} else if (c->master != NULL || c->agent == NULL) {
		const char *ip = c->master != NULL ? c->master->self->listen : "0.0.0.0";

		if (c->master == NULL || !c->master->self->witness) {
			check_port(c, ip, c->master != NULL ? c->master->api_port : 6443);
			check_port(c, ip, c->master != NULL ? c->master->etcd_port : 2379);
		}
		check_port(c, ip, c->master != NULL ? c->master->peer_port : 2380);
	}
	if (c->agent != NULL && check_is_running(c->agent_file))
		check_add(c, FINDING_OK, "agent", "", "is running");
	else if (c->agent != NULL || c->master == NULL)
		check_agent_ports(c);
	if (c->count == before)
		check_add(c, FINDING_OK, "port", "", "all are free");
}

/* No error, since the check is also meant for the time before the first start. */
static void check_stopped(struct check *c)
{
	const char *advice = "start it; if it ends again, its log has the reason";

	if (c->planned)
		return;
	if (c->master != NULL && !check_is_running(c->master_file))
		check_add(c, FINDING_WARNING, c->master->self->witness ? "witness" : "master",
			  advice, "is not running");
	if (c->agent != NULL && !check_is_running(c->agent_file))
		check_add(c, FINDING_WARNING, "agent", advice, "is not running");
}

/* ---- clock ---- */

static void check_clock(struct check *c)
{
	struct timex t = { 0 };

	if (adjtimex(&t) < 0)
		return;
	if ((t.status & STA_UNSYNC) != 0)
		check_add(c, FINDING_WARNING, "clock",
			  "install chrony, or run 'timedatectl set-ntp true': certificates and "
			  "leases "
			  "depend on the time",
			  "is not synchronized");
	else
		check_add(c, FINDING_OK, "clock", "", "is synchronized");
}

/* ---- the master's user ---- */

static void check_master_user(struct check *c)
{
	scoped_err struct err *cause = NULL;
	struct stat st;

	if (c->master == NULL || !ownership_is_in_use(c->master->dir) ||
	    stat(c->master->dir, &st) != 0)
		return;
	if (st.st_uid != 0) {
		check_add(c, FINDING_OK, "privileges", "", "the master runs as user %u", st.st_uid);
		return;
	}
	cause = privileges_explain_root(c->master_file);
	check_add(c, FINDING_WARNING, "privileges",
		  "stop the master, remove the cause and start it again, see "
		  "docs/reference/security.md#privileges-of-a-master",
		  "the master runs as root: %s", cause->message);
}

/* For findings from `first` on, with which Tripod may still work: they stop no installation. */
static void tolerate_in_plan(struct check *c, size_t first)
{
	for (size_t i = first; c->planned && i < c->count; i++) {
		if (c->findings[i].level == FINDING_ERROR)
			c->findings[i].level = FINDING_WARNING;
	}
}

const char *check_replication_obstacle(struct check *c)
{
	const struct config_agent *agent = c->agent;

	return agent != NULL ? replicated_obstacle(&c->arena, agent->tunnel, agent->pod_network,
						   agent->kubelet_dir)
			     : replicated_obstacle(&c->arena, false, NULL, "/var/lib/kubelet");
}

/* Most clusters do without these volumes, so only a node that is configured for them gets a warning. */
static void check_replication(struct check *c)
{
	const struct config_agent *agent = c->agent;
	const char *why = check_replication_obstacle(c), *module = replicated_missing_protection();
	const bool is_wanted =
		agent != NULL && strcmp(agent->replicated_storage ?: "none", "none") != 0;
	scoped_err struct err *e = NULL;

	/* An installation prints only warnings, and should load no modules for nothing. */
	if (why == NULL && may_try_operations(c) && (is_wanted || !c->planned))
		e = preflight_try_array();
	if (e != NULL)
		why = e->message;
	/* Doctor learns this from the Node, and knows whether the cluster has such volumes. */
	if (why == NULL && module != NULL)
		check_add(c,
			  c->is_for_agent || (c->planned && !is_wanted) ? FINDING_OK
									: FINDING_WARNING,
			  "replication", CLOSED_MODULE_ADVICE,
			  "the node takes no new copies of volumes: its kernel lacks the module %s",
			  module);
	else if (why == NULL)
		check_add(c, FINDING_OK, "replication", "", "the node can have replicated volumes");
	else
		check_add(c, is_wanted ? FINDING_WARNING : FINDING_OK, "replication",
			  is_wanted ? "remove the cause, or the key replicatedStorage" : "",
			  "no replicated volumes on this node: %s", why);
}

void check_machine(struct check *c)
{
	const char *dir = c->master != NULL  ? c->master->dir
			  : c->agent != NULL ? c->agent->dir
					     : "/var/lib/tripod";
	uint64_t quota =
		(uint64_t)quota_effective_bytes(c->master != NULL ? c->master->quota_bytes : 0);
	const bool is_node = c->agent != NULL || c->master == NULL;
	struct utsname name = { 0 };
	size_t first = c->count;

	(void)uname(&name);
	check_kernel_version(c, name.release);
	if (is_node)
		check_features(c);
	if (is_node && may_try_operations(c))
		check_operations(c);
	tolerate_in_plan(c, first);
	check_preflight(c);
	if (is_node) {
		check_programs(c);
		check_replication(c);
	}
	first = c->count;
	if (!c->is_for_agent) /* A running master measures its own writes. */
		check_disk(c, dir, quota);
	tolerate_in_plan(c, first);
	check_unit(c);
	check_ports(c);
	check_stopped(c);
	check_firewall(c);
	check_clock(c);
	check_master_user(c);
}
