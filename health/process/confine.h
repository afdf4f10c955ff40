/* SPDX-License-Identifier: Apache-2.0 */
/* The limits of the process of a judgement. When it exceeds one or crashes, it sends FRAME_FAULT. */
#ifndef HEALTH_PROCESS_CONFINE_H
#define HEALTH_PROCESS_CONFINE_H

#include "health/process/launch.h"

void health_confine_process(enum health_parent parent);
void health_confine_next_frame(void); /* Each frame has the whole limit of time. */
/* Sends FRAME_FAULT, and exits. */
void health_confine_fail(const char *cause) __attribute__((noreturn));

#endif
