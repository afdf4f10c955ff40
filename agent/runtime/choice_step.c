/* SPDX-License-Identifier: Apache-2.0 */
/* step: decides whether crun is as safe as runc on a machine. In doubt it is not. */
#include <stdlib.h>
#include <string.h>

#include "agent/runtime/choice.h"
#include "base/mem.h"

static const struct {
	const char *program, *fixed_in;
} escapes[] = {
#define ESCAPE(program, name, versions) { program, versions },
#define NO_ESCAPE(program, name, reason)
#include "agent/runtime/advisories.tbl"
};

/* A build may lack these, and then ignores that part of a container's configuration. */
static const char *const features[] = { "+CAP", "+SECCOMP", "+EBPF" };

struct version {
	long series; /* Major and minor number in one. */
	long patch;
};

/* Returns the rest of the text. A release candidate counts as the version before its release. */
static const char *parse_version(const char *text, struct version *ret)
{
	long parts[3] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(parts) && (i == 0 || *text == '.'); i++) {
		char *end;

		parts[i] = (long)min(strtoul(text + (i > 0), &end, 10), 9999UL);
		text = end;
	}
	*ret = (struct version){ parts[0] * 10000 + parts[1],
				 parts[2] - (strncmp(text, "-rc", 3) == 0) };
	return text;
}

static bool has_fix(struct version own, const char *fixed_in)
{
	struct version fix;

	do
		fixed_in = parse_version(fixed_in, &fix);
	while (fix.series != own.series && *fixed_in == ' ');
	return own.series == fix.series ? own.patch >= fix.patch : own.series > fix.series;
}

static bool has_all_fixes(const char *program, const char *text)
{
	scoped_free char *prefix = mem_printf("%s version ", program);
	struct version own;

	if (strncmp(text, prefix, strlen(prefix)) != 0)
		return false;
	parse_version(text + strlen(prefix), &own);
	for (size_t i = 0; i < ARRAY_SIZE(escapes); i++)
		if (strcmp(escapes[i].program, program) == 0 && !has_fix(own, escapes[i].fixed_in))
			return false;
	return true;
}

bool crun_suits_step(const struct crun_facts *facts)
{
	if (!facts->cgroup_v2 || facts->in_user_namespace ||
	    !has_all_fixes("crun", facts->version_text))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(features); i++)
		if (strstr(facts->version_text, features[i]) == NULL)
			return false;
	return true;
}

bool crun_yields_step(const char *crun_text, const char *runc_text)
{
	return !has_all_fixes("crun", crun_text) && has_all_fixes("runc", runc_text);
}
