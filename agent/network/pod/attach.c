/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: connects pods to the network by CNI.
 *
 *   add     no record -> bring up lo -> ADD -> write record, set host ports -> done
 *           record of this namespace with a result -> CHECK, if the configuration
 *                supports it -> set host ports -> done
 *           any other record, or CHECK failed -> DEL -> as without a record
 *   remove  no record -> done
 *           record -> DEL -> remove record and host ports -> done
 *   both    damaged record -> DEL with the current configuration -> as without a record
 *
 * ADD of the generated configuration is tried without the plugins first (veth.h).
 *
 * With plugins of others (chained, external) the namespace gets a name in /run/netns, and there is no
 * CHECK: containerd sends none, and it would disconnect pods whenever a provider's daemon is down.
 *
 * The record is also written before ADD, without a result, so that an agent that crashes in between
 * finds what to clean up. A failed ADD is followed by a DEL, as the specification requires.
 * Requests for one pod run one at a time, at most RUNNING_MAX in total, since plugins are
 * processes.
 */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/network/pod/attach.h"
#include "agent/network/pod/attach_record.h"
#include "agent/network/pod/cni_dir.h"
#include "agent/network/pod/leases.h"
#include "agent/network/pod/netns_name.h"
#include "agent/network/pod/pod_sources.h"
#include "agent/network/pod/veth.h"
#include "agent/network/sysctl.h"
#include "api/machinery/metadata.h"
#include "api/machinery/quantity.h"
#include "base/closing.h"
#include "base/crash/owner.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/os/program.h"
#include "base/sm.h"

#define LOG_COMPONENT "network"

#define NO_CIDR     "no podCIDR is assigned to the node"
#define RUNNING_MAX 4
#define PORTS_MAX   128
/* Bits a second. */
#define BANDWIDTH_MIN 1000
#define BANDWIDTH_MAX INT64_C(1000000000000000)

enum state { WAITING, CHECKING, REMOVING, LOOPBACK, ADDING, ROLLING_BACK, DONE };
static const struct sm_state states[] = {
	[WAITING] = { "waiting", SM_TO(CHECKING) | SM_TO(REMOVING) | SM_TO(LOOPBACK) | SM_TO(DONE),
		      false },
	[CHECKING] = { "checking", SM_TO(REMOVING) | SM_TO(DONE), false },
	[REMOVING] = { "removing", SM_TO(LOOPBACK) | SM_TO(DONE), false },
	[LOOPBACK] = { "loopback", SM_TO(ADDING) | SM_TO(DONE), false },
	[ADDING] = { "adding", SM_TO(ROLLING_BACK) | SM_TO(DONE), false },
	[ROLLING_BACK] = { "rolling back", SM_TO(DONE), false },
	[DONE] = { "done", 0, true },
};
static const struct sm_conf machine = { "attach", states, ARRAY_SIZE(states) };

/* One request of a pod. */
struct attachment {
	struct list link; /* In attach.waiting or attach.running. */
	struct attach *attach;
	struct pod_network_request *request;
	uint64_t work_owner;
	struct sm sm;
	struct arena arena;
	bool add;
	bool found; /* A record exists. */
	bool v6;    /* The generated configuration gives the pod an IPv6 address. */
	struct attach_record record;
	struct cni_conf conf; /* From the record. */
	struct cni_run run;
	struct loop_job job;
	struct veth_request veth; /* Without networks: only the plugins can add this pod. */
	struct pod_sources_wait rules;
	struct loop_later later;
	struct err *err;
	struct ip ips[POD_IPS_MAX];
	size_t ip_count;
};

struct attach {
	struct pod_network network; /* First member: the interface for pods. */
	struct attach_config config;
	char *records, *addresses, *conf_dir, *path;
	char *cidrs[POD_IPS_MAX];
	size_t cidr_count;
	bool needs_conf;      /* The generated configuration must not be used. */
	struct err *conf_err; /* Why there is no usable one in conf_dir, if it is needed. */
	struct list waiting, running;
	size_t running_count;
	bool refuses;
	struct loop_later later;
	struct closing closing;
};

static void start_waiting(struct attach *t);

static void report_result(struct loop_later *later)
{
	struct attachment *m = container_of(later, struct attachment, later);
	struct attach *t = m->attach;
	struct pod_network_request *request = m->request;
	struct err *e = m->err;

	list_remove(&m->link);
	t->running_count--;
	arena_deinit(&m->arena);
	free(m);
	request->done(request, e);
	start_waiting(t);
}

