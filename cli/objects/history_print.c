/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: prints changes and the steps of an undo.
 */
#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/objects/history.h"
#include "daemon/client/terminal.h"

const char *history_subject(struct arena *a, const ProtobufCEnumDescriptor *words, int word,
			    const Tripod__V1__ResourceName *name, const char *ns)
{
	const ProtobufCEnumValue *known = protobuf_c_enum_descriptor_get_value(words, word);
	bool elsewhere = name->namespace_[0] != '\0' && strcmp(name->namespace_, ns) != 0;
	char *lower = arena_strdup(a, known != NULL ? known->name : "unknown");

	for (char *c = lower; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	return arena_printf(a, "%-9s  %s%s%s/%s%s%s", lower, name->resource,
			    name->group[0] == '\0' ? "" : ".", name->group,
			    terminal_printable(a, name->name), elsewhere ? " -n " : "",
			    elsewhere ? name->namespace_ : "");
}

void history_print_diff(const char *diff)
{
	bool terminal = terminal_has_color(STDOUT_FILENO);

	while (*diff != '\0') {
		size_t len = strcspn(diff, "\n");
		bool color = terminal && (*diff == '+' || *diff == '-');

		printf("    %s", !color ? "" : *diff == '+' ? "\033[32m" : "\033[31m");
		for (size_t i = 0; i < len; i++)
			putchar(iscntrl((unsigned char)diff[i]) && diff[i] != '\t' ? '?' : diff[i]);
		puts(color ? "\033[0m" : "");
		diff += len + (diff[len] == '\n');
	}
}
