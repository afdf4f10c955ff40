/* SPDX-License-Identifier: Apache-2.0 */
/* io: see confirm.h. */
#include "cli/grammar/confirm.h"

#include "cli/grammar/grammar.h"
#include "daemon/client/terminal.h"

struct err *confirm_destruction(const struct call *call, const char *sentence)
{
	sentence = sentence ?: call_describe_loss(call);
	if (sentence == NULL || call_has(call, "yes"))
		return NULL;
	if (!terminal_is_interactive())
		return err_new(ERR_BAD_REQUEST, "%s: confirm with '--yes'", sentence);
	return terminal_confirm(sentence);
}

struct err *confirm_before_run(const struct call *call)
{
	return call->command->harm == HARM_ASKS_ITSELF ? NULL : confirm_destruction(call, NULL);
}