static void finish_attachment(struct attachment *m, struct err *e)
{
	sm_move(&m->sm, DONE);
	m->err = e;
	loop_later(m->attach->config.loop, &m->later, report_result);
}

static size_t collect_host_ports(const struct attach_record *record, struct proxy_host_port *ports)
{
	size_t n = 0;

	for (size_t i = 0; i < record->runtime.port_count && n < PORTS_MAX; i++) {
		const struct cni_port_mapping *p = &record->runtime.ports[i];
		struct proxy_host_port *port = &ports[n++];

		*port = (struct proxy_host_port){ .host_port = p->host_port,
						  .port = p->container_port };
		port->protocol = strcmp(p->protocol, "udp") == 0    ? PROTOCOL_UDP
				 : strcmp(p->protocol, "sctp") == 0 ? PROTOCOL_SCTP
								    : PROTOCOL_TCP;
		if (ip_parse(BYTES_STR(p->host_ip), &port->host_ip) &&
		    ip_is_unspecified(&port->host_ip))
			port->host_ip.len = 0;
	}
	return n;
}

/* Completes an ADD: passes the addresses to the pod, and the host ports to the service proxy
 * unless a plugin has the portMappings capability. */
static struct err *report_addresses(struct attachment *m)
{
	struct attach *t = m->attach;
	struct proxy_host_port ports[PORTS_MAX];
	size_t count = m->conf.port_mappings ? 0 : collect_host_ports(&m->record, ports);

	TRY(cni_result_ips(m->record.result, m->ips, POD_IPS_MAX, &m->ip_count));
	for (size_t i = 0; i < m->ip_count; i++) {
		char text[IP_TEXT_MAX];

		snprintf(m->request->ips[i], sizeof(m->request->ips[i]), "%s",
			 ip_text(&m->ips[i], text));
	}
	m->request->ip_count = (int)m->ip_count;
	t->config.set_host_ports(t->config.data, m->request->uid, m->ips, m->ip_count, ports,
				 count);
	t->config.set_result(t->config.data, m->request->ns, m->request->uid, m->record.result);
	return NULL;
}

static void run_cni(struct attachment *m, enum cni_command command,
		    void (*done)(struct cni_run *run, struct err *err))
{
	m->run = (struct cni_run){ .command = command,
				   .conf = &m->conf,
				   .container_id = m->request->uid,
				   .netns = m->record.netns,
				   .interface = CNI_INTERFACE,
				   .args = m->record.args,
				   .path = m->attach->path,
				   .result = command != CNI_DEL || m->conf.result_in_del
						     ? m->record.result
						     : NULL,
				   .runtime = m->record.runtime,
				   .done = done };
	cni_run_start(m->attach->config.loop, &m->run);
}

/* host-local appends the name of the generated configuration to its dataDir. */
static const char *name_leases(struct arena *a, const struct attach *t)
{
	return arena_printf(a, "%s/tripod", t->addresses);
}

static void remove_record(struct attachment *m)
{
	netns_name_remove(netns_name_path(&m->arena, m->request->uid));
	attach_record_remove(m->attach->records, m->request->uid);
}

/* ---- add ---- */

static void on_rolled_back(struct cni_run *run, struct err *err)
{
	struct attachment *m = container_of(run, struct attachment, run);

	cni_run_deinit(run);
	if (err == NULL)
		remove_record(m);
	err_free(err);
	finish_attachment(m, m->err);
}

static void on_rules_written(struct pod_sources_wait *w)
{
	finish_attachment(container_of(w, struct attachment, rules), NULL);
}

static void complete_add(struct attachment *m, struct err *err)
{
	const struct attach *t = m->attach;

	if (err == NULL)
		err = attach_record_write(t->records, m->request->uid, &m->record);
	if (err == NULL)
		err = report_addresses(m);
	if (err == NULL) {
		m->rules.done = on_rules_written;
		if (!t->config.await_rules(t->config.data, &m->rules))
			finish_attachment(m, NULL);
		return;
	}
	m->err = err;
	sm_move(&m->sm, ROLLING_BACK);
	run_cni(m, CNI_DEL, on_rolled_back);
}

