/* SPDX-License-Identifier: Apache-2.0 */
/* The cloud controller manager as a component of a master (master/control/control.h). */
#ifndef MASTER_CLOUD_COMPONENT_H
#define MASTER_CLOUD_COMPONENT_H

#include "master/control/control.h"

/* Needs control_config.cloud_settings. */
extern const struct control_component cloud_component;

#endif
