/* SPDX-License-Identifier: Apache-2.0 */
/* Encryption of the log's commands. Request id, fence and origin stay plain, for a witness. */
#ifndef STORE_ENCRYPTION_COMMAND_H
#define STORE_ENCRYPTION_COMMAND_H

#include "store/state_machine.h"

enum command_secrecy { COMMAND_PLAIN, COMMAND_SECRET, COMMAND_KEY_CHANGE };
enum command_secrecy command_classify(const struct keyring *r, struct bytes packed);
/* A secret command with its transactions encrypted, in the arena. It grows by less than 50 bytes. */
struct bytes command_seal(const struct keyring *r, struct arena *a, struct bytes packed);
/* Gives a sealed command its body back, or carries out a KeyChange. An error is fatal to the member. */
struct err *command_prepare(struct machine *m, Tripod__Log__Command *c) MUST_CHECK;

#endif
