/* SPDX-License-Identifier: Apache-2.0 */
/* How a Node carries the causes of its condition SetupIncomplete. */
#ifndef API_MACHINERY_CAUSE_SETUP_CAUSES_H
#define API_MACHINERY_CAUSE_SETUP_CAUSES_H

/*
 * An annotation with a JSON object, from items of the condition's message to names of causes. With
 * these keys, it does no harm if an earlier release leaves the annotation in place.
 */
#define SETUP_CAUSES_NOTE "tripod.io/setup-causes"

#endif
