/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: creates and configures the WireGuard device by netlink. The kernel reports no changes of keys
 * and peers, so each run reads them, and writes the difference. A failed run is simply repeated.
 */
#include "agent/network/wireguard/wg_kernel.h"

#include <linux/genetlink.h>
#include <linux/rtnetlink.h>
#include <linux/wireguard.h>
#include <net/if.h>
#include <openssl/evp.h>

#include "agent/network/wireguard/wg_messages.h"
#include "agent/network/wireguard/wg_routes.h"
#include "base/rand.h"
#include "base/os/system_clock.h"
#include "net/link/link_change.h"
#include "net/link/netlink.h"

struct reading {
	struct arena *a;
	uint16_t family; /* Of generic netlink; it changes when the module is loaded again. */
	struct ifinfomsg link;
	unsigned mtu;
	struct wg_device device;
};

struct err *wg_identity_make(struct wg_identity *ret)
{
	size_t len = sizeof(ret->key.bytes);
	EVP_PKEY *pair;
	bool made;

	rand_secure(ret->secret.bytes, len);
	pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, ret->secret.bytes, len);
	made = pair != NULL && EVP_PKEY_get_raw_public_key(pair, ret->key.bytes, &len) == 1;
	EVP_PKEY_free(pair);
	return made ? NULL : err_new(ERR_IO, "OpenSSL cannot make an X25519 key");
}

/* The kernel loads the module. */
static struct err *create_link(struct wg_kernel *k)
{
	struct err *e = link_change_apply(
		(struct link_change){ LINK_DEVICE, WG_DEVICE, .type = WG_GENL_NAME });

	k->unsupported = e != NULL && e->code == ERR_UNIMPLEMENTED;
	if (!k->unsupported)
		return e;
	err_free(e);
	return err_new(ERR_UNAVAILABLE, "%s",
		       wg_carries_pods(k->site) ? WG_UNSUPPORTED
						: "the kernel cannot load the module wireguard");
}

static void on_answer(void *data, uint16_t type, struct bytes body)
{
	struct reading *r = data;

	if (type == GENL_ID_CTRL)
		netlink_copy(body, sizeof(struct genlmsghdr), CTRL_ATTR_FAMILY_ID, &r->family,
			     sizeof(r->family));
	else
		wg_message_read(r->a, body, &r->device);
}

static void on_link(void *data, uint16_t type, struct bytes body)
{
	struct reading *r = data;

	memcpy(&r->link, body.data, min(body.len, sizeof(r->link)));
	r->mtu = netlink_u32(body, sizeof(r->link), IFLA_MTU);
}

static struct err *read_device(struct reading *r)
{
	const struct genlmsghdr h = { .cmd = CTRL_CMD_GETFAMILY, .version = 1 };
	scoped_buf body = { 0 };

	buf_add(&body, &(struct ifinfomsg){ 0 }, sizeof(struct ifinfomsg));
	netlink_put(&body, IFLA_IFNAME, WG_DEVICE, sizeof(WG_DEVICE));
	TRY(netlink_request(NETLINK_ROUTE, RTM_GETLINK, false, buf_bytes(&body), on_link, r));
	buf_reset(&body);
	buf_add(&body, &h, sizeof(h));
	netlink_put(&body, CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME, sizeof(WG_GENL_NAME));
	TRY(netlink_request(NETLINK_GENERIC, GENL_ID_CTRL, false, buf_bytes(&body), on_answer, r));
	wg_message_get(&body);
	return netlink_request(NETLINK_GENERIC, r->family, true, buf_bytes(&body), on_answer, r);
}

static struct err *write_identity(uint16_t family, const struct wg_identity *identity)
{
	scoped_buf body = { 0 };
	int eno;

	wg_message_identity(&identity->secret, &body);
	eno = netlink_change(NETLINK_GENERIC, family, 0, buf_bytes(&body));
	return eno == 0 ? NULL
			: err_errno(eno, "cannot set the key and the UDP port %d of " WG_DEVICE,
				    WG_PORT);
}

static struct err *keep_device(struct wg_kernel *k, struct reading *r)
{
	TRY(create_link(k));
	TRY(err_wrap(read_device(r), "cannot read " WG_DEVICE " as a WireGuard device"));
	if (!wg_key_is_set(&k->identity.key))
		k->identity = (struct wg_identity){ r->device.secret, r->device.key };
	if (!wg_key_is_set(&k->identity.key))
		TRY(wg_identity_make(&k->identity));
	if (!wg_key_eq(&k->identity.key, &r->device.key) || r->device.port != WG_PORT) {
		TRY(write_identity(r->family, &k->identity));
		k->repaired = true;
	}
	if ((r->link.ifi_flags & IFF_UP) == 0 || r->mtu != k->site->mtu) {
		const struct link_change up = { LINK_UP, WG_DEVICE, .mtu = k->site->mtu };

		TRY(err_wrap(link_change_apply(up),
			     "cannot start the device " WG_DEVICE " on UDP port %d", WG_PORT));
		k->repaired = true;
	}
	return NULL;
}

static struct err *keep_peers(struct wg_kernel *k, const struct reading *r)
{
	const struct wg_peers_input in = { .mesh = k->mesh,
					   .present = r->device.peers,
					   .sessions_lost = k->repaired,
					   .now_s = (int64_t)(system_monotonic_ms() / 1000),
					   .wall_s = system_wall_ms() / 1000 };
	struct wg_cursor at = { 0 };
	scoped_buf body = { 0 };
	int failure = 0;

	wg_peers_step(&k->paths, &in, &k->arena, &k->plan);
	k->repaired |= k->plan.restores;
	while (wg_message_changes(&k->plan.changes, &at, &body)) {
		int eno = netlink_change(NETLINK_GENERIC, r->family, 0, buf_bytes(&body));

		failure = failure != 0 ? failure : eno;
	}
	return failure == 0 ? NULL : err_errno(failure, "cannot set the peers of " WG_DEVICE);
}

struct err *wg_kernel_keep(struct wg_kernel *k)
{
	struct reading r = { .a = &k->arena };
	struct err *e, *routes;
	unsigned device;

	k->plan = (struct wg_peers_plan){ 0 };
	k->repaired = k->unsupported = false;
	e = keep_device(k, &r);
	/* An interface of another kind with our name must get no route. */
	device = e == NULL ? (unsigned)r.link.ifi_index : 0;
	if (e == NULL && k->mesh != NULL)
		e = keep_peers(k, &r);
	routes = wg_routes_keep(k->site, k->mesh, device, &k->repaired);
	if (e == NULL)
		return routes;
	err_free(routes);
	return e;
}

void wg_kernel_deinit(struct wg_kernel *k)
{
	wg_paths_deinit(&k->paths);
	arena_deinit(&k->arena);
}
