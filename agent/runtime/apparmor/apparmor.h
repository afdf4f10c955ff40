/* SPDX-License-Identifier: Apache-2.0 */
/* AppArmor profiles of containers. */
#ifndef AGENT_RUNTIME_APPARMOR_APPARMOR_H
#define AGENT_RUNTIME_APPARMOR_APPARMOR_H

#include "api/machinery/value.h"

#define APPARMOR_DEFAULT_PROFILE "tripod-default"

/* ---- apparmor_choice.c (pure) ---- */
enum apparmor_type {
	APPARMOR_UNSET,
	APPARMOR_UNCONFINED,
	APPARMOR_RUNTIME_DEFAULT,
	APPARMOR_LOCALHOST
};
struct apparmor_request {
	enum apparmor_type type;
	const char *name; /* For APPARMOR_LOCALHOST; in the arena. */
};
struct apparmor_request apparmor_request_of(struct arena *a, const struct value *pod,
					    const struct value *container);
/* The container's profile; NULL = none. by_default: APPARMOR_UNSET stands for RuntimeDefault. */
const char *apparmor_profile_of(struct arena *a, const struct value *pod,
				const struct value *container, bool by_default);
/* Whether the pod may only run on a node with AppArmor. */
bool apparmor_is_required(const struct value *pod);

/* ---- apparmor_host.c (any thread) ---- */
bool apparmor_is_enabled(void); /* In the kernel. */
/* Why the node cannot apply profiles, as a static text; NULL: it can. */
const char *apparmor_obstacle(void);
struct err *apparmor_check(void) MUST_CHECK; /* The same as an error. */
/* Whether the node can also provide the default profile. */
bool apparmor_has_default(void);
/* Succeeds if the kernel has the profile. Loads the default one, through a file in `dir`. Blocks. */
struct err *apparmor_provide(const char *profile, const char *dir) MUST_CHECK;

#endif
