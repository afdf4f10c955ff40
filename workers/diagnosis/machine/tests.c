/* SPDX-License-Identifier: Apache-2.0 */
/* io: loads the configuration of a machine, and keeps the findings of its tests. */
#include "workers/diagnosis/machine/tests.h"

#include "daemon/client/terminal.h"
#include "daemon/config/config_file.h"

void check_add(struct check *c, enum finding_level level, const char *subject, const char *advice,
	       const char *text_fmt, ...)
{
	struct err *text;
	va_list args;

	if (c->count == CHECK_FINDINGS_MAX)
		return;
	va_start(args, text_fmt);
	text = err_newv(ERR_INTERNAL, text_fmt, args);
	va_end(args);
	c->findings[c->count++] = (struct finding){ .check = CHECK_MachineTest,
						    .level = level,
						    .subject = arena_strdup(&c->arena, subject),
						    .text = arena_strdup(&c->arena, text->message),
						    .advice = arena_strdup(&c->arena, advice) };
	err_free(text);
}

/* [fields: unchecked] */
struct value check_describe(struct arena *a, const struct check *c)
{
	struct value list = value_list();

	for (const struct finding *f = c->findings; f < c->findings + c->count; f++) {
		struct value item = OBJECT_OF(
			a, { "level", value_str(finding_level_name(f->level)) },
			{ "subject", value_str(f->subject) }, { "text", value_str(f->text) },
			{ "advice", value_str(f->advice) });

		if (f->part != NULL)
			value_set_str(a, &item, "part", f->part);
		value_append(a, &list, item);
	}
	return value_copy_deep(a, &list);
}

/* Returns whether the file was read. A missing file is no finding: the machine has not this role. */
static bool load_file(struct check *c, const char *file, struct err *e)
{
	if (e == NULL) {
		check_add(c, FINDING_OK, "configuration", "", "%s is valid", file);
		return true;
	}
	if (config_file_exists(file))
		check_add(c, FINDING_ERROR, "configuration", "correct the file", "%s", e->message);
	err_free(e);
	return false;
}

void check_load(struct check *c)
{
	struct config *master = ARENA_NEW(&c->arena, struct config);
	struct config_agent *agent = ARENA_NEW(&c->arena, struct config_agent);

	if (load_file(c, c->master_file, config_load(c->master_file, master)))
		c->master = master;
	if (load_file(c, c->agent_file, config_agent_load(c->agent_file, agent)))
		c->agent = agent;
}

void check_deinit(struct check *c)
{
	if (c->master != NULL)
		config_deinit((struct config *)c->master);
	if (c->agent != NULL)
		config_agent_deinit((struct config_agent *)c->agent);
	arena_deinit(&c->arena);
}
