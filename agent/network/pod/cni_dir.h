/* SPDX-License-Identifier: Apache-2.0 */
/* The built-in network as a file in a directory of CNI configurations. Functions block briefly. */
#ifndef AGENT_NETWORK_POD_CNI_DIR_H
#define AGENT_NETWORK_POD_CNI_DIR_H

#include "base/err.h"
#include "base/mem.h"

#define CNI_DIR_DEFAULT "/etc/cni/net.d"

/* Writes the generated list unless the file has it. Plugins that others have appended stay. */
struct err *cni_dir_publish(const char *dir, struct bytes generated) MUST_CHECK;
/* Removes the file, if there is one. */
void cni_dir_withdraw(const char *dir);

#endif
