/* SPDX-License-Identifier: Apache-2.0 */
/* step: birdc exits with 0 also when the configuration is refused. */
#include "agent/network/bgp/bird_adapter.h"

bool bird_accepts_configuration(struct bytes output)
{
	scoped_free char *text = mem_text(output);

	/* "Reconfigured", "Reconfiguration in progress" */
	return strstr(text, "Reconfigur") != NULL;
}
