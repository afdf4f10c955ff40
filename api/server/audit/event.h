/* SPDX-License-Identifier: Apache-2.0 */
/* One event of the audit log (audit.k8s.io/v1 Event). */
#ifndef API_SERVER_AUDIT_EVENT_H
#define API_SERVER_AUDIT_EVENT_H

#include "api/server/audit/policy.h"

/* What is known about a request. Strings may be NULL or empty: the event lacks them. */
struct audit_event {
	enum audit_level level;
	enum audit_stage stage;
	const char *id, *uri, *user_agent;
	struct value source_ips;                /* A list of strings. */
	const struct user *user, *impersonated; /* The second may be NULL. */
	const struct attributes *at;
	/* Of the object in the request's body, for what the path does not name. */
	const char *name, *uid, *resource_version;
	/* Of the response; 0: none was sent. */
	int status;
	struct value response_status;   /* A Status that was the response, else VALUE_NULL. */
	struct value request, response; /* As JSON trees; VALUE_NULL: not recorded. */
	bool truncated;                 /* One of them was too large. */
	bool decided, allowed;          /* By authorization, */
	const char *reason;             /* for this reason. */
	struct value annotations;       /* Further ones: an object of strings, or VALUE_NULL. */
	int64_t received_ms, stage_ms;  /* Unix time. */
};

/* Appends the event as one line of JSON, without the line's end. */
void audit_event_write(const struct audit_event *e, struct buf *out);
/* Removes metadata.managedFields from an object, and from the items of a list. */
void audit_event_prune(struct value *object);

#endif
