/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The socket (mode 0600) on which an agent serves `tripod images`. The loop's thread.
 *
 *   POST /list/, /pull/NAME, /remove/NAME, /import/PATH    the argument is percent-encoded
 *
 * The reply is {"images": [...], "warnings": [...]} with the images concerned, or a Status. The
 * HTTP status is 200 in both cases.
 */
#ifndef AGENT_RUNTIME_IMAGE_IMAGES_SOCKET_H
#define AGENT_RUNTIME_IMAGE_IMAGES_SOCKET_H

#define IMAGES_SOCKET "images.sock" /* In the agent's directory. */

struct http_server;
struct pod_images;
/* To be closed before the images. NULL: it failed (logged); the node works without it. */
struct http_server *images_socket_open(struct pod_images *i, const char *dir);
void images_socket_close(struct http_server *s, void (*closed)(void *data), void *data);

#endif
