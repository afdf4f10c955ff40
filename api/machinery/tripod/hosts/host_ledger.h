/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A stored list of the namespaces that use hosts, or have just done so. It lets a namespace keep its date for a
 * host while its objects are replaced. Each line is "HOST NAMESPACE SINCE UNTIL", with Unix times. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_HOSTS_HOST_LEDGER_H
#define API_MACHINERY_TRIPOD_HOSTS_HOST_LEDGER_H

#include "api/machinery/tripod/hosts/host_dates.h"
#include "base/map.h"

/* How long a namespace keeps a host after its last use: time enough to install a chart again. */
#define HOST_HOLD_S 600

struct host_entry {
	const char *host;
	struct host_user user;
	int64_t until_s; /* 0: it is in use. */
	bool is_void;    /* It will not be written. */
	bool is_marked;  /* For the caller. */
	struct host_entry *next_of_host;
};

/* The caller sets the first three members. */
struct host_ledger {
	struct arena *a;
	size_t bytes_max, namespace_bytes_max; /* For new entries. */
	struct host_entry **entries;
	size_t count, bytes;
	struct map by_host;      /* -> the head of a list. */
	struct map by_namespace; /* -> size_t, its bytes. */
};
/* Leaves out invalid lines, and those that have expired. */
void host_ledger_read(struct host_ledger *l, struct bytes text, int64_t now_s);
void host_ledger_deinit(struct host_ledger *l);
/* The head of a list, by next_of_host; NULL = none. */
struct host_entry *host_ledger_list(const struct host_ledger *l, const char *host);
struct host_entry *host_ledger_find(const struct host_ledger *l, const char *host, const char *ns);
/* Copies the strings. Returns NULL if the entry would exceed a size limit of the ledger. */
struct host_entry *host_ledger_add(struct host_ledger *l, const char *host, struct host_user user);
/* In the arena. */
struct bytes host_ledger_write(const struct host_ledger *l);

#endif
