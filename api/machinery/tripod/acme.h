/* SPDX-License-Identifier: Apache-2.0 */
/* The section `acme` of the settings, and the names that its readers share (docs/internals/ctrl/acme.md). Pure. */
#ifndef API_MACHINERY_TRIPOD_ACME_H
#define API_MACHINERY_TRIPOD_ACME_H

#include "api/machinery/value.h"

/* Whoever may read Secrets there can become an administrator anyway. */
#define ACME_NAMESPACE "kube-system"
/* A Secret. The names of all other objects begin with this one. */
#define ACME_SETTINGS     "tripod-acme"
#define ACME_SETTINGS_KEY "acme.yaml"
#define ACME_STATUS       "tripod-acme-status" /* A ConfigMap. */
#define ACME_TABLE        "tripod-acme-table"  /* A Secret for agents, and the prefix of others. */
#define ACME_STATUS_KEY   "status.json"
#define ACME_ACCOUNT      "acme-controller"

#define ACME_IMAGE              "tripod.invalid/lego:builtin"
#define ACME_ORDER_COMMAND      "__acme-order"
#define ACME_CLOUDFLARE_COMMAND "__acme-cloudflare"
#define ACME_PROVIDER_ADVICE    "'lego dnshelp' lists those of its build"
#define ACME_LEGO_ADVICE        "install lego 4.35 to 5.x on every node"

/* Entries of the Secret of an order. The worker adds the result, and tls.crt and tls.key if it has them. */
#define ACME_ORDER_KEY       "order.json"
#define ACME_RESULT_KEY      "result.json"
#define ACME_ACCOUNT_KEY     "account.key"
#define ACME_ORDER_TIMEOUT_S (30 * 60)

/* Annotation of an Ingress, and TLS options of a listener. Their values are "true" and "false". */
#define ACME_OPTION          "tripod.io/acme"
#define ACME_REDIRECT_OPTION "tripod.io/redirect"

#define ACME_NAME_BYTES_MAX 220 /* Leaves room for a prefix in the name of a Secret. */

struct acme_settings {
	struct value document; /* As written. */
	const char *server;
	bool redirects;
	int64_t new_names_per_week; /* Of a namespace. */
	bool counts_by_domain;      /* That limit applies to each registered domain separately. */
	int64_t domain_names_per_week; /* What the CA issues for a registered domain; 0 = unknown. */
};
/* Borrows the text. BAD_REQUEST, with a message that quotes no value. */
struct err *acme_settings_parse(struct arena *a, struct bytes yaml,
				struct acme_settings *ret) MUST_CHECK;
/* The same for the decoded Secret. */
struct err *acme_settings_read(struct arena *a, const struct value *secret,
			       struct acme_settings *ret) MUST_CHECK;

/* Whether a CA may be asked for it: "a.example" or "*.a.example". */
bool acme_name_is_valid(struct bytes name);
/* The most specific item of `domains` that contains the host; NULL = none. */
const struct value *acme_find_domain(const struct acme_settings *s, const char *host);
/* Whether the host has a domain that admits the namespace. Domains below a wildcard do not count. */
bool acme_allows(const struct acme_settings *s, const char *host, const char *ns);
/* A list of the domains' own names for which a certificate of this wildcard is valid. Empty for other hosts. */
struct value acme_list_covered_domains(struct arena *a, const struct acme_settings *s,
				       const char *host);
/*
 * A domain that keeps the namespace from using this host; NULL = none. "*.example" and "*" need the
 * consent of every domain with a name that they match.
 */
const struct value *acme_find_refusing_domain(const struct acme_settings *s, const char *host,
					      const char *ns);
/* The name in the certificate for a host of this domain: the host, or a wildcard that it shares. */
const char *acme_certificate_name(struct arena *a, const struct value *domain, const char *host);
/* The end of the name that its owner has registered. A guess, made without the Public Suffix List. */
const char *acme_registered_domain(const char *name);
/* "TTL" for CF_TTL and CLOUDFLARE_TTL, which are the same to lego; NULL for other variables. */
const char *acme_cloudflare_option(const char *variable);

#endif
