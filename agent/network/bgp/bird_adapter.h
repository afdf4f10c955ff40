/* SPDX-License-Identifier: Apache-2.0 */
/* What the output of birdc means. Pure. */
#ifndef AGENT_NETWORK_BGP_BIRD_ADAPTER_H
#define AGENT_NETWORK_BGP_BIRD_ADAPTER_H

#include "base/mem.h"

bool bird_accepts_configuration(struct bytes output);

#endif
