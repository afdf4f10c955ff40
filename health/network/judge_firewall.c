/* SPDX-License-Identifier: Apache-2.0 */
/* step: chooses what a machine has told about its firewall for one connection. [fields: unchecked] */
#include "health/network/judge_firewall.h"

#include "health/nodes/machine_adapter.h"

const char *judge_quote_firewall(const struct judge *j, const struct value *machine,
				 const char *what)
{
	VALUE_FOR(check, value_get(machine, "checks")) {
		const char *text = judge_text(j, check, "text");

		if (value_is(value_get(check, "subject"), "firewall") &&
		    !value_is(value_get(check, "level"), "ok") &&
		    firewall_warning_blocks(j->a, check, what))
			return arena_printf(j->a, "on %s, %s: %s", judge_text(j, machine, "name"),
					    text, judge_text(j, check, "advice"));
	}
	return NULL;
}

const char *judge_quote_closed_port(const struct judge *j, const struct value *machine,
				    long long port)
{
	return judge_quote_firewall(j, machine, arena_printf(j->a, "%lld/tcp", port));
}

static const char *fill_in(struct arena *a, const char *command, const char *word, const char *text)
{
	const char *at = strstr(command, word);

	if (at == NULL)
		return command;
	return arena_printf(a, "%.*s%s%s", (int)(at - command), command, text, at + strlen(word));
}

const char *judge_advise_own_port(const struct judge *j, const struct value *machine,
				  long long port)
{
	const struct value *wall = value_at(value_get(machine, "firewalls"), 0);
	const char *name = judge_text(j, machine, "name"),
		   *command = judge_text(j, wall, "command");
	const char *pods = judge_text(j, judge_find(j, "nodes", "", name), "spec.podCIDR");

	if (wall == NULL)
		return NULL;
	command = fill_in(j->a, command, "NODES", pods[0] != '\0' ? pods : "POD_CIDR");
	command = fill_in(j->a, command, "PORT", arena_printf(j->a, "%lld", port));
	return arena_printf(j->a, "on %s, %s must admit the pods to port %lld: %s", name,
			    judge_text(j, wall, "name"), port, command);
}