static void on_added(struct cni_run *run, struct err *err)
{
	struct attachment *m = container_of(run, struct attachment, run);

	if (err == NULL) {
		struct value *result = ARENA_NEW(&m->arena, struct value);

		*result = value_copy_deep(&m->arena, run->result);
		m->record.result = result;
	}
	cni_run_deinit(run);
	complete_add(m, err);
}

static void on_veth_removed(struct cni_run *run, struct err *err)
{
	struct attachment *m = container_of(run, struct attachment, run);

	cni_run_deinit(run);
	if (err == NULL)
		run_cni(m, CNI_ADD, on_added);
	else
		finish_attachment(m, err);
}

static void veth_work(struct loop_job *job)
{
	struct attachment *m = container_of(job, struct attachment, job);

	m->err = veth_add(&m->arena, &m->veth, &m->record.result);
}

static void veth_done(struct loop_job *job)
{
	struct attachment *m = container_of(job, struct attachment, job);
	scoped_err struct err *e = m->err;

	m->err = NULL;
	if (e != NULL) {
		log_info("cannot connect a pod directly; trying the CNI plugins",
			 LOG_STR("pod", m->request->name), LOG_ERR(e));
		run_cni(m, CNI_DEL, on_veth_removed);
	} else if (m->record.result == NULL) {
		run_cni(m, CNI_ADD, on_added);
	} else {
		complete_add(m, NULL);
	}
}

/* For interfaces that plugins will create in the current namespace. */
static void prepare_v6(void)
{
	/* Detection of duplicate addresses would delay the first packet by a second, and host-local
	 * already prevents duplicates. */
	network_sysctl("net/ipv6/conf/default/accept_dad", "0");
	network_sysctl("net/ipv6/conf/default/dad_transmits", "0");
	/* Another pod could send router advertisements and redirects, and get this pod's packets. */
	network_sysctl("net/ipv6/conf/default/accept_ra", "0");
	network_sysctl("net/ipv6/conf/default/accept_redirects", "0");
}

/* The specification leaves lo to the runtime. Runs on a pool thread, which enters the namespace
 * and returns. */
static struct err *loopback_up(const char *netns, bool v6)
{
	scoped_fd home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC),
		  there = open(netns, O_RDONLY | O_CLOEXEC), s = -1;
	struct ifreq request = { .ifr_name = "lo" };
	struct err *e = NULL;

	if (home < 0 || there < 0)
		return err_errno(errno, "cannot open '%s'", netns);
	if (setns(there, CLONE_NEWNET) != 0)
		return err_errno(errno, "cannot enter '%s'", netns);
	s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (v6)
		prepare_v6();
	if (s < 0 || ioctl(s, SIOCGIFFLAGS, &request) != 0)
		e = err_errno(errno, "cannot find the loopback interface of '%s'", netns);
	request.ifr_flags |= IFF_UP;
	if (e == NULL && ioctl(s, SIOCSIFFLAGS, &request) != 0)
		e = err_errno(errno, "cannot set up the loopback interface of '%s'", netns);
	/* A thread that stayed in the pod's namespace would run the next job there. */
	if (setns(home, CLONE_NEWNET) != 0)
		fatal(err_errno(errno, "cannot leave the namespace '%s'", netns));
	return e;
}

static void loopback_work(struct loop_job *job)
{
	struct attachment *m = container_of(job, struct attachment, job);

	m->err = loopback_up(m->request->netns, m->v6);
}

static void loopback_done(struct loop_job *job)
{
	struct attachment *m = container_of(job, struct attachment, job);

	if (m->err == NULL)
		m->err = attach_record_write(m->attach->records, m->request->uid, &m->record);
	if (m->err == NULL && m->attach->config.mode != CNI_MODE_BUILTIN)
		m->err = netns_name_add(m->record.netns, m->request->netns);
	if (m->err != NULL) {
		finish_attachment(m, m->err);
		return;
	}
	sm_move(&m->sm, ADDING);
	if (m->veth.network_count > 0)
		loop_job_submit(m->attach->config.loop, &m->job, veth_work, veth_done);
	else
		run_cni(m, CNI_ADD, on_added);
}

