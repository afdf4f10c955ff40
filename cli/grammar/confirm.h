/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The question before a command destroys something. Its marks in commands.tbl say when it asks.
 * Without a terminal nobody can answer, so the command is refused unless it has --yes.
 */
#ifndef CLI_GRAMMAR_CONFIRM_H
#define CLI_GRAMMAR_CONFIRM_H

#include "cli/grammar/call.h"

/* Asks unless the command loses nothing, or asks itself. */
struct err *confirm_before_run(const struct call *call) MUST_CHECK;
/* For a command that asks itself. `sentence` NULL: that of its marks. CANCELED: the answer was no. */
struct err *confirm_destruction(const struct call *call, const char *sentence) MUST_CHECK;

#endif
