/* SPDX-License-Identifier: Apache-2.0 */
/* What a node publishes about its WireGuard. */
#ifndef API_MACHINERY_TRIPOD_WIREGUARD_KEY_H
#define API_MACHINERY_TRIPOD_WIREGUARD_KEY_H

/* Annotation of a Node: the public key in base64. */
#define WG_KEY_NOTE "tripod.io/wireguard-key"
/* So many characters begin every spelling of a key. The next one has bits that are ignored. */
#define WG_KEY_FIXED_CHARS 42
/*
 * In declaredFeatures: its agent and kernel can reach copies of volumes through WireGuard. Unlike an
 * annotation, this disappears when an earlier release runs again.
 */
#define WG_COPIES_FEATURE "TripodWireGuard"

#endif