static struct err *add_ports(struct attachment *m, const struct value *containers,
			     struct cni_port_mapping *list, size_t *n)
{
	VALUE_FOR(container, containers) {
		const struct value *ports = value_get(container, "ports");

		VALUE_FOR(port, ports) {
			const struct value *protocol = value_get(port, "protocol");

			if (value_integer(value_get(port, "hostPort")) == 0)
				continue;
			if (*n == PORTS_MAX)
				return err_new(ERR_INVALID, "the pod has more than %d host ports",
					       PORTS_MAX);
			list[(*n)++] = (struct cni_port_mapping){
				.host_port = (uint16_t)value_integer(value_get(port, "hostPort")),
				.container_port =
					(uint16_t)value_integer(value_get(port, "containerPort")),
				.protocol = value_is(protocol, "UDP")    ? "udp"
					    : value_is(protocol, "SCTP") ? "sctp"
									 : "tcp",
				.host_ip = value_get_cstr(&m->arena, port, "hostIP"),
			};
		}
	}
	return NULL;
}

static struct err *read_ports(struct attachment *m)
{
	const struct value *pod = m->request->pod;
	struct cni_port_mapping *list =
		arena_alloc(&m->arena, PORTS_MAX * sizeof(struct cni_port_mapping));
	size_t n = 0;

	TRY(add_ports(m, value_path(pod, "spec.containers"), list, &n));
	/* Includes sidecars. */
	TRY(add_ports(m, value_path(pod, "spec.initContainers"), list, &n));
	m->record.runtime = (struct cni_runtime){ .ports = list,
						  .port_count = n,
						  .annotations = metadata_annotations(pod) };
	return NULL;
}

/* Same annotations and limits as in kubelet (pkg/util/bandwidth). */
static struct err *read_bandwidth(const struct attachment *m, const char *annotation, int64_t *ret)
{
	struct bytes text = value_bytes(metadata_annotation(m->request->pod, annotation));
	struct quantity q;

	*ret = 0;
	if (text.len == 0)
		return NULL;
	TRY(err_wrap(quantity_parse(text, &q), "%s", annotation));
	*ret = quantity_value(&q);
	if (*ret < BANDWIDTH_MIN || *ret > BANDWIDTH_MAX)
		return err_new(ERR_INVALID, "%s must be between 1k and 1P", annotation);
	return NULL;
}

static struct err *no_conf(const struct attach *t)
{
	return err_new(ERR_UNAVAILABLE, "cni plugin not initialized: no configuration in %s",
		       t->conf_dir);
}

static struct bytes generate_conf(const struct attach *t, struct arena *a, bool limited)
{
	scoped_buf text = { 0 };

	cni_conf_default((const char *const *)t->cidrs, t->cidr_count, t->addresses, t->config.mtu,
			 limited, &text);
	return BYTES(arena_dup(a, text.data, text.len), text.len);
}

static void prepare_veth(struct attachment *m)
{
	const struct attach *t = m->attach;

	m->veth = (struct veth_request){ .container_id = m->request->uid,
					 .netns = m->record.netns,
					 .leases = name_leases(&m->arena, m->attach),
					 .mtu = t->config.mtu };
	for (size_t i = 0; i < t->cidr_count; i++)
		if (!cidr_parse(BYTES_STR(t->cidrs[i]), &m->veth.networks[i]))
			return;
	m->veth.network_count = t->cidr_count;
}

static struct err *choose_conf(struct attachment *m)
{
	struct attach *t = m->attach;
	bool found;

	TRY(attach_conf_read(t->conf_dir, &m->arena, &found, &m->record.conf));
	if (!found && t->needs_conf)
		return no_conf(t);
	if (!found && t->cidr_count == 0)
		return err_new(ERR_UNAVAILABLE, NO_CIDR);
	if (!found)
		m->record.conf = generate_conf(
			t, &m->arena,
			m->record.runtime.ingress_bits + m->record.runtime.egress_bits > 0);
	if (!found || t->config.mode == CNI_MODE_CHAINED)
		for (size_t i = 0; i < t->cidr_count; i++)
			m->v6 |= strchr(t->cidrs[i], ':') != NULL;
	TRY(cni_conf_parse(&m->arena, m->record.conf, &m->conf));
	if (!found && value_count(m->conf.plugins) == 1)
		prepare_veth(m);
	return NULL;
}

static uint64_t netns_inode(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 ? (uint64_t)st.st_ino : 0;
}

