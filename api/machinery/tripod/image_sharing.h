/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The protocol by which a node gets an image from other nodes, its holders (docs/internals/agent/image-sharing.md).
 * Nodes talk only to masters, which authorize each request and relay the content.
 *
 * A node asks a master, with its keys in IMAGE_KEYS_HEADER:
 *
 *   GET PATH?namespace=&pod=&image=&name=&digest=
 *       {"digest", "holders": [{"node", "key", "confirmedMs"}]}
 *       `image` is spelled as in the pod, `name` as in the status of a Node. `digest` may be empty.
 *   the same with &holder=&blob=
 *       a document or layer of the image
 *
 * A master asks an agent, with IMAGE_RELAY_HEADER, which nodes/proxy does not pass on:
 *
 *   GET /images/offer?image=         {"digest", "keys", "confirmedMs"}
 *   GET /images/blob?digest=&blob=
 *
 * A key is the hash of a credential. Only masters compare keys, so no node learns those of another.
 * confirmedMs is the Unix time at which a registry or an import last gave the name that digest.
 */
#ifndef API_MACHINERY_TRIPOD_IMAGE_SHARING_H
#define API_MACHINERY_TRIPOD_IMAGE_SHARING_H

#define IMAGE_SHARING_PATH "/tripod/v1/images"
#define IMAGE_KEYS_HEADER  "tripod-image-keys" /* Separated by commas. */
#define IMAGE_RELAY_HEADER "tripod-image-relay"
#define IMAGE_KEY_PUBLIC   "public" /* No credential was needed. */

#endif
