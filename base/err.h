/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Error values with context.
 *
 * A function that can fail returns `struct err *`: NULL is success. The error carries a code from
 * err.tbl and a message that grows outward by err_wrap(), once per layer: "cannot start master-1:
 * cannot bind 10.0.0.1:2379: address in use". An error becomes an HTTP status, a gRPC status or an
 * exit code at the edge only, by the one table.
 *
 * Ownership: the caller that receives an error owns it and ends it with err_free() or by returning
 * it. Static errors (ERR_STATIC) may be passed through the same calls; freeing them does nothing.
 * Errors may move between threads, but one error belongs to one thread at a time.
 */
#ifndef BASE_ERR_H
#define BASE_ERR_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

enum err_code {
	ERR_OK = 0,
#define ERR(name, http, grpc, reason) ERR_##name,
#include "base/err.tbl"
#undef ERR
	ERR_CODE_COUNT
};

struct cause; /* base/cause/cause.h */

struct err {
	enum err_code code;
	bool is_static;
	char *message; /* NUL terminated UTF-8, owned unless is_static. */
	/* What code decides by, instead of the message; err_wrap keeps both. */
	const struct cause *cause; /* NULL = not known. */
	int eno;                   /* The errno of err_errno, or 0. */
	/* Details for the API's Status objects (api/machinery/status.h); err_wrap keeps them.
	 * NULL = none. */
	void *details;
	void (*details_free)(void *details);
};

/* A static error for an expected outcome: no allocation. `static struct err not_leader =
 * ERR_STATIC(ERR_NOT_LEADER, "not leader");` */
#define ERR_STATIC(code_, text)                                                                    \
	{                                                                                          \
		.code = (code_), .is_static = true, .message = (char *)(text)                      \
	}

#define MUST_CHECK             __attribute__((warn_unused_result))
#define PRINTF_LIKE(fmt, args) __attribute__((format(printf, fmt, args)))

/* Returns from the enclosing function when the call failed: the only macro that changes the flow of
 * control. */
#define TRY(call)                                                                                  \
	do {                                                                                       \
		struct err *try_err_ = (call);                                                     \
		if (__builtin_expect(try_err_ != NULL, 0))                                         \
			return try_err_;                                                           \
	} while (0)

/* New error. The message is formatted as by printf and says what failed, without a full stop. Never
 * NULL. */
struct err *err_new(enum err_code code, const char *fmt, ...) PRINTF_LIKE(2, 3) MUST_CHECK;
struct err *err_newv(enum err_code code, const char *fmt, va_list args)
	PRINTF_LIKE(2, 0) MUST_CHECK;

/* New error from an errno value: picks the code (ENOSPC -> ERR_NO_SPACE, ENOENT -> ERR_NOT_FOUND,
 * else ERR_IO) and appends ": <strerror>". */
struct err *err_errno(int eno, const char *fmt, ...) PRINTF_LIKE(2, 3) MUST_CHECK;

/* Takes `e`, returns an error with the same code and "<context>: <message>". NULL stays NULL. */
struct err *err_wrap(struct err *e, const char *fmt, ...) PRINTF_LIKE(2, 3) MUST_CHECK;

/* Takes `e`, and returns it with that cause in place of its own. A NULL of either changes nothing. */
struct err *err_because(const struct cause *cause, struct err *e) MUST_CHECK;

/* A new error with all but the details of `e`. NULL stays NULL. */
struct err *err_copy(const struct err *e) MUST_CHECK;

/* Frees an error. NULL and static errors are fine. */
void err_free(struct err *e);
/* Takes both, which may be NULL. Returns the first error, and frees the other one. */
struct err *err_keep_first(struct err *first, struct err *second) MUST_CHECK;

/* What the code is at each edge. `code` may be any value of the enum; ERR_OK gives 200, 0, "".
 * Static strings. */
int err_code_http(enum err_code code);
int err_code_grpc(enum err_code code);
const char *err_code_reason(enum err_code code);
const char *err_code_name(enum err_code code); /* "NOT_FOUND" */

/* Cleanup for straight-line code: `scoped_err struct err *e = NULL;` */
void err_cleanup(struct err **e);
#define scoped_err __attribute__((cleanup(err_cleanup)))

/*
 * Assertions stay on in release. On failure: file, line, condition, the trace ring of this thread
 * (base/sm.h), then abort(). For programmer errors only; what peers, disks and clients send is
 * never asserted.
 */
void assert_fail(const char *file, int line, const char *condition) __attribute__((noreturn, cold));
#define ASSERT(cond)                                                                               \
	do {                                                                                       \
		if (__builtin_expect(!(cond), 0))                                                  \
			assert_fail(__FILE__, __LINE__, #cond);                                    \
	} while (0)

/* Ends the process after an error that makes its state unsafe, such as a failed write of the
 * store's log: logs it and exits with status 70. */
void fatal(struct err *e) __attribute__((noreturn, cold));

#endif
