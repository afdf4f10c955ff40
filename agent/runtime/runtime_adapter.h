/* SPDX-License-Identifier: Apache-2.0 */
/* What the messages of runc, crun and CRI runtimes mean. A cause is NULL if it is not known. Pure. */
#ifndef AGENT_RUNTIME_RUNTIME_ADAPTER_H
#define AGENT_RUNTIME_RUNTIME_ADAPTER_H

#include "base/err.h"

const struct cause *runtime_start_cause(const char *message);
const struct cause *runtime_pull_cause(const char *message);
/* cri-dockerd passes Docker's message on without a code. */
bool runtime_lacks_container(const char *message);

#endif
