/* SPDX-License-Identifier: Apache-2.0 */
/* Selects the master to connect to, and when. Pure. */
#ifndef AGENT_NODE_SESSION_CHOICE_H
#define AGENT_NODE_SESSION_CHOICE_H

#include "agent/node/session/session.h"

struct choice_master {
	char name[64]; /* "" until the cluster has reported it. */
	struct address address;
};

struct choice {
	struct choice_master masters[SESSION_MASTERS_MAX];
	size_t count;
	size_t at;       /* Index of the current master. */
	unsigned failed; /* Consecutive failures. */
	bool next_is_preferred;
};
void choice_init(struct choice *c, const struct address *masters, size_t n, uint64_t random);
/* Adds a master that the cluster reported, or sets the name of a known address. Ignores invalid
 * URLs. */
void choice_learn(struct choice *c, const char *name, const char *api_url);
/* Drops masters that the cluster had reported and no longer does, except the current one. */
void choice_keep(struct choice *c, const char *const *api_urls, size_t n);
/* The connection to the current master was established. */
void choice_succeeded(struct choice *c);
/* Makes this master the next one. False: it is unknown, or the current one. */
bool choice_prefer(struct choice *c, const char *name);
/* The connection failed or was lost: selects the next master. *ret_wait_ms: delay before
 * connecting. */
void choice_failed(struct choice *c, uint64_t random, uint64_t *ret_wait_ms);
/* How long the current master's machine may take to accept the TCP connection. */
uint64_t choice_connect_ms(const struct choice *c);
/* How long the current master may take to answer the Hello, from the start of connecting. */
uint64_t choice_welcome_ms(const struct choice *c);

#endif