/* For a pod that the runtime has connected. */
static struct err *record_addresses(struct attachment *m)
{
	const struct pod_network_request *r = m->request;
	struct arena *a = &m->arena;
	struct value *result = ARENA_NEW(a, struct value), *ips;

	*result = value_object();
	ips = value_need_list(a, result, "ips");
	for (int i = 0; i < r->ip_count; i++) {
		struct value ip = value_object();

		value_set_str(a, &ip, "address", r->ips[i]);
		value_append(a, ips, ip);
	}
	m->conf = (struct cni_conf){ 0 };
	m->record.result = result;
	TRY(read_ports(m));
	TRY(attach_record_write(m->attach->records, r->uid, &m->record));
	TRY(report_addresses(m));
	/* The runtime's sandboxes outlast the agent's directory, in which the leases are. */
	for (size_t i = 0; i < m->ip_count && m->attach->config.mode == CNI_MODE_CHAINED; i++)
		TRY(leases_restore(name_leases(&m->arena, m->attach), r->ips[i], r->uid));
	return NULL;
}

static void reset_record(struct attachment *m)
{
	const struct pod_network_request *r = m->request;

	m->record = (struct attach_record){ .conf = BYTES_STR(""), .netns = "" };
	/* Set by all runtimes for Kubernetes; plugins may ignore them. */
	m->record.args = arena_printf(&m->arena,
				      "IgnoreUnknown=1;K8S_POD_NAMESPACE=%s;K8S_POD_NAME=%s;"
				      "K8S_POD_INFRA_CONTAINER_ID=%s;K8S_POD_UID=%s",
				      r->ns, r->name, r->uid, r->uid);
}

static void begin_add(struct attachment *m)
{
	struct pod_network_request *r = m->request;
	struct err *e;

	reset_record(m);
	if (r->netns == NULL) {
		finish_attachment(m, record_addresses(m));
		return;
	}
	sm_move(&m->sm, LOOPBACK);
	m->record.netns = m->attach->config.mode == CNI_MODE_BUILTIN
				  ? r->netns
				  : netns_name_path(&m->arena, r->uid);
	m->record.netns_inode = netns_inode(r->netns);
	e = read_ports(m);
	if (e == NULL)
		e = read_bandwidth(m, "kubernetes.io/ingress-bandwidth",
				   &m->record.runtime.ingress_bits);
	if (e == NULL)
		e = read_bandwidth(m, "kubernetes.io/egress-bandwidth",
				   &m->record.runtime.egress_bits);
	if (e == NULL)
		e = choose_conf(m);
	if (e != NULL) {
		finish_attachment(m, e);
		return;
	}
	m->err = NULL;
	loop_job_submit(m->attach->config.loop, &m->job, loopback_work, loopback_done);
}

/* ---- remove, also before a new add ---- */

static void complete_remove(struct attachment *m)
{
	struct attach *t = m->attach;

	if (m->record.conf.len == 0) /* No DEL has run. */
		leases_release(name_leases(&m->arena, m->attach), m->request->uid);
	remove_record(m);
	t->config.set_host_ports(t->config.data, m->request->uid, NULL, 0, NULL, 0);
	t->config.set_result(t->config.data, m->request->ns, m->request->uid, NULL);
	if (m->add)
		begin_add(m);
	else
		finish_attachment(m, NULL);
}

/* A plugin of the record may have been uninstalled, or its configuration corrected. False if the
 * directory has no other one. */
static bool take_current_conf(struct attachment *m)
{
	struct bytes text;
	bool found = false;
	scoped_err struct err *e = attach_conf_read(m->attach->conf_dir, &m->arena, &found, &text);

	if (e != NULL || !found || bytes_eq(text, m->record.conf))
		return false;
	m->record.conf = text;
	m->record.result = NULL; /* It may be of another version. */
	e = cni_conf_parse(&m->arena, text, &m->conf);
	return e == NULL;
}

static void on_removed(struct cni_run *run, struct err *err)
{
	struct attachment *m = container_of(run, struct attachment, run);

	cni_run_deinit(run);
	if (err == NULL) {
		complete_remove(m);
	} else if (take_current_conf(m)) {
		log_warn("cannot disconnect a pod; trying the current CNI configuration",
			 LOG_STR("pod", m->request->name), LOG_ERR(err));
		err_free(err);
		run_cni(m, CNI_DEL, on_removed);
	} else {
		finish_attachment(m, err);
	}
}

