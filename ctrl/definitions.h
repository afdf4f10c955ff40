/* SPDX-License-Identifier: Apache-2.0 */
/* Installs Tripod's own CustomResourceDefinitions for the APIs of other projects. Pure. */
#ifndef CTRL_DEFINITIONS_H
#define CTRL_DEFINITIONS_H

#include "ctrl/core/controller.h"

/* `group` describes the kinds of one API group, as ctrl/gateway/definitions.yaml does. */
void definitions_install(struct reconcile *rc, const struct value *group);

#endif
