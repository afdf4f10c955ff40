/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the servers that a line of a log, a variable or an argument names. Pure. */
#ifndef HEALTH_NETWORK_DESTINATION_H
#define HEALTH_NETWORK_DESTINATION_H

#include "base/mem.h"

#define DESTINATIONS_MAX       16
#define DESTINATION_TEXT_BYTES 2048 /* The rest of a text is not read. */

struct destination {
	const char *host; /* A name in lower case, or an address. It may be part of a secret. */
	long long port;   /* 0: it is not known. */
	bool is_certain;  /* As in a URL, or with ".svc". Others may be any word, such as a file. */
	bool is_announced; /* It follows a quote, or a word such as "lookup". */
};
struct destinations {
	struct destination items[DESTINATIONS_MAX];
	size_t count;
};
/* Appends as many as fit. `begins_with_host`: as the value of a variable DB_HOST does. */
void destinations_find(struct arena *a, const char *text, bool begins_with_host,
		       struct destinations *list);

/* [POD.]SERVICE[.NAMESPACE[.svc[.DOMAIN]]]. Absent parts are "". */
struct service_name {
	const char *pod, *service, *ns, *domain;
	bool has_svc;
};
/* False: it has too many labels for that form. */
bool destination_split(struct arena *a, const char *host, struct service_name *ret);

#endif