static void begin_remove(struct attachment *m)
{
	sm_move(&m->sm, REMOVING);
	/* CNI_NETNS may be empty for DEL if the namespace no longer exists. */
	if (netns_inode(m->record.netns) != m->record.netns_inode)
		m->record.netns = "";
	run_cni(m, CNI_DEL, on_removed);
}

/*
 * A power cut can leave the record empty, while plugins keep the pod's address. There is no DEL for a
 * CRI runtime, which calls the plugins itself, nor for a pod that has lost its name too: a plugin
 * might refuse that DEL for ever. The interfaces disappear with the namespace, or with the DEL after
 * a failed ADD.
 */
static void remove_without_record(struct attachment *m)
{
	reset_record(m);
	if (m->request->netns != NULL && m->request->name[0] != '\0' && take_current_conf(m)) {
		/* The pod may be from the time of the generated configuration. */
		leases_release(name_leases(&m->arena, m->attach), m->request->uid);
		begin_remove(m);
	} else {
		complete_remove(m);
	}
}

static void on_checked(struct cni_run *run, struct err *err)
{
	struct attachment *m = container_of(run, struct attachment, run);

	cni_run_deinit(run);
	if (err == NULL)
		err = report_addresses(m);
	/* A pod is not disconnected while it could not be connected again. */
	if (err == NULL || attach_not_ready(m->attach) != NULL) {
		finish_attachment(m, err);
		return;
	}
	log_warn("network of a pod is damaged; connecting it again",
		 LOG_STR("namespace", m->request->ns), LOG_STR("pod", m->request->name),
		 LOG_ERR(err));
	err_free(err);
	begin_remove(m);
}

static struct err *find_record(struct attachment *m)
{
	TRY(attach_record_read(m->attach->records, m->request->uid, &m->arena, &m->found,
			       &m->record));
	return m->found && m->record.conf.len > 0
		       ? cni_conf_parse(&m->arena, m->record.conf, &m->conf)
		       : NULL;
}

/* Inode numbers repeat after a reboot, but names in /run are gone then. */
static bool is_connected(const struct attachment *m)
{
	const struct attach_record *r = &m->record;

	return r->result != NULL && m->request->netns != NULL &&
	       r->netns_inode == netns_inode(m->request->netns) &&
	       (!netns_is_name(r->netns) || r->netns_inode == netns_inode(r->netns));
}

static void begin_request(struct attachment *m)
{
	struct err *e = find_record(m);

	if (e != NULL && (!m->add || e->code == ERR_CORRUPT)) {
		log_warn("cannot read the network record of a pod", LOG_ERR(e));
		err_free(e);
		remove_without_record(m);
	} else if (e != NULL) {
		finish_attachment(m, e);
	} else if (!m->found || m->record.conf.len == 0) {
		if (m->add)
			begin_add(m);
		else if (m->found)
			complete_remove(m);
		else
			finish_attachment(m, NULL);
	} else if (!m->add || !is_connected(m)) {
		begin_remove(m);
	} else if (netns_is_name(m->record.netns)) {
		finish_attachment(m, report_addresses(m));
	} else {
		sm_move(&m->sm, CHECKING);
		m->record.netns = m->request->netns;
		if (!m->conf.checks) {
			finish_attachment(m, report_addresses(m));
			return;
		}
		run_cni(m, CNI_CHECK, on_checked);
	}
}

/* ---- the queue ---- */

static bool is_running(const struct attach *t, const char *uid)
{
	LIST_FOR(link, &t->running)
		if (strcmp(container_of(link, struct attachment, link)->request->uid, uid) == 0)
			return true;
	return false;
}

/* A pod that is connected is checked with the configuration in its record. */
static bool must_wait(const struct attach *t, const struct attachment *m)
{
	if (!m->add || m->request->netns == NULL || attach_not_ready(t) == NULL)
		return false;
	/* A provider may never come. A pod that fails has an event and can be deleted. */
	if (t->config.mode == CNI_MODE_EXTERNAL)
		return false;
	return !attach_record_exists(t->records, m->request->uid);
}

