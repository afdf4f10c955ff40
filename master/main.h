/* SPDX-License-Identifier: Apache-2.0 */
/* The process `tripod master`. */
#ifndef MASTER_MAIN_H
#define MASTER_MAIN_H

#include "daemon/daemon.h"

/* Gives up root, then returns like master_run. */
struct err *master_main(struct daemon_options options) MUST_CHECK;

#endif
