/* SPDX-License-Identifier: Apache-2.0 */
/* io: see terminal.h. */
#include "daemon/client/terminal.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "base/os/system_clock.h"

#define SILENCE_MS      5000
#define COLUMNS_DEFAULT 100

static uint64_t silent_since_ms;

static PRINTF_LIKE(1, 0) void print_progress(const char *fmt, va_list args)
{
	fputs(terminal_has_color(STDERR_FILENO) ? "\033[1m==>\033[0m " : "==> ", stderr);
	vfprintf(stderr, fmt, args);
	fputc('\n', stderr);
	silent_since_ms = system_monotonic_ms();
}

void progress(const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	print_progress(fmt, args);
	va_end(args);
}

void progress_slowly(const char *fmt, ...)
{
	va_list args;

	silent_since_ms = silent_since_ms ?: system_monotonic_ms();
	va_start(args, fmt);
	if (system_monotonic_ms() - silent_since_ms >= SILENCE_MS)
		print_progress(fmt, args);
	va_end(args);
}

struct err *terminal_confirm(const char *sentence)
{
	char answer[8] = "";

	fprintf(stderr, "%c%s.\nContinue? [y/N] ", toupper((unsigned char)sentence[0]),
		sentence + 1);
	if (fgets(answer, sizeof(answer), stdin) == NULL ||
	    tolower((unsigned char)answer[0]) != 'y')
		return err_new(ERR_CANCELED, "nothing was changed");
	return NULL;
}

bool terminal_is_interactive(void)
{
	return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool terminal_has_color(int fd)
{
	return isatty(fd) && (getenv("NO_COLOR") ?: "")[0] == '\0';
}

size_t terminal_columns(void)
{
	struct winsize size;

	return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 ? 0 : size.ws_col ?: COLUMNS_DEFAULT;
}

const char *terminal_printable(struct arena *a, const char *text)
{
	char *copy = arena_strdup(a, text);

	for (char *c = copy; *c != '\0'; c++) {
		if (c[0] == '\xc2' && (c[1] & 0xe0) == 0x80) /* U+0080 to U+009F */
			c[0] = c[1] = '?';
		else if (iscntrl((unsigned char)*c))
			*c = '?';
	}
	return copy;
}

struct err *terminal_flush(void)
{
	return fflush(stdout) == 0 && ferror(stdout) == 0
		       ? NULL
		       : err_errno(errno, "cannot write the output");
}

struct value object_of_fields(struct arena *a, const struct object_field *fields)
{
	struct value object = value_object();

	for (; fields->key != NULL; fields++)
		value_set_key(a, &object, BYTES_STR(fields->key), fields->value);
	return object;
}

void terminal_print_json(struct value v)
{
	scoped_buf compact = { 0 }, text = { 0 };

	json_write(&compact, &v);
	json_indent(&(struct json_indent){ 0 }, buf_bytes(&compact), &text);
	printf("%.*s\n", BYTES_ARGS(text));
}
