/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The subsystems that only a real node has: runtime, network, images, volumes, pods and the HTTPS
 * server. Used on the loop's thread.
 */
#ifndef AGENT_MACHINE_H
#define AGENT_MACHINE_H

#include "agent/node/node.h"
#include "daemon/config/config_agent.h"
#include "net/conn/conn.h"
#include "net/loop/loop.h"
#include "net/tls/tls.h"
#include "proto/out/tripod/agent.pb-c.h"

struct field_errors;
struct machine;
struct machine_config {
	struct loop *loop;
	struct clock *clock;
	struct client *client;
	const struct config_agent *keys; /* See config_agent.h. */
	/* Borrowed until machine_close. */
	const char *file;     /* The configuration, for `tripod doctor`. */
	const char *programs; /* Directory of the helper programs tripod-pause and tripod-fence. */
	const struct address *masters;
	size_t master_count;
	/* See struct static_pods_config. */
	void (*validate_pod)(struct field_errors *e, const struct value *pod,
			     const struct value *old);
	const struct node_facts *facts;
	struct tls *server_tls;       /* For the HTTPS server (port 10250). */
	struct address tunnel_socket; /* It listens here too; "" = nowhere. */
	/* machine_state would return something else now. Not called inside a call of this
	 * module. */
	void (*on_change)(void *data);
	/* Sends resource metrics to the masters (agent/node/usage/node_usage.h). */
	void (*send_usage)(void *data, Tripod__V1__Usage *usage);
	/* See struct departures_config. */
	void (*send_barrier)(void *data, int64_t wanted, int64_t applied);
	void (*on_silent_node)(void *data, const char *node); /* As in struct network_config. */
	/* The present master is too slow for the lease of fencing. */
	void (*try_other_master)(void *data);
	const char *(*find_master)(void *data); /* As in struct images_config. */
	void *data;
};
/* Always sets *ret. After an error it is partly opened and may only be passed to machine_close,
 * since closing is asynchronous. */
struct err *machine_open(const struct machine_config *config, struct machine **ret) MUST_CHECK;
/* Before machine_close of an open machine: ends the pods if it shuts down. `done` is called later. */
void machine_quiesce(struct machine *m, void (*done)(void *data), void *data);
/* Containers, network links and rules stay. Calls closed(data) last. */
void machine_close(struct machine *m, void (*closed)(void *data), void *data);

void machine_reconfigure(struct machine *m, const struct config_agent *keys);

/* An event of the watch of this node's pods. */
void machine_event(struct machine *m, const struct client_event *event);
/* The master's tripod.v1.Barrier. */
void machine_receive_barrier(struct machine *m, int64_t wanted, int64_t applied);
/* The Node object as stored in the cluster. */
void machine_set_node(struct machine *m, const struct value *node);
/* Results are borrowed until the next loop iteration. */
void machine_state(struct machine *m, struct node_state *ret);
/* Whether the last state was not ready for a cause that only an administrator can remove. */
bool machine_is_obstructed(const struct machine *m);
const char *machine_runtime_version(const struct machine *m); /* "runc://1.1.5" */
/* The masters' virtual IPs, which no Service may take over; "" = none. */
void machine_set_virtual_ips(struct machine *m, const char *ip, const char *other);
void machine_renew_tokens(struct machine *m); /* Of all pods. */
void machine_set_connected(struct machine *m, bool has_master);
size_t machine_pods(const struct machine *m);
bool machine_is_dns_endpoint(const struct machine *m);
bool machine_replicates(const struct machine *m);
bool machine_encrypts_copies(const struct machine *m);
bool machine_serves_ingress(const struct machine *m);

#endif
