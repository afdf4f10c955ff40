/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Headers that Ingresses add to responses, from ConfigMaps. Each ConfigMap is watched only while a served
 * Ingress names it, because the node authorizer permits no others. One thread.
 */
#ifndef AGENT_NETWORK_INGRESS_HEADERS_H
#define AGENT_NETWORK_INGRESS_HEADERS_H

#include "agent/network/ingress/problems.h"
#include "agent/storage/volume/sources.h"

struct ingress_headers {
	struct sources sources;
	/* Names that administrators allow, in any case. Borrowed. */
	const char *const *allowed;
	size_t allowed_count;
	struct map config_maps; /* "ns/name" -> struct ingress_header_list */
	void (*on_change)(void *data);
	void *data;
};

struct ingress_header_list {
	struct source_user user;
	struct ingress_headers *owner;
	char *key;
	bool wanted;
	/* The ConfigMap exists, and all of its headers are valid and allowed. */
	bool valid;
	uint64_t since_ms; /* Start of the watch. */
	struct arena arena;
	const char *problem; /* Why it is invalid; NULL = it is valid, or does not exist. */
	struct ingress_option *items; /* With the names as in `allowed`. */
	size_t count;
};

/* on_change: a list may have changed. Not called inside other functions. */
void ingress_headers_init(struct ingress_headers *h, struct client *client,
			  const char *const *allowed, size_t allowed_count,
			  void (*on_change)(void *data), void *data);
void ingress_headers_deinit(struct ingress_headers *h);
/* Sets the served Ingresses. */
void ingress_headers_update(struct ingress_headers *h, const struct ingress_row *const *rows,
			    size_t count, uint64_t now_ms);
/* Returns the time until which loading should wait for ConfigMaps that have not been received yet. */
uint64_t ingress_headers_wait(const struct ingress_headers *h);
/* Adds why the ConfigMap of a served Ingress is not used. */
void ingress_headers_problems(const struct ingress_headers *h, const struct ingress_row *row,
			      struct ingress_problems *problems);
/* Reads the headers of a ConfigMap. Returns why they are refused; NULL: they are valid. Pure. */
const char *ingress_headers_read(struct arena *a, const struct value *config_map,
				 const char *const *allowed, size_t allowed_count,
				 struct ingress_option **ret, size_t *ret_count);

#endif