static void start_waiting(struct attach *t)
{
	LIST_FOR_SAFE(link, &t->waiting) {
		struct attachment *m = container_of(link, struct attachment, link);
		INHERITED_WORK(m->work_owner);

		if (t->running_count == RUNNING_MAX)
			break;
		if (!t->refuses && (must_wait(t, m) || is_running(t, m->request->uid)))
			continue;
		list_remove(&m->link);
		list_push_back(&t->running, &m->link);
		t->running_count++;
		if (t->refuses)
			finish_attachment(m, err_new(ERR_CANCELED, "the network is closed"));
		else
			begin_request(m);
	}
	if (t->closing.has_begun && list_empty(&t->waiting) && list_empty(&t->running)) {
		const struct closing closing = t->closing;

		for (size_t i = 0; i < t->cidr_count; i++)
			free(t->cidrs[i]);
		free(t->records);
		free(t->addresses);
		free(t->conf_dir);
		free(t->path);
		err_free(t->conf_err);
		free(t);
		closing_end(closing);
	}
}

static void on_start_waiting(struct loop_later *later)
{
	start_waiting(container_of(later, struct attach, later));
}

static void submit_request(struct pod_network *n, struct pod_network_request *r, bool add)
{
	struct attach *t = container_of(n, struct attach, network);
	struct attachment *m = NEW(struct attachment);

	m->attach = t;
	m->request = r;
	m->work_owner = work_owner_current();
	m->add = add;
	sm_init(&m->sm, &machine, WAITING);
	list_push_back(&t->waiting, &m->link);
	loop_later(t->config.loop, &t->later, on_start_waiting);
}

static void add_pod(struct pod_network *n, struct pod_network_request *r)
{
	submit_request(n, r, true);
}

static void remove_pod(struct pod_network *n, struct pod_network_request *r)
{
	submit_request(n, r, false);
}

static void stop_requests(struct pod_network *n)
{
	struct attach *t = container_of(n, struct attach, network);

	t->refuses = true;
	loop_later(t->config.loop, &t->later, on_start_waiting);
}

struct err *attach_open(const struct attach_config *config, struct attach **ret)
{
	static const struct pod_network_ops ops = { .add = add_pod,
						    .remove = remove_pod,
						    .stop = stop_requests };
	struct attach *t = NEW(struct attach);
	scoped_arena a = { 0 };
	struct err *e;

	t->network.ops = &ops;
	t->config = *config;
	list_init(&t->waiting);
	list_init(&t->running);
	t->records = mem_printf("%s/pods", config->dir);
	t->addresses = mem_printf("%s/addresses", config->dir);
	/* Empty leases need the lock, which plugins hold once the pods are resumed. */
	leases_release(name_leases(&a, t), "");
	t->path = mem_strdup(config->path);
	if (config->conf_dir != NULL)
		t->conf_dir = mem_strdup(config->conf_dir);
	e = dir_make(t->records, 0755);
	if (e == NULL && config->mode != CNI_MODE_BUILTIN)
		e = netns_names_prepare();
	if (e == NULL) {
		bool keeps_generated = config->mode == CNI_MODE_BUILTIN &&
				       config->keeps_generated && access(t->addresses, F_OK) == 0;

		if (t->conf_dir != NULL && config->mode != CNI_MODE_CHAINED)
			cni_dir_withdraw(t->conf_dir);
		t->needs_conf = t->conf_dir != NULL && !keeps_generated;
		if (t->conf_dir != NULL && keeps_generated && !attach_has_conf(t))
			log_warn("cniConf has no configuration; pods stay on the agent's own "
				 "bridge, which this node has used before",
				 LOG_STR("directory", t->conf_dir));
		attach_check(t);
		*ret = t;
		return NULL;
	}
	free(t->records);
	free(t->addresses);
	free(t->path);
	free(t->conf_dir);
	free(t);
	return e;
}

void attach_set_cidrs(struct attach *t, const char *const *cidrs, size_t count)
{
	for (size_t i = 0; i < t->cidr_count; i++)
		free(t->cidrs[i]);
	t->cidr_count = min(count, POD_IPS_MAX);
	for (size_t i = 0; i < t->cidr_count; i++)
		t->cidrs[i] = mem_strdup(cidrs[i]);
	if (t->conf_err != NULL)
		attach_check(t);
	if (!t->refuses)
		loop_later(t->config.loop, &t->later, on_start_waiting);
}

bool attach_has_conf(const struct attach *t)
{
	struct bytes text;
	bool found;
	scoped_arena a = { 0 };

	if (t->needs_conf)
		return t->config.mode != CNI_MODE_CHAINED;
	err_free(attach_conf_read(t->conf_dir, &a, &found, &text));
	return found;
}

