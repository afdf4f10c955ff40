/* SPDX-License-Identifier: Apache-2.0 */
/* io: creates the namespaces of a test cluster, with a network that is as strict as a cloud's. */
#include "lab/network.h"

#include <errno.h>
#include <fcntl.h>

#include "base/os/file.h"
#include "cli/host/host.h"

static bool is_network_free(const struct topology *t)
{
	return !host_network_used(t->prefix, t->host_if) &&
	       !host_network_used(t->prefix_v6, t->host_if);
}

struct err *lab_network_choose(struct topology *t, const char *dir, struct topology_size size)
{
	unsigned wanted = topology_network_wanted(dir);

	for (unsigned i = 0; i < TOPOLOGY_NETWORKS; i++) {
		topology_fill(t, dir, (wanted + i) % TOPOLOGY_NETWORKS, size);
		if (is_network_free(t))
			return NULL;
	}
	return err_new(ERR_CONFLICT, "every network of 198.18.0.0/15 is in use on this machine");
}

struct err *lab_network_build_fabric(const struct topology *t)
{
	scoped_buf root = { 0 }, fabric = { 0 }, rules = { 0 };

	if (host_netns_exists(t->fabric))
		return NULL;
	if (!is_network_free(t))
		return err_new(
			ERR_CONFLICT,
			"the network of this cluster, that of %s, is in use on this machine; "
			"if another cluster has it, stop that with 'tripod lab down'",
			t->virtual_ip);
	topology_fabric_commands(t, &root, &fabric);
	TRY(host_ip(NULL, &root));
	TRY(host_ip(t->fabric, &fabric));
	topology_source_check(t, &rules);
	return host_nft(t->fabric, &rules);
}

struct err *lab_network_open(const struct topology *t)
{
	scoped_buf commands = { 0 };

	buf_add_str(&commands,
		    "add table " TOPOLOGY_SOURCES "\ndelete table " TOPOLOGY_SOURCES "\n");
	return host_nft(t->fabric, &commands);
}

/* The higher of the values of an interface and of `all` applies, and a namespace inherits those of this machine. */
static struct err *write_strict_filters(void)
{
	static const char *const devices[] = { "all", "default", "eth0" };

	for (size_t i = 0; i < ARRAY_SIZE(devices); i++) {
		scoped_free char *path =
			mem_printf("/proc/sys/net/ipv4/conf/%s/rp_filter", devices[i]);
		scoped_fd fd = open(path, O_WRONLY | O_CLOEXEC);

		if (fd < 0)
			return err_errno(errno, "cannot open '%s'", path);
		TRY(fd_write(fd, BYTES_STR("1")));
	}
	return NULL;
}

struct err *lab_network_build_machine(const struct topology *t, const struct topology_node *n)
{
	scoped_buf root = { 0 }, fabric = { 0 }, node = { 0 };
	struct err *e;
	int home = -1;

	if (host_netns_exists(n->netns))
		return NULL;
	topology_node_commands(t, n, &root, &fabric, &node);
	TRY(host_ip(NULL, &root));
	TRY(host_ip(t->fabric, &fabric));
	TRY(host_netns_enter(n->netns, &home));
	e = write_strict_filters();
	host_netns_leave(home);
	return e ?: host_ip(n->netns, &node);
}
