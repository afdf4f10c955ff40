/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The annotations of ingress-nginx on an Ingress, as the options of Tripod's proxy.
 * Agents configure them, and a controller reports those that have no effect. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_INGRESS_OPTIONS_H
#define API_MACHINERY_TRIPOD_INGRESS_OPTIONS_H

#include "api/machinery/tripod/ingress_path.h"
#include "api/machinery/value.h"
#include "base/ip.h"

#define INGRESS_ANNOTATIONS "nginx.ingress.kubernetes.io/"
#define INGRESS_TRAEFIK     "traefik.ingress.kubernetes.io/"
/* Of HAProxy Ingress, since ingress-nginx has none for this: "v1" or "v2". */
#define INGRESS_PROXY_PROTOCOL "haproxy-ingress.github.io/proxy-protocol"

/* Matches "SCHEME HOST URI" of a request. */
#define INGRESS_LOCATION_PATTERN "(\\S*)\\x20(\\S*)\\x20([^?]*)([?]?)(.*)"

/* The protocol between the proxy and pods. */
enum ingress_protocol {
	INGRESS_HTTP,
	INGRESS_HTTPS,
	INGRESS_GRPC, /* HTTP/2 without TLS. */
	INGRESS_GRPCS,
};

/* Traefik's router.pathmatcher, for paths of the type ImplementationSpecific. */
enum ingress_matcher { INGRESS_MATCHER_PREFIX, INGRESS_MATCHER_EXACT, INGRESS_MATCHER_PATTERN };

/* An entry of a map file. Both texts are printable ASCII, and the name has no spaces. */
struct ingress_option {
	const char *name, *value;
};

/* The lengths of source ranges that occur, by IP family. */
struct ingress_prefixes {
	bool v4[33], v6[129];
};

/* What the hosts of an Ingress ask of certificates of clients. */
struct ingress_clients {
	/* Its key "ca.crt" has the CAs, "ca.crl" their revocation lists; in the Ingress' namespace. NULL:
	 * clients need no certificate. */
	const char *secret;
	bool optional;    /* Clients without a certificate are served too. */
	bool pass;        /* Pods get the certificate. */
	const char *page; /* Where clients without a certificate are sent; NULL = nowhere. */
	const char *name; /* "CN=" and a regular expression; NULL = any. */
	int depth;        /* The most intermediate CAs in a client's chain; 0 = any number. */
};

/* Everything is in the arena passed to ingress_options_read. */
struct ingress_options {
	struct ingress_option *items;
	size_t count, cap;
	const char **aliases; /* Additional hosts. */
	size_t alias_count;
	enum ingress_protocol protocol;
	bool has_protocol;   /* An annotation names it. */
	bool sticky;         /* A cookie keeps a client at its pod. */
	const char *rewrite; /* rewrite-target; NULL = none. */
	const char *
		location; /* Of a redirect, with groups of INGRESS_LOCATION_PATTERN; NULL = none. */
	bool regex;       /* use-regex */
	bool guarded;     /* Not every client is served. */
	bool counts_clients;     /* It limits their rates or connections. */
	bool keeps_http;         /* It declines the redirect to HTTPS on hosts with TLS. */
	const char *middlewares; /* Traefik's router.middlewares; NULL = none apply. */
	bool has_own_guard;      /* It is guarded also without its Middlewares. */
	bool ignores_guards;     /* Those of other controllers do not close it. */
	enum ingress_matcher matcher;
	int64_t priority; /* Traefik's router.priority; 0 = none. */
	bool canary;
	/* The canary's conditions on request headers: regular expressions for a line of the headers,
	 * with "always" or "never" as value. */
	struct ingress_option conditions[4];
	size_t condition_count;
	unsigned proxy_header; /* Version of the PROXY protocol to pods; 0 = none. */
	bool auth;             /* Requests need authentication. */
	/* Basic authentication: a Secret of the same namespace; NULL = none. Its key "auth" is a file
	 * of htpasswd; with users_by_key, each key is a user. */
	const char *users, *realm;
	bool users_by_key;
	struct ingress_clients clients;
	const char *
		headers; /* A ConfigMap of the same namespace with headers of responses; NULL = none. */
	struct ingress_prefixes prefixes;
	const char **problems; /* Texts for the first annotations and paths without effect. */
	size_t problem_count;
	const char *
		closing; /* The text for the first annotation that refuses all requests; NULL = none. */
};
void ingress_options_read(struct arena *a, const struct value *ingress,
			  struct ingress_options *ret);
/* The same without the problems of paths, for which expressions would be compiled. */
void ingress_options_read_annotations(struct arena *a, const struct value *ingress,
				      struct ingress_options *ret);
/* Whether rewrite-target applies to the path. */
bool ingress_options_rewrite(const struct ingress_options *o, struct bytes path);
/* Whether the path is a regular expression. */
bool ingress_options_pattern(const struct ingress_options *o, struct bytes path, bool exact);
/* Returns why the path is not served, in the arena or constant; NULL: it is. */
const char *ingress_options_check(struct arena *a, const struct ingress_options *o,
				  struct bytes path, bool exact);
/* The Secret with the users for basic authentication, in the Ingress' namespace; NULL = none. */
const char *ingress_auth_secret(struct arena *a, const struct value *ingress);
/* Whether the text is not empty, not too long and visible ASCII, so that it cannot end its line or
 * header. */
bool ingress_option_printable(const char *text, bool spaces);
/* Returns NULL, or why the text is no boolean. */
const char *ingress_option_boolean(const char *text, bool *ret);
/* Reads an address or network of clients. */
bool ingress_range_parse(const char *text, struct cidr *ret);
/* Whether a URL, which must have a scheme, is at an address of the node itself. */
bool ingress_url_is_of_node(struct arena *a, const char *url);
/* The ConfigMap with headers of responses, in the same namespace; NULL = none. */
const char *ingress_headers_config_map(struct arena *a, const struct value *ingress);
/* The Secret with the CAs of clients, in the same namespace; NULL = none. */
const char *ingress_clients_secret(struct arena *a, const struct value *ingress);

#endif
