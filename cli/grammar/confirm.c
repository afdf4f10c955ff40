/* SPDX-License-Identifier: Apache-2.0 */
/* io: see confirm.h. */
#include "cli/grammar/confirm.h"

#include <unistd.h>

#include "cli/grammar/grammar.h"
#include "daemon/client/terminal.h"

struct err *confirm_destruction(const struct call *call, const char *sentence)
{
	sentence = sentence ?: call_describe_loss(call);
	if (sentence == NULL || call_has(call, "yes"))
		return NULL;
	if (call->command->harm != HARM_NEEDS_YES)
		return terminal_confirm_or_warn(sentence);
	if (!isatty(STDIN_FILENO))
		return err_new(ERR_BAD_REQUEST, "%s: confirm with '--yes'", sentence);
	return terminal_confirm(sentence);
}

struct err *confirm_before_run(const struct call *call)
{
	const enum command_harm harm = call->command->harm;

	if (harm == HARM_ASKS_ITSELF || harm == HARM_NEEDS_YES)
		return NULL;
	return confirm_destruction(call, NULL);
}
