/* SPDX-License-Identifier: Apache-2.0 */
/* base/err.h: codes, context, ownership. */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <sys/wait.h>

#include "base/cause/match.h"
#include "base/sm.h"
#include "tests/lib/test.h"

TEST(err, new_carries_code_and_formatted_message)
{
	struct err *e = err_new(ERR_CONFLICT, "key '%s' has revision %d", "a", 7);

	CHECK_INT(e->code, ERR_CONFLICT);
	CHECK_STR(e->message, "key 'a' has revision 7");
	CHECK(!e->is_static);
	err_free(e);
}

TEST(err, errno_picks_the_code_and_appends_the_description)
{
	static const struct {
		int given;
		enum err_code code;
		const char *message;
	} cases[] = {
		{ ENOSPC, ERR_NO_SPACE, "cannot write 'x': No space left on device" },
		{ ENOENT, ERR_NOT_FOUND, "cannot write 'x': No such file or directory" },
		{ EACCES, ERR_IO, "cannot write 'x': Permission denied" },
		{ EIO, ERR_IO, "cannot write 'x': Input/output error" },
		{ 123456, ERR_IO, "cannot write 'x': error 123456" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct err *e = err_errno(cases[i].given, "cannot write '%s'", "x");

		CHECK_STR(e->message, cases[i].message);
		CHECK_ERR(e, cases[i].code);
	}
}

TEST(err, wrap_puts_each_context_in_front)
{
	struct err *e = err_new(ERR_NOT_FOUND, "no key %d", 7);

	e = err_wrap(e, "cannot read '%s'", "a");
	e = err_wrap(e, "cannot start");
	CHECK_STR(e->message, "cannot start: cannot read 'a': no key 7");
	CHECK_ERR(e, ERR_NOT_FOUND);
}

TEST(err, cause_and_errno_outlast_wrapping_and_copying)
{
	scoped_err struct err *e =
		err_wrap(err_because(CAUSE(DiskFull), err_errno(EDQUOT, "a")), "b");
	scoped_err struct err *copy = err_because(NULL, err_copy(e));

	CHECK(copy->cause == CAUSE(DiskFull));
	CHECK_INT(copy->eno, EDQUOT);
	CHECK_STR(copy->message, "b: a: Disk quota exceeded");
	CHECK(err_because(CAUSE(DiskFull), NULL) == NULL);
}

TEST(err, a_cause_does_not_change_a_static_error)
{
	static struct err full = ERR_STATIC(ERR_NO_SPACE, "full");
	scoped_err struct err *e = err_because(CAUSE(DiskFull), &full);

	CHECK(e->cause == CAUSE(DiskFull));
	CHECK(full.cause == NULL);
}

TEST(err, causes_are_found_by_their_names)
{
	for (const struct cause *const *row = cause_table; *row != NULL; row++)
		CHECK(cause_find(BYTES_STR(cause_name(*row))) == *row);
	CHECK(cause_find(BYTES_STR(cause_name(NULL))) == NULL);
	CHECK(cause_find(BYTES_STR("Disk")) == NULL);
}

/* Each number is another word of these three letters. */
static void spell(unsigned number, const char *letters, char *out)
{
	for (; number > 0; number = (number - 1) / 3)
		*out++ = letters[(number - 1) % 3];
	*out = '\0';
}

TEST(err, all_short_patterns_of_causes_match_as_with_fnmatch)
{
	char pattern[8], text[8];
	const struct cause_pattern rows[] = { { pattern, CAUSE(DiskFull) }, { 0 } };

	for (unsigned p = 0; p < 364; p++) {
		spell(p, "ab*", pattern);
		for (unsigned t = 0; t < 121; t++) {
			spell(t, "aBc", text);
			CHECK((cause_match(rows, text) != NULL) ==
			      (fnmatch(pattern, text, FNM_CASEFOLD) == 0));
		}
	}
}

TEST(err, wrap_of_success_is_success)
{
	CHECK(err_wrap(NULL, "context") == NULL);
}

TEST(err, static_errors_pass_through_all_calls)
{
	static struct err busy = ERR_STATIC(ERR_TOO_MANY_REQUESTS, "busy");
	struct err *e = &busy;

	err_free(e);
	CHECK_STR(busy.message, "busy");
	e = err_wrap(e, "cannot put");
	CHECK(!e->is_static);
	CHECK_STR(e->message, "cannot put: busy");
	CHECK_ERR(e, ERR_TOO_MANY_REQUESTS);
	CHECK_STR(busy.message, "busy");
}

static struct err *tried(struct err *e, bool *went_on)
{
	TRY(e);
	*went_on = true;
	return NULL;
}

TEST(err, try_returns_errors_and_continues_after_success)
{
	bool went_on = false;

	CHECK_OK(tried(NULL, &went_on));
	CHECK(went_on);
	went_on = false;
	CHECK_ERR(tried(err_new(ERR_CLOSED, "x"), &went_on), ERR_CLOSED);
	CHECK(!went_on);
}

TEST(err, scoped_error_is_freed_at_the_end_of_the_scope)
{
	scoped_err struct err *e = err_new(ERR_IO, "freed by the scope, else a leak is reported");

	CHECK_INT(e->code, ERR_IO);
}

TEST(err, every_code_has_a_row_for_http_and_grpc)
{
	static const struct {
		enum err_code code;
		const char *name;
		int http;
		int grpc;
		const char *reason;
	} cases[] = {
		{ ERR_OK, "OK", 200, 0, "" },
		{ ERR_NOT_FOUND, "NOT_FOUND", 404, 5, "NotFound" },
		{ ERR_COMPACTED, "COMPACTED", 410, 11, "Expired" },
		{ ERR_UNIMPLEMENTED, "UNIMPLEMENTED", 501, 12, "NotImplemented" },
		{ ERR_UNAVAILABLE, "UNAVAILABLE", 503, 14, "ServiceUnavailable" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		CHECK_STR(err_code_name(cases[i].code), cases[i].name);
		CHECK_INT(err_code_http(cases[i].code), cases[i].http);
		CHECK_INT(err_code_grpc(cases[i].code), cases[i].grpc);
		CHECK_STR(err_code_reason(cases[i].code), cases[i].reason);
	}
	for (int code = 1; code < ERR_CODE_COUNT; code++) {
		CHECK(err_code_http(code) >= 400 && err_code_http(code) < 600);
		CHECK(err_code_grpc(code) >= 1 && err_code_grpc(code) <= 16);
		CHECK(err_code_reason(code)[0] != '\0');
	}
}

TEST(err, codes_outside_the_table_are_a_bug)
{
	CHECK_ABORTS(err_free(err_new(ERR_OK, "success is NULL")));
	CHECK_ABORTS(err_code_http(ERR_CODE_COUNT));
	CHECK_ABORTS(err_code_name((enum err_code) - 1));
}

/* Runs fn in a child; returns its standard error and wait status. */
static int run(void (*fn)(void), char *text, size_t size)
{
	size_t len = 0;
	ssize_t n;
	int ends[2];
	int status;
	pid_t pid;

	CHECK(pipe(ends) == 0);
	pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		dup2(ends[1], STDERR_FILENO);
		fn();
		_exit(0);
	}
	close(ends[1]);
	while ((n = read(ends[0], text + len, size - 1 - len)) > 0)
		len += (size_t)n;
	text[len] = '\0';
	close(ends[0]);
	CHECK(waitpid(pid, &status, 0) == pid);
	return status;
}

static void fail_assertion(void)
{
	trace("the line before");
	ASSERT(1 + 1 == 3);
}

TEST(panic, failed_assertion_prints_the_place_and_the_trace)
{
	char text[4096];
	int status = run(fail_assertion, text, sizeof(text));

	CHECK(WIFSIGNALED(status));
	CHECK_INT(WTERMSIG(status), 6);
	CHECK(strstr(text, "tests/unit/base/err.c:") != NULL);
	CHECK(strstr(text, ": assertion failed: 1 + 1 == 3\n") != NULL);
	CHECK(strstr(text, "trace: the line before\n") != NULL);
}

static void fail_to_write(void)
{
	fatal(err_errno(ENOSPC, "cannot write '%s'", "wal-1"));
}

TEST(panic, fatal_logs_the_error_and_exits_with_status_70)
{
	char text[4096];
	int status = run(fail_to_write, text, sizeof(text));

	CHECK(WIFEXITED(status));
	CHECK_INT(WEXITSTATUS(status), 70);
	CHECK(strstr(text, "level=error") != NULL);
	CHECK(strstr(text, "code=NO_SPACE") != NULL);
	CHECK(strstr(text, "err=\"cannot write 'wal-1': No space left on device\"") != NULL);
}
