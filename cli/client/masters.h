/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster that --cluster names: addresses of its masters, and credentials. They come from the
 * files of a master or a test cluster on this machine, or from a kubeconfig.
 */
#ifndef CLI_CLIENT_MASTERS_H
#define CLI_CLIENT_MASTERS_H

#include "api/machinery/tripod/api_names.h"
#include "daemon/client/request.h"
#include "cli/grammar/call.h"
#include "daemon/config/config.h"
#include "net/tls/tls.h"

enum masters_protocol { MASTERS_REST, MASTERS_GRPC, MASTERS_ETCD, MASTERS_PROTOCOLS };

/* Starts zeroed, and needs masters_deinit also after an error. */
struct masters {
	struct arena arena; /* Owns every string. */
	const char *cluster;
	const char *pki;   /* NULL: there is only a kubeconfig. */
	const char *local; /* Data directory from the master's configuration file; NULL = none. */
	/* Of a kubeconfig, the only entry is its server. */
	const char *names[CONFIG_MASTERS_MAX];
	const char *addresses[CONFIG_MASTERS_MAX]; /* Without a port. */
	const char *dirs[CONFIG_MASTERS_MAX];      /* Of the data; NULL = on another machine. */
	size_t count;
	bool on_witness; /* Then the only entry is this witness, which answers in `local`. */
	int64_t api_port, etcd_port;
	const char *ca_file; /* NULL: the CAs of the system. */
	/* After masters_open_api; `own` only with `pki`. */
	struct config own;
	struct api_endpoint server; /* Where clients reach the API. */
	const char *own_address;    /* Of the master that gets the requests. */

	/* Private. */
	const char *
		file; /* The kubeconfig, or the configuration of a master, if possible one that runs. */
	const char *cert_file, *key_file;
	struct request_target entry; /* The server of the kubeconfig. */
	struct tls *tls[MASTERS_PROTOCOLS];
	int memory_files[3];
	size_t memory_file_count;
};
void masters_deinit(struct masters *m);
#define scoped_masters __attribute__((cleanup(masters_deinit))) struct masters

/* By --cluster and --context, or by the default. Refuses a witness. */
struct err *masters_find(const struct call *call, struct masters *m) MUST_CHECK;
/* The same, but a kubeconfig is refused with the reason, which continues "because it". */
struct err *masters_find_local(const struct call *call, const char *reason,
			       struct masters *m) MUST_CHECK;
/* By the values of those options, which may be NULL. A witness is good for query_masters only. */
struct err *masters_open(const char *path, const char *context, struct masters *m) MUST_CHECK;
/* The same for the configuration file of a master, which is loaded into `own`. */
struct err *masters_open_master(const char *file, struct masters *m) MUST_CHECK;
/* The directory of the test cluster that --cluster or the default names. It may not exist. */
const char *masters_lab_dir(const struct call *call);
const char *masters_default(struct arena *a); /* Of --cluster; NULL: there is none. */
/* For a line that names no cluster. On a terminal, asks before a change of another one than $KUBECONFIG's. */
struct err *masters_confirm_default(const struct call *call) MUST_CHECK;
/* Warns if the kubeconfig's context has another namespace than `used` ("": none), or asks before a change. */
struct err *masters_confirm_namespace(const struct call *call, const char *used) MUST_CHECK;
bool masters_is_lab(const char *dir);
bool masters_is_kubeconfig(const char *path);
bool masters_has_two_defaults(void); /* This is a master, and has the default test cluster. */

/* For requests to the master at `host`. The target borrows from `m`. */
struct err *masters_target(struct masters *m, enum masters_protocol protocol, const char *host,
			   struct request_target *ret) MUST_CHECK;
/* Reads the credentials again, since a rotation replaces them. */
struct err *masters_reload(struct masters *m) MUST_CHECK;
/* For REST requests: the socket of this machine's master, or the server of the kubeconfig. */
struct err *masters_open_api(struct masters *m, struct request_target *ret) MUST_CHECK;
/* Takes the name of the cluster, and the address and port of the master, from its status. */
void masters_learn(struct masters *m, const Tripod__V1__ClusterStatus *status);
/* Requests as an administrator over the local socket in a master's data directory. */
struct err *masters_socket(const char *dir, struct request_target *ret) MUST_CHECK;

#endif
