/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Error values: one allocation for the struct, one for the message.
 *
 * Errors are pointers and not numbers because a log should say which file, peer or address failed,
 * which only the failing call knows. Expected outcomes use ERR_STATIC and allocate nothing. err.tbl
 * maps codes to HTTP and gRPC. Running out of memory aborts, as everywhere (base/mem.h).
 */
#include "base/err.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"

static const struct {
	const char *name;
	int http;
	int grpc;
	const char *reason;
} codes[] = {
	[ERR_OK] = { "OK", 200, 0, "" },
#define ERR(name_, http_, grpc_, reason_) [ERR_##name_] = { #name_, http_, grpc_, reason_ },
#include "base/err.tbl"
#undef ERR
};
_Static_assert(ARRAY_SIZE(codes) == ERR_CODE_COUNT, "one row for each code");

/* Takes ownership of the message, which must come from malloc. */
static struct err *err_make(enum err_code code, char *message)
{
	struct err *e = NEW(struct err);

	e->code = code;
	e->message = message;
	return e;
}

PRINTF_LIKE(1, 0) static char *format(const char *fmt, va_list args)
{
	char *s;

	if (vasprintf(&s, fmt, args) < 0)
		abort();
	return s;
}

struct err *err_newv(enum err_code code, const char *fmt, va_list args)
{
	ASSERT(code > ERR_OK);
	ASSERT(code < ERR_CODE_COUNT);
	return err_make(code, format(fmt, args));
}

struct err *err_new(enum err_code code, const char *fmt, ...)
{
	struct err *e;
	va_list args;

	va_start(args, fmt);
	e = err_newv(code, fmt, args);
	va_end(args);
	return e;
}

struct err *err_errno(int eno, const char *fmt, ...)
{
	const char *description = strerrordesc_np(eno);
	enum err_code code = ERR_IO;
	struct err *e;
	char *context;
	char *message;
	va_list args;

	if (eno == ENOSPC)
		code = ERR_NO_SPACE;
	else if (eno == ENOENT)
		code = ERR_NOT_FOUND;
	va_start(args, fmt);
	context = format(fmt, args);
	va_end(args);
	message = description != NULL ? mem_printf("%s: %s", context, description)
				      : mem_printf("%s: error %d", context, eno);
	free(context);
	e = err_make(code, message);
	e->eno = eno;
	return e;
}

struct err *err_wrap(struct err *e, const char *fmt, ...)
{
	struct err *outer;
	char *context;
	va_list args;

	if (e == NULL)
		return NULL;
	va_start(args, fmt);
	context = format(fmt, args);
	va_end(args);
	outer = err_make(e->code, mem_printf("%s: %s", context, e->message));
	free(context);
	outer->cause = e->cause;
	outer->eno = e->eno;
	if (!e->is_static) {
		outer->details = e->details;
		outer->details_free = e->details_free;
		e->details = NULL;
	}
	err_free(e);
	return outer;
}

struct err *err_because(const struct cause *cause, struct err *e)
{
	if (e == NULL || cause == NULL)
		return e;
	if (e->is_static)
		e = err_copy(e);
	e->cause = cause;
	return e;
}

struct err *err_copy(const struct err *e)
{
	struct err *copy;

	if (e == NULL)
		return NULL;
	copy = err_make(e->code, mem_strdup(e->message));
	copy->cause = e->cause;
	copy->eno = e->eno;
	return copy;
}

void err_free(struct err *e)
{
	if (e == NULL || e->is_static)
		return;
	if (e->details != NULL)
		e->details_free(e->details);
	free(e->message);
	free(e);
}

void err_cleanup(struct err **e)
{
	err_free(*e);
	*e = NULL;
}

static size_t find_row(enum err_code code)
{
	ASSERT((size_t)code < ERR_CODE_COUNT);
	return code;
}

int err_code_http(enum err_code code)
{
	return codes[find_row(code)].http;
}

int err_code_grpc(enum err_code code)
{
	return codes[find_row(code)].grpc;
}

const char *err_code_reason(enum err_code code)
{
	return codes[find_row(code)].reason;
}

const char *err_code_name(enum err_code code)
{
	return codes[find_row(code)].name;
}

struct err *err_keep_first(struct err *first, struct err *second)
{
	if (first == NULL)
		return second;
	err_free(second);
	return first;
}
