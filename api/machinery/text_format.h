/* SPDX-License-Identifier: Apache-2.0 */
/* String formats of the API, with Kubernetes' error messages. Pure functions. */
#ifndef API_MACHINERY_TEXT_FORMAT_H
#define API_MACHINERY_TEXT_FORMAT_H

#include "base/mem.h"

enum format {
	FORMAT_DNS1123_LABEL,
	FORMAT_DNS1123_SUBDOMAIN,
	FORMAT_DNS1123_SUBDOMAIN_UNDERSCORE,
	FORMAT_DNS1035_LABEL,
	FORMAT_WILDCARD_DNS1123_SUBDOMAIN,
	FORMAT_DOMAIN_PREFIXED_PATH, /* "acme.io/foo" */
	FORMAT_LABEL_KEY,
	FORMAT_LABEL_VALUE,
	FORMAT_C_IDENTIFIER,
	FORMAT_PORT_NAME,
	FORMAT_PERCENT,
	FORMAT_HTTP_HEADER_NAME,
	FORMAT_ENV_VAR_NAME,
	FORMAT_CONFIG_MAP_KEY,
	FORMAT_PATH_SEGMENT,
	FORMAT_IP,        /* ip(legacy); rejects leading zeros and IPv4-mapped addresses */
	FORMAT_IP_STRICT, /* ... and non-canonical addresses */
	FORMAT_CIDR,
	FORMAT_CIDR_STRICT,
	FORMAT_ENDPOINT_IP,
	FORMAT_CONDITION_REASON,
	FORMAT_LOCAL_DESCENDING_PATH,
	FORMAT_LOCAL_NON_RESERVED_PATH,
	FORMAT_NO_BACKSTEPS, /* No path element is "..": HostPathVolumeSource and others. */
};

#define FORMAT_MESSAGES_MAX 8
struct format_messages {
	const char *items[FORMAT_MESSAGES_MAX]; /* Constant, or in the arena. */
	size_t count;
};
/* The errors in the string; count 0 if it is valid. */
void format_check(struct arena *a, enum format format, struct bytes text,
		  struct format_messages *ret);
bool format_ok(enum format format, struct bytes text);
/* Joins the messages with `between`. */
const char *format_joined(struct arena *a, enum format format, struct bytes text,
			  const char *between);

#endif
