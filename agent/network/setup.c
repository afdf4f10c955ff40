/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: keeps the list of missing parts and logs its changes. */
#include "agent/network/setup.h"

#include <errno.h>

#include "api/machinery/codec/json.h"
#include "base/cause/cause.h"
#include "base/log.h"

#define LOG_COMPONENT "agent"
/* The message is stored in the Node; the log has every part. */
#define SHOWN_PARTS_MAX 8
#define SHOWN_TEXT_MAX  300

struct part {
	struct list link;
	char *name, *text;
	const struct cause *cause;
};

void setup_init(struct setup *s, void (*on_change)(void *data), void *data)
{
	*s = (struct setup){ .on_change = on_change, .data = data };
	list_init(&s->missing);
}

static void part_free(struct part *p)
{
	list_remove(&p->link);
	free(p->name);
	free(p->text);
	free(p);
}

void setup_deinit(struct setup *s)
{
	LIST_FOR_SAFE(link, &s->missing)
		part_free(container_of(link, struct part, link));
}

static struct part *find_part(const struct setup *s, const char *name)
{
	LIST_FOR(link, &s->missing) {
		struct part *p = container_of(link, struct part, link);

		if (strcmp(p->name, name) == 0)
			return p;
	}
	return NULL;
}

bool setup_is_missing(const struct setup *s, const char *part)
{
	return s != NULL && find_part(s, part) != NULL;
}

static void note_part(struct setup *s, const char *part, const char *text,
		      const struct cause *cause)
{
	struct part *p = s == NULL ? NULL : find_part(s, part);

	if (s == NULL || (p == NULL && text == NULL) ||
	    (p != NULL && text != NULL && strcmp(p->text, text) == 0))
		return;
	if (text == NULL) {
		log_info("a part of the node's setup is restored", LOG_STR("part", part));
		part_free(p);
	} else {
		log_warn("a part of the node's setup is missing", LOG_STR("part", part),
			 LOG_STR("cause", text));
		if (p == NULL) {
			p = NEW(struct part);
			p->name = mem_strdup(part);
			list_push_back(&s->missing, &p->link);
		}
		free(p->text);
		p->text = mem_strdup(text);
		p->cause = cause;
	}
	if (s->on_change != NULL)
		s->on_change(s->data);
}

void setup_report(struct setup *s, const char *part, const char *cause)
{
	note_part(s, part, cause, NULL);
}

/* Other values of errno mean something else for the network than for files. */
static const struct cause *find_cause(const struct err *e)
{
	if (e->eno == EOPNOTSUPP || e->eno == EPROTONOSUPPORT)
		return CAUSE(KernelModuleMissing);
	return e->eno == EADDRINUSE ? CAUSE(DaemonPortTaken) : e->cause;
}

void setup_report_error(struct setup *s, const char *part, const struct err *e)
{
	if (e == NULL)
		note_part(s, part, NULL, NULL);
	else
		note_part(s, part, e->message, find_cause(e));
}

/* The first line, cut between two characters of UTF-8. */
static int shown_length(const char *text)
{
	size_t len = min(strcspn(text, "\n"), (size_t)SHOWN_TEXT_MAX);

	while (len > 0 && ((uint8_t)text[len] & 0xc0) == 0x80)
		len--;
	return (int)len;
}

static const char *describe_part(struct arena *a, const struct part *p)
{
	return arena_printf(a, "%s: %.*s", p->name, shown_length(p->text), p->text);
}

const char *setup_message(const struct setup *s, struct arena *a)
{
	const char *text = NULL;
	size_t count = 0;

	LIST_FOR(link, &s->missing) {
		const struct part *p = container_of(link, struct part, link);

		if (++count <= SHOWN_PARTS_MAX)
			text = arena_printf(a, "%s%s%s", count > 1 ? text : "",
					    count > 1 ? "; " : "", describe_part(a, p));
	}
	if (count > SHOWN_PARTS_MAX)
		text = arena_printf(a, "%s; and %zu more", text, count - SHOWN_PARTS_MAX);
	return text;
}

const char *setup_causes(const struct setup *s, struct arena *a)
{
	struct value causes = value_object();
	size_t count = 0;

	LIST_FOR(link, &s->missing) {
		const struct part *p = container_of(link, struct part, link);

		if (++count <= SHOWN_PARTS_MAX && p->cause != NULL)
			value_set_str(a, &causes, describe_part(a, p), p->cause->name);
	}
	return value_member_count(&causes) > 0 ? arena_json_text(a, &causes) : NULL;
}
