/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cluster in memory behind api/client/client.h: enough of an API server for components and their
 * tests. Objects of built-in kinds, one revision, watches, preconditions, status subresource,
 * scale, the three patches, graceful deletion of running Pods, fences. No authorisation, admission,
 * validation or garbage collection.
 *
 * Calls and events are queued, and fake_client_step processes one of them. So a test controls the
 * order of events: it can make calls fail, lose responses and delay a watch. Every write adds a
 * line to the transcript.
 */
#ifndef TESTS_LIB_FAKE_CLIENT_H
#define TESTS_LIB_FAKE_CLIENT_H

#include "api/client/client.h"
#include "api/machinery/value.h"
#include "base/map.h"
#include "tests/lib/fake_clock.h"

enum fake_fault_kind {
	FAKE_REFUSE, /* Answers code, with `message`. */
	FAKE_LOSE,   /* The call is executed, but the response is lost: TIMEOUT. */
	FAKE_DROP,   /* The call is not executed, and there is no response: TIMEOUT. */
};
struct fake_fault {
	const char *verb, *resource; /* NULL = any. */
	enum fake_fault_kind kind;
	enum err_code code;
	const char *message;
	int skip, times; /* `skip` calls succeed first; then `times` fail. */
	const struct cause *cause;
};

struct fake_client {
	struct client client;
	struct fake_clock *clock;
	struct map objects; /* "resource.group/ns/name" -> struct fake_object */
	int64_t revision;
	uint64_t term; /* Writes with another fence (and not 0) fail. */
	uint64_t uids;
	struct list watches, calls;
	struct fake_fault faults[16];
	size_t fault_count;
	const char *held; /* Resource whose watch events wait; NULL = none. */
	/* JSON: the scale of objects of custom kinds; NULL = they have none. In the selector
 * "a=NAME", the name of the object is filled in. */
	const char *custom_scale;
	/* JSON: what agents answer to requests over nodes/proxy; NULL = they cannot be reached. */
	const char *node_answer;
	/* JSON: what servers of custom and external metrics answer, and the last request to them:
	 * "GROUP/VERSION NS/RESOURCE/NAME/SUBRESOURCE QUERY". */
	const char *metrics;
	char metrics_path[256];
	size_t metrics_at_once; /* The highest number of such requests in flight. */
	/* JSON: what discovery of any group and version answers; NULL = its server is away. */
	const char *resources;
	struct buf transcript;
	size_t kept; /* References that were not returned. */
};

void fake_client_init(struct fake_client *c, struct fake_clock *clock);
/* Watches must be ended, references returned and no call waiting. */
void fake_client_deinit(struct fake_client *c);
/* An object of any built-in kind, as JSON with apiVersion and kind: created or replaced, whole. */
void fake_client_put(struct fake_client *c, const char *json);
void fake_client_remove(struct fake_client *c, const char *resource, const char *ns,
			const char *name);
/* JSON merge patch of the object, as stored. */
void fake_client_change(struct fake_client *c, const char *resource, const char *ns,
			const char *name, const char *patch);
/* The object as a tree in the arena; NULL: it is not there. resource "replicasets.apps" or "pods".
 */
struct value *fake_client_get(struct fake_client *c, struct arena *a, const char *resource,
			      const char *ns, const char *name);
/* The number of objects. */
size_t fake_client_count(const struct fake_client *c, const char *resource);
/* Calls fn for each object of the resource, in order of creation. */
void fake_client_each(struct fake_client *c, const char *resource,
		      void (*fn)(void *data, const char *ns, const char *name), void *data);
void fake_client_fail(struct fake_client *c, const struct fake_fault *fault);

/* Delivers one event, or else executes one call. False: nothing is queued. */
bool fake_client_step(struct fake_client *c);
/* Runs steps and timers until nothing is left before that time. */
void fake_client_run(struct fake_client *c, uint64_t until_ms);
/* Ends all queued calls with CLOSED, as when a client is closed. */
void fake_client_drop_calls(struct fake_client *c);

#endif
