/* SPDX-License-Identifier: Apache-2.0 */
/* The content of definitions.yaml. */
#ifndef CTRL_VOLUME_DEFINITIONS_YAML_H
#define CTRL_VOLUME_DEFINITIONS_YAML_H

#include "base/mem.h"

extern const struct bytes volume_definitions_yaml;

#endif
