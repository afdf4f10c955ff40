/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Further DNS names and IP addresses in the certificate of the API (docs/operate/laptop.md). A list of them
 * holds each once, in canonical form, so they can be compared as text. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_API_NAMES_H
#define API_MACHINERY_TRIPOD_API_NAMES_H

#include "api/machinery/tripod/settings_map.h"

#define API_NAMES_CONFIG_MAP "tripod-api-names"
#define API_NAMES_KEY        "names"

/* Adds a name or address to the list, unless it is there. */
struct err *api_names_add(struct arena *a, struct value *list, struct bytes word) MUST_CHECK;
/* Whether the list has this DNS name, or a wildcard for it. */
bool api_names_cover(const struct value *list, struct bytes name);
/* The list of a ConfigMap; NULL has an empty one. */
struct err *api_names_read(struct arena *a, const struct value *config_map,
			   struct value *ret) MUST_CHECK;

/* Where clients reach the API. */
struct api_endpoint {
	const char *host; /* Canonical; NULL = none. */
	uint16_t port;
};
/* "host", "host:port" or "[v6]:port", also as the URL that a kubeconfig has. The default port is 6443. */
struct err *api_endpoint_parse(struct arena *a, const char *text,
			       struct api_endpoint *ret) MUST_CHECK;

#endif
