/* SPDX-License-Identifier: Apache-2.0 */
/* The user of HAProxy: that of its package, or else one of its own. For the agent's main thread. */
#ifndef AGENT_NETWORK_INGRESS_USER_H
#define AGENT_NETWORK_INGRESS_USER_H

#include <pwd.h>

/*
 * The next user ID after those of base/os/jail.h. The nftables rules recognize HAProxy by its user, so it
 * cannot be `nobody`: many pods with hostNetwork run as that user.
 */
#define INGRESS_OWN_ID 65527

struct ingress_user {
	unsigned user_id, group_id;
};

static inline struct ingress_user ingress_find_user(void)
{
	const struct passwd *user = getpwnam("haproxy");

	if (user == NULL)
		return (struct ingress_user){ INGRESS_OWN_ID, INGRESS_OWN_ID };
	return (struct ingress_user){ user->pw_uid, user->pw_gid };
}

#endif
