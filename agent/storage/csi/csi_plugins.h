/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CSI drivers of this node: finds their sockets in <kubelet>/plugins_registry, and publishes them in
 * the CSINode object and the labels of the Node (kubelet's pluginwatcher and nodeinfomanager). The
 * loop's thread.
 */
#ifndef AGENT_STORAGE_CSI_CSI_PLUGINS_H
#define AGENT_STORAGE_CSI_CSI_PLUGINS_H

#include "api/client/client.h"
#include "api/machinery/value.h"
#include "net/loop/loop.h"

/* What a plugin says about itself. Borrowed for a call. */
struct plugin_info {
	const char *socket; /* In plugins_registry. */
	const char *type, *name, *endpoint;
	char *const *versions;
	size_t version_count;
};

struct csi_plugins;
struct csi_plugins_config {
	struct loop *loop;
	struct client *client;
	/* Borrowed. */
	const char *node;
	const char *kubelet; /* "/var/lib/kubelet" */
	void (*on_refused)(void *data,
			   const char *message); /* A driver is not registered. May be NULL. */
	/* A plugin of another type has appeared, perhaps again; it gets the result. */
	struct err *(*on_other)(void *data, const struct plugin_info *info);
	void (*on_other_gone)(void *data, const char *socket);
	/* A driver of the agent itself, which does not register; NULL if it has none of this name. */
	const struct csi_driver *(*find_built_in)(void *data, const char *driver);
	void *data;
};
struct csi_plugins *csi_plugins_open(const struct csi_plugins_config *config);
/* Calls closed(data) when no call is in progress. */
void csi_plugins_close(struct csi_plugins *p, void (*closed)(void *data), void *data);
/* The owner of the CSINode object, with the labels that drivers must not change. */
void csi_plugins_set_node(struct csi_plugins *p, const struct value *node);

struct csi_driver {
	const char *name, *socket;
	uint32_t abilities; /* enum csi_ability */
};
/* NULL: no driver of this name is registered. Borrowed until the next loop iteration. */
const struct csi_driver *csi_plugins_find(const struct csi_plugins *p, const char *driver);

#endif
