/* SPDX-License-Identifier: Apache-2.0 */
/* A crt-list of HAProxy in which the most specific name decides. Pure. */
#ifndef AGENT_NETWORK_INGRESS_CERTIFICATE_LIST_H
#define AGENT_NETWORK_INGRESS_CERTIFICATE_LIST_H

#include "base/mem.h"

struct certificate_use {
	const char *file;
	const char *options; /* " [verify optional]"; "" = none. */
	const char *host;    /* "a.example", "*.example" */
};

/* Zeroed: empty. */
struct certificate_list {
	struct certificate_use *items; /* The oldest first. */
	size_t count;
};
/* The texts are borrowed. */
void certificate_list_add(struct arena *a, struct certificate_list *list,
			  struct certificate_use use);
/* fallback: the file for clients that send no name, or an unknown one. */
void certificate_list_write(const struct certificate_list *list, const char *fallback,
			    struct buf *out);

#endif
