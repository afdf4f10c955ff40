/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts Ingresses to the maps in which HAProxy looks up requests. Pure.
 *
 * Input from users (hosts, paths, names) is written only to map files, escaped, one line for each
 * entry, and never into directives. An Ingress can therefore not break the configuration of others.
 */
#ifndef AGENT_NETWORK_INGRESS_ROUTES_H
#define AGENT_NETWORK_INGRESS_ROUTES_H

#include "agent/network/ingress/certificate_list.h"
#include "agent/network/ingress/files.h"
#include "agent/network/ingress/problems.h"
#include "edge/services/services.h"
#include "base/flow_pool.h"

/* Name of the backend without servers, which answers 503. */
#define INGRESS_EMPTY_POOL "nobody"
/* Certificate for hosts without one. Stored outside the directory of the others. */
#define INGRESS_DEFAULT_CERTIFICATE "../default.pem"

#define INGRESS_CERTIFICATE_LIST "certificates.list"
/* Ends the name of each pool that verifies its pods. */
#define INGRESS_VERIFIED_POOL ":_verified"

/* A Service port that a rule refers to. */
struct ingress_pool {
	const char *name;    /* "ns:service:port" */
	const char *service; /* "ns/service" */
	const char *port;    /* Port number or name. */
	enum ingress_protocol protocol;
	/* Keeps a client at its server: name and attributes for the directive `cookie`. NULL = none. */
	const char *cookie;
	unsigned proxy_header; /* Version of the PROXY protocol to pods; 0 = none. */
	bool stream;           /* It gets connections, not requests. */
	/* TLS that verifies pods: their name, and the files of the CAs and of our certificate. NULL = none. */
	const char *hostname, *authorities, *identity;
};

/* Zeroed: no pool is counted. */
struct ingress_pool_quota {
	size_t count;
	struct flow_pool counts; /* By namespace. */
	struct map servers;      /* Key of a Service -> size_t, the endpoints in all its pools. */
};
void ingress_pool_quota_deinit(struct ingress_pool_quota *q);
/* Counts a new pool, or returns why there can be none. service may be NULL. */
const char *ingress_pool_reserve(struct arena *a, struct ingress_pool_quota *q, const char *ns,
				 const struct service *service, const char *port);

enum ingress_listening {
	INGRESS_LISTEN_HTTP,
	INGRESS_LISTEN_HTTPS,
	INGRESS_LISTEN_TLS, /* TLS ends at the proxy. */
	INGRESS_LISTEN_PASSTHROUGH,
	INGRESS_LISTEN_TCP,
	INGRESS_LISTEN_COUNT
};

/* A port of a Gateway. */
struct ingress_port {
	const char *name;    /* "61000-80": the port of the node, and that of the Gateway. */
	uint16_t number;     /* Of the node. */
	uint16_t shared;     /* The port of Ingress at which it is served too; 0 = none. */
	const char *sources; /* The map of networks that may use it there; NULL = all. */
	bool has[INGRESS_LISTEN_COUNT];
	const char *clients; /* File with the CAs of clients; NULL = they need no certificate. */
	bool any_client;     /* Those without a valid certificate are served too. */
};

/* What served Ingresses use of Secrets, checked. Keys are "ns/name", values struct blob with PEM. */
struct ingress_secrets {
	struct map pems;        /* Chains with their keys. */
	struct map names;       /* No PEM: the hosts of these certificates, one in each line. */
	struct map authorities; /* CAs of clients. */
	struct map revocations; /* Lists of these CAs; only if the Secret has any. */
	struct map expired;     /* A set: the certificates that have expired. */
	struct map last_valid;  /* "UID HOST" of an Ingress -> its last valid chain with key. */
	/* Host -> struct ingress_issued (acme.h). May be NULL. */
	const struct map *issued;
	const struct acme_settings *acme_rights; /* NULL: ACME is off. */
};

/* Which endpoints of a Service get its requests. Zeroed: all. */
struct ingress_filter {
	bool (*allows)(void *data, const struct service *service, const struct ip *address,
		       uint16_t port);
	void *data;
};

struct ingress_routes {
	struct ingress_file *files; /* The maps and, with TLS, the certificates and their list. */
	size_t file_count;
	struct ingress_pool *pools; /* Those of Ingresses first, sorted by name. */
	size_t pool_count;
	struct ingress_port *ports;
	size_t port_count;
	/* Of Ingresses, for a Gateway that shares their ports. */
	struct ingress_host *const *hosts;
	size_t host_count;
	struct certificate_list certificates;
	const char *default_certificate;
	bool has_ingresses;
	bool has_acme;     /* A host has a certificate by ACME, or is getting one. */
	bool has_patterns; /* A path is a regular expression. */
	bool has_options;  /* An Ingress has annotations with an effect. */
	bool has_auth;     /* An Ingress needs authentication. */
	bool has_guards;   /* An Ingress has Middlewares, or a route has guards or sessions. */
	bool has_clients;  /* A host requires client certificates. */
	struct ingress_prefixes prefixes;
	struct ingress_filter filter;
};

/*
 * headers: "ns/name" of a ConfigMap -> struct ingress_header_list (headers.h).
 * rows: from ingress_rows_served. Missing Services get no pool, so that the size is bounded by what
 * exists in the cluster. secrets: hosts without a certificate there use the default certificate,
 * which is not part of the result. NULL: no TLS. The result is allocated in the arena of the problems and refers to the arguments.
 */
void ingress_routes_make(const struct ingress_row *const *rows, size_t count,
			 const struct services *services, const struct ingress_secrets *secrets,
			 const struct map *headers, struct ingress_problems *problems,
			 struct ingress_routes *ret);
void ingress_prefixes_add(struct ingress_prefixes *to, const struct ingress_prefixes *from);

/* ---- routes_files.c ---- */

/* The content is copied. */
void ingress_routes_add_file(struct arena *a, struct ingress_routes *r, struct ingress_file file);
/* Adds a crt-list. fallback: INGRESS_DEFAULT_CERTIFICATE, or the name of one of the files. */
void ingress_routes_add_list(struct arena *a, struct ingress_routes *r, const char *name,
			     const struct certificate_list *list, const char *fallback);
/* Leaves out the lists and certificates that HAProxy would not read, and so could not be told to change. */
void ingress_routes_drop_unused(struct ingress_routes *r);
/* Whether a Gateway shares the port of Ingress for HTTPS, or that for HTTP. */
bool ingress_routes_share_port(const struct ingress_routes *r, bool https);

#endif