static struct err *publish_conf(const struct attach *t, struct arena *a)
{
	scoped_free char *bandwidth = program_find_in(t->path, "bandwidth");

	if (t->cidr_count == 0)
		return err_new(ERR_UNAVAILABLE, NO_CIDR);
	return cni_dir_publish(t->conf_dir, generate_conf(t, a, bandwidth != NULL));
}

static struct err *check_conf(const struct attach *t)
{
	struct bytes text;
	bool found;
	scoped_arena a = { 0 };

	if (t->config.mode == CNI_MODE_CHAINED)
		TRY(publish_conf(t, &a));
	TRY(attach_conf_read(t->conf_dir, &a, &found, &text));
	return found ? NULL : no_conf(t);
}

void attach_check(struct attach *t)
{
	if (!t->needs_conf)
		return;
	err_free(t->conf_err);
	t->conf_err = check_conf(t);
	if (t->conf_err == NULL && !list_empty(&t->waiting))
		loop_later(t->config.loop, &t->later, on_start_waiting);
}

/* Plugins configured by the user may need no podCIDR. */
const char *attach_not_ready(const struct attach *t)
{
	if (t->needs_conf)
		return t->conf_err == NULL ? NULL : t->conf_err->message;
	return t->cidr_count > 0 || attach_has_conf(t) ? NULL : NO_CIDR;
}

struct pod_network *attach_pods(struct attach *t)
{
	return &t->network;
}

struct each {
	struct attach *attach;
	void (*fn)(void *data, const char *ns, const char *name, const char *uid,
		   const struct ip *ips, size_t count);
	void *data;
};

/* Returns the value of a key in "A=1;B=2", "" if absent. */
static const char *find_argument(struct arena *a, const char *args, const char *name)
{
	size_t len = strlen(name);

	for (const char *at = args; at != NULL; at = strchr(at, ';')) {
		at += *at == ';';
		if (strncmp(at, name, len) == 0 && at[len] == '=')
			return arena_strndup(a, at + len + 1, strcspn(at + len + 1, ";"));
	}
	return "";
}

/* The first rules replace those of the previous run, long before the pod is added again. */
static void report_rules(const struct attach *t, struct arena *a, const char *uid,
			 const struct attach_record *record, const struct ip *ips, size_t count)
{
	struct proxy_host_port ports[PORTS_MAX];
	struct cni_conf conf = { 0 };
	scoped_err struct err *e =
		record->conf.len == 0 ? NULL : cni_conf_parse(a, record->conf, &conf);

	if (e != NULL || netns_inode(record->netns) != record->netns_inode)
		return;
	t->config.set_host_ports(t->config.data, uid, ips, count, ports,
				 conf.port_mappings ? 0 : collect_host_ports(record, ports));
	t->config.set_result(t->config.data, find_argument(a, record->args, "K8S_POD_NAMESPACE"),
			     uid, record->result);
}

static void report_pod(void *data, const char *uid)
{
	const struct each *each = data;
	struct attach_record record;
	struct ip ips[POD_IPS_MAX];
	scoped_arena a = { 0 };
	size_t count = 0;
	bool found = false;
	struct err *e;

	e = attach_record_read(each->attach->records, uid, &a, &found, &record);
	if (e == NULL && found && record.result != NULL)
		e = cni_result_ips(record.result, ips, POD_IPS_MAX, &count);
	err_free(e); /* Reported when the pod is added or removed. */
	if (count == 0)
		return;
	report_rules(each->attach, &a, uid, &record, ips, count);
	each->fn(each->data, find_argument(&a, record.args, "K8S_POD_NAMESPACE"),
		 find_argument(&a, record.args, "K8S_POD_NAME"), uid, ips, count);
}

void attach_each(struct attach *t,
		 void (*fn)(void *data, const char *ns, const char *name, const char *uid,
			    const struct ip *ips, size_t count),
		 void *data)
{
	struct each each = { .attach = t, .fn = fn, .data = data };

	attach_record_each(t->records, report_pod, &each);
}

void attach_close(struct attach *t, void (*closed)(void *data), void *data)
{
	closing_begin(&t->closing, closed, data);
	stop_requests(&t->network);
}
