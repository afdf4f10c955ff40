/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The images of a node. Implements struct pod_images (agent/pod/pod.h) with a content-addressed
 * directory, archives provided in a directory, and registries.
 *
 * An image name in a provided archive always refers to that archive, whatever the pull policy. All
 * other images are pulled from the registry in their name or its mirrors. Each registry is used by
 * one pull at a time (as by kubelet); pulls of the same name with the same credentials are
 * combined. The caller retries failed pulls, since kubelet's back-off applies to a pod and image.
 * During an outage of the registry, other nodes may deliver the image (sharing/).
 *
 * Runs on one loop's thread. Blocking operations run on threads of their own.
 */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_H
#define AGENT_RUNTIME_IMAGE_IMAGE_H

#include "agent/runtime/image/image_pull.h"
#include "agent/runtime/image/sources/sources.h"
#include "agent/pod/pod.h"

struct images_config {
	struct loop *loop;
	const struct config_agent *keys; /* See config_agent.h. */
	struct client *client;           /* For the Secrets of imagePullSecrets. */
	const char *dir;                 /* Directory of the image store, absolute. */
	const char *archives_dir;        /* Directory with provided archives; NULL = none. */
	/* As in struct image_sources_config, with the `data` of images_open. */
	void (*on_refused)(void *data, const char *message);
	/* "host:port" of a master that the node reaches now, borrowed for this turn. */
	const char *(*find_master)(void *data);
	/* Thread for the writable layers of containers; NULL = the loop's pool. */
	struct worker *remover;
};
/*
 * Opens the image store; blocks. New archives are then imported in the background. `ready` (may be
 * NULL) is called afterwards, even if some failed (failures are logged), and also before that if the
 * store has images already. Requests wait for the import in either case. It is called again when a later
 * archive or a command has changed the images; requests do not wait for those.
 */
struct err *images_open(const struct images_config *config, void (*ready)(void *data), void *data,
			struct pod_images **ret) MUST_CHECK;
/* Fails waiting requests with CANCELED and leaves mounts in place. Calls `closed` last, after
 * freeing the images. */
void images_close(struct pod_images *i, void (*closed)(void *data), void *data);

/* For a pull by another program: adds the credentials of the pod and then those of the node to *ret, in
 * the arena. Otherwise like `ensure`; r->policy is not used. */
void images_find_credentials(struct pod_images *i, struct pod_image_request *r, struct arena *a,
			     struct image_auths *ret);

/* Images for Node.status.images, largest first. Strings are borrowed until the end of the loop
 * iteration. */
struct image_view {
	/* NULL-terminated: names with digest first, then those with tags. */
	const char *const *names;
	int64_t size_bytes;
};
size_t images_list(struct pod_images *i, struct image_view *ret, size_t max);
void images_reconfigure(struct pod_images *i, const struct config_agent *keys);
/* Removes unused images, least recently used first: those above the maximum age and, if the usage of
 * the file system exceeds the high threshold, others down to the low one. */
void images_collect(struct pod_images *i);
/* Removes all unused images, because the disk is full, then calls done(data). Only one caller may
 * wait; done NULL: it no longer waits. */
void images_reclaim(struct pod_images *i, void (*done)(void *data), void *data);
/* Those outlast a collection while they are new, or while a pull runs. */
bool images_has_unused(struct pod_images *i);

#endif
