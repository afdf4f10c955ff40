/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod lab down` stops a cluster of `up`: the daemons, the containers that its agents left
 * running, then the namespaces with their links. Keeps the data unless --purge is given.
 */
#include <net/if.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/os/file.h"
#include "cli/client/find.h"
#include "daemon/client/terminal.h"
#include "cli/lab_directory/cluster.h"
#include "lab/throttle.h"
#include "lab/traced_disk.h"

#define STOP_GRACE_MS   10000
#define NAMES_BYTES_MAX ((size_t)64 << 20)

/* All agents' control groups lie below one of the cluster. */
static struct err *remove_leftovers(struct cluster *c, const struct topology_node *n)
{
	return host_leftovers_remove(cluster_path(c, "%s", n->name),
				     arena_printf(&c->arena, "/%s", c->topology.tag));
}

static struct err *remove_own_files(struct cluster *c, const char *earlier)
{
	static const char *const directories[] = { "conf", "images", "log", "pki", "run" };
	/* The list outlasts cluster.json, so that no repeated call finds a cluster without it. */
	static const char *const files[] = { "admin.conf", "etcdctl.env", "cluster.json",
					     CLUSTER_EARLIER_FILES, "lock" };

	for (size_t i = 0; i < c->topology.node_count; i++) {
		TRY(disk_remove(cluster_path(c, "%s", c->topology.nodes[i].name)));
		TRY(disk_remove(cluster_path(c, "conf/%s.json", c->topology.nodes[i].name)));
	}
	for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
		if (strstr(earlier, arena_printf(&c->arena, "/%s/", directories[i])) == NULL)
			TRY(disk_remove(cluster_path(c, "%s", directories[i])));
	}
	for (size_t i = 0; i < ARRAY_SIZE(files); i++)
		TRY(disk_remove(cluster_path(c, "%s", files[i])));
	if (rmdir(c->dir) != 0)
		progress("the other files in %s stay, since it was not empty before the cluster",
			 c->dir);
	return NULL;
}

static struct err *purge_cluster(struct cluster *c)
{
	scoped_buf earlier = { 0 };
	struct err *e =
		file_read(cluster_path(c, CLUSTER_EARLIER_FILES), NAMES_BYTES_MAX, &earlier);

	if (e == NULL)
		return remove_own_files(c, arena_text(&c->arena, buf_bytes(&earlier)));
	if (e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return disk_remove(c->dir);
}

static struct err *stop_cluster(struct cluster *c, bool purge)
{
	struct host_daemon daemons[TOPOLOGY_NODES_MAX];
	size_t n = c->topology.node_count;
	scoped_free char *prefix = mem_printf("%s-", c->topology.tag);

	for (size_t i = 0; i < n; i++) {
		TRY(throttle_end(c, &c->topology.nodes[i]));
		TRY(traced_disk_end(c, &c->topology.nodes[i]));
		daemons[i] = cluster_daemon(c, &c->topology.nodes[i], NULL);
	}
	TRY(host_daemons_stop(daemons, n, STOP_GRACE_MS));
	for (size_t i = c->topology.master_count;
	     i < c->topology.master_count + c->topology.agent_count; i++)
		TRY(remove_leftovers(c, &c->topology.nodes[i]));
	/* The kernel deletes a link with its namespace, but asynchronously; after `down` it must
	 * be gone. */
	if (if_nametoindex(c->topology.host_if) != 0) {
		scoped_buf commands = { 0 };

		buf_printf(&commands, "link delete %s\n", c->topology.host_if);
		TRY(host_ip(NULL, &commands));
	}
	TRY(host_netns_delete_all(prefix));
	return purge ? purge_cluster(c) : NULL;
}

struct err *run_lab_down(struct call *call)
{
	bool purge = call_has(call, "purge");
	struct cluster c;
	struct err *e;

	if (geteuid() != 0)
		return err_new(ERR_FORBIDDEN,
			       "must run as root, because it deletes network namespaces");
	TRY(cluster_open(&c, masters_lab_dir(call), false));
	e = stop_cluster(&c, purge);
	if (e == NULL)
		printf("cluster %s is down%s\n", c.file.cluster,
		       purge ? ", its data is deleted" : "");
	cluster_close(&c);
	return e;
}
