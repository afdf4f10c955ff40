/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the Ingresses for which HAProxy refuses its configuration, by trials with some of them closed.
 * Pure; the state of each Ingress is in its row.
 */
#ifndef AGENT_NETWORK_INGRESS_REFUSALS_H
#define AGENT_NETWORK_INGRESS_REFUSALS_H

#include "agent/network/ingress/rows.h"

enum ingress_search_state {
	INGRESS_SEARCH_NONE,
	INGRESS_SEARCH_NEW, /* Is the configuration valid without those that were never loaded? */
	INGRESS_SEARCH_ALL, /* Is it valid without any? */
	INGRESS_SEARCH_SUSPECTS /* It is: which of them can be added? */
};

/* Zeroed: none. */
struct ingress_search {
	enum ingress_search_state state;
	size_t size;  /* Suspects for the next trial. */
	size_t tried; /* Those in the current one. */
};

/* A load has failed. */
void ingress_search_begin(struct ingress_search *s, struct ingress_rows *rows);
/* Begins a search among refused Ingresses that have changed since. False: there are none. */
bool ingress_search_retry(struct ingress_search *s, struct ingress_rows *rows);
/* Sets `closed` of all rows. Returns whether the configuration that results is a trial, which needs
 * ingress_search_result or ingress_search_end; otherwise it is one to load. */
bool ingress_search_prepare(struct ingress_search *s, struct ingress_rows *rows);
/* refusal: HAProxy's message, copied; NULL: it has accepted the trial. Returns whether an Ingress was
 * found to be the cause. */
bool ingress_search_result(struct ingress_search *s, struct ingress_rows *rows,
			   const char *refusal);
/* Gives up, if a trial could not be made. */
void ingress_search_end(struct ingress_search *s, struct ingress_rows *rows);
/* A load has succeeded. */
void ingress_refusals_loaded(struct ingress_rows *rows);
/* A Secret or ConfigMap has changed, which refused Ingresses may name. */
void ingress_refusals_expire(struct ingress_rows *rows);

#endif
