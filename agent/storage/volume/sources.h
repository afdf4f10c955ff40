/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Objects that pods have mounted, each watched while it has users (the Node
 * authorizer lets a node watch single objects that its pods refer to). One thread.
 */
#ifndef AGENT_STORAGE_VOLUME_SOURCES_H
#define AGENT_STORAGE_VOLUME_SOURCES_H

#include "agent/storage/volume/volume_plan.h"
#include "api/client/client.h"
#include "base/map.h"

struct sources {
	struct client *client;
	struct map map; /* "secret/ns/name" -> struct source */
};
struct source;
struct source_user {
	struct list link;
	struct source *source; /* NULL = not attached. */
	/* The object was added, changed or deleted. Not called inside source_attach. May detach. */
	void (*on_change)(struct source_user *user);
};

void sources_init(struct sources *s, struct client *client);
void sources_deinit(struct sources *s); /* There must be no users. */
/* Strings are copied. */
void source_attach(struct sources *s, enum source_kind kind, const char *ns, const char *name,
		   struct source_user *user);
void source_detach(struct sources *s, struct source_user *user); /* Does nothing if not attached. */
bool source_synced(const struct source_user *user); /* Whether it is known if the object exists. */
/* The object in storage encoding, as a new reference; NULL = it does not exist. */
struct blob *source_object(const struct source_user *user);

/* All objects as a list, which is valid until the next event of the watch. */
struct err *source_read_all(struct arena *a, const struct source_user *user,
			    struct value *ret) MUST_CHECK;

#endif
