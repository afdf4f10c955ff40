/* SPDX-License-Identifier: Apache-2.0 */
/* Merges the rules of all Ingresses by host: which of them apply, and in what order. Pure. */
#ifndef AGENT_NETWORK_INGRESS_HOSTS_H
#define AGENT_NETWORK_INGRESS_HOSTS_H

#include "agent/network/ingress/problems.h"

struct ingress_host {
	const char *name;                  /* "a.example", "*.b.example"; "*" = any other. */
	const struct ingress_row *owner;   /* The Ingress that decides who shares it. */
	int64_t since_s;                   /* The date of the owner. */
	const struct ingress_row *clients; /* The Ingress whose CAs verify clients; NULL = none. */
	/* The Ingress whose default backend applies; NULL = none. */
	const struct ingress_row *fallback;
	bool has_tls;    /* Its owner, one that counts as it, or kube-system has TLS for it. */
	size_t patterns; /* Its rules that need regular expressions. */
	size_t number;   /* In the order of age. */
	unsigned guests; /* Other namespaces with rules for it. */
	size_t backtracking[2]; /* Expressions of this kind: of its owner, and of all guests. */
};

enum ingress_match { INGRESS_EXACT, INGRESS_PREFIX, INGRESS_PATTERN };

struct ingress_rule {
	struct ingress_host *host;
	const struct ingress_row *row;
	size_t number; /* Of the path in the row. */
	enum ingress_match match;
	/* Normalized (config_paths.h), a prefix with a slash at its end; or an accepted expression. */
	const char *path;
	bool closed; /* Its requests get 503. */
	/* A prefix with a guard also matches if this follows in place of its last slash; NULL = nothing. */
	const char *other_end;
	/* The Ingress and its path that get a part of the requests; NULL = none. */
	const struct ingress_row *canary;
	size_t canary_number;
	const struct ingress_rule *older; /* While merging: the same rule of a later namespace. */
	/* What decides the order. */
	unsigned seniority;  /* 0: of the host's owner; 1: of the first other namespace ... */
	const char *literal; /* What it matches at least begins like this; ends with a slash. */
	bool last;           /* It follows all rules that name a part of the host. */
	bool catch_all;
	int64_t priority; /* The highest first. */
	size_t length, age;
};

/* In the arena of the problems, except for the maps. */
struct ingress_hosts {
	struct ingress_host **items;
	size_t count;
	struct map by_name;
	struct map
		tls; /* A set of "ns host": an Ingress of the namespace has `tls` for the name. */
	/* By host, those with few expressions first; of two that match a request, the earlier one applies. */
	struct ingress_rule *rules;
	size_t rule_count;
};
/* rows: from ingress_rows_served. Whatever is left out is added to the problems. */
void ingress_hosts_make(const struct ingress_row *const *rows, size_t count,
			struct ingress_problems *problems, struct ingress_hosts *ret);
void ingress_hosts_deinit(struct ingress_hosts *h);

/* A use of a name by an Ingress. */
struct ingress_use {
	const struct ingress_row *row;
	const char *name;
	int64_t since_s;
	size_t number; /* Of the path or the item of `tls` in the row. */
	bool is_alias;
	size_t place; /* Set by ingress_uses_sort. */
};
/* The best claim first. Equal ones keep their order. */
void ingress_uses_sort(struct ingress_use *uses, size_t count);

bool ingress_host_is_valid(const char *name);
/* The host that serves a name: its own, or its wildcard. NULL: neither exists. */
struct ingress_host *ingress_hosts_find(const struct ingress_hosts *h, const char *name);
/* Whether the namespace owns the host, or the owner has named it. */
bool ingress_host_trusts(const struct ingress_host *host, const char *ns);
/* Whether the owner has named namespaces, and not this one. */
bool ingress_host_excludes(const struct ingress_host *host, const char *ns);
/* Whether an earlier list of an owner still keeps the row from the name. host: NULL if the name has no owner. */
bool ingress_row_stays_excluded(const struct ingress_row *row, const char *name,
				const struct ingress_host *host);
/* Whether plain HTTP to the host is redirected where this Ingress would serve it. */
bool ingress_hosts_redirect(const struct ingress_hosts *h, const struct ingress_host *host,
			    const struct ingress_row *row);
/* Whether the rule is for challenges of ACME (RFC 8555, 8.3), and for nothing else. */
bool ingress_rule_is_challenge(const struct ingress_rule *rule);

#endif
