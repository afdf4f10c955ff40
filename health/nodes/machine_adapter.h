/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Causes in what machines report. Each function takes the typed cause if there is one. Otherwise it
 * matches the texts of earlier releases, kubelets, HAProxy, systemd and the C library. NULL: not known. Pure.
 */
#ifndef HEALTH_NODES_MACHINE_ADAPTER_H
#define HEALTH_NODES_MACHINE_ADAPTER_H

#include "api/machinery/value.h"

/* `name`: of the typed cause; may be NULL. */
const struct cause *cause_of_end(const struct value *name, const char *last_words);
const struct cause *cause_of_call(const struct value *name, const char *error);
/* For the message of Ready, or an item of that of SetupIncomplete. */
const struct cause *cause_of_node_condition(const struct value *name, const char *message);

/* Takes the next "PART: TEXT" of the message of SetupIncomplete. After the last, *rest is NULL. */
const char *node_setup_take_item(struct arena *a, const char **rest, const char **ret_part);
/* The settings that wait for a restart by an agent's note, or NULL. */
const char *agent_note_read(const char *note, bool *ret_has_problems);
/* What a master's text about work that is set aside begins with. */
const char *set_aside_read_name(struct arena *a, const char *text);
/* `warning`: of `tripod check`; `what`: "pods", "udp" or a port such as "80/tcp". */
bool firewall_warning_blocks(struct arena *a, const struct value *warning, const char *what);

#endif
